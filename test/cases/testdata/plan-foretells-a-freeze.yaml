# Two replicas on two nodes. A plan that is made while a successor starts must not call the pool lost.
apiVersion: karpenter.kwok.sh/v1alpha1
kind: KWOKNodeClass
metadata: {name: slow}
spec: {nodeRegistrationDelay: 20s}
---
apiVersion: v1
kind: Namespace
metadata: {name: ingress-t}
---
apiVersion: karpenter.sh/v1
kind: NodePool
metadata: {name: ingress-t}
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
      labels: {case: ingress-t, example.com/image: v1}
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
metadata: {name: ingress-t}
spec:
  nodePoolSelector:
    names: [ingress-t]
  reasons: [Age, Drift]
  maintenanceWindows:
  - timezone: UTC
    days: [Mon, Tue, Wed, Thu, Fri, Sat, Sun]
    start: 00:00
    end: '24:00'
  surge: {readyTimeout: 3m, cooldownAfter: 5s, failurePause: 30s, retryBackoff: 3m}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: edge, namespace: ingress-t}
spec:
  replicas: 2
  selector:
    matchLabels: {app: edge}
  template:
    metadata:
      labels: {app: edge}
    spec:
      nodeSelector: {case: ingress-t}
      containers:
      - name: c
        image: pause
        resources:
          requests: {cpu: 500m}
      terminationGracePeriodSeconds: 200
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
          - topologyKey: kubernetes.io/hostname
            labelSelector:
              matchLabels: {app: edge}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {name: edge, namespace: ingress-t}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {app: edge}
