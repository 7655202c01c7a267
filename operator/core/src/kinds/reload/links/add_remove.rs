//! Adds, reconfigures, moves and removes the links of a running cluster.
//!
//! A link is only removed after every host has verified the remaining links (corosync.md 6.2, 6.3).
//! The address of an existing link is never edited, because corosync rejects such a reload
//! (corosync.md 5.2). Removals wait for moves, which may need those links to carry the traffic.

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;

use super::migrate;
use super::migrate::{Fallback, Move};
use crate::change::{Plan, Proposed};
use crate::conf::{Config, Document, EditError, IpVersion, LinkOptions, Node, edit};
use crate::ids::{LinkNumber, NodeId};
use crate::kinds::common::plan::addresses;
use crate::kinds::common::plan::addresses::Owners;
use crate::kinds::common::plan::baseline::Baseline;
use crate::kinds::common::plan::builder::PlanBuilder;
use crate::kinds::common::plan::context::PlanContext;
use crate::kinds::common::plan::managed_keys::{ManagedKeys, node_key};
use crate::reason::Obstacle;
use crate::reason::blocker::Blocker;
use crate::situation::Situation;
use crate::situation::desired::DesiredCluster;

/// The difference between the desired links and the current ones.
#[derive(Debug, Default)]
pub struct Goal {
    add: BTreeMap<LinkNumber, NewLink>,
    options: BTreeMap<LinkNumber, LinkOptions>,
    moves: BTreeMap<LinkNumber, Move>,
    remove: BTreeSet<LinkNumber>,
}

#[derive(Debug)]
struct NewLink {
    addresses: BTreeMap<NodeId, String>,
    options: LinkOptions,
}

/// A plan and the summaries of the remaining link changes.
pub struct Planned {
    pub plan: Plan<Proposed>,
    pub later: Vec<String>,
}

impl Goal {
    pub fn is_empty(&self) -> bool {
        let Self { add, options, moves, remove } = self;
        add.is_empty() && options.is_empty() && moves.is_empty() && remove.is_empty()
    }

    /// Whether a new address is of a family that this `ip_version` excludes.
    pub fn needs_other_ip_version(&self, version: IpVersion) -> bool {
        let added = self.add.values().map(|new| &new.addresses);
        let new = added.chain(self.moves.values().map(Move::addresses)).flat_map(BTreeMap::values);
        new.filter_map(|address| address.parse::<IpAddr>().ok()).any(|address| match version {
            IpVersion::Ipv4 => address.is_ipv6(),
            IpVersion::Ipv6 => address.is_ipv4(),
            IpVersion::Ipv4Then6 | IpVersion::Ipv6Then4 => false,
        })
    }

    /// Adds the new links to a file.
    pub fn add_to(&self, document: &Document) -> Result<Document, EditError> {
        let before = Config::read(document)?;
        let document = self.add.iter().try_fold(document.clone(), |document, (link, new)| {
            edit::add_link(&document, *link, &new.addresses, &new.options)
        })?;
        // With link 0, the token timeout grows with the number of nodes (corosync.md 6.2). Only
        // compensate for that if the file sets `token`. A pinned default would become too short
        // when nodes leave.
        if before.totem.token_millis.is_none() {
            return Ok(document);
        }
        edit::hold_token(&document, before.token_in_force_millis())
    }

