//! Combines the objects of one cluster into the planner's input.

use std::collections::{BTreeMap, BTreeSet};

use jiff::Timestamp;
use kube::ResourceExt as _;
use pvecm_core::change::ConfText;
use pvecm_core::conf::quorum::Votes;
use pvecm_core::ids::{ChangeNumber, ConfigVersion, HostName};
use pvecm_core::pve::datacenter::Lines;
use pvecm_core::pve::inventory::InventoryState;
use pvecm_core::situation::desired::DesiredCluster;
use pvecm_core::situation::observed::{HostView, LastSynced, ObservedCluster};
use pvecm_core::situation::removed_nodes::was_separated_manually;

use pvecm_core::conf::Config;
use pvecm_core::ids::Digest;
use pvecm_core::situation::observed::FileView;

use super::counters::CounterLimits;
use super::desired::desired;
use super::past_configs::{left, read, texts};
use super::temporary_votes::lent;
use super::unreadable::unreadable_view;
use super::{ConvertError, host_view, host_view_or_unreadable, stage_to_core};
use crate::change::{Course, Outcome, PveChange};
use crate::cluster::{PveCluster, SpecMet};
use crate::host::{Ledger, MissingNode, PveHost};

/// A `PveHost` whose status is invalid.
#[derive(Debug, thiserror::Error)]
#[error("PveHost {host} has an invalid status")]
pub struct HostNotUnderstood {
    /// Its name.
    pub host: String,
    /// What is wrong.
    #[source]
    pub why: ConvertError,
}

/// Like [`observed_with_unreadable`], but fails at the first host whose status is invalid.
pub fn observed<'a>(
    hosts: impl IntoIterator<Item = (&'a HostName, &'a PveHost, bool)>,
    changes: &[&PveChange],
    (uid, now): (&str, Timestamp),
) -> Result<ObservedCluster, HostNotUnderstood> {
    let hosts: Vec<_> = hosts.into_iter().collect();
    for (_, host, connected) in &hosts {
        let refused = |why| HostNotUnderstood { host: host.name_any(), why };
        host_view(host, (*connected, now), uid, None).map_err(refused)?;
    }
    Ok(observed_with_unreadable(hosts, changes, uid, now))
}

/// Builds the observed state of one cluster. Each host comes with whether its agent is connected.
/// `changes` are all retained changes with the cluster's name, and `uid` is the cluster's UID.
///
/// The `config_version`s of an unfinished change do not count as used, because the safety checks
/// (guards) run on that change again before it starts. The caller adds the QNetd host
/// ([`super::witness_view`]).
pub fn observed_with_unreadable<'a>(
    hosts: impl IntoIterator<Item = (&'a HostName, &'a PveHost, bool)>,
    changes: &[&PveChange],
    uid: &str,
    now: Timestamp,
) -> ObservedCluster {
    let texts = texts(changes.iter().copied());
    let mut views: BTreeMap<HostName, HostView> = BTreeMap::new();
    let mut ledgers = Vec::new();
    let mut missing = BTreeMap::new();
    let hosts: Vec<_> = hosts.into_iter().collect();
    let objects: Vec<_> = hosts.iter().map(|(_, host, _)| *host).collect();
    let limits = CounterLimits::new(&objects, changes);
    for (name, host, connected) in hosts {
        if let Err(error) = limits.check(host) {
            views.insert(name.clone(), unreadable_view(host, &error, uid));
            continue;
        }
        // An object that was created again has its agent's heartbeat before its report.
        let has_reported = host.status.as_ref().is_some_and(|it| it.hostname.is_some());
        let mut view = host_view_or_unreadable(host, connected && has_reported, now, uid);
        for file in view.pmxcfs_file.iter_mut().chain(&mut view.disk_file) {
            let known = texts.get(file.digest.to_string().as_str());
            file.text = file.text.take().or_else(|| known.map(|known| known.text.clone()));
        }
        if view.connected && view.quorate {
            let reported = host.status.iter().flat_map(|status| &status.missing);
            missing.extend(reported.map(|node| (node.name.as_str(), node)));
        }
        views.insert(name.clone(), view);
        ledgers.extend(host.status.as_ref().and_then(|status| status.ledger.as_ref()));
    }
    name_hosts_without_agent(&mut views);
    for view in views.values_mut() {
        use_members_inventory(view, &missing);
    }
    let in_ledgers = ledgers.iter().map(|ledger| ledger.highest_change);
    let highest = changes.iter().map(|change| change.spec.number).chain(in_ledgers).max();
    let ended = changes.iter().copied().filter(|change| change.outcome().is_some());
    let reserved = self::texts(ended).values().map(|text| text.version).max();
    let number = |n: Option<i64>| u64::try_from(n.unwrap_or(0)).unwrap_or(0);
    let writing: Vec<_> =
        changes.iter().copied().filter(|it| !it.spec.plan.keeps_config()).collect();
    let mut observed = ObservedCluster {
        hosts: views,
        last_change: ChangeNumber(number(highest)),
        obeyed_generation: obeyed_generation(&ledgers, uid),
        reserved_version: ConfigVersion(number(reserved)),
        left: left(&writing, uid),
        met: None,
        met_links: BTreeSet::new(),
        met_datacenter: BTreeMap::new(),
        lent: Votes::new(),
        witness: None,
        secret: None,
        left_datacenter: left_datacenter(changes, uid),
    };
    use_members_inventory_after_manual_separation(&mut observed, &missing);
    observed.left = written_by_unfinished_change(&writing, uid, &observed).or(observed.left);
    observed.lent = lent(changes, uid, &observed);
    observed
}

