//! Guards on the udp and udpu transports and on full restarts.

use crate::change::Action;
use crate::conf::{
    Config, Document, EditError, IP_VERSION, SectionPath, TRANSPORT, changed_values, edit,
};
use crate::ids::NodeId;
use crate::kinds::common::guard::config::check_returns_to_previous;
use crate::kinds::common::guard::input::{GuardInput, ParsedConfig, Step};
use crate::reason::refusal::Refusal;

/// Prevents unverifiable changes on udp and udpu. These transports report no link status, and their
/// handling of node or vote changes is untested. With a second link, corosync no longer starts
/// (corosync.md 11). Only a full restart is allowed there, with HA disarmed around it.
pub(crate) fn check_legacy_transport(case: &GuardInput<'_>) -> Result<(), Refusal> {
    for step in &case.steps {
        let before = step.before.iter().map(|parsed| &parsed.config);
        let mut configs = before.chain([&step.config.config]);
        let old = configs.any(|config| !config.transport().is_knet()) || runs_old(case, step);
        let around = |action: &Action| matches!(action, Action::DisarmHa {} | Action::ArmHa {});
        let fits = step.stage.restarts_all()
            || step.stage.is_local() && step.stage.actions.values().flatten().all(around);
        if old && !fits {
            return Err(Refusal::OldTransport { stage: step.number });
        }
    }
    Ok(())
}

/// Whether a member was started with a transport other than knet and has not restarted since.
fn runs_old(case: &GuardInput<'_>, step: &Step<'_>) -> bool {
    let earlier = &case.steps[..step.number - 1];
    let stopped = earlier.iter().any(|step| step.stage.restarts_all());
    !stopped && step.running.iter().any(|id| runs_other(case, step, *id, TRANSPORT, "knet"))
}

/// Whether a member is known to have been started with a different value.
fn runs_other(
    case: &GuardInput<'_>,
    step: &Step<'_>,
    id: NodeId,
    key: &str,
    expected: &str,
) -> bool {
    let node = step.config.config.node(id).and_then(|node| case.node(&node.name));
    let started = node.and_then(|node| case.view(node)?.started_with.get(key));
    started.is_some_and(|started| started != expected)
}

/// Prevents an unrequested transport, which could drop encryption or a link, or not work on this
/// network.
pub(crate) fn check_transport_matches_spec(case: &GuardInput<'_>) -> Result<(), Refusal> {
    for step in &case.steps {
        let (Some(before), to) = (&step.before, step.config.config.transport()) else { continue };
        if before.config.transport() != to && case.situation.desired.totem.transport != Some(to) {
            return Err(Refusal::TransportUnwanted { stage: step.number, to });
        }
    }
    Ok(())
}

/// Prevents a host from being isolated at its next restart. A reload keeps the old transport and IP
/// version, and only logs that (corosync.md 5.6). A host that restarts with the new value may not
/// find its peers, so all hosts must restart together.
///
/// Also refuses a full restart for anything else, because the cluster cannot survive a second fault
/// during one.
pub(crate) fn check_full_restarts(case: &GuardInput<'_>) -> Result<(), Refusal> {
    for step in &case.steps {
        let Some(before) = step.before.as_ref().filter(|_| step.writes()) else { continue };
        let stage = step.number;
        let old = &before.config;
        let new = &step.config.config;
        let moves = old.ip_version() != new.ip_version() || old.transport() != new.transport();
        if !step.stage.restarts_all() {
            if moves {
                return Err(Refusal::StopMissing { stage });
            }
            continue;
        }
        let version = new.ip_version().to_string();
        let transport = new.transport().to_string();
        let expected = [(IP_VERSION, version.as_str()), (TRANSPORT, transport.as_str())];
        let others = |id: &NodeId| {
            expected.iter().any(|(key, value)| runs_other(case, step, *id, key, value))
        };
        let is_needed = moves || step.running.iter().any(others);
        if !is_needed || changes_more(old, new) {
            return Err(Refusal::OutageNotNeeded { stage });
        }
    }
    Ok(())
}

/// Whether two configurations differ in more than the transport and the IP version. A transport
/// change may include encryption and the link settings that only one transport has.
fn changes_more(old: &Config, new: &Config) -> bool {
    const VERSION: &str = "totem.config_version";
    const CRYPTO: [&str; 2] = ["totem.crypto_cipher", "totem.crypto_hash"];
    const OF_LINK: [&str; 2] =
        ["totem.interface.0.knet_link_priority", "totem.interface.0.mcastport"];
    let moves = old.transport() != new.transport();
    let changed = changed_values(old, new);
    let mut keys = changed.set.into_keys().chain(changed.gone);
    keys.any(|key| {
        let key = key.as_str();
        let comes_along = CRYPTO.contains(&key) || OF_LINK.contains(&key);
        !([IP_VERSION, TRANSPORT, VERSION].contains(&key) || moves && comes_along)
    })
}

/// Checks that the restart of one member rolls back to the configuration from before the plan, with
/// three exceptions. It keeps the stage's votes, because a temporary extra vote keeps the other hosts
/// quorate. It does not restore a removed QDevice, whose daemons were stopped, nor
/// `two_node`, with which the restarted node would wait for all others.
pub(crate) fn check_rollback(case: &GuardInput<'_>, step: &Step<'_>) -> Result<(), Refusal> {
    if step.stage.restarts_all() {
        return check_returns_to_previous(case, step);
    }
    let stage = step.number;
    let new = &step.config.config;
    let (parent, back) =
        case.parent.as_ref().zip(step.back.as_ref()).ok_or(Refusal::NoWayBack { stage })?;
    let origin = without_removed_quorum_settings(parent, &step.config);
    let origin = origin.and_then(|origin| edit::with_votes(&origin, new));
    back.is_renumbered(origin).then_some(()).ok_or(Refusal::WrongWayBack { stage })
}

/// Returns `parent` without the QDevice and the quorum options that `new` lacks.
fn without_removed_quorum_settings(
    parent: &ParsedConfig,
    new: &ParsedConfig,
) -> Result<Document, EditError> {
    let quorum = SectionPath::top("quorum");
    let mut origin = parent.document.clone();
    for option in ["two_node", "wait_for_all"] {
        if origin.value(&quorum, option).is_some() && new.document.value(&quorum, option).is_none()
        {
            origin = edit::unset(&origin, &quorum, option)?;
        }
    }
    if parent.config.quorum.device.is_some() && new.config.quorum.device.is_none() {
        return edit::suspend_device(&origin);
    }
    Ok(origin)
}
