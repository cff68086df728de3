# A web server with one replica, for docs/nodes/other-nodes.md. It needs ten seconds to become ready, so a plain drain causes a gap.
apiVersion: apps/v1
kind: Deployment
metadata: {name: shop}
spec:
  selector: {matchLabels: {app: shop}}
  template:
    metadata: {labels: {app: shop}}
    spec:
      terminationGracePeriodSeconds: 6
      containers:
      - name: server
        image: nginxinc/nginx-unprivileged:1.29
        resources: {requests: {cpu: 10m, memory: 32Mi}}
        readinessProbe: {httpGet: {port: 8080}, initialDelaySeconds: 10, periodSeconds: 1, timeoutSeconds: 3}
        # The old pod answers until every node has dropped it from the Service.
        lifecycle: {preStop: {sleep: {seconds: 5}}}
---
apiVersion: v1
kind: Service
metadata: {name: shop}
spec: {type: NodePort, selector: {app: shop}, ports: [{port: 8080}]}
