# A pod may not be evicted, and the policy forces its node.
apiVersion: karpenter.sh/v1
kind: NodePool
metadata: {name: shop}
spec:
  template:
    spec: {expireAfter: 336h, terminationGracePeriod: 1h, requirements: [], nodeClassRef: {group: karpenter.k8s.aws, kind: EC2NodeClass, name: default}}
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
  surge: {forceBlockedNodes: {enabled: true}}
---
apiVersion: v1
kind: Pod
metadata:
  name: queue-0
  namespace: shop
  creationTimestamp: "2027-01-28T08:05:00Z"
  annotations: {karpenter.sh/do-not-disrupt: "true"}
  ownerReferences: [{apiVersion: apps/v1, kind: StatefulSet, name: queue, uid: s1, controller: true}]
spec: {nodeName: shop-a, containers: [{name: c, image: queue}]}
status: {phase: Running, startTime: "2027-01-28T08:05:00Z", conditions: [{type: Ready, status: "True"}]}
