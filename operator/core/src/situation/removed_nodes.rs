//! Nodes that the spec no longer names but that are still part of its cluster.
//!
//! Only a host that the cluster has claimed can leave. The operator claims a host when a spec names
//! it, and releases the claim when the host is no longer a member. The claim therefore records that
//! the host was a member under this `PveCluster`.
//!
//! A claim outlives operator restarts and the history of changes, and also exists in an adopted
//! cluster that was never changed. A recreated `PveCluster` has another UID and so no claims. The
//! operator never removes a member without a claim, such as one that joined in the web UI or was
//! omitted at adoption.

use std::borrow::Cow;
use std::collections::BTreeSet;

use crate::change::{Departure, Tombstone};
use crate::conf::Config;
use crate::ids::Fingerprint;
use crate::situation::desired::{DesiredCluster, DesiredNode};
use crate::situation::join_requirements::Feature;
use crate::situation::observed::{Claim, HostView, ObservedCluster};
use crate::situation::separation::{own_ids, own_tombstones};

/// The desired state without the nodes that are declared dead. The declaration alone requests their
/// removal.
fn without_the_dead<'a>(
    desired: &'a DesiredCluster,
    observed: &ObservedCluster,
) -> Cow<'a, DesiredCluster> {
    let lives = |node: &DesiredNode| {
        observed.hosts.get(&node.host).is_none_or(|view| view.declared_dead().is_none())
    };
    if desired.nodes.iter().all(lives) {
        return Cow::Borrowed(desired);
    }
    let mut living = desired.clone();
    living.nodes.retain(lives);
    Cow::Owned(living)
}

/// The effective desired state: no members if the cluster is being dissolved, otherwise all that
/// are not declared dead.
pub fn in_effect<'a>(
    desired: &'a DesiredCluster,
    observed: &ObservedCluster,
) -> Cow<'a, DesiredCluster> {
    if desired.dissolves {
        return Cow::Owned(DesiredCluster { nodes: Vec::new(), ..desired.clone() });
    }
    without_the_dead(desired, observed)
}

/// Whether a machine was removed as dead and is now back with its old disk. Everything on that disk
/// is outdated, because the cluster moved the node's guests and references before the removal.
pub fn was_dead(view: &HostView, observed: &ObservedCluster) -> bool {
    let mut dead = observed.tombstones().filter(|gone| gone.departure().is_dead());
    dead.any(|gone| gone.name.as_str() == view.hostname && own_ids(view).contains(&gone.node_id))
}

/// Whether the members have a record of this host's removal (tombstone). They verified its guests
/// before they accepted the record. A manual `pvecm delnode` verifies nothing, and has no record
/// until an approved change adds one.
pub fn was_removed_by_operator(view: &HostView, observed: &ObservedCluster) -> bool {
    own_tombstones(view, observed).next().is_some()
}

/// Whether an administrator made this member standalone, as with `pmxcfs -l`, and the cluster has
/// no record of that yet. A reinstalled machine does not count, because it has lost its guests.
pub fn was_separated_manually(view: &HostView, observed: &ObservedCluster) -> bool {
    is_former_member(view) && !was_removed_by_operator(view, observed)
}

fn is_former_member(view: &HostView) -> bool {
    view.has_own_database() && view.fitness.features.contains(&Feature::FormerMember)
}

/// Whether the cluster has yet to record a manual separation, or to archive its copies of that
/// host's guests.
pub(crate) fn awaits_cleanup(view: &HostView, observed: &ObservedCluster) -> bool {
    let has_cluster = |other: &HostView| !other.is_empty() && other.declared_dead().is_none();
    let is_unfinished = |gone: &Tombstone| {
        gone.departure() == Departure::Separated
            && leftover_guests(observed, gone.name.as_str()) > 0
    };
    is_former_member(view)
        && observed.hosts.values().any(has_cluster)
        && own_tombstones(view, observed).all(is_unfinished)
}

