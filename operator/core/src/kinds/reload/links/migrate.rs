//! Moves a link to other addresses or another port, keeping its number.
//!
//! corosync can do neither on a running link. It rejects a reload with other addresses, and it
//! shows but ignores a new port (corosync.md 5.2, 5.3). So a temporary link with a free number
//! carries the traffic during the move (corosync.md 6.2).
//!
//! The stages add the temporary link at the new addresses, remove the old link, add it again at the
//! new addresses, and remove the temporary link. The final configuration differs from the first
//! only in the addresses or the port.

use std::collections::btree_map::Entry;
use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::net::IpAddr;

use crate::conf::{Config, Document, EditError, LinkOptions, QUICK_MILLIS, default_port, edit};
use crate::ids::{LinkNumber, NodeId};
use crate::kinds::common::plan::addresses;
use crate::kinds::common::plan::addresses::Owners;
use crate::kinds::common::plan::baseline::{Baseline, Member};
use crate::kinds::common::plan::builder::PlanBuilder;
use crate::kinds::common::plan::temporary_timers::{has_fast_pings, with_fast_pings};
use crate::reason::Obstacle;
use crate::situation::desired::DesiredCluster;

/// The destination of a link.
#[derive(Debug)]
pub struct Move {
    /// The addresses of all nodes, including unchanged ones.
    addresses: BTreeMap<NodeId, String>,
    /// The new port, if it changes.
    port: Option<u16>,
    /// The new network or addresses, for messages. Empty if only the port changes.
    places: Vec<String>,
}

impl Move {
    /// The address of every node after the move.
    pub const fn addresses(&self) -> &BTreeMap<NodeId, String> {
        &self.addresses
    }

    /// The new port, if it changes.
    pub const fn port(&self) -> Option<u16> {
        self.port
    }

    /// Formats the new addresses as a suffix for the link's name.
    fn at(&self) -> String {
        if self.places.is_empty() {
            String::new()
        } else {
            format!(" at {}", self.places.join(" and "))
        }
    }
}

impl fmt::Display for Move {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let port = self.port.map(|port| format!("port {port}"));
        f.write_str(&self.places.iter().cloned().chain(port).collect::<Vec<_>>().join(" and "))
    }
}

/// The link that carries the traffic during a move.
#[derive(Debug, Clone, Copy)]
pub enum Fallback {
    /// A temporary link with this number, at the new addresses.
    Temporary(LinkNumber),
    /// The other links, because no number is free.
    Others,
}

/// Returns the destination of a link, or `None` if it already matches the spec.
pub fn wanted(
    desired: &DesiredCluster,
    baseline: &Baseline<'_>,
    link: LinkNumber,
    owners: &mut Owners,
) -> Result<Option<Move>, Obstacle> {
    let current = |id: &NodeId| baseline.config.node(*id)?.addresses.get(&link);
    let must_move = |(id, member): &(NodeId, Member<'_>)| {
        !current(id).is_some_and(|now| satisfies_spec(desired, link, *member, now))
    };
    let moving = baseline.members().map(|(id, member)| (*id, *member)).filter(must_move);
    let mut addresses = addresses::wanted_by_all(desired, moving, link, owners)?;
    let port = desired.link_options(link).port.filter(|port| *port != baseline.config.port(link));
    if addresses.is_empty() && port.is_none() {
        return Ok(None);
    }
    let place = |(id, new)| format!("{new} on {}", baseline.nodes[id].0.node.name);
    let places = match addresses::network(desired, link) {
        Some(network) if addresses.len() > 1 => vec![network.to_string()],
        Some(_) | None => addresses.iter().map(place).collect(),
    };
    // corosync sees a new link, so unchanged addresses must still exist on their hosts.
    for (id, member) in baseline.members() {
        if let (Entry::Vacant(stays), Some(now)) = (addresses.entry(*id), current(id)) {
            addresses::is_on_host(*member, link, now)?;
            stays.insert(now.clone());
        }
    }
    Ok(Some(Move { addresses, port, places }))
}

/// Whether the current address satisfies the spec. Any of several addresses in the link's network
/// does. An address that the host has replaced with another does not.
fn satisfies_spec(
    desired: &DesiredCluster,
    link: LinkNumber,
    member: Member<'_>,
    now: &str,
) -> bool {
    match (member.node.addresses.get(&link), addresses::network(desired, link)) {
        (Some(stated), _) => addresses::same(stated, now),
        (None, Some(network)) => now.parse::<IpAddr>().is_ok_and(|ip| {
            let mut here = member.view.addresses_in(network);
            network.contains(&ip)
                && (here.next().is_none_or(|first| first == ip) || here.next().is_some())
        }),
        (None, None) => true,
    }
}

