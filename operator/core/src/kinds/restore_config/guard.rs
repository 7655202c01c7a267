//! The guard of a restore.

use std::collections::BTreeSet;

use crate::change::Action;
use crate::conf::edit;
use crate::ids::{Digest, HostName, NodeId};
use crate::kinds::common::guard::input::{GuardInput, ParsedConfig};
use crate::kinds::common::guard::repairs::{
    check_all, check_common, first_fault, listed, only_action,
};
use crate::reason::refusal::Refusal;

/// Prevents a repair from changing anything but the version in a running daemon, and from
/// overwriting a file that some member has loaded. Either could split a working cluster.
pub(crate) fn check_restore(case: &GuardInput<'_>) -> Result<(), Refusal> {
    let parent = check_common(case)?;
    let [disks, cluster, reload] = case.steps.as_slice() else {
        return Err(Refusal::WrongGroup { stage: case.steps.len() });
    };
    let new = &disks.config.conf;
    if !edit::same_apart_from_version(parent.conf.text.as_bytes(), new.text.as_bytes()) {
        return Err(Refusal::OtherText { stage: 1 });
    }
    if let Some(step) = case.steps.iter().find(|step| step.config.conf != *new) {
        return Err(Refusal::OtherText { stage: step.number });
    }
    if new.version <= case.situation.observed.highest_version() {
        return Err(Refusal::VersionNotAbove { stage: 1, version: new.version });
    }
    let (writer, Action::RestoreClusterConfig { rejected }) = only_action(cluster)? else {
        return Err(Refusal::WrongGroup { stage: 2 });
    };
    let hosts = &disks.stage.actions;
    check_all(disks, |action| match action {
        Action::RestoreLocalConfig { rejected: own, .. } => own == rejected,
        _other => false,
    })?;
    check_all(reload, |action| *action == Action::Reload {})?;
    if !hosts.contains_key(writer) || hosts.keys().ne(reload.stage.actions.keys()) {
        return Err(Refusal::WrongGroup { stage: 3 });
    }
    let ids = hosts.keys().map(|host| Ok(listed(case, parent, host)?.0.id));
    let ids = ids.collect::<Result<BTreeSet<NodeId>, Refusal>>()?;
    for host in hosts.keys() {
        check_rejects(case, parent, host, *rejected, &ids)?;
    }
    Ok(())
}

/// Checks that a member has the rejected file, runs the parent, and sees exactly these nodes.
fn check_rejects(
    case: &GuardInput<'_>,
    parent: &ParsedConfig,
    host: &HostName,
    rejected: Option<Digest>,
    members: &BTreeSet<NodeId>,
) -> Result<(), Refusal> {
    let (_, view) = listed(case, parent, host)?;
    let mut reported =
        case.situation.observed.hosts.values().filter_map(|other| other.running_file.as_ref());
    let running = view
        .running_file
        .as_ref()
        .or_else(|| reported.find(|file| file.version == view.running_version));
    let runs_parent = running.and_then(|file| file.text.as_deref()).is_some_and(|text| {
        edit::same_apart_from_version(parent.conf.text.as_bytes(), text.as_bytes())
    });
    let found = view.pmxcfs_file.as_ref().map(|file| file.digest);
    first_fault(
        host,
        &[
            (!view.quorate, "is not quorate"),
            (!view.pmxcfs_writable, "cannot write to /etc/pve"),
            (view.members != *members, "does not see exactly the hosts of the repair"),
            (found != rejected, "has a different corosync.conf in /etc/pve"),
            (!runs_parent, "does not run the configuration that is to be restored"),
        ],
    )
}
