# The volume names its zone by a label that only Nodes have, and the file has none.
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
apiVersion: v1
kind: Pod
metadata:
  name: db-0
  namespace: store
  ownerReferences: [{apiVersion: apps/v1, kind: StatefulSet, name: db, uid: db, controller: true}]
spec: {nodeName: node-1, containers: [{name: c, image: db}], volumes: [{name: data, persistentVolumeClaim: {claimName: data-db-0}}]}
---
apiVersion: v1
kind: PersistentVolume
metadata: {name: disk-1}
spec:
  claimRef: {namespace: store, name: data-db-0}
  csi: {driver: ebs.csi.aws.com, volumeHandle: vol-1}
  nodeAffinity: {required: {nodeSelectorTerms: [{matchExpressions: [{key: topology.ebs.csi.aws.com/zone, operator: In, values: [zone-b]}]}]}}
