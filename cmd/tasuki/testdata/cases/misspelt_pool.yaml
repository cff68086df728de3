apiVersion: karpenter.sh/v1
kind: NodePool
metadata: {name: web, labels: {team: web}}
spec:
  template:
    spec:
      expireAfter: 336h
      terminationGracePeriod: 1h
      nodeClassRef: {group: karpenter.k8s.aws, kind: EC2NodeClass, name: default}
      requirements: []
---
apiVersion: karpenter.sh/v1
kind: NodeClaim
metadata: {name: web-a1b2c, creationTimestamp: "2026-11-25T00:00:00Z", labels: {karpenter.sh/nodepool: web}}
spec:
  expireAfter: 336h
  terminationGracePeriod: 1h
  nodeClassRef: {group: karpenter.k8s.aws, kind: EC2NodeClass, name: default}
  requirements: []
---
apiVersion: noderotation.io/v1alpha1
kind: RotationPolicy
metadata: {name: web}
spec:
  nodePoolSelector: {names: [wbe]}
  maintenanceWindows:
  - {timezone: UTC, days: [Wed, Sat], start: "02:00", end: "06:00"}
