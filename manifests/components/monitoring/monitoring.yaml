---
# Source: pvecm-operator/templates/monitoring.yaml
apiVersion: v1
kind: ConfigMap
metadata:
  name: pvecm-operator-dashboard
  namespace: pvecm-system
  labels:
    app.kubernetes.io/instance: pvecm-operator
    app.kubernetes.io/managed-by: kustomize
    app.kubernetes.io/name: pvecm-operator
    app.kubernetes.io/version: 0.4.0
    grafana_dashboard: "1"
data:
  pvecm-operator.json: |
    {
     "uid": "pvecm-operator",
     "title": "Proxmox VE clusters (pvecm-operator)",
     "tags": [
      "pvecm"
     ],
     "schemaVersion": 39,
     "version": 1,
     "time": {
      "from": "now-6h",
      "to": "now"
     },
     "refresh": "1m",
     "editable": false,
     "templating": {
      "list": [
       {
        "name": "datasource",
        "type": "datasource",
        "query": "prometheus",
        "label": "Data source"
       }
      ]
     },
     "panels": [
      {
       "id": 14,
       "title": "Not healthy",
       "description": "Clusters whose Healthy condition is False or Unknown.",
       "type": "stat",
       "datasource": {
        "type": "prometheus",
        "uid": "${datasource}"
       },
       "gridPos": {
        "x": 0,
        "y": 0,
        "w": 5,
        "h": 4
       },
       "targets": [
        {
         "refId": "A",
         "datasource": {
          "type": "prometheus",
          "uid": "${datasource}"
         },
         "expr": "sum(pvecm_operator_cluster_condition{condition=\"Healthy\"} < bool 1)",
         "instant": true
        }
       ],
       "fieldConfig": {
        "defaults": {
         "thresholds": {
          "mode": "absolute",
          "steps": [
           {
            "color": "green",
            "value": null
           },
           {
            "color": "red",
            "value": 1
           }
          ]
         }
        },
        "overrides": []
       },
       "options": {
        "reduceOptions": {
         "calcs": [
          "lastNotNull"
         ]
        },
        "colorMode": "background"
       }
      },
      {
       "id": 15,
       "title": "Critical problems",
       "description": "Such as a split brain, lost quorum or the lost configuration of a guest.",
       "type": "stat",
       "datasource": {
        "type": "prometheus",
        "uid": "${datasource}"
       },
       "gridPos": {
        "x": 5,
        "y": 0,
        "w": 5,
        "h": 4
       },
       "targets": [
        {
         "refId": "A",
         "datasource": {
          "type": "prometheus",
          "uid": "${datasource}"
         },
         "expr": "sum(pvecm_operator_cluster_problems{severity=\"Critical\"}) or 0 * count(pvecm_operator_cluster_condition{condition=\"Healthy\"})",
         "instant": true
        }
       ],
       "fieldConfig": {
        "defaults": {
         "thresholds": {
          "mode": "absolute",
          "steps": [
           {
            "color": "green",
            "value": null
           },
           {
            "color": "red",
            "value": 1
           }
          ]
         }
        },
        "overrides": []
       },
       "options": {
        "reduceOptions": {
         "calcs": [
          "lastNotNull"
         ]
        },
        "colorMode": "background"
       }
      },
      {
       "id": 16,
       "title": "Warnings",
       "description": "Something does not work.",
       "type": "stat",
       "datasource": {
        "type": "prometheus",
        "uid": "${datasource}"
       },
       "gridPos": {
        "x": 0,
        "y": 4,
        "w": 5,
        "h": 4
       },
       "targets": [
        {
         "refId": "A",
         "datasource": {
          "type": "prometheus",
          "uid": "${datasource}"
         },
         "expr": "sum(pvecm_operator_cluster_problems{severity=\"Warning\"}) or 0 * count(pvecm_operator_cluster_condition{condition=\"Healthy\"})",
         "instant": true
        }
       ],
       "fieldConfig": {
        "defaults": {
         "thresholds": {
          "mode": "absolute",
          "steps": [
           {
            "color": "green",
            "value": null
           },
           {
            "color": "orange",
            "value": 1
           }
          ]
         }
        },
        "overrides": []
       },
       "options": {
        "reduceOptions": {
         "calcs": [
          "lastNotNull"
         ]
        },
        "colorMode": "background"
       }
      },
      {
       "id": 17,
       "title": "Risks",
       "description": "Everything works, but fewer failures are survived.",
       "type": "stat",
       "datasource": {
        "type": "prometheus",
        "uid": "${datasource}"
       },
       "gridPos": {
        "x": 5,
        "y": 4,
        "w": 5,
        "h": 4
       },
       "targets": [
        {
         "refId": "A",
         "datasource": {
          "type": "prometheus",
          "uid": "${datasource}"
         },
         "expr": "sum(pvecm_operator_cluster_problems{severity=\"Risk\"}) or 0 * count(pvecm_operator_cluster_condition{condition=\"Healthy\"})",
         "instant": true
        }
       ],
       "fieldConfig": {
        "defaults": {
         "thresholds": {
          "mode": "absolute",
          "steps": [
           {
            "color": "green",
            "value": null
           },
           {
            "color": "blue",
            "value": 1
           }
          ]
         }
        },
        "overrides": []
       },
       "options": {
        "reduceOptions": {
         "calcs": [
          "lastNotNull"
         ]
        },
        "colorMode": "background"
       }
      },
      {
       "id": 18,
       "title": "Problems",
       "description": "`kubectl pvecm status` shows the cause and the next step of each.",
       "type": "table",
       "datasource": {
        "type": "prometheus",
        "uid": "${datasource}"
       },
       "gridPos": {
        "x": 10,
        "y": 0,
        "w": 14,
        "h": 8
       },
       "targets": [
        {
         "refId": "A",
         "datasource": {
          "type": "prometheus",
          "uid": "${datasource}"
         },
         "expr": "max by (namespace, name, severity, code, node, link) (pvecm_operator_cluster_problems)",
         "instant": true,
         "format": "table"
        }
       ],
       "transformations": [
        {
         "id": "organize",
         "options": {
          "excludeByName": {
           "Time": true,
           "Value": true
          },
          "indexByName": {
           "namespace": 0,
           "name": 1,
           "severity": 2,
           "code": 3,
           "node": 4,
           "link": 5
          }
         }
        }
       ]
      },
      {
       "id": 1,
       "title": "Ready",
       "description": "Clusters that match their spec. They may still have problems.",
       "type": "stat",
       "datasource": {
        "type": "prometheus",
        "uid": "${datasource}"
       },
       "gridPos": {
        "x": 0,
        "y": 8,
        "w": 5,
        "h": 4
       },
       "targets": [
        {
         "refId": "A",
         "datasource": {
          "type": "prometheus",
          "uid": "${datasource}"
         },
         "expr": "sum(pvecm_operator_cluster_condition{condition=\"Ready\"} == bool 1)"
        }
       ]
      },
      {
       "id": 2,
       "title": "Not ready",
       "description": "Clusters whose Ready condition is False or Unknown.",
       "type": "stat",
       "datasource": {
        "type": "prometheus",
        "uid": "${datasource}"
       },
       "gridPos": {
        "x": 5,
        "y": 8,
        "w": 5,
        "h": 4
       },
       "targets": [
        {
         "refId": "A",
         "datasource": {
          "type": "prometheus",
          "uid": "${datasource}"
         },
         "expr": "sum(pvecm_operator_cluster_condition{condition=\"Ready\"} < bool 1)"
        }
       ],
       "fieldConfig": {
        "defaults": {
         "thresholds": {
          "mode": "absolute",
          "steps": [
           {
            "color": "green",
            "value": null
           },
           {
            "color": "red",
            "value": 1
           }
          ]
         }
        },
        "overrides": []
       },
       "options": {
        "reduceOptions": {
         "calcs": [
          "lastNotNull"
         ]
        },
        "colorMode": "background"
       }
      },
      {
       "id": 3,
       "title": "Not quorate",
       "description": "Clusters without quorum.",
       "type": "stat",
       "datasource": {
        "type": "prometheus",
        "uid": "${datasource}"
       },
       "gridPos": {
        "x": 10,
        "y": 8,
        "w": 5,
        "h": 4
       },
       "targets": [
        {
         "refId": "A",
         "datasource": {
          "type": "prometheus",
          "uid": "${datasource}"
         },
         "expr": "sum(pvecm_operator_cluster_condition{condition=\"Quorate\"} == bool 0)"
        }
       ],
       "fieldConfig": {
        "defaults": {
         "thresholds": {
          "mode": "absolute",
          "steps": [
           {
            "color": "green",
            "value": null
           },
           {
            "color": "red",
            "value": 1
           }
          ]
         }
        },
        "overrides": []
       },
       "options": {
        "reduceOptions": {
         "calcs": [
          "lastNotNull"
         ]
        },
        "colorMode": "background"
       }
      },
      {
       "id": 4,
       "title": "Stalled",
       "description": "Clusters that need an administrator.",
       "type": "stat",
       "datasource": {
        "type": "prometheus",
        "uid": "${datasource}"
       },
       "gridPos": {
        "x": 15,
        "y": 8,
        "w": 5,
        "h": 4
       },
       "targets": [
        {
         "refId": "A",
         "datasource": {
          "type": "prometheus",
          "uid": "${datasource}"
         },
         "expr": "sum(pvecm_operator_cluster_condition{condition=\"Stalled\"} == bool 1)"
        }
       ],
       "fieldConfig": {
        "defaults": {
         "thresholds": {
          "mode": "absolute",
          "steps": [
           {
            "color": "green",
            "value": null
           },
           {
            "color": "red",
            "value": 1
           }
          ]
         }
        },
        "overrides": []
       },
       "options": {
        "reduceOptions": {
         "calcs": [
          "lastNotNull"
         ]
        },
        "colorMode": "background"
       }
      },
      {
       "id": 5,
       "title": "Leaders",
       "description": "Operators that hold the leader lease. This should be 1.",
       "type": "stat",
       "datasource": {
        "type": "prometheus",
        "uid": "${datasource}"
       },
       "gridPos": {
        "x": 20,
        "y": 8,
        "w": 4,
        "h": 4
       },
       "targets": [
        {
         "refId": "A",
         "datasource": {
          "type": "prometheus",
          "uid": "${datasource}"
         },
         "expr": "sum(pvecm_operator_leader)"
        }
       ],
       "fieldConfig": {
        "defaults": {
         "noValue": "0",
         "thresholds": {
          "mode": "absolute",
          "steps": [
           {
            "color": "red",
            "value": null
           },
           {
            "color": "green",
            "value": 1
           },
           {
            "color": "red",
            "value": 2
           }
          ]
         }
        },
        "overrides": []
       },
       "options": {
        "reduceOptions": {
         "calcs": [
          "lastNotNull"
         ]
        },
        "colorMode": "background"
       }
      },
      {
       "id": 6,
       "title": "Clusters by condition",
       "description": "How many clusters have each condition True.",
       "type": "timeseries",
       "datasource": {
        "type": "prometheus",
        "uid": "${datasource}"
       },
       "gridPos": {
        "x": 0,
        "y": 12,
        "w": 24,
        "h": 8
       },
       "targets": [
        {
         "refId": "A",
         "datasource": {
          "type": "prometheus",
          "uid": "${datasource}"
         },
         "expr": "sum by (condition) (pvecm_operator_cluster_condition == bool 1)",
         "legendFormat": "{{condition}}"
        }
       ]
      },
      {
       "id": 7,
       "title": "Reconciles",
       "description": "Cluster reconciles by outcome.",
       "type": "timeseries",
       "datasource": {
        "type": "prometheus",
        "uid": "${datasource}"
       },
       "gridPos": {
        "x": 0,
        "y": 20,
        "w": 12,
        "h": 8
       },
       "targets": [
        {
         "refId": "A",
         "datasource": {
          "type": "prometheus",
          "uid": "${datasource}"
         },
         "expr": "sum by (outcome) (rate(pvecm_operator_reconciles_total[5m]))",
         "legendFormat": "{{outcome}}"
        }
       ]
      },
      {
       "id": 8,
       "title": "Changes",
       "description": "Changes that ended, by outcome.",
       "type": "timeseries",
       "datasource": {
        "type": "prometheus",
        "uid": "${datasource}"
       },
       "gridPos": {
        "x": 12,
        "y": 20,
        "w": 12,
        "h": 8
       },
       "targets": [
        {
         "refId": "A",
         "datasource": {
          "type": "prometheus",
          "uid": "${datasource}"
         },
         "expr": "sum by (outcome) (increase(pvecm_operator_changes_total[1h]))",
         "legendFormat": "{{outcome}}"
        }
       ]
      },
      {
       "id": 9,
       "title": "Nodes that may still fail",
       "description": "Node failures tolerated in the worst case without losing quorum.",
       "type": "timeseries",
       "datasource": {
        "type": "prometheus",
        "uid": "${datasource}"
       },
       "gridPos": {
        "x": 0,
        "y": 28,
        "w": 8,
        "h": 8
       },
       "targets": [
        {
         "refId": "A",
         "datasource": {
          "type": "prometheus",
          "uid": "${datasource}"
         },
         "expr": "min by (namespace, name) (pvecm_operator_cluster_failures_survived)",
         "legendFormat": "{{namespace}}/{{name}}"
        }
       ]
      },
      {
       "id": 10,
       "title": "Nodes missing",
       "description": "Nodes of the cluster or of its spec that are not in the membership.",
       "type": "timeseries",
       "datasource": {
        "type": "prometheus",
        "uid": "${datasource}"
       },
       "gridPos": {
        "x": 8,
        "y": 28,
        "w": 8,
        "h": 8
       },
       "targets": [
        {
         "refId": "A",
         "datasource": {
          "type": "prometheus",
          "uid": "${datasource}"
         },
         "expr": "max by (namespace, name) (pvecm_operator_cluster_nodes - pvecm_operator_cluster_nodes_online)",
         "legendFormat": "{{namespace}}/{{name}}"
        }
       ]
      },
      {
       "id": 11,
       "title": "Link faults",
       "description": "Links from one node to another that are configured and not connected.",
       "type": "timeseries",
       "datasource": {
        "type": "prometheus",
        "uid": "${datasource}"
       },
       "gridPos": {
        "x": 16,
        "y": 28,
        "w": 8,
        "h": 8
       },
       "targets": [
        {
         "refId": "A",
         "datasource": {
          "type": "prometheus",
          "uid": "${datasource}"
         },
         "expr": "max by (namespace, name) (pvecm_operator_cluster_link_faults)",
         "legendFormat": "{{namespace}}/{{name}}"
        }
       ]
      },
      {
       "id": 12,
       "title": "Highest link latency",
       "description": "Round-trip time of corosync's pings. Requires the agents' node_exporter metrics: see operator/docs/metrics.md.",
       "type": "timeseries",
       "datasource": {
        "type": "prometheus",
        "uid": "${datasource}"
       },
       "gridPos": {
        "x": 0,
        "y": 36,
        "w": 12,
        "h": 8
       },
       "targets": [
        {
         "refId": "A",
         "datasource": {
          "type": "prometheus",
          "uid": "${datasource}"
         },
         "expr": "topk(10, max by (host, peer, link) (pvecm_agent_link_round_trip_seconds))",
         "legendFormat": "{{host}} to {{peer}}, link {{link}}"
        }
       ],
       "fieldConfig": {
        "defaults": {
         "unit": "s"
        },
        "overrides": []
       }
      },
      {
       "id": 13,
       "title": "Highest packet loss",
       "description": "Share of corosync's pings that were lost. Requires the agents' node_exporter metrics: see operator/docs/metrics.md.",
       "type": "timeseries",
       "datasource": {
        "type": "prometheus",
        "uid": "${datasource}"
       },
       "gridPos": {
        "x": 12,
        "y": 36,
        "w": 12,
        "h": 8
       },
       "targets": [
        {
         "refId": "A",
         "datasource": {
          "type": "prometheus",
          "uid": "${datasource}"
         },
         "expr": "topk(10, max by (host, peer, link) (1 - rate(pvecm_agent_link_pings_answered_total[5m]) / rate(pvecm_agent_link_pings_total[5m])))",
         "legendFormat": "{{host}} to {{peer}}, link {{link}}"
        }
       ],
       "fieldConfig": {
        "defaults": {
         "unit": "percentunit"
        },
        "overrides": []
       }
      }
     ]
    }
