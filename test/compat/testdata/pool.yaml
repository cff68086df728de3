# Go templates for the objects of a pool, without anything that tasuki writes.

{{define "policy"}}
apiVersion: noderotation.io/v1alpha1
kind: RotationPolicy
metadata: {name: {{.Pool}}, labels: {pool: {{.Pool}}}}
spec:
  nodePoolSelector: {matchLabels: {pool: {{.Pool}}}}
  ageThreshold: 48h
  maintenanceWindows:
  - {timezone: UTC, days: [Mon, Tue, Wed, Thu, Fri, Sat, Sun], start: "00:00", end: "24:00"}
  surge: { {{.Surge}} }
  {{if .FinishesJobs}}finishJobs: {enabled: true}{{end}}
{{end}}

{{define "claim-spec" -}}
{expireAfter: 720h, terminationGracePeriod: 1h, nodeClassRef: {group: karpenter.kwok.sh, kind: KWOKNodeClass, name: default}, requirements: []}
{{- end}}

{{define "pool"}}
apiVersion: karpenter.sh/v1
kind: NodePool
metadata: {name: {{.Pool}}, uid: pool-{{.Pool}}, generation: 1, creationTimestamp: "{{.Created}}", labels: {pool: {{.Pool}}}}
spec:
  template: {spec: {{template "claim-spec"}}}
  disruption: {consolidateAfter: Never, budgets: [{nodes: 100%}]}
{{end}}

{{define "node-metadata"}}
  name: {{.Node}}
  creationTimestamp: "{{.Created}}"
  finalizers: [karpenter.sh/termination]
  labels:
    pool: {{.Pool}}
    karpenter.sh/nodepool: {{.Pool}}
    karpenter.sh/capacity-type: on-demand
    karpenter.sh/initialized: "true"
    karpenter.sh/registered: "true"
    kubernetes.io/arch: amd64
    kubernetes.io/os: linux
    kubernetes.io/hostname: {{.Node}}
    topology.kubernetes.io/zone: a
{{end}}

{{define "node"}}
apiVersion: v1
kind: Node
metadata: {{template "node-metadata" .}}
  uid: node-{{.Node}}
  ownerReferences: [{apiVersion: karpenter.sh/v1, kind: NodeClaim, name: {{.Node}}, uid: claim-{{.Node}}, blockOwnerDeletion: true}]
spec: {providerID: "kwok://{{.Node}}"}
status:
  capacity: {cpu: "4", memory: 8Gi, pods: "110"}
  allocatable: {cpu: "4", memory: 8Gi, pods: "110"}
  conditions: [{type: Ready, status: "True", lastTransitionTime: "{{.Created}}"}]
---
apiVersion: karpenter.sh/v1
kind: NodeClaim
metadata: {{template "node-metadata" .}}
  uid: claim-{{.Node}}
  generation: 1
spec: {{template "claim-spec"}}
status:
  nodeName: {{.Node}}
  providerID: "kwok://{{.Node}}"
  capacity: {cpu: "4", memory: 8Gi, pods: "110"}
  allocatable: {cpu: "4", memory: 8Gi, pods: "110"}
  conditions:
  - {type: Launched, reason: Launched, status: "True", lastTransitionTime: "{{.Created}}"}
  - {type: Registered, reason: Registered, status: "True", lastTransitionTime: "{{.Created}}"}
  - {type: Initialized, reason: Initialized, status: "True", lastTransitionTime: "{{.Created}}"}
  - {type: Ready, reason: Ready, status: "True", lastTransitionTime: "{{.Created}}"}
{{end}}

{{define "containers"}}[{name: app, image: example.com/app, resources: {requests: {cpu: "1"}}}]{{end}}

{{define "replicas"}}
  namespace: default
  generation: 1
  creationTimestamp: "{{.Created}}"
  labels: {pool: {{.Pool}}, app: {{.Label}}}
spec:
  replicas: {{.Replicas}}
  selector: {matchLabels: {app: {{.Label}}}}
  template:
    metadata: {labels: {app: {{.Label}}}}
    spec: {containers: {{template "containers"}}}
status: {observedGeneration: 1, replicas: {{.Replicas}}, updatedReplicas: {{.Replicas}}, readyReplicas: {{.Replicas}}, availableReplicas: {{.Replicas}}}
{{end}}

{{define "deployment"}}
apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{.App}}
  uid: deployment-{{.App}}
  {{template "replicas" .}}
---
apiVersion: apps/v1
kind: ReplicaSet
metadata:
  name: {{.App}}-1
  uid: replicas-{{.App}}
  ownerReferences: [{apiVersion: apps/v1, kind: Deployment, name: {{.App}}, uid: deployment-{{.App}}, controller: true}]
  {{template "replicas" .}}
{{end}}

{{define "pod"}}
apiVersion: v1
kind: Pod
metadata:
  name: on-{{.Node}}
  namespace: default
  uid: pod-{{.Node}}
  creationTimestamp: "{{.Created}}"
  labels: {pool: {{.Pool}}, app: {{.Label}}, pod-template-hash: "1"}
  ownerReferences: [{apiVersion: apps/v1, kind: ReplicaSet, name: {{.App}}-1, uid: replicas-{{.App}}, controller: true}]
spec: {nodeName: {{.Node}}, nodeSelector: {pool: {{.Pool}}}, containers: {{template "containers"}}}
status: {phase: Running, conditions: [{type: Ready, status: "True"}]}
{{end}}

{{define "job"}}
apiVersion: v1
kind: Pod
metadata:
  name: {{.Node}}-job
  namespace: default
  uid: job-pod-{{.Node}}
  creationTimestamp: "{{.Created}}"
  labels: {pool: {{.Pool}}}
  annotations: {karpenter.sh/do-not-disrupt: "true"}
  ownerReferences: [{apiVersion: batch/v1, kind: Job, name: {{.Node}}, uid: job-{{.Node}}, controller: true}]
spec: {nodeName: {{.Node}}, restartPolicy: Never, containers: {{template "containers"}}}
status: {phase: Running, conditions: [{type: Ready, status: "True"}]}
{{end}}

{{define "budget"}}
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {name: {{.App}}, namespace: default, uid: budget-{{.App}}, generation: 1, creationTimestamp: "{{.Created}}", labels: {pool: {{.Pool}}}}
spec: {minAvailable: 1, selector: {matchLabels: {app: {{.Label}}}}}
status: {observedGeneration: 1, currentHealthy: 1, desiredHealthy: 1, expectedPods: 1, disruptionsAllowed: 0}
{{end}}

{{define "crowd"}}
apiVersion: v1
kind: Pod
metadata: {name: fills-{{.Node}}, namespace: default, uid: crowd-{{.Node}}, creationTimestamp: "{{.Created}}"}
spec: {nodeName: {{.Node}}, containers: [{name: app, image: example.com/app, resources: {requests: {cpu: "4"}}}]}
status: {phase: Running, conditions: [{type: Ready, status: "True"}]}
{{end}}
