# Everything that no page may contain says MADE-UP. The other fields change the plan.
apiVersion: noderotation.io/v1alpha1
kind: RotationPolicy
metadata:
  name: web
  annotations: {kubectl.kubernetes.io/last-applied-configuration: '{"MADE-UP": 1}'}
spec:
  nodePoolSelector: {matchLabels: {workload: web}} # MADE-UP
  reasons: [Age, Drift]
  maintenanceWindows: [{timezone: UTC, days: [Tue, Sat], start: "00:00", end: "06:00"}]
status: {observedGeneration: 1, maxRotations: 1, controller: {namespace: node-rotation-system, restartNamespaces: [blog]}}
---
apiVersion: karpenter.sh/v1
kind: NodePoolList
metadata: {continue: MADE-UP}
items:
- metadata:
    name: web
    labels: {workload: web}
    annotations: {note: MADE-UP, noderotation.io.example.com/token: MADE-UP}
    managedFields: [{manager: MADE-UP, operation: Update, apiVersion: karpenter.sh/v1, fieldsType: FieldsV1, fieldsV1: {}}]
  spec: &pool
    limits: {cpu: "10"}
    template:
      metadata: {annotations: {token: MADE-UP}}
      spec: &claim
        expireAfter: 336h
        terminationGracePeriod: 1h
        nodeClassRef: {group: karpenter.kwok.sh, kind: KWOKNodeClass, name: default}
        requirements: [{key: kubernetes.io/arch, operator: In, values: [amd64]}]
  status: {resources: {cpu: "8"}}
- metadata: {name: api, labels: {workload: web}, annotations: {noderotation.io/active-rotation: api-1}}
  spec: *pool
  status: {resources: {cpu: "4"}}
---
apiVersion: karpenter.sh/v1
kind: NodeClaimList
items:
- metadata: {name: web-1, creationTimestamp: "2026-11-22T00:00:00Z", labels: {karpenter.sh/nodepool: web, team: MADE-UP}}
  spec: &claim {expireAfter: 336h, terminationGracePeriod: 1h, nodeClassRef: {group: karpenter.kwok.sh, kind: KWOKNodeClass, name: default}, requirements: []}
  status:
    nodeName: web-1
    providerID: MADE-UP
    conditions: [&ready {type: Ready, status: "True", reason: Ready, message: MADE-UP, lastTransitionTime: "2026-11-22T00:00:00Z"}]
- metadata: {name: web-2, creationTimestamp: "2026-11-29T00:00:00Z", labels: {karpenter.sh/nodepool: web}}
  spec: *claim
  status: {nodeName: web-2, conditions: [*ready, {type: Drifted, status: "True", lastTransitionTime: "2026-11-30T00:00:00Z"}]}
- metadata: {name: web-3, creationTimestamp: "2026-11-21T00:00:00Z", labels: {karpenter.sh/nodepool: web}}
  spec: *claim
  status: {nodeName: web-3, conditions: [*ready]}
- metadata:
    name: api-1
    creationTimestamp: "2026-11-22T00:00:00Z"
    labels: {karpenter.sh/nodepool: api}
    annotations: {noderotation.io/state: pending, noderotation.io/started-at: "2026-12-01T00:00:00Z"}
  spec: *claim
  status: {nodeName: api-1, conditions: [*ready]}
---
apiVersion: v1
kind: NodeList
items:
- metadata: {name: web-1, labels: {karpenter.sh/nodepool: web}, annotations: {csi.volume.kubernetes.io/nodeid: MADE-UP}}
  spec: {providerID: MADE-UP}
  status: &node {addresses: [{type: Hostname, address: MADE-UP}], images: [{names: [MADE-UP]}], conditions: [{type: Ready, status: "True", message: MADE-UP}]}
- {metadata: {name: web-2, labels: {karpenter.sh/nodepool: web}}, status: *node}
- {metadata: {name: web-3, labels: {karpenter.sh/nodepool: web}}, status: *node}
- {metadata: {name: api-1, labels: {karpenter.sh/nodepool: api}}, status: *node}
---
apiVersion: v1
kind: Pod
metadata: {name: shop, namespace: shop}
spec:
  nodeName: web-1
  containers:
  - {name: app, image: example.com/shop, command: [serve], env: [{name: DB_PASSWORD, value: MADE-UP}]}
