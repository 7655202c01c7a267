//! Converts a `PveHost` to the input of the planner and of the safety checks on a plan (guards).

use std::collections::{BTreeMap, BTreeSet};
use std::net::{AddrParseError, IpAddr};

use ipnet::IpNet;
use jiff::Timestamp;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::Condition;
use pvecm_core::change::ConfText;
use pvecm_core::ids::{ChangeNumber, ConfigVersion, LinkNumber, NodeId};
use pvecm_core::plan::drift::HostDrift;
use pvecm_core::pve::inventory::InventoryState;
use pvecm_core::pve::node_settings::NodeSetting;
use pvecm_core::pve::references::Reference;
use pvecm_core::situation::host_faults::NodeDirectories;
use pvecm_core::situation::join_requirements::Feature;
use pvecm_core::situation::join_requirements::{Fitness, StrayName};
use pvecm_core::situation::observed::{AppliedStage, Claim, FileView, HostView, KeyView};

use super::absence::absence;
use super::catalog::host_catalog;
use super::guest_import::import_view;
use super::health::host_health;
use super::migration::view_to_core;
use super::plan::tombstones_to_core;
use super::qdevice::device_view;
use super::{ConvertError, id, id_number, number};
use crate::condition::{kind, reason};
use crate::host::{
    self, AfterRemoval, HostAddress, HostCluster, HostLinkFault, LinkClass, PveHost, PveHostStatus,
    Role, StorageServer,
};

/// Validates and converts a host's report.
///
/// `connected` says whether its heartbeat is fresh at `now`. `cluster_uid` identifies the cluster
/// being reconciled. `known` supplies the contents of any file that has its digest.
///
/// An invalid status is an error. It must never become a host without files, which would look like
/// a machine on which a cluster may be created.
pub fn host_view(
    host: &PveHost,
    (connected, now): (bool, Timestamp),
    cluster_uid: &str,
    known: Option<&ConfText>,
) -> Result<HostView, ConvertError> {
    super::complete(host)?;
    let nothing = PveHostStatus::default();
    let status = host.status.as_ref().unwrap_or(&nothing);
    let fitness = fitness(status)?;
    let interfaces = interfaces(&status.addresses)?;
    let files = status.files.clone().unwrap_or_default();
    let file = |view: Option<host::FileView>| view.map(|v| file_view(v, known)).transpose();
    let idle = status.conditions.iter().find(|c| has_exit_reason(c)).map(|c| c.message.clone());
    let started = status.running.iter().flat_map(|running| &running.started_with);
    let started_with = started.map(|one| (one.key.clone(), one.value.clone())).collect();
    let running =
        status.running.as_ref().map(|r| number("status.running.configVersion", r.config_version));
    Ok(HostView {
        connected,
        unreadable: None,
        claim: claim(status.cluster.as_ref(), cluster_uid),
        paused: host.spec.paused,
        witness: host.spec.role == Role::Witness,
        hostname: status.hostname.clone().unwrap_or_default(),
        machine_id: status.machine_id.clone(),
        sealing_key: status.sealing_key.clone(),
        authkey: status.authkey.clone().map(authkey).transpose()?,
        addresses: interfaces.values().flatten().copied().collect(),
        cards: interfaces,
        inventory_state: inventory_state(status),
        guests: guests(status)?,
        references: status.references.iter().cloned().map(Into::into).collect(),
        node_settings: status.node_settings.iter().map(Into::into).collect(),
        node_directories: node_directories(status),
        pmxcfs_file: file(files.pmxcfs)?,
        disk_file: file(files.disk)?,
        running_file: file(files.running)?,
        datacenter: status.datacenter.clone().map(view_to_core).transpose()?,
        running_version: running.transpose()?.map(ConfigVersion),
        idle,
        started_with,
        pmxcfs_writable: status.pmxcfs.as_ref().is_some_and(|p| p.mounted && p.writable),
        quorate: status.quorum.as_ref().is_some_and(|quorum| quorum.quorate),
        ring: status.membership.as_ref().map(|membership| membership.ring_id.clone()),
        members: members(status)?,
        link_faults: links_of_class(&status.link_faults, LinkClass::Broken)?,
        lossy_links: links_of_class(&status.link_faults, LinkClass::Lossy)?,
        drift: status.drift.iter().cloned().map(drift).collect(),
        ha: status.ha.as_ref().map(|ha| ha.state).unwrap_or_default(),
        can_disarm: status.ha.as_ref().is_some_and(|ha| ha.can_disarm),
        tombstones: tombstones_to_core("status.tombstones", &status.tombstones)?,
        applied: status.applied.clone().map(applied).transpose()?,
        fitness,
        shared_storages: status.shared_storages.iter().cloned().collect(),
        storage_servers: storage_servers(status.storage_servers.clone())?,
        device: device_view(status.device.clone())?,
        lives_alone: host.spec.after_removal == AfterRemoval::LiveAlone,
        may_share: host.spec.shared_storages.iter().cloned().collect(),
        import: import_view(&host.spec, status)?,
        health: host_health(status),
        catalog: Some(host_catalog(host)),
        settings: status.settings.as_ref().map(Into::into),
        absence: host.spec.absence.as_ref().and_then(|stated| absence(stated, now)),
    })
}

