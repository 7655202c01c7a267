---
# Source: pvecm-operator/templates/monitoring.yaml
apiVersion: v1
kind: ConfigMap
metadata:
  name: pvecm-operator-dashboard
  namespace: pvecm-system
  labels:
    app.kubernetes.io/name: pvecm-operator
    app.kubernetes.io/instance: pvecm-operator
    app.kubernetes.io/version: "0.1.0"
    app.kubernetes.io/managed-by: kustomize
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
       "id": 1,
       "title": "Ready",
       "description": "Clusters that are what their spec says.",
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
         "expr": "sum(pvecm_operator_cluster_condition{condition=\"Ready\"} == bool 1)"
        }
       ]
      },
      {
       "id": 2,
       "title": "Not ready",
       "description": "Clusters that are not, or of which it is not known.",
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
       "description": "Clusters that need a person.",
       "type": "stat",
       "datasource": {
        "type": "prometheus",
        "uid": "${datasource}"
       },
       "gridPos": {
        "x": 15,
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
       "description": "Operators that hold the lease: one.",
       "type": "stat",
       "datasource": {
        "type": "prometheus",
        "uid": "${datasource}"
       },
       "gridPos": {
        "x": 20,
        "y": 0,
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
        "y": 4,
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
       "title": "Passes",
       "description": "Looks of the operator at clusters, by how they ended.",
       "type": "timeseries",
       "datasource": {
        "type": "prometheus",
        "uid": "${datasource}"
       },
       "gridPos": {
        "x": 0,
        "y": 12,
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
        "y": 12,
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
       "description": "The worst first, before quorum is lost.",
       "type": "timeseries",
       "datasource": {
        "type": "prometheus",
        "uid": "${datasource}"
       },
       "gridPos": {
        "x": 0,
        "y": 20,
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
        "y": 20,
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
        "y": 20,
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
       "title": "Slowest ways between hosts",
       "description": "Round trips of corosync's own pings. From the agents' files, where hosts have them served: operator/docs/metrics.md.",
       "type": "timeseries",
       "datasource": {
        "type": "prometheus",
        "uid": "${datasource}"
       },
       "gridPos": {
        "x": 0,
        "y": 28,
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
       "title": "Ways that lose most",
       "description": "Part of corosync's own pings that was not answered. From the agents' files, where hosts have them served: operator/docs/metrics.md.",
       "type": "timeseries",
       "datasource": {
        "type": "prometheus",
        "uid": "${datasource}"
       },
       "gridPos": {
        "x": 12,
        "y": 28,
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
    app.kubernetes.io/name: pvecm-operator
    app.kubernetes.io/instance: pvecm-operator
    app.kubernetes.io/version: "0.1.0"
    app.kubernetes.io/managed-by: kustomize
spec:
  groups:
  - name: pvecm-operator
    rules:
    - alert: PvecmClusterNotQuorate
      expr: min by (namespace, name) (pvecm_operator_cluster_condition{condition="Quorate"}) == 0
      for: 1m
      labels: {severity: critical}
      annotations:
        summary: 'PveCluster {{ $labels.namespace }}/{{ $labels.name }} has no quorum: /etc/pve takes no writes, and HA may fence nodes.'
        runbook_url: operator/docs/runbooks/PvecmClusterNotQuorate.md
    - alert: PvecmClusterNoMargin
      expr: |-
        min by (namespace, name) (pvecm_operator_cluster_failures_survived) < 1
          and max by (namespace, name) (pvecm_operator_cluster_nodes - pvecm_operator_cluster_nodes_online) > 0
      for: 5m
      labels: {severity: warning}
      annotations:
        summary: 'PveCluster {{ $labels.namespace }}/{{ $labels.name }} misses a node and loses quorum with the next one.'
        runbook_url: operator/docs/runbooks/PvecmClusterNoMargin.md
    - alert: PvecmClusterStalled
      expr: max by (namespace, name) (pvecm_operator_cluster_condition{condition="Stalled"}) == 1
      for: 5m
      labels: {severity: warning}
      annotations:
        summary: 'PveCluster {{ $labels.namespace }}/{{ $labels.name }} needs a person before anything more is changed.'
        runbook_url: operator/docs/runbooks/PvecmClusterStalled.md
    - alert: PvecmClusterNotReady
      expr: min by (namespace, name) (pvecm_operator_cluster_condition{condition="Ready"}) < 1
      for: 15m
      labels: {severity: warning}
      annotations:
        summary: 'PveCluster {{ $labels.namespace }}/{{ $labels.name }} has not been what its spec says for a quarter of an hour.'
        runbook_url: operator/docs/runbooks/PvecmClusterNotReady.md
    - alert: PvecmNodeKeysNotShared
      expr: max by (namespace, name, node, message) (pvecm_operator_cluster_keys_not_shared) == 1
      for: 5m
      labels: {severity: warning}
      annotations:
        summary: 'Node {{ $labels.node }} of PveCluster {{ $labels.namespace }}/{{ $labels.name }} has not completed its join: {{ $labels.message }}'
        runbook_url: operator/docs/runbooks/PvecmNodeKeysNotShared.md
    - alert: PvecmOperatorNoLeader
      expr: absent(pvecm_operator_leader == 1)
      for: 5m
      labels: {severity: warning}
      annotations:
        summary: No operator holds the lease. The Proxmox VE clusters run on as they are; nothing is changed or reported.
        runbook_url: operator/docs/runbooks/PvecmOperatorNoLeader.md
    - alert: PvecmOperatorErrors
      expr: |-
        sum by (namespace) (rate(pvecm_operator_reconciles_total{outcome=~"Error|Panic"}[10m]))
          / sum by (namespace) (rate(pvecm_operator_reconciles_total[10m])) > 0.2
      for: 15m
      labels: {severity: warning}
      annotations:
        summary: '{{ $value | humanizePercentage }} of the operator''s passes fail.'
        runbook_url: operator/docs/runbooks/PvecmOperatorErrors.md
---
# Source: pvecm-operator/templates/monitoring.yaml
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: pvecm-operator
  namespace: pvecm-system
  labels:
    app.kubernetes.io/name: pvecm-operator
    app.kubernetes.io/instance: pvecm-operator
    app.kubernetes.io/version: "0.1.0"
    app.kubernetes.io/managed-by: kustomize
spec:
  selector:
    matchLabels:
      app.kubernetes.io/name: pvecm-operator
      app.kubernetes.io/instance: pvecm-operator
  endpoints:
  # Namespace and name are those of the PveCluster, not of the pod that tells of it.
  - {port: http, path: /metrics, interval: 30s, honorLabels: true}
