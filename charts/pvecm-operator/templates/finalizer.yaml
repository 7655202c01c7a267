# The operator has `patch` on pveclusters for its finalizer. This policy keeps it from changing a spec.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: {{ .Release.Name }}-finalizer
  labels:
    {{- include "pvecm.labels" . | nindent 4 }}
spec:
  failurePolicy: Fail
  matchConstraints:
    resourceRules:
    - apiGroups: [pvecm.io]
      apiVersions: ["*"]
      operations: [CREATE, UPDATE]
      resources: [pveclusters]
  matchConditions:
  {{- include "pvecm.isOperator" . | nindent 2 }}
  validations:
  - expression: oldObject != null && object.spec == oldObject.spec
    reason: Forbidden
    message: the operator writes no spec of a PveCluster
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: {{ .Release.Name }}-finalizer
  labels:
    {{- include "pvecm.labels" . | nindent 4 }}
spec:
  policyName: {{ .Release.Name }}-finalizer
  validationActions: [Deny]
