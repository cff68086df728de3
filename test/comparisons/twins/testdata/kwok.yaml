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
