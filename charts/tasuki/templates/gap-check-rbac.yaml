{{- if (.Values.gapCheck).enabled }}
apiVersion: v1
kind: ServiceAccount
metadata:
  name: tasuki-gap-check
  namespace: {{ .Release.Namespace }}
  labels: {{- include "tasuki.labels" "gap-check" | nindent 4 }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: tasuki-gap-check
  labels: {{- include "tasuki.labels" "gap-check" | nindent 4 }}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: tasuki-gap-check}
subjects:
- kind: ServiceAccount
  name: tasuki-gap-check
  namespace: {{ .Release.Namespace }}
---
# These are the reads of tasuki-reader in examples/roles.yaml, which says what each one is for.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: tasuki-gap-check
  labels: {{- include "tasuki.labels" "gap-check" | nindent 4 }}
rules:
- apiGroups: [karpenter.sh]
  resources: [nodepools, nodeclaims]
  verbs: [get, list]
- apiGroups: [noderotation.io]
  resources: [rotationpolicies]
  verbs: [get, list]
- apiGroups: [""]
  resources: [nodes, pods]
  verbs: [get, list]
- apiGroups: [policy]
  resources: [poddisruptionbudgets]
  verbs: [list]
- apiGroups: [apps]
  resources: [deployments, replicasets, statefulsets]
  verbs: [get]
- apiGroups: [batch]
  resources: [jobs]
  verbs: [list]
- apiGroups: [""]
  resources: [resourcequotas]
  verbs: [list]
- apiGroups: [apps]
  resources: [deployments, statefulsets]
  verbs: [list]
- apiGroups: [autoscaling]
  resources: [horizontalpodautoscalers]
  verbs: [list]
- apiGroups: [""]
  resources: [services, namespaces]
  verbs: [list]
- apiGroups: [networking.k8s.io]
  resources: [ingresses]
  verbs: [list]
- apiGroups: [elbv2.k8s.aws, eks.amazonaws.com]
  resources: [targetgroupbindings]
  verbs: [list]
- apiGroups: [karpenter.k8s.aws]
  resources: [ec2nodeclasses]
  verbs: [list]
- apiGroups: [batch]
  resources: [cronjobs]
  verbs: [list]
- apiGroups: [argoproj.io]
  resources: [rollouts]
  verbs: [get, list]
- {apiGroups: [""], resources: [replicationcontrollers], verbs: [get]}
- {apiGroups: [flagger.app], resources: [canaries], verbs: [get]}
- {apiGroups: [apps.kruise.io], resources: [clonesets, statefulsets], verbs: [get]}
- {apiGroups: [serving.knative.dev], resources: [services, configurations, revisions], verbs: [get]}
- {apiGroups: [postgresql.cnpg.io], resources: [clusters], verbs: [get]}
- {apiGroups: [acid.zalan.do], resources: [postgresqls], verbs: [get]}
- {apiGroups: [postgres-operator.crunchydata.com], resources: [postgresclusters], verbs: [get]}
- {apiGroups: [kafka.strimzi.io], resources: [kafkas, kafkaconnects, kafkanodepools], verbs: [get]}
- {apiGroups: [core.strimzi.io], resources: [strimzipodsets], verbs: [get]}
- {apiGroups: [rabbitmq.com], resources: [rabbitmqclusters], verbs: [get]}
- {apiGroups: [elasticsearch.k8s.elastic.co], resources: [elasticsearches], verbs: [get]}
- {apiGroups: [kibana.k8s.elastic.co], resources: [kibanas], verbs: [get]}
- {apiGroups: [monitoring.coreos.com], resources: [prometheuses, alertmanagers, thanosrulers], verbs: [get]}
- {apiGroups: [operator.victoriametrics.com], resources: [vmsingles, vmclusters, vmagents, vmalerts, vmalertmanagers], verbs: [get]}
- {apiGroups: [ray.io], resources: [rayclusters, rayservices], verbs: [get]}
- apiGroups: [""]
  resources: [persistentvolumes, persistentvolumeclaims]
  verbs: [list]
- apiGroups: [storage.k8s.io]
  resources: [csinodes]
  verbs: [get]
- apiGroups: [apps]
  resources: [daemonsets]
  verbs: [get]
- apiGroups: [resource.k8s.io]
  resources: [resourceslices]
  verbs: [list]
- apiGroups: ["*"]
  resources: ["*/scale"]
  verbs: [get]
- apiGroups: [admissionregistration.k8s.io]
  resources: [mutatingwebhookconfigurations, mutatingadmissionpolicies]
  verbs: [list]
- apiGroups: [admissionregistration.k8s.io]
  resources: [validatingwebhookconfigurations]
  resourceNames: [tasuki-gentle-drains]
  verbs: [get]
- apiGroups: [""]
  resources: [configmaps]
  resourceNames: [tasuki-history, tasuki-gaps, tasuki-drains, tasuki-watch]
  verbs: [get]
- apiGroups: [coordination.k8s.io]
  resources: [leases]
  resourceNames: [tasuki-controller]
  verbs: [get]
- apiGroups: [admissionregistration.k8s.io]
  resources: [validatingadmissionpolicies, validatingadmissionpolicybindings]
  resourceNames: [tasuki-restarts-only, tasuki-dry-runs-only, tasuki-certificates-only, tasuki-databases-only]
  verbs: [get]
{{- range .Values.gapCheck.extraResources }}
{{- $parts := splitn "." 2 . }}
- {apiGroups: [{{ quote $parts._1 }}], resources: [{{ quote $parts._0 }}], verbs: [get]}
{{- end }}
{{- end }}
