# Four Deployments have no PodDisruptionBudget. Only the replicas of web can share a node.
apiVersion: noderotation.io/v1alpha1
kind: RotationPolicy
metadata: {name: shop}
spec:
  nodePoolSelector: {}
  maintenanceWindows: [{timezone: UTC, days: [Wed, Sat], start: "02:00", end: "06:00"}]
  surge: {pacedDrain: {enabled: true}, restartSingleReplicas: {enabled: true}}
---
apiVersion: karpenter.sh/v1
kind: NodePool
metadata: {name: shop}
spec: {template: {spec: {expireAfter: 720h, terminationGracePeriod: 1h, nodeClassRef: {group: karpenter.k8s.aws, kind: EC2NodeClass, name: default}, requirements: []}}}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {name: db, namespace: shop}
spec: {maxUnavailable: 1, selector: {matchLabels: {app: db}}}
status: {currentHealthy: 1, desiredHealthy: 0, expectedPods: 1, disruptionsAllowed: 1}
---
apiVersion: karpenter.sh/v1
kind: NodeClaim
metadata: {name: shop-a, creationTimestamp: "2027-01-26T00:00:00Z", labels: {karpenter.sh/nodepool: shop}}
spec: {expireAfter: 720h, terminationGracePeriod: 1h, nodeClassRef: {group: karpenter.k8s.aws, kind: EC2NodeClass, name: default}, requirements: []}
status: {nodeName: node-a, conditions: [{type: Ready, status: "True"}]}
---
apiVersion: karpenter.sh/v1
kind: NodeClaim
metadata: {name: shop-b, creationTimestamp: "2027-01-26T00:00:00Z", labels: {karpenter.sh/nodepool: shop}}
spec: {expireAfter: 720h, terminationGracePeriod: 1h, nodeClassRef: {group: karpenter.k8s.aws, kind: EC2NodeClass, name: default}, requirements: []}
status: {nodeName: node-b, conditions: [{type: Ready, status: "True"}]}
---
apiVersion: v1
kind: PodList
items:
- metadata: {name: db-0, namespace: shop, labels: {app: db, noderotation.io/move-in-window: "true"}, ownerReferences: [{kind: StatefulSet, name: db, controller: true}]}
  spec: {nodeName: node-a}
  status: {phase: Running, conditions: [{type: Ready, status: "True"}]}
- metadata: {name: api-1-a, namespace: shop, labels: {app: api, pod-template-hash: "1"}, ownerReferences: [{kind: ReplicaSet, name: api-1, controller: true}]}
  spec: {nodeName: node-a, affinity: {podAntiAffinity: {requiredDuringSchedulingIgnoredDuringExecution: [{topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app: api}}}]}}}
  status: {phase: Running, conditions: [{type: Ready, status: "True"}]}
- metadata: {name: api-1-b, namespace: shop, labels: {app: api, pod-template-hash: "1"}, ownerReferences: [{kind: ReplicaSet, name: api-1, controller: true}]}
  spec: {nodeName: node-b, affinity: {podAntiAffinity: {requiredDuringSchedulingIgnoredDuringExecution: [{topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app: api}}}]}}}
  status: {phase: Running, conditions: [{type: Ready, status: "True"}]}
- metadata: {name: auth-1-a, namespace: shop, labels: {app: auth, pod-template-hash: "1"}, ownerReferences: [{kind: ReplicaSet, name: auth-1, controller: true}]}
  spec: {nodeName: node-a, affinity: {podAntiAffinity: {requiredDuringSchedulingIgnoredDuringExecution: [{topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app: auth}}}]}}}
  status: {phase: Running, conditions: [{type: Ready, status: "True"}]}
- metadata: {name: auth-1-b, namespace: shop, labels: {app: auth, pod-template-hash: "1"}, ownerReferences: [{kind: ReplicaSet, name: auth-1, controller: true}]}
  spec: {nodeName: node-b, affinity: {podAntiAffinity: {requiredDuringSchedulingIgnoredDuringExecution: [{topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app: auth}}}]}}}
  status: {phase: Running, conditions: [{type: Ready, status: "True"}]}
- metadata: {name: cache-1-a, namespace: shop, labels: {app: cache, pod-template-hash: "1"}, ownerReferences: [{kind: ReplicaSet, name: cache-1, controller: true}]}
  spec: {nodeName: node-a, affinity: {podAntiAffinity: {requiredDuringSchedulingIgnoredDuringExecution: [{topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app: cache}}}]}}}
  status: {phase: Running, conditions: [{type: Ready, status: "True"}]}
- metadata: {name: cache-1-b, namespace: shop, labels: {app: cache, pod-template-hash: "1"}, ownerReferences: [{kind: ReplicaSet, name: cache-1, controller: true}]}
  spec: {nodeName: node-b, affinity: {podAntiAffinity: {requiredDuringSchedulingIgnoredDuringExecution: [{topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app: cache}}}]}}}
  status: {phase: Running, conditions: [{type: Ready, status: "True"}]}
- metadata: {name: web-1-a, namespace: shop, labels: {app: web, pod-template-hash: "1"}, ownerReferences: [{kind: ReplicaSet, name: web-1, controller: true}]}
  spec: {nodeName: node-a}
  status: {phase: Running, conditions: [{type: Ready, status: "True"}]}
- metadata: {name: web-1-b, namespace: shop, labels: {app: web, pod-template-hash: "1"}, ownerReferences: [{kind: ReplicaSet, name: web-1, controller: true}]}
  spec: {nodeName: node-b}
  status: {phase: Running, conditions: [{type: Ready, status: "True"}]}
