# The Job has a deadline, and its pod has none.
apiVersion: karpenter.sh/v1
kind: NodePool
metadata: {name: ci}
spec:
  template:
    spec: {expireAfter: 168h, terminationGracePeriod: 1h, requirements: [], nodeClassRef: {group: karpenter.k8s.aws, kind: EC2NodeClass, name: default}}
---
apiVersion: karpenter.sh/v1
kind: NodeClaim
metadata: {name: ci-a, creationTimestamp: "2027-01-28T08:00:00Z", labels: {karpenter.sh/nodepool: ci}}
spec: {expireAfter: 168h, terminationGracePeriod: 1h, requirements: [], nodeClassRef: {group: karpenter.k8s.aws, kind: EC2NodeClass, name: default}}
status: {nodeName: ci-a, conditions: [{type: Ready, status: "True", reason: Ready, message: "", lastTransitionTime: "2027-01-28T08:00:00Z"}]}
---
apiVersion: v1
kind: Node
metadata: {name: ci-a, labels: {karpenter.sh/nodepool: ci}}
---
apiVersion: noderotation.io/v1alpha1
kind: RotationPolicy
metadata: {name: ci}
spec:
  nodePoolSelector: {names: [ci]}
  maintenanceWindows:
  - {timezone: UTC, days: [Wed, Sat], start: "02:00", end: "06:00"}
  minRotationChances: 1
  surge: {waitForPods: {enabled: true}}
---
apiVersion: batch/v1
kind: Job
metadata: {name: report, namespace: ci, uid: j1}
spec:
  activeDeadlineSeconds: 1800
  template:
    spec: {restartPolicy: Never, containers: [{name: c, image: report}]}
status: {active: 1, startTime: "2027-02-02T08:55:00Z"}
---
apiVersion: v1
kind: Pod
metadata:
  name: report-x
  namespace: ci
  creationTimestamp: "2027-02-02T08:55:00Z"
  annotations: {karpenter.sh/do-not-disrupt: "true"}
  ownerReferences: [{apiVersion: batch/v1, kind: Job, name: report, uid: j1, controller: true}]
spec: {nodeName: ci-a, restartPolicy: Never, containers: [{name: c, image: report}]}
status: {phase: Running, startTime: "2027-02-02T08:55:00Z", conditions: [{type: Ready, status: "True"}]}
