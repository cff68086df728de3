# The pool lab replaces its nodes without a pause.
apiVersion: karpenter.sh/v1
kind: NodePool
metadata: {name: lab}
spec:
  template:
    spec: {expireAfter: 336h, terminationGracePeriod: 1h, requirements: [], nodeClassRef: {group: karpenter.k8s.aws, kind: EC2NodeClass, name: default}}
---
apiVersion: karpenter.sh/v1
kind: NodeClaim
metadata: {name: lab-0, creationTimestamp: "2027-02-01T08:00:00Z", labels: {karpenter.sh/nodepool: lab}}
spec: {expireAfter: 336h, terminationGracePeriod: 1h, requirements: [], nodeClassRef: {group: karpenter.k8s.aws, kind: EC2NodeClass, name: default}}
status: {nodeName: lab-0, conditions: [{type: Ready, status: "True", reason: Ready, message: "", lastTransitionTime: "2027-02-01T08:00:00Z"}]}
---
apiVersion: v1
kind: Node
metadata: {name: lab-0, labels: {karpenter.sh/nodepool: lab}}
---
apiVersion: karpenter.sh/v1
kind: NodeClaim
metadata: {name: lab-1, creationTimestamp: "2027-02-01T08:00:00Z", labels: {karpenter.sh/nodepool: lab}}
spec: {expireAfter: 336h, terminationGracePeriod: 1h, requirements: [], nodeClassRef: {group: karpenter.k8s.aws, kind: EC2NodeClass, name: default}}
status: {nodeName: lab-1, conditions: [{type: Ready, status: "True", reason: Ready, message: "", lastTransitionTime: "2027-02-01T08:00:00Z"}]}
---
apiVersion: v1
kind: Node
metadata: {name: lab-1, labels: {karpenter.sh/nodepool: lab}}
---
apiVersion: karpenter.sh/v1
kind: NodeClaim
metadata: {name: lab-2, creationTimestamp: "2027-02-01T08:00:00Z", labels: {karpenter.sh/nodepool: lab}}
spec: {expireAfter: 336h, terminationGracePeriod: 1h, requirements: [], nodeClassRef: {group: karpenter.k8s.aws, kind: EC2NodeClass, name: default}}
status: {nodeName: lab-2, conditions: [{type: Ready, status: "True", reason: Ready, message: "", lastTransitionTime: "2027-02-01T08:00:00Z"}]}
---
apiVersion: v1
kind: Node
metadata: {name: lab-2, labels: {karpenter.sh/nodepool: lab}}
---
apiVersion: noderotation.io/v1alpha1
kind: RotationPolicy
metadata: {name: lab}
spec:
  nodePoolSelector: {names: [lab]}
  maintenanceWindows:
  - {timezone: UTC, days: [Mon, Tue, Wed, Thu, Fri, Sat, Sun], start: "00:00", end: "24:00"}
  ageThreshold: 10m
  surge: {cooldownAfter: 0s, provisioningEstimate: 1m, drainEstimate: 1m}
---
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
