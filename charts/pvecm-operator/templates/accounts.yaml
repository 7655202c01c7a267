# The operator decides whether a host's account is deleted with its PveHost. RBAC cannot limit it to the
# names of those accounts, or to one field.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: {{ include "pvecm.fullname" . }}-accounts
  labels:
    {{- include "pvecm.labels" . | nindent 4 }}
spec:
  failurePolicy: Fail
  matchConstraints:
    resourceRules:
    - apiGroups: [""]
      apiVersions: ["*"]
      operations: [UPDATE]
      resources: [serviceaccounts]
    - apiGroups: [rbac.authorization.k8s.io]
      apiVersions: ["*"]
      operations: [UPDATE]
      resources: [roles, rolebindings]
  matchConditions:
  {{- include "pvecm.isOperator" . | nindent 2 }}
  validations:
  - expression: >-
      request.name.startsWith('pvecm-host-') &&
      ['rules', 'subjects', 'roleRef', 'secrets', 'imagePullSecrets', 'automountServiceAccountToken']
      .all(field, dyn(object)[?field] == dyn(oldObject)[?field]) &&
      ['labels', 'annotations', 'finalizers']
      .all(field, dyn(object.metadata)[?field] == dyn(oldObject.metadata)[?field]) &&
      dyn(object.metadata).?ownerReferences.orValue([])
      .all(owner, owner.kind == 'PveHost' && 'pvecm-host-' + owner.name == request.name)
    reason: Forbidden
    message: the operator may change only whether a PveHost owns its account
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: {{ include "pvecm.fullname" . }}-accounts
  labels:
    {{- include "pvecm.labels" . | nindent 4 }}
spec:
  policyName: {{ include "pvecm.fullname" . }}-accounts
  validationActions: [Deny]
