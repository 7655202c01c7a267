# The role for `kubectl pvecm host enrol`. Bind it in the namespace of the hosts. Kubernetes lets a user
# grant only what that user has, so this includes the permissions of an agent. Whoever has it can act
# as any host of that namespace.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: {{ include "pvecm.fullname" . }}-enroller
  labels:
    {{- include "pvecm.labels" . | nindent 4 }}
rules:
- apiGroups: [pvecm.io]
  resources: [pvehosts]
  verbs: [get, list, watch, create, patch]
- apiGroups: [pvecm.io]
  resources: [pvehosts/status]
  verbs: [get, patch]
- apiGroups: [pvecm.io]
  resources: [pveclusters, pvechanges]
  verbs: [get, list, watch]
- apiGroups: [coordination.k8s.io]
  resources: [leases]
  verbs: [get, create, patch]
- apiGroups: [""]
  resources: [serviceaccounts, secrets]
  verbs: [create, patch, delete]
- apiGroups: [""]
  resources: [serviceaccounts/token]
  verbs: [create]
- apiGroups: [""]
  resources: [configmaps]
  resourceNames: [kube-root-ca.crt]
  verbs: [get]
- apiGroups: [rbac.authorization.k8s.io]
  resources: [roles, rolebindings]
  verbs: [get, create, patch]
