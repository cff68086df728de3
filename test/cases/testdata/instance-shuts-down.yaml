apiVersion: karpenter.sh/v1
kind: NodePool
metadata: {name: ending}
spec:
  disruption: {consolidationPolicy: WhenEmpty, consolidateAfter: 10m, budgets: [{nodes: "10%"}, {nodes: "0", reasons: [Drifted]}]}
  template:
    metadata: {labels: {case: ending, example.com/image: v1}}
    spec:
      nodeClassRef: {name: default, kind: KWOKNodeClass, group: karpenter.kwok.sh}
      expireAfter: 720h
      terminationGracePeriod: 20m
      requirements:
      - {key: node.kubernetes.io/instance-type, operator: In, values: [m5.large]}
      - {key: karpenter.sh/capacity-type, operator: In, values: [on-demand]}
      - {key: topology.kubernetes.io/zone, operator: In, values: [test-zone-a]}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: ending, namespace: default}
spec:
  replicas: 2
  selector: {matchLabels: {app: ending}}
  template:
    metadata: {labels: {app: ending}}
    spec:
      nodeSelector: {case: ending}
      containers: [{name: c, image: pause, resources: {requests: {cpu: 1500m}}}]
---
apiVersion: noderotation.io/v1alpha1
kind: RotationPolicy
metadata: {name: ending}
spec:
  nodePoolSelector: {names: [ending]}
  reasons: [Age, Drift]
  maintenanceWindows: [{timezone: UTC, days: [Mon, Tue, Wed, Thu, Fri, Sat, Sun], start: "00:00", end: "24:00"}]
  surge: {readyTimeout: 3m, cooldownAfter: 1s, failurePause: 10s, retryBackoff: 30s}
