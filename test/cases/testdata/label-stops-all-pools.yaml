apiVersion: v1
kind: Pod
metadata: {name: leftover, namespace: team-a, labels: {app.kubernetes.io/name: node-rotation-controller}}
spec:
  nodeName: system
  containers: [{name: c, image: pause}]
