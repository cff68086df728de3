apiVersion: karpenter.sh/v1
kind: NodePool
metadata: {name: shop}
spec:
  disruption: {consolidationPolicy: WhenEmpty, consolidateAfter: 30m, budgets: [{nodes: "0", reasons: []}]}
  template:
    spec:
      expireAfter: Never
      terminationGracePeriod: 1h
      nodeClassRef: {group: karpenter.kwok.sh, kind: KWOKNodeClass, name: default}
      requirements: [{key: karpenter.sh/capacity-type, operator: In, values: [on-demand]}]
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: ledger, namespace: default}
spec:
  replicas: 1
  selector: {matchLabels: {app: ledger}}
  template:
    metadata: {labels: {app: ledger}}
    spec: {containers: [{name: c, image: "example.test/app:1", resources: {requests: {cpu: 100m}}}]}
