# The test labels the node as one of an interruptible reservation.
apiVersion: karpenter.sh/v1
kind: NodePool
metadata: {name: lent}
spec:
  template:
    spec:
      nodeClassRef: {group: karpenter.kwok.sh, kind: KWOKNodeClass, name: default}
      expireAfter: 720h
      requirements: [{key: karpenter.sh/capacity-type, operator: In, values: [on-demand]}]
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: shop, namespace: default}
spec:
  replicas: 1
  minReadySeconds: 400 # stands for a slow start
  selector: {matchLabels: {app: shop}}
  template:
    metadata: {labels: {app: shop}}
    spec:
      nodeSelector: {karpenter.sh/nodepool: lent}
      containers: [{name: main, image: registry.example.com/shop:1, resources: {requests: {cpu: 100m}}}]
