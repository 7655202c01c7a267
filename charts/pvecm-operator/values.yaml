# How many operators run. One writes (the holder of the lease), the others keep watching and take over. With more than one
# they are spread over nodes, and a disruption budget lets one at a time be evicted.
replicas: 1

image:
  # Registry and name of the operator's image.
  repository: pvecm-operator
  # Its tag. Empty: the chart's appVersion.
  tag: ""
  # When the kubelet pulls it: Always, IfNotPresent or Never.
  pullPolicy: IfNotPresent
  # Names of Secrets to pull it with, in the release's namespace.
  pullSecrets: []

# Namespaces whose PveClusters are served. Empty: all of them. A second release goes into a namespace of its own: within one
# only one operator leads.
watchNamespaces: []

leaderElection:
  # Seconds after which a silent leader is replaced.
  leaseDurationSeconds: 15
  # Seconds after which a leader that cannot renew stops writing. Less than leaseDurationSeconds.
  renewDeadlineSeconds: 10
  # Seconds between two tries to get or renew the lease. Less than renewDeadlineSeconds.
  retryPeriodSeconds: 2

log:
  # What is logged: error, warn, info, debug, trace, or per module as tracing reads it.
  level: info
  # How lines are written: json or text.
  format: json

tracing:
  # Address of an OpenTelemetry collector that gets a trace of each change by OTLP over HTTP, like
  # http://collector.monitoring:4318. Empty: there are none.
  endpoint: ""

crds:
  # Install the custom resource definitions with the chart.
  enabled: true
  # Leave them, and with them every PveCluster, when the chart is uninstalled.
  keep: true

rbac:
  # Let the cluster's roles view, edit and admin hold for PveClusters, PveHosts and PveChanges too. None of them makes a
  # PveChange or writes a status; only admin approves.
  aggregate: true

networkPolicy:
  # Allow connections to the metrics port alone, and from the operator to name servers, API servers and the collector of
  # traces alone.
  enabled: false
  # Ports on which API servers listen, before and behind the Service `kubernetes`.
  apiServerPorts: [443, 6443]

monitoring:
  serviceMonitor:
    # Have the Prometheus operator scrape the metrics. Needs its definitions in the cluster.
    enabled: false
    # How often.
    interval: 30s
    # Labels by which a Prometheus chooses the monitors it serves.
    labels: {}
  rules:
    # Have the Prometheus operator load the alerts.
    enabled: false
    # Labels by which a Prometheus chooses the rules it serves.
    labels: {}
    # Where this repository can be read, with a slash at the end: it is put before the path of each alert's runbook.
    repositoryUrl: ""
  dashboard:
    # Make a ConfigMap with a dashboard for Grafana's sidecar.
    enabled: false
    # Labels by which the sidecar finds it.
    labels: {grafana_dashboard: "1"}

# Memory and processor of one operator.
resources:
  requests: {cpu: 20m, memory: 32Mi}
  limits: {memory: 256Mi}

securityContext:
  # User ID of the operator. Set it to null where the platform assigns one, as OpenShift does.
  runAsUser: 65532
  # Group ID of the operator. Set it to null where the platform assigns one.
  runAsGroup: 65532

# Further arguments of the operator.
extraArgs: []
# Further labels of its pods.
podLabels: {}
# Annotations of its pods.
podAnnotations: {}
# Their priority class.
priorityClassName: ""
# Labels that their nodes must have.
nodeSelector: {}
# Taints of nodes that they tolerate.
tolerations: []
# Rules by which nodes are chosen.
affinity: {}
