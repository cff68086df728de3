# With TerminateFirstDrift, Karpenter launches the next node of this pool only when the old one has gone.
apiVersion: karpenter.sh/v1
kind: NodePool
metadata: {name: apps}
spec:
  replicas: 1
  limits: {nodes: "1"}
  template:
    spec:
      expireAfter: 480h
      nodeClassRef: {group: karpenter.kwok.sh, kind: KWOKNodeClass, name: default}
      requirements: [{key: karpenter.sh/capacity-type, operator: In, values: [on-demand]}]
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: inference, namespace: models}
spec:
  strategy: {type: Recreate}
  selector: {matchLabels: {app: inference}}
  template:
    metadata: {labels: {app: inference}}
    spec: {containers: [{name: server, image: server}]}
---
apiVersion: batch/v1
kind: Job
metadata: {name: evaluate, namespace: models}
spec:
  activeDeadlineSeconds: 2400
  template:
    spec: {restartPolicy: Never, containers: [{name: evaluate, image: evaluate}]}
