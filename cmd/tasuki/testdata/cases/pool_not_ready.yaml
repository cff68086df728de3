# The NodeClass finds no subnet, so Karpenter launches nothing.
apiVersion: karpenter.sh/v1
kind: NodePool
metadata: {name: shop}
spec:
  template:
    spec: {expireAfter: 336h, terminationGracePeriod: 1h, requirements: [], nodeClassRef: {group: karpenter.k8s.aws, kind: EC2NodeClass, name: default}}
status:
  conditions:
  - {type: NodeClassReady, status: "False", reason: SubnetsNotFound, message: no subnet matches the selector, lastTransitionTime: "2027-01-29T09:00:00Z"}
  - {type: Ready, status: "False", reason: UnhealthyDependents, message: NodeClassReady=False, lastTransitionTime: "2027-01-29T09:00:00Z"}
---
apiVersion: karpenter.sh/v1
kind: NodeClaim
metadata: {name: shop-a, creationTimestamp: "2027-01-28T08:00:00Z", labels: {karpenter.sh/nodepool: shop}}
spec: {expireAfter: 336h, terminationGracePeriod: 1h, requirements: [], nodeClassRef: {group: karpenter.k8s.aws, kind: EC2NodeClass, name: default}}
status: {nodeName: shop-a, conditions: [{type: Ready, status: "True", reason: Ready, message: "", lastTransitionTime: "2027-01-28T08:00:00Z"}]}
---
apiVersion: v1
kind: Node
metadata: {name: shop-a, labels: {karpenter.sh/nodepool: shop}}
---
apiVersion: noderotation.io/v1alpha1
kind: RotationPolicy
metadata: {name: shop}
spec:
  nodePoolSelector: {names: [shop]}
  maintenanceWindows:
  - {timezone: UTC, days: [Wed, Sat], start: "02:00", end: "06:00"}
