{{- $hasCrds := .Capabilities.APIVersions.Has "monitoring.coreos.com/v1" }}
{{- $skips := and (.Values.monitoring).skipWithoutCrds (not $hasCrds) }}
{{- with (.Values.monitoring).serviceMonitor }}
{{- if and (ternary .enabled $hasCrds (kindIs "bool" .enabled)) (not $skips) }}
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: {{ include "pvecm.fullname" $ }}
  namespace: {{ $.Release.Namespace }}
  labels:
    {{- include "pvecm.labelsWith" (list $ .labels) | nindent 4 }}
spec:
  selector:
    matchLabels:
      {{- include "pvecm.selector" $ | nindent 6 }}
  endpoints:
  # Keep the PveCluster's namespace and name as labels, instead of those of the operator's pod.
  - {port: http, path: /metrics, interval: {{ .interval }}, honorLabels: true}
{{- end }}
{{- end }}
{{- with (.Values.monitoring).rules }}
{{- if and (ternary .enabled $hasCrds (kindIs "bool" .enabled)) (not $skips) }}
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: {{ include "pvecm.fullname" $ }}
  namespace: {{ $.Release.Namespace }}
  labels:
    {{- include "pvecm.labelsWith" (list $ .labels) | nindent 4 }}
spec:
  {{- $runbook := ternary "runbook: " (print "runbook_url: " .repositoryUrl) (empty .repositoryUrl) }}
  {{- $.Files.Get "files/alerts.yaml" | replace "runbook_url: " $runbook | nindent 2 }}
{{- end }}
{{- end }}
{{- with (.Values.monitoring).dashboard }}
{{- if .enabled }}
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ include "pvecm.fullname" $ }}-dashboard
  namespace: {{ $.Release.Namespace }}
  labels:
    {{- include "pvecm.labelsWith" (list $ .labels) | nindent 4 }}
data:
  pvecm-operator.json: |
    {{- $.Files.Get "files/dashboard.json" | nindent 4 }}
{{- end }}
{{- end }}
