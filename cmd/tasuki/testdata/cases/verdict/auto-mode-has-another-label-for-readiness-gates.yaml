# A load balancer of EKS Auto Mode, whose namespace has the right label.
apiVersion: v1
kind: Namespace
metadata: {name: default, labels: {eks.amazonaws.com/pod-readiness-gate-inject: enabled}}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: portal, namespace: default}
spec:
  replicas: 1
  selector: {matchLabels: {app: portal}}
  template:
    metadata: {labels: {app: portal}}
    spec: {containers: [{name: c, image: "example.test/app:1", resources: {requests: {cpu: 100m}}}]}
---
apiVersion: v1
kind: Service
metadata: {name: portal, namespace: default}
spec: {type: LoadBalancer, loadBalancerClass: eks.amazonaws.com/nlb, selector: {app: portal}, ports: [{port: 80}]}
