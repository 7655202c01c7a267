//! The objects of one cluster as the planner sees them together.

use std::collections::BTreeMap;

use jiff::Timestamp;
use kube::ResourceExt as _;
use pvecm_core::change::ConfText;
use pvecm_core::datacenter::Lines;
use pvecm_core::ids::{ChangeNumber, ConfigVersion, HostName};
use pvecm_core::inventory::InventoryState;
use pvecm_core::observed::{HostView, LastSynced, ObservedCluster};
use pvecm_core::quorum::Votes;

use super::counters::CounterLimits;
use super::temporary_votes::lent;
use super::unreadable::unreadable_view;
use super::{ConvertError, host_view, host_view_or_unreadable, stage_to_core};
use crate::change::{ConfigText, Course, Outcome, PveChange, Stage, StageResult};
use crate::cluster::{PveCluster, SpecMet};
use crate::host::{Ledger, MissingNode, PveHost};

/// A host's object that cannot be read.
#[derive(Debug, thiserror::Error)]
#[error("PveHost {host} is not understood")]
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
    Ok(observed_with_unreadable(hosts, changes, (uid, now)))
}

/// Everything known about one cluster. `hosts` come with whether their agent is heard; `changes` are
/// all that are kept under the cluster's name; `uid` is the cluster's, `now` the time of day.
///
/// The numbers of an open change are not counted as reserved: they are its own, and the guards look at
/// it once more before it begins. The witness is put in by who reads it ([`super::witness_view`]).
#[must_use]
pub fn observed_with_unreadable<'a>(
    hosts: impl IntoIterator<Item = (&'a HostName, &'a PveHost, bool)>,
    changes: &[&PveChange],
    (uid, now): (&str, Timestamp),
) -> ObservedCluster {
    let texts = texts(changes.iter().copied());
    let mut views: BTreeMap<HostName, HostView> = BTreeMap::new();
    let (mut ledgers, mut missing) = (Vec::new(), BTreeMap::new());
    let hosts: Vec<_> = hosts.into_iter().collect();
    let objects: Vec<_> = hosts.iter().map(|(_, host, _)| *host).collect();
    let limits = CounterLimits::new(&objects, changes);
    for (name, host, connected) in hosts {
        if let Err(error) = limits.check(host) {
            views.insert(name.clone(), unreadable_view(host, &error, uid));
            continue;
        }
        let mut view = host_view_or_unreadable(host, (connected, now), uid);
        for file in view.pmxcfs_file.iter_mut().chain(&mut view.disk_file) {
            let known = texts.get(file.digest.to_string().as_str());
            file.text = file.text.take().or_else(|| known.map(|known| known.text.clone()));
        }
        if view.connected && view.quorate {
            let told = host.status.iter().flat_map(|status| &status.missing);
            missing.extend(told.map(|node| (node.name.as_str(), node)));
        }
        views.insert(name.clone(), view);
        ledgers.extend(host.status.as_ref().and_then(|status| status.ledger.as_ref()));
    }
    for view in views.values_mut() {
        use_members_inventory(view, &missing);
    }
    let in_ledgers = ledgers.iter().map(|ledger| ledger.highest_change);
    let highest = changes.iter().map(|change| change.spec.number).chain(in_ledgers).max();
    let ended = changes.iter().copied().filter(|change| change.outcome().is_some());
    let reserved = self::texts(ended).values().map(|text| text.version).max();
    let number = |n: Option<i64>| u64::try_from(n.unwrap_or(0)).unwrap_or(0);
    let mut observed = ObservedCluster {
        hosts: views,
        last_change: ChangeNumber(number(highest)),
        obeyed_generation: obeyed_generation(&ledgers, uid),
        reserved_version: ConfigVersion(number(reserved)),
        left: left(changes, uid),
        met: None,
        lent: Votes::new(),
        witness: None,
        secret: None,
        left_datacenter: left_datacenter(changes, uid),
    };
    observed.left = under_way(changes, uid, &observed).or(observed.left);
    observed.lent = lent(changes, uid, &observed);
    observed
}

/// When a cluster was last as its spec wants it.
#[must_use]
pub fn met(cluster: &PveCluster) -> Option<LastSynced> {
    let SpecMet { generation, config_digest } = cluster.status.as_ref()?.met.as_ref()?;
    Some(LastSynced { generation: *generation, digest: config_digest.parse().ok()? })
}

