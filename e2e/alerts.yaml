# Tests for `promtool test rules`: each alert of the chart, with cases that fire and that do not.
rule_files: [alerts.yaml]
evaluation_interval: 1m
tests:
- name: one cluster loses quorum after five minutes, and the quorum of another is unknown
  interval: 1m
  input_series:
  - {series: 'pvecm_operator_cluster_condition{instance="a", namespace="pve", name="prod", condition="Quorate"}', values: '1x4 0x26'}
  - {series: 'pvecm_operator_cluster_condition{instance="a", namespace="pve", name="lab", condition="Quorate"}', values: '-1x30'}
  alert_rule_test:
  - eval_time: 5m
    alertname: PvecmClusterNotQuorate
    exp_alerts: []
  - eval_time: 7m
    alertname: PvecmClusterNotQuorate
    exp_alerts:
    - exp_labels: {severity: critical, namespace: pve, name: prod}
      exp_annotations:
        summary: 'PveCluster pve/prod has no quorum: /etc/pve is read-only, and HA may fence nodes.'
        runbook_url: operator/docs/runbooks/PvecmClusterNotQuorate.md

- name: a cluster has a split brain, a lasting warning, a short warning and a risk
  interval: 1m
  input_series:
  - {series: 'pvecm_operator_cluster_problems{namespace="pve", name="prod", code="SplitBrain", severity="Critical"}', values: '1x30'}
  - {series: 'pvecm_operator_cluster_problems{namespace="pve", name="prod", code="SshStopped", severity="Warning", node="n2"}', values: '1x30'}
  - {series: 'pvecm_operator_cluster_problems{namespace="pve", name="prod", code="NodeOffline", severity="Warning", node="n3"}', values: '1x2 stale'}
  - {series: 'pvecm_operator_cluster_problems{namespace="pve", name="prod", code="SingleLink", severity="Risk"}', values: '1x30'}
  alert_rule_test:
  - eval_time: 0m
    alertname: PvecmClusterCriticalProblem
    exp_alerts: []
  - eval_time: 1m
    alertname: PvecmClusterCriticalProblem
    exp_alerts:
    - exp_labels: {severity: critical, namespace: pve, name: prod, code: SplitBrain}
      exp_annotations:
        summary: PveCluster pve/prod has the critical problem SplitBrain.
        runbook_url: operator/docs/runbooks/PvecmClusterCriticalProblem.md
  - eval_time: 4m
    alertname: PvecmClusterProblem
    exp_alerts: []
  - eval_time: 6m
    alertname: PvecmClusterProblem
    exp_alerts:
    - exp_labels: {severity: warning, namespace: pve, name: prod, code: SshStopped, node: n2}
      exp_annotations:
        summary: PveCluster pve/prod has the problem SshStopped on n2.
        runbook_url: operator/docs/runbooks/PvecmClusterProblem.md

- name: one of three nodes is missing, and a two-node cluster tolerates no failure
  interval: 1m
  input_series:
  - {series: 'pvecm_operator_cluster_failures_survived{instance="a", namespace="pve", name="prod"}', values: '1x4 0x26'}
  - {series: 'pvecm_operator_cluster_nodes{instance="a", namespace="pve", name="prod"}', values: '3x30'}
  - {series: 'pvecm_operator_cluster_nodes_online{instance="a", namespace="pve", name="prod"}', values: '3x4 2x26'}
  - {series: 'pvecm_operator_cluster_failures_survived{instance="a", namespace="pve", name="pair"}', values: '0x30'}
  - {series: 'pvecm_operator_cluster_nodes{instance="a", namespace="pve", name="pair"}', values: '2x30'}
  - {series: 'pvecm_operator_cluster_nodes_online{instance="a", namespace="pve", name="pair"}', values: '2x30'}
  alert_rule_test:
  - eval_time: 9m
    alertname: PvecmClusterNoMargin
    exp_alerts: []
  - eval_time: 11m
    alertname: PvecmClusterNoMargin
    exp_alerts:
    - exp_labels: {severity: warning, namespace: pve, name: prod}
      exp_annotations:
        summary: 'PveCluster pve/prod has a node offline and will lose quorum if another one fails.'
        runbook_url: operator/docs/runbooks/PvecmClusterNoMargin.md

