# Three members without a PodDisruptionBudget. They share a node.
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: etcd, namespace: shop}
spec:
  replicas: 3
  serviceName: etcd-peers
  podManagementPolicy: Parallel
  selector: {matchLabels: {workload: etcd}}
  template:
    metadata: {labels: {workload: etcd}}
    spec:
      nodeSelector: {karpenter.sh/nodepool: web}
      tolerations: [{key: workloads, operator: Exists}]
      enableServiceLinks: false
      containers:
      - name: etcd
        image: registry.example.com/etcd
        env: [{name: POD, valueFrom: {fieldRef: {fieldPath: metadata.name}}}]
        args:
        - --name=$(POD)
        - --data-dir=/data/etcd
        - --listen-client-urls=http://0.0.0.0:2379
        - --listen-peer-urls=http://0.0.0.0:2380
        - --advertise-client-urls=http://$(POD).etcd-peers.shop.svc.cluster.local:2379
        - --initial-advertise-peer-urls=http://$(POD).etcd-peers.shop.svc.cluster.local:2380
        - --initial-cluster=etcd-0=http://etcd-0.etcd-peers.shop.svc.cluster.local:2380,etcd-1=http://etcd-1.etcd-peers.shop.svc.cluster.local:2380,etcd-2=http://etcd-2.etcd-peers.shop.svc.cluster.local:2380
        resources: {requests: {cpu: 100m, memory: 128Mi}}
        readinessProbe: {httpGet: {path: /readyz, port: 2379}, periodSeconds: 5, timeoutSeconds: 5, failureThreshold: 5}
        volumeMounts: [{name: data, mountPath: /data}]
  volumeClaimTemplates:
  - metadata: {name: data}
    spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}
---
apiVersion: v1
kind: Service
metadata: {name: etcd-peers, namespace: shop}
spec: {clusterIP: None, publishNotReadyAddresses: true, selector: {workload: etcd}, ports: [{port: 2380}]}
---
apiVersion: v1
kind: Service
metadata: {name: etcd, namespace: shop}
spec: {selector: {workload: etcd}, ports: [{port: 2379}]}