    /// Returns the corosync.conf keys that it changes.
    pub fn differing_keys(&self, baseline: &Baseline<'_>) -> ManagedKeys {
        let Self { add, options, moves, remove } = self;
        let mut keys = ManagedKeys::new();
        let added = add.iter().map(|(link, new)| (*link, &new.addresses));
        let moved = moves.iter().map(|(link, to)| (*link, to.addresses()));
        for (link, addresses) in added.chain(moved) {
            let nodes = baseline.config.nodes.iter();
            let changed = nodes.filter_map(|node| Some((node, addresses.get(&node.id)?)));
            let changed =
                changed.filter(|(node, wanted)| node.addresses.get(&link) != Some(wanted));
            keys.extend(changed.map(|(node, wanted)| (address(node, link), Some(wanted.clone()))));
        }
        for link in remove {
            keys.extend(baseline.config.nodes.iter().map(|node| (address(node, *link), None)));
        }
        let ports = moves.iter().filter_map(|(link, to)| {
            Some((*link, LinkOptions { port: Some(to.port()?), ..LinkOptions::default() }))
        });
        let added = add.iter().map(|(link, new)| (*link, new.options));
        for (link, options) in options.iter().map(|(l, o)| (*l, *o)).chain(added).chain(ports) {
            let pairs = options.pairs().into_iter();
            keys.extend(pairs.map(|(k, v)| (format!("totem.interface[{link}].{k}"), Some(v))));
        }
        keys
    }

    /// Describes the change for the report.
    pub fn summary(&self) -> String {
        capitalized(&self.phrases().join(", "))
    }

    /// Describes each part of the change in a lowercase phrase.
    fn phrases(&self) -> Vec<String> {
        let only_priority =
            |o: &LinkOptions| *o == LinkOptions { priority: o.priority, ..LinkOptions::default() };
        let options = if self.options.values().all(only_priority) { "priority" } else { "options" };
        let add = named("add", self.add.keys());
        let options = named(&format!("change the {options} of"), self.options.keys());
        let remove = named("remove", self.remove.iter());
        let moves = self.moves.iter().map(|(link, to)| format!("move link {link} to {to}"));
        add.into_iter().chain(options).chain(moves).chain(remove).collect()
    }
}

fn capitalized(phrase: &str) -> String {
    let mut chars = phrase.chars();
    chars.next().map(|first| first.to_ascii_uppercase()).into_iter().chain(chars).collect()
}

fn address(node: &Node, link: LinkNumber) -> String {
    node_key(node.name.as_str(), &format!("ring{link}_addr"))
}

/// Compares the links in the spec with those in the file.
pub fn goal(desired: &DesiredCluster, baseline: &Baseline<'_>) -> Result<Goal, Obstacle> {
    let current = baseline.config.links();
    let wanted = wanted_links(desired, &current);
    let mut goal =
        Goal { remove: current.difference(&wanted).copied().collect(), ..Goal::default() };
    let mut owners = Owners::of(&baseline.config);
    for link in current.intersection(&wanted) {
        let to = migrate::wanted(desired, baseline, *link, &mut owners)?;
        goal.moves.extend(to.map(|to| (*link, to)));
        let changed = desired.link_options(*link).beyond(baseline.config.link_options(*link));
        let live = LinkOptions { port: None, ..changed };
        if live != LinkOptions::default() {
            goal.options.insert(*link, live);
        }
    }
    Ok(Goal { add: new_links(desired, baseline, &mut owners)?, ..goal })
}

/// Like [`goal`], but only with the links to add.
pub fn additions(desired: &DesiredCluster, baseline: &Baseline<'_>) -> Result<Goal, Obstacle> {
    let add = new_links(desired, baseline, &mut Owners::of(&baseline.config))?;
    Ok(Goal { add, ..Goal::default() })
}

/// A free link number, and the goal of adding it at the addresses to which the spec moves `link`.
pub fn detour(
    desired: &DesiredCluster,
    baseline: &Baseline<'_>,
    link: LinkNumber,
) -> Option<(LinkNumber, Goal)> {
    let to = migrate::wanted(desired, baseline, link, &mut Owners::of(&baseline.config)).ok()??;
    let Fallback::Temporary(number) = migrate::fallback(baseline, link)? else { return None };
    let new = NewLink { addresses: to.addresses().clone(), options: LinkOptions::default() };
    Some((number, Goal { add: BTreeMap::from([(number, new)]), ..Goal::default() }))
}

