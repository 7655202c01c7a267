{{- $election := .Values.leaderElection }}
{{- if not (and (lt (int $election.retryPeriodSeconds) (int $election.renewDeadlineSeconds)) (lt (int $election.renewDeadlineSeconds) (int $election.leaseDurationSeconds))) }}
{{- fail "leaderElection: retryPeriodSeconds must be below renewDeadlineSeconds, and that below leaseDurationSeconds: a leader must stop writing before another one begins. Raise leaseDurationSeconds or lower the others." }}
{{- end }}
{{- if and .Values.image.digest (contains "@" (.Values.image.tag | default "")) }}
{{- fail "image.tag and image.digest both have a digest. Remove it from image.tag." }}
{{- end }}
apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ include "pvecm.fullname" . }}
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "pvecm.labels" . | nindent 4 }}
spec:
  replicas: {{ .Values.replicas }}
  selector:
    matchLabels:
      {{- include "pvecm.selector" . | nindent 6 }}
  template:
    metadata:
      labels:
        {{- include "pvecm.labelsWith" (list . .Values.podLabels) | nindent 8 }}
      {{- with .Values.podAnnotations }}
      annotations:
        {{- toYaml . | nindent 8 }}
      {{- end }}
    spec:
      serviceAccountName: {{ include "pvecm.serviceAccountName" . }}
      {{- /* The operator needs its token, whatever the ServiceAccount's default is. */}}
      automountServiceAccountToken: true
      {{- with .Values.image.pullSecrets }}
      imagePullSecrets:
      {{- range . }}
      - name: {{ . }}
      {{- end }}
      {{- end }}
      {{- with .Values.priorityClassName }}
      priorityClassName: {{ . }}
      {{- end }}
      {{- with .Values.nodeSelector }}
      nodeSelector:
        {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- with .Values.tolerations }}
      tolerations:
        {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- with .Values.affinity }}
      affinity:
        {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- if .Values.topologySpreadConstraints }}
      topologySpreadConstraints:
        {{- toYaml .Values.topologySpreadConstraints | nindent 8 }}
      {{- else if gt (int .Values.replicas) 1 }}
      topologySpreadConstraints:
      - maxSkew: 1
        topologyKey: kubernetes.io/hostname
        whenUnsatisfiable: ScheduleAnyway
        labelSelector:
          matchLabels:
            {{- include "pvecm.selector" . | nindent 12 }}
      {{- end }}
      {{- $security := dict "runAsNonRoot" true "seccompProfile" (dict "type" "RuntimeDefault") }}
      {{- range $key := list "runAsUser" "runAsGroup" }}
      {{- with get ($.Values.securityContext | default dict) $key }}
      {{- $_ := set $security $key (int64 .) }}
      {{- end }}
      {{- end }}
      securityContext:
        {{- mergeOverwrite $security (.Values.podSecurityContext | default dict) | toYaml | nindent 8 }}
      containers:
      - name: operator
        image: "{{ .Values.image.repository }}:{{ .Values.image.tag | default .Chart.AppVersion }}{{ with .Values.image.digest }}@{{ . }}{{ end }}"
        imagePullPolicy: {{ .Values.image.pullPolicy }}
        args:
        - --listen=[::]:8080
        - --log-format={{ .Values.log.format }}
        - --lease-duration={{ $election.leaseDurationSeconds }}
        - --lease-renew-deadline={{ $election.renewDeadlineSeconds }}
        - --lease-retry-period={{ $election.retryPeriodSeconds }}
        {{- with (.Values.tracing).endpoint }}
        - --otlp-endpoint={{ . }}
        {{- end }}
        {{- range .Values.watchNamespaces }}
        - --namespace={{ . }}
        {{- end }}
        {{- range .Values.extraArgs }}
        - {{ . | quote }}
        {{- end }}
        env:
        - name: RUST_LOG
          value: {{ .Values.log.level | quote }}
        - name: POD_NAME
          valueFrom: {fieldRef: {fieldPath: metadata.name}}
        - name: POD_NAMESPACE
          valueFrom: {fieldRef: {fieldPath: metadata.namespace}}
        {{- range .Values.extraEnv }}
        {{- if has .name (list "RUST_LOG" "POD_NAME" "POD_NAMESPACE") }}
        {{- fail (printf "extraEnv: the chart sets %s itself. Remove the entry. The value log.level sets RUST_LOG." .name) }}
        {{- end }}
        - {{ toJson . }}
        {{- end }}
        ports:
        - {name: http, containerPort: 8080}
        livenessProbe:
          httpGet: {path: /live, port: http}
        readinessProbe:
          httpGet: {path: /ready, port: http}
        securityContext:
          allowPrivilegeEscalation: false
          readOnlyRootFilesystem: true
          capabilities: {drop: [ALL]}
        resources:
          {{- toYaml .Values.resources | nindent 10 }}
        {{- with .Values.extraVolumeMounts }}
        volumeMounts:
          {{- toYaml . | nindent 10 }}
        {{- end }}
      {{- with .Values.extraVolumes }}
      volumes:
        {{- toYaml . | nindent 8 }}
      {{- end }}