/// A dead node's last report is outdated, and a node whose pmxcfs is down cannot read its inventory. The quorate
/// members report what their /etc/pve contains for such a node, which is also what they check before removing it.
fn use_members_inventory(view: &mut HostView, missing: &BTreeMap<&str, &MissingNode>) {
    // A host without cluster files has its own database, about which the members know nothing.
    let is_stopped = view.inventory_state == InventoryState::NotMounted && !view.is_empty();
    let needs_it = view.declared_dead().is_some() || is_stopped;
    let reported = missing.get(view.hostname.as_str()).filter(|_| needs_it);
    if let Some(MissingNode { name: _, guests, shared_storages, node_settings, references }) =
        reported
    {
        view.node_settings = node_settings.iter().map(Into::into).collect();
        view.shared_storages = shared_storages.iter().cloned().collect();
        view.inventory_state = InventoryState::Read;
        view.guests = guests.iter().filter_map(|id| u32::try_from(*id).ok()).collect();
        view.references = references.iter().cloned().map(Into::into).collect();
    }
}

/// The generation of the spec that asked for the newest change of this very cluster that a host remembers.
fn obeyed_generation(ledgers: &[&Ledger], uid: &str) -> Option<i64> {
    let asked = ledgers.iter().filter_map(|ledger| {
        let spec = ledger.asked_by.as_ref().filter(|spec| spec.cluster_uid == uid)?;
        Some((ledger.highest_change, spec.generation))
    });
    asked.max().map(|(_, generation)| generation)
}

/// The text in force, where an open or a failed change of this very cluster wrote it. That text is not yet what the spec
/// wants, and nobody has edited it.
fn under_way(changes: &[&PveChange], uid: &str, observed: &ObservedCluster) -> Option<ConfText> {
    let is_unfinished = |c: &&PveChange| {
        matches!(c.outcome(), None | Some(Outcome::Failed)) && c.spec.cluster_ref.uid == uid
    };
    let written = texts(changes.iter().copied().filter(is_unfinished));
    let in_force = observed.file_in_force()?.digest.to_string();
    written.get(in_force.as_str()).and_then(|text| read(text))
}

/// The text that the newest ended change of this very cluster left; `changes` in the order of their numbers.
/// What an undone stage went back to has another number than the text before, and says the same.
#[must_use]
pub fn left(changes: &[&PveChange], uid: &str) -> Option<ConfText> {
    newest(changes, uid, |change| match change.outcome()? {
        Outcome::Succeeded | Outcome::Superseded => released(change, 0).map(|last| &last.config),
        Outcome::RolledBack | Outcome::Failed => {
            let back = released(change, 0).and_then(|last| last.back.as_ref());
            back.or_else(|| released(change, 1).map(|before| &before.config))
        }
    })
}

/// The newest text that ended changes show to have been in force. A stage that was not begun writes nothing, not
/// even what it would have gone back to, and a host that starts with such a number has all others outrun.
#[must_use]
pub fn was_in_force(changes: &[&PveChange], uid: &str) -> Option<ConfText> {
    newest(changes, uid, |change| {
        let status = change.status.as_ref()?;
        let is_said = status.hosts.iter().any(|host| {
            host.stage == status.released_stage && host.result == StageResult::Confirmed
        });
        let stays = match status.outcome? {
            Outcome::Succeeded => true,
            Outcome::Superseded => is_said,
            Outcome::RolledBack | Outcome::Failed => false,
        };
        released(change, usize::from(!stays)).map(|stage| &stage.config)
    })
}

fn newest(
    changes: &[&PveChange],
    uid: &str,
    text: impl Fn(&PveChange) -> Option<&ConfigText>,
) -> Option<ConfText> {
    let mut ours = changes.iter().rev().filter(|change| change.spec.cluster_ref.uid == uid);
    read(ours.find_map(|change| text(change))?)
}

pub(super) fn read(text: &ConfigText) -> Option<ConfText> {
    let ConfigText { version, digest: _, text } = text;
    Some(ConfText::new(ConfigVersion(u64::try_from(*version).ok()?), text.clone()))
}

/// The stage that was released last, or the one so many before it.
pub(super) fn released(change: &PveChange, before: usize) -> Option<&Stage> {
    let stages = &change.spec.plan.stages;
    let released = change.status.as_ref().map_or(0, |status| status.released_stage);
    let released = usize::try_from(released).unwrap_or(0).min(stages.len());
    stages.get(released.checked_sub(before + 1)?)
}

/// The lines of datacenter.cfg that changes of this very cluster left; `changes` in the order of their numbers.
/// One that did not succeed left nothing: it was undone, or a person was faster.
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

/// Every text that these changes wrote or reserved, by digest.
pub fn texts<'a>(
    changes: impl IntoIterator<Item = &'a PveChange>,
) -> BTreeMap<&'a str, &'a ConfigText> {
    let stages = changes.into_iter().flat_map(|change| &change.spec.plan.stages);
    let texts = stages.flat_map(|stage| [Some(&stage.config), stage.back.as_ref()]).flatten();
    texts.map(|text| (text.digest.as_str(), text)).collect()
}