---
{"apiVersion": "v1", "kind": "List", "items": [{"apiVersion": "v1", "kind": "Pod",
  "metadata": {"name": "big", "namespace": "shop", "uid": "1", "annotations": {"kubectl.kubernetes.io/last-applied-configuration": "MADE-UP"}},
  "spec": {"nodeName": "web-3", "fieldOfTheFuture": "MADE-UP", "imagePullSecrets": [{"name": "MADE-UP"}],
    "volumes": [{"name": "MADE-UP", "persistentVolumeClaim": {"claimName": "data"}}, {"name": "b", "secret": {"secretName": "MADE-UP"}}],
    "ephemeralContainers": [{"name": "debug", "args": ["MADE-UP"]}],
    "initContainers": [{"name": "init", "image": "MADE-UP", "args": ["MADE-UP"], "resources": {"requests": {"cpu": "3"}}}],
    "containers": [{"name": "app", "readinessProbe": {"exec": {"command": ["MADE-UP"]}}}]},
  "status": {"message": "MADE-UP", "containerStatuses": [{"name": "app", "lastState": {"terminated": {"exitCode": 1, "message": "MADE-UP"}}}]}}]}
---
apiVersion: v1
kind: Pod
metadata:
  name: db-1-a
  namespace: shop
  labels: {app: db, pod-template-hash: "1"}
  ownerReferences: [{apiVersion: apps/v1, kind: ReplicaSet, name: db-1, uid: "2", controller: true}]
spec: {nodeName: web-2, containers: [{name: db}]}
status: {phase: Running, conditions: [{type: Ready, status: "True", message: MADE-UP}]}
---
apiVersion: v1
kind: Pod
metadata: {name: noderotation-surge-api-1, namespace: node-rotation-system, labels: {noderotation.io/placeholder: "true"}, annotations: {noderotation.io/surge-for: api-1, noderotation.io/placeholders: "1"}}
spec: {nodeSelector: {karpenter.sh/nodepool: api}, containers: [{name: pause, env: [{name: INJECTED, value: MADE-UP}]}]}
status: {phase: Pending, conditions: [{type: PodScheduled, status: "False", reason: Unschedulable, message: no room}]}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {name: db, namespace: shop, annotations: {note: MADE-UP}}
spec: {minAvailable: 1, selector: {matchLabels: {app: db}}}
status: {disruptionsAllowed: 0, currentHealthy: 1, desiredHealthy: 1, expectedPods: 1, disruptedPods: {MADE-UP: "2026-11-30T00:00:00Z"}}
---
# Its budget does not hold up web-1, because it is handed over.
apiVersion: apps/v1
kind: Deployment
metadata: {name: blog, namespace: blog, annotations: {noderotation.io/restart-single-replica: "true", note: MADE-UP}}
spec:
  selector: {matchLabels: {app: blog}}
  template: {metadata: {annotations: {checksum: MADE-UP}}, spec: {containers: [{name: blog, args: [MADE-UP]}]}}
status: {readyReplicas: 1}
---
apiVersion: v1
kind: Pod
metadata:
  name: blog-1-a
  namespace: blog
  labels: {app: blog, pod-template-hash: "1"}
  ownerReferences: [{apiVersion: apps/v1, kind: ReplicaSet, name: blog-1, uid: "3", controller: true}]
spec: {nodeName: web-1, containers: [{name: blog}]}
status: {phase: Running, conditions: [{type: Ready, status: "True"}]}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {name: blog, namespace: blog}
spec: {minAvailable: 1, selector: {matchLabels: {app: blog}}}
---
apiVersion: v1
kind: PersistentVolume
metadata: {name: data, annotations: {example.com/key: MADE-UP}}
spec:
  claimRef: {namespace: shop, name: data}
  mountOptions: [password=MADE-UP]
  csi: {driver: example.com, volumeHandle: MADE-UP, volumeAttributes: {key: MADE-UP}}
