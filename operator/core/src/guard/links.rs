//! Guards on links: every pair keeps one that is known to work.

use std::collections::BTreeSet;

use super::input::{GuardInput, Step, Text};
use super::refusal::Refusal;
use crate::change::Probe;
use crate::conf::Config;
use crate::ids::{LinkNumber, NodeId};

/// corosync refuses the whole reload when an address of an existing link changes, with exit code 0
/// for everybody but the issuer (corosync.md 5.2): nothing else of the text would be in force either.
pub(super) fn addresses_stay(case: &GuardInput<'_>) -> Result<(), Refusal> {
    for step in &case.steps {
        let Some(before) = &step.before else { continue };
        for node in &before.config.nodes {
            for (link, old) in &node.addresses {
                let new = step.config.config.node(node.id).and_then(|new| new.addresses.get(link));
                if new.is_some_and(|new| new != old) {
                    let (stage, node, link) = (step.number, node.id, *link);
                    return Err(Refusal::AddressMoves { stage, node, link });
                }
            }
        }
    }
    Ok(())
}

/// corosync shows another port of a running link and goes on with the old one (corosync.md 5.3); a node
/// that restarts then is alone on the new one and not quorate (corosync.md 6.4).
pub(super) fn ports_stay(case: &GuardInput<'_>) -> Result<(), Refusal> {
    for step in &case.steps {
        let Some(before) = &step.before else { continue };
        let (old, new) = (&before.config, &step.config.config);
        let (was, is) = (old.links(), new.links());
        let mut both = was.intersection(&is);
        if let Some(link) = both.find(|link| old.port(**link) != new.port(**link)) {
            return Err(Refusal::PortMoves { stage: step.number, link: *link });
        }
    }
    Ok(())
}

/// knet takes a link down once the last answer is older than the ping timeout. Asked more rarely than that, every link
/// that works goes down and comes back without end, and a reload says nothing of it (corosync.md 5.3).
pub(super) fn pings_come_in_time(case: &GuardInput<'_>) -> Result<(), Refusal> {
    for step in &case.steps {
        let (new, old) = (&step.config.config, step.before.as_ref().map(|text| &text.config));
        let was =
            |link| old.is_some_and(|old| old.has_link(link) && old.is_pinged_too_rarely(link));
        let is_late = |link: &LinkNumber| new.is_pinged_too_rarely(*link) && !was(*link);
        if let Some(link) = new.links().into_iter().find(is_late) {
            let (interval_millis, timeout_millis) = new.pings_millis(link);
            let stage = step.number;
            return Err(Refusal::PingsTooRare { stage, link, interval_millis, timeout_millis });
        }
    }
    Ok(())
}

/// Two links of one node with one address and one port: corosync takes that without a word and sends
/// both through the same socket (seen with 3.1.7). One of them would count as verified by the other,
/// and not be there when it has to carry alone.
pub(super) fn links_have_sockets_of_their_own(case: &GuardInput<'_>) -> Result<(), Refusal> {
    for step in &case.steps {
        let before = step.before.as_ref().map(|before| &before.config);
        for (node, link) in shared_sockets(&step.config.config) {
            if !before.is_some_and(|before| shared_sockets(before).contains(&(node, link))) {
                return Err(Refusal::SharedSocket { stage: step.number, node, link });
            }
        }
    }
    Ok(())
}

/// The links that have the socket of a lower one.
fn shared_sockets(config: &Config) -> BTreeSet<(NodeId, LinkNumber)> {
    let mut shared = BTreeSet::new();
    for node in &config.nodes {
        let mut taken = BTreeSet::new();
        for (link, address) in &node.addresses {
            if !taken.insert((address, config.port(*link))) {
                shared.insert((node.id, *link));
            }
        }
    }
    shared
}

/// Links as the bits of their numbers: 64 nodes are 2016 pairs, and every stage looks at them all.
type Links = u8;

fn links(numbers: impl IntoIterator<Item = LinkNumber>) -> Links {
    numbers.into_iter().fold(0, |links, number| links | 1 << number.get())
}

