# The budget selects only the primary of three pods.
apiVersion: karpenter.sh/v1
kind: NodePool
metadata: {name: db}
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
metadata: {name: db}
spec:
  nodePoolSelector:
    names: [db]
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
  name: db-0
  creationTimestamp: '2027-03-01T09:00:00Z'
  labels: {karpenter.sh/nodepool: db, karpenter.sh/capacity-type: on-demand, kubernetes.io/hostname: db-0}
spec:
  expireAfter: 720h
  terminationGracePeriod: 1h
  nodeClassRef: {group: karpenter.kwok.sh, kind: KWOKNodeClass, name: default}
  requirements:
  - key: karpenter.sh/capacity-type
    operator: In
    values: [on-demand]
status:
  nodeName: db-0
  conditions:
  - {type: Initialized, status: 'True', lastTransitionTime: '2027-03-01T09:00:00Z'}
  - {type: Ready, status: 'True', lastTransitionTime: '2027-03-01T09:00:00Z'}
---
apiVersion: v1
kind: Node
metadata:
  name: db-0
  creationTimestamp: '2027-03-01T09:00:00Z'
  labels: {karpenter.sh/nodepool: db, karpenter.sh/capacity-type: on-demand, kubernetes.io/hostname: db-0}
status:
  allocatable: {cpu: '8', memory: 16Gi, pods: '110'}
  conditions:
  - {type: Ready, status: 'True', lastTransitionTime: '2027-03-01T09:00:00Z'}
---
apiVersion: karpenter.sh/v1
kind: NodeClaim
metadata:
  name: db-1
  creationTimestamp: '2027-03-01T09:00:00Z'
  labels: {karpenter.sh/nodepool: db, karpenter.sh/capacity-type: on-demand, kubernetes.io/hostname: db-1}
spec:
  expireAfter: 720h
  terminationGracePeriod: 1h
  nodeClassRef: {group: karpenter.kwok.sh, kind: KWOKNodeClass, name: default}
  requirements:
  - key: karpenter.sh/capacity-type
    operator: In
    values: [on-demand]
status:
  nodeName: db-1
  conditions:
  - {type: Initialized, status: 'True', lastTransitionTime: '2027-03-01T09:00:00Z'}
  - {type: Ready, status: 'True', lastTransitionTime: '2027-03-01T09:00:00Z'}
---
apiVersion: v1
kind: Node
metadata:
  name: db-1
  creationTimestamp: '2027-03-01T09:00:00Z'
  labels: {karpenter.sh/nodepool: db, karpenter.sh/capacity-type: on-demand, kubernetes.io/hostname: db-1}
status:
  allocatable: {cpu: '8', memory: 16Gi, pods: '110'}
  conditions:
  - {type: Ready, status: 'True', lastTransitionTime: '2027-03-01T09:00:00Z'}
---
apiVersion: karpenter.sh/v1
kind: NodeClaim
metadata:
  name: db-2
  creationTimestamp: '2027-03-01T09:00:00Z'
  labels: {karpenter.sh/nodepool: db, karpenter.sh/capacity-type: on-demand, kubernetes.io/hostname: db-2}
spec:
  expireAfter: 720h
  terminationGracePeriod: 1h
  nodeClassRef: {group: karpenter.kwok.sh, kind: KWOKNodeClass, name: default}
  requirements:
  - key: karpenter.sh/capacity-type
    operator: In
    values: [on-demand]
status:
  nodeName: db-2
  conditions:
  - {type: Initialized, status: 'True', lastTransitionTime: '2027-03-01T09:00:00Z'}
  - {type: Ready, status: 'True', lastTransitionTime: '2027-03-01T09:00:00Z'}
---
apiVersion: v1
kind: Node
metadata:
  name: db-2
  creationTimestamp: '2027-03-01T09:00:00Z'
  labels: {karpenter.sh/nodepool: db, karpenter.sh/capacity-type: on-demand, kubernetes.io/hostname: db-2}
status:
  allocatable: {cpu: '8', memory: 16Gi, pods: '110'}
  conditions:
  - {type: Ready, status: 'True', lastTransitionTime: '2027-03-01T09:00:00Z'}
---
apiVersion: v1
kind: Pod
metadata:
  name: orders-0
  namespace: shop
  creationTimestamp: '2027-03-01T09:00:00Z'
  labels: {app: orders, role: master}
  ownerReferences:
  - {apiVersion: apps/v1, kind: StatefulSet, name: orders, uid: orders, controller: true}
spec:
  nodeName: db-0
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
  name: orders-1
  namespace: shop
  creationTimestamp: '2027-03-01T09:00:00Z'
  labels: {app: orders, role: replica}
  ownerReferences:
  - {apiVersion: apps/v1, kind: StatefulSet, name: orders, uid: orders, controller: true}
spec:
  nodeName: db-1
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
  name: orders-2
  namespace: shop
  creationTimestamp: '2027-03-01T09:00:00Z'
  labels: {app: orders, role: replica}
  ownerReferences:
  - {apiVersion: apps/v1, kind: StatefulSet, name: orders, uid: orders, controller: true}
spec:
  nodeName: db-2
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
metadata: {name: orders-master, namespace: shop}
spec:
  minAvailable: 1
  selector:
    matchLabels: {app: orders, role: master}
status: {expectedPods: 1, currentHealthy: 1, desiredHealthy: 1, disruptionsAllowed: 0}
