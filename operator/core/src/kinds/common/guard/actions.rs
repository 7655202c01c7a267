//! Safety checks (guards) on what a plan makes each host do, on the checks that confirm each stage
//! (probes), and on the risk level that each stage declares.

use std::collections::BTreeSet;

use super::input::{GuardInput, Step, is_last_node, matches_declaration};
use crate::change::{Action, MOST_RESTARTS, Probe, RepairAction, Risk, StageKind, Tombstone};
use crate::conf::{changed_values, values_at_start};
use crate::ids::{HostName, NodeId};
use crate::reason::refusal::Refusal;
use crate::situation::desired::HighAvailability;
use crate::situation::removed_nodes::{is_listed, was_removed_by_operator};

/// Prevents the loss of a running cluster through an action on the wrong host or in the wrong
/// stage.
/// For example, creating or joining a cluster replaces the host's configuration database.
pub(crate) fn check_actions_allowed(case: &GuardInput<'_>) -> Result<(), Refusal> {
    // The guard `formation` prescribes every action of such a plan.
    if case.forms_jointly() {
        return Ok(());
    }
    for step in &case.steps {
        for (host, actions) in &step.stage.actions {
            if !actions.iter().all(|action| is_allowed(case, step, host, action)) {
                return Err(Refusal::ActionMisplaced { stage: step.number, host: host.clone() });
            }
        }
    }
    Ok(())
}

fn is_allowed(case: &GuardInput<'_>, step: &Step<'_>, host: &HostName, action: &Action) -> bool {
    let joins = case.joining().values().any(|joiner| *joiner == host);
    match (action, step.stage.kind()) {
        (Action::FormCluster {}, StageKind::Local) => may_create_cluster(case, step, host),
        (
            Action::SealAuthkey { .. }
            | Action::RefreshStaleConfig {}
            | Action::MakeAuthkey { .. }
            | Action::LayAuthkey {}
            | Action::SetExpectedVotes { .. },
            StageKind::Local,
        )
        | (Action::ExchangeAuthkey { .. } | Action::Bury(_), StageKind::Reload { .. })
        | (Action::WriteDatacenterConfig(_), StageKind::Datacenter) => is_member(case, host),
        (Action::ReceiveAuthkey { .. }, StageKind::Local) => joins && !is_member(case, host),
        (Action::Repair(RepairAction::TrustMachine { host: new, recipient }), StageKind::Local) => {
            let key =
                case.situation.observed.hosts.get(new).and_then(|view| view.sealing_key.as_ref());
            is_member(case, host)
                && key == Some(recipient)
                && case.joining().values().any(|it| *it == new)
        }
        (Action::EditHost(_), StageKind::Local) => {
            case.situation.desired.nodes.iter().any(|node| node.host == *host)
        }
        (Action::CheckImport(_), StageKind::Local) => joins || is_member(case, host),
        (
            Action::RequestCertificate { .. }
            | Action::TakeCertificate {}
            | Action::ImportCertificate { .. }
            | Action::StartDevice {}
            | Action::StopDevice {}
            | Action::PutDeviceAway {},
            StageKind::Local,
        ) => is_running_at(case, step, host),
        (Action::Reload {}, StageKind::Local) => {
            is_member(case, host) && local_configs_are_current(case, step.number)
        }
        (
            Action::Sweep(Tombstone { name, .. }) | Action::CleanReferences { node: name, .. },
            StageKind::Local,
        ) => {
            let is_own = case.node(name).is_some_and(|node| node.host == *host);
            is_member(case, host) && lists(case, step, host) && !is_own
        }
        (
            Action::StopCorosync {}
            | Action::LeaveCluster {}
            | Action::StopToSeparate { .. }
            | Action::Separate { .. },
            StageKind::Local,
        ) => leaves_in_order(case, step, host, action),
        (
            Action::Join { .. } | Action::ImportGuests(_),
            StageKind::Join { .. } | StageKind::Form { .. },
        )
        | (Action::RestartCorosync {}, StageKind::RestartOne { .. }) => {
            step.stage.joining.values().any(|joiner| joiner == host)
        }
        (Action::DisarmHa {} | Action::ArmHa {}, StageKind::Local) => {
            case.situation.desired.rollout.high_availability == HighAvailability::Disarm
                && is_member(case, host)
        }
        (_elsewhere, _course) => false,
    }
}

/// Whether no cluster exists yet and the host is the first node in the nodelist.
fn may_create_cluster(case: &GuardInput<'_>, step: &Step<'_>, host: &HostName) -> bool {
    let first = step.config.config.nodes.first().and_then(|node| case.node(&node.name));
    case.parent.is_none() && step.number == 1 && first.is_some_and(|node| node.host == *host)
}

