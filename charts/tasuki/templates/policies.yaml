{{- range $name, $spec := .Values.policies }}
{{- with $spec }}
{{- range (lookup "apiextensions.k8s.io/v1" "CustomResourceDefinition" "" "rotationpolicies.noderotation.io" | dig "spec" "versions" list) }}
{{- include "tasuki.checkFields" (dict "value" $spec "schema" .schema.openAPIV3Schema.properties.spec "path" (printf "RotationPolicy %s: .spec" $name)) }}
{{- end }}
---
apiVersion: noderotation.io/v1alpha1
kind: RotationPolicy
metadata:
  name: {{ $name | quote }}
  labels: {{- include "tasuki.labels" "controller" | nindent 4 }}
spec: {{- toYaml . | nindent 2 }}
{{- end }}
{{- end }}
