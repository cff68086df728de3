apiVersion: noderotation.io/v1alpha1
kind: RotationPolicy
metadata: {name: all}
spec:
  nodePoolSelector: {names: [alpha, beta]}
  maxRotations: 1
  maintenanceWindows: [{timezone: UTC, days: [Fri], start: "02:00", end: "02:10"}]
---
apiVersion: karpenter.sh/v1
kind: NodePool
metadata: {name: alpha}
spec: {template: {spec: {expireAfter: 720h, terminationGracePeriod: 1h, requirements: [], nodeClassRef: {group: example.com, kind: Class, name: default}}}}
---
apiVersion: karpenter.sh/v1
kind: NodeClaim
metadata: {name: alpha-1, creationTimestamp: "2026-12-12T12:00:00Z", labels: {karpenter.sh/nodepool: alpha}}
spec: {expireAfter: 720h, terminationGracePeriod: 1h, requirements: [], nodeClassRef: {group: example.com, kind: Class, name: default}}
---
apiVersion: karpenter.sh/v1
kind: NodePool
metadata: {name: beta}
spec: {template: {spec: {expireAfter: 720h, terminationGracePeriod: 1h, requirements: [], nodeClassRef: {group: example.com, kind: Class, name: default}}}}
---
apiVersion: karpenter.sh/v1
kind: NodeClaim
metadata: {name: beta-1, creationTimestamp: "2026-12-12T12:00:00Z", labels: {karpenter.sh/nodepool: beta}}
spec: {expireAfter: 720h, terminationGracePeriod: 1h, requirements: [], nodeClassRef: {group: example.com, kind: Class, name: default}}
