# Karpenter may take both nodes of a gateway out of the load balancer at once.
apiVersion: karpenter.sh/v1
kind: NodePool
metadata: {name: edge}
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
  disruption:
    consolidationPolicy: WhenEmptyOrUnderutilized
    consolidateAfter: 0s
    budgets:
    - {nodes: '2'}
---
apiVersion: noderotation.io/v1alpha1
kind: RotationPolicy
metadata: {name: edge}
spec:
  nodePoolSelector:
    names: [edge]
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
  name: edge-0
  creationTimestamp: '2027-03-01T09:00:00Z'
  labels: {karpenter.sh/nodepool: edge, karpenter.sh/capacity-type: on-demand, kubernetes.io/hostname: edge-0}
spec:
  expireAfter: 720h
  terminationGracePeriod: 1h
  nodeClassRef: {group: karpenter.kwok.sh, kind: KWOKNodeClass, name: default}
  requirements:
  - key: karpenter.sh/capacity-type
    operator: In
    values: [on-demand]
status:
  nodeName: edge-0
  conditions:
  - {type: Initialized, status: 'True', lastTransitionTime: '2027-03-01T09:00:00Z'}
  - {type: Ready, status: 'True', lastTransitionTime: '2027-03-01T09:00:00Z'}
---
apiVersion: v1
kind: Node
metadata:
  name: edge-0
  creationTimestamp: '2027-03-01T09:00:00Z'
  labels: {karpenter.sh/nodepool: edge, karpenter.sh/capacity-type: on-demand, kubernetes.io/hostname: edge-0}
status:
  allocatable: {cpu: '8', memory: 16Gi, pods: '110'}
  conditions:
  - {type: Ready, status: 'True', lastTransitionTime: '2027-03-01T09:00:00Z'}
---
apiVersion: karpenter.sh/v1
kind: NodeClaim
metadata:
  name: edge-1
  creationTimestamp: '2027-03-01T09:00:00Z'
  labels: {karpenter.sh/nodepool: edge, karpenter.sh/capacity-type: on-demand, kubernetes.io/hostname: edge-1}
spec:
  expireAfter: 720h
  terminationGracePeriod: 1h
  nodeClassRef: {group: karpenter.kwok.sh, kind: KWOKNodeClass, name: default}
  requirements:
  - key: karpenter.sh/capacity-type
    operator: In
    values: [on-demand]
status:
  nodeName: edge-1
  conditions:
  - {type: Initialized, status: 'True', lastTransitionTime: '2027-03-01T09:00:00Z'}
  - {type: Ready, status: 'True', lastTransitionTime: '2027-03-01T09:00:00Z'}
---
apiVersion: v1
kind: Node
metadata:
  name: edge-1
  creationTimestamp: '2027-03-01T09:00:00Z'
  labels: {karpenter.sh/nodepool: edge, karpenter.sh/capacity-type: on-demand, kubernetes.io/hostname: edge-1}
status:
  allocatable: {cpu: '8', memory: 16Gi, pods: '110'}
  conditions:
  - {type: Ready, status: 'True', lastTransitionTime: '2027-03-01T09:00:00Z'}
---
apiVersion: v1
kind: Pod
metadata:
  name: proxy-0
  namespace: gate
  creationTimestamp: '2027-03-01T09:00:00Z'
  labels: {app: proxy}
  ownerReferences:
  - {apiVersion: apps/v1, kind: StatefulSet, name: proxy, uid: proxy, controller: true}
spec:
  nodeName: edge-0
  restartPolicy: Always
  containers:
  - {name: main, image: example.test/app}
  affinity:
    podAntiAffinity:
      requiredDuringSchedulingIgnoredDuringExecution:
      - topologyKey: kubernetes.io/hostname
        labelSelector:
          matchLabels: {app: proxy}
status:
  phase: Running
  conditions:
  - {type: Ready, status: 'True', lastTransitionTime: '2027-03-01T09:00:00Z'}
---
apiVersion: v1
kind: Pod
metadata:
  name: proxy-1
  namespace: gate
  creationTimestamp: '2027-03-01T09:00:00Z'
  labels: {app: proxy}
  ownerReferences:
  - {apiVersion: apps/v1, kind: StatefulSet, name: proxy, uid: proxy, controller: true}
spec:
  nodeName: edge-1
  restartPolicy: Always
  containers:
  - {name: main, image: example.test/app}
  affinity:
    podAntiAffinity:
      requiredDuringSchedulingIgnoredDuringExecution:
      - topologyKey: kubernetes.io/hostname
        labelSelector:
          matchLabels: {app: proxy}
status:
  phase: Running
  conditions:
  - {type: Ready, status: 'True', lastTransitionTime: '2027-03-01T09:00:00Z'}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {name: proxy, namespace: gate}
spec:
  minAvailable: 1
  selector:
    matchLabels: {app: proxy}
status: {expectedPods: 2, currentHealthy: 2, desiredHealthy: 1, disruptionsAllowed: 1}
---
apiVersion: v1
kind: Service
metadata: {name: proxy, namespace: gate}
spec:
  type: LoadBalancer
  externalTrafficPolicy: Local
  selector: {app: proxy}
  ports:
  - {port: 443}