- name: a cluster stays stalled across a change of the leader
  interval: 1m
  input_series:
  - {series: 'pvecm_operator_cluster_condition{instance="a", namespace="pve", name="prod", condition="Stalled"}', values: '1x3 stale'}
  - {series: 'pvecm_operator_cluster_condition{instance="b", namespace="pve", name="prod", condition="Stalled"}', values: '_x3 1x26'}
  alert_rule_test:
  - eval_time: 4m
    alertname: PvecmClusterStalled
    exp_alerts: []
  - eval_time: 6m
    alertname: PvecmClusterStalled
    exp_alerts:
    - exp_labels: {severity: warning, namespace: pve, name: prod}
      exp_annotations:
        summary: 'PveCluster pve/prod is stalled and needs an administrator. See its Stalled condition.'
        runbook_url: operator/docs/runbooks/PvecmClusterStalled.md

- name: three clusters are not ready, ready and unknown
  interval: 1m
  input_series:
  - {series: 'pvecm_operator_cluster_condition{instance="a", namespace="pve", name="prod", condition="Ready"}', values: '0x30'}
  - {series: 'pvecm_operator_cluster_condition{instance="a", namespace="pve", name="lab", condition="Ready"}', values: '-1x30'}
  - {series: 'pvecm_operator_cluster_condition{instance="a", namespace="pve", name="well", condition="Ready"}', values: '1x30'}
  alert_rule_test:
  - eval_time: 14m
    alertname: PvecmClusterNotReady
    exp_alerts: []
  - eval_time: 16m
    alertname: PvecmClusterNotReady
    exp_alerts:
    - exp_labels: {severity: warning, namespace: pve, name: prod}
      exp_annotations:
        summary: 'PveCluster pve/prod has not been ready for 15 minutes. See its Ready condition.'
        runbook_url: operator/docs/runbooks/PvecmClusterNotReady.md
    - exp_labels: {severity: warning, namespace: pve, name: lab}
      exp_annotations:
        summary: 'PveCluster pve/lab has not been ready for 15 minutes. See its Ready condition.'
        runbook_url: operator/docs/runbooks/PvecmClusterNotReady.md

- name: one new member never gets its certificate, and another one does after two minutes
  interval: 1m
  input_series:
  - {series: 'pvecm_operator_cluster_keys_not_shared{instance="a", namespace="pve", name="prod", node="n3", message="CA expires"}', values: '1x30'}
  - {series: 'pvecm_operator_cluster_keys_not_shared{instance="a", namespace="pve", name="prod", node="n4", message="not yet"}', values: '1x2 stale'}
  - {series: 'pvecm_operator_cluster_keys_not_shared{instance="a", namespace="pve", name="prod", node="n4"}', values: '_x3 0x27'}
  alert_rule_test:
  - eval_time: 4m
    alertname: PvecmNodeKeysNotShared
    exp_alerts: []
  - eval_time: 6m
    alertname: PvecmNodeKeysNotShared
    exp_alerts:
    - exp_labels: {severity: warning, namespace: pve, name: prod, node: n3, message: CA expires}
      exp_annotations:
        summary: 'Node n3 of PveCluster pve/prod has not completed its join: CA expires'
        runbook_url: operator/docs/runbooks/PvecmNodeKeysNotShared.md

- name: the operator runs but is not the leader
  interval: 1m
  input_series:
  - {series: 'pvecm_operator_leader{namespace="pvecm-system", instance="a"}', values: '1x5 0x20'}
  alert_rule_test:
  - eval_time: 9m
    alertname: PvecmOperatorNoLeader
    exp_alerts: []
  - eval_time: 15m
    alertname: PvecmOperatorNoLeader
    exp_alerts:
    - exp_labels: {severity: warning}
      exp_annotations:
        summary: No operator is the leader. The Proxmox VE clusters keep running, but no change is applied and no status is updated.
        runbook_url: operator/docs/runbooks/PvecmOperatorNoLeader.md

- name: there is no operator at all
  interval: 1m
  input_series: []
  alert_rule_test:
  - eval_time: 6m
    alertname: PvecmOperatorNoLeader
    exp_alerts:
    - exp_labels: {severity: warning}
      exp_annotations:
        summary: No operator is the leader. The Proxmox VE clusters keep running, but no change is applied and no status is updated.
        runbook_url: operator/docs/runbooks/PvecmOperatorNoLeader.md

