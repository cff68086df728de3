apiVersion: noderotation.io/v1alpha1
kind: RotationPolicy
metadata: {name: shop}
spec:
  nodePoolSelector: {names: [shop]}
  ageThreshold: 168h
  maintenanceWindows: [{timezone: UTC, days: [Mon, Tue, Wed, Thu, Fri, Sat, Sun], start: "02:00", end: "02:20"}]
  surge: {finishInWindow: {enabled: true}, pacedDrain: {enabled: true}}
---
apiVersion: karpenter.sh/v1
kind: NodePool
metadata: {name: shop}
spec: {template: {spec: {expireAfter: Never, requirements: [], nodeClassRef: {group: example.com, kind: Class, name: default}}}}
---
apiVersion: karpenter.sh/v1
kind: NodeClaim
metadata: {name: shop-1, creationTimestamp: "2027-01-01T12:00:00Z", labels: {karpenter.sh/nodepool: shop}}
spec: {expireAfter: Never, requirements: [], nodeClassRef: {group: example.com, kind: Class, name: default}}
status: {nodeName: shop-1, conditions: [{type: Ready, status: "True", reason: Ready, message: "", lastTransitionTime: "2027-01-01T12:01:00Z"}]}
---
apiVersion: karpenter.sh/v1
kind: NodeClaim
metadata: {name: shop-2, creationTimestamp: "2027-01-02T12:00:00Z", labels: {karpenter.sh/nodepool: shop}}
spec: {expireAfter: Never, requirements: [], nodeClassRef: {group: example.com, kind: Class, name: default}}
status: {nodeName: shop-2, conditions: [{type: Ready, status: "True", reason: Ready, message: "", lastTransitionTime: "2027-01-02T12:01:00Z"}]}
---
apiVersion: v1
kind: Pod
metadata: {name: web-a, namespace: shop, labels: {app: web}, creationTimestamp: "2027-01-02T13:00:00Z", ownerReferences: [{apiVersion: apps/v1, kind: ReplicaSet, name: web, uid: web, controller: true}]}
spec: {nodeName: shop-1, containers: [{name: web, image: web}]}
---
apiVersion: v1
kind: Pod
metadata: {name: web-b, namespace: shop, labels: {app: web}, creationTimestamp: "2027-01-06T11:59:50Z", ownerReferences: [{apiVersion: apps/v1, kind: ReplicaSet, name: web, uid: web, controller: true}]}
spec: {nodeName: shop-2, containers: [{name: web, image: web}]}
status: {phase: Pending}
