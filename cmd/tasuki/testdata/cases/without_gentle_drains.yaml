# An installation with movePods, in a pool that consolidates.
apiVersion: karpenter.sh/v1
kind: NodePool
metadata: {name: web}
spec:
  disruption: {consolidationPolicy: WhenEmptyOrUnderutilized, consolidateAfter: 30s}
  template:
    spec: {expireAfter: 720h, terminationGracePeriod: 1h, requirements: [], nodeClassRef: {group: karpenter.k8s.aws, kind: EC2NodeClass, name: default}}
---
apiVersion: karpenter.sh/v1
kind: NodeClaim
metadata:
  name: web-a1b2c
  creationTimestamp: "2027-01-26T00:00:00Z"
  labels: {karpenter.sh/nodepool: web, topology.kubernetes.io/zone: zone-b}
spec: {expireAfter: 720h, terminationGracePeriod: 1h, requirements: [], nodeClassRef: {group: karpenter.k8s.aws, kind: EC2NodeClass, name: default}}
status:
  nodeName: node-1
  conditions: [{type: Ready, status: "True", reason: Ready, message: "", lastTransitionTime: "2027-01-26T00:01:00Z"}]
---
apiVersion: noderotation.io/v1alpha1
kind: RotationPolicy
metadata: {name: web, uid: web, resourceVersion: "1", generation: 1, creationTimestamp: "2027-01-26T00:00:00Z"}
spec:
  nodePoolSelector: {names: [web]}
  maintenanceWindows: [{timezone: UTC, days: [Wed, Sat], start: "02:00", end: "06:00"}]
  surge: {pacedDrain: {enabled: true}, restartSingleReplicas: {enabled: true}}
status:
  observedGeneration: 1
  controller: {namespace: node-rotation-system, mayEvict: true, restartNamespaces: ["*"]}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: cart, namespace: store}
spec:
  replicas: 1
  strategy: {type: RollingUpdate}
  selector: {matchLabels: {app: cart}}
  template: {metadata: {labels: {app: cart}}, spec: {containers: [{name: c, image: app}]}}
status: {replicas: 1, updatedReplicas: 1, readyReplicas: 1, availableReplicas: 1}
---
apiVersion: v1
kind: Pod
metadata:
  name: cart-5d8f7-k2m4p
  namespace: store
  labels: {app: cart, pod-template-hash: 5d8f7}
  ownerReferences: [{apiVersion: apps/v1, kind: ReplicaSet, name: cart-5d8f7, uid: cart, controller: true}]
spec: {nodeName: node-1, containers: [{name: c, image: app}]}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: wiki, namespace: store}
spec:
  replicas: 1
  strategy: {type: Recreate}
  selector: {matchLabels: {app: wiki}}
  template: {metadata: {labels: {app: wiki}}, spec: {containers: [{name: c, image: app}]}}
status: {replicas: 1, updatedReplicas: 1, readyReplicas: 1, availableReplicas: 1}
---
apiVersion: v1
kind: Pod
metadata:
  name: wiki-5d8f7-k2m4p
  namespace: store
  labels: {app: wiki, pod-template-hash: 5d8f7}
  ownerReferences: [{apiVersion: apps/v1, kind: ReplicaSet, name: wiki-5d8f7, uid: wiki, controller: true}]
spec: {nodeName: node-1, containers: [{name: c, image: app}]}