/// The last spec and corosync.conf that matched each other, from the cluster's status.
pub fn met(cluster: &PveCluster) -> Option<LastSynced> {
    let SpecMet { generation, config_digest, .. } = cluster.status.as_ref()?.met.as_ref()?;
    Some(LastSynced { generation: *generation, digest: config_digest.parse().ok()? })
}

/// Adds the spec that the cluster last matched. An edit of other fields, such as `rollout.drift` itself,
/// must not turn a manual edit into a change that the spec asks for.
pub(super) fn add_met(observed: &mut ObservedCluster, cluster: &PveCluster) {
    observed.met = met(cluster);
    let links = cluster.met_spec().into_iter().flat_map(|spec| spec.link_numbers());
    observed.met_links =
        links.filter_map(|link| u32::try_from(link).ok()?.try_into().ok()).collect();
    let Some(last) = observed.met.as_mut() else { return };
    if Some(last.generation) == cluster.metadata.generation {
        return;
    }
    let Some((earlier, present)) = last_desired(cluster).zip(desired(cluster).ok()) else { return };
    observed.met_datacenter.clone_from(&earlier.datacenter);
    if (DesiredCluster { rollout: present.rollout.clone(), ..earlier }) == present {
        last.generation = present.generation;
    }
}

fn last_desired(cluster: &PveCluster) -> Option<DesiredCluster> {
    let mut earlier = PveCluster::new("", cluster.met_spec()?);
    earlier.metadata.clone_from(&cluster.metadata);
    desired(&earlier).ok()
}

/// A node that was off when its cluster was adopted has never reported. Once it is declared away or
/// dead, it counts as the listed node of its name, with a corosync.conf that is unknown.
fn name_hosts_without_agent(views: &mut BTreeMap<HostName, HostView>) {
    let is_unknown = |view: &HostView| {
        view.absence.is_some() && view.hostname.is_empty() && view.unreadable.is_none()
    };
    if !views.values().any(is_unknown) {
        return;
    }
    let files =
        views.values().filter(|view| view.connected).filter_map(|view| view.pmxcfs_file.as_ref());
    let newest = files.filter(|file| file.text.is_some()).max_by_key(|file| file.version);
    let Some(config) = newest.and_then(|file| Config::parse(file.text.as_ref()?).ok()) else {
        return;
    };
    for (host, view) in views.iter_mut().filter(|(_, view)| is_unknown(view)) {
        let mut names = config.nodes.iter().map(|node| node.name.as_str());
        if let Some(name) = names.find(|name| name.eq_ignore_ascii_case(host.as_str())) {
            name.clone_into(&mut view.hostname);
            view.disk_file =
                Some(FileView { version: None, digest: Digest::of(b"unknown"), text: None });
        }
    }
}

