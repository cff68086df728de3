# A healthy pool with a database that moves only in the window.
apiVersion: karpenter.sh/v1
kind: NodePool
metadata: {name: shop}
spec:
  disruption: {consolidateAfter: 0s}
  template:
    spec: {expireAfter: 720h, terminationGracePeriod: 24h, requirements: [], nodeClassRef: {group: karpenter.k8s.aws, kind: EC2NodeClass, name: default}}
---
apiVersion: karpenter.sh/v1
kind: NodeClaim
metadata: {name: shop-a, creationTimestamp: "2027-01-16T08:00:00Z", labels: {karpenter.sh/nodepool: shop, karpenter.sh/capacity-type: on-demand}}
spec: {expireAfter: 720h, terminationGracePeriod: 24h, requirements: [], nodeClassRef: {group: karpenter.k8s.aws, kind: EC2NodeClass, name: default}}
status: {nodeName: node-a, conditions: [{type: Ready, status: "True", lastTransitionTime: "2027-01-16T08:00:00Z"}]}
---
apiVersion: noderotation.io/v1alpha1
kind: RotationPolicy
metadata: {name: nightly}
spec:
  nodePoolSelector: {names: [shop]}
  maintenanceWindows: [{timezone: UTC, days: [Wed, Sat], start: "02:00", end: "06:00"}]
  surge: {forceBlockedNodes: {enabled: true}}
---
apiVersion: v1
kind: Pod
metadata:
  name: orders-0
  namespace: shop
  labels: {app: orders, noderotation.io/move-in-window: "true"}
  ownerReferences: [{apiVersion: apps/v1, kind: StatefulSet, name: orders, uid: orders, controller: true}]
spec: {nodeName: node-a, containers: [{name: c}]}
