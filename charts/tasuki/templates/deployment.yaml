{{- with .Values.controller }}
{{- if .enabled }}
apiVersion: apps/v1
kind: Deployment
metadata:
  name: tasuki-controller
  namespace: {{ $.Release.Namespace }}
  labels: {{- include "tasuki.labels" "controller" | nindent 4 }}
  annotations:
    ignore-check.kube-linter.io/no-anti-affinity: topologySpreadConstraints spread the replicas
    ignore-check.kube-linter.io/unset-cpu-requirements: a CPU limit would only slow the controller
spec:
  replicas: {{ .replicas }}
  selector:
    matchLabels: {{- include "tasuki.labels" "controller" | nindent 6 }}
  template:
    metadata:
      labels:
        {{- include "tasuki.labels" "controller" | nindent 8 }}
        {{- with .podLabels }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
      annotations:
        kubectl.kubernetes.io/default-container: controller
        {{- if .movePods }}
        noderotation.io/moves-pods: "true" # for the commands, until a policy has a status
        {{- end }}
        {{- if .gentleDrains }}
        noderotation.io/gentle-drains: "true"
        {{- end }}
        {{- if or .otherNodes .withoutKarpenter }}
        noderotation.io/other-nodes: "true"
        {{- end }}
        {{- if .withoutKarpenter }}
        noderotation.io/without-karpenter: "true"
        {{- end }}
        {{- if .rollouts }}
        noderotation.io/rollouts: "true"
        {{- end }}
        {{- with .podAnnotations }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
    spec:
      serviceAccountName: tasuki-controller
      # It finishes the write in hand within 30 s, and then gives the lease back.
      terminationGracePeriodSeconds: {{ ternary 55 45 (.gentleDrains | default false) }}
      securityContext: {{- toYaml .podSecurityContext | nindent 8 }}
      containers:
      - name: controller
        image: {{ include "tasuki.image" $ | quote }}
        imagePullPolicy: {{ $.Values.image.pullPolicy }}
        command: [/tasuki-controller]
        args:
        - --namespace={{ $.Release.Namespace }}
        - --leader-elect=true
        - --metrics-bind-address={{ ternary ":8080" "0" $.Values.metrics.enabled }}
        - --health-probe-bind-address=:8081
        - --placeholder-image={{ $.Values.placeholder.image }}
        - --placeholder-priority-class={{ $.Values.placeholder.priorityClassName | default "noderotation-placeholder" }}
        - --max-rotations={{ .maxRotations }}
        {{- with ternary (list "*") .restartNamespaces (.movePods | default false) }}
        - --restart-namespaces={{ join "," . }}
        {{- end }}
        {{- if .gentleDrains }}
        - --gentle-drains
        {{- end }}
        {{- if .withoutKarpenter }}
        - --without-karpenter
        {{- else if .otherNodes }}
        - --other-nodes
        {{- end }}
        {{- if .rollouts }}
        - --rollouts
        {{- end }}
        - --log-format={{ .logFormat }}
        {{- with $.Values.placeholder }}
        {{- if and .useOwnImage (eq .image "registry.k8s.io/pause:3.10") }}
        - --placeholder-own-image
        {{- end }}
        {{- range $flag, $pairs := dict "label" .podLabels "annotation" .podAnnotations }}
        {{- range $key, $value := $pairs }}
        - {{ printf "--placeholder-%s=%s=%s" $flag $key $value | replace "$" "$$" | quote }}
        {{- end }}
        {{- end }}
        {{- end }}
        {{- if dig "limits" "memory" "" (.resources | default dict) }}
        # Near its limit, the controller collects garbage more often.
        env:
        - name: GOMEMLIMIT
          valueFrom:
            resourceFieldRef: {resource: limits.memory, divisor: "1"}
        {{- end }}
        ports:
        {{- if $.Values.metrics.enabled }}
        - {name: metrics, containerPort: 8080}
        {{- end }}
        - {name: health, containerPort: 8081}
        {{- if .gentleDrains }}
        - {name: webhook, containerPort: 9443}
        # An eviction that gets no answer goes on. So a replica answers until its Service has dropped it.
        lifecycle:
          preStop: {sleep: {seconds: 10}}
        {{- end }}
        # It asks the API server for 30 s before it answers here.
        startupProbe:
          httpGet: {path: /healthz, port: health}
          periodSeconds: 2
          failureThreshold: 30
        livenessProbe:
          httpGet: {path: /healthz, port: health}
        readinessProbe:
          httpGet: {path: /readyz, port: health}
        resources: {{- toYaml .resources | nindent 10 }}
        securityContext: {{- toYaml .securityContext | nindent 10 }}
      {{- with $.Values.imagePullSecrets }}
      imagePullSecrets: {{- toYaml . | nindent 6 }}
      {{- end }}
      {{- with .priorityClassName }}
      priorityClassName: {{ . }}
      {{- end }}
      nodeSelector: {{- toYaml (merge (dict) (.nodeSelector | default dict) (dict "kubernetes.io/os" "linux")) | nindent 8 }}
      {{- with .tolerations }}
      tolerations: {{- toYaml . | nindent 6 }}
      {{- end }}
      {{- with .affinity }}
      affinity: {{- toYaml . | nindent 8 }}
      {{- end }}
      topologySpreadConstraints:
      {{- if .topologySpreadConstraints }}
      {{- toYaml .topologySpreadConstraints | nindent 6 }}
      {{- else }}
      {{- range list "kubernetes.io/hostname" "topology.kubernetes.io/zone" }}
      - topologyKey: {{ . }}
        maxSkew: 1
        whenUnsatisfiable: ScheduleAnyway
        labelSelector:
          matchLabels: {{- include "tasuki.labels" "controller" | nindent 12 }}
        matchLabelKeys: [pod-template-hash]
      {{- end }}
      {{- end }}
{{- end }}
{{- end }}