/// A dead node's last report is outdated, and a node whose pmxcfs is down cannot list its guests
/// and storages. The quorate members report what their /etc/pve contains for such a node, which is
/// also what they check before removing it.
fn use_members_inventory(view: &mut HostView, missing: &BTreeMap<&str, &MissingNode>) {
    // A host without cluster files has its own pmxcfs database, about which the members know
    // nothing.
    let is_stopped = view.inventory_state == InventoryState::NotMounted && !view.is_empty();
    let needs_it = view.declared_dead().is_some() || is_stopped;
    if let Some(reported) = missing.get(view.hostname.as_str()).filter(|_| needs_it) {
        set_inventory(view, reported);
    }
}

/// A listed host that was made standalone manually reports its own database. Its removal depends on
/// the cluster's: the entries that name it, and the guests that the host does not have itself.
fn use_members_inventory_after_manual_separation(
    observed: &mut ObservedCluster,
    missing: &BTreeMap<&str, &MissingNode>,
) {
    let separated =
        observed.hosts.iter().filter(|(_, view)| was_separated_manually(view, observed));
    let separated: Vec<_> = separated.map(|(name, _)| name.clone()).collect();
    for (_, view) in observed.hosts.iter_mut().filter(|(name, _)| separated.contains(name)) {
        if let Some(reported) = missing.get(view.hostname.as_str()) {
            let own = view.guests.clone();
            set_inventory(view, reported);
            view.guests.retain(|guest| !own.contains(guest));
        }
    }
}

fn set_inventory(view: &mut HostView, reported: &MissingNode) {
    let MissingNode { name: _, guests, shared_storages, node_settings, references } = reported;
    view.node_settings = node_settings.iter().map(Into::into).collect();
    view.shared_storages = shared_storages.iter().cloned().collect();
    view.inventory_state = InventoryState::Read;
    view.guests = guests.iter().filter_map(|id| u32::try_from(*id).ok()).collect();
    view.references = references.iter().cloned().map(Into::into).collect();
}

/// The spec generation of the newest change of this `PveCluster` that any agent has recorded in its
/// state file (ledger).
fn obeyed_generation(ledgers: &[&Ledger], uid: &str) -> Option<i64> {
    let asked = ledgers.iter().filter_map(|ledger| {
        let spec = ledger.asked_by.as_ref().filter(|spec| spec.cluster_uid == uid)?;
        Some((ledger.highest_change, spec.generation))
    });
    asked.max().map(|(_, generation)| generation)
}

/// The current configuration, if an open or failed change of this `PveCluster` wrote it. It does
/// not match the spec yet, but it is not a manual edit.
fn written_by_unfinished_change(
    changes: &[&PveChange],
    uid: &str,
    observed: &ObservedCluster,
) -> Option<ConfText> {
    let is_unfinished = |c: &&PveChange| {
        matches!(c.outcome(), None | Some(Outcome::Failed)) && c.spec.cluster_ref.uid == uid
    };
    let written = texts(changes.iter().copied().filter(is_unfinished));
    let current = observed.file_in_force()?.digest.to_string();
    written.get(current.as_str()).and_then(|text| read(text))
}

/// The lines of datacenter.cfg that this `PveCluster`'s changes wrote. `changes` must be ordered by
/// number. An unsuccessful change left nothing: it was rolled back, or a manual edit came first.
fn left_datacenter(changes: &[&PveChange], uid: &str) -> Lines {
    let ours = changes.iter().filter(|change| change.spec.cluster_ref.uid == uid);
    let succeeded = ours.filter(|change| change.outcome() == Some(Outcome::Succeeded));
    let stages = succeeded.flat_map(|change| &change.spec.plan.stages);
    let stages = stages.filter(|stage| stage.course == Course::Datacenter);
    let writes = stages.filter_map(|stage| {
        let stage = stage_to_core(stage).ok()?;
        Some(stage.datacenter_write()?.lines.clone())
    });
    writes.flatten().collect()
}
