# A chart renders this budget if both of its values are empty. It never opens.
apiVersion: apps/v1
kind: Deployment
metadata: {name: wiki, namespace: default}
spec:
  replicas: 1
  selector: {matchLabels: {app: wiki}}
  template:
    metadata: {labels: {app: wiki}}
    spec: {containers: [{name: c, image: "example.test/app:1", resources: {requests: {cpu: 100m}}}]}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {name: wiki, namespace: default}
spec: {selector: {matchLabels: {app: wiki}}}
