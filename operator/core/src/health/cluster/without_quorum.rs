//! What the administrator can do if offline nodes have taken quorum with them.

use super::view::{Cluster, Member};
use crate::conf::quorum::is_quorate;
use crate::reason::code::Code;
use crate::reason::{Means, STEP, Step};
use crate::situation::problem::{Problem, listed};

/// Adds the two ways on without those nodes. Both concern all of them, so only the first one has them.
pub(super) fn advise_without_quorum(cluster: &Cluster<'_>, found: &mut [Problem]) {
    let Some(main) = cluster.main_partition().filter(|main| !main.quorate) else { return };
    let is_offline = |member: &Member<'_>| {
        let is_off = |it: &&Problem| matches!(it.code, Code::NodeOffline | Code::NodeAway);
        found.iter().filter(is_off).any(|it| it.subject.concerns(member.name()))
    };
    let (present, missing): (Vec<_>, Vec<_>) =
        cluster.members.iter().copied().partition(|it| main.members.contains(&it.node.id));
    let are_all_offline = missing.iter().all(is_offline);
    let Some(first) = found.iter_mut().find(|it| it.code == Code::NodeOffline) else { return };
    let names = listed(missing.iter().map(Member::name));
    let force = force_quorum(cluster, &present);
    // Without the server, one partition cannot tell that a majority is off and not just cut off.
    let is_safe =
        are_all_offline && (cluster.scope.has_all_reports || !may_have_quorum(cluster, &missing));
    if let Some(node) = present.first().filter(|_| is_safe) {
        let template = format!(
            ". If a guest has to start before that, check that the power of {names} is off, and run \
             {STEP}. Otherwise the same guest can start twice"
        );
        let force = Means::Shell { command: force.clone(), nodes: vec![node.name().to_owned()] };
        first.add_steps(Step::fill(&template, [force]));
    }
    if is_safe && cluster.repair().is_none() {
        let gone = if missing.len() > 1 { format!("{names} are all") } else { "it is".to_owned() };
        let removals: String =
            missing.iter().map(|it| [" && pvecm delnode ", it.name()].concat()).collect();
        let give_up = format!(". If {gone} gone permanently: `{force}{removals}`");
        first.add_steps(vec![Step::new(give_up, Means::Manual)]);
    }
}

/// The start of a command that needs quorum, if only a node without a cluster is missing for that.
pub(super) fn regain_quorum(cluster: &Cluster<'_>, empty: Member<'_>) -> Option<String> {
    let main = cluster.main_partition().filter(|main| !main.quorate)?;
    let others: Vec<_> =
        cluster.members.iter().copied().filter(|it| it.node.id != empty.node.id).collect();
    let are_present = others.iter().all(|it| main.members.contains(&it.node.id));
    are_present.then(|| format!("{} && ", force_quorum(cluster, &others)))
}

fn votes(members: &[Member<'_>]) -> u64 {
    members.iter().map(|member| u64::from(member.node.votes())).sum()
}

fn may_have_quorum(cluster: &Cluster<'_>, missing: &[Member<'_>]) -> bool {
    let of_nodes = votes(&cluster.members);
    let quorum = &cluster.config.quorum;
    let of_device = quorum.device.as_ref().map_or(0, |device| device.votes_of(of_nodes));
    quorum.two_node || is_quorate(votes(missing) + of_device, of_nodes + of_device)
}

fn force_quorum(cluster: &Cluster<'_>, present: &[Member<'_>]) -> String {
    // corosync expects the votes of a registered QDevice on top of any lowered value.
    let has_device = cluster.config.quorum.device.is_some();
    let first = if has_device { "systemctl stop corosync-qdevice; " } else { "" };
    format!("{first}pvecm expected {}", votes(present))
}
