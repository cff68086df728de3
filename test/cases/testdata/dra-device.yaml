apiVersion: karpenter.kwok.sh/v1alpha1
kind: KWOKNodeClass
metadata: {name: slow}
spec: {nodeRegistrationDelay: 3s}
---
apiVersion: v1
kind: Namespace
metadata: {name: dra}
---
apiVersion: karpenter.sh/v1
kind: NodePool
metadata:
  name: dra
  labels: {case: dra}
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
      labels: {case: dra, example.com/image: v1}
    spec:
      nodeClassRef: {name: slow, kind: KWOKNodeClass, group: karpenter.kwok.sh}
      expireAfter: 720h
      requirements:
      - key: node.kubernetes.io/instance-type
        operator: In
        values: [lab-gpu]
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
metadata: {name: dra}
spec:
  nodePoolSelector:
    matchLabels: {case: dra}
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
apiVersion: resource.k8s.io/v1
kind: DeviceClass
metadata: {name: gpu.example.com}
spec: {}
---
apiVersion: resource.k8s.io/v1
kind: ResourceClaimTemplate
metadata: {name: gpu, namespace: dra}
spec:
  spec:
    devices:
      requests:
      - name: g
        exactly: {deviceClassName: gpu.example.com}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: seed, namespace: dra}
spec:
  replicas: 2
  selector:
    matchLabels: {app: seed}
  template:
    metadata:
      labels: {app: seed}
    spec:
      nodeSelector: {case: dra}
      containers:
      - name: c
        image: pause
        resources:
          requests: {cpu: '5'}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: model, namespace: dra}
spec:
  replicas: 2
  selector:
    matchLabels: {app: model}
  template:
    metadata:
      labels: {app: model}
    spec:
      nodeSelector: {case: dra}
      containers:
      - name: c
        image: pause
        resources:
          requests: {cpu: '2'}
          claims:
          - {name: g}
      resourceClaims:
      - {name: g, resourceClaimTemplateName: gpu}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {name: model, namespace: dra}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {app: model}