---
# Source: pvecm-operator/templates/monitoring.yaml
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: pvecm-operator
  namespace: pvecm-system
  labels:
    app.kubernetes.io/instance: pvecm-operator
    app.kubernetes.io/managed-by: kustomize
    app.kubernetes.io/name: pvecm-operator
    app.kubernetes.io/version: 0.4.0
spec:
  groups:
  - name: pvecm-operator
    rules:
    - alert: PvecmClusterNotQuorate
      expr: min by (namespace, name) (pvecm_operator_cluster_condition{condition="Quorate"}) == 0
      for: 1m
      labels: {severity: critical}
      annotations:
        summary: 'PveCluster {{ $labels.namespace }}/{{ $labels.name }} has no quorum: /etc/pve is read-only, and HA may fence nodes.'
        runbook: operator/docs/runbooks/PvecmClusterNotQuorate.md
    - alert: PvecmClusterCriticalProblem
      expr: max by (namespace, name, code, node) (pvecm_operator_cluster_problems{severity="Critical"}) > 0
      for: 1m
      labels: {severity: critical}
      annotations:
        summary: 'PveCluster {{ $labels.namespace }}/{{ $labels.name }} has the critical problem {{ $labels.code }}{{ with $labels.node }} on {{ . }}{{ end }}.'
        runbook: operator/docs/runbooks/PvecmClusterCriticalProblem.md
    - alert: PvecmClusterProblem
      expr: max by (namespace, name, code, node) (pvecm_operator_cluster_problems{severity="Warning"}) > 0
      for: 5m
      labels: {severity: warning}
      annotations:
        summary: 'PveCluster {{ $labels.namespace }}/{{ $labels.name }} has the problem {{ $labels.code }}{{ with $labels.node }} on {{ . }}{{ end }}.'
        runbook: operator/docs/runbooks/PvecmClusterProblem.md
    - alert: PvecmClusterNoMargin
      expr: |-
        min by (namespace, name) (pvecm_operator_cluster_failures_survived) < 1
          and max by (namespace, name) (pvecm_operator_cluster_nodes - pvecm_operator_cluster_nodes_online) > 0
      for: 5m
      labels: {severity: warning}
      annotations:
        summary: 'PveCluster {{ $labels.namespace }}/{{ $labels.name }} has a node offline and will lose quorum if another one fails.'
        runbook: operator/docs/runbooks/PvecmClusterNoMargin.md
    - alert: PvecmClusterStalled
      expr: max by (namespace, name) (pvecm_operator_cluster_condition{condition="Stalled"}) == 1
      for: 5m
      labels: {severity: warning}
      annotations:
        summary: 'PveCluster {{ $labels.namespace }}/{{ $labels.name }} is stalled and needs an administrator. See its Stalled condition.'
        runbook: operator/docs/runbooks/PvecmClusterStalled.md
    - alert: PvecmClusterNotReady
      expr: min by (namespace, name) (pvecm_operator_cluster_condition{condition="Ready"}) < 1
      for: 15m
      labels: {severity: warning}
      annotations:
        summary: 'PveCluster {{ $labels.namespace }}/{{ $labels.name }} has not been ready for 15 minutes. See its Ready condition.'
        runbook: operator/docs/runbooks/PvecmClusterNotReady.md
    - alert: PvecmNodeKeysNotShared
      expr: max by (namespace, name, node, message) (pvecm_operator_cluster_keys_not_shared) == 1
      for: 5m
      labels: {severity: warning}
      annotations:
        summary: 'Node {{ $labels.node }} of PveCluster {{ $labels.namespace }}/{{ $labels.name }} has not completed its join: {{ $labels.message }}'
        runbook: operator/docs/runbooks/PvecmNodeKeysNotShared.md
    - alert: PvecmHostTokenExpiring
      expr: max by (namespace, name, host) (pvecm_operator_cluster_token_expiry_timestamp_seconds) - time() < 12 * 3600
      for: 15m
      labels: {severity: warning}
      annotations:
        summary: 'The token of PveHost {{ $labels.namespace }}/{{ $labels.host }} expires within 12 hours or has expired.'
        runbook: operator/docs/runbooks/PvecmHostTokenExpiring.md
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
        runbook: operator/docs/runbooks/PvecmOutsideCopyOld.md
    - alert: PvecmHostWithoutCluster
      expr: max by (namespace, host) (pvecm_operator_host_without_cluster) == 1
      for: 15m
      labels: {severity: warning}
      annotations:
        summary: 'PveHost {{ $labels.namespace }}/{{ $labels.host }} is a member of a cluster whose PveCluster is missing.'
        runbook: operator/docs/runbooks/PvecmHostWithoutCluster.md
    - alert: PvecmOperatorNoLeader
      expr: absent(pvecm_operator_leader == 1)
      for: 5m
      labels: {severity: warning}
      annotations:
        summary: No operator is the leader. The Proxmox VE clusters keep running, but no change is applied and no status is updated.
        runbook: operator/docs/runbooks/PvecmOperatorNoLeader.md
    - alert: PvecmOperatorErrors
      expr: |-
        sum by (namespace) (rate(pvecm_operator_reconciles_total{outcome=~"Error|Panic"}[10m]))
          / sum by (namespace) (rate(pvecm_operator_reconciles_total[10m])) > 0.2
      for: 15m
      labels: {severity: warning}
      annotations:
        summary: '{{ $value | humanizePercentage }} of the operator''s reconciles fail.'
        runbook: operator/docs/runbooks/PvecmOperatorErrors.md
---
# Source: pvecm-operator/templates/monitoring.yaml
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: pvecm-operator
  namespace: pvecm-system
  labels:
    app.kubernetes.io/instance: pvecm-operator
    app.kubernetes.io/managed-by: kustomize
    app.kubernetes.io/name: pvecm-operator
    app.kubernetes.io/version: 0.4.0
spec:
  selector:
    matchLabels:
      app.kubernetes.io/name: pvecm-operator
      app.kubernetes.io/instance: pvecm-operator
  endpoints:
  # Keep the PveCluster's namespace and name as labels, instead of those of the operator's pod.
  - {port: http, path: /metrics, interval: 30s, honorLabels: true}
