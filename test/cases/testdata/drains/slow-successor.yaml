# The successor runs at once, and is Ready after 270 s.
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
      - {key: karpenter.sh/capacity-type, operator: In, values: [on-demand]}
      - {key: node.kubernetes.io/instance-type, operator: In, values: [c-2x-amd64-linux]}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: jvm, namespace: default}
spec:
  replicas: 1
  selector: {matchLabels: {app: jvm}}
  template:
    metadata: {labels: {app: jvm}}
    spec:
      containers: [{name: c, image: "example.test/app:1", resources: {requests: {cpu: 200m, memory: 64Mi}}}]