/// Whether a leaving host acts in the right order. It stops while it is listed, and drops its
/// cluster state only after it is unlisted. It must become standalone exactly if the administrator
/// asked for that.
fn leaves_in_order(
    case: &GuardInput<'_>,
    step: &Step<'_>,
    host: &HostName,
    action: &Action,
) -> bool {
    let shared = match action {
        Action::StopToSeparate { shared_storages } | Action::Separate { shared_storages } => {
            Some(shared_storages)
        }
        _other => None,
    };
    if shared.is_some() && action.leaves_for_good() && is_last_node(case, step, host) {
        return true;
    }
    let goes = if action.stops_for_good() {
        case.leaves(host) && lists(case, step, host)
    } else {
        (case.leaves(host) || case.has_left(host)) && !lists(case, step, host)
    };
    goes && matches_declaration(case, host, shared)
}

/// Whether the stage's nodelist contains the host's node.
fn lists(case: &GuardInput<'_>, step: &Step<'_>, host: &HostName) -> bool {
    let mut nodes = step.config.config.nodes.iter();
    nodes.any(|node| case.node(&node.name).is_some_and(|node| node.host == *host))
}

/// Whether every member's local corosync.conf is current before this stage. A reload makes each
/// member read its own copy, even a stale one (corosync.md 4).
fn local_configs_are_current(case: &GuardInput<'_>, stage: usize) -> bool {
    let Some(parent) = &case.parent else { return false };
    let members = parent.config.nodes.iter().filter_map(|node| case.node(&node.name));
    members.into_iter().filter(|node| !case.is_away(node)).all(|node| {
        let disk = case.view(node).and_then(|view| view.disk_file.as_ref());
        disk.is_some_and(|file| file.digest == parent.conf.digest)
            || case.refreshed(&node.host).is_some_and(|refreshed| refreshed < stage)
    })
}

fn is_member(case: &GuardInput<'_>, host: &HostName) -> bool {
    let listed = case.parent.iter().flat_map(|parent| &parent.config.nodes);
    let members = listed.filter(|node| case.members.contains(&node.id));
    members.filter_map(|node| case.node(&node.name)).any(|node| node.host == *host)
}

/// Whether a host is running when the stage begins. This includes hosts that joined earlier in the
/// plan.
fn is_running_at(case: &GuardInput<'_>, step: &Step<'_>, host: &HostName) -> bool {
    let nodes = step.config.config.nodes.iter().filter(|node| step.running.contains(&node.id));
    nodes.filter_map(|node| case.node(&node.name)).any(|node| node.host == *host)
}

/// Prevents the next stage from building on a change that was never applied. corosync records a new
/// `config_version` even if it rejected other keys of the file (corosync.md 4), so the stage must
/// check each changed value on the hosts (a probe).
pub(crate) fn check_changes_probed(case: &GuardInput<'_>) -> Result<(), Refusal> {
    for step in &case.steps {
        let unproven = |what: String| Err(Refusal::Unproven { stage: step.number, what });
        if let Some(key) = unproven_value(step) {
            return unproven(key);
        }
        if let Some(key) = unproven_start(step) {
            return unproven(key);
        }
        if let Some(link) = unproven_link(step) {
            return unproven(link);
        }
        let first_node = step.stage.group.keys().filter(|_| step.forms());
        let joining = step.stage.joining.keys().chain(first_node).copied();
        let members: BTreeSet<NodeId> = step.running.iter().copied().chain(joining).collect();
        let membership = Probe::Membership { nodes: members.into_iter().collect() };
        if !step.stage.is_local() && !step.stage.probes.contains(&membership) {
            return unproven("membership".to_owned());
        }
    }
    Ok(())
}

fn unproven_value(step: &Step<'_>) -> Option<String> {
    let before = step.before.as_ref().filter(|_| step.writes())?;
    let changed = changed_values(&before.config, &step.config.config);
    let set = changed.set.into_iter().map(|(key, value)| (key, Some(value)));
    let all = set.chain(changed.gone.into_iter().map(|key| (key, None)));
    let mut probes = all.map(|(key, value)| Probe::RunningValue { key, value });
    match probes.find(|probe| !step.stage.probes.contains(probe))? {
        Probe::RunningValue { key, .. } => Some(key),
        Probe::LinkConnected { .. }
        | Probe::StartedWith { .. }
        | Probe::AuthkeyTaken {}
        | Probe::Membership { .. } => None,
    }
}

/// Finds a setting that corosync reads only at start and that a restart stage does not verify. cmap
/// is no proof, because it shows the new value before the restart too.
fn unproven_start(step: &Step<'_>) -> Option<String> {
    let values = values_at_start(&step.config.config).into_iter();
    let starts = step.stage.restarts_one() || step.stage.restarts_all();
    let mut values = values.filter(|_| starts);
    let probed = |key: &String, value: &String| {
        let probe = Probe::StartedWith { key: key.clone(), value: value.clone() };
        step.stage.probes.contains(&probe)
    };
    values.find(|(key, value)| !probed(key, value)).map(|(key, _)| key)
}

