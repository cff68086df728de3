# Spotahome's operator runs a primary and a standby. It gives them a budget, and moves the label redisfailovers-role with the role.
# They have their own namespace, because tasuki takes the StatefulSets of one namespace for parts of one database.
apiVersion: v1
kind: Namespace
metadata: {name: cache}
---
apiVersion: v1
kind: ServiceAccount
metadata: {name: redis-operator, namespace: kube-system}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata: {name: redis-operator}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: redis-operator}
subjects: [{kind: ServiceAccount, name: redis-operator, namespace: kube-system}]
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: redis-operator, namespace: kube-system}
spec:
  selector: {matchLabels: {app: redis-operator}}
  template:
    metadata: {labels: {app: redis-operator}}
    spec:
      serviceAccountName: redis-operator
      containers: [{name: operator, image: registry.example.com/redis-operator}]
---
apiVersion: databases.spotahome.com/v1
kind: RedisFailover
metadata: {name: valkey, namespace: cache, labels: {workload: valkey}}
spec:
  # The sentinels tolerate no NodePool, so they run on the node "system".
  sentinel: {replicas: 3, image: registry.example.com/valkey}
  redis:
    replicas: 2
    image: registry.example.com/valkey
    # The usual image has these two settings built in.
    command: [redis-server, /redis/redis.conf, --protected-mode, "no", --dir, /data]
    nodeSelector: {karpenter.sh/nodepool: cache}
    tolerations: [{key: workloads, operator: Exists}]
    resources: {requests: {cpu: 100m, memory: 100Mi}}
    storage:
      persistentVolumeClaim:
        metadata: {name: data}
        spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}
---
apiVersion: v1
kind: Service
metadata: {name: valkey, namespace: cache}
spec: {selector: {workload: valkey, redisfailovers-role: master}, ports: [{port: 6379}]}
