//! The guard on repairs of names, keys and certificates.

use crate::change::{MovedName, RepairAction, Risk};
use crate::kinds::common::guard::input::GuardInput;
use crate::kinds::common::guard::repairs::{first_fault, parts};
use crate::reason::refusal::Refusal;

/// Prevents a name from pointing at another machine, and pmxcfs from stopping on several nodes at
/// once.
pub(crate) fn check_trust(case: &GuardInput<'_>) -> Result<(), Refusal> {
    let (_, parts) = parts(case, Risk::NodeRestart)?;
    let is_true = |MovedName { node, from, to }: &MovedName| {
        let view = case.node(node).and_then(|node| case.view(node)).filter(|view| view.connected);
        let has = |ip| view.is_some_and(|view| view.addresses.iter().any(|net| net.addr() == ip));
        has(*to) && !has(*from)
    };
    for part in &parts {
        let is_alone = parts.iter().filter(|other| other.stage == part.stage).count() == 1;
        let fits = match part.action {
            RepairAction::CorrectHosts { moves } => moves.iter().all(is_true),
            RepairAction::AnnounceAddress {}
            | RepairAction::UpdateTrust { .. }
            | RepairAction::ReissueAuthority {} => is_alone,
            _other => false,
        };
        if !fits {
            return Err(part.misplaced());
        }
        first_fault(part.host, &[(!part.view.pmxcfs_writable, "cannot write to /etc/pve")])?;
    }
    Ok(())
}
