apiVersion: noderotation.io/v1alpha1
kind: RotationPolicy
metadata: {name: always}
spec:
  nodePoolSelector: {matchLabels: {method: tasuki, paced: "false"}}
  reasons: [Age, Drift]
  maintenanceWindows: [{timezone: UTC, days: [Mon, Tue, Wed, Thu, Fri, Sat, Sun], start: "00:00", end: "24:00"}]
  surge: {readyTimeout: 75s, cooldownAfter: 1s, failurePause: 1s, retryBackoff: 10s, verify: {timeout: 90s}}
---
apiVersion: noderotation.io/v1alpha1
kind: RotationPolicy
metadata: {name: paced}
spec:
  nodePoolSelector: {matchLabels: {method: tasuki, paced: "true"}}
  reasons: [Age, Drift]
  maintenanceWindows: [{timezone: UTC, days: [Mon, Tue, Wed, Thu, Fri, Sat, Sun], start: "00:00", end: "24:00"}]
  surge: {readyTimeout: 75s, cooldownAfter: 1s, failurePause: 1s, retryBackoff: 10s, verify: {timeout: 90s}, pacedDrain: {enabled: true}}
