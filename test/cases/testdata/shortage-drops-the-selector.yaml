# A limit will stand in for the cloud's lack of capacity: Karpenter reports both with the same Event.
apiVersion: v1
kind: Namespace
metadata: {name: cache}
---
apiVersion: karpenter.sh/v1
kind: NodePool
metadata: {name: cache}
spec:
  disruption: {consolidationPolicy: WhenEmpty, consolidateAfter: 30m}
  template:
    metadata: {labels: {case: cache}}
    spec:
      nodeClassRef: {name: default, kind: KWOKNodeClass, group: karpenter.kwok.sh}
      expireAfter: 720h
      terminationGracePeriod: 1h
      requirements:
      - {key: karpenter.sh/capacity-type, operator: In, values: [on-demand]}
      - {key: topology.kubernetes.io/zone, operator: In, values: [test-zone-a]}
      - {key: node.kubernetes.io/instance-type, operator: In, values: [r5.large, c7.medium]}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: cache, namespace: cache}
spec:
  replicas: 1
  selector: {matchLabels: {app: cache}}
  template:
    metadata: {labels: {app: cache}}
    spec:
      nodeSelector: {case: cache, karpenter.kwok.sh/instance-family: r5}
      containers: [{name: c, image: pause, resources: {requests: {cpu: 500m, memory: 128Mi}}}]
---
apiVersion: noderotation.io/v1alpha1
kind: RotationPolicy
metadata: {name: cache}
spec:
  nodePoolSelector: {names: [cache]}
  maintenanceWindows: [{timezone: UTC, days: [Mon, Tue, Wed, Thu, Fri, Sat, Sun], start: "00:00", end: "24:00"}]
  surge: {readyTimeout: 3m, cooldownAfter: 30m, retryBackoff: 30m}
