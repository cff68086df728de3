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
- apiGroups: [monitoring.coreos.com, postgresql.cnpg.io, argoproj.io]
  resources: [prometheuses, alertmanagers, clusters, rollouts]
  verbs: [get]
- apiGroups: [""]
  resources: [persistentvolumes]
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
  resourceNames: [tasuki-history]
  verbs: [get]
- apiGroups: [coordination.k8s.io]
  resources: [leases]
  resourceNames: [tasuki-controller]
  verbs: [get]
- apiGroups: [admissionregistration.k8s.io]
  resources: [validatingadmissionpolicies, validatingadmissionpolicybindings]
  resourceNames: [tasuki-restarts-only, tasuki-dry-runs-only, tasuki-certificates-only]
  verbs: [get]
{{- end }}
