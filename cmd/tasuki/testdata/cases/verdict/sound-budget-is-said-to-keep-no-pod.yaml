# The status of this budget also counts starting, stopping and dead pods.
apiVersion: apps/v1
kind: Deployment
metadata: {name: gateway, namespace: default}
spec:
  replicas: 2
  selector: {matchLabels: {app: gateway}}
  template:
    metadata: {labels: {app: gateway}}
    spec:
      nodeSelector: {karpenter.sh/nodepool: api}
      containers: [{name: c, image: "registry.k8s.io/pause:3.10", resources: {requests: {cpu: 50m, memory: 64Mi}}}]
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {name: gateway, namespace: default}
spec: {minAvailable: 1, selector: {matchLabels: {app: gateway}}}
