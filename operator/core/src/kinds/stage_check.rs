//! The agent's own check of a stage, which does not trust the operator.
//!
//! The API server decides from a stage's declared risk and from the cluster name in its
//! corosync.conf whether a change needs approval. It cannot see the host, so the agent verifies
//! both. The guards check much more, but they run in the operator.

use std::collections::BTreeSet;

use crate::change::{Action, Kind, Risk, Stage};
use crate::conf::{Config, Document, SectionPath};
use crate::ids::HostName;
use crate::kinds::list::definition;

pub use crate::node::violation::Violation;

/// Keys that name a file, a secret, a device or a local user. No spec can set them.
const PRIVILEGED_KEYS: [&str; 8] =
    ["logfile", "keyfile", "key", "state_dir", "watchdog_device", "uid", "gid", "ipaddr"];
/// corosync-qdevice runs the values of keys with this prefix as commands.
const COMMAND_PREFIX: &str = "exec_";

/// The state of the host that is asked to run a stage.
#[derive(Debug, Clone, Copy)]
pub struct CurrentState<'a> {
    /// The name of its `PveHost`.
    pub host: &'a HostName,
    /// Its corosync.conf, if it has one.
    pub conf: Option<&'a [u8]>,
    /// The number of nodes in its membership. 0 without quorum.
    pub quorate_members: usize,
}

/// Verifies that a stage is what it declares to be.
pub fn check(stage: &Stage, local: CurrentState<'_>) -> Result<(), Violation> {
    let own = stage.actions.get(local.host).map(Vec::as_slice).unwrap_or_default();
    let is_local = stage.is_local();
    if is_local && own.iter().any(|action| matches!(action, Action::Join { .. })) {
        return Err(Violation::LocalJoin);
    }
    let mut actual = risk_of_steps(stage);
    if let Some(current) = local.conf.map(Document::parse) {
        let planned = Document::parse(stage.config.text.as_bytes());
        check_cluster_name(&current, &planned)?;
        if own.iter().any(Action::leaves_for_good) && is_active(&current, local) {
            actual = actual.max(Risk::NodeRestart);
        }
        // Apart from the repairs of that file, a stage in which each host acts alone never overwrites an
        // existing corosync.conf with its own.
        if !is_local
            || stage.repairs()
                && ![Kind::Pmxcfs, Kind::Trust, Kind::Files, Kind::Detach]
                    .contains(&stage.change_kind())
        {
            let rollback = stage.back.as_ref().map(|back| Document::parse(back.text.as_bytes()));
            for written in rollback.iter().chain([&planned]) {
                check_cluster_name(&current, written)?;
                check_privileged_keys(&current, written)?;
                actual = actual.max(risk_of_file(stage, &current, written)?);
            }
        }
    }
    if stage.risk < actual {
        return Err(Violation::RiskUnderstated { declared: stage.risk, actual });
    }
    Ok(())
}

/// The lowest risk that the type and the actions of a stage allow.
fn risk_of_steps(stage: &Stage) -> Risk {
    let restarts = stage.restarts_one().then_some(Kind::Restart);
    let actions = stage.actions.values().flatten().map(Action::kind);
    let kinds =
        actions.filter_map(|(kind, has_its_risk)| has_its_risk.then_some(kind)).chain(restarts);
    let of_type = if stage.restarts_all() { Risk::Outage } else { Risk::Live };
    kinds.map(|kind| definition(kind).risk).fold(of_type, Risk::max)
}

/// Whether the host is an active member. Quorum alone does not prove that, since a removed host may
/// be quorate by itself under its outdated file.
fn is_active(current: &Document, local: CurrentState<'_>) -> bool {
    let is_only_node = || Config::read(current).is_ok_and(|config| config.nodes.len() == 1);
    local.quorate_members > 1 || local.quorate_members == 1 && is_only_node()
}

/// The lowest risk of replacing the current file.
fn risk_of_file(stage: &Stage, current: &Document, written: &Document) -> Result<Risk, Violation> {
    let Ok(old) = Config::read(current) else { return Ok(Risk::Live) };
    let new = Config::read(written).map_err(|error| Violation::InvalidConfig(error.to_string()))?;
    // The rollback of a join removes the joining node again.
    let mut members = old.nodes.iter().filter(|node| !stage.joining.contains_key(&node.id));
    if members.any(|node| new.node(node.id).is_none()) {
        return Ok(Risk::NodeRestart);
    }
    Ok(Risk::of_reload(&old, &new, false))
}

fn check_cluster_name(current: &Document, planned: &Document) -> Result<(), Violation> {
    let totem = SectionPath::top("totem");
    let Some(own) = current.value(&totem, "cluster_name") else { return Ok(()) };
    if planned.value(&totem, "cluster_name").is_some_and(|name| name.bytes == own.bytes) {
        return Ok(());
    }
    Err(Violation::OtherCluster(String::from_utf8_lossy(own.bytes).into_owned()))
}

fn check_privileged_keys(current: &Document, written: &Document) -> Result<(), Violation> {
    match privileged_keys(written).difference(&privileged_keys(current)).next() {
        Some((key, _)) => Err(Violation::PrivilegedKey(key.clone())),
        None => Ok(()),
    }
}

/// The keys in any section that name a file, a secret, a device, a user or a command, with their
/// values.
fn privileged_keys(document: &Document) -> BTreeSet<(String, &[u8])> {
    // corosync joins section names and keys with dots, so a name with dots is a path.
    let is_privileged =
        |part: &str| PRIVILEGED_KEYS.contains(&part) || part.starts_with(COMMAND_PREFIX);
    let mut found = BTreeSet::new();
    let mut sections = vec![document.root()];
    while let Some(section) = sections.pop() {
        let name = String::from_utf8_lossy(section.name());
        for (key, value) in section.keys() {
            let path = format!("{name}.{}", String::from_utf8_lossy(key));
            if path.split('.').any(is_privileged) {
                found.insert((path.trim_start_matches('.').to_owned(), value.bytes));
            }
        }
        sections.extend(section.all_sections());
    }
    found
}

#[cfg(test)]
mod tests;