- name: a quarter of the reconciles fail
  interval: 1m
  input_series:
  - {series: 'pvecm_operator_reconciles_total{namespace="pvecm-system", instance="a", outcome="Idle"}', values: '0+30x40'}
  - {series: 'pvecm_operator_reconciles_total{namespace="pvecm-system", instance="a", outcome="Error"}', values: '0+10x40'}
  alert_rule_test:
  - eval_time: 10m
    alertname: PvecmOperatorErrors
    exp_alerts: []
  - eval_time: 30m
    alertname: PvecmOperatorErrors
    exp_alerts:
    - exp_labels: {severity: warning, namespace: pvecm-system}
      exp_annotations:
        summary: 25% of the operator's reconciles fail.
        runbook_url: operator/docs/runbooks/PvecmOperatorErrors.md

- name: one reconcile in twenty fails
  interval: 1m
  input_series:
  - {series: 'pvecm_operator_reconciles_total{namespace="pvecm-system", instance="a", outcome="Idle"}', values: '0+19x40'}
  - {series: 'pvecm_operator_reconciles_total{namespace="pvecm-system", instance="a", outcome="Panic"}', values: '0+1x40'}
  alert_rule_test:
  - eval_time: 30m
    alertname: PvecmOperatorErrors
    exp_alerts: []

- name: tokens last 24 hours, and one of two hosts does not renew its token
  interval: 1m
  input_series:
  - {series: 'pvecm_operator_cluster_token_expiry_timestamp_seconds{namespace="pve", name="prod", host="n1"}', values: '86400+60x800'}
  - {series: 'pvecm_operator_cluster_token_expiry_timestamp_seconds{namespace="pve", name="prod", host="n2"}', values: '86400x800'}
  alert_rule_test:
  - eval_time: 12h
    alertname: PvecmHostTokenExpiring
    exp_alerts: []
  - eval_time: 13h
    alertname: PvecmHostTokenExpiring
    exp_alerts:
    - exp_labels: {severity: warning, namespace: pve, name: prod, host: n2}
      exp_annotations:
        summary: The token of PveHost pve/n2 expires within 12 hours or has expired.
        runbook_url: operator/docs/runbooks/PvecmHostTokenExpiring.md

- name: an unchanged copy is rehearsed every day, another no longer, and a third never
  interval: 4m
  input_series:
  - {series: 'pvecm_operator_cluster_copy_written_timestamp_seconds{namespace="pve", name="fine"}', values: '0x900'}
  - {series: 'pvecm_operator_cluster_copy_rehearsed_timestamp_seconds{namespace="pve", name="fine"}', values: '0+3600x900'}
  - {series: 'pvecm_operator_cluster_copy_written_timestamp_seconds{namespace="pve", name="old"}', values: '0+3600x900'}
  - {series: 'pvecm_operator_cluster_copy_rehearsed_timestamp_seconds{namespace="pve", name="old"}', values: '0x900'}
  - {series: 'pvecm_operator_cluster_copy_written_timestamp_seconds{namespace="pve", name="never"}', values: '0x900'}
  alert_rule_test:
  - eval_time: 47h
    alertname: PvecmOutsideCopyOld
    exp_alerts: []
  - eval_time: 51h
    alertname: PvecmOutsideCopyOld
    exp_alerts:
    - exp_labels: {severity: warning, namespace: pve, name: old}
      exp_annotations:
        summary: The outside copy of PveCluster pve/old has not passed a rehearsal for two days.
        runbook_url: operator/docs/runbooks/PvecmOutsideCopyOld.md
    - exp_labels: {severity: warning, namespace: pve, name: never}
      exp_annotations:
        summary: The outside copy of PveCluster pve/never has not passed a rehearsal for two days.
        runbook_url: operator/docs/runbooks/PvecmOutsideCopyOld.md

- name: the PveCluster of a host is missing
  interval: 1m
  input_series:
  - {series: 'pvecm_operator_host_without_cluster{namespace="pve", host="n1"}', values: '1x30'}
  alert_rule_test:
  - eval_time: 10m
    alertname: PvecmHostWithoutCluster
    exp_alerts: []
  - eval_time: 16m
    alertname: PvecmHostWithoutCluster
    exp_alerts:
    - exp_labels: {severity: warning, namespace: pve, host: n1}
      exp_annotations:
        summary: PveHost pve/n1 is a member of a cluster whose PveCluster is missing.
        runbook_url: operator/docs/runbooks/PvecmHostWithoutCluster.md
