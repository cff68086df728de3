# A CronJob mounts the ReadWriteOnce volume of a database.
apiVersion: karpenter.sh/v1
kind: NodePool
metadata: {name: apps}
spec:
  disruption: {consolidateAfter: Never, budgets: [{nodes: 10%}]}
  template:
    metadata: {annotations: {volumes.kubernetes.io/controller-managed-attach-detach: "true"}} # a real kubelet sets this
    spec:
      expireAfter: 720h
      nodeClassRef: {group: karpenter.kwok.sh, kind: KWOKNodeClass, name: default}
      requirements: [{key: karpenter.sh/capacity-type, operator: In, values: [on-demand]}, {key: node.kubernetes.io/instance-type, operator: In, values: [m7.large]}]
---
apiVersion: storage.k8s.io/v1
kind: CSIDriver
metadata: {name: disk.example.com}
spec: {attachRequired: true}
---
apiVersion: v1
kind: PersistentVolume
metadata: {name: wiki}
spec: {accessModes: [ReadWriteOnce], storageClassName: "", capacity: {storage: 1Gi}, csi: {driver: disk.example.com, volumeHandle: wiki}}
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: wiki}
spec: {accessModes: [ReadWriteOnce], storageClassName: "", volumeName: wiki, resources: {requests: {storage: 1Gi}}}
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: wiki}
spec:
  replicas: 1
  selector: {matchLabels: {app: wiki}}
  template:
    metadata: {labels: {app: wiki}}
    spec:
      nodeSelector: {karpenter.sh/nodepool: apps}
      containers: [{name: wiki, image: example.com/wiki:1, volumeMounts: [{name: data, mountPath: /data}]}]
      volumes: [{name: data, persistentVolumeClaim: {claimName: wiki}}]
---
apiVersion: batch/v1
kind: CronJob
metadata: {name: backup}
spec:
  schedule: "0 2 * * *"
  concurrencyPolicy: Forbid
  jobTemplate:
    spec:
      template:
        spec:
          restartPolicy: Never
          nodeSelector: {karpenter.sh/nodepool: apps}
          affinity: {podAffinity: {requiredDuringSchedulingIgnoredDuringExecution: [{topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app: wiki}}}]}}
          containers: [{name: backup, image: example.com/backup:1, volumeMounts: [{name: data, mountPath: /data}]}]
          volumes: [{name: data, persistentVolumeClaim: {claimName: wiki}}]
