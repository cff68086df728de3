apiVersion: karpenter.sh/v1
kind: NodePool
metadata: {name: priority}
spec:
  disruption: {consolidationPolicy: WhenEmpty, consolidateAfter: 10m, budgets: [{nodes: "10%"}, {nodes: "0", reasons: [Drifted]}]}
  template:
    metadata: {labels: {case: priority, example.com/image: v1}}
    spec:
      nodeClassRef: {name: default, kind: KWOKNodeClass, group: karpenter.kwok.sh}
      expireAfter: 720h
      terminationGracePeriod: 20m
      requirements:
      - {key: karpenter.kwok.sh/instance-family, operator: In, values: [m5]}
      - {key: karpenter.sh/capacity-type, operator: In, values: [spot, on-demand]}
      - {key: topology.kubernetes.io/zone, operator: In, values: [test-zone-a]}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: priority, namespace: default}
spec:
  replicas: 2
  selector: {matchLabels: {app: priority}}
  template:
    metadata: {labels: {app: priority}}
    spec:
      nodeSelector: {case: priority, kubernetes.azure.com/priority: regular}
      containers: [{name: c, image: pause, resources: {requests: {cpu: 500m}}}]
---
apiVersion: noderotation.io/v1alpha1
kind: RotationPolicy
metadata: {name: priority}
spec:
  nodePoolSelector: {names: [priority]}
  reasons: [Age, Drift]
  maintenanceWindows: [{timezone: UTC, days: [Mon, Tue, Wed, Thu, Fri, Sat, Sun], start: "00:00", end: "24:00"}]
  surge: {readyTimeout: 3m, cooldownAfter: 1s, failurePause: 10s, retryBackoff: 30s}
