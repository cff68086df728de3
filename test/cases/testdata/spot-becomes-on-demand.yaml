apiVersion: karpenter.sh/v1
kind: NodePool
metadata: {name: spot}
spec:
  disruption: {consolidationPolicy: WhenEmpty, consolidateAfter: 10m, budgets: [{nodes: "10%"}, {nodes: "0", reasons: [Drifted]}]}
  template:
    metadata: {labels: {case: spot, example.com/image: v1}}
    spec:
      nodeClassRef: {name: default, kind: KWOKNodeClass, group: karpenter.kwok.sh}
      expireAfter: 720h
      terminationGracePeriod: 20m
      requirements:
      - {key: karpenter.kwok.sh/instance-family, operator: In, values: [r5, r6]}
      - {key: karpenter.sh/capacity-type, operator: In, values: [spot, on-demand]}
      - {key: topology.kubernetes.io/zone, operator: In, values: [test-zone-a]}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: spot, namespace: default}
spec:
  replicas: 9
  selector: {matchLabels: {app: spot}}
  template:
    metadata: {labels: {app: spot}}
    spec:
      nodeSelector: {case: spot}
      containers: [{name: c, image: pause, resources: {requests: {cpu: 20m}}}]
---
apiVersion: noderotation.io/v1alpha1
kind: RotationPolicy
metadata: {name: spot}
spec:
  nodePoolSelector: {names: [spot]}
  reasons: [Age, Drift]
  maintenanceWindows: [{timezone: UTC, days: [Mon, Tue, Wed, Thu, Fri, Sat, Sun], start: "00:00", end: "24:00"}]
  surge: {readyTimeout: 3m, cooldownAfter: 1s, failurePause: 10s, retryBackoff: 30s}
