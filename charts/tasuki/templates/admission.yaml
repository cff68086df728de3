{{- define "tasuki.sameExcept" }}
    {{- $new := printf "variables.new%s" .path }}{{ $old := printf "variables.old%s" .path }}
  - expression: >-
      {{ $new }}.orValue({}).all(k, k in {{ toJson .except }} || k in {{ $old }}.orValue({}) && {{ $new }}.value()[k] == {{ $old }}.value()[k]) &&
      {{ $old }}.orValue({}).all(k, k in {{ toJson .except }} || k in {{ $new }}.orValue({}))
    message: tasuki-controller may change only {{ .only | default "who controls a pod" }}
{{- end }}
{{- /* Whether do-not-disrupt on the old or the new pod ends within five minutes after its handed-over-at. A policy has no clock to check that time. */}}
{{- define "tasuki.hasTimedMark" }}
  - name: {{ . }}HasTimedMark
    expression: >-
      variables.{{ . }}Mark.orValue("").matches("^[0-9]{1,10}s$") &&
      [timestamp(string(variables.old.status.startTime)) + duration(string(variables.{{ . }}Mark.value())) -
      timestamp(string(variables.{{ . }}.metadata.annotations["noderotation.io/handed-over-at"]))].all(delay, delay > duration("0s") && delay <= duration("5m"))
{{- end }}
{{- if .Values.controller.enabled }}
{{- $movesPods := include "tasuki.movesPods" . }}
# Whoever may patch a pod can change its image. This leaves the controller only the hand-over and its undo. It names the fields that may
# differ, so it also covers those of a later Kubernetes.
{{ include "tasuki.guardedRight" (dict "chart" . "name" "tasuki-restarts-only" "component" "controller" "isGranted" $movesPods "rule" `{apiGroups: [""], resources: [pods], verbs: [patch]}`) }}
---
# Whoever may create a pod can read the Secrets of its namespace. This leaves the controller only the dry run, except for its placeholders.
{{ include "tasuki.guardedRight" (dict "chart" . "name" "tasuki-dry-runs-only" "component" "controller" "isGranted" $movesPods "rule" `{apiGroups: [""], resources: [pods], verbs: [create]}`) }}
---
# Whoever may delete a pod can ignore its PodDisruptionBudget. This leaves the controller only the pods that can be a lone database, and its own.
{{ include "tasuki.guardedRight" (dict "chart" . "name" "tasuki-databases-only" "component" "controller" "isGranted" (and $movesPods (not .Values.controller.withoutKarpenter)) "rule" `{apiGroups: [""], resources: [pods], verbs: [delete]}`) }}
{{- end }}

