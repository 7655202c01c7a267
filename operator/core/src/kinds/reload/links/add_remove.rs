//! Adds, reconfigures, moves and removes the links of a running cluster.
//!
//! A link is only removed after every host has verified the remaining links (corosync.md 6.2, 6.3).
//! The address of an existing link is never edited, because corosync rejects such a reload
//! (corosync.md 5.2). Removals wait for moves, which may need those links to carry the traffic.

use std::collections::{BTreeMap, BTreeSet};
use std::mem::take;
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
use crate::reason::Cause;
use crate::reason::Obstacle;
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
        let mut document = document.clone();
        for (link, new) in &self.add {
            document = edit::add_link(&document, *link, &new.addresses, &new.options)?;
        }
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
        for (link, new) in add {
            insert_address_key_ofs(&mut keys, &baseline.config, *link, &new.addresses);
            insert_option_keys(&mut keys, *link, new.options);
        }
        for (link, changed) in options {
            insert_option_keys(&mut keys, *link, *changed);
        }
        for (link, to) in moves {
            insert_address_key_ofs(&mut keys, &baseline.config, *link, to.addresses());
            let port = LinkOptions { port: to.port(), ..LinkOptions::default() };
            insert_option_keys(&mut keys, *link, port);
        }
        for link in remove {
            keys.extend(
                baseline.config.nodes.iter().map(|node| (address_key_of(node, *link), None)),
            );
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
        let add = phrase("add", self.add.keys());
        let options = phrase(&format!("change the {options} of"), self.options.keys());
        let remove = phrase("remove", self.remove.iter());
        let moves = self.moves.iter().map(|(link, to)| format!("move link {link} to {to}"));
        add.into_iter().chain(options).chain(moves).chain(remove).collect()
    }
}

fn capitalized(phrase: &str) -> String {
    let mut chars = phrase.chars();
    chars.next().map(|first| first.to_ascii_uppercase()).into_iter().chain(chars).collect()
}

fn address_key_of(node: &Node, link: LinkNumber) -> String {
    node_key(node.name.as_str(), &format!("ring{link}_addr"))
}

fn insert_address_key_ofs(
    keys: &mut ManagedKeys,
    config: &Config,
    link: LinkNumber,
    addresses: &BTreeMap<NodeId, String>,
) {
    for node in &config.nodes {
        let desired = addresses.get(&node.id);
        if desired.is_some() && desired != node.addresses.get(&link) {
            keys.insert(address_key_of(node, link), desired.cloned());
        }
    }
}

fn insert_option_keys(keys: &mut ManagedKeys, link: LinkNumber, options: LinkOptions) {
    for (key, value) in options.pairs() {
        keys.insert(format!("totem.interface[{link}].{key}"), Some(value));
    }
}

