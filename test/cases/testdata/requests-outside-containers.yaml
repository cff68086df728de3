apiVersion: karpenter.kwok.sh/v1alpha1
kind: KWOKNodeClass
metadata: {name: slow}
spec: {nodeRegistrationDelay: 3s}
---
apiVersion: v1
kind: Namespace
metadata: {name: requests}
---
apiVersion: karpenter.sh/v1
kind: NodePool
metadata:
  name: requests
  labels: {case: requests}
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
      labels: {case: requests, example.com/image: v1}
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
metadata: {name: requests}
spec:
  nodePoolSelector:
    matchLabels: {case: requests}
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
apiVersion: node.k8s.io/v1
kind: RuntimeClass
metadata: {name: sandbox}
handler: sandbox
overhead:
  podFixed: {cpu: 300m}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: sidecar, namespace: requests}
spec:
  replicas: 1
  selector:
    matchLabels: {app: sidecar}
  template:
    metadata:
      labels: {app: sidecar}
    spec:
      nodeSelector: {case: requests}
      containers:
      - name: c
        image: pause
        resources:
          requests: {cpu: 300m}
      runtimeClassName: sandbox
      initContainers:
      - name: proxy
        image: pause
        restartPolicy: Always
        resources:
          requests: {cpu: 300m}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: pod-level, namespace: requests}
spec:
  replicas: 1
  selector:
    matchLabels: {app: pod-level}
  template:
    metadata:
      labels: {app: pod-level}
    spec:
      nodeSelector: {case: requests}
      containers:
      - name: c
        image: pause
      resources:
        requests: {cpu: 1200m}
