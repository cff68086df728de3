# Six single replicas on three nodes. The budgets of two of them allow no eviction.
apiVersion: karpenter.sh/v1
kind: NodePool
metadata: {name: apps}
spec:
  template:
    spec:
      expireAfter: 480h
      nodeClassRef: {group: karpenter.kwok.sh, kind: KWOKNodeClass, name: default}
      requirements:
      - key: karpenter.sh/capacity-type
        operator: In
        values: [on-demand]
---
apiVersion: noderotation.io/v1alpha1
kind: RotationPolicy
metadata: {name: apps}
spec:
  nodePoolSelector:
    names: [apps]
  maintenanceWindows:
  - timezone: UTC
    days: [Wed, Sat]
    start: 02:00
    end: 06:00
  moveInWindow: {enabled: true}
---
apiVersion: karpenter.sh/v1
kind: NodeClaim
metadata:
  name: apps-a
  creationTimestamp: '2027-01-10T00:00:00Z'
  labels: {karpenter.sh/nodepool: apps, karpenter.sh/capacity-type: on-demand}
spec:
  expireAfter: 480h
  nodeClassRef: {group: karpenter.kwok.sh, kind: KWOKNodeClass, name: default}
  requirements:
  - key: karpenter.sh/capacity-type
    operator: In
    values: [on-demand]
status:
  nodeName: node-a
  conditions:
  - {type: Ready, status: 'True', reason: Ready, message: '', lastTransitionTime: '2027-01-10T00:00:00Z'}
---
apiVersion: v1
kind: Node
metadata:
  name: node-a
  labels: {karpenter.sh/nodepool: apps, karpenter.sh/capacity-type: on-demand}
status:
  allocatable: {cpu: '4', memory: 16Gi, pods: '58'}
  conditions:
  - {type: Ready, status: 'True'}
---
apiVersion: karpenter.sh/v1
kind: NodeClaim
metadata:
  name: apps-b
  creationTimestamp: '2027-01-10T00:00:00Z'
  labels: {karpenter.sh/nodepool: apps, karpenter.sh/capacity-type: on-demand}
spec:
  expireAfter: 480h
  nodeClassRef: {group: karpenter.kwok.sh, kind: KWOKNodeClass, name: default}
  requirements:
  - key: karpenter.sh/capacity-type
    operator: In
    values: [on-demand]
status:
  nodeName: node-b
  conditions:
  - {type: Ready, status: 'True', reason: Ready, message: '', lastTransitionTime: '2027-01-10T00:00:00Z'}
---
apiVersion: v1
kind: Node
metadata:
  name: node-b
  labels: {karpenter.sh/nodepool: apps, karpenter.sh/capacity-type: on-demand}
status:
  allocatable: {cpu: '4', memory: 16Gi, pods: '58'}
  conditions:
  - {type: Ready, status: 'True'}
---
apiVersion: karpenter.sh/v1
kind: NodeClaim
metadata:
  name: apps-c
  creationTimestamp: '2027-01-10T00:00:00Z'
  labels: {karpenter.sh/nodepool: apps, karpenter.sh/capacity-type: on-demand}
spec:
  expireAfter: 480h
  nodeClassRef: {group: karpenter.kwok.sh, kind: KWOKNodeClass, name: default}
  requirements:
  - key: karpenter.sh/capacity-type
    operator: In
    values: [on-demand]
status:
  nodeName: node-c
  conditions:
  - {type: Ready, status: 'True', reason: Ready, message: '', lastTransitionTime: '2027-01-10T00:00:00Z'}
---
apiVersion: v1
kind: Node
metadata:
  name: node-c
  labels: {karpenter.sh/nodepool: apps, karpenter.sh/capacity-type: on-demand}
status:
  allocatable: {cpu: '4', memory: 16Gi, pods: '58'}
  conditions:
  - {type: Ready, status: 'True'}
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: wiki, namespace: shop, uid: wiki}
spec:
  replicas: 1
  selector:
    matchLabels: {app: wiki}
  template:
    metadata:
      labels: {app: wiki}
    spec:
      containers:
      - {name: main, image: 'registry.k8s.io/pause:3.10'}
status: {replicas: 1, readyReplicas: 1}
---
apiVersion: v1
kind: Pod
metadata:
  name: wiki-0
  namespace: shop
  labels: {app: wiki}
  ownerReferences:
  - {apiVersion: apps/v1, kind: StatefulSet, name: wiki, uid: wiki, controller: true}
spec:
  containers:
  - {name: main, image: 'registry.k8s.io/pause:3.10'}
  nodeName: node-a