/// Chooses what carries the traffic while a link moves, preferably a temporary link with the lowest
/// free number. Link 0 is never used for that, because it makes the token timeout depend on the
/// number of nodes.
pub fn fallback(baseline: &Baseline<'_>, link: LinkNumber) -> Option<Fallback> {
    let config = &baseline.config;
    let taken =
        |number: &LinkNumber| config.has_link(*number) || config.interfaces.contains_key(number);
    let free = LinkNumber::all().skip(1).find(|number| !taken(number));
    let others = || baseline.connected_links().iter().any(|other| *other != link);
    free.map(Fallback::Temporary).or_else(|| others().then_some(Fallback::Others))
}

/// Adds the stages that move a link.
pub fn stages(
    builder: &mut PlanBuilder<'_>,
    link: LinkNumber,
    to: &Move,
    fallback: Fallback,
) -> Result<(), Obstacle> {
    let token = builder.config().token_in_force_millis();
    // Only link 0 affects the token timeout (corosync.md 6.2).
    let keep_token = |document: Result<Document, EditError>| match link {
        LinkNumber::ZERO => edit::hold_token(&document?, token),
        _other => document,
    };
    let moved = moved(builder.document(), link, to);
    let mut old = builder.links().clone();
    let others: BTreeSet<_> = old.iter().copied().filter(|other| *other != link).collect();
    let with = |more: &[LinkNumber]| others.iter().chain(more).copied().collect::<BTreeSet<_>>();

    let Fallback::Temporary(temporary) = fallback else {
        let summary =
            format!("Remove link {link} from every node; the other links carry the traffic");
        builder
            .write(summary, &others, |document| keep_token(edit::remove_link(document, link)))?;
        let summary = format!("Re-add link {link} with {to}");
        return builder.write(summary, &with(&[link]), |_| moved);
    };
    // knet needs `knet_pong_count` pongs to mark a link connected, which by default takes 2 s.
    let (interval, _) = builder.config().pings_millis(link);
    let options = LinkOptions {
        port: temporary_port(builder.config(), temporary, to),
        ping_interval_millis: Some(interval.min(QUICK_MILLIS)),
        ..builder.config().link_options(link)
    };
    let add = |document: &Document| edit::add_link(document, temporary, &to.addresses, &options);
    let moved_with_fast_pings =
        moved.clone().and_then(|document| with_fast_pings(document, builder.config(), link));

    let summary = format!("Add temporary link {temporary}{} for the move of link {link}", to.at());
    old.insert(temporary);
    builder.write(summary, &old, |document| keep_token(add(document)))?;
    let summary = format!("Remove link {link} from every node");
    builder.write(summary, &with(&[temporary]), |document| {
        keep_token(edit::remove_link(document, link))
    })?;
    let summary = format!("Re-add link {link} with {to}");
    builder
        .write(summary, &with(&[temporary, link]), |_| keep_token(add(&moved_with_fast_pings?)))?;
    let summary = format!("Remove temporary link {temporary} from every node");
    builder.write(summary, &with(&[link]), |_| moved)
}

/// Returns the configuration with only the link's addresses and port changed.
fn moved(document: &Document, link: LinkNumber, to: &Move) -> Result<Document, EditError> {
    let document = edit::set_addresses(document, link, &to.addresses)?;
    let port = LinkOptions { port: to.port, ..LinkOptions::default() };
    if to.port.is_some() { edit::set_link_options(&document, link, &port) } else { Ok(document) }
}

/// Returns the links that kept the short ping interval from an interrupted move, if its temporary
/// link is being removed.
pub fn left_quick(
    desired: &DesiredCluster,
    config: &Config,
    removed: &BTreeSet<LinkNumber>,
) -> Vec<LinkNumber> {
    let is_quick = |link: &LinkNumber| has_fast_pings(desired, config, *link);
    if !removed.iter().any(is_quick) {
        return Vec::new();
    }
    config.links().difference(removed).copied().filter(is_quick).collect()
}

/// Returns a free port for the temporary link if its default port is in use. It shares the
/// addresses of the moved link, so it needs its own port.
fn temporary_port(config: &Config, temporary: LinkNumber, to: &Move) -> Option<u16> {
    let taken: BTreeSet<u16> =
        config.links().into_iter().map(|link| config.port(link)).chain(to.port).collect();
    if !taken.contains(&default_port(temporary)) {
        return None;
    }
    (default_port(LinkNumber::ZERO)..=u16::MAX).find(|port| !taken.contains(port))
}
