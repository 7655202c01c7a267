//! Tells the administrator what a maintenance does to the guests, before and after.

use std::collections::{BTreeMap, BTreeSet};

use pvecm_core::pve::references::ReferenceKind;
use pvecm_core::rollout::maintenance::harm::{Harm, Reboot, is_ha_active};
use pvecm_core::rollout::maintenance::outlook::Outlook;
use pvecm_core::situation::guest_table::named_guests;

use super::options::Options;
use crate::source::live::{self, ClusterSnapshot};

/// How a node's guests leave it before the reboot.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Leaving {
    /// The reboot shuts them down.
    Never,
    /// HA moves its own.
    ByHa,
    /// The administrator's command moves them all.
    ByDrain,
    /// HA moves its own, and the command the others.
    ByBoth,
}

impl Leaving {
    pub fn new(snapshot: &ClusterSnapshot, options: Options, is_drained: bool) -> Self {
        match (is_drained, moves_ha_guests(snapshot, options)) {
            (true, true) => Self::ByBoth,
            (true, false) => Self::ByDrain,
            (false, true) => Self::ByHa,
            (false, false) => Self::Never,
        }
    }
}

fn moves_ha_guests(snapshot: &ClusterSnapshot, options: Options) -> bool {
    !options.no_ha && is_ha_active(&snapshot.observed())
}

/// The harm to its guests for which the operator would refuse a node.
pub fn harm<'a>(snapshot: &ClusterSnapshot, node: &'a str, options: Options) -> Option<Harm<'a>> {
    let running = running_on(snapshot, node);
    let reboot = Reboot {
        running: running.as_ref(),
        moves_ha_guests: moves_ha_guests(snapshot, options),
        allows_shutdown: options.allow_shutdown,
    };
    reboot.harm(node, &snapshot.guest_table(), &snapshot.observed())
}

/// The members that are online, in the order of the status.
pub fn online_nodes(snapshot: &ClusterSnapshot) -> Vec<&str> {
    let nodes = snapshot.cluster.status.iter().flat_map(|status| &status.nodes);
    nodes.filter(|node| node.online).map(|node| node.name.as_str()).collect()
}

/// `None` if the node's agent does not report its guests.
pub fn outlook(snapshot: &ClusterSnapshot, node: &str) -> Option<Outlook> {
    let mut others = online_nodes(snapshot);
    others.retain(|other| *other != node);
    Outlook::new(&snapshot.guest_table(), node, &others)
}

/// The guests of HA, without those that are known to be unable to move.
pub fn movable_by_ha(outlook: &Outlook) -> BTreeSet<u32> {
    let stuck = outlook.unmovable.iter().filter(|it| it.is_certain);
    &outlook.of_ha - &stuck.flat_map(|it| it.guests.iter().copied()).collect::<BTreeSet<u32>>()
}

/// The reasons for which HA's maintenance mode cannot empty a node, in the operator's words.
pub fn obstacles_of_ha(snapshot: &ClusterSnapshot, node: &str) -> Vec<String> {
    let unmovable = outlook(snapshot, node).into_iter().flat_map(|it| it.unmovable);
    unmovable.filter(|it| it.is_certain).map(|it| it.message).collect()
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

/// One line for each effect of a node's reboot on its running guests.
pub fn effects(snapshot: &ClusterSnapshot, node: &str, leaving: Leaving) -> Vec<String> {
    if running_on(snapshot, node).is_some_and(|running| running.is_empty()) {
        return Vec::new();
    }
    let Some(outlook) = outlook(snapshot, node) else {
        return vec![format!(
            "{node}: it is unknown which guests would start again after a reboot"
        )];
    };
    let movable = movable_by_ha(&outlook);
    let Outlook { restarted, of_ha, staying_off, unmovable } = outlook;
    let shut_down = match leaving {
        Leaving::Never => &restarted | &staying_off,
        Leaving::ByHa => &(&restarted | &staying_off) - &of_ha,
        Leaving::ByDrain | Leaving::ByBoth => BTreeSet::new(),
    };
    let is_drained = matches!(leaving, Leaving::ByDrain | Leaving::ByBoth);
    let mut lines = if is_drained { hindered(snapshot, node) } else { Vec::new() };
    if !shut_down.is_empty() {
        lines.push(format!("a reboot shuts down {}", named_guests(&shut_down)));
    }
    if !staying_off.is_empty() {
        let condition = if is_drained { " if shut down there" } else { "" };
        let guests = named_guests(&staying_off);
        let them = if staying_off.len() == 1 { "it" } else { "them" };
        lines.push(format!(
            "{guests} would stay off{condition}, because neither onboot nor HA starts {them}"
        ));
    }
    if leaving == Leaving::ByDrain && !movable.is_empty() {
        let guests = named_guests(&movable);
        lines.push(format!("without its maintenance mode, HA may undo the drain of {guests}"));
    }
    lines.extend(unmovable.into_iter().map(|guests| guests.message));
    lines.into_iter().map(|line| format!("{node}: {line}")).collect()
}

/// Names the running guests outside HA that no other node can start as they are.
fn hindered(snapshot: &ClusterSnapshot, node: &str) -> Vec<String> {
    let table = snapshot.guest_table();
    let mut others = online_nodes(snapshot);
    others.retain(|other| *other != node);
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
    let line = |(why, ids)| format!("the drain may leave {}, because {why}", named_guests(ids));
    by_reason.iter().map(line).collect()
}

/// One line for each node on which some of these guests are stopped, with the command that starts them.
/// The guests of the node that is `going_down` count as stopped.
pub fn start_advice(
    snapshot: &ClusterSnapshot,
    ids: &BTreeSet<u32>,
    going_down: Option<&str>,
) -> Vec<String> {
    let mut stopped: BTreeMap<String, BTreeSet<u32>> = BTreeMap::new();
    for host in snapshot.hosts.values() {
        let node = live::node_name(host);
        let running = running_on(snapshot, &node).filter(|_| going_down != Some(&node));
        let configured = host.status.iter().flat_map(|status| &status.guests);
        let own = configured.filter_map(|id| u32::try_from(*id).ok()).filter(|id| ids.contains(id));
        for id in own.filter(|id| !running.as_ref().is_some_and(|it| it.contains(id))) {
            stopped.entry(node.clone()).or_default().insert(id);
        }
    }
    let line = |(node, ids): (&String, &BTreeSet<u32>)| {
        let when = if going_down == Some(node) { "Off after the reboot" } else { "Still off" };
        let guests = named_guests(ids);
        let list = comma_list(ids);
        format!("{when}: {guests}. On {node}, run `pvenode startall --force 1 --vms {list}`")
    };
    stopped.iter().map(line).collect()
}

pub fn comma_list(items: impl IntoIterator<Item = impl ToString>) -> String {
    items.into_iter().map(|item| item.to_string()).collect::<Vec<_>>().join(",")
}
