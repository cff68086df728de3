apiVersion: karpenter.sh/v1
kind: NodePool
metadata: {name: shop}
spec:
  template:
    spec: {expireAfter: 720h, terminationGracePeriod: 1h, requirements: [], nodeClassRef: {group: karpenter.k8s.aws, kind: EC2NodeClass, name: default}}
---
apiVersion: noderotation.io/v1alpha1
kind: RotationPolicy
metadata: {name: shop}
spec:
  nodePoolSelector: {names: [shop]}
  maintenanceWindows:
  - {timezone: UTC, days: [Sat], start: "02:00", end: "06:00"}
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
---
apiVersion: v1
kind: Pod
metadata: {name: accounts-0, namespace: shop, ownerReferences: [{apiVersion: apps/v1, kind: StatefulSet, name: accounts, uid: accounts, controller: true}]}
spec: {nodeName: shop-b, containers: [{name: c, image: pause}]}
status: {phase: Running, conditions: [{type: Ready, status: "True"}]}
---
apiVersion: v1
kind: Pod
metadata: {name: mail-0, namespace: shop, ownerReferences: [{apiVersion: apps/v1, kind: StatefulSet, name: mail, uid: mail, controller: true}]}
spec: {nodeName: shop-b, containers: [{name: c, image: pause}]}
status: {phase: Running, conditions: [{type: Ready, status: "True"}]}
---
apiVersion: v1
kind: Pod
metadata: {name: stock-0, namespace: shop, ownerReferences: [{apiVersion: apps/v1, kind: StatefulSet, name: stock, uid: stock, controller: true}]}
spec: {nodeName: shop-a, containers: [{name: c, image: pause}]}
status: {phase: Running, conditions: [{type: Ready, status: "True"}]}