/// Whether the agent could read the guests in /etc/pve.
fn inventory_state(status: &PveHostStatus) -> InventoryState {
    if status.knows_guests() {
        InventoryState::Read
    } else if status.guests_unknown {
        InventoryState::Unreadable
    } else {
        InventoryState::NotMounted
    }
}

/// Skips invalid entries. They only feed advice, so they must not make a host unreadable.
fn node_directories(status: &PveHostStatus) -> NodeDirectories {
    let leftover = status.leftover_directories.iter().filter_map(|directory| {
        Some((directory.name.parse().ok()?, directory.guest_count.try_into().ok()?))
    });
    let never_joined = status.never_joined.iter().filter_map(|name| name.parse().ok());
    NodeDirectories { leftover: leftover.collect(), never_joined: never_joined.collect() }
}

fn members(status: &PveHostStatus) -> Result<BTreeSet<NodeId>, ConvertError> {
    let members = status.membership.iter().flat_map(|membership| &membership.members);
    members.map(|node| id_number("status.membership.members", *node)).collect()
}

fn guests(status: &PveHostStatus) -> Result<BTreeSet<u32>, ConvertError> {
    status.guests.iter().map(|guest| number("status.guests", *guest)).collect()
}

/// Returns the links of one class, each with its peer.
fn links_of_class(
    faults: &[HostLinkFault],
    class: LinkClass,
) -> Result<BTreeSet<(LinkNumber, NodeId)>, ConvertError> {
    let at = |fault: &HostLinkFault| {
        let link = id_number("status.linkFaults.link", fault.link.into())?;
        Ok((link, id_number("status.linkFaults.nodeId", fault.node_id)?))
    };
    faults.iter().filter(|fault| fault.class == class).map(at).collect()
}

/// Groups the addresses by network interface.
fn interfaces(
    addresses: &[HostAddress],
) -> Result<BTreeMap<String, BTreeSet<IpNet>>, ConvertError> {
    let mut interfaces: BTreeMap<String, BTreeSet<IpNet>> = BTreeMap::new();
    for HostAddress { interface, cidr } in addresses {
        let address = cidr.parse().map_err(|e| ConvertError::Address("status.addresses", e))?;
        interfaces.entry(interface.clone()).or_default().insert(address);
    }
    Ok(interfaces)
}

fn storage_servers(reported: Vec<StorageServer>) -> Result<BTreeMap<IpAddr, String>, ConvertError> {
    let server = |StorageServer { address, name }| {
        let address = address.parse();
        Ok((address.map_err(|why| ConvertError::Ip("status.storageServers.address", why))?, name))
    };
    reported.into_iter().map(server).collect()
}

/// Collects what the checks before a join need, such as versions, name resolution and SSH access.
/// The caller adds the clock offset, from the heartbeats.
fn fitness(status: &PveHostStatus) -> Result<Fitness, ConvertError> {
    let addresses = |reported: &Vec<String>| {
        reported.iter().map(|address| address.parse()).collect::<Result<BTreeSet<IpAddr>, _>>()
    };
    let name_addresses = status.name_addresses.as_ref().map(addresses).transpose();
    let stray_names = status.stray_names.iter().map(stray_name).collect::<Result<_, _>>();
    let refuses_root = |c: &&Condition| c.type_ == kind::ROOT_LOGIN_ALLOWED && c.status == "False";
    let features = status.features.iter().chain(status.corosync_features.iter().flatten());
    Ok(Fitness {
        agent_version: status.agent_version.clone(),
        protocol_level: protocol_level(status),
        features: features.filter_map(|name| Feature::named(name)).collect(),
        corosync_version: status.corosync_version.clone(),
        pmxcfs_version: status.pmxcfs.as_ref().and_then(|pmxcfs| pmxcfs.version.clone()),
        name_addresses: name_addresses
            .map_err(|why| ConvertError::Ip("status.nameAddresses", why))?,
        lacks_ssh: status.lacks_ssh,
        root_login_refusal: status.conditions.iter().find(refuses_root).map(|c| c.message.clone()),
        stray_names: stray_names.map_err(|why| ConvertError::Ip("status.strayNames", why))?,
        clock_ahead_secs: None,
        disarm_obstacle: status.ha.as_ref().and_then(|ha| ha.disarm_obstacle),
    })
}

