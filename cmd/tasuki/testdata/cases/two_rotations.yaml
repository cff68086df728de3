apiVersion: v1
kind: Namespace
metadata: {name: records}
---
apiVersion: v1
kind: ConfigMap
metadata: {name: tasuki-history, namespace: records, labels: {app.kubernetes.io/managed-by: tasuki-controller}}
data:
  entries-1.jsonl: |
    {"time":"2026-12-19T02:00:00Z","nodePool":"shop","nodeClaim":"shop-x7k2p","age":"500h12m30s","successor":"shop-m4q9d","duration":"4m10s","outcome":"success"}
    {"time":"2026-12-19T02:05:00Z","nodePool":"shop","nodeClaim":"shop-t6w2h","age":"500h12m30s","successor":"shop-b8n5r","duration":"3m40s","outcome":"success"}
