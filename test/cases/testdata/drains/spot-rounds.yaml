# Three rounds of Karpenter's drain have to fit into a spot notice.
apiVersion: karpenter.sh/v1
kind: NodePool
metadata: {name: shop}
spec:
  disruption: {consolidateAfter: 0s}
  template:
    spec:
      nodeClassRef: {name: default, kind: KWOKNodeClass, group: karpenter.kwok.sh}
      expireAfter: 720h
      terminationGracePeriod: 1h
      requirements:
      - {key: karpenter.sh/capacity-type, operator: In, values: [spot]}
      - {key: node.kubernetes.io/instance-type, operator: In, values: [c-2x-amd64-linux]}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: shop, namespace: default}
spec:
  replicas: 1
  selector: {matchLabels: {app: shop}}
  template:
    metadata: {labels: {app: shop}, annotations: {lab.tasuki.io/start: "60", lab.tasuki.io/stop: "25"}}
    spec:
      containers: [{name: c, image: "example.test/app:1", resources: {requests: {cpu: 900m, memory: 64Mi}}}]
---
apiVersion: apps/v1
kind: DaemonSet
metadata: {name: logs, namespace: default}
spec:
  selector: {matchLabels: {app: logs}}
  template:
    metadata: {labels: {app: logs}, annotations: {lab.tasuki.io/start: "4", lab.tasuki.io/stop: "10"}}
    spec:
      containers: [{name: c, image: "example.test/app:1", resources: {requests: {cpu: 50m, memory: 64Mi}}}]
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: certs, namespace: default}
spec:
  replicas: 2
  selector: {matchLabels: {app: certs}}
  template:
    metadata: {labels: {app: certs}, annotations: {lab.tasuki.io/start: "4", lab.tasuki.io/stop: "10"}}
    spec:
      priorityClassName: system-cluster-critical
      containers: [{name: c, image: "example.test/app:1", resources: {requests: {cpu: 100m, memory: 64Mi}}}]
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: metrics, namespace: default}
spec:
  replicas: 1
  selector: {matchLabels: {app: metrics}}
  template:
    metadata: {labels: {app: metrics}, annotations: {lab.tasuki.io/start: "4", lab.tasuki.io/stop: "5"}}
    spec:
      priorityClassName: system-cluster-critical
      containers: [{name: c, image: "example.test/app:1", resources: {requests: {cpu: 100m, memory: 64Mi}}}]
