# The NodeClass follows the newest image.
apiVersion: karpenter.sh/v1
kind: NodePool
metadata: {name: web}
spec:
  disruption: {consolidationPolicy: WhenEmptyOrUnderutilized, consolidateAfter: 30s}
  template:
    spec: {expireAfter: 720h, terminationGracePeriod: 1h, requirements: [], nodeClassRef: {group: karpenter.k8s.aws, kind: EC2NodeClass, name: default}}
---
apiVersion: karpenter.sh/v1
kind: NodeClaim
metadata:
  name: web-a1b2c
  creationTimestamp: "2027-01-26T00:00:00Z"
  labels: {karpenter.sh/nodepool: web, topology.kubernetes.io/zone: zone-b}
spec: {expireAfter: 720h, terminationGracePeriod: 1h, requirements: [], nodeClassRef: {group: karpenter.k8s.aws, kind: EC2NodeClass, name: default}}
status:
  nodeName: node-1
  conditions: [{type: Ready, status: "True", reason: Ready, message: "", lastTransitionTime: "2027-01-26T00:01:00Z"}]
---
apiVersion: noderotation.io/v1alpha1
kind: RotationPolicy
metadata: {name: web}
spec:
  nodePoolSelector: {names: [web]}
  maintenanceWindows: [{timezone: UTC, days: [Wed, Sat], start: "02:00", end: "06:00"}]
  surge: {pacedDrain: {enabled: true}, restartSingleReplicas: {enabled: true}}
---
apiVersion: karpenter.k8s.aws/v1
kind: EC2NodeClass
metadata: {name: default}
spec: {amiSelectorTerms: [{alias: al2023@latest}]}
