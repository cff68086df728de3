# Two workloads without pods, beside their NodePool.
apiVersion: karpenter.sh/v1
kind: NodePool
metadata: {name: apps}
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
metadata: {name: apps}
spec:
  nodePoolSelector: {names: [apps]}
  maintenanceWindows:
  - {timezone: Europe/Berlin, days: [Wed, Sat], start: "02:00", end: "06:00"}
  surge: {pacedDrain: {enabled: true}, restartSingleReplicas: {enabled: true}}
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: cache}
spec:
  replicas: 1
  selector: {matchLabels: {app: cache}}
  template:
    metadata: {labels: {app: cache}}
    spec:
      nodeSelector: {karpenter.sh/nodepool: apps}
      containers: [{name: c, image: pause, resources: {requests: {cpu: 200m}}}]
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: front}
spec:
  replicas: 2
  selector: {matchLabels: {app: front}}
  template:
    metadata: {labels: {app: front}}
    spec:
      nodeSelector: {karpenter.sh/nodepool: apps}
      containers: [{name: c, image: pause, resources: {requests: {cpu: 200m}}}]
