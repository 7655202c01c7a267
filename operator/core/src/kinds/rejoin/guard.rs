//! The guard of a rejoin.

use super::addresses;
use crate::change::{Action, Risk};
use crate::conf::Node;
use crate::ids::HostName;
use crate::kinds::common::guard::input::{GuardInput, ParsedConfig, Step};
use crate::kinds::common::guard::repairs::{check_common, first_fault, listed, only_action};
use crate::reason::refusal::Refusal;
use crate::situation::observed::HostView;

/// Prevents a removed node from getting the authkey or a place in the cluster, and a member with
/// quorum from being restarted without the usual checks.
pub(crate) fn check_rejoin(case: &GuardInput<'_>) -> Result<(), Refusal> {
    let parent = check_common(case)?;
    if let Some(step) = case.steps.iter().find(|step| step.config.conf != parent.conf) {
        return Err(Refusal::OtherText { stage: step.number });
    }
    let Some((last, before)) = case.steps.split_last() else { return Err(Refusal::EmptyPlan) };
    let (host, Action::RejoinCluster { generation }) = only_action(last)? else {
        return Err(Refusal::WrongGroup { stage: last.number });
    };
    if last.stage.risk < Risk::NodeRestart {
        return Err(Refusal::RiskHidden { stage: last.number });
    }
    let (node, view) = listed(case, parent, host)?;
    check_locked_out(case, parent, host, node, view)?;
    let only_gets_the_file = generation.is_none() && addresses::is_renumbered_alone(view, node);
    let lacks_address = !addresses::has_all(view, node) && !only_gets_the_file;
    first_fault(host, &[(lacks_address, "lacks an address that corosync.conf lists for it")])?;
    match (before, generation) {
        ([], None) => Ok(()),
        ([seal], Some(_)) => check_sealed_for(case, parent, seal, host, view),
        _other => Err(Refusal::ActionMisplaced { stage: last.number, host: host.clone() }),
    }
}

fn check_locked_out(
    case: &GuardInput<'_>,
    parent: &ParsedConfig,
    host: &HostName,
    node: &Node,
    view: &HostView,
) -> Result<(), Refusal> {
    let is_wanted =
        case.situation.desired.nodes.iter().any(|it| it.name == node.name && it.host == *host);
    let was_removed = case.situation.observed.tombstones().any(|gone| gone.node_id == node.id);
    let mut members = case.situation.observed.hosts.values().filter(|other| runs(other, parent));
    let is_missed = members.any(|member| !member.members.contains(&node.id));
    first_fault(
        host,
        &[
            (!is_wanted || was_removed, "was removed from the cluster"),
            (view.idle.is_some(), "must not start corosync before its boot check has passed"),
            (view.quorate || view.pmxcfs_writable, "is not locked out"),
            (!is_missed, "is not missing from a quorate cluster that runs this corosync.conf"),
        ],
    )
}

/// Checks that a quorate member encrypts the authkey for this host alone.
fn check_sealed_for(
    case: &GuardInput<'_>,
    parent: &ParsedConfig,
    step: &Step<'_>,
    host: &HostName,
    view: &HostView,
) -> Result<(), Refusal> {
    let (sender, action) = only_action(step)?;
    let (_, of_sender) = listed(case, parent, sender)?;
    match action {
        Action::SealAuthkey { to, recipient } if runs(of_sender, parent) => {
            if to == host && view.sealing_key.as_ref() == Some(recipient) {
                return Ok(());
            }
            Err(Refusal::WrongRecipient { stage: step.number, to: to.clone() })
        }
        _other => Err(Refusal::ActionMisplaced { stage: step.number, host: sender.clone() }),
    }
}

/// Whether a host is quorate and runs the configuration that the plan starts from.
fn runs(view: &HostView, parent: &ParsedConfig) -> bool {
    let loaded = view.loaded_file().map(|file| file.digest);
    view.connected && view.quorate && loaded == Some(parent.conf.digest)
}