{{- define "tasuki-restarts-only" }}
  failurePolicy: Fail
  matchConstraints:
    resourceRules:
    - {apiGroups: [""], apiVersions: ["*"], operations: [UPDATE], resources: [pods]}
  matchConditions:
  - name: is-the-controller
    expression: request.userInfo.username == "system:serviceaccount:{{ .Release.Namespace }}:tasuki-controller"
  variables:
  - {name: new, expression: dyn(object)}
  - {name: old, expression: dyn(oldObject)}
  - {name: before, expression: 'variables.old.metadata.?ownerReferences.orValue([])'}
  - {name: after, expression: 'variables.new.metadata.?ownerReferences.orValue([])'}
  - {name: was, expression: 'variables.before.filter(o, o.?controller.orValue(false))'}
  - {name: is, expression: 'variables.after.filter(o, o.?controller.orValue(false))'}
  # The undo is the hand-over backwards, so one rule serves both.
  - {name: handsOver, expression: 'variables.is[0].kind in ["Deployment", "Rollout"]'}
  - {name: set, expression: 'variables.handsOver ? variables.was[0] : variables.is[0]'}
  - {name: parent, expression: 'variables.handsOver ? variables.is[0] : variables.was[0]'}
  - {name: isDeployment, expression: 'variables.parent.apiVersion == "apps/v1" && variables.parent.kind == "Deployment"'}
  - {name: isRollout, expression: 'variables.parent.apiVersion == "argoproj.io/v1alpha1" && variables.parent.kind == "Rollout"'}
  - {name: hashLabel, expression: 'variables.isDeployment ? "pod-template-hash" : "rollouts-pod-template-hash"'}
  - {name: managers, expression: 'variables.new.metadata.?managedFields.orValue([])'}
  {{- $annotations := list "noderotation.io/handed-over-at" "noderotation.io/eviction-grace-period" "noderotation.io/former-do-not-disrupt" "noderotation.io/given-up-at" "karpenter.sh/do-not-disrupt" }}
  {{- range list "old" "new" }}
  - {name: {{ . }}Mark, expression: 'variables.{{ . }}.metadata.?annotations[?"karpenter.sh/do-not-disrupt"]'}
  {{- include "tasuki.hasTimedMark" . }}
  {{- end }}
  validations:
  - expression: >-
      variables.newMark == variables.oldMark ||
      variables.handsOver && variables.oldMark.orValue("") != "true" && variables.newHasTimedMark ||
      !variables.handsOver && variables.newMark.orValue("") != "true" && variables.oldHasTimedMark &&
      variables.newMark == variables.old.metadata.?annotations[?"noderotation.io/former-do-not-disrupt"]
    message: tasuki-controller may change karpenter.sh/do-not-disrupt only to a duration in a hand-over and back, and never from or to "true"
  {{- include "tasuki.sameExcept" (dict "path" ".?metadata" "except" (list "ownerReferences" "annotations" "managedFields")) }}
  {{- include "tasuki.sameExcept" (dict "path" ".?metadata.?annotations" "except" $annotations) }}
  - expression: variables.new.spec == variables.old.spec
    message: tasuki-controller may change only who controls a pod
  # A stored pod can still name its ReplicaSet as a second owner. Its return replaces both references.
  - expression: >-
      variables.new.metadata == variables.old.metadata ||
      size(variables.was) == 1 && size(variables.is) == 1 &&
      variables.set.apiVersion == "apps/v1" && variables.set.kind == "ReplicaSet" &&
      (variables.isDeployment || variables.isRollout) && !variables.parent.?blockOwnerDeletion.orValue(false) &&
      variables.parent.name + "-" + variables.old.metadata.?labels[?variables.hashLabel].orValue("") == variables.set.name &&
      variables.after.all(o, o == variables.is[0] || o in variables.before) &&
      variables.before.all(o, o == variables.was[0] || o in variables.after || !variables.handsOver && o.kind == "ReplicaSet" && o.name == variables.set.name) &&
      variables.new.metadata.?annotations[?"noderotation.io/handed-over-at"].hasValue() == variables.handsOver
    message: "tasuki-controller may change only who controls a pod: its ReplicaSet, or its Deployment"
  # The API server itself changes the entries of those who own a reference or an empty map of annotations, and joins the oldest updates.
  - expression: >-
      variables.old.metadata.?managedFields.orValue([]).all(e, e in variables.managers ||
      size(variables.managers) > 0 && ["f:ownerReferences", "f:annotations"].exists(k, e.?fieldsV1[?"f:metadata"][?k].hasValue()) ||
      e.operation == "Update" && variables.managers.exists(m, m.manager == "ancient-changes"))
    message: tasuki-controller may change only who controls a pod, and not who owns other fields
{{- end }}

