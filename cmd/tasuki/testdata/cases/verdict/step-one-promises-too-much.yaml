# A pool without a policy, in which one pod would block its node.
apiVersion: karpenter.sh/v1
kind: NodePool
metadata: {name: main}
spec:
  template:
    spec:
      nodeClassRef: {name: default, kind: EC2NodeClass, group: karpenter.k8s.aws}
      requirements:
      - key: karpenter.sh/capacity-type
        operator: In
        values: [on-demand]
      expireAfter: 720h
---
apiVersion: karpenter.sh/v1
kind: NodeClaim
metadata:
  name: main-a
  labels: {karpenter.sh/nodepool: main, karpenter.sh/capacity-type: on-demand, karpenter.sh/initialized: 'true', karpenter.sh/registered: 'true'}
  creationTimestamp: '2027-01-04T00:00:00Z'
spec:
  nodeClassRef: {name: default, kind: EC2NodeClass, group: karpenter.k8s.aws}
  requirements:
  - key: karpenter.sh/capacity-type
    operator: In
    values: [on-demand]
  expireAfter: 720h
status:
  nodeName: main-node
  conditions:
  - {type: Ready, status: 'True', reason: Ready, message: '', lastTransitionTime: '2027-01-04T00:00:00Z'}
  - {type: Initialized, status: 'True', reason: Initialized, message: '', lastTransitionTime: '2027-01-04T00:00:00Z'}
---
apiVersion: v1
kind: Node
metadata:
  name: main-node
  labels: {karpenter.sh/nodepool: main, karpenter.sh/capacity-type: on-demand, karpenter.sh/initialized: 'true', karpenter.sh/registered: 'true'}
  creationTimestamp: '2027-01-04T00:00:00Z'
status:
  conditions:
  - {type: Ready, status: 'True', reason: Ready, message: '', lastTransitionTime: '2027-01-04T00:00:00Z'}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: bakery, namespace: town}
spec:
  replicas: 1
  selector:
    matchLabels: {app: bakery}
  template:
    metadata:
      labels: {app: bakery}
    spec:
      containers:
      - {name: c, image: example.test/bakery}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: florist, namespace: town}
spec:
  replicas: 1
  selector:
    matchLabels: {app: florist}
  template:
    metadata:
      labels: {app: florist}
    spec:
      containers:
      - {name: c, image: example.test/florist}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: tailor, namespace: town}
spec:
  replicas: 1
  selector:
    matchLabels: {app: tailor}
  template:
    metadata:
      labels: {app: tailor}
    spec:
      containers:
      - {name: c, image: example.test/tailor}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: library, namespace: town}
spec:
  replicas: 1
  selector:
    matchLabels: {app: library}
  template:
    metadata:
      labels: {app: library}
    spec:
      containers:
      - {name: c, image: example.test/library}
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: registry, namespace: town}
spec:
  replicas: 1
  selector:
    matchLabels: {app: registry}
  template:
    metadata:
      labels: {app: registry}
      annotations: {karpenter.sh/do-not-disrupt: 'true'}
    spec:
      containers:
      - {name: c, image: example.test/registry}
---
apiVersion: v1
kind: Pod
metadata:
  name: registry-0
  namespace: town
  labels: {app: registry}
  annotations: {karpenter.sh/do-not-disrupt: 'true'}
  ownerReferences:
  - {apiVersion: apps/v1, kind: StatefulSet, name: registry, uid: '1', controller: true}
spec:
  containers:
  - {name: c, image: example.test/registry}
  nodeName: main-node
status:
  phase: Running
  conditions:
  - {type: Ready, status: 'True', reason: Ready, message: '', lastTransitionTime: '2027-01-04T00:00:00Z'}
