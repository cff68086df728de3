# Karpenter has tainted shop-b, and deletes its NodeClaim when the replacement has started.
apiVersion: karpenter.sh/v1
kind: NodePool
metadata: {name: shop}
spec:
  template:
    spec: {expireAfter: 720h, terminationGracePeriod: 1h, requirements: [], nodeClassRef: {group: karpenter.k8s.aws, kind: EC2NodeClass, name: default}}
---
apiVersion: karpenter.sh/v1
kind: NodeClaim
metadata: {name: shop-a, creationTimestamp: "2027-02-01T08:00:00Z", labels: {karpenter.sh/nodepool: shop}}
spec: {expireAfter: 720h, terminationGracePeriod: 1h, requirements: [], nodeClassRef: {group: karpenter.k8s.aws, kind: EC2NodeClass, name: default}}
status: {nodeName: shop-a, conditions: [{type: Ready, status: "True", reason: Ready, message: "", lastTransitionTime: "2027-02-01T08:01:00Z"}]}
---
apiVersion: v1
kind: Node
metadata: {name: shop-a, labels: {karpenter.sh/nodepool: shop}}
---
apiVersion: karpenter.sh/v1
kind: NodeClaim
metadata: {name: shop-b, creationTimestamp: "2027-02-01T08:00:00Z", labels: {karpenter.sh/nodepool: shop}}
spec: {expireAfter: 720h, terminationGracePeriod: 1h, requirements: [], nodeClassRef: {group: karpenter.k8s.aws, kind: EC2NodeClass, name: default}}
status: {nodeName: shop-b, conditions: [{type: Ready, status: "True", reason: Ready, message: "", lastTransitionTime: "2027-02-01T08:01:00Z"}]}
---
apiVersion: v1
kind: Node
metadata: {name: shop-b, labels: {karpenter.sh/nodepool: shop}}
spec: {taints: [{key: karpenter.sh/disrupted, effect: NoSchedule}]}
---
apiVersion: noderotation.io/v1alpha1
kind: RotationPolicy
metadata: {name: shop}
spec:
  nodePoolSelector: {names: [shop]}
  maintenanceWindows:
  - {timezone: UTC, days: [Wed, Sat], start: "02:00", end: "06:00"}