/// The agent of 0.3.0 has level 1 without reporting it. No earlier one lists this feature.
fn protocol_level(status: &PveHostStatus) -> u32 {
    let is_0_3_0 = || status.features.iter().any(|name| name == "AuthorityReissue");
    status.protocol_level.map_or_else(|| is_0_3_0().into(), i32::unsigned_abs)
}

fn stray_name(stray: &host::StrayName) -> Result<StrayName, AddrParseError> {
    let host::StrayName { name, here, own } = stray;
    Ok(StrayName {
        name: name.clone(),
        here: here.iter().map(|address| address.parse::<IpAddr>()).collect::<Result<_, _>>()?,
        own: own.parse::<IpAddr>()?,
    })
}

/// Whether this condition explains why corosync is not running.
fn has_exit_reason(condition: &Condition) -> bool {
    let reason = condition.reason.as_str();
    condition.type_ == kind::QUORATE && [reason::HELD, reason::OUTRUN].contains(&reason)
}

/// Which cluster manages the host. Compares UIDs, because a recreated `PveCluster` with the same
/// name is another cluster.
fn claim(cluster: Option<&HostCluster>, uid: &str) -> Claim {
    match cluster {
        None => Claim::Free,
        Some(claimed) if claimed.uid == uid => Claim::Ours,
        Some(claimed) => Claim::Other(claimed.name.clone()),
    }
}

fn file_view(view: host::FileView, known: Option<&ConfText>) -> Result<FileView, ConvertError> {
    let host::FileView { version, digest, text } = view;
    let digest = id("status.files.digest", &digest)?;
    let same = || known.filter(|known| known.digest == digest).map(|known| known.text.clone());
    let version = version.map(|version| number("status.files.version", version));
    Ok(FileView {
        version: version.transpose()?.map(ConfigVersion),
        digest,
        text: text.or_else(same),
    })
}

fn authkey(key: host::HostAuthkey) -> Result<KeyView, ConvertError> {
    let host::HostAuthkey { fingerprint, generation } = key;
    Ok(KeyView {
        fingerprint: id("status.authkey.fingerprint", &fingerprint)?,
        generation: number("status.authkey.generation", generation)?,
    })
}

impl From<host::Reference> for Reference {
    fn from(reference: host::Reference) -> Self {
        let host::Reference { kind, name, names_others } = reference;
        Self { kind, name, names_others }
    }
}

/// Shortens the name to the schema's limit.
impl From<Reference> for host::Reference {
    fn from(reference: Reference) -> Self {
        let Reference { kind, name, names_others } = reference;
        Self { kind, name: name.chars().take(128).collect(), names_others }
    }
}

impl From<&host::NodeSetting> for NodeSetting {
    fn from(setting: &host::NodeSetting) -> Self {
        Self { kind: setting.kind, name: setting.name.clone() }
    }
}

/// Shortens the name to the schema's limit.
impl From<&NodeSetting> for host::NodeSetting {
    fn from(setting: &NodeSetting) -> Self {
        Self { kind: setting.kind, name: setting.name.chars().take(128).collect() }
    }
}

fn drift(drift: host::HostDrift) -> HostDrift {
    let host::HostDrift { key, pmxcfs, disk, running } = drift;
    HostDrift { key, pmxcfs, disk, running }
}

fn applied(stage: host::AppliedStage) -> Result<AppliedStage, ConvertError> {
    let host::AppliedStage { change, change_digest, stage, result, message, unusable_path } = stage;
    Ok(AppliedStage {
        change: ChangeNumber(number("status.applied.change", change)?),
        digest: id("status.applied.changeDigest", &change_digest)?,
        stage: number("status.applied.stage", stage)?,
        result,
        message,
        unusable_path,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_planner_gets_the_build_options_of_corosync() {
        let listed = ["nozzle", "enforce_encryption", "without_udpu"].map(str::to_owned);
        let status =
            PveHostStatus { corosync_features: Some(listed.into()), ..PveHostStatus::default() };
        let expected = [Feature::CorosyncEnforceEncryption, Feature::CorosyncWithoutUdpu];
        assert_eq!(fitness(&status).unwrap().features, expected.into());
    }
}
