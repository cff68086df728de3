# A short Job, and a Karpenter that names the reason of a drain only in the message of its condition.
apiVersion: karpenter.sh/v1
kind: NodePool
metadata: {name: apps}
spec:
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
  finishJobs: {enabled: true, limit: 1h}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: karpenter, namespace: kube-system, labels: {app.kubernetes.io/name: karpenter}}
spec:
  replicas: 2
  selector: {matchLabels: {app.kubernetes.io/name: karpenter}}
  template:
    metadata: {labels: {app.kubernetes.io/name: karpenter, app.kubernetes.io/version: 1.2.5}}
    spec:
      affinity: {nodeAffinity: {requiredDuringSchedulingIgnoredDuringExecution: {nodeSelectorTerms: [{matchExpressions: [{key: karpenter.sh/nodepool, operator: DoesNotExist}]}]}}}
      containers: [{name: controller, image: "karpenter:1.2.5"}]
---
apiVersion: batch/v1
kind: Job
metadata: {name: invoices, namespace: billing}
spec:
  activeDeadlineSeconds: 1200
  template:
    spec: {restartPolicy: Never, containers: [{name: invoices, image: invoices}]}
