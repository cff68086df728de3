# A task and a step of a workflow run without protection.
apiVersion: karpenter.sh/v1
kind: NodePool
metadata: {name: etl}
spec:
  template:
    spec:
      expireAfter: 720h
      terminationGracePeriod: 1h
      nodeClassRef: {group: karpenter.kwok.sh, kind: KWOKNodeClass, name: default}
      requirements:
      - key: karpenter.sh/capacity-type
        operator: In
        values: [on-demand]
  disruption: {consolidationPolicy: WhenEmptyOrUnderutilized, consolidateAfter: 0s}
---
apiVersion: noderotation.io/v1alpha1
kind: RotationPolicy
metadata: {name: etl}
spec:
  nodePoolSelector:
    names: [etl]
  surge:
    pacedDrain: {enabled: true}
    restartSingleReplicas: {enabled: true}
  maintenanceWindows:
  - timezone: UTC
    days: [Wed, Sat]
    start: 02:00
    end: 06:00
---
apiVersion: karpenter.sh/v1
kind: NodeClaim
metadata:
  name: etl-0
  creationTimestamp: '2027-03-01T09:00:00Z'
  labels: {karpenter.sh/nodepool: etl, karpenter.sh/capacity-type: on-demand, kubernetes.io/hostname: etl-0}
spec:
  expireAfter: 720h
  terminationGracePeriod: 1h
  nodeClassRef: {group: karpenter.kwok.sh, kind: KWOKNodeClass, name: default}
  requirements:
  - key: karpenter.sh/capacity-type
    operator: In
    values: [on-demand]
status:
  nodeName: etl-0
  conditions:
  - {type: Initialized, status: 'True', lastTransitionTime: '2027-03-01T09:00:00Z'}
  - {type: Ready, status: 'True', lastTransitionTime: '2027-03-01T09:00:00Z'}
---
apiVersion: v1
kind: Node
metadata:
  name: etl-0
  creationTimestamp: '2027-03-01T09:00:00Z'
  labels: {karpenter.sh/nodepool: etl, karpenter.sh/capacity-type: on-demand, kubernetes.io/hostname: etl-0}
status:
  allocatable: {cpu: '8', memory: 16Gi, pods: '110'}
  conditions:
  - {type: Ready, status: 'True', lastTransitionTime: '2027-03-01T09:00:00Z'}
---
apiVersion: v1
kind: Pod
metadata:
  name: console-0
  namespace: flows
  creationTimestamp: '2027-03-01T09:00:00Z'
  labels: {app: console}
  ownerReferences:
  - {apiVersion: apps/v1, kind: StatefulSet, name: console, uid: console, controller: true}
spec:
  nodeName: etl-0
  restartPolicy: Always
  containers:
  - {name: main, image: example.test/app}
status:
  phase: Running
  conditions:
  - {type: Ready, status: 'True', lastTransitionTime: '2027-03-01T09:00:00Z'}
---
apiVersion: v1
kind: Pod
metadata:
  name: console-1
  namespace: flows
  creationTimestamp: '2027-03-01T09:00:00Z'
  labels: {app: console}
  ownerReferences:
  - {apiVersion: apps/v1, kind: StatefulSet, name: console, uid: console, controller: true}
spec:
  nodeName: etl-0
  restartPolicy: Always
  containers:
  - {name: main, image: example.test/app}
status:
  phase: Running
  conditions:
  - {type: Ready, status: 'True', lastTransitionTime: '2027-03-01T09:00:00Z'}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {name: console, namespace: flows}
spec:
  minAvailable: 1
  selector:
    matchLabels: {app: console}
status: {expectedPods: 2, currentHealthy: 2, desiredHealthy: 1, disruptionsAllowed: 1}
---
apiVersion: v1
kind: Pod
metadata:
  name: load-orders
  namespace: flows
  creationTimestamp: '2027-03-01T09:00:00Z'
  labels: {app: task}
spec:
  nodeName: etl-0
  restartPolicy: Never
  containers:
  - {name: main, image: example.test/app}
status:
  phase: Running
  conditions:
  - {type: Ready, status: 'True', lastTransitionTime: '2027-03-01T09:00:00Z'}
---
apiVersion: v1
kind: Pod
metadata:
  name: nightly-step
  namespace: flows
  creationTimestamp: '2027-03-01T09:00:00Z'
  labels: {app: step}
  ownerReferences:
  - {apiVersion: argoproj.io/v1alpha1, kind: Workflow, name: nightly, uid: nightly, controller: true}
spec:
  nodeName: etl-0
  restartPolicy: Never
  containers:
  - {name: main, image: example.test/app}
status:
  phase: Running
  conditions:
  - {type: Ready, status: 'True', lastTransitionTime: '2027-03-01T09:00:00Z'}
