apiVersion: karpenter.sh/v1
kind: NodePool
metadata: {name: data, labels: {team: data}}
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
metadata: {name: data-a1b2c, creationTimestamp: "2026-11-25T00:00:00Z", labels: {karpenter.sh/nodepool: data}}
spec:
  expireAfter: 336h
  terminationGracePeriod: 1h
  nodeClassRef: {group: karpenter.k8s.aws, kind: EC2NodeClass, name: default}
  requirements: []
---
apiVersion: karpenter.sh/v1
kind: NodePool
metadata: {name: general, labels: {team: general}}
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
metadata: {name: general-a1b2c, creationTimestamp: "2026-11-25T00:00:00Z", labels: {karpenter.sh/nodepool: general}}
spec:
  expireAfter: 336h
  terminationGracePeriod: 1h
  nodeClassRef: {group: karpenter.k8s.aws, kind: EC2NodeClass, name: default}
  requirements: []
