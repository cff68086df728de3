# The NodePool is deleted during a rotation, as when a trial is interrupted. The history says so.
apiVersion: v1
kind: Namespace
metadata: {name: deleted}
---
apiVersion: karpenter.sh/v1
kind: NodePool
metadata: {name: deleted}
spec:
  template:
    metadata: {labels: {case: deleted}}
    spec:
      expireAfter: 720h
      terminationGracePeriod: 20m
      requirements: [{key: kubernetes.io/arch, operator: In, values: [amd64]}]
      nodeClassRef: {group: karpenter.kwok.sh, kind: KWOKNodeClass, name: default}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: web, namespace: deleted}
spec:
  replicas: 3
  selector: {matchLabels: {app: web}}
  template:
    metadata: {labels: {app: web}}
    spec:
      nodeSelector: {case: deleted}
      containers: [{name: web, image: web, resources: {requests: {cpu: 600m}}}]
---
apiVersion: noderotation.io/v1alpha1
kind: RotationPolicy
metadata: {name: deleted}
spec:
  nodePoolSelector: {names: [deleted]}
  maintenanceWindows: [{timezone: UTC, days: [Mon], start: "00:00", end: "05:00"}]
  surge: {pacedDrain: {enabled: true}}
