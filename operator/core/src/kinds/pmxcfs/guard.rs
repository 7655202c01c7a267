//! The guard on repairs of pmxcfs.

use crate::change::{RepairAction, Risk};
use crate::conf::Node;
use crate::kinds::common::guard::input::{GuardInput, ParsedConfig};
use crate::kinds::common::guard::repairs::{Part, first_cause, parts};
use crate::reason::Cause;
use crate::reason::refusal::Refusal;

/// Prevents pmxcfs from stopping on several nodes at once, which can lose writes.
pub(crate) fn check_pmxcfs(case: &GuardInput<'_>) -> Result<(), Refusal> {
    let (parent, parts) = parts(case, Risk::NodeRestart)?;
    let [part] = parts.as_slice() else { return Err(Refusal::WrongGroup { stage: 1 }) };
    match part.action {
        RepairAction::RestartPmxcfs {} => Ok(()),
        RepairAction::ReplaceDatabase {} => check_other_copies(case, parent, part),
        _other => Err(part.misplaced()),
    }
}

/// Prevents the replacement of a database that may be the only or the newest copy.
fn check_other_copies(
    case: &GuardInput<'_>,
    parent: &ParsedConfig,
    part: &Part<'_>,
) -> Result<(), Refusal> {
    let Part { host, view, .. } = part;
    let report = |node: &Node| case.view(case.node(&node.name)?);
    let works = |node: &&Node| {
        report(node).is_some_and(|it| it.connected && it.pmxcfs_writable && it.ring == view.ring)
    };
    let is_off = |node: &Node| report(node).is_some_and(|it| !it.connected && it.absence.is_some());
    let others = || parent.config.nodes.iter().filter(|node| node.id != part.node.id);
    let working: u64 = others().filter(works).map(|node| u64::from(node.votes())).sum();
    let all: u64 = parent.config.nodes.iter().map(|node| u64::from(node.votes())).sum();
    let own = view.disk_file.as_ref().and_then(|file| file.version);
    first_cause(
        host,
        &[
            (
                view.pmxcfs_file.is_some() || view.pmxcfs_writable,
                Cause::RepairNotNeeded,
                "has a database that works",
            ),
            (!view.quorate, Cause::NotQuorate, "is not quorate"),
            (
                2 * working < all,
                Cause::DatabaseMayBeNewest,
                "may have the only current copy of the database",
            ),
            (
                !others().all(|node| works(&node) || is_off(node)),
                Cause::DatabaseMayBeNewest,
                "has a peer whose copy of the database is unknown",
            ),
            (
                own > Some(parent.conf.version),
                Cause::DatabaseMayBeNewest,
                "has a newer corosync.conf than the others",
            ),
        ],
    )
}
