apiVersion: karpenter.kwok.sh/v1alpha1
kind: KWOKNodeClass
metadata: {name: slow}
spec: {nodeRegistrationDelay: 3s}
---
apiVersion: v1
kind: Namespace
metadata: {name: nightscale}
---
apiVersion: karpenter.sh/v1
kind: NodePool
metadata:
  name: nightscale
  labels: {case: nightscale}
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
      labels: {case: nightscale, example.com/image: v1}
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
metadata: {name: nightscale}
spec:
  nodePoolSelector:
    matchLabels: {case: nightscale}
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
apiVersion: v1
kind: ReplicationController
metadata: {name: ray, namespace: nightscale}
spec:
  replicas: 12
  selector: {app: ray}
  template:
    metadata:
      labels: {app: ray}
    spec:
      nodeSelector: {case: nightscale}
      containers:
      - name: c
        image: pause
        resources:
          requests: {cpu: 450m}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {name: ray, namespace: nightscale}
spec:
  maxUnavailable: 2
  selector:
    matchLabels: {app: ray}
