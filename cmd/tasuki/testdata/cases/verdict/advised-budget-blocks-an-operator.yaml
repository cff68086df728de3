# The head and the workers of an operator without a scale subresource.
apiVersion: karpenter.sh/v1
kind: NodePool
metadata: {name: models}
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
metadata: {name: models}
spec:
  nodePoolSelector:
    names: [models]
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
  name: models-0
  creationTimestamp: '2027-03-01T09:00:00Z'
  labels: {karpenter.sh/nodepool: models, karpenter.sh/capacity-type: on-demand, kubernetes.io/hostname: models-0}
spec:
  expireAfter: 720h
  terminationGracePeriod: 1h
  nodeClassRef: {group: karpenter.kwok.sh, kind: KWOKNodeClass, name: default}
  requirements:
  - key: karpenter.sh/capacity-type
    operator: In
    values: [on-demand]
status:
  nodeName: models-0
  conditions:
  - {type: Initialized, status: 'True', lastTransitionTime: '2027-03-01T09:00:00Z'}
  - {type: Ready, status: 'True', lastTransitionTime: '2027-03-01T09:00:00Z'}
---
apiVersion: v1
kind: Node
metadata:
  name: models-0
  creationTimestamp: '2027-03-01T09:00:00Z'
  labels: {karpenter.sh/nodepool: models, karpenter.sh/capacity-type: on-demand, kubernetes.io/hostname: models-0}
status:
  allocatable: {cpu: '8', memory: 16Gi, pods: '110'}
  conditions:
  - {type: Ready, status: 'True', lastTransitionTime: '2027-03-01T09:00:00Z'}
---
apiVersion: v1
kind: Pod
metadata:
  name: ranker-head
  namespace: ml
  creationTimestamp: '2027-03-01T09:00:00Z'
  labels: {ray.io/cluster: ranker, ray.io/node-type: head}
  ownerReferences:
  - {apiVersion: ray.io/v1, kind: RayCluster, name: ranker, uid: ranker, controller: true}
spec:
  nodeName: models-0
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
  name: ranker-worker-a
  namespace: ml
  creationTimestamp: '2027-03-01T09:00:00Z'
  labels: {ray.io/cluster: ranker, ray.io/node-type: worker}
  ownerReferences:
  - {apiVersion: ray.io/v1, kind: RayCluster, name: ranker, uid: ranker, controller: true}
spec:
  nodeName: models-0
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
  name: ranker-worker-b
  namespace: ml
  creationTimestamp: '2027-03-01T09:00:00Z'
  labels: {ray.io/cluster: ranker, ray.io/node-type: worker}
  ownerReferences:
  - {apiVersion: ray.io/v1, kind: RayCluster, name: ranker, uid: ranker, controller: true}
spec:
  nodeName: models-0
  restartPolicy: Always
  containers:
  - {name: main, image: example.test/app}
status:
  phase: Running
  conditions:
  - {type: Ready, status: 'True', lastTransitionTime: '2027-03-01T09:00:00Z'}
