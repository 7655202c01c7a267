# For the `condition` of a parent chart that has this chart as a dependency. The chart itself
# ignores it.
enabled: true
# Name of the Deployment, and prefix of the other objects' names. Defaults to the release name.
fullnameOverride: ""
# A suffix for the release name in that default. The label `app.kubernetes.io/name` stays, because
# the plugin finds the operator by it.
nameOverride: ""
# Labels for every object and pod, in addition to those in `global.commonLabels`. They do not
# replace the chart's own labels.
commonLabels: {}

# Number of operator pods. Only the leader writes, and the others are on standby. Several replicas
# are spread over nodes, and a PodDisruptionBudget allows one eviction at a time.
replicas: 1

image:
  # Registry and name of the operator's image.
  repository: pvecm-operator
  # Image tag. Defaults to the chart's appVersion.
  tag: ""
  # Image digest, such as sha256:0123.... It pins the image, whatever the tag points to.
  digest: ""
  # Image pull policy: Always, IfNotPresent or Never.
  pullPolicy: IfNotPresent
  # Names of image pull Secrets in the release's namespace.
  pullSecrets: []

# Namespaces to watch for PveClusters. Empty means all. Install a second release in its own
# namespace, because each namespace has only one leader.
watchNamespaces: []

leaderElection:
  # Seconds after which a leader that has not renewed its lease is replaced.
  leaseDurationSeconds: 15
  # Seconds after which a leader that cannot renew stops writing. Less than leaseDurationSeconds.
  renewDeadlineSeconds: 10
  # Seconds between attempts to acquire or renew the lease. Less than renewDeadlineSeconds.
  retryPeriodSeconds: 2

log:
  # Log level: error, warn, info, debug or trace, or a per-module filter in RUST_LOG syntax.
  level: info
  # Log format: json or text.
  format: json

tracing:
  # OpenTelemetry collector that receives a trace of each change (OTLP over HTTP), such as
  # http://collector.monitoring:4318. Empty disables tracing.
  endpoint: ""

crds:
  # Install the CRDs with the chart.
  enabled: true
  # Keep the CRDs, and therefore all PveClusters, when the chart is uninstalled.
  keep: true

serviceAccount:
  # Create the operator's ServiceAccount. An existing one needs the label
  # `app.kubernetes.io/name: pvecm-operator`, by which the plugin finds it.
  create: true
  # Name of the ServiceAccount. Required if `create` is false. Defaults to the Deployment's name.
  name: ""
  # Annotations of the ServiceAccount.
  annotations: {}
  # Extra labels of the ServiceAccount.
  labels: {}
  # Mount the account's token into pods by default. The operator's pods always mount it.
  automountServiceAccountToken: true

rbac:
  # Create the operator's roles and their bindings. The admission policies are created in any case.
  create: true
  # Extend the ClusterRoles view, edit and admin to PveClusters, PveHosts and PveChanges. None of
  # them may create a PveChange or write a status. Only admin may approve.
  aggregate: true

networkPolicy:
  # Allow ingress only to the metrics port, and egress only to the ports of DNS, the API server and
  # the trace collector.
  enabled: false
  # Ports of the API server: that of the Service `kubernetes` and that of its endpoints.
  apiServerPorts: [443, 6443]

monitoring:
  # Leave out the ServiceMonitor and the PrometheusRule while the CRDs of the Prometheus operator are
  # missing, although they are enabled. Otherwise the installation fails then.
  skipWithoutCrds: false
  serviceMonitor:
    # Create a ServiceMonitor. With null, it is created if the CRDs of the Prometheus operator exist.
    enabled: null
    # Scrape interval.
    interval: 30s
    # Labels by which Prometheus selects the ServiceMonitor.
    labels: {}
  rules:
    # Create a PrometheusRule with the alerts. With null, it is created if those CRDs exist.
    enabled: null
    # Labels by which Prometheus selects the PrometheusRule.
    labels: {}
    # URL of this repository, with a trailing slash. It is the prefix of each alert's `runbook_url`.
    # Without it, the alerts have the page's path in `runbook` instead.
    repositoryUrl: ""
  dashboard:
    # Create a ConfigMap with a dashboard for Grafana's sidecar.
    enabled: false
    # Labels by which the sidecar selects the ConfigMap.
    labels: {grafana_dashboard: "1"}

# CPU and memory of each operator pod.
resources:
  requests: {cpu: 20m, memory: 32Mi}
  limits: {memory: 256Mi}

securityContext:
  # User ID of the operator. Set it to null where the platform assigns one, as OpenShift does.
  runAsUser: 65532
  # Group ID of the operator. Set it to null where the platform assigns one.
  runAsGroup: 65532

# Fields of the pods' security context. They replace those that the chart sets.
podSecurityContext: {}

# Extra command-line arguments for the operator.
extraArgs: []
# Extra environment variables for the operator, each with `name` and either `value` or `valueFrom`.
extraEnv: []
# Extra volumes of the pods.
extraVolumes: []
# Mounts of the extra volumes in the operator's container.
extraVolumeMounts: []
# Extra pod labels.
podLabels: {}
# Pod annotations.
podAnnotations: {}
# Priority class of the pods.
priorityClassName: ""
# Node selector of the pods. The image is built only for amd64. Set that key to null for an image of
# your own.
nodeSelector: {kubernetes.io/arch: amd64}
# Tolerations of the pods.
tolerations: []
# Affinity rules of the pods.
affinity: {}
# Topology spread constraints of the pods. They replace the chart's own.
topologySpreadConstraints: []
