# A single replica and a pair without a budget, as Git has them.
apiVersion: karpenter.sh/v1
kind: NodePool
metadata: {name: office}
spec:
  template:
    spec:
      expireAfter: 720h
      terminationGracePeriod: 1h
      nodeClassRef: {group: karpenter.kwok.sh, kind: KWOKNodeClass, name: default}
      requirements: [{key: karpenter.sh/capacity-type, operator: In, values: [on-demand]}]
---
apiVersion: noderotation.io/v1alpha1
kind: RotationPolicy
metadata: {name: office}
spec:
  nodePoolSelector: {names: [office]}
  maintenanceWindows:
  - {timezone: Europe/Berlin, days: [Wed, Sat], start: "02:00", end: "06:00"}
  surge: {pacedDrain: {enabled: true}, restartSingleReplicas: {enabled: true}}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: forms}
spec:
  replicas: 1
  selector: {matchLabels: {app: forms}}
  template:
    metadata: {labels: {app: forms}}
    spec:
      nodeSelector: {karpenter.sh/nodepool: office}
      containers: [{name: c, image: pause, resources: {requests: {cpu: 200m}}}]
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: portal}
spec:
  replicas: 2
  selector: {matchLabels: {app: portal}}
  template:
    metadata: {labels: {app: portal}}
    spec:
      nodeSelector: {karpenter.sh/nodepool: office}
      containers: [{name: c, image: pause, resources: {requests: {cpu: 200m}}}]
