//! Guards on links and totem settings. Every pair of nodes keeps a link that is known to work.

use std::collections::BTreeSet;

use crate::change::Probe;
use crate::conf::{Config, UnsetKey, derived_pings};
use crate::ids::{LinkNumber, NodeId};
use crate::kinds::common::guard::input::{GuardInput, ParsedConfig, Step};
use crate::reason::refusal::Refusal;

/// Prevents a reload that silently applies nothing. corosync rejects the whole file if an existing
/// link's address changes, and reports the error only on the issuing node (corosync.md 5.2).
pub(crate) fn check_addresses_unchanged(case: &GuardInput<'_>) -> Result<(), Refusal> {
    for step in &case.steps {
        let Some(before) = &step.before else { continue };
        for node in &before.config.nodes {
            for (link, old) in &node.addresses {
                let new = step.config.config.node(node.id).and_then(|new| new.addresses.get(link));
                if new.is_some_and(|new| new != old) {
                    let stage = step.number;
                    let node = node.id;
                    let link = *link;
                    return Err(Refusal::AddressMoves { stage, node, link });
                }
            }
        }
    }
    Ok(())
}

/// Prevents a node from being isolated at its next restart. After a reload, corosync shows a link's
/// new port but keeps using the old one (corosync.md 5.3). A restarted node is then alone on the
/// new port (corosync.md 6.4).
pub(crate) fn check_ports_unchanged(case: &GuardInput<'_>) -> Result<(), Refusal> {
    for step in &case.steps {
        let Some(before) = &step.before else { continue };
        let old = &before.config;
        let new = &step.config.config;
        let was = old.links();
        let is = new.links();
        let mut both = was.intersection(&is);
        if let Some(link) = both.find(|link| old.port(**link) != new.port(**link)) {
            return Err(Refusal::PortMoves { stage: step.number, link: *link });
        }
    }
    Ok(())
}

