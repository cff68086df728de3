# During a release, this Deployment has only a stopping pod, or none.
apiVersion: apps/v1
kind: Deployment
metadata: {name: mailer, namespace: default}
spec:
  replicas: 1
  strategy: {type: Recreate}
  selector: {matchLabels: {app: mailer}}
  template:
    metadata: {labels: {app: mailer}}
    spec:
      nodeSelector: {karpenter.sh/nodepool: api}
      terminationGracePeriodSeconds: 120
      containers:
      - name: c
        image: registry.k8s.io/pause:3.10
        lifecycle: {preStop: {sleep: {seconds: 90}}}
        resources: {requests: {cpu: 50m, memory: 64Mi}}