/// Compares the links in the spec with those in the file.
pub fn goal(desired: &DesiredCluster, baseline: &Baseline<'_>) -> Result<Goal, Obstacle> {
    let current = baseline.config.links();
    let wanted = wanted_links(desired, &current);
    let mut goal =
        Goal { remove: current.difference(&wanted).copied().collect(), ..Goal::default() };
    let mut owners = Owners::of(&baseline.config);
    for link in current.intersection(&wanted) {
        if let Some(to) = migrate::wanted(desired, baseline, *link, &mut owners)? {
            goal.moves.insert(*link, to);
        }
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
    let mut new = BTreeMap::new();
    for &link in wanted_links(desired, &current).difference(&current) {
        let members = baseline.members().map(|(id, member)| (*id, *member));
        let addresses = addresses::wanted_by_all(desired, members, link, owners)?;
        new.insert(link, NewLink { addresses, options: desired.link_options(link) });
    }
    Ok(new)
}

/// Plans the next step towards the goal.
pub fn plan(context: PlanContext<'_>, goal: Goal) -> Result<Planned, Obstacle> {
    let PlanContext { situation: Situation { desired, .. }, baseline } = context;
    let Split { now, fallback, later } = split(goal, baseline)?;
    refuse_unsafe_removal(&now, baseline)?;
    let mut builder = PlanBuilder::new(context)?;
    let mut connected = builder.links().clone();
    if !now.add.is_empty() {
        connected.extend(now.add.keys());
        add_links(&mut builder, &now, &connected)?;
    }
    if !now.options.is_empty() {
        set_options(&mut builder, &now.options, &connected)?;
    }
    if let (Some((link, to)), Some(fallback)) = (now.moves.first_key_value(), fallback) {
        migrate::stages(&mut builder, *link, to, fallback)?;
    }
    if !now.remove.is_empty() {
        connected.retain(|link| !now.remove.contains(link));
        remove_links(&mut builder, desired, &now.remove, &connected)?;
    }
    let members = baseline.hosts_up();
    let plan = builder.finish(format!("{} (on {members})", now.summary()));
    Ok(Planned { plan, later: later.phrases().iter().map(|phrase| capitalized(phrase)).collect() })
}

/// The link changes of this plan, and those of later ones.
struct Split {
    now: Goal,
    /// The link that carries the traffic, if this plan moves a link.
    fallback: Option<Fallback>,
    later: Goal,
}

/// Links move one at a time, after additions and before removals, so that the most links are available.
fn split(goal: Goal, baseline: &Baseline<'_>) -> Result<Split, Obstacle> {
    let mut now = Goal::default();
    let mut fallback = None;
    let mut later = goal;
    if later.moves.is_empty() {
        now = take(&mut later);
    } else if !later.add.is_empty() || !later.options.is_empty() {
        now.add = take(&mut later.add);
        now.options = take(&mut later.options);
    } else if let Some((link, carrier)) = first_possible_move(&later, baseline) {
        now.moves.extend(later.moves.remove_entry(&link));
        fallback = Some(carrier);
    } else if later.remove.is_empty() {
        let moves = later.phrases().join(", ");
        let message = format!(
            "cannot {moves}: links 1 to 7 are in use, and no other link connects every pair of nodes \
             during the move; repair or remove another link first"
        );
        return Obstacle::stop(Cause::NoSpareLink, message);
    } else {
        // The removal frees a number for the temporary link.
        now.remove = take(&mut later.remove);
    }
    Ok(Split { now, fallback, later })
}

fn first_possible_move(goal: &Goal, baseline: &Baseline<'_>) -> Option<(LinkNumber, Fallback)> {
    goal.moves.keys().find_map(|link| Some((*link, migrate::fallback(baseline, *link)?)))
}

fn add_links(
    builder: &mut PlanBuilder<'_>,
    goal: &Goal,
    connected: &BTreeSet<LinkNumber>,
) -> Result<(), Obstacle> {
    let summary = format!("Add {} on every node", list(goal.add.keys()));
    let token = builder.config().token_in_force_millis();
    builder.write(summary, connected, |document| goal.add_to(document))?;
    builder.follow_token(token, connected)
}

fn set_options(
    builder: &mut PlanBuilder<'_>,
    options: &BTreeMap<LinkNumber, LinkOptions>,
    connected: &BTreeSet<LinkNumber>,
) -> Result<(), Obstacle> {
    let each =
        options.iter().map(|(link, options)| format!("link {link} {}", descriptions(*options)));
    let summary = format!("Set {}", each.collect::<Vec<_>>().join(", "));
    builder.write(summary, connected, |document| {
        let mut document = document.clone();
        for (link, options) in options {
            document = edit::set_link_options(&document, *link, options)?;
        }
        Ok(document)
    })
}

fn remove_links(
    builder: &mut PlanBuilder<'_>,
    desired: &DesiredCluster,
    remove: &BTreeSet<LinkNumber>,
    connected: &BTreeSet<LinkNumber>,
) -> Result<(), Obstacle> {
    let summary = format!("Remove {} from every node", list(remove.iter()));
    // Without link 0 the timeout does not grow with the nodes, so the file must contain the total.
    let token = builder.config().token_in_force_millis();
    let quick = migrate::left_quick(desired, builder.config(), remove);
    builder.write(summary, connected, |document| {
        let mut document = document.clone();
        for link in remove {
            document = edit::remove_link(&document, *link)?;
        }
        for link in quick {
            document = edit::unset_ping_interval(&document, link)?;
        }
        edit::hold_token(&document, token)
    })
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

/// Checks that the remaining links work before any is removed. An added link is verified in the
/// stage that adds it.
fn refuse_unsafe_removal(goal: &Goal, baseline: &Baseline<'_>) -> Result<(), Obstacle> {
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
        return Obstacle::stop(Cause::LastLink, message);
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
fn phrase<'l>(verb: &str, links: impl Iterator<Item = &'l LinkNumber>) -> Option<String> {
    let mut links = links.peekable();
    links.peek()?;
    Some(format!("{verb} {}", list(links)))
}
