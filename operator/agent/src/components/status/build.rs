//! Builds the fields of the status from the host's state and its ledger.

use std::collections::{BTreeMap, BTreeSet};
use std::net::{IpAddr, SocketAddr};

use pvecm_core::change::PROTOCOL_LEVEL;
use pvecm_core::change::{StageKind, StageResult};
use pvecm_core::conf::QNETD_PORT;
use pvecm_core::ids::{HostName, NodeName};
use pvecm_core::net::host_files::Settings;
use pvecm_core::node::conf_file::ConfFile;
use pvecm_core::node::inventory::Inventory;
use pvecm_core::node::ledger::{AskedBy, Last, Ledger, ResultCode};
use pvecm_core::node::repair::ChangeState;
use pvecm_core::node::state::{CorosyncView, HostState, InterfaceAddress, StoredCertificate};
use pvecm_core::plan::drift::HostDrift;
use pvecm_core::pve::datacenter::DatacenterView;
use pvecm_core::pve::ha::knows_disarm;
use pvecm_core::situation::host_faults::NodeDirectories;
use pvecm_core::situation::join_requirements::Feature;
use pvecm_core::situation::join_requirements::{StrayName, stray_names};
use pvecm_crds::host::{
    AppliedStage, FileView, Files, HostAddress, HostAuthkey, HostCertificate, HostDevice,
    HostDrift as HostDriftStatus, HostHa, HostQuorum, HostSettings, Ledger as LedgerStatus,
    LeftoverDirectory, Membership, MissingNode, ObeyedSpec, Pmxcfs, PveHostStatus, Running,
    SealedSecret, StartedWith, StorageServer, StrayName as StrayNameStatus,
};

use crate::api::cache::{ApiCache, number};
use crate::components::execute::group::progress;
use crate::components::monitor::broken_links;
use crate::host::identity::Identity;
use crate::ports::{Host, SystemInfo};

/// Builds the part of the status that follows from an observation alone.
pub(crate) fn status(seen: &HostState, identity: &Identity, known: Option<&str>) -> PveHostStatus {
    let corosync = seen.corosync.as_ref();
    let qdevice = identity.installed.qdevice.as_ref().map(|_| Feature::Qdevice.name().to_owned());
    let Inventory { guests, references, node_settings, shared_storages, storage_servers, storages } =
        seen.inventory.clone().unwrap_or_default();
    let NodeDirectories { leftover, never_joined } = &seen.node_directories;
    let storage_server = |(address, name): (&IpAddr, &String)| StorageServer {
        address: address.to_string(),
        name: limited(name),
    };
    let started =
        |(key, value): (&String, &String)| StartedWith { key: key.clone(), value: value.clone() };
    PveHostStatus {
        agent_version: Some(env!("CARGO_PKG_VERSION").to_owned()),
        protocol_level: Some(PROTOCOL_LEVEL.cast_signed()),
        features: qdevice.into_iter().collect(),
        corosync_version: identity.installed.corosync.clone(),
        corosync_features: identity.installed.corosync_features.clone(),
        pmxcfs: Some(Pmxcfs {
            mounted: seen.mounted,
            writable: seen.writable,
            version: identity.installed.pmxcfs.clone(),
        }),
        hostname: Some(seen.hostname.clone()),
        name_addresses: seen.resolved.get(&seen.hostname).map(few),
        lacks_ssh: seen.lacks_ssh,
        stray_names: stray_names(&seen.resolved, &seen.others)
            .take(64)
            .map(|StrayName { name, here, own }| StrayNameStatus {
                name,
                here: few(&here),
                own: own.to_string(),
            })
            .collect(),
        machine_id: identity.machine_id.clone(),
        boot_id: Some(identity.boot_id.clone()),
        addresses: seen.addresses.iter().take(256).map(address).collect(),
        sealing_key: Some(identity.sealing_key.clone()),
        files: Some(Files {
            pmxcfs: seen.pmxcfs_conf.as_ref().map(|file| file_view(file, known)),
            disk: seen.disk_conf.as_ref().map(|file| file_view(file, known)),
            running: None,
        }),
        datacenter: seen.datacenter.as_deref().map(|bytes| (&DatacenterView::of(bytes)).into()),
        running: seen.running_version().map(|version| Running {
            config_version: number(version.0),
            started_with: seen.started.iter().map(started).collect(),
        }),
        membership: corosync.and_then(membership),
        quorum: corosync.and_then(quorum),
        link_faults: corosync.map(broken_links).unwrap_or_default(),
        guests_unknown: seen.mounted && seen.inventory.is_none(),
        guests: guest_ids(&guests),
        references: references.iter().take(64).cloned().map(Into::into).collect(),
        node_settings: node_settings.iter().take(64).map(Into::into).collect(),
        root_key_digest: seen.root_key.as_ref().map(ToString::to_string),
        missing: missing_nodes(&seen.missing),
        leftover_directories: leftover.iter().take(64).map(leftover_directory).collect(),
        never_joined: never_joined.iter().take(64).map(ToString::to_string).collect(),
        shared_storages: shared_storages.iter().take(64).map(|name| limited(name)).collect(),
        storage_servers: storage_servers.iter().take(64).map(storage_server).collect(),
        storages: storages.iter().take(256).map(Into::into).collect(),
        ha: Some(HostHa {
            state: seen.ha.state,
            can_disarm: identity.installed.ha_manager.as_deref().is_some_and(knows_disarm),
            disarm_obstacle: seen.ha.obstacle,
        }),
        ledger: Some(LedgerStatus::default()),
        ..PveHostStatus::default()
    }
}

