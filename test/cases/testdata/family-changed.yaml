apiVersion: karpenter.sh/v1
kind: NodePool
metadata: {name: family}
spec:
  disruption: {consolidationPolicy: WhenEmpty, consolidateAfter: 10m, budgets: [{nodes: "10%"}, {nodes: "0", reasons: [Drifted]}]}
  template:
    metadata: {labels: {case: family, example.com/image: v1}}
    spec:
      nodeClassRef: {name: default, kind: KWOKNodeClass, group: karpenter.kwok.sh}
      expireAfter: 720h
      terminationGracePeriod: 20m
      requirements:
      - {key: karpenter.kwok.sh/instance-family, operator: In, values: [m5]}
      - {key: karpenter.sh/capacity-type, operator: In, values: [on-demand]}
      - {key: topology.kubernetes.io/zone, operator: In, values: [test-zone-a]}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: family, namespace: default}
spec:
  replicas: 14
  selector: {matchLabels: {app: family}}
  template:
    metadata: {labels: {app: family}}
    spec:
      nodeSelector: {case: family}
      containers: [{name: c, image: pause, resources: {requests: {cpu: 20m}}}]
---
apiVersion: noderotation.io/v1alpha1
kind: RotationPolicy
metadata: {name: family}
spec:
  nodePoolSelector: {names: [family]}
  reasons: [Age, Drift]
  maintenanceWindows: [{timezone: UTC, days: [Mon, Tue, Wed, Thu, Fri, Sat, Sun], start: "00:00", end: "24:00"}]
  surge: {readyTimeout: 3m, cooldownAfter: 1s, failurePause: 10s, retryBackoff: 30s}
