apiVersion: karpenter.sh/v1
kind: NodePool
metadata: {name: minvalues}
spec:
  disruption: {consolidationPolicy: WhenEmpty, consolidateAfter: 10m, budgets: [{nodes: "10%"}, {nodes: "0", reasons: [Drifted]}]}
  template:
    metadata: {labels: {case: minvalues, example.com/image: v1}}
    spec:
      nodeClassRef: {name: default, kind: KWOKNodeClass, group: karpenter.kwok.sh}
      expireAfter: 720h
      terminationGracePeriod: 20m
      requirements:
      - {key: karpenter.kwok.sh/instance-family, operator: In, values: [m5, m7, c7], minValues: 2}
      - {key: karpenter.sh/capacity-type, operator: In, values: [on-demand]}
      - {key: topology.kubernetes.io/zone, operator: In, values: [test-zone-a]}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: minvalues, namespace: default}
spec:
  replicas: 14
  selector: {matchLabels: {app: minvalues}}
  template:
    metadata: {labels: {app: minvalues}}
    spec:
      nodeSelector: {case: minvalues}
      containers: [{name: c, image: pause, resources: {requests: {cpu: 20m}}}]
---
apiVersion: noderotation.io/v1alpha1
kind: RotationPolicy
metadata: {name: minvalues}
spec:
  nodePoolSelector: {names: [minvalues]}
  reasons: [Age, Drift]
  maintenanceWindows: [{timezone: UTC, days: [Mon, Tue, Wed, Thu, Fri, Sat, Sun], start: "00:00", end: "24:00"}]
  surge: {readyTimeout: 3m, cooldownAfter: 1s, failurePause: 10s, retryBackoff: 30s}
