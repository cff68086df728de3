# With OnDelete, a change of the template restarts no pod.
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: strongbox, namespace: town}
spec:
  replicas: 1
  updateStrategy: {type: OnDelete}
  selector: {matchLabels: {app: strongbox}}
  template:
    metadata: {labels: {app: strongbox}}
    spec:
      containers: [{name: c, image: example.test/strongbox, readinessProbe: {tcpSocket: {port: 8080}}}]
