# The successor is Ready before it listens.
apiVersion: apps/v1
kind: Deployment
metadata: {name: tickets, namespace: town}
spec:
  replicas: 1
  selector: {matchLabels: {app: tickets}}
  template:
    metadata: {labels: {app: tickets}}
    spec:
      containers: [{name: c, image: example.test/slow-java}]
---
apiVersion: v1
kind: Service
metadata: {name: tickets, namespace: town}
spec: {selector: {app: tickets}, ports: [{port: 8080}]}
