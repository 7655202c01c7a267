//! Moves a link to other addresses or another port, while it keeps its number.
//!
//! corosync can do neither on a running link: with other addresses it refuses the whole reload, and another
//! port it shows and ignores (corosync.md 5.2, 5.3). So a helper link under a free number carries the traffic
//! meanwhile (corosync.md 6.2): add the helper at the new place, remove the old link, add the link again at
//! the new place, remove the helper. The last text differs from the first one in the new place only.

use std::collections::btree_map::Entry;
use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::net::IpAddr;

use super::addresses::{self, Owners};
use super::baseline::{Baseline, Member};
use super::builder::PlanBuilder;
use super::links;
use super::report::Obstacle;
use crate::conf::{Config, Document, EditError, LinkOptions, default_port, edit};
use crate::desired::DesiredCluster;
use crate::ids::{LinkNumber, NodeId};

/// How often a link pings while a move waits for it. knet calls it connected after `knet_pong_count` pongs, which takes
/// some two seconds at the interval that follows from the token timeout. People write 200: by the odd figure a later plan
/// knows what a move has left behind.
const QUICK_MILLIS: u32 = 199;

/// Where a link goes.
#[derive(Debug)]
pub(super) struct Move {
    /// Of every node, also of those that stay where they are.
    addresses: BTreeMap<NodeId, String>,
    /// The new port, if that is what changes.
    port: Option<u16>,
    /// Where that is, for people: a network or single addresses. Empty: where the link is.
    places: Vec<String>,
}

impl Move {
    /// The address of every node at the new place.
    pub const fn addresses(&self) -> &BTreeMap<NodeId, String> {
        &self.addresses
    }

    /// The new port, if that is what changes.
    pub const fn port(&self) -> Option<u16> {
        self.port
    }