/// What a stage does to the links on which nodes have addresses, each node at its place in the list of ids.
struct Turn {
    stage: usize,
    writes: bool,
    before: Vec<Links>,
    left: Vec<Links>,
    /// With those that join in it.
    then: Vec<Links>,
    proven: Links,
}

/// Removing the last link that works is taken by corosync without a word and leaves every node alone
/// (corosync.md 6.3). So each pair that loses a link keeps one on which it was seen connected: before
/// the plan, or by an earlier stage's probes. A pair whose links are all broken may gain one.
pub(super) fn pairs_keep_a_verified_link(case: &GuardInput<'_>) -> Result<(), Refusal> {
    let Some(parent) = &case.parent else {
        return Ok(());
    };
    let texts = case.steps.iter().map(|step| &step.config).chain([parent]);
    let ids: BTreeSet<NodeId> = texts.flat_map(Text::ids).collect();
    let ids: Vec<NodeId> = ids.into_iter().collect();
    let turns: Vec<Turn> = case.steps.iter().map(|step| turn(step, &ids)).collect();
    let addresses = addresses(parent, &ids, &parent.ids());
    let working: Vec<_> = ids.iter().map(|id| working(case, parent, *id, &ids)).collect();
    for one in 0..ids.len() {
        for other in one + 1..ids.len() {
            let connected = working[one][other] & working[other][one];
            let verified = addresses[one] & addresses[other] & connected;
            if let Some(stage) = loses_all(&turns, (one, other), verified) {
                let (one, other) = (ids[one], ids[other]);
                return Err(Refusal::NoVerifiedLink { stage, one, other });
            }
        }
    }
    Ok(())
}

/// The stage in which a pair loses a link and has none left that was verified.
fn loses_all(turns: &[Turn], (one, other): (usize, usize), mut verified: Links) -> Option<usize> {
    turns.iter().find_map(|turn| {
        let of_both = |links: &[Links]| links[one] & links[other];
        let left = of_both(&turn.left);
        if turn.writes {
            verified &= left;
            if of_both(&turn.before) & !left != 0 && verified == 0 {
                return Some(turn.stage);
            }
        }
        verified |= of_both(&turn.then) & turn.proven;
        None
    })
}

fn turn(step: &Step<'_>, ids: &[NodeId]) -> Turn {
    let joined = step.running.iter().chain(step.stage.joining.keys()).copied().collect();
    let proven = |probe: &Probe| match probe {
        Probe::LinkConnected { link } => Some(*link),
        Probe::RunningValue { .. }
        | Probe::StartedWith { .. }
        | Probe::AuthkeyTaken {}
        | Probe::Membership { .. } => None,
    };
    let before = step.before.as_ref().map(|before| addresses(before, ids, &step.running));
    Turn {
        stage: step.number,
        writes: step.writes(),
        before: before.unwrap_or_else(|| vec![0; ids.len()]),
        left: addresses(&step.config, ids, &step.running),
        then: addresses(&step.config, ids, &joined),
        proven: links(step.stage.probes.iter().filter_map(proven)),
    }
}

/// The links on which each node has an address, as far as it is `up`.
fn addresses(text: &Text, ids: &[NodeId], up: &BTreeSet<NodeId>) -> Vec<Links> {
    let of = |id| text.config.node(id).map_or(0, |node| links(node.addresses.keys().copied()));
    ids.iter().map(|id| if up.contains(id) { of(*id) } else { 0 }).collect()
}

/// The links that a member does not report as broken, to each node.
fn working(case: &GuardInput<'_>, parent: &Text, id: NodeId, ids: &[NodeId]) -> Vec<Links> {
    let view = parent.config.node(id).and_then(|node| case.view(case.node(&node.name)?));
    let Some(view) = view else { return vec![0; ids.len()] };
    let mut working = vec![Links::MAX; ids.len()];
    for (link, to) in &view.link_faults {
        if let Ok(to) = ids.binary_search(to) {
            working[to] &= !links([*link]);
        }
    }
    working
}
