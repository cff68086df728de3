# The user has the roles of examples/roles.yaml, and no other.
apiVersion: v1
kind: ServiceAccount
metadata: {name: user, namespace: default}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata: {name: user-reads}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: tasuki-reader}
subjects: [{kind: ServiceAccount, name: user, namespace: default}, {kind: User, name: "arn:aws:iam::123456789012:role/reader"}]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata: {name: user-tries}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: tasuki-try}
subjects: [{kind: ServiceAccount, name: user, namespace: default}]
---
# The built-in pool of EKS Auto Mode, with the node class of the lab.
apiVersion: karpenter.sh/v1
kind: NodePool
metadata:
  name: general-purpose
  labels: {app.kubernetes.io/managed-by: eks}
spec:
  disruption: {budgets: [{nodes: 10%}], consolidateAfter: 30s, consolidationPolicy: WhenEmptyOrUnderutilized}
  template:
    spec:
      expireAfter: 336h
      terminationGracePeriod: 24h
      nodeClassRef: {group: karpenter.kwok.sh, kind: KWOKNodeClass, name: default}
      requirements:
      - {key: karpenter.sh/capacity-type, operator: In, values: [on-demand]}
      - {key: eks.amazonaws.com/instance-category, operator: In, values: [c, m, r]}
      - {key: eks.amazonaws.com/instance-generation, operator: Gt, values: ["4"]}
      - {key: kubernetes.io/arch, operator: In, values: [amd64]}
      - {key: kubernetes.io/os, operator: In, values: [linux]}
---
# The pool that AKS creates for system pods. Its nodes never expire.
apiVersion: karpenter.sh/v1
kind: NodePool
metadata:
  name: system-surge
  labels: {app.kubernetes.io/managed-by: Helm}
  annotations: {meta.helm.sh/release-name: aks-managed-karpenter-overlay, meta.helm.sh/release-namespace: kube-system}
spec:
  disruption: {budgets: [{nodes: 30%}], consolidateAfter: 0s, consolidationPolicy: WhenEmptyOrUnderutilized}
  template:
    metadata:
      labels: {kubernetes.azure.com/mode: system}
    spec:
      expireAfter: Never
      taints: [{key: CriticalAddonsOnly, value: "true", effect: NoSchedule}]
      nodeClassRef: {group: karpenter.kwok.sh, kind: KWOKNodeClass, name: default}
      requirements:
      - {key: kubernetes.io/os, operator: In, values: [linux]}
      - {key: karpenter.sh/capacity-type, operator: In, values: [on-demand]}
      - {key: karpenter.azure.com/sku-family, operator: In, values: [D]}
---
# A pool with all that stops a rotation.
apiVersion: karpenter.sh/v1
kind: NodePool
metadata:
  name: closed
  annotations: {noderotation.io/freeze: "2099-01-01T00:00:00Z"}
spec:
  replicas: 0
  limits: {nodes: 0}
  disruption: {budgets: [{nodes: "0"}], consolidateAfter: 0s}
  template:
    metadata:
      annotations: {karpenter.sh/do-not-disrupt: "true", pre-drain.noderotation.io/database: operator}
    spec:
      expireAfter: 10m
      taints: [{key: closed, effect: NoExecute}]
      nodeClassRef: {group: karpenter.kwok.sh, kind: KWOKNodeClass, name: default}
      requirements: [{key: kubernetes.io/os, operator: Exists}]
---
apiVersion: karpenter.sh/v1
kind: NodePool
metadata: {name: large}
spec:
  template:
    spec:
      taints: [{key: large, effect: NoSchedule}]
      nodeClassRef: {group: karpenter.kwok.sh, kind: KWOKNodeClass, name: default}
      requirements: [{key: node.kubernetes.io/instance-type, operator: In, values: [c-8x-amd64-linux]}]
---
apiVersion: karpenter.sh/v1
kind: NodePool
metadata: {name: no-class}
spec:
  template:
    spec:
      nodeClassRef: {group: karpenter.kwok.sh, kind: KWOKNodeClass, name: missing}
      requirements: [{key: kubernetes.io/os, operator: Exists}]
---
# The DaemonSet that would remove the startup taint tolerates only the taints of its own pool.
apiVersion: karpenter.sh/v1
kind: NodePool
metadata: {name: storage}
spec:
  template:
    spec:
      taints: [{key: storage, effect: NoSchedule}]
      startupTaints: [{key: efs.csi.aws.com/agent-not-ready, effect: NoSchedule}]
      nodeClassRef: {group: karpenter.kwok.sh, kind: KWOKNodeClass, name: default}
      requirements: [{key: kubernetes.io/os, operator: Exists}]
---
apiVersion: apps/v1
kind: DaemonSet
metadata: {name: storage, namespace: default}
spec:
  selector: {matchLabels: {app: storage}}
  template:
    metadata: {labels: {app: storage}}
    spec:
      nodeSelector: {karpenter.sh/nodepool: storage}
      tolerations: [{key: storage, operator: Exists}, {key: efs.csi.aws.com/agent-not-ready, operator: Exists}]
      containers: [{name: storage, image: example.com/storage}]
---
# Two policies select all pools and tie. One of them closes all windows of the cluster.
apiVersion: noderotation.io/v1alpha1
kind: RotationPolicy
metadata: {name: all}
spec:
  nodePoolSelector: {}
  maintenanceWindows: [{timezone: UTC, days: [Sun], start: "02:00", end: "03:00"}]
  exclude: [{from: "TODAY", to: "TOMORROW", allPolicies: true}]
---
apiVersion: noderotation.io/v1alpha1
kind: RotationPolicy
metadata: {name: all-too}
spec:
  nodePoolSelector: {}
  maintenanceWindows: [{timezone: UTC, days: [Sat], start: "02:00", end: "03:00"}]
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: shop, namespace: default}
spec:
  replicas: 2
  selector: {matchLabels: {app: shop}}
  template:
    metadata: {labels: {app: shop}, annotations: {karpenter.sh/do-not-disrupt: "true"}}
    spec:
      nodeSelector: {karpenter.sh/nodepool: general-purpose}
      containers: [{name: shop, image: example.com/shop, resources: {requests: {cpu: 100m}}}]
---
# A DaemonSet runs on the scratch nodes, too.
apiVersion: apps/v1
kind: DaemonSet
metadata: {name: logs, namespace: default}
spec:
  selector: {matchLabels: {app: logs}}
  template:
    metadata: {labels: {app: logs}}
    spec:
      tolerations: [{operator: Exists}]
      containers: [{name: logs, image: example.com/logs}]
---
# Somebody has kept a copy of a scratch object, and somebody else uses the prefix.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {name: tasuki-try-copy, namespace: node-rotation-system, labels: {noderotation.io/try: tasuki-try-abcde}}
spec: {maxUnavailable: 1, selector: {matchLabels: {app: none}}}
---
apiVersion: karpenter.sh/v1
kind: NodePool
metadata: {name: tasuki-try-mine}
spec:
  limits: {cpu: 0}
  template:
    spec:
      nodeClassRef: {group: karpenter.kwok.sh, kind: KWOKNodeClass, name: default}
      requirements: [{key: kubernetes.io/os, operator: Exists}]
