# Four nodes are replaced together, and each has three pods.
apiVersion: karpenter.sh/v1
kind: NodePool
metadata: {name: group}
spec:
  disruption: {consolidationPolicy: WhenEmpty, consolidateAfter: 10m, budgets: [{nodes: "100%"}, {nodes: "0", reasons: [Drifted]}]}
  template:
    metadata: {labels: {case: group, example.com/image: v1}}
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
metadata: {name: group, namespace: default}
spec:
  replicas: 15
  selector: {matchLabels: {app: group}}
  template:
    metadata: {labels: {app: group}}
    spec:
      nodeSelector: {case: group}
      containers: [{name: c, image: pause, resources: {requests: {cpu: 600m}}}]
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {name: group, namespace: default}
spec: {maxUnavailable: 12, selector: {matchLabels: {app: group}}}
---
apiVersion: noderotation.io/v1alpha1
kind: RotationPolicy
metadata: {name: group}
spec:
  nodePoolSelector: {names: [group]}
  reasons: [Age, Drift]
  maintenanceWindows: [{timezone: UTC, days: [Mon, Tue, Wed, Thu, Fri, Sat, Sun], start: "00:00", end: "24:00"}]
  surge: {maxUnavailable: 4, readyTimeout: 3m, cooldownAfter: 1s, failurePause: 10s, retryBackoff: 30s}
