# An operator closes its budget for a while after each eviction. A plan that is made then must not call the nodes lost.
apiVersion: karpenter.kwok.sh/v1alpha1
kind: KWOKNodeClass
metadata: {name: slow}
spec: {nodeRegistrationDelay: 20s}
---
apiVersion: v1
kind: Namespace
metadata: {name: eck-t}
---
apiVersion: karpenter.sh/v1
kind: NodePool
metadata: {name: eck-t}
spec:
  disruption:
    consolidationPolicy: WhenEmpty
    consolidateAfter: 30m
    budgets:
    - {nodes: 10%}
    - nodes: '0'
      reasons: [Drifted]
  template:
    metadata:
      labels: {case: eck-t, example.com/image: v1}
    spec:
      nodeClassRef: {name: slow, kind: KWOKNodeClass, group: karpenter.kwok.sh}
      expireAfter: 720h
      terminationGracePeriod: 20m
      requirements:
      - key: node.kubernetes.io/instance-type
        operator: In
        values: [lab-small]
      - key: topology.kubernetes.io/zone
        operator: In
        values: [test-zone-a]
      - key: karpenter.sh/capacity-type
        operator: In
        values: [on-demand]
---
apiVersion: noderotation.io/v1alpha1
kind: RotationPolicy
metadata: {name: eck-t}
spec:
  nodePoolSelector:
    names: [eck-t]
  reasons: [Age, Drift]
  maintenanceWindows:
  - timezone: UTC
    days: [Mon, Tue, Wed, Thu, Fri, Sat, Sun]
    start: 00:00
    end: '24:00'
  surge: {readyTimeout: 3m, cooldownAfter: 5s, failurePause: 30s, retryBackoff: 3m}
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: es, namespace: eck-t}
spec:
  replicas: 3
  podManagementPolicy: Parallel
  selector:
    matchLabels: {app: es}
  template:
    metadata:
      labels: {app: es, lab.tasuki.io/slow: "true"}
    spec:
      nodeSelector: {case: eck-t}
      containers:
      - name: c
        image: pause
        resources:
          requests: {cpu: 1100m}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {name: es, namespace: eck-t}
spec:
  minAvailable: 2
  selector:
    matchLabels: {app: es}
