apiVersion: karpenter.kwok.sh/v1alpha1
kind: KWOKNodeClass
metadata: {name: booting}
spec: {nodeRegistrationDelay: 3s}
---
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
---
# KWOK ends a terminating pod by name, and on a busy machine twice. That would hit the successor in a StatefulSet. A kubelet names the UID.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata: {name: kwok-ends-only-terminating-pods}
spec:
  matchConstraints:
    resourceRules: [{apiGroups: [""], apiVersions: [v1], operations: [DELETE], resources: [pods]}]
  matchConditions: [{name: kwok, expression: "request.userInfo.username == 'kwok'"}]
  validations: [{expression: has(oldObject.metadata.deletionTimestamp)}]
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata: {name: kwok-ends-only-terminating-pods}
spec: {policyName: kwok-ends-only-terminating-pods, validationActions: [Deny]}
