{{/* The name of the operator's objects, and the prefix of all other names. */}}
{{- define "pvecm.fullname" -}}
{{- $name := .Release.Name }}
{{- if and .Values.nameOverride (not (contains .Values.nameOverride $name)) }}
{{- $name = printf "%s-%s" $name .Values.nameOverride | trunc 63 | trimSuffix "-" }}
{{- end }}
{{- .Values.fullnameOverride | default $name }}
{{- end -}}

{{/*
An unnamed existing account is not taken to be `default`, because every pod without an account of its
own would then have the operator's permissions.
*/}}
{{- define "pvecm.serviceAccountName" -}}
{{- $account := .Values.serviceAccount | default dict }}
{{- if and (not (dig "create" true $account)) (not $account.name) }}
{{- fail "serviceAccount.create is false. Set serviceAccount.name to the existing ServiceAccount." }}
{{- end }}
{{- $name := $account.name | default (include "pvecm.fullname" .) }}
{{- if hasPrefix "pvecm-host-" $name }}
{{- fail (printf "the ServiceAccount %s would be restricted like the account of a host. Set serviceAccount.name to a name that does not begin with pvecm-host-." $name) }}
{{- end }}
{{- $name }}
{{- end -}}

{{/* The labels for every object. They cannot replace the chart's own, on which selectors depend. */}}
{{- define "pvecm.commonLabels" -}}
{{- $labels := merge dict (.Values.commonLabels | default dict) ((.Values.global).commonLabels | default dict) }}
{{- with omit $labels "app.kubernetes.io/name" "app.kubernetes.io/instance" "app.kubernetes.io/version" "app.kubernetes.io/managed-by" }}
{{- toYaml . }}
{{- end }}
{{- end -}}

{{- define "pvecm.labels" -}}
app.kubernetes.io/name: pvecm-operator
app.kubernetes.io/instance: {{ .Release.Name }}
app.kubernetes.io/version: {{ .Chart.AppVersion | quote }}
app.kubernetes.io/managed-by: {{ .Release.Service }}
{{- with include "pvecm.commonLabels" . }}
{{ . }}
{{- end }}
{{- end -}}

{{/*
The labels of an object that has a value for further labels. The argument is a list of the root and
that value. They are merged, because Flux and kustomize reject a key that appears twice.
*/}}
{{- define "pvecm.labelsWith" -}}
{{ merge dict (last . | default dict) (include "pvecm.labels" (first .) | fromYaml) | toYaml }}
{{- end -}}

{{- define "pvecm.selector" -}}
app.kubernetes.io/name: pvecm-operator
app.kubernetes.io/instance: {{ .Release.Name }}
{{- end -}}

{{/*
The operator's RBAC rules. It sets finalizers on PveClusters and PveHosts, and the owners of the hosts'
accounts. Admission policies allow no other edit of them. It lacks the verb `approve`, which is for administrators.
*/}}
{{- define "pvecm.rules" -}}
- apiGroups: [pvecm.io]
  resources: [pveclusters, pvehosts]
  verbs: [get, list, watch, patch]
- apiGroups: [pvecm.io]
  resources: [pveclusters/status, pvehosts/status]
  verbs: [get, patch]
- apiGroups: [pvecm.io]
  resources: [pvechanges]
  verbs: [get, list, watch, create, patch, delete]
- apiGroups: [pvecm.io]
  resources: [pvechanges/status]
  verbs: [get, patch]
- apiGroups: [coordination.k8s.io]
  resources: [leases]
  verbs: [get, list, watch]
- apiGroups: [""]
  resources: [serviceaccounts]
  verbs: [patch]
- apiGroups: [rbac.authorization.k8s.io]
  resources: [roles, rolebindings]
  verbs: [patch]
- apiGroups: [events.k8s.io]
  resources: [events]
  verbs: [create, patch]
{{- end -}}
