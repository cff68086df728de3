{{- if and .Values.controller.enabled (not .Values.controller.withoutKarpenter) (not .Values.placeholder.priorityClassName) }}
# Placeholders give way to every other pod and push none aside: that is how the room that
# they hold passes to the pods it is meant for.
apiVersion: scheduling.k8s.io/v1
kind: PriorityClass
metadata:
  name: noderotation-placeholder
  labels: {{- include "tasuki.labels" "controller" | nindent 4 }}
value: -10
preemptionPolicy: Never
globalDefault: false
description: Placeholder pods of tasuki, which hold room on a new node until the old one is drained.
{{- end }}
