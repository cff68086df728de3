# The platform lets Karpenter evict the pods of its own namespace, but not tasuki.
apiVersion: v1
kind: Namespace
metadata: {name: mixed}
---
apiVersion: v1
kind: Namespace
metadata: {name: platform}
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata: {name: platform}
spec:
  matchConstraints:
    namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: platform}}
    resourceRules: [{apiGroups: [""], apiVersions: ["*"], operations: [CREATE], resources: [pods/eviction]}]
  matchConditions: [{name: tasuki, expression: "request.userInfo.username.contains('node-rotation-system')"}]
  validations: [{expression: "false", reason: Forbidden, message: the platform manages this namespace}]
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata: {name: platform}
spec: {policyName: platform, validationActions: [Deny]}
---
apiVersion: karpenter.sh/v1
kind: NodePool
metadata: {name: mixed}
spec:
  disruption: {consolidationPolicy: WhenEmpty, consolidateAfter: 30m}
  template:
    metadata: {labels: {case: mixed}}
    spec:
      nodeClassRef: {name: default, kind: KWOKNodeClass, group: karpenter.kwok.sh}
      expireAfter: 720h
      terminationGracePeriod: 1h
      requirements:
      - {key: karpenter.sh/capacity-type, operator: In, values: [on-demand]}
      - {key: topology.kubernetes.io/zone, operator: In, values: [test-zone-a]}
      - {key: node.kubernetes.io/instance-type, operator: In, values: [m5.large]}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: web, namespace: mixed}
spec:
  replicas: 4
  selector: {matchLabels: {app: web}}
  template:
    metadata: {labels: {app: web}}
    spec:
      nodeSelector: {case: mixed}
      containers: [{name: c, image: pause, resources: {requests: {cpu: 100m, memory: 128Mi}}}]
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: addon, namespace: platform}
spec:
  replicas: 2
  selector: {matchLabels: {app: addon}}
  template:
    metadata: {labels: {app: addon}}
    spec:
      nodeSelector: {case: mixed}
      containers: [{name: c, image: pause, resources: {requests: {cpu: 100m, memory: 128Mi}}}]
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: single-a, namespace: mixed}
spec:
  replicas: 1
  selector: {matchLabels: {app: single-a}}
  template:
    metadata: {labels: {app: single-a}}
    spec:
      nodeSelector: {case: mixed}
      containers: [{name: c, image: pause, resources: {requests: {cpu: 100m, memory: 128Mi}}}]
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: single-b, namespace: mixed}
spec:
  replicas: 1
  selector: {matchLabels: {app: single-b}}
  template:
    metadata: {labels: {app: single-b}}
    spec:
      nodeSelector: {case: mixed}
      containers: [{name: c, image: pause, resources: {requests: {cpu: 100m, memory: 128Mi}}}]
---
apiVersion: noderotation.io/v1alpha1
kind: RotationPolicy
metadata: {name: mixed}
spec:
  nodePoolSelector: {names: [mixed]}
  maintenanceWindows: [{timezone: UTC, days: [Mon, Tue, Wed, Thu, Fri, Sat, Sun], start: "00:00", end: "24:00"}]
  surge: {readyTimeout: 3m, cooldownAfter: 30m, retryBackoff: 30m, pacedDrain: {enabled: true}}
