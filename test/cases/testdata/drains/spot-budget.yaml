# The pods of dns-b leave one by one, and only when shop-b is gone.
apiVersion: karpenter.sh/v1
kind: NodePool
metadata: {name: cheap}
spec:
  template:
    spec:
      nodeClassRef: {group: karpenter.kwok.sh, kind: KWOKNodeClass, name: default}
      expireAfter: 720h
      requirements: [{key: karpenter.sh/capacity-type, operator: In, values: [spot]}]
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: shop-b, namespace: default}
spec:
  replicas: 1
  minReadySeconds: 150 # stands for a slow start
  selector: {matchLabels: {app: shop-b}}
  template:
    metadata: {labels: {app: shop-b}, annotations: {lab.tasuki.io/start: "4", lab.tasuki.io/stop: "25"}}
    spec:
      nodeSelector: {karpenter.sh/nodepool: cheap}
      containers: [{name: main, image: registry.example.com/shop-b:1, resources: {requests: {cpu: 100m}}}]
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: dns-b, namespace: default}
spec:
  replicas: 2
  selector: {matchLabels: {app: dns-b}}
  template:
    metadata: {labels: {app: dns-b}, annotations: {lab.tasuki.io/start: "15", lab.tasuki.io/stop: "10"}}
    spec:
      nodeSelector: {karpenter.sh/nodepool: cheap}
      priorityClassName: system-cluster-critical
      containers: [{name: main, image: registry.example.com/dns-b:1, resources: {requests: {cpu: 100m}}}]
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {name: dns-b, namespace: default}
spec: {maxUnavailable: 1, selector: {matchLabels: {app: dns-b}}}
