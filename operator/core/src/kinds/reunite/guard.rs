//! The guard on the restart of a cluster without quorum.

use std::collections::BTreeSet;

use crate::change::{Action, Probe, RepairAction, Risk};
use crate::conf::{Document, flat};
use crate::kinds::common::guard::input::GuardInput;
use crate::kinds::common::guard::repairs::{check_all, first_cause, parts};
use crate::reason::Cause;
use crate::reason::refusal::Refusal;

/// Prevents the restart of a partition that works, a running node from being left with another
/// file, and the loss of a setting.
pub(crate) fn check_reunite(case: &GuardInput<'_>) -> Result<(), Refusal> {
    let (parent, parts) = parts(case, Risk::Recovery)?;
    let [check, restart] = case.steps.as_slice() else {
        return Err(Refusal::WrongGroup { stage: case.steps.len() });
    };
    check_all(check, |action| *action == Action::Repair(RepairAction::CheckReunion {}))?;
    check_all(restart, |action| *action == Action::Repair(RepairAction::Reunite {}))?;
    let new = &restart.config;
    let stage = restart.number;
    if check.config.conf != new.conf || settings(&parent.document) != settings(&new.document) {
        return Err(Refusal::OtherText { stage });
    }
    if new.conf.version <= case.situation.observed.highest_version() {
        return Err(Refusal::VersionNotAbove { stage, version: new.conf.version });
    }
    let is_off = |name| {
        let view = case.node(name).and_then(|node| case.view(node));
        view.is_some_and(|view| !view.connected && view.absence.is_some())
    };
    let needed = new.config.nodes.iter().filter(|node| !is_off(&node.name));
    let needed: BTreeSet<_> = needed.map(|node| node.id).collect();
    for step in &case.steps {
        let acting = parts.iter().filter(|part| part.stage == step.number);
        let is_needed = |nodes: &[_]| nodes.iter().copied().collect::<BTreeSet<_>>() == needed;
        let awaited =
            |probe: &Probe| matches!(probe, Probe::Membership { nodes } if is_needed(nodes));
        if acting.map(|part| part.node.id).collect::<BTreeSet<_>>() != needed
            || !step.stage.probes.iter().any(awaited)
        {
            return Err(Refusal::WrongGroup { stage: step.number });
        }
    }
    let mut hosts = case.situation.observed.hosts.iter();
    hosts.try_for_each(|(host, view)| {
        first_cause(host, &[(view.connected && view.quorate, Cause::RepairNotNeeded, "has quorum")])
    })
}

/// Every key, with its value unless it is the version or an address.
fn settings(document: &Document) -> Vec<(String, Option<String>)> {
    let may_differ = |key: &str| {
        key == "totem.config_version" || key.starts_with("nodelist.") && key.ends_with("_addr")
    };
    let all = flat(document).into_iter();
    all.map(|(key, value)| (key.clone(), Some(value).filter(|_| !may_differ(&key)))).collect()
}
