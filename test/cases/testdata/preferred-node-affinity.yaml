apiVersion: karpenter.kwok.sh/v1alpha1
kind: KWOKNodeClass
metadata: {name: slow}
spec: {nodeRegistrationDelay: 3s}
---
apiVersion: v1
kind: Namespace
metadata: {name: prefers}
---
apiVersion: karpenter.sh/v1
kind: NodePool
metadata:
  name: prefers
  labels: {case: prefers}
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
      labels: {case: prefers, example.com/image: v1}
    spec:
      nodeClassRef: {name: slow, kind: KWOKNodeClass, group: karpenter.kwok.sh}
      expireAfter: 720h
      requirements:
      - key: node.kubernetes.io/instance-type
        operator: In
        values: [m5.large, r5.large]
      - key: topology.kubernetes.io/zone
        operator: In
        values: [test-zone-a]
      - key: karpenter.sh/capacity-type
        operator: In
        values: [on-demand, spot]
      terminationGracePeriod: 20m
---
apiVersion: noderotation.io/v1alpha1
kind: RotationPolicy
metadata: {name: prefers}
spec:
  nodePoolSelector:
    matchLabels: {case: prefers}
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
    verify: {timeout: 45s}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: web, namespace: prefers}
spec:
  replicas: 2
  selector:
    matchLabels: {app: web}
  template:
    metadata:
      labels: {app: web}
    spec:
      nodeSelector: {case: prefers}
      containers:
      - name: c
        image: pause
        resources:
          requests: {cpu: 1200m}
      affinity:
        nodeAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
          - weight: 100
            preference:
              matchExpressions:
              - {key: node.kubernetes.io/instance-type, operator: In, values: [r6.large]}
          - weight: 50
            preference:
              matchExpressions:
              - {key: karpenter.sh/capacity-type, operator: In, values: [on-demand]}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {name: web, namespace: prefers}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {app: web}
