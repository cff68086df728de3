apiVersion: noderotation.io/v1alpha1
kind: RotationPolicy
metadata: {name: shop}
spec:
  nodePoolSelector: {names: [shop]}
  maintenanceWindows: [{timezone: UTC, days: [Fri], start: "02:00", end: "06:00"}]
---
apiVersion: karpenter.sh/v1
kind: NodePool
metadata: {name: shop}
spec: {template: {spec: {expireAfter: 720h, terminationGracePeriod: 1h, requirements: [], nodeClassRef: {group: example.com, kind: Class, name: default}}}}
---
apiVersion: karpenter.sh/v1
kind: NodeClaim
metadata: {name: shop-1, creationTimestamp: "2026-12-12T12:00:00Z", labels: {karpenter.sh/nodepool: shop}}
spec: {expireAfter: 720h, terminationGracePeriod: 1h, requirements: [], nodeClassRef: {group: example.com, kind: Class, name: default}}
status: {nodeName: shop-1, conditions: [{type: Ready, status: "True", reason: Ready, message: "", lastTransitionTime: "2026-12-12T12:01:00Z"}]}
---
apiVersion: karpenter.sh/v1
kind: NodeClaim
metadata: {name: shop-2, creationTimestamp: "2027-01-06T11:59:00Z", labels: {karpenter.sh/nodepool: shop}}
spec: {expireAfter: 720h, terminationGracePeriod: 1h, requirements: [], nodeClassRef: {group: example.com, kind: Class, name: default}}
status: {conditions: [{type: Ready, status: Unknown, reason: AwaitingReconciliation, message: "", lastTransitionTime: "2027-01-06T11:59:00Z"}]}
---
apiVersion: v1
kind: Pod
metadata: {name: web-0, namespace: shop}
spec: {nodeName: shop-1, containers: [{name: web, image: web}]}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {name: other, namespace: shop}
spec: {maxUnavailable: 1, selector: {matchLabels: {app: other}}}
