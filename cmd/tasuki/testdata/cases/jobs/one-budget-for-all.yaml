# A long Job and short builds. One disruption budget serves drifted and empty nodes.
apiVersion: karpenter.sh/v1
kind: NodePool
metadata: {name: ci}
spec:
  disruption: {consolidationPolicy: WhenEmpty, consolidateAfter: 30s, budgets: [{nodes: 10%}]}
  template:
    spec:
      expireAfter: 720h
      nodeClassRef: {group: karpenter.kwok.sh, kind: KWOKNodeClass, name: default}
      requirements: [{key: karpenter.sh/capacity-type, operator: In, values: [on-demand]}, {key: node.kubernetes.io/instance-type, operator: In, values: [m7.large]}]
---
apiVersion: batch/v1
kind: Job
metadata: {name: release} # runs for 50 minutes
spec:
  template:
    spec:
      restartPolicy: Never
      nodeSelector: {karpenter.sh/nodepool: ci}
      containers: [{name: release, image: example.com/build:1, resources: {requests: {cpu: 1500m}}}]
---
apiVersion: batch/v1
kind: Job
metadata: {name: builds} # each runs for 20 seconds
spec:
  suspend: true
  completions: 5
  parallelism: 5
  template:
    spec:
      restartPolicy: Never
      nodeSelector: {karpenter.sh/nodepool: ci}
      containers: [{name: build, image: example.com/build:1, resources: {requests: {cpu: 1500m}}}]
