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