fn new_links(
    desired: &DesiredCluster,
    baseline: &Baseline<'_>,
    owners: &mut Owners,
) -> Result<BTreeMap<LinkNumber, NewLink>, Obstacle> {
    let current = baseline.config.links();
    let new = |link: &LinkNumber| {
        let addresses = new_addresses(desired, baseline, *link, owners)?;
        Ok((*link, NewLink { addresses, options: desired.link_options(*link) }))
    };
    wanted_links(desired, &current).difference(&current).map(new).collect()
}

/// Plans the next step towards the goal.
pub fn plan(context: PlanContext<'_>, goal: Goal) -> Result<Planned, Obstacle> {
    let PlanContext { situation: Situation { desired, .. }, baseline } = context;
    let (now, fallback, later) = first(goal, baseline)?;
    may_remove(&now, baseline)?;
    let mut builder = PlanBuilder::new(context)?;
    stages(desired, &now, fallback, &mut builder)?;
    let members = baseline.hosts_up();
    let plan = builder.finish(format!("{} (on {members})", now.summary()));
    Ok(Planned { plan, later: later.phrases().iter().map(|phrase| capitalized(phrase)).collect() })
}

/// Splits the link changes into the part for this plan, the link that carries the traffic during
/// its move, and the rest. Links move one at a time, after additions and before removals, so that
/// the most links are available.
fn first(goal: Goal, baseline: &Baseline<'_>) -> Result<(Goal, Option<Fallback>, Goal), Obstacle> {
    let Goal { add, options, mut moves, remove } = goal;
    if moves.is_empty() {
        return Ok((Goal { add, options, moves, remove }, None, Goal::default()));
    }
    if !add.is_empty() || !options.is_empty() {
        let now = Goal { add, options, ..Goal::default() };
        return Ok((now, None, Goal { moves, remove, ..Goal::default() }));
    }
    let fallback = moves.keys().find_map(|link| Some((*link, migrate::fallback(baseline, *link)?)));
    let taken = fallback.and_then(|(link, fallback)| Some((fallback, link, moves.remove(&link)?)));
    if let Some((fallback, link, to)) = taken {
        let now = Goal { moves: BTreeMap::from([(link, to)]), ..Goal::default() };
        return Ok((now, Some(fallback), Goal { moves, remove, ..Goal::default() }));
    }
    if !remove.is_empty() {
        let now = Goal { remove, ..Goal::default() };
        return Ok((now, None, Goal { moves, ..Goal::default() }));
    }
    let moves = Goal { moves, ..Goal::default() }.phrases().join(", ");
    let message = format!(
        "cannot {moves}: links 1 to 7 are in use, and no other link connects every pair of nodes \
         during the move; repair or remove another link first"
    );
    Obstacle::stop(Blocker::NoSpareLink, message)
}

/// Adds the stages of one plan.
fn stages(
    desired: &DesiredCluster,
    goal: &Goal,
    fallback: Option<Fallback>,
    builder: &mut PlanBuilder<'_>,
) -> Result<(), Obstacle> {
    let mut connected = builder.links().clone();
    let Goal { add, options, moves, remove } = goal;
    if !add.is_empty() {
        connected.extend(add.keys());
        let summary = format!("Add {} on every node", list(add.keys()));
        let token = builder.config().token_in_force_millis();
        builder.write(summary, &connected, |document| goal.add_to(document))?;
        builder.follow_token(token, &connected)?;
    }
    if !options.is_empty() {
        let each =
            options.iter().map(|(link, options)| format!("link {link} {}", descriptions(*options)));
        let summary = format!("Set {}", each.collect::<Vec<_>>().join(", "));
        builder.write(summary, &connected, |document| {
            options.iter().try_fold(document.clone(), |document, (link, options)| {
                edit::set_link_options(&document, *link, options)
            })
        })?;
    }
    for ((link, to), fallback) in moves.iter().zip(fallback) {
        migrate::stages(builder, *link, to, fallback)?;
    }
    if !remove.is_empty() {
        connected.retain(|link| !remove.contains(link));
        let summary = format!("Remove {} from every node", list(remove.iter()));
        // Without link 0 the timeout does not grow with the nodes, so the file must contain the
        // total.
        let token = builder.config().token_in_force_millis();
        let quick = migrate::left_quick(desired, builder.config(), remove);
        builder.write(summary, &connected, |document| {
            let mut links = remove.iter();
            let document = links
                .try_fold(document.clone(), |document, link| edit::remove_link(&document, *link))?;
            let document = quick
                .into_iter()
                .try_fold(document, |document, link| edit::unset_ping_interval(&document, link))?;
            edit::hold_token(&document, token)
        })?;
    }
    Ok(())
}