/// The network configuration of a host that allows edits of it.
pub fn settings(host: &Host) -> Option<HostSettings> {
    let files = host.settings.allows_edits().then(|| host.settings.read_files(Settings::PATHS))?;
    Some(Settings::of(&files.ok()?, &host.machine.hostname()).into())
}

/// The feature that shows a manual separation. Only a member stores the other nodes' addresses, and
/// a change that takes the host out of its cluster clears them.
pub fn former_member(seen: &HostState, ledger: &Ledger) -> Option<String> {
    let has_no_cluster = seen.pmxcfs_conf.is_none() && seen.disk_conf.is_none();
    let was_member = ledger.detached || !ledger.node_addresses.is_empty();
    (has_no_cluster && was_member).then(|| Feature::FormerMember.name().to_owned())
}

fn leftover_directory((node, guests): (&NodeName, &usize)) -> LeftoverDirectory {
    let guest_count = i32::try_from(*guests).unwrap_or(i32::MAX);
    LeftoverDirectory { name: node.to_string(), guest_count }
}

/// Converts the inventories to their API form.
fn missing_nodes(missing: &BTreeMap<String, Inventory>) -> Vec<MissingNode> {
    let convert = |(name, left): (&String, &Inventory)| MissingNode {
        name: name.clone(),
        guests: guest_ids(&left.guests),
        shared_storages: left.shared_storages.iter().take(64).map(|name| limited(name)).collect(),
        node_settings: left.node_settings.iter().take(64).map(Into::into).collect(),
        references: left.references.iter().take(64).cloned().map(Into::into).collect(),
    };
    missing.iter().take(64).map(convert).collect()
}

/// Limits the addresses to the number that the schema allows.
fn few(addresses: &BTreeSet<IpAddr>) -> Vec<String> {
    addresses.iter().take(16).map(ToString::to_string).collect()
}

/// Truncates a name to the length that the schema allows.
fn limited(name: &str) -> String {
    name.chars().take(128).collect()
}

/// An ID that is too large is reported as the largest one, because the guest still counts.
pub(crate) fn guest_ids(guests: &BTreeSet<u32>) -> Vec<i32> {
    guests.iter().map(|id| i32::try_from(*id).unwrap_or(i32::MAX)).collect()
}

fn address(nic: &InterfaceAddress) -> HostAddress {
    HostAddress { interface: nic.interface.clone(), cidr: nic.cidr.clone() }
}

