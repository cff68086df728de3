# Stops a rollback in the middle while it is recorded: the new node cannot be deleted.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata: {name: hold-rollback}
spec:
  matchConstraints:
    resourceRules:
    - {apiGroups: [karpenter.sh], apiVersions: [v1], operations: [DELETE], resources: [nodeclaims]}
  validations:
  - expression: "!oldObject.metadata.name.endsWith('-new')"
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata: {name: hold-rollback}
spec: {policyName: hold-rollback, validationActions: [Deny]}