    /// The new addresses in words that follow on the link's name.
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

/// What carries while a link is away.
#[derive(Debug, Clone, Copy)]
pub(super) enum Fallback {
    /// A link under this number, at the new place.
    Helper(LinkNumber),
    /// The other links: no number is free.
    Others,
}

/// Where the spec wants a link, if that is not where it is.
pub(super) fn wanted(
    desired: &DesiredCluster,
    ground: &Baseline<'_>,
    link: LinkNumber,
    owners: &mut Owners,
) -> Result<Option<Move>, Obstacle> {
    let in_force = |id: &NodeId| ground.config.node(*id)?.addresses.get(&link);
    let mut addresses = BTreeMap::new();
    for (id, member) in &ground.members {
        if !in_force(id).is_some_and(|now| means(desired, (link, *member), now)) {
            let new = addresses::wanted(desired, *member, link)?;
            owners.take(*member, &new)?;
            addresses.insert(*id, new);
        }
    }
    let port = links::options(desired, link).port.filter(|port| *port != ground.config.port(link));
    if addresses.is_empty() && port.is_none() {
        return Ok(None);
    }
    let place = |(id, new)| format!("{new} on {}", ground.members[id].node.host);
    let places = match addresses::network(desired, link) {
        Some(network) if addresses.len() > 1 => vec![network.to_string()],
        Some(_) | None => addresses.iter().map(place).collect(),
    };
    // A node that stays gets its address again, on a link that is new to corosync.
    for (id, member) in &ground.members {
        if let (Entry::Vacant(stays), Some(now)) = (addresses.entry(*id), in_force(id)) {
            addresses::is_on_host(*member, link, now)?;
            stays.insert(now.clone());
        }
    }
    Ok(Some(Move { addresses, port, places }))
}

/// Whether the address in force is one that the spec can mean. With several in the link's network the
/// one in force is as good as any; one that the host has given up for another is not.
fn means(desired: &DesiredCluster, (link, member): (LinkNumber, Member<'_>), now: &str) -> bool {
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

/// What can carry while this link is away: a link under the lowest free number, but not link 0, which
/// would make the token timeout depend on the number of nodes.
pub(super) fn way(ground: &Baseline<'_>, link: LinkNumber) -> Option<Fallback> {
    let config = &ground.config;
    let taken =
        |number: &LinkNumber| config.has_link(*number) || config.interfaces.contains_key(number);
    let free = LinkNumber::all().skip(1).find(|number| !taken(number));
    let others = || links::connected(ground).iter().any(|other| *other != link);
    free.map(Fallback::Helper).or_else(|| others().then_some(Fallback::Others))
}

/// The stages that move a link.
pub(super) fn stages(
    (link, to, way): (LinkNumber, &Move, Fallback),
    builder: &mut PlanBuilder<'_>,
) -> Result<(), Obstacle> {
    let token = builder.config().token_in_force_millis();
    // Only link 0 counts for the token timeout (corosync.md 6.2).
    let held = |text: Result<Document, EditError>| match link {
        LinkNumber::ZERO => edit::hold_token(&text?, token),
        _other => text,
    };
    let there = there(builder.document(), link, to);
    let mut old = builder.links().clone();
    let others: BTreeSet<_> = old.iter().copied().filter(|other| *other != link).collect();
    let with = |more: &[LinkNumber]| others.iter().chain(more).copied().collect::<BTreeSet<_>>();

    let Fallback::Helper(helper) = way else {
        let summary = format!("Remove link {link} from every node, the other links carry");
        builder.write(summary, &others, |text| held(edit::remove_link(text, link)))?;
        let summary = format!("Add link {link} again, with {to}");
        return builder.write(summary, &with(&[link]), |_| there);
    };
    let (interval, _) = builder.config().pings_millis(link);
    let options = LinkOptions {
        port: helper_port(builder.config(), helper, to),
        ping_interval_millis: Some(interval.min(QUICK_MILLIS)),
        ..builder.config().link_options(link)
    };
    let add = |text: &Document| edit::add_link(text, helper, &to.addresses, &options);
    let there_quickly = there.clone().and_then(|text| quickened(text, builder.config(), link));

    let summary = format!("Add link {helper}{}, to carry while link {link} moves", to.at());
    old.insert(helper);
    builder.write(summary, &old, |text| held(add(text)))?;
    let summary = format!("Remove link {link} from every node");
    builder.write(summary, &with(&[helper]), |text| held(edit::remove_link(text, link)))?;
    let summary = format!("Add link {link} again, with {to}");
    builder.write(summary, &with(&[helper, link]), |_| held(add(&there_quickly?)))?;
    let summary = format!("Remove link {helper} from every node");
    builder.write(summary, &with(&[link]), |_| there)
}

/// The text with the link at its new place and nothing else changed.
fn there(text: &Document, link: LinkNumber, to: &Move) -> Result<Document, EditError> {
    let text = edit::set_addresses(text, link, &to.addresses)?;
    let port = LinkOptions { port: to.port, ..LinkOptions::default() };
    if to.port.is_some() { edit::set_link_options(&text, link, &port) } else { Ok(text) }
}

/// The text with quick pings on a link. An interval that the file states stays: after a move that ends halfway nobody would
/// know it any more.
fn quickened(text: Document, config: &Config, link: LinkNumber) -> Result<Document, EditError> {
    let is_stated = config.link_options(link).ping_interval_millis.is_some();
    if is_stated || config.pings_millis(link).0 <= QUICK_MILLIS {
        return Ok(text);
    }
    let quick = LinkOptions { ping_interval_millis: Some(QUICK_MILLIS), ..LinkOptions::default() };
    edit::set_link_options(&text, link, &quick)
}

/// The links that have their quick pings from a move which ended before its last stage, and whose helper is among those
/// that go. Left in the file, these pings would not follow the token timeout any more.
pub(super) fn left_quick(
    desired: &DesiredCluster,
    config: &Config,
    going: &BTreeSet<LinkNumber>,
) -> Vec<LinkNumber> {
    let is_quick = |link: &LinkNumber| {
        config.link_options(*link).ping_interval_millis == Some(QUICK_MILLIS)
            && links::options(desired, *link).ping_interval_millis.is_none()
    };
    if !going.iter().any(is_quick) {
        return Vec::new();
    }
    config.links().difference(going).copied().filter(is_quick).collect()
}

/// The helper stands where the link goes to, so that it needs a port of its own.
fn helper_port(config: &Config, helper: LinkNumber, to: &Move) -> Option<u16> {
    let taken: BTreeSet<u16> =
        config.links().into_iter().map(|link| config.port(link)).chain(to.port).collect();
    if !taken.contains(&default_port(helper)) {
        return None;
    }
    (default_port(LinkNumber::ZERO)..=u16::MAX).find(|port| !taken.contains(port))
}
