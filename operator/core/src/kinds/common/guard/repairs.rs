//! What the guards of the repairs share. Each repair allows exactly one form of plan, in place of
//! the guards that it waives.

use super::input::{GuardInput, ParsedConfig, Step};
use crate::change::{Action, RepairAction, Risk};
use crate::conf::Node;
use crate::ids::HostName;
use crate::reason::Cause;
use crate::reason::refusal::Refusal;
use crate::situation::observed::{Claim, HostView};

/// Checks what most repairs share, and returns the configuration that they start from.
pub(crate) fn check_common<'c>(case: &'c GuardInput<'_>) -> Result<&'c ParsedConfig, Refusal> {
    if let Some(step) = case.steps.iter().find(|step| !is_local(step) || step.back.is_some()) {
        return Err(Refusal::WrongGroup { stage: step.number });
    }
    case.parent.as_ref().ok_or(Refusal::ParentUnknown)
}

/// Whether each host acts alone in a stage.
pub(crate) fn is_local(Step { stage, .. }: &Step<'_>) -> bool {
    stage.is_local() && stage.group.is_empty() && stage.joining.is_empty()
}

/// Returns the nodelist entry and the report of a host that can act for this cluster.
pub(crate) fn listed<'c>(
    case: &'c GuardInput<'_>,
    parent: &'c ParsedConfig,
    host: &HostName,
) -> Result<(&'c Node, &'c HostView), Refusal> {
    let refuse = |why| Refusal::ViewNotSound { host: host.clone(), why };
    let view = case.situation.observed.hosts.get(host).ok_or_else(|| refuse("has no PveHost"))?;
    let faults = [
        (!view.connected, "is not connected"),
        (view.paused, "is paused"),
        (matches!(view.claim, Claim::Other(_)), "is managed by another cluster"),
    ];
    first_fault(host, &faults)?;
    let node = parent
        .config
        .nodes
        .iter()
        .find(|node| node.name.as_str() == case.situation.node_name(view));
    Ok((node.ok_or_else(|| refuse("is not in the nodelist"))?, view))
}

pub(crate) fn first_fault(host: &HostName, faults: &[(bool, &'static str)]) -> Result<(), Refusal> {
    match faults.iter().find(|(is_so, _)| *is_so) {
        Some(&(_, why)) => Err(Refusal::ViewNotSound { host: host.clone(), why }),
        None => Ok(()),
    }
}

/// Like [`first_fault`], for faults that have their own cause.
pub(crate) fn first_cause(
    host: &HostName,
    faults: &[(bool, Cause, &'static str)],
) -> Result<(), Refusal> {
    match faults.iter().find(|(is_so, ..)| *is_so) {
        Some(&(_, cause, why)) => Err(Refusal::of_host(cause, host, why)),
        None => Ok(()),
    }
}

/// Returns the action of a stage in which one host does one thing.
pub(crate) fn only_action<'s>(step: &Step<'s>) -> Result<(&'s HostName, &'s Action), Refusal> {
    let mut hosts = step.stage.actions.iter();
    match (hosts.next().map(|(host, own)| (host, own.as_slice())), hosts.next()) {
        (Some((host, [action])), None) => Ok((host, action)),
        _other => Err(Refusal::WrongGroup { stage: step.number }),
    }
}

/// Checks that every host of a stage has exactly one action, which `is_right` accepts.
pub(crate) fn check_all(
    step: &Step<'_>,
    is_right: impl Fn(&Action) -> bool,
) -> Result<(), Refusal> {
    let is_wrong = |own: &[Action]| !matches!(own, [action] if is_right(action));
    match step.stage.actions.iter().find(|(_, own)| is_wrong(own)) {
        Some((host, _)) => Err(Refusal::ActionMisplaced { stage: step.number, host: host.clone() }),
        None => Ok(()),
    }
}

/// A host's part in a repair that leaves corosync.conf alone.
pub(crate) struct Part<'c> {
    pub stage: usize,
    pub host: &'c HostName,
    pub node: &'c Node,
    pub view: &'c HostView,
    pub action: &'c RepairAction,
}

impl Part<'_> {
    pub fn misplaced(&self) -> Refusal {
        Refusal::ActionMisplaced { stage: self.stage, host: self.host.clone() }
    }
}

/// Checks that a plan has only local stages of listed hosts, and that it declares `risk` for the
/// actions that have it.
pub(crate) fn parts<'c>(
    case: &'c GuardInput<'_>,
    risk: Risk,
) -> Result<(&'c ParsedConfig, Vec<Part<'c>>), Refusal> {
    let parent = check_common(case)?;
    let mut parts = Vec::new();
    for step in &case.steps {
        check_all(step, |action| matches!(action, Action::Repair(_)))?;
        if step.stage.risk < risk && step.stage.actions.values().flatten().any(|it| it.kind().1) {
            return Err(Refusal::RiskHidden { stage: step.number });
        }
        for (host, action) in step.stage.repair_actions() {
            let (node, view) = listed(case, parent, host)?;
            parts.push(Part { stage: step.number, host, node, view, action });
        }
    }
    Ok((parent, parts))
}
