apiVersion: karpenter.sh/v1
kind: NodePool
metadata: {name: stop}
spec:
  template:
    spec:
      nodeClassRef: {group: karpenter.kwok.sh, kind: KWOKNodeClass, name: default}
      requirements:
      - {key: node.kubernetes.io/instance-type, operator: In, values: [c-2x-amd64-linux]}
  disruption: {consolidateAfter: Never}
---
# This pod exits at SIGTERM, and has no preStop hook.
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: quick}
spec:
  serviceName: quick
  selector: {matchLabels: {app: quick}}
  template:
    metadata: {labels: {app: quick}}
    spec:
      nodeSelector: {karpenter.sh/nodepool: stop}
      containers:
      - name: server
        image: registry.example.com/quick
        command: [sh, -c, "trap 'exit 0' TERM; sleep 3600 & wait"]
        resources: {requests: {cpu: 200m, memory: 32Mi}}