pub(super) fn file_view(file: &ConfFile, known: Option<&str>) -> FileView {
    let digest = file.digest().to_string();
    let text =
        if known == Some(digest.as_str()) { None } else { String::from_utf8(file.to_vec()).ok() };
    let version = file.version().map(|version| number(version.0));
    FileView { version, digest, text }
}

pub(super) fn membership(corosync: &CorosyncView) -> Option<Membership> {
    // corosync answers queries a moment before it reports its first membership.
    if corosync.ring.is_empty() {
        return None;
    }
    Some(Membership {
        ring_id: corosync.ring.clone(),
        members: corosync.members.iter().map(|id| i64::from(id.get())).collect(),
        local_node_id: i64::from(corosync.local?.get()),
    })
}

pub(super) fn quorum(corosync: &CorosyncView) -> Option<HostQuorum> {
    let votes = corosync.votes?;
    Some(HostQuorum {
        quorate: corosync.quorate,
        expected_votes: i64::from(votes.expected),
        total_votes: i64::from(votes.total),
        quorum_votes: i64::from(votes.needed),
    })
}

/// Converts drift to its API form.
pub(super) fn drift(drift: &[HostDrift]) -> Vec<HostDriftStatus> {
    let entry = |HostDrift { key, pmxcfs, disk, running }: HostDrift| HostDriftStatus {
        key,
        pmxcfs,
        disk,
        running,
    };
    drift.iter().cloned().map(entry).collect()
}

/// The address of QNetd in the running configuration, unless it is given as a host name.
pub(crate) fn qnetd_address(CorosyncView { values, .. }: &CorosyncView) -> Option<SocketAddr> {
    let host = values.get("quorum.device.net.host")?.parse().ok()?;
    let port = values.get("quorum.device.net.port");
    Some(SocketAddr::new(host, port.map_or(Some(QNETD_PORT), |port| port.parse().ok())?))
}

/// Builds `status.device`, if this host has a QDevice.
pub(crate) fn qdevice(seen: &HostState, machine: &dyn SystemInfo) -> Option<HostDevice> {
    let corosync = seen.corosync.as_ref();
    let certificate = |kept: &StoredCertificate| HostCertificate {
        authority: kept.authority.to_string(),
        generation: i32::try_from(kept.generation).unwrap_or(i32::MAX),
    };
    let device = corosync.map(|corosync| corosync.device).unwrap_or_default();
    let in_use = seen.certificates.in_use.as_ref().filter(|kept| kept.is_issued());
    let laid = seen.certificates.laid.as_ref();
    let open = laid.filter(|laid| !laid.is_issued());
    // corosync-qdevice takes up to two heartbeats of 8 s to notice that the QNetd host has lost
    // power.
    let is_unreachable = |address| machine.is_qnetd_unreachable(address);
    let unreachable = corosync.and_then(qnetd_address).is_some_and(is_unreachable);
    let status = HostDevice {
        enabled: seen.device_enabled,
        alive: device.alive,
        casts: device.casts,
        unreachable,
        certificate: in_use.map(certificate),
        issued: in_use.and_then(|kept| kept.issued.clone()),
        laid: laid.map(certificate),
        request: open.and_then(|laid| laid.request.clone()),
    };
    (status != HostDevice::default()).then_some(status)
}

pub(super) fn authkey(state: &HostState, ledger: &Ledger) -> Option<HostAuthkey> {
    let generation = i32::try_from(ledger.key_generation).unwrap_or(i32::MAX);
    Some(HostAuthkey { fingerprint: state.authkey?.to_string(), generation })
}

pub(super) fn ledger(ledger: &Ledger) -> LedgerStatus {
    let asked_by = ledger.asked_by.as_ref().map(|AskedBy { cluster_uid, generation }| ObeyedSpec {
        cluster_uid: cluster_uid.clone(),
        generation: *generation,
    });
    LedgerStatus { highest_change: number(ledger.highest.0), asked_by }
}

