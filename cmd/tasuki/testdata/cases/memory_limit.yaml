# The pool uses 32Gi, and its pod requests only CPU.
{apiVersion: noderotation.io/v1alpha1, kind: RotationPolicy, metadata: {name: shop},
  spec: {nodePoolSelector: {}, maintenanceWindows: [{timezone: UTC, days: [Wed, Sat], start: "02:00", end: "06:00"}]}}
---
{apiVersion: karpenter.sh/v1, kind: NodePool, metadata: {name: shop}, status: {resources: {cpu: "4", memory: 32Gi}},
  spec: {limits: {memory: LIMIT}, template: {spec: {expireAfter: 720h, terminationGracePeriod: 1h, requirements: [], nodeClassRef: {group: karpenter.k8s.aws, kind: EC2NodeClass, name: default}}}}}
---
{apiVersion: karpenter.sh/v1, kind: NodeClaim, metadata: {name: shop-a, labels: {karpenter.sh/nodepool: shop}, creationTimestamp: "2027-01-20T00:00:00Z"},
  spec: {expireAfter: 720h, terminationGracePeriod: 1h, requirements: [], nodeClassRef: {group: karpenter.k8s.aws, kind: EC2NodeClass, name: default}},
  status: {nodeName: a, conditions: [{type: Ready, status: "True", reason: Ready, message: "", lastTransitionTime: "2027-01-20T00:01:00Z"}]}}
---
{apiVersion: v1, kind: Pod, metadata: {name: web, namespace: shop, ownerReferences: [{apiVersion: apps/v1, kind: ReplicaSet, name: web, uid: web, controller: true}]},
  spec: {nodeName: a, containers: [{name: c, resources: {requests: {cpu: "3"}}}]}}
