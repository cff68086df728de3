apiVersion: karpenter.kwok.sh/v1alpha1
kind: KWOKNodeClass
metadata: {name: slow}
spec: {nodeRegistrationDelay: 3s}
---
apiVersion: v1
kind: Namespace
metadata: {name: oneway}
---
apiVersion: karpenter.sh/v1
kind: NodePool
metadata:
  name: oneway
  labels: {case: oneway}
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
      labels: {case: oneway, example.com/image: v1}
    spec:
      nodeClassRef: {name: slow, kind: KWOKNodeClass, group: karpenter.kwok.sh}
      expireAfter: 720h
      requirements:
      - key: node.kubernetes.io/instance-type
        operator: In
        values: [lab-small, lab-medium]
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
metadata: {name: oneway}
spec:
  nodePoolSelector:
    matchLabels: {case: oneway}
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
metadata: {name: db, namespace: oneway}
spec:
  replicas: 1
  selector:
    matchLabels: {app: db}
  template:
    metadata:
      labels: {app: db}
    spec:
      nodeSelector: {case: oneway}
      containers:
      - name: c
        image: pause
        resources:
          requests: {cpu: 500m}
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
          - topologyKey: kubernetes.io/hostname
            labelSelector:
              matchLabels: {app: web}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: web, namespace: oneway}
spec:
  replicas: 1
  selector:
    matchLabels: {app: web}
  template:
    metadata:
      labels: {app: web}
    spec:
      nodeSelector: {case: oneway}
      containers:
      - name: c
        image: pause
        resources:
          requests: {cpu: 500m}
