# The autoscaler names a Rollout, and the pods belong to its ReplicaSet.
apiVersion: karpenter.sh/v1
kind: NodePool
metadata: {name: shop}
spec:
  template:
    spec:
      expireAfter: 720h
      terminationGracePeriod: 1h
      nodeClassRef: {group: karpenter.kwok.sh, kind: KWOKNodeClass, name: default}
      requirements: [{key: karpenter.sh/capacity-type, operator: In, values: [on-demand]}]
---
apiVersion: apps/v1
kind: ReplicaSet
metadata: {name: offers-6b7c, namespace: default, ownerReferences: [{apiVersion: argoproj.io/v1alpha1, kind: Rollout, name: offers, uid: 00000000-0000-0000-0000-000000000001, controller: true}]}
spec:
  replicas: 3
  selector: {matchLabels: {app: offers}}
  template:
    metadata: {labels: {app: offers, rollouts-pod-template-hash: 6b7c}}
    spec: {containers: [{name: c, image: "example.test/app:1", resources: {requests: {cpu: 100m}}}]}
---
apiVersion: autoscaling/v2
kind: HorizontalPodAutoscaler
metadata: {name: offers, namespace: default}
spec: {minReplicas: 1, maxReplicas: 6, scaleTargetRef: {apiVersion: argoproj.io/v1alpha1, kind: Rollout, name: offers}}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {name: offers, namespace: default}
spec: {maxUnavailable: 1, selector: {matchLabels: {app: offers}}}
