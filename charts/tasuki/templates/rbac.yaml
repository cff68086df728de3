{{- if .Values.controller.enabled }}
{{- $rotates := not .Values.controller.withoutKarpenter }}
# Everything the controller may do, right by right. It cannot create a NodeClaim: only
# Karpenter launches nodes. It reads no Secret and, by default, touches no pod outside its namespace.
# A test compares this file with a table; widen both or neither.
# Argo CD deletes the early sync waves last, so the controller still has its rights while it removes its marks.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: tasuki-controller
  labels: {{- include "tasuki.labels" "controller" | nindent 4 }}
  annotations: {argocd.argoproj.io/sync-wave: "-1"}
rules:
{{- if $rotates }}
# The rotation: state in annotations, and the deletion of a NodeClaim, which Karpenter drains.
- apiGroups: [karpenter.sh]
  resources: [nodeclaims]
  verbs: [get, list, watch, update, patch, delete]
# Anchor, pauses and outcome of a rotation.
- apiGroups: [karpenter.sh]
  resources: [nodepools]
  verbs: [get, list, watch, update, patch]
# Cordon, do-not-disrupt, and the mark of nodes that are due.
- apiGroups: [""]
  resources: [nodes]
  verbs: [get, list, watch, update, patch]
{{- else }}
# Whether a node is being drained.
- apiGroups: [""]
  resources: [nodes]
  verbs: [get, list, watch]
{{- end }}
# How much room the pods of a node need, and when a workload has no ready pod.
- apiGroups: [""]
  resources: [pods]
  verbs: [get, list, watch]
# Whether pods may be evicted.
- apiGroups: [policy]
  resources: [poddisruptionbudgets]
  verbs: [list]
{{- if include "tasuki.movesPods" . }}
# Whether a second pod has room. admission.yaml grants the hand-over, and the dry run of a successor.
- apiGroups: [""]
  resources: [resourcequotas]
  verbs: [list]
# The paced drain, and the end of a hand-over.
- apiGroups: [""]
  resources: [pods/eviction]
  verbs: [create]
{{- end }}
{{- if include "tasuki.drainsGently" . }}
# The certificate of the webhook. gentle-drains.yaml grants the right to write it.
- apiGroups: [admissionregistration.k8s.io]
  resources: [validatingwebhookconfigurations]
  resourceNames: [tasuki-gentle-drains]
  verbs: [get, watch]
# Whether an autoscaler adds a node for a successor.
- apiGroups: [""]
  resources: [events]
  verbs: [list]
# Whether load balancers still reach a pod that waits.
- apiGroups: [""]
  resources: [services]
  verbs: [list]
- apiGroups: [elbv2.k8s.aws, eks.amazonaws.com]
  resources: [targetgroupbindings]
  verbs: [list]
{{- end }}
# Whether the workloads of a node have recovered from its replacement.
- apiGroups: [apps]
  resources: [deployments, replicasets, statefulsets]
  verbs: [get]
- apiGroups: [argoproj.io]
  resources: [rollouts]
  verbs: [get]
# Whether an operator still wants a missing pod. This shows only numbers of replicas.
- apiGroups: ["*"]
  resources: ["*/scale"]
  verbs: [get]
# Whether the volumes of a pod can follow it to another node.
- apiGroups: [""]
  resources: [persistentvolumes]
  verbs: [list]
- apiGroups: [storage.k8s.io]
  resources: [csinodes]
  verbs: [get]
# Whether a namespace accepts gaps.
- apiGroups: [""]
  resources: [namespaces]
  verbs: [get, list, watch]
{{- if $rotates }}
# Which single replicas a policy with moveInWindow holds.
- apiGroups: [apps]
  resources: [deployments, statefulsets]
  verbs: [list, watch]
- apiGroups: [argoproj.io]
  resources: [rollouts]
  verbs: [list, watch]
# Whether the end of a pod would erase its data.
- apiGroups: [""]
  resources: [persistentvolumeclaims]
  verbs: [list]
# How many instances a database wants, and whether its operator looks after it. admission.yaml grants the deletion of its pod.
- apiGroups: [postgresql.cnpg.io]
  resources: [clusters]
  verbs: [get]
# Whether the pods of a node can run on another one.
- apiGroups: [apps]
  resources: [daemonsets]
  verbs: [get]
- apiGroups: [resource.k8s.io]
  resources: [resourceslices]
  verbs: [list]
# Whether a pod with the label of node-rotation-controller has the rights of one.
- apiGroups: [authorization.k8s.io]
  resources: [subjectaccessreviews]
  verbs: [create]
{{- end }}
# Whether a failed upgrade has left the controller a right without its admission policy.
- apiGroups: [admissionregistration.k8s.io]
  resources: [validatingadmissionpolicies, validatingadmissionpolicybindings]
  resourceNames: [tasuki-restarts-only, tasuki-dry-runs-only, tasuki-certificates-only, tasuki-databases-only]
  verbs: [get]
# Whether Helm is about to take its rights away (uninstall.yaml of the chart).
- apiGroups: [admissionregistration.k8s.io]
  resources: [validatingwebhookconfigurations]
  resourceNames: [tasuki-uninstall, tasuki-end-rotations, tasuki-end-hand-overs]
  verbs: [watch]
# Events about cluster-scoped objects, which live in the default namespace.
- apiGroups: [events.k8s.io]
  resources: [events]
  verbs: [create, patch]
{{- if $rotates }}
- apiGroups: [noderotation.io]
  resources: [rotationpolicies]
  verbs: [get, list, watch]
- apiGroups: [noderotation.io]
  resources: [rotationpolicies/status]
  verbs: [get, update, patch]
{{- end }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: tasuki-controller
  labels: {{- include "tasuki.labels" "controller" | nindent 4 }}
  annotations: {argocd.argoproj.io/sync-wave: "-1"}
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: tasuki-controller
subjects:
- kind: ServiceAccount
  name: tasuki-controller
  namespace: {{ .Release.Namespace }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: tasuki-controller
  namespace: {{ .Release.Namespace }}
  labels: {{- include "tasuki.labels" "controller" | nindent 4 }}
  annotations: {argocd.argoproj.io/sync-wave: "-1"}
rules:
{{- if $rotates }}
# Placeholder pods.
- apiGroups: [""]
  resources: [pods]
  verbs: [create, delete]
# Why Karpenter launches no node for a placeholder.
- apiGroups: [""]
  resources: [events]
  verbs: [list]
{{- else }}
# Its own pod, if its budget would stop the drain of the last node.
- apiGroups: [""]
  resources: [pods]
  verbs: [delete]
{{- end }}
# The records that tasuki history reads. The right to create cannot be limited to a name.
- apiGroups: [""]
  resources: [configmaps]
  verbs: [create]
- apiGroups: [""]
  resources: [configmaps]
  resourceNames: [tasuki-history, tasuki-gaps, tasuki-drains, tasuki-watch]
  verbs: [get, update]
# Leader election, and the turns of replicas without a budget.
- apiGroups: [coordination.k8s.io]
  resources: [leases]
  verbs: [get, create, update]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: tasuki-controller
  namespace: {{ .Release.Namespace }}
  labels: {{- include "tasuki.labels" "controller" | nindent 4 }}
  annotations: {argocd.argoproj.io/sync-wave: "-1"}
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: tasuki-controller
subjects:
- kind: ServiceAccount
  name: tasuki-controller
  namespace: {{ .Release.Namespace }}
{{- end }}
