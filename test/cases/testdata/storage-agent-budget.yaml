apiVersion: karpenter.kwok.sh/v1alpha1
kind: KWOKNodeClass
metadata: {name: slow}
spec: {nodeRegistrationDelay: 3s}
---
apiVersion: v1
kind: Namespace
metadata: {name: longhorn}
---
apiVersion: karpenter.sh/v1
kind: NodePool
metadata:
  name: longhorn
  labels: {case: longhorn}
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
      labels: {case: longhorn, example.com/image: v1}
    spec:
      nodeClassRef: {name: slow, kind: KWOKNodeClass, group: karpenter.kwok.sh}
      expireAfter: 720h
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
      terminationGracePeriod: 20m
---
apiVersion: noderotation.io/v1alpha1
kind: RotationPolicy
metadata: {name: longhorn}
spec:
  nodePoolSelector:
    matchLabels: {case: longhorn}
  reasons: [Age, Drift]
  maintenanceWindows:
  - timezone: UTC
    days: [Mon, Tue, Wed, Thu, Fri, Sat, Sun]
    start: 00:00
    end: '24:00'
  surge:
    readyTimeout: 3m
    cooldownAfter: 1s
    failurePause: 30s
    retryBackoff: 3m
    verify: {timeout: 90s}
    waitForPods: {enabled: true}
    pacedDrain: {enabled: true}
    preDrainTimeout: 90s
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: db, namespace: longhorn}
spec:
  replicas: 2
  selector:
    matchLabels: {app: db}
  template:
    metadata:
      labels: {app: db, lab.tasuki.io/slow: "true"}
    spec:
      nodeSelector: {case: longhorn}
      containers:
      - name: c
        image: pause
        resources:
          requests: {cpu: 1200m}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {name: db, namespace: longhorn}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {app: db}
