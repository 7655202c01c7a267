{{- if (.Values.rbac | default (dict "aggregate" true)).aggregate }}
# What the cluster's own roles may do with the three kinds. PveChanges are made by the operator alone, statuses are written by
# it and by the agents: no role here has `create` on the one or any verb on the other.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: {{ .Release.Name }}-view
  labels:
    {{- include "pvecm.labels" . | nindent 4 }}
    rbac.authorization.k8s.io/aggregate-to-view: "true"
    rbac.authorization.k8s.io/aggregate-to-edit: "true"
    rbac.authorization.k8s.io/aggregate-to-admin: "true"
rules:
- apiGroups: [pvecm.io]
  resources: [pveclusters, pvehosts, pvechanges]
  verbs: [get, list, watch]
# The plugin reads the leader Lease to check that an operator is running.
- apiGroups: [coordination.k8s.io]
  resources: [leases]
  resourceNames: [pvecm-operator]
  verbs: [list]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: {{ .Release.Name }}-edit
  labels:
    {{- include "pvecm.labels" . | nindent 4 }}
    rbac.authorization.k8s.io/aggregate-to-edit: "true"
    rbac.authorization.k8s.io/aggregate-to-admin: "true"
rules:
- apiGroups: [pvecm.io]
  resources: [pveclusters, pvehosts]
  verbs: [create, update, patch, delete, deletecollection]
---
# Approval is more than editing: a plan that waits for it interrupts something.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: {{ .Release.Name }}-admin
  labels:
    {{- include "pvecm.labels" . | nindent 4 }}
    rbac.authorization.k8s.io/aggregate-to-admin: "true"
rules:
- apiGroups: [pvecm.io]
  resources: [pvechanges]
  verbs: [patch, delete, approve]
{{- end }}
