apiVersion: karpenter.kwok.sh/v1alpha1
kind: KWOKNodeClass
metadata: {name: slow}
spec: {nodeRegistrationDelay: 3s}
---
apiVersion: v1
kind: Namespace
metadata: {name: operators}
---
apiVersion: karpenter.sh/v1
kind: NodePool
metadata:
  name: operators
  labels: {case: operators}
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
      labels: {case: operators, example.com/image: v1}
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
      - key: example.com/team
        operator: Exists
      - key: example.com/tier
        operator: In
        values: ['1', '2', '3']
      terminationGracePeriod: 20m
---
apiVersion: noderotation.io/v1alpha1
kind: RotationPolicy
metadata: {name: operators}
spec:
  nodePoolSelector:
    matchLabels: {case: operators}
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
metadata: {name: red, namespace: operators}
spec:
  replicas: 1
  selector:
    matchLabels: {app: red}
  template:
    metadata:
      labels: {app: red}
    spec:
      nodeSelector: {case: operators, example.com/team: red}
      containers:
      - name: c
        image: pause
        resources:
          requests: {cpu: 500m}
      affinity:
        nodeAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            nodeSelectorTerms:
            - matchExpressions:
              - {key: example.com/tier, operator: Gt, values: ['5']}
            - matchExpressions:
              - {key: example.com/tier, operator: Gt, values: ['1']}
              - {key: example.com/tier, operator: NotIn, values: ['3']}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: blue, namespace: operators}
spec:
  replicas: 1
  selector:
    matchLabels: {app: blue}
  template:
    metadata:
      labels: {app: blue}
    spec:
      nodeSelector: {case: operators, example.com/team: blue}
      containers:
      - name: c
        image: pause
        resources:
          requests: {cpu: 500m}
