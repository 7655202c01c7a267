{{- $root := . -}}
{{- if dig "create" true (.Values.rbac | default dict) }}
{{- if .Values.watchNamespaces }}
{{- range .Values.watchNamespaces }}
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: {{ include "pvecm.fullname" $root }}
  namespace: {{ . }}
  labels:
    {{- include "pvecm.labels" $root | nindent 4 }}
rules:
  {{- include "pvecm.rules" $root | nindent 2 }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: {{ include "pvecm.fullname" $root }}
  namespace: {{ . }}
  labels:
    {{- include "pvecm.labels" $root | nindent 4 }}
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: {{ include "pvecm.fullname" $root }}
subjects:
- kind: ServiceAccount
  name: {{ include "pvecm.serviceAccountName" $root }}
  namespace: {{ $root.Release.Namespace }}
---
{{- end }}
{{- else }}
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: {{ include "pvecm.fullname" . }}
  labels:
    {{- include "pvecm.labels" . | nindent 4 }}
rules:
  {{- include "pvecm.rules" . | nindent 2 }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: {{ include "pvecm.fullname" . }}
  labels:
    {{- include "pvecm.labels" . | nindent 4 }}
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: {{ include "pvecm.fullname" . }}
subjects:
- kind: ServiceAccount
  name: {{ include "pvecm.serviceAccountName" . }}
  namespace: {{ .Release.Namespace }}
---
{{- end }}
# The leader lease in the operator's namespace. RBAC cannot restrict `create` to a name.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: {{ include "pvecm.fullname" . }}-lease
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "pvecm.labels" . | nindent 4 }}
rules:
- apiGroups: [coordination.k8s.io]
  resources: [leases]
  verbs: [create]
- apiGroups: [coordination.k8s.io]
  resources: [leases]
  resourceNames: [pvecm-operator]
  verbs: [get, update]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: {{ include "pvecm.fullname" . }}-lease
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "pvecm.labels" . | nindent 4 }}
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: {{ include "pvecm.fullname" . }}-lease
subjects:
- kind: ServiceAccount
  name: {{ include "pvecm.serviceAccountName" . }}
  namespace: {{ .Release.Namespace }}
{{- end }}