{{- define "tasuki-dry-runs-only" }}
  failurePolicy: Fail
  matchConstraints:
    resourceRules:
    - {apiGroups: [""], apiVersions: ["*"], operations: [CREATE], resources: [pods]}
  matchConditions:
  - name: is-the-controller
    expression: request.userInfo.username == "system:serviceaccount:{{ .Release.Namespace }}:tasuki-controller"
  variables:
  - {name: isDryRun, expression: has(request.dryRun) && request.dryRun}
  - {name: spec, expression: dyn(object).spec}
  - {name: containers, expression: 'variables.spec.containers + variables.spec.?initContainers.orValue([])'}
  validations:
  # Only a controller that replaces nodes needs placeholders.
  - expression: >-
      variables.isDryRun ||
      request.namespace == "{{ .Release.Namespace }}" && authorizer.group("karpenter.sh").resource("nodeclaims").check("delete").allowed()
    message: tasuki-controller may create a pod here only as a dry run
    reason: Forbidden
  # Helm cannot label its namespace for Pod Security. This refuses no pod that the restricted standard admits.
  - expression: >-
      variables.isDryRun ||
      ["hostNetwork", "hostPID", "hostIPC"].all(k, !variables.spec[?k].orValue(false)) &&
      !variables.spec.?securityContext.?windowsOptions.?hostProcess.orValue(false) &&
      variables.spec.?volumes.orValue([]).all(v, v.all(k, k in
      ["name", "configMap", "csi", "downwardAPI", "emptyDir", "ephemeral", "image", "persistentVolumeClaim", "projected", "secret"])) &&
      variables.containers.all(c,
      !c.?securityContext.?privileged.orValue(false) && !c.?securityContext.?windowsOptions.?hostProcess.orValue(false) &&
      c.?securityContext.?capabilities.?add.orValue([]).all(added, added == "NET_BIND_SERVICE") &&
      c.?ports.orValue([]).all(port, port.?hostPort.orValue(0) == 0))
    message: >-
      tasuki-controller may create no pod with privileges, or with the namespaces, ports or files of its node.
      If a webhook has added them, exempt the placeholders with placeholder.podLabels of the chart
    reason: Forbidden
{{- end }}

{{- define "tasuki-databases-only" }}
  failurePolicy: Fail
  matchConstraints:
    resourceRules:
    - {apiGroups: [""], apiVersions: ["*"], operations: [DELETE], resources: [pods]}
  matchConditions:
  - name: is-the-controller
    expression: request.userInfo.username == "system:serviceaccount:{{ .Release.Namespace }}:tasuki-controller"
  - name: is-in-another-namespace
    expression: request.namespace != "{{ .Release.Namespace }}"
  variables:
  - {name: pod, expression: dyn(oldObject)}
  - {name: options, expression: dyn(request.options)}
  - {name: owners, expression: 'variables.pod.metadata.?ownerReferences.orValue([]).filter(o, o.?controller.orValue(false))'}
  validations:
  - expression: >-
      variables.owners.exists(o,
      o.apiVersion == "apps/v1" && o.kind == "StatefulSet" && variables.pod.metadata.name == o.name + "-0" ||
      o.apiVersion == "apps/v1" && o.kind == "ReplicaSet" && variables.pod.spec.?volumes.orValue([]).exists(v, has(v.persistentVolumeClaim)) ||
      o.apiVersion.startsWith("postgresql.cnpg.io/") && o.kind == "Cluster" && variables.pod.metadata.?labels[?"cnpg.io/instanceRole"].orValue("") == "primary")
    message: tasuki-controller may delete only the first pod of a StatefulSet, a pod of a Deployment with a volume, or a primary of CloudNativePG
    reason: Forbidden
  - expression: >-
      variables.pod.metadata.?annotations[?"karpenter.sh/do-not-disrupt"].orValue("") in ["", "false"] &&
      variables.pod.metadata.?labels[?"noderotation.io/move-in-window"].orValue("") != "false"
    message: tasuki-controller may delete no pod whose owner refuses that
    reason: Forbidden
  # The API server has filled in the pod's own grace period if the request names none.
  - expression: >-
      variables.options.?preconditions.?uid.orValue("") == variables.pod.metadata.uid &&
      variables.options.?gracePeriodSeconds.orValue(0) == variables.pod.spec.terminationGracePeriodSeconds &&
      !variables.options.?ignoreStoreReadErrorWithClusterBreakingPotential.orValue(false)
    message: tasuki-controller may delete a pod only by its UID, and with the pod's own grace period
    reason: Forbidden
{{- end }}
