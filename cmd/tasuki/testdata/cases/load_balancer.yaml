# The pods are the targets of a network load balancer.
apiVersion: apps/v1
kind: Deployment
metadata: {name: door}
spec:
  replicas: 3
  selector: {matchLabels: {app: door}}
  template:
    metadata: {labels: {app: door}}
    spec: {nodeSelector: {karpenter.sh/nodepool: edge}, containers: [{name: c, image: door, resources: {requests: {cpu: 100m}}}]}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {name: door}
spec: {maxUnavailable: 1, selector: {matchLabels: {app: door}}}
---
apiVersion: v1
kind: Service
metadata:
  name: door
  annotations: {service.beta.kubernetes.io/aws-load-balancer-type: external, service.beta.kubernetes.io/aws-load-balancer-nlb-target-type: ip}
spec: {type: LoadBalancer, selector: {app: door}, ports: [{port: 80}]}
