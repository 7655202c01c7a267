//! Tells the administrator what a maintenance does to the guests.

use std::collections::{BTreeMap, BTreeSet};

use pvecm_core::pve::references::ReferenceKind;
use pvecm_core::rollout::maintenance::outlook::Outlook;
use pvecm_core::rollout::maintenance::placement::Placer;
use pvecm_core::rollout::maintenance::{Options, harm};

use crate::source::live::{self, ClusterSnapshot};

/// What would become of a node's running guests. Only the operator knows the nodes' free memory.
#[derive(Debug, Default)]
pub struct Forecast {
    /// Why the node would be refused.
    pub obstacles: Vec<String>,
    /// One line for each effect.
    pub effects: Vec<String>,
}

pub fn forecast(snapshot: &ClusterSnapshot, node: &str, options: Options) -> Forecast {
    let table = snapshot.guest_table();
    let observed = snapshot.observed();
    let running = running_on(snapshot, node);
    let mut forecast = Forecast::default();
    if let Some(kill) = harm::kill(node, running.as_ref(), &table, &observed) {
        forecast.obstacles.push(kill);
    } else if let Some(running) = running {
        let placer = Placer {
            table: &table,
            nodes: &BTreeMap::new(),
            options,
            moves_ha_guests: !options.no_ha && harm::is_ha_active(&observed),
            may_stop: None,
            upgraded: &[],
        };
        let placement = placer.place(node, &running, &other_nodes(snapshot, node));
        forecast = Forecast { obstacles: placement.obstacles(), effects: placement.effects() };
    } else if options.allow_shutdown {
        forecast
            .effects
            .push(format!("{node}: it is unknown which guests a reboot would shut down"));
    } else {
        forecast.obstacles.push(harm::unknown_guests(node));
    }
    forecast
}

/// What would become of all guests of a node that leaves.
pub fn forecast_of_leaving(
    snapshot: &ClusterSnapshot,
    node: &str,
    guests: &BTreeSet<u32>,
    options: Options,
) -> Forecast {
    let table = snapshot.guest_table();
    let placer = Placer {
        table: &table,
        nodes: &BTreeMap::new(),
        options,
        moves_ha_guests: false,
        may_stop: None,
        upgraded: &[],
    };
    let placement = placer.place(node, guests, &other_nodes(snapshot, node));
    let mut obstacles = placement.obstacles();
    if harm::kill(node, Some(guests), &table, &snapshot.observed()).is_some() {
        let arm = "run `ha-manager crm-command arm-ha`";
        obstacles.push(format!("HA is disarmed, so it does not move its guests off {node}; {arm}"));
    }
    Forecast { obstacles, effects: placement.effects() }
}

/// One line for each guest that the administrator's command may fail to move off a node.
pub fn drain_effects(snapshot: &ClusterSnapshot, node: &str, options: Options) -> Vec<String> {
    let mut lines = hindered(snapshot, node);
    let outlook = outlook(snapshot, node).unwrap_or_default();
    let movable = movable_by_ha(&outlook);
    if options.no_ha && !movable.is_empty() {
        let guests = snapshot.guest_table().named(&movable);
        lines.push(format!("without its maintenance mode, HA may undo the drain of {guests}"));
    }
    lines.extend(outlook.unmovable.into_iter().map(|guests| guests.message));
    lines.into_iter().map(|line| format!("{node}: {line}")).collect()
}

fn other_nodes<'a>(snapshot: &'a ClusterSnapshot, node: &str) -> Vec<&'a str> {
    online_nodes(snapshot).into_iter().filter(|other| *other != node).collect()
}

/// The members that are online, in the order of the status.
pub fn online_nodes(snapshot: &ClusterSnapshot) -> Vec<&str> {
    let nodes = snapshot.cluster.status.iter().flat_map(|status| &status.nodes);
    nodes.filter(|node| node.online).map(|node| node.name.as_str()).collect()
}

/// `None` if the node's agent does not report its guests.
pub fn outlook(snapshot: &ClusterSnapshot, node: &str) -> Option<Outlook> {
    Outlook::new(&snapshot.guest_table(), node, &other_nodes(snapshot, node))
}

/// The guests of HA, without those that are known to be unable to move.
pub fn movable_by_ha(outlook: &Outlook) -> BTreeSet<u32> {
    let stuck = outlook.unmovable.iter().filter(|it| it.is_certain);
    &outlook.of_ha - &stuck.flat_map(|it| it.guests.iter().copied()).collect::<BTreeSet<u32>>()
}

/// The guests that run on a node, if that is known.
pub fn running_on(snapshot: &ClusterSnapshot, node: &str) -> Option<BTreeSet<u32>> {
    let (host, _) = snapshot.hosts.iter().find(|(_, host)| live::node_name(host) == node)?;
    let running = snapshot.running_guests().remove(host)??;
    Some(running.into_iter().filter_map(|id| u32::try_from(id).ok()).collect())
}

/// Whether Ceph has an OSD on a node.
pub fn has_osds(snapshot: &ClusterSnapshot, node: &str) -> bool {
    let observed = snapshot.observed();
    let mut references =
        observed.hosts.values().filter(|it| it.hostname == node).flat_map(|it| &it.references);
    references.any(|it| it.kind == ReferenceKind::CephService && it.name.starts_with("osd"))
}

/// Names the running guests outside HA that no other node can start as they are.
fn hindered(snapshot: &ClusterSnapshot, node: &str) -> Vec<String> {
    let table = snapshot.guest_table();
    let others = other_nodes(snapshot, node);
    let mut by_reason: BTreeMap<String, BTreeSet<u32>> = BTreeMap::new();
    for guest in table.guests_of(node).unwrap_or_default() {
        if guest.is_started_by_ha() || guest.is_running() == Some(false) {
            continue;
        }
        let hindrances: Vec<_> = others.iter().filter_map(|it| guest.hindrance_on(it)).collect();
        if let Some(first) = hindrances.first().filter(|_| hindrances.len() == others.len()) {
            by_reason.entry(first.to_string()).or_default().insert(guest.id);
        }
    }
    let line = |(why, ids)| {
        format!("the drain may leave {}, because {why}", snapshot.guest_table().named(ids))
    };
    by_reason.iter().map(line).collect()
}
