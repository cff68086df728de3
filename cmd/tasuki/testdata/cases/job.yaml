apiVersion: karpenter.sh/v1
kind: NodePool
metadata: {name: builds}
spec:
  template:
    spec: {expireAfter: 168h, terminationGracePeriod: 1h, requirements: [], nodeClassRef: {group: karpenter.k8s.aws, kind: EC2NodeClass, name: default}}
---
apiVersion: karpenter.sh/v1
kind: NodeClaim
metadata: {name: builds-a, creationTimestamp: "2027-02-01T08:00:00Z", labels: {karpenter.sh/nodepool: builds}}
spec: {expireAfter: 168h, terminationGracePeriod: 1h, requirements: [], nodeClassRef: {group: karpenter.k8s.aws, kind: EC2NodeClass, name: default}}
status: {nodeName: builds-a, conditions: [{type: Ready, status: "True", reason: Ready, message: "", lastTransitionTime: "2027-02-01T08:01:00Z"}]}
---
apiVersion: v1
kind: Node
metadata: {name: builds-a, labels: {karpenter.sh/nodepool: builds}}
---
apiVersion: noderotation.io/v1alpha1
kind: RotationPolicy
metadata: {name: builds}
spec:
  nodePoolSelector: {names: [builds]}
  maintenanceWindows:
  - {timezone: UTC, days: [Wed, Sat], start: "02:00", end: "06:00"}
  minRotationChances: 1
  surge: {waitForPods: {enabled: true}}
---
apiVersion: v1
kind: Pod
metadata:
  name: build-17-x
  namespace: ci
  creationTimestamp: "2027-02-01T08:50:00Z"
  annotations: {karpenter.sh/do-not-disrupt: "true"}
  ownerReferences: [{apiVersion: batch/v1, kind: Job, name: build-17, uid: j1, controller: true}]
spec: {nodeName: builds-a, restartPolicy: Never, activeDeadlineSeconds: 3600, containers: [{name: c, image: build}]}
status: {phase: Running, startTime: "2027-02-01T08:50:00Z", conditions: [{type: Ready, status: "True"}]}
