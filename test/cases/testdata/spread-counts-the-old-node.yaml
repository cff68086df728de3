apiVersion: v1
kind: Namespace
metadata: {name: xzone}
---
apiVersion: karpenter.sh/v1
kind: NodePool
metadata: {name: xzone}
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
      labels: {case: xzone, example.com/image: v1}
    spec:
      nodeClassRef: {name: default, kind: KWOKNodeClass, group: karpenter.kwok.sh}
      expireAfter: 720h
      terminationGracePeriod: 20m
      requirements:
      - key: node.kubernetes.io/instance-type
        operator: In
        values: [lab-small]
      - key: topology.kubernetes.io/zone
        operator: In
        values: [test-zone-a, test-zone-b]
      - key: karpenter.sh/capacity-type
        operator: In
        values: [on-demand]
---
apiVersion: noderotation.io/v1alpha1
kind: RotationPolicy
metadata: {name: xzone}
spec:
  nodePoolSelector:
    names: [xzone]
  reasons: [Age, Drift]
  maintenanceWindows:
  - timezone: UTC
    days: [Mon, Tue, Wed, Thu, Fri, Sat, Sun]
    start: '00:00'
    end: '24:00'
  surge:
    readyTimeout: 3m
    cooldownAfter: 5s
    failurePause: 30s
    retryBackoff: 3m
    verify: {timeout: 2m}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: web, namespace: xzone}
spec:
  replicas: 4
  selector:
    matchLabels: {app: web}
  template:
    metadata:
      labels: {app: web}
    spec:
      nodeSelector: {case: xzone}
      containers:
      - name: c
        image: pause
        resources:
          requests: {cpu: 400m}
      topologySpreadConstraints:
      - maxSkew: 1
        topologyKey: topology.kubernetes.io/zone
        whenUnsatisfiable: DoNotSchedule
        labelSelector:
          matchLabels: {app: web}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {name: web, namespace: xzone}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {app: web}