/// Returns the desired links. A list of links in the spec is complete. Without one, node addresses
/// can add a link but never remove one.
pub fn wanted_links(
    desired: &DesiredCluster,
    current: &BTreeSet<LinkNumber>,
) -> BTreeSet<LinkNumber> {
    if !desired.links.is_empty() {
        return desired.links.iter().map(|link| link.number).collect();
    }
    let stated = desired.nodes.iter().flat_map(|node| node.addresses.keys().copied());
    current.iter().copied().chain(stated).collect()
}

/// Describes the options that can change on a running link.
fn descriptions(options: LinkOptions) -> String {
    let LinkOptions { priority, ping_interval_millis, ping_timeout_millis, .. } = options;
    let LinkOptions { ping_precision, pong_count, port: _, .. } = options;
    let descriptions = [
        priority.map(|v| format!("priority {v}")),
        ping_interval_millis.map(|v| format!("ping interval {v} ms")),
        ping_timeout_millis.map(|v| format!("ping timeout {v} ms")),
        ping_precision.map(|v| format!("ping precision {v}")),
        pong_count.map(|v| format!("pong count {v}")),
    ];
    descriptions.into_iter().flatten().collect::<Vec<_>>().join(", ")
}

fn new_addresses(
    desired: &DesiredCluster,
    baseline: &Baseline<'_>,
    link: LinkNumber,
    owners: &mut Owners,
) -> Result<BTreeMap<NodeId, String>, Obstacle> {
    addresses::wanted_by_all(desired, baseline.members().map(|(id, it)| (*id, *it)), link, owners)
}

/// Checks that the remaining links work before any is removed. An added link is verified in the
/// stage that adds it.
fn may_remove(goal: &Goal, baseline: &Baseline<'_>) -> Result<(), Obstacle> {
    if goal.remove.is_empty() {
        return Ok(());
    }
    let current = baseline.config.links();
    let rest: BTreeSet<_> = current.difference(&goal.remove).copied().collect();
    if goal.add.is_empty() && rest.is_disjoint(&baseline.connected_links()) {
        let fault = rest.iter().find_map(|link| baseline.link_fault(*link)).unwrap_or_default();
        let message = format!(
            "cannot remove {}, because no other link works: {fault}",
            list(goal.remove.iter())
        );
        return Obstacle::stop(Blocker::LastLink, message);
    }
    baseline.refuse_link_faults(&rest)
}

/// Names these links for a message.
pub fn list<'l>(links: impl Iterator<Item = &'l LinkNumber>) -> String {
    let numbers: Vec<_> = links.map(LinkNumber::to_string).collect();
    let noun = if numbers.len() == 1 { "link" } else { "links" };
    format!("{noun} {}", numbers.join(", "))
}

/// Formats an action on these links, or returns `None` if there are none.
fn named<'l>(verb: &str, links: impl Iterator<Item = &'l LinkNumber>) -> Option<String> {
    let mut links = links.peekable();
    links.peek()?;
    Some(format!("{verb} {}", list(links)))
}