/// Prevents working links from flapping. knet takes a link down when the last reply is older than
/// the ping timeout, so the ping interval must be shorter. A reload does not warn about this
/// (corosync.md 5.3).
pub(crate) fn check_ping_intervals(case: &GuardInput<'_>) -> Result<(), Refusal> {
    for step in &case.steps {
        let new = &step.config.config;
        let old = step.before.as_ref().map(|parsed| &parsed.config);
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

/// Prevents a redundant link that does not really exist. corosync 3.1.7 silently uses one socket
/// for two links with the same address and port. One link would pass its probe through the other,
/// and be missing when it is needed.
pub(crate) fn check_sockets_distinct(case: &GuardInput<'_>) -> Result<(), Refusal> {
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

/// Returns the links that share a socket with a lower-numbered link.
fn shared_sockets(config: &Config) -> BTreeSet<(NodeId, LinkNumber)> {
    let mut shared = BTreeSet::new();
    for node in &config.nodes {
        let mut used = BTreeSet::new();
        for (link, address) in &node.addresses {
            if !used.insert((address, config.port(*link))) {
                shared.insert((node.id, *link));
            }
        }
    }
    shared
}

/// A bit set of link numbers. It is compact because 64 nodes have 2016 pairs to check per stage.
type Links = u8;

fn links(numbers: impl IntoIterator<Item = LinkNumber>) -> Links {
    numbers.into_iter().fold(0, |links, number| links | 1 << number.get())
}

/// The links of each node before and after a stage, indexed like the sorted node IDs.
struct StageLinks {
    stage: usize,
    writes: bool,
    before: Vec<Links>,
    left: Vec<Links>,
    /// Like `left`, but including the nodes that join in the stage.
    with_joiners: Vec<Links>,
    proven: Links,
}

/// Prevents the isolation of every node. corosync silently accepts the removal of the last working
/// link (corosync.md 6.3). A pair of nodes that loses a link must keep one that was seen connected,
/// before the plan or by the checks of an earlier stage. A pair without a working link may gain
/// one.
pub(crate) fn check_pairs_keep_verified_link(case: &GuardInput<'_>) -> Result<(), Refusal> {
    let Some(parent) = &case.parent else {
        return Ok(());
    };
    let configs = case.steps.iter().map(|step| &step.config).chain([parent]);
    let ids: BTreeSet<NodeId> = configs.flat_map(ParsedConfig::ids).collect();
    let ids: Vec<NodeId> = ids.into_iter().collect();
    let stages: Vec<StageLinks> = case.steps.iter().map(|step| stage_links(step, &ids)).collect();
    let addresses = addresses(parent, &ids, &parent.ids());
    let working: Vec<_> = ids.iter().map(|id| working(case, parent, *id, &ids)).collect();
    for one in 0..ids.len() {
        for other in one + 1..ids.len() {
            let connected = working[one][other] & working[other][one];
            let verified = addresses[one] & addresses[other] & connected;
            if let Some(stage) = loses_all(&stages, one, other, verified) {
                let one = ids[one];
                let other = ids[other];
                return Err(Refusal::NoVerifiedLink { stage, one, other });
            }
        }
    }
    Ok(())
}

/// Returns the stage in which a pair loses a link and has no verified link left.
fn loses_all(
    stages: &[StageLinks],
    one: usize,
    other: usize,
    mut verified: Links,
) -> Option<usize> {
    stages.iter().find_map(|stage_links| {
        let of_both = |links: &[Links]| links[one] & links[other];
        let left = of_both(&stage_links.left);
        if stage_links.writes {
            verified &= left;
            if of_both(&stage_links.before) & !left != 0 && verified == 0 {
                return Some(stage_links.stage);
            }
        }
        verified |= of_both(&stage_links.with_joiners) & stage_links.proven;
        None
    })
}

fn stage_links(step: &Step<'_>, ids: &[NodeId]) -> StageLinks {
    let joined = step.running.iter().chain(step.stage.joining.keys()).copied().collect();
    let proven = |probe: &Probe| match probe {
        Probe::LinkConnected { link } => Some(*link),
        Probe::RunningValue { .. }
        | Probe::StartedWith { .. }
        | Probe::AuthkeyTaken {}
        | Probe::Membership { .. } => None,
    };
    let before = step.before.as_ref().map(|before| addresses(before, ids, &step.running));
    StageLinks {
        stage: step.number,
        writes: step.writes(),
        before: before.unwrap_or_else(|| vec![0; ids.len()]),
        left: addresses(&step.config, ids, &step.running),
        with_joiners: addresses(&step.config, ids, &joined),
        proven: links(step.stage.probes.iter().filter_map(proven)),
    }
}

/// Returns the links on which each node has an address. Nodes that are not `up` have none.
fn addresses(parsed: &ParsedConfig, ids: &[NodeId], up: &BTreeSet<NodeId>) -> Vec<Links> {
    let of = |id| parsed.config.node(id).map_or(0, |node| links(node.addresses.keys().copied()));
    ids.iter().map(|id| if up.contains(id) { of(*id) } else { 0 }).collect()
}

/// Returns, for each peer, the links that a member does not report as down.
fn working(case: &GuardInput<'_>, parent: &ParsedConfig, id: NodeId, ids: &[NodeId]) -> Vec<Links> {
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

/// Prevents an unnoticed switch to unencrypted traffic. If the crypto keys vanish from the file, a
/// reload disables encryption and reports success (corosync.md 5.6). Encryption may change only to
/// what the spec says.
pub(crate) fn check_encryption_kept(case: &GuardInput<'_>) -> Result<(), Refusal> {
    for step in &case.steps {
        let Some(before) = &step.before else { continue };
        let old = before.config.crypto();
        let new = step.config.config.crypto();
        let desired = case.situation.desired.totem;
        let desired = desired.cipher == Some(new.cipher) && desired.hash == Some(new.hash);
        if new != old && !desired {
            let cipher = new.cipher;
            let hash = new.hash;
            return Err(Refusal::CryptoMoves { stage: step.number, cipher, hash });
        }
    }
    Ok(())
}

/// Prevents short stalls from evicting nodes. corosync scales the token timeout by the number of
/// nodes with a `ring0_addr`, so without link 0 it drops from 22.5 s to 3 s for 32 nodes
/// (corosync.md 6.2). The timeout may shrink only if the spec sets it or takes it back, and never
/// through the removal of link 0.
pub(crate) fn check_token_timeout_kept(case: &GuardInput<'_>) -> Result<(), Refusal> {
    let totem = case.situation.desired.totem;
    let unset = case.situation.unset_keys;
    let is_stated = totem.token_millis.is_some() || totem.token_coefficient_millis.is_some();
    let is_reset = unset.contains(&UnsetKey::Token) || unset.contains(&UnsetKey::TokenCoefficient);
    let managed = is_stated || is_reset;
    for step in &case.steps {
        let Some(before) = &step.before else { continue };
        let old = token(before);
        let new = token(&step.config);
        let loses_zero = counts_nodes(before) && !counts_nodes(&step.config);
        let same_nodes = before.ids() == step.config.ids();
        if new < old && (loses_zero || same_nodes && !managed) {
            let from_millis = old;
            let to_millis = new;
            return Err(Refusal::TokenShrinks { stage: step.number, from_millis, to_millis });
        }
    }
    Ok(())
}

/// Prevents a broken cable from causing a membership change. corosync derives the ping times from
/// the token timeout one reload late (corosync.md 5.4). With a shorter timeout and the old ping
/// times, the token is lost before the link is found dead. A second reload must therefore follow
/// and probe the ping times.
pub(crate) fn check_ping_times_updated(case: &GuardInput<'_>) -> Result<(), Refusal> {
    for (at, step) in case.steps.iter().enumerate() {
        let Some(before) = &step.before else { continue };
        let same_nodes = before.ids() == step.config.ids();
        let follows = !derived_pings(&step.config.config).is_empty();
        if !same_nodes || !follows || token(before) == token(&step.config) {
            continue;
        }
        if !case.steps[at + 1..].iter().any(|later| later.writes() && proves_pings(later)) {
            return Err(Refusal::PingsLate { stage: step.number });
        }
    }
    Ok(())
}

fn proves_pings(step: &Step<'_>) -> bool {
    let mut pings = derived_pings(&step.config.config).into_iter();
    pings.all(|(key, value)| {
        step.stage.probes.contains(&Probe::RunningValue { key, value: Some(value) })
    })
}

fn token(parsed: &ParsedConfig) -> u32 {
    parsed.config.token_in_force_millis()
}

fn counts_nodes(parsed: &ParsedConfig) -> bool {
    parsed.config.has_link(LinkNumber::ZERO)
}
