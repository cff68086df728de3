# An operator gives each replica its own StatefulSet, under one budget.
apiVersion: karpenter.sh/v1
kind: NodePool
metadata: {name: olap}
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
metadata: {name: olap}
spec:
  nodePoolSelector:
    names: [olap]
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
  name: olap-0
  creationTimestamp: '2027-03-01T09:00:00Z'
  labels: {karpenter.sh/nodepool: olap, karpenter.sh/capacity-type: on-demand, kubernetes.io/hostname: olap-0}
spec:
  expireAfter: 720h
  terminationGracePeriod: 1h
  nodeClassRef: {group: karpenter.kwok.sh, kind: KWOKNodeClass, name: default}
  requirements:
  - key: karpenter.sh/capacity-type
    operator: In
    values: [on-demand]
status:
  nodeName: olap-0
  conditions:
  - {type: Initialized, status: 'True', lastTransitionTime: '2027-03-01T09:00:00Z'}
  - {type: Ready, status: 'True', lastTransitionTime: '2027-03-01T09:00:00Z'}
---
apiVersion: v1
kind: Node
metadata:
  name: olap-0
  creationTimestamp: '2027-03-01T09:00:00Z'
  labels: {karpenter.sh/nodepool: olap, karpenter.sh/capacity-type: on-demand, kubernetes.io/hostname: olap-0}
status:
  allocatable: {cpu: '8', memory: 16Gi, pods: '110'}
  conditions:
  - {type: Ready, status: 'True', lastTransitionTime: '2027-03-01T09:00:00Z'}
---
apiVersion: karpenter.sh/v1
kind: NodeClaim
metadata:
  name: olap-1
  creationTimestamp: '2027-03-01T09:00:00Z'
  labels: {karpenter.sh/nodepool: olap, karpenter.sh/capacity-type: on-demand, kubernetes.io/hostname: olap-1}
spec:
  expireAfter: 720h
  terminationGracePeriod: 1h
  nodeClassRef: {group: karpenter.kwok.sh, kind: KWOKNodeClass, name: default}
  requirements:
  - key: karpenter.sh/capacity-type
    operator: In
    values: [on-demand]
status:
  nodeName: olap-1
  conditions:
  - {type: Initialized, status: 'True', lastTransitionTime: '2027-03-01T09:00:00Z'}
  - {type: Ready, status: 'True', lastTransitionTime: '2027-03-01T09:00:00Z'}
---
apiVersion: v1
kind: Node
metadata:
  name: olap-1
  creationTimestamp: '2027-03-01T09:00:00Z'
  labels: {karpenter.sh/nodepool: olap, karpenter.sh/capacity-type: on-demand, kubernetes.io/hostname: olap-1}
status:
  allocatable: {cpu: '8', memory: 16Gi, pods: '110'}
  conditions:
  - {type: Ready, status: 'True', lastTransitionTime: '2027-03-01T09:00:00Z'}
---
apiVersion: v1
kind: Pod
metadata:
  name: events-0-0
  namespace: stats
  creationTimestamp: '2027-03-01T09:00:00Z'
  labels: {app: events}
  ownerReferences:
  - {apiVersion: apps/v1, kind: StatefulSet, name: events-0, uid: events-0, controller: true}
spec:
  nodeName: olap-0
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
  name: events-1-0
  namespace: stats
  creationTimestamp: '2027-03-01T09:00:00Z'
  labels: {app: events}
  ownerReferences:
  - {apiVersion: apps/v1, kind: StatefulSet, name: events-1, uid: events-1, controller: true}
spec:
  nodeName: olap-1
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
metadata: {name: events, namespace: stats}
spec:
  minAvailable: 1
  selector:
    matchLabels: {app: events}
status: {expectedPods: 2, currentHealthy: 2, desiredHealthy: 1, disruptionsAllowed: 1}
