# The policy is deleted while Karpenter drains the old node. The history says that the node was replaced.
apiVersion: v1
kind: Namespace
metadata: {name: ungoverned}
---
apiVersion: karpenter.sh/v1
kind: NodePool
metadata: {name: ungoverned}
spec:
  template:
    metadata: {labels: {case: ungoverned}}
    spec:
      expireAfter: 720h
      terminationGracePeriod: 20m
      requirements: [{key: kubernetes.io/arch, operator: In, values: [amd64]}]
      nodeClassRef: {group: karpenter.kwok.sh, kind: KWOKNodeClass, name: default}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: web, namespace: ungoverned}
spec:
  replicas: 3
  selector: {matchLabels: {app: web}}
  template:
    metadata: {labels: {app: web}}
    spec:
      nodeSelector: {case: ungoverned}
      containers: [{name: web, image: web, resources: {requests: {cpu: 600m}}}]
---
apiVersion: noderotation.io/v1alpha1
kind: RotationPolicy
metadata: {name: ungoverned}
spec:
  nodePoolSelector: {names: [ungoverned]}
  maintenanceWindows: [{timezone: UTC, days: [Mon], start: "00:00", end: "05:00"}]
  surge: {pacedDrain: {enabled: true}}
