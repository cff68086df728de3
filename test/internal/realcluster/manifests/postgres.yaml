# The operator gives each Cluster a budget that never lets its primary go.
apiVersion: postgresql.cnpg.io/v1
kind: Cluster
metadata: {name: postgres-single, namespace: shop}
spec:
  instances: 1
  imageName: registry.example.com/postgresql:18
  inheritedMetadata: {labels: {workload: postgres-single}}
  storage: {size: 1Gi}
  resources: {requests: {cpu: 200m, memory: 256Mi}}
  affinity:
    nodeSelector: {karpenter.sh/nodepool: data}
    tolerations: [{key: workloads, operator: Exists}]
---
apiVersion: postgresql.cnpg.io/v1
kind: Cluster
metadata: {name: postgres-pair, namespace: shop}
spec:
  instances: 2
  imageName: registry.example.com/postgresql:18
  inheritedMetadata: {labels: {workload: postgres-pair}}
  storage: {size: 1Gi}
  resources: {requests: {cpu: 200m, memory: 256Mi}}
  affinity:
    podAntiAffinityType: required
    nodeSelector: {karpenter.sh/nodepool: data}
    tolerations: [{key: workloads, operator: Exists}]
