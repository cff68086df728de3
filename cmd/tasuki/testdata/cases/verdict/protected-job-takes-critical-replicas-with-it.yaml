# Critical pods wait for a protected job, and are then deleted together.
apiVersion: karpenter.sh/v1
kind: NodePool
metadata: {name: shop}
spec:
  template:
    spec:
      expireAfter: 720h
      terminationGracePeriod: 3m
      nodeClassRef: {group: karpenter.kwok.sh, kind: KWOKNodeClass, name: default}
      requirements: [{key: karpenter.sh/capacity-type, operator: In, values: [on-demand]}]
---
apiVersion: batch/v1
kind: Job
metadata: {name: report, namespace: default}
spec: {template: {metadata: {annotations: {karpenter.sh/do-not-disrupt: "true"}}, spec: {restartPolicy: Never, containers: [{name: c, image: "example.test/app:1", resources: {requests: {cpu: 100m}}}]}}}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: resolver, namespace: default}
spec:
  replicas: 2
  selector: {matchLabels: {app: resolver}}
  template:
    metadata: {labels: {app: resolver}}
    spec: {priorityClassName: system-cluster-critical, containers: [{name: c, image: "example.test/app:1", resources: {requests: {cpu: 100m}}}]}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {name: resolver, namespace: default}
spec: {maxUnavailable: 1, selector: {matchLabels: {app: resolver}}}
