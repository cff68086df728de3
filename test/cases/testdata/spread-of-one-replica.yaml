# One pod may run on either capacity type, and so may the pods beside it.
apiVersion: karpenter.sh/v1
kind: NodePool
metadata: {name: single}
spec:
  disruption: {consolidationPolicy: WhenEmpty, consolidateAfter: 10m, budgets: [{nodes: "100%"}, {nodes: "0", reasons: [Drifted]}]}
  template:
    metadata: {labels: {case: single, example.com/image: v1}}
    spec:
      nodeClassRef: {name: default, kind: KWOKNodeClass, group: karpenter.kwok.sh}
      expireAfter: 720h
      terminationGracePeriod: 20m
      requirements:
      - {key: node.kubernetes.io/instance-type, operator: In, values: [lab-small]}
      - {key: karpenter.sh/capacity-type, operator: In, values: [on-demand]}
      - {key: topology.kubernetes.io/zone, operator: In, values: [test-zone-a]}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: single, namespace: default}
spec:
  replicas: 2
  selector: {matchLabels: {app: single}}
  template:
    metadata: {labels: {app: single}}
    spec:
      nodeSelector: {case: single}
      containers: [{name: c, image: pause, resources: {requests: {cpu: 300m}}}]
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: single-spread, namespace: default}
spec:
  replicas: 1
  selector: {matchLabels: {app: single-spread}}
  template:
    metadata: {labels: {app: single-spread}}
    spec:
      nodeSelector: {case: single}
      topologySpreadConstraints:
      - {maxSkew: 1, topologyKey: karpenter.sh/capacity-type, whenUnsatisfiable: DoNotSchedule, labelSelector: {matchLabels: {app: single-spread}}}
      containers: [{name: c, image: pause, resources: {requests: {cpu: 300m}}}]
---
apiVersion: noderotation.io/v1alpha1
kind: RotationPolicy
metadata: {name: single}
spec:
  nodePoolSelector: {names: [single]}
  reasons: [Age, Drift]
  maintenanceWindows: [{timezone: UTC, days: [Mon, Tue, Wed, Thu, Fri, Sat, Sun], start: "00:00", end: "24:00"}]
  surge: {readyTimeout: 3m, cooldownAfter: 1s, failurePause: 10s, retryBackoff: 30s}
