apiVersion: karpenter.sh/v1
kind: NodePool
metadata: {name: apps}
spec:
  disruption: {consolidationPolicy: WhenEmptyOrUnderutilized, consolidateAfter: 1m}
  template:
    spec:
      expireAfter: 480h
      nodeClassRef: {group: karpenter.kwok.sh, kind: KWOKNodeClass, name: default}
      requirements: [{key: karpenter.sh/capacity-type, operator: In, values: [on-demand]}]
---
apiVersion: noderotation.io/v1alpha1
kind: RotationPolicy
metadata: {name: apps}
spec:
  nodePoolSelector: {names: [apps]}
  maintenanceWindows: [{timezone: UTC, days: [Wed, Sat], start: "02:00", end: "06:00"}]
  moveInWindow: {enabled: true}
  surge: {waitForPods: {enabled: true}}
---
apiVersion: karpenter.sh/v1
kind: NodeClaim
metadata: {name: apps-one, creationTimestamp: "2027-01-10T00:00:00Z", labels: {karpenter.sh/nodepool: apps}}
spec:
  expireAfter: 480h
  nodeClassRef: {group: karpenter.kwok.sh, kind: KWOKNodeClass, name: default}
  requirements: []
status: {nodeName: node-one, conditions: [{type: Ready, status: "True", reason: Ready, message: "", lastTransitionTime: "2027-01-10T00:01:00Z"}]}
---
apiVersion: v1
kind: Node
metadata: {name: node-one, labels: {karpenter.sh/nodepool: apps, karpenter.sh/capacity-type: on-demand}}
status: {allocatable: {cpu: "4", memory: 16Gi, pods: "58"}, conditions: [{type: Ready, status: "True"}]}
---
apiVersion: v1
kind: Pod
metadata:
  name: notes-db-1
  namespace: notes
  labels: {cnpg.io/cluster: notes-db, cnpg.io/instanceRole: primary}
  ownerReferences: [{apiVersion: postgresql.cnpg.io/v1, kind: Cluster, name: notes-db, uid: notes-db, controller: true}]
spec: {nodeName: node-one, containers: [{name: postgres, image: registry.k8s.io/pause:3.10}]}
status: {phase: Running, conditions: [{type: Ready, status: "True"}]}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: notes-db-primary
  namespace: notes
  ownerReferences: [{apiVersion: postgresql.cnpg.io/v1, kind: Cluster, name: notes-db, uid: notes-db, controller: true}]
spec: {minAvailable: 1, selector: {matchLabels: {cnpg.io/cluster: notes-db, cnpg.io/instanceRole: primary}}}
status: {currentHealthy: 1, desiredHealthy: 1, expectedPods: 1, disruptionsAllowed: 0}
