# A load balancer reaches the pod only through its node.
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
spec: {type: NodePort, externalTrafficPolicy: Local, selector: {app: portal}, ports: [{port: 80}]}
---
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata: {name: portal, namespace: default, annotations: {alb.ingress.kubernetes.io/target-type: instance}}
spec: {ingressClassName: alb, defaultBackend: {service: {name: portal, port: {number: 80}}}}
