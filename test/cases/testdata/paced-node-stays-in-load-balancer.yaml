apiVersion: v1
kind: Namespace
metadata: {name: front}
---
apiVersion: karpenter.sh/v1
kind: NodePool
metadata: {name: front}
spec:
  disruption: {consolidationPolicy: WhenEmpty, consolidateAfter: 30m}
  template:
    metadata: {labels: {case: front}}
    spec:
      nodeClassRef: {name: default, kind: KWOKNodeClass, group: karpenter.kwok.sh}
      expireAfter: 720h
      terminationGracePeriod: 1h
      requirements:
      - {key: karpenter.sh/capacity-type, operator: In, values: [on-demand]}
      - {key: topology.kubernetes.io/zone, operator: In, values: [test-zone-a]}
      - {key: node.kubernetes.io/instance-type, operator: In, values: [m5.large]}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: front, namespace: front}
spec:
  replicas: 4
  selector: {matchLabels: {app: front}}
  template:
    metadata: {labels: {app: front}}
    spec:
      nodeSelector: {case: front}
      containers: [{name: c, image: pause, resources: {requests: {cpu: 300m, memory: 128Mi}}}]
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {name: front, namespace: front}
spec: {maxUnavailable: 1, selector: {matchLabels: {app: front}}}
---
apiVersion: noderotation.io/v1alpha1
kind: RotationPolicy
metadata: {name: front}
spec:
  nodePoolSelector: {names: [front]}
  maintenanceWindows: [{timezone: UTC, days: [Mon, Tue, Wed, Thu, Fri, Sat, Sun], start: "00:00", end: "24:00"}]
  surge: {readyTimeout: 3m, cooldownAfter: 30m, retryBackoff: 30m, pacedDrain: {enabled: true}}
