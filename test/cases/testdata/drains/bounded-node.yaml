# Karpenter deletes what is left after 90 s, whatever the budget of dns-a says.
apiVersion: karpenter.sh/v1
kind: NodePool
metadata: {name: bounded}
spec:
  template:
    spec:
      nodeClassRef: {group: karpenter.kwok.sh, kind: KWOKNodeClass, name: default}
      expireAfter: 720h
      terminationGracePeriod: 2m
      requirements: [{key: karpenter.sh/capacity-type, operator: In, values: [on-demand]}]
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: shop-a, namespace: default}
spec:
  replicas: 1
  minReadySeconds: 150 # stands for a slow start
  selector: {matchLabels: {app: shop-a}}
  template:
    metadata: {labels: {app: shop-a}, annotations: {lab.tasuki.io/start: "4", lab.tasuki.io/stop: "25"}}
    spec:
      nodeSelector: {karpenter.sh/nodepool: bounded}
      containers: [{name: main, image: registry.example.com/shop-a:1, resources: {requests: {cpu: 100m}}}]
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: dns-a, namespace: default}
spec:
  replicas: 2
  selector: {matchLabels: {app: dns-a}}
  template:
    metadata: {labels: {app: dns-a}, annotations: {lab.tasuki.io/start: "15", lab.tasuki.io/stop: "10"}}
    spec:
      nodeSelector: {karpenter.sh/nodepool: bounded}
      priorityClassName: system-cluster-critical
      containers: [{name: main, image: registry.example.com/dns-a:1, resources: {requests: {cpu: 100m}}}]
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {name: dns-a, namespace: default}
spec: {maxUnavailable: 1, selector: {matchLabels: {app: dns-a}}}
