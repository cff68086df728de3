# A database on a managed node group, beside Karpenter.
apiVersion: v1
kind: Node
metadata:
  name: group-1
  annotations: {kwok.x-k8s.io/node: fake}
  labels: {eks.amazonaws.com/nodegroup: base}
status:
  capacity: {cpu: "2", memory: 8Gi, pods: "29"}
  allocatable: {cpu: "2", memory: 8Gi, pods: "29"}
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: ledger, namespace: default}
spec:
  replicas: 1
  selector: {matchLabels: {app: ledger}}
  template:
    metadata: {labels: {app: ledger}}
    spec:
      containers: [{name: db, image: example.com/ledger:1, resources: {requests: {cpu: 100m, memory: 64Mi}}}]
