groups:
- name: pvecm-operator
  rules:
  - alert: PvecmClusterNotQuorate
    expr: min by (namespace, name) (pvecm_operator_cluster_condition{condition="Quorate"}) == 0
    for: 1m
    labels: {severity: critical}
    annotations:
      summary: 'PveCluster {{ $labels.namespace }}/{{ $labels.name }} has no quorum: /etc/pve is read-only, and HA may fence nodes.'
      runbook_url: operator/docs/runbooks/PvecmClusterNotQuorate.md
  - alert: PvecmClusterCriticalProblem
    expr: max by (namespace, name, code, node) (pvecm_operator_cluster_problems{severity="Critical"}) > 0
    for: 1m
    labels: {severity: critical}
    annotations:
      summary: 'PveCluster {{ $labels.namespace }}/{{ $labels.name }} has the critical problem {{ $labels.code }}{{ with $labels.node }} on {{ . }}{{ end }}.'
      runbook_url: operator/docs/runbooks/PvecmClusterCriticalProblem.md
  - alert: PvecmClusterProblem
    expr: max by (namespace, name, code, node) (pvecm_operator_cluster_problems{severity="Warning"}) > 0
    for: 5m
    labels: {severity: warning}
    annotations:
      summary: 'PveCluster {{ $labels.namespace }}/{{ $labels.name }} has the problem {{ $labels.code }}{{ with $labels.node }} on {{ . }}{{ end }}.'
      runbook_url: operator/docs/runbooks/PvecmClusterProblem.md
  - alert: PvecmClusterNoMargin
    expr: |-
      min by (namespace, name) (pvecm_operator_cluster_failures_survived) < 1
        and max by (namespace, name) (pvecm_operator_cluster_nodes - pvecm_operator_cluster_nodes_online) > 0
    for: 5m
    labels: {severity: warning}
    annotations:
      summary: 'PveCluster {{ $labels.namespace }}/{{ $labels.name }} has a node offline and will lose quorum if another one fails.'
      runbook_url: operator/docs/runbooks/PvecmClusterNoMargin.md
  - alert: PvecmClusterStalled
    expr: max by (namespace, name) (pvecm_operator_cluster_condition{condition="Stalled"}) == 1
    for: 5m
    labels: {severity: warning}
    annotations:
      summary: 'PveCluster {{ $labels.namespace }}/{{ $labels.name }} is stalled and needs an administrator. See its Stalled condition.'
      runbook_url: operator/docs/runbooks/PvecmClusterStalled.md
  - alert: PvecmClusterNotReady
    expr: min by (namespace, name) (pvecm_operator_cluster_condition{condition="Ready"}) < 1
    for: 15m
    labels: {severity: warning}
    annotations:
      summary: 'PveCluster {{ $labels.namespace }}/{{ $labels.name }} has not been ready for 15 minutes. See its Ready condition.'
      runbook_url: operator/docs/runbooks/PvecmClusterNotReady.md
  - alert: PvecmNodeKeysNotShared
    expr: max by (namespace, name, node, message) (pvecm_operator_cluster_keys_not_shared) == 1
    for: 5m
    labels: {severity: warning}
    annotations:
      summary: 'Node {{ $labels.node }} of PveCluster {{ $labels.namespace }}/{{ $labels.name }} has not completed its join: {{ $labels.message }}'
      runbook_url: operator/docs/runbooks/PvecmNodeKeysNotShared.md
  - alert: PvecmHostTokenExpiring
    expr: max by (namespace, name, host) (pvecm_operator_cluster_token_expiry_timestamp_seconds) - time() < 12 * 3600
    for: 15m
    labels: {severity: warning}
    annotations:
      summary: 'The token of PveHost {{ $labels.namespace }}/{{ $labels.host }} expires within 12 hours or has expired.'
      runbook_url: operator/docs/runbooks/PvecmHostTokenExpiring.md
  - alert: PvecmOutsideCopyOld
    # A cluster that does not change gets no new copy, but its copy is checked and rehearsed every day.
    expr: |-
      time() - max by (namespace, name) (
        pvecm_operator_cluster_copy_rehearsed_timestamp_seconds or pvecm_operator_cluster_copy_written_timestamp_seconds
      ) > 2 * 86400
    for: 1h
    labels: {severity: warning}
    annotations:
      summary: 'The outside copy of PveCluster {{ $labels.namespace }}/{{ $labels.name }} has not passed a rehearsal for two days.'
      runbook_url: operator/docs/runbooks/PvecmOutsideCopyOld.md
  - alert: PvecmHostWithoutCluster
    expr: max by (namespace, host) (pvecm_operator_host_without_cluster) == 1
    for: 15m
    labels: {severity: warning}
    annotations:
      summary: 'PveHost {{ $labels.namespace }}/{{ $labels.host }} is a member of a cluster whose PveCluster is missing.'
      runbook_url: operator/docs/runbooks/PvecmHostWithoutCluster.md
  - alert: PvecmOperatorNoLeader
    expr: absent(pvecm_operator_leader == 1)
    for: 5m
    labels: {severity: warning}
    annotations:
      summary: No operator is the leader. The Proxmox VE clusters keep running, but no change is applied and no status is updated.
      runbook_url: operator/docs/runbooks/PvecmOperatorNoLeader.md
  - alert: PvecmOperatorErrors
    expr: |-
      sum by (namespace) (rate(pvecm_operator_reconciles_total{outcome=~"Error|Panic"}[10m]))
        / sum by (namespace) (rate(pvecm_operator_reconciles_total[10m])) > 0.2
    for: 15m
    labels: {severity: warning}
    annotations:
      summary: '{{ $value | humanizePercentage }} of the operator''s reconciles fail.'
      runbook_url: operator/docs/runbooks/PvecmOperatorErrors.md
