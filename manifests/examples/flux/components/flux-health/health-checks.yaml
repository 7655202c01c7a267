apiVersion: kustomize.toolkit.fluxcd.io/v1
kind: Kustomization
metadata:
  name: any
spec:
  # Flux first waits until the operator has observed the spec. It then reports InProgress unless one
  # of these expressions is true.
  healthCheckExprs:
  - apiVersion: pvecm.io/v1alpha1
    kind: PveCluster
    # A node in maintenance may be down. Its warnings are planned, and so is the stall that they cause.
    failed: >-
      status.conditions.exists(c, c.type == 'Quorate' && c.reason == 'SplitBrain') ||
      (has(status.maintenance) && status.maintenance.state in ['Granted', 'Returning'] &&
      status.conditions.exists(c, c.type == 'Quorate' && c.status == 'True')
      ? status.conditions.exists(c, c.type == 'Stalled' && c.reason == 'InvalidSpec') ||
      has(status.problems) && status.problems.exists(p, p.severity != 'Risk' &&
      !(p.severity == 'Warning' && p.code != 'MaintenanceTooLong' &&
      (has(p.node) && p.node == status.maintenance.node || has(p.peer) && p.peer == status.maintenance.node)))
      : status.conditions.exists(c, c.type == 'Stalled' && c.status == 'True' || c.type == 'Healthy' && c.status == 'False'))
    current: >-
      status.conditions.exists(c, c.type == 'Ready' && c.status == 'True') &&
      status.conditions.all(c, c.type != 'Healthy' || c.status == 'True')