/// The number of guests in the cluster's directory of a node that is not in the nodelist. The
/// lowest report counts, because the others may predate a cleanup.
pub fn leftover_guests(observed: &ObservedCluster, node: &str) -> usize {
    let count = |view: &HostView| {
        let mut directories = view.node_directories.leftover.iter();
        directories.find(|(name, _)| name.as_str() == node).map_or(0, |(_, guests)| *guests)
    };
    let quorate = observed.current().map(|(_, view)| view).filter(|view| view.quorate);
    quorate.map(count).min().unwrap_or(0)
}

/// Whether a host's agent is disconnected, and the nodelist of the quorate cluster is known not to
/// contain it. Its last report then says nothing about the cluster.
pub fn is_off_and_unlisted(view: &HostView, observed: &ObservedCluster) -> bool {
    let lacks_it =
        |config: Config| config.nodes.iter().all(|node| node.name.as_str() != view.hostname);
    !view.connected
        && view.unreadable.is_none()
        && observed
            .file_in_force()
            .and_then(|file| Config::parse(file.text.as_deref()?).ok())
            .is_some_and(lacks_it)
}

/// Whether a removed machine still has the current authkey. That happens if it died after its
/// removal from the nodelist and before it could archive its key.
pub fn is_key_lost(observed: &ObservedCluster, config: &Config, in_force: Fingerprint) -> bool {
    let is_listed =
        |view: &HostView| config.nodes.iter().any(|node| node.name.as_str() == view.hostname);
    let ours = observed.hosts.values().filter(|view| view.claim == Claim::Ours);
    let mut gone = ours.filter(|view| view.declared_dead().is_some() && !is_listed(view));
    gone.any(|view| view.authkey.is_some_and(|key| key.fingerprint == in_force))
}

/// Whether a desired node has left this cluster before and still has its old files.
///
/// A member must have a record of the machine's removal (tombstone). The node's files must list
/// that member, and list the node itself with its old ID or not at all. A cluster of the same name
/// that was created on the machine since then does not match.
pub fn has_left(node: &DesiredNode, observed: &ObservedCluster) -> bool {
    let Some(view) = observed.hosts.get(&node.host).filter(|view| view.claim == Claim::Ours) else {
        return false;
    };
    let files: Vec<_> = view.pmxcfs_file.iter().chain(&view.disk_file).collect();
    let old: Option<Vec<Config>> =
        files.iter().map(|file| Config::parse(file.text.as_deref()?).ok()).collect();
    let Some(old) = old.filter(|old| !old.is_empty()) else { return false };
    let saw = |member: &HostView, gone: &Tombstone| {
        let is_of = |config: &Config| {
            let has = |name: &str| config.nodes.iter().any(|node| node.name.as_str() == name);
            let own = config.node(gone.node_id).is_some_and(|node| node.name == gone.name);
            // A host that booted during its removal received the nodelist without itself.
            let is_without = !has(gone.name.as_str());
            (own || is_without) && has(&member.hostname)
        };
        gone.name == node.name && gone.machine_id == view.machine_id && old.iter().all(is_of)
    };
    observed.hosts.values().any(|member| member.tombstones.iter().any(|gone| saw(member, gone)))
}

/// Whether any known corosync.conf lists a node of this name. A join that ended before corosync
/// started leaves a listed host without cluster files, whose vote is expected but missing.
pub fn is_listed(observed: &ObservedCluster, name: &str) -> bool {
    // The files of a dead or removed machine are outdated.
    let in_force = observed.file_in_force().filter(|file| file.text.is_some());
    let any = observed.hosts.values().filter(|view| view.declared_dead().is_none());
    let any = any.flat_map(|view| view.pmxcfs_file.iter().chain(&view.disk_file));
    let files = in_force.into_iter().chain(any.filter(|_| in_force.is_none()));
    let texts: BTreeSet<&str> = files.filter_map(|file| file.text.as_deref()).collect();
    let mut configs = texts.into_iter().filter_map(|text| Config::parse(text).ok());
    configs.any(|config| config.nodes.iter().any(|node| node.name.as_str() == name))
}
