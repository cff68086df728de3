# Two single replicas with the probe and the requests of a usual chart. The second one also sleeps before it stops.
apiVersion: apps/v1
kind: Deployment
metadata: {name: nginx, namespace: shop}
spec:
  replicas: 1
  selector: {matchLabels: {workload: nginx}}
  template:
    metadata: {labels: {workload: nginx}}
    spec:
      nodeSelector: {karpenter.sh/nodepool: web}
      tolerations: [{key: workloads, operator: Exists}]
      containers:
      - name: nginx
        image: registry.example.com/nginx
        resources: {requests: {cpu: 100m, memory: 128Mi}}
        readinessProbe: {httpGet: {port: 8080}, initialDelaySeconds: 5, periodSeconds: 5, timeoutSeconds: 3}
---
apiVersion: v1
kind: Service
metadata: {name: nginx, namespace: shop}
spec: {selector: {workload: nginx}, ports: [{port: 8080}]}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: nginx-prestop, namespace: shop}
spec:
  replicas: 1
  selector: {matchLabels: {workload: nginx-prestop}}
  template:
    metadata: {labels: {workload: nginx-prestop}}
    spec:
      nodeSelector: {karpenter.sh/nodepool: web}
      tolerations: [{key: workloads, operator: Exists}]
      containers:
      - name: nginx
        image: registry.example.com/nginx
        resources: {requests: {cpu: 100m, memory: 128Mi}}
        readinessProbe: {httpGet: {port: 8080}, initialDelaySeconds: 5, periodSeconds: 5, timeoutSeconds: 3}
        lifecycle: {preStop: {sleep: {seconds: 5}}}
---
apiVersion: v1
kind: Service
metadata: {name: nginx-prestop, namespace: shop}
spec: {selector: {workload: nginx-prestop}, ports: [{port: 8080}]}
