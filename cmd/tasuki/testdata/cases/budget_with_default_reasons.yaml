apiVersion: karpenter.sh/v1
kind: NodePool
metadata: {name: checkout}
spec:
  disruption:
    consolidateAfter: 0s
    budgets:
    - nodes: "0"
      reasons: [Empty, Drifted, Underutilized]
  template:
    spec:
      expireAfter: 720h
      nodeClassRef: {group: karpenter.k8s.aws, kind: EC2NodeClass, name: default}
      requirements: [{key: karpenter.sh/capacity-type, operator: In, values: [on-demand]}]
---
apiVersion: karpenter.sh/v1
kind: NodeClaim
metadata: {name: checkout-k4d2m, creationTimestamp: "2026-12-14T09:00:00Z", labels: {karpenter.sh/nodepool: checkout}}
spec:
  expireAfter: 720h
  nodeClassRef: {group: karpenter.k8s.aws, kind: EC2NodeClass, name: default}
  requirements: []
status:
  nodeName: node-1
  conditions: [{type: Ready, status: "True", reason: Ready, message: "", lastTransitionTime: "2026-12-14T09:02:00Z"}]
---
apiVersion: noderotation.io/v1alpha1
kind: RotationPolicy
metadata: {name: checkout}
spec:
  nodePoolSelector: {names: [checkout]}
  maintenanceWindows: [{timezone: UTC, days: [Wed, Sat], start: "02:00", end: "06:00"}]