/// The progress of the unfinished stage, or else the result of the last one.
pub(crate) fn applied(ledger: &Ledger) -> Option<AppliedStage> {
    let Last { change, digest, stage, result, message, code } = match &ledger.pending {
        None => ledger.last.clone()?,
        Some(pending) => {
            let (result, message) = if pending.stage.kind() == StageKind::Local {
                (StageResult::Acting, String::new())
            } else {
                progress(pending.record.as_ref())
            };
            let at = pending.attempt;
            Last {
                change: at.change,
                digest: ledger.digest?,
                stage: at.stage,
                result,
                message,
                code: None,
            }
        }
    };
    Some(AppliedStage {
        change: number(change.0),
        change_digest: digest.to_string(),
        stage: i32::try_from(stage).unwrap_or(i32::MAX),
        result,
        message: pvecm_crds::limited(&message),
        unusable_path: code == Some(ResultCode::UnusablePath),
    })
}

/// Returns the secrets that were encrypted in the newest change, while that change is open.
pub(super) fn sealed(ledger: &Ledger, api: &ApiCache) -> Vec<SealedSecret> {
    if api.change_state(ledger.highest, ledger.cluster_uid()) != ChangeState::Open {
        return Vec::new();
    }
    let secret = |(to, data): (&HostName, &String)| SealedSecret {
        change: number(ledger.highest.0),
        to: to.to_string(),
        data: data.clone(),
    };
    ledger.sealed.iter().map(secret).collect()
}

#[cfg(test)]
mod tests {
    use pvecm_core::pve::references::ReferenceKind;

    use super::*;
    use crate::host::observe::observe;
    use crate::ports::Votes;
    use crate::testing::{FakeHost, Fault};

    const TEXT: &str = "totem {\n  version: 2\n  cluster_name: prod\n  config_version: \
                        1\n}\nnodelist {\n  node {\n    name: n1\n    nodeid: 1\n    ring0_addr: \
                        10.0.0.1\n  }\n  node {\n    name: n2\n    nodeid: 2\n    ring0_addr: \
                        10.0.0.2\n  }\n}\nquorum {\n  provider: corosync_votequorum\n}\n";

    #[test]
    fn reports_leftover_directories_and_nodes_that_never_joined() {
        let fake = FakeHost::member(TEXT);
        let nodes = [("0.name", "n1"), ("0.nodeid", "1"), ("1.name", "n2"), ("1.nodeid", "2")];
        let nodes = nodes.map(|(key, value)| (format!("nodelist.node.{key}"), value.to_owned()));
        fake.world().cmap.extend(nodes);
        let directories = [("n1", true), ("n2", false), ("old", true)];
        fake.world().node_directories =
            directories.map(|(name, certified)| (name.parse().unwrap(), certified)).into();
        fake.world().other_guests.insert(100, "old".to_owned());
        let found = status(&observe(&fake.host()), &Identity::default(), None);
        let old = LeftoverDirectory { name: "old".to_owned(), guest_count: 1 };
        assert_eq!(
            (found.leftover_directories, found.never_joined),
            (vec![old], vec!["n2".into()])
        );
    }

    #[test]
    fn a_quorate_host_reports_the_inventory_of_an_offline_member() {
        let fake = FakeHost::member(TEXT);
        let votes = |total| Some(Votes { expected: 3, total, needed: 2 });
        fake.world().votes = votes(2);
        fake.world().other_guests.insert(100, "n2".to_owned());
        let job = "vzdump: nightly\n\tnode n2\n".to_owned();
        fake.world().naming.insert(ReferenceKind::BackupJob, Some(job));
        let reported = || status(&observe(&fake.host()), &Identity::default(), None).missing;
        let found = reported();
        assert_eq!(found.len(), 1);
        assert_eq!((found[0].name.as_str(), &found[0].guests), ("n2", &vec![100]));
        assert_eq!(found[0].references[0].name, "nightly");
        fake.world().inject(Fault::GuestsUnreadable);
        assert!(reported().is_empty(), "unknown guests are not reported as none");
        fake.world().clear(Fault::GuestsUnreadable);
        fake.world().votes = votes(1);
        assert!(reported().is_empty(), "its files may be old");
    }
}
