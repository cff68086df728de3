apiVersion: karpenter.sh/v1
kind: NodePool
metadata: {name: weekly}
spec:
  template:
    spec: {expireAfter: 168h, terminationGracePeriod: 1h, requirements: [], nodeClassRef: {group: karpenter.k8s.aws, kind: EC2NodeClass, name: default}}
---
apiVersion: karpenter.sh/v1
kind: NodeClaim
metadata: {name: weekly-a, creationTimestamp: "2027-02-01T08:00:00Z", labels: {karpenter.sh/nodepool: weekly}}
spec: {expireAfter: 168h, terminationGracePeriod: 1h, requirements: [], nodeClassRef: {group: karpenter.k8s.aws, kind: EC2NodeClass, name: default}}
status: {nodeName: weekly-a, conditions: [{type: Ready, status: "True", reason: Ready, message: "", lastTransitionTime: "2027-02-01T08:01:00Z"}]}
---
apiVersion: v1
kind: Node
metadata: {name: weekly-a, labels: {karpenter.sh/nodepool: weekly}}
---
apiVersion: noderotation.io/v1alpha1
kind: RotationPolicy
metadata: {name: weekly}
spec:
  nodePoolSelector: {names: [weekly]}
  maintenanceWindows:
  - {timezone: UTC, days: [Wed, Sat], start: "02:00", end: "06:00"}
  minRotationChances: 1
