# Each step of a pipeline has to join its service pod on one node.
apiVersion: karpenter.sh/v1
kind: NodePool
metadata: {name: ci}
spec:
  disruption: {consolidateAfter: Never, budgets: [{nodes: 10%}]}
  template:
    spec:
      expireAfter: 720h
      nodeClassRef: {group: karpenter.kwok.sh, kind: KWOKNodeClass, name: default}
      requirements: [{key: karpenter.sh/capacity-type, operator: In, values: [on-demand]}, {key: node.kubernetes.io/instance-type, operator: In, values: [m7.large]}]
---
apiVersion: v1
kind: Pod
metadata: {name: test-database, labels: {pipeline: "41"}}
spec:
  restartPolicy: Never
  nodeSelector: {karpenter.sh/nodepool: ci}
  affinity: {podAffinity: {requiredDuringSchedulingIgnoredDuringExecution: [{topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {pipeline: "41"}}}]}}
  containers: [{name: database, image: example.com/database:1}]
---
apiVersion: v1
kind: Pod
metadata: {name: step-0, labels: {pipeline: "41"}}
spec:
  restartPolicy: Never
  nodeSelector: {karpenter.sh/nodepool: ci}
  affinity: {podAffinity: {requiredDuringSchedulingIgnoredDuringExecution: [{topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {pipeline: "41"}}}]}}
  containers: [{name: step, image: example.com/build:1}]
