# The paced drain is switched off after its first step. The history says so.
apiVersion: v1
kind: Namespace
metadata: {name: unpaced}
---
apiVersion: karpenter.sh/v1
kind: NodePool
metadata: {name: unpaced}
spec:
  template:
    metadata: {labels: {case: unpaced}}
    spec:
      expireAfter: 720h
      terminationGracePeriod: 20m
      requirements: [{key: node.kubernetes.io/instance-type, operator: In, values: [lab-small]}] # one has room for all pods, also if they come in two batches
      nodeClassRef: {group: karpenter.kwok.sh, kind: KWOKNodeClass, name: default}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: web, namespace: unpaced}
spec:
  replicas: 6
  selector: {matchLabels: {app: web}}
  template:
    metadata:
      labels: {app: web}
      annotations: {lab.tasuki.io/start: "20"} # so that the pace outlasts a slow read of the status
    spec:
      nodeSelector: {case: unpaced}
      containers: [{name: web, image: web, resources: {requests: {cpu: 200m}}}]
---
apiVersion: noderotation.io/v1alpha1
kind: RotationPolicy
metadata: {name: unpaced}
spec:
  nodePoolSelector: {names: [unpaced]}
  maintenanceWindows: [{timezone: UTC, days: [Mon], start: "00:00", end: "05:00"}]
  surge: {pacedDrain: {enabled: true}}
