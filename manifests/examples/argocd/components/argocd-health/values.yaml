# Values for the Helm chart argo-cd. Generated from the scripts: cargo xtask crds.
configs:
  cm:
    resource.customizations.health.pvecm.io_PveChange: |
      local status = obj.status or {}
      if status.outcome == "Succeeded" or status.outcome == "Superseded" then
        return {status = "Healthy", message = status.message}
      end
      if status.outcome ~= nil then
        return {status = "Degraded", message = status.message}
      end
      for _, condition in ipairs(status.conditions or {}) do
        if condition.type == "Waiting" then
          return {status = "Suspended", message = condition.message}
        end
      end
      if (status.releasedStage or 0) == 0 then
        return {status = "Suspended", message = "not started"}
      end
      return {status = "Progressing", message = "stage " .. status.stage}
    resource.customizations.health.pvecm.io_PveCluster: |
      local status = obj.status or {}
      local conditions = {}
      for _, condition in ipairs(status.conditions or {}) do
        conditions[condition.type] = condition
      end
      local function is(type)
        return conditions[type] ~= nil and conditions[type].status == "True"
      end
      local function reason(type)
        return (conditions[type] or {}).reason
      end
      local function health(state, type)
        return {status = state, message = conditions[type].message}
      end

      -- The conditions describe only the generation that the operator has observed.
      if status.observedGeneration ~= obj.metadata.generation then
        return {status = "Progressing", message = "the operator has not observed this spec yet"}
      end
      if reason("Quorate") == "SplitBrain" then
        return health("Degraded", "Quorate")
      end

      -- A node in maintenance may be down, so its warnings are planned. Risks never count.
      local maintenance = status.maintenance or {}
      local mayBeDown = maintenance.state == "Granted" or maintenance.state == "Returning"
      for _, problem in ipairs(status.problems or {}) do
        local isPlanned = mayBeDown and problem.severity == "Warning" and problem.code ~= "MaintenanceTooLong"
          and (problem.node == maintenance.node or problem.peer == maintenance.node)
        if problem.severity ~= "Risk" and not isPlanned then
          return {status = "Degraded", message = problem.headline .. " (" .. problem.code .. ")"}
        end
      end
      -- That node's absence also stalls the cluster.
      if mayBeDown and is("Quorate") and reason("Stalled") ~= "InvalidSpec" then
        return {status = "Suspended", message = maintenance.node .. " is in maintenance"}
      end

      -- Argo CD applies a commit's PveCluster before its PveHosts, and the host is enrolled later still.
      -- A member without an agent is a problem, above.
      if reason("Stalled") == "HostMissing" or reason("Stalled") == "HostNotEnrolled" then
        return health("Progressing", "Stalled")
      end
      if is("Stalled") then
        return health("Degraded", "Stalled")
      end
      if is("Paused") then
        return health("Suspended", "Paused")
      end
      -- With these reasons, the next change waits for an administrator and not for the cluster.
      local holds = {WaitingForApproval = true, Paused = true, NodeInMaintenance = true, DriftReported = true}
      if holds[reason("Ready")] then
        return health("Suspended", "Ready")
      end
      if is("Reconciling") then
        return health("Progressing", "Reconciling")
      end
      if not is("Ready") then
        return health("Degraded", "Ready")
      end
      -- The health checks have no result yet. The first releases have no such condition.
      if conditions.Healthy ~= nil and not is("Healthy") then
        return health("Progressing", "Healthy")
      end
      return health("Healthy", "Ready")
    resource.customizations.health.pvecm.io_PveHost: |
      local conditions = {}
      for _, condition in ipairs((obj.status or {}).conditions or {}) do
        conditions[condition.type] = condition
      end
      -- A host that an administrator declared absent is expected to be offline.
      local absence = (obj.spec or {}).absence
      if absence ~= nil then
        return {status = "Suspended", message = absence.kind .. ": " .. absence.because}
      end
      local connected, ready = conditions.Connected, conditions.Ready
      -- A new agent may write its status before the operator has seen its first heartbeat.
      if connected == nil or connected.reason == "NeverSeen" or ready == nil then
        return {status = "Progressing", message = "the agent has not reported yet; enrol the host"}
      end
      if connected.status ~= "True" then
        return {status = "Degraded", message = connected.message}
      end
      if ready.status ~= "True" then
        -- A stage may restart pmxcfs or corosync. A host that joins has no quorum until it has met the others.
        local isInStage = (conditions.Applied or {}).reason == "ChangeInProgress"
        return {status = isInStage and "Progressing" or "Degraded", message = ready.message}
      end
      return {status = "Healthy", message = ready.message}
