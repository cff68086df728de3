# Karpenter's default consolidation. minReadySeconds gives it the time to see a nearly empty new node.
apiVersion: v1
kind: Namespace
metadata: {name: shop}
---
apiVersion: karpenter.sh/v1
kind: NodePool
metadata: {name: shop}
spec:
  disruption: {consolidationPolicy: WhenEmptyOrUnderutilized, consolidateAfter: 0s}
  template:
    metadata: {labels: {case: shop}}
    spec:
      nodeClassRef: {name: default, kind: KWOKNodeClass, group: karpenter.kwok.sh}
      expireAfter: 720h
      terminationGracePeriod: 1h
      requirements:
      - {key: karpenter.sh/capacity-type, operator: In, values: [on-demand]}
      - {key: topology.kubernetes.io/zone, operator: In, values: [test-zone-a]}
      - {key: node.kubernetes.io/instance-type, operator: In, values: [m5.large, m5.2xlarge]}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: web, namespace: shop}
spec:
  replicas: 8
  minReadySeconds: 11
  selector: {matchLabels: {app: web}}
  template:
    metadata: {labels: {app: web}}
    spec:
      nodeSelector: {case: shop}
      containers: [{name: c, image: pause, resources: {requests: {cpu: 600m, memory: 128Mi}}}]
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: single-a, namespace: shop}
spec:
  replicas: 1
  selector: {matchLabels: {app: single-a}}
  template:
    metadata: {labels: {app: single-a}}
    spec:
      nodeSelector: {case: shop}
      containers: [{name: c, image: pause, resources: {requests: {cpu: 600m, memory: 128Mi}}}]
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: single-b, namespace: shop}
spec:
  replicas: 1
  selector: {matchLabels: {app: single-b}}
  template:
    metadata: {labels: {app: single-b}}
    spec:
      nodeSelector: {case: shop}
      containers: [{name: c, image: pause, resources: {requests: {cpu: 600m, memory: 128Mi}}}]
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: single-c, namespace: shop}
spec:
  replicas: 1
  selector: {matchLabels: {app: single-c}}
  template:
    metadata: {labels: {app: single-c}}
    spec:
      nodeSelector: {case: shop}
      containers: [{name: c, image: pause, resources: {requests: {cpu: 600m, memory: 128Mi}}}]
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: single-d, namespace: shop}
spec:
  replicas: 1
  selector: {matchLabels: {app: single-d}}
  template:
    metadata: {labels: {app: single-d}}
    spec:
      nodeSelector: {case: shop}
      containers: [{name: c, image: pause, resources: {requests: {cpu: 600m, memory: 128Mi}}}]
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: side, namespace: shop}
spec:
  replicas: 0
  selector: {matchLabels: {app: side}}
  template:
    metadata: {labels: {app: side}}
    spec:
      nodeSelector: {case: shop}
      containers: [{name: c, image: pause, resources: {requests: {cpu: 850m, memory: 128Mi}}}]
---
apiVersion: noderotation.io/v1alpha1
kind: RotationPolicy
metadata: {name: shop}
spec:
  nodePoolSelector: {names: [shop]}
  maintenanceWindows: [{timezone: UTC, days: [Mon, Tue, Wed, Thu, Fri, Sat, Sun], start: "00:00", end: "24:00"}]
  surge: {readyTimeout: 3m, cooldownAfter: 30m, retryBackoff: 30m, pacedDrain: {enabled: true}}
