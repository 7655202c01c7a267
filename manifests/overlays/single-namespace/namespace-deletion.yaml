---
# Source: pvecm-operator/templates/namespace-deletion.yaml
# The deletion of a watched namespace would take the operator's Role along with the PveHosts, and
# then wait forever for their finalizers. This policy keeps the Role until those are removed.
# Kubernetes repeats the deletion by itself.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: pvecm-operator-namespace-deletion
  labels:
    app.kubernetes.io/name: pvecm-operator
    app.kubernetes.io/instance: pvecm-operator
    app.kubernetes.io/version: "0.4.0"
    app.kubernetes.io/managed-by: kustomize
spec:
  # The policy cannot be evaluated without the CRDs, and there is then nothing to wait for.
  failurePolicy: Ignore
  paramKind:
    apiVersion: pvecm.io/v1alpha1
    kind: PveHost
  matchConstraints:
    resourceRules:
    - apiGroups: [rbac.authorization.k8s.io]
      apiVersions: ["*"]
      operations: [DELETE]
      resources: [roles, rolebindings]
  matchConditions:
  # A request that deletes a whole collection has no name.
  - name: is-for-operator
    expression: oldObject.metadata.name == 'pvecm-operator'
  validations:
  - expression: >-
      namespaceObject.status.phase != 'Terminating' ||
      !('pvecm.io/removal' in dyn(params.metadata).?finalizers.orValue([]))
    reason: Forbidden
    messageExpression: "'the operator needs its permissions until it has released PveHost ' + params.metadata.name"
---
# Source: pvecm-operator/templates/namespace-deletion.yaml
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: pvecm-operator-namespace-deletion
  labels:
    app.kubernetes.io/name: pvecm-operator
    app.kubernetes.io/instance: pvecm-operator
    app.kubernetes.io/version: "0.4.0"
    app.kubernetes.io/managed-by: kustomize
spec:
  policyName: pvecm-operator-namespace-deletion
  validationActions: [Deny]
  paramRef:
    selector: {}
    parameterNotFoundAction: Allow
