# A labelled database whose budget allows no eviction.
apiVersion: karpenter.sh/v1
kind: NodePool
metadata: {name: vault}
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
metadata: {name: vault}
spec:
  nodePoolSelector: {names: [vault]}
  maintenanceWindows:
  - {timezone: Europe/Berlin, days: [Wed, Sat], start: "02:00", end: "06:00"}
  surge: {pacedDrain: {enabled: true}, restartSingleReplicas: {enabled: true}}
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: archive}
spec:
  replicas: 1
  selector: {matchLabels: {app: archive}}
  template:
    metadata: {labels: {app: archive, noderotation.io/move-in-window: "true"}}
    spec:
      nodeSelector: {karpenter.sh/nodepool: vault}
      containers: [{name: c, image: pause, resources: {requests: {cpu: 200m}}}]
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {name: archive}
spec: {minAvailable: 1, selector: {matchLabels: {app: archive}}}