status:
  phase: Running
  conditions:
  - {type: Ready, status: 'True'}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {name: wiki, namespace: shop}
spec:
  minAvailable: 1
  selector:
    matchLabels: {app: wiki}
status: {currentHealthy: 1, desiredHealthy: 1, expectedPods: 1, disruptionsAllowed: 0}
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: tickets, namespace: shop, uid: tickets}
spec:
  replicas: 1
  selector:
    matchLabels: {app: tickets}
  template:
    metadata:
      labels: {app: tickets}
    spec:
      containers:
      - {name: main, image: 'registry.k8s.io/pause:3.10'}
status: {replicas: 1, readyReplicas: 1}
---
apiVersion: v1
kind: Pod
metadata:
  name: tickets-0
  namespace: shop
  labels: {app: tickets}
  ownerReferences:
  - {apiVersion: apps/v1, kind: StatefulSet, name: tickets, uid: tickets, controller: true}
spec:
  containers:
  - {name: main, image: 'registry.k8s.io/pause:3.10'}
  nodeName: node-b
status:
  phase: Running
  conditions:
  - {type: Ready, status: 'True'}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {name: tickets, namespace: shop}
spec:
  minAvailable: 1
  selector:
    matchLabels: {app: tickets}
status: {currentHealthy: 1, desiredHealthy: 1, expectedPods: 1, disruptionsAllowed: 0}
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: cache, namespace: shop, uid: cache}
spec:
  replicas: 1
  selector:
    matchLabels: {app: cache}
  template:
    metadata:
      labels: {app: cache}
    spec:
      containers:
      - {name: main, image: 'registry.k8s.io/pause:3.10'}
status: {replicas: 1, readyReplicas: 1}
---
apiVersion: v1
kind: Pod
metadata:
  name: cache-0
  namespace: shop
  labels: {app: cache}
  ownerReferences:
  - {apiVersion: apps/v1, kind: StatefulSet, name: cache, uid: cache, controller: true}
spec:
  containers:
  - {name: main, image: 'registry.k8s.io/pause:3.10'}
  nodeName: node-c
status:
  phase: Running
  conditions:
  - {type: Ready, status: 'True'}
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: search, namespace: shop, uid: search}
spec:
  replicas: 1
  selector:
    matchLabels: {app: search}
  template:
    metadata:
      labels: {app: search}
    spec:
      containers:
      - {name: main, image: 'registry.k8s.io/pause:3.10'}
status: {replicas: 1, readyReplicas: 1}
---
apiVersion: v1
kind: Pod
metadata:
  name: search-0
  namespace: shop
  labels: {app: search}
  ownerReferences:
  - {apiVersion: apps/v1, kind: StatefulSet, name: search, uid: search, controller: true}
spec:
  containers:
  - {name: main, image: 'registry.k8s.io/pause:3.10'}
  nodeName: node-a
status:
  phase: Running
  conditions:
  - {type: Ready, status: 'True'}
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: queue, namespace: shop, uid: queue}
spec:
  replicas: 1
  selector:
    matchLabels: {app: queue}
  template:
    metadata:
      labels: {app: queue}
    spec:
      containers:
      - {name: main, image: 'registry.k8s.io/pause:3.10'}
status: {replicas: 1, readyReplicas: 1}
---
apiVersion: v1
kind: Pod
metadata:
  name: queue-0
  namespace: shop
  labels: {app: queue}
  ownerReferences:
  - {apiVersion: apps/v1, kind: StatefulSet, name: queue, uid: queue, controller: true}
spec:
  containers:
  - {name: main, image: 'registry.k8s.io/pause:3.10'}
  nodeName: node-b
status:
  phase: Running
  conditions:
  - {type: Ready, status: 'True'}
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: mail, namespace: shop, uid: mail}
spec:
  replicas: 1
  selector:
    matchLabels: {app: mail}
  template:
    metadata:
      labels: {app: mail}
    spec:
      containers:
      - {name: main, image: 'registry.k8s.io/pause:3.10'}
status: {replicas: 1, readyReplicas: 1}
---
apiVersion: v1
kind: Pod
metadata:
  name: mail-0
  namespace: shop
  labels: {app: mail}
  ownerReferences:
  - {apiVersion: apps/v1, kind: StatefulSet, name: mail, uid: mail, controller: true}
spec:
  containers:
  - {name: main, image: 'registry.k8s.io/pause:3.10'}
  nodeName: node-c
status:
  phase: Running
  conditions:
  - {type: Ready, status: 'True'}
