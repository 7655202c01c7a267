local status = obj.status or {}
local conditions = {}
for _, condition in ipairs(status.conditions or {}) do
  conditions[condition.type] = condition
end
local function is(type)
  return conditions[type] ~= nil and conditions[type].status == "True"
end
local function health(state, type)
  return {status = state, message = conditions[type].message}
end

-- The conditions describe only the generation that the operator has observed.
if status.observedGeneration ~= obj.metadata.generation then
  return {status = "Progressing", message = "the operator has not observed this spec yet"}
end
if is("Stalled") then
  return health("Degraded", "Stalled")
end
if is("Paused") then
  return health("Suspended", "Paused")
end
if is("Reconciling") then
  -- The change is waiting for an administrator, not for the cluster.
  if conditions.Reconciling.reason == "WaitingForApproval" then
    return health("Suspended", "Reconciling")
  end
  return health("Progressing", "Reconciling")
end
if is("Ready") then
  return health("Healthy", "Ready")
end
return health("Degraded", "Ready")
