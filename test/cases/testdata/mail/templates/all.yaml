# Single replicas as charts render them: with restartedAt, and with two kinds of empty annotations.
{{- range $name, $annotations := dict "mail" "{kubectl.kubernetes.io/restartedAt: '2026-03-01T10:00:00Z'}" "cart" "{}" "ledger" "" }}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: {{ $name }} }
spec:
  selector: {matchLabels: {app: {{ $name }} }}
  template:
    metadata:
      labels: {app: {{ $name }}, lab.tasuki.io/slow: "true"}
      annotations: {{ $annotations }}
    spec:
      nodeSelector: {karpenter.sh/nodepool: {{ $.Release.Namespace }} }
      containers: [{name: c, image: "app:{{ $.Values.tag }}", resources: {requests: {cpu: 100m}}}]
{{- end }}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {name: ledger}
spec: {maxUnavailable: 0, selector: {matchLabels: {app: ledger}}}
