# Grants the permissions of the base's ClusterRole in one namespace.
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: pvecm-operator
  namespace: pve
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: pvecm-operator
subjects:
- kind: ServiceAccount
  name: pvecm-operator
  namespace: pvecm-system