/// Finds a new link, or a link of a joining node, whose connection the stage does not verify.
fn unproven_link(step: &Step<'_>) -> Option<String> {
    let after = step.config.config.links();
    let before = step.before.as_ref()?.config.links();
    let is_new = |link: &&_| step.stage.starts_hosts() || step.writes() && !before.contains(link);
    let probed = |link: &_| step.stage.probes.contains(&Probe::LinkConnected { link: *link });
    after.iter().filter(is_new).find(|link| !probed(link)).map(|link| format!("link {link}"))
}

/// Prevents one host from applying a new setting, such as the link mode, alone at a much later
/// boot. A reload silently ignores some keys (corosync.md 5.3), so every member must restart after
/// they are written. A single node is exempt. Restarts beyond [`MOST_RESTARTS`] are left to the
/// next plan.
pub(crate) fn check_required_restarts(case: &GuardInput<'_>) -> Result<(), Refusal> {
    let restarted = |from: usize| -> BTreeSet<NodeId> {
        let later = case.steps[from..].iter().filter(|s| s.stage.restarts_one());
        later.flat_map(|step| step.stage.joining.keys().copied()).collect()
    };
    for (at, step) in case.steps.iter().enumerate() {
        let reloads = step.stage.reloads();
        let Some(before) = step.before.as_ref().filter(|_| reloads) else { continue };
        let old = values_at_start(&before.config);
        let mut moved = values_at_start(&step.config.config);
        moved.retain(|key, value| old.get(key) != Some(value));
        let later = restarted(at);
        let alone = step.running.len() == 1;
        if moved.is_empty() || alone || later.len() >= MOST_RESTARTS {
            continue;
        }
        let runs = |id: &NodeId| {
            let node = step.config.config.node(*id).and_then(|node| case.node(&node.name));
            let started = node.and_then(|node| case.view(node)).map(|view| &view.started_with);
            started
                .is_some_and(|known| moved.iter().all(|(key, value)| known.get(key) == Some(value)))
        };
        if let Some(node) = step.running.iter().find(|id| !later.contains(id) && !runs(id)) {
            return Err(Refusal::RestartMissing { stage: step.number, node: *node });
        }
    }
    Ok(())
}

/// Whether a stage cleans up a host that was removed from the nodelist manually.
fn cleans_after_manual_removal(case: &GuardInput<'_>, step: &Step<'_>) -> bool {
    let cleaned =
        step.stage.actions.iter().filter(|(_, all)| all.iter().any(Action::leaves_for_good));
    cleaned.filter_map(|(host, _)| case.situation.observed.hosts.get(host)).any(|view| {
        !is_listed(case.situation.observed, &view.hostname)
            && !was_removed_by_operator(view, case.situation.observed)
    })
}

/// Prevents a disruptive stage from starting without approval because it declares too low a risk. A
/// restart must not declare the lowest risk, `Live`. Neither may a new cipher or authkey, which
/// cuts off a daemon that applies it late.
pub(crate) fn check_declared_risks(case: &GuardInput<'_>) -> Result<(), Refusal> {
    let dissolves = |step: &Step<'_>| {
        let stops = |host: &HostName, action: &Action| {
            action.stops_for_good() || action.leaves_for_good() && is_last_node(case, step, host)
        };
        let mut acting = step.stage.actions.iter();
        let stops = acting.any(|(host, actions)| actions.iter().any(|action| stops(host, action)));
        case.situation.desired.dissolves && (stops || !step.dropped().is_empty())
    };
    let recovers = |step: &Step<'_>| {
        step.lowers().next().is_some() || case.recovers() && !step.dropped().is_empty()
    };
    let minimum_risk = |step: &Step<'_>| match (step.stage.kind(), &step.before) {
        // A recovery stops no host, even if the cluster is dissolved afterwards.
        _ if recovers(step) => Risk::Recovery,
        _ if dissolves(step) => Risk::Dissolution,
        (StageKind::RestartOne { .. }, _) => Risk::NodeRestart,
        (StageKind::RestartAll, _) => Risk::Outage,
        (StageKind::Local, _) if !step.stops.is_empty() => Risk::NodeRestart,
        (StageKind::Local, _) if cleans_after_manual_removal(case, step) => Risk::NodeRestart,
        (StageKind::Reload { .. }, Some(before)) => {
            let exchanges = step.stage.exchanges_authkey();
            Risk::of_reload(&before.config, &step.config.config, exchanges)
        }
        _other => Risk::Live,
    };
    let hidden = |step: &&Step<'_>| step.stage.risk < minimum_risk(step);
    match case.steps.iter().find(hidden) {
        Some(step) => Err(Refusal::RiskHidden { stage: step.number }),
        None => Ok(()),
    }
}
