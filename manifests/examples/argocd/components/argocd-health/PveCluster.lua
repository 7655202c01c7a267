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
