//! Predicts what the hosts report once the stages of a plan have been confirmed.
//!
//! The prediction changes only what a stage changes. Every other fact, such as an address, a guest
//! or a disconnected agent, stays as it is reported now.

use std::collections::{BTreeMap, BTreeSet};

use crate::change::{Action, ConfText, HostEdit, Probe, RepairAction, Stage, StageKind};
use crate::conf::{Config, values_at_start};
use crate::ids::{Digest, Fingerprint, HostName, NodeId, NodeName};
use crate::pve::datacenter::{DatacenterView, DatacenterWrite};
use crate::pve::guest_import::storage;
use crate::pve::ha::HaState;
use crate::pve::inventory::InventoryState;
use crate::situation::Situation;
use crate::situation::host_setup::HostSetup;
use crate::situation::observed::{FileView, HostView, KeyView, ObservedCluster};
use crate::situation::qdevice::{
    Authority, CertificateView, DeviceView, SecretView, StagedCertificateView,
};

/// A situation after some stages.
pub(super) struct Projection<'a> {
    present: Situation<'a>,
    observed: ObservedCluster,
    setup: HostSetup,
}

impl<'a> Projection<'a> {
    pub fn of(present: Situation<'a>) -> Self {
        Self { present, observed: present.observed.clone(), setup: present.setup.clone() }
    }

    pub const fn situation(&self) -> Situation<'_> {
        Situation { observed: &self.observed, setup: &self.setup, ..self.present }
    }

    /// Applies the confirmed stages of one plan.
    pub fn apply(&mut self, stages: &[Stage]) {
        edit_hosts(&mut self.observed, &mut self.setup, stages);
        let renames = self.situation().open_renames();
        let names = renames.map(|rename| (rename.host.clone(), rename.listed.clone())).collect();
        apply_to_nodes(&mut self.observed, stages, &names);
    }
}

/// Applies stages that edit no host.
#[cfg(test)]
pub(super) fn apply(observed: &mut ObservedCluster, stages: &[Stage]) {
    apply_to_nodes(observed, stages, &BTreeMap::new());
}

/// `listed_names` has the node names of the hosts whose rename has not ended.
fn apply_to_nodes(
    observed: &mut ObservedCluster,
    stages: &[Stage],
    listed_names: &BTreeMap<HostName, NodeName>,
) {
    let Some(last) = stages.last() else { return };
    let Ok(config) = Config::parse(&last.config.text) else { return };
    take_back_lent_votes(observed, &config);
    for stage in stages {
        apply_stage(observed, stage);
    }
    update_membership(observed, &config, listed_names);
    observed.left = Some(last.config.clone());
}

/// Applies the edits of addresses and names.
fn edit_hosts(observed: &mut ObservedCluster, setup: &mut HostSetup, stages: &[Stage]) {
    for (host, action) in
        stages.iter().flat_map(Stage::host_actions).filter(|(_, it)| !it.only_checks)
    {
        let Some(view) = observed.hosts.get_mut(host) else { continue };
        let Some(settings) = &mut view.settings else { continue };
        if let HostEdit::UseAddress { node, from, .. } = &action.edit {
            settings.known_names.retain(|(name, ip)| name != node.as_str() || !from.contains(ip));
        }
        match &action.edit {
            HostEdit::AddAddress { interface, address, mtu, replaces, .. } => {
                view.addresses.insert(*address);
                view.cards.entry(interface.clone()).or_default().insert(*address);
                settings.mtus.extend(mtu.map(|bytes| (interface.clone(), bytes)));
                settings.moving.extend(replaces.filter(|_| settings.moving.is_empty()));
                settings.moving.extend(
                    replaces.map(|_| address.addr()).filter(|it| !settings.moving.contains(it)),
                );
            }
            HostEdit::UseAddress { node, to, gateway, .. } if node.as_str() == view.hostname => {
                (settings.name_address, view.fitness.name_addresses) =
                    (Some(*to), Some([*to].into()));
                settings.moving.sort_by_key(|address| address != to);
                settings.gateways =
                    gateway.map_or_else(|| settings.gateways.clone(), |gateway| vec![gateway]);
            }
            HostEdit::RemoveAddresses { addresses } => {
                for nets in view.cards.values_mut().chain([&mut view.addresses]) {
                    nets.retain(|net| !addresses.contains(&net.addr()));
                }
                settings.moving.clear();
            }
            HostEdit::UseAddress { .. } | HostEdit::Rename { .. } => {}
        }
    }
    for (host, name) in take_finished_renames(setup, stages) {
        if let Some(view) = observed.hosts.get_mut(&host) {
            view.hostname = name.to_string();
        }
    }
}

/// Returns the hosts that have a new name after these stages. The way back has only a check as its action.
fn take_finished_renames(setup: &mut HostSetup, stages: &[Stage]) -> Vec<(HostName, NodeName)> {
    let mut finished = Vec::new();
    for (_, action) in stages.iter().flat_map(Stage::host_actions) {
        let HostEdit::Rename { to, .. } = &action.edit else { continue };
        let renamed = setup.renames.iter().filter(|(_, rename)| rename.to == *to);
        finished.extend(renamed.map(|(host, _)| (host.clone(), to.clone())));
        setup.renames.retain(|_, rename| rename.to != *to);
    }
    finished
}

/// Updates the count of temporary extra votes. When a node's votes drop, its temporary votes count
/// as removed first.
fn take_back_lent_votes(observed: &mut ObservedCluster, after: &Config) {
    if observed.lent.is_empty() {
        return;
    }
    let before =
        observed.file_in_force().and_then(|file| Config::parse(file.text.as_deref()?).ok());
    let before = before.as_ref().map(Config::node_votes).unwrap_or_default();
    let after = after.node_votes();
    observed.lent.retain(|id, lent| {
        let [before, after] = [&before, &after].map(|votes| votes.get(id).copied().unwrap_or(0));
        *lent = lent.saturating_sub(before.saturating_sub(after));
        *lent > 0
    });
}

fn apply_stage(observed: &mut ObservedCluster, stage: &Stage) {
    let versions = stage.back.iter().chain([&stage.config]).map(|conf| conf.version);
    observed.reserved_version = versions.fold(observed.reserved_version, Ord::max);
    if let Some(write) = stage.datacenter_write() {
        observed.left_datacenter.extend(write.lines.clone());
    }
    add_imported_storages(observed, stage);
    let member = if stage.kind().forms() {
        let first = stage.group.values().next().and_then(|host| observed.hosts.get_mut(host));
        first.map(|first| {
            first.authkey = Some(authkey(0));
            first.clone()
        })
    } else {
        observed.hosts.values().find(|view| view.connected && view.quorate).cloned()
    };
    let of_witness = observed.witness.as_ref().and_then(|witness| witness.authority.as_ref());
    let of_secret = match &observed.secret {
        Some(SecretView::Usable(authority)) => Some(authority),
        Some(SecretView::Unusable(_)) | None => None,
    };
    for (host, view) in &mut observed.hosts {
        if stage.group.values().chain(stage.joining.values()).any(|other| other == host) {
            confirm(view, host, stage);
        }
        for action in stage.actions.get(host).into_iter().flatten() {
            act(view, action, &stage.config, member.as_ref());
            act_on_qdevice(&mut view.device, action, of_witness.or(of_secret));
        }
    }
}

/// The members get the storages that a joining host brings along.
fn add_imported_storages(observed: &mut ObservedCluster, stage: &Stage) {
    let joiner = stage.guest_import().and_then(|(host, _)| observed.hosts.get(host));
    let Some(own) = joiner.map(|view| view.import.storages.clone()) else { return };
    for host in stage.group.values() {
        let Some(member) = observed.hosts.get_mut(host) else { continue };
        let added: Vec<_> = storage::added(&own, &member.import.storages).collect();
        member.import.storages.extend(added);
    }
}

/// What a host has verified when it confirms a stage of the whole cluster.
fn confirm(view: &mut HostView, host: &HostName, stage: &Stage) {
    let restarts = stage.kind() == StageKind::RestartAll
        || stage.joining.values().any(|joiner| joiner == host);
    if restarts {
        start(view, &stage.config);
    } else {
        install(view, &stage.config);
    }
    view.link_faults
        .retain(|(link, _)| !stage.probes.contains(&Probe::LinkConnected { link: *link }));
}

fn install(view: &mut HostView, conf: &ConfText) {
    view.disk_file = Some(FileView::from(conf));
    view.pmxcfs_file = Some(FileView::from(conf));
    (view.running_version, view.running_file) = (Some(conf.version), None);
}

/// The host gets /etc/pve from the members, even if they have not loaded its corosync.conf.
fn rejoin(view: &mut HostView, conf: &ConfText, member: Option<&HostView>) {
    start(view, conf);
    view.drift.clear();
    if let Some(member) = member {
        view.authkey = member.authkey;
        view.pmxcfs_file.clone_from(&member.pmxcfs_file);
        view.running_file.clone_from(&member.running_file);
    }
}

fn start(view: &mut HostView, conf: &ConfText) {
    install(view, conf);
    view.started_with = Config::parse(&conf.text).as_ref().map(values_at_start).unwrap_or_default();
    view.idle = None;
}

fn stop(view: &mut HostView) {
    (view.running_version, view.pmxcfs_file, view.ring) = (None, None, None);
    (view.quorate, view.pmxcfs_writable) = (false, false);
    view.inventory_state = InventoryState::NotMounted;
    view.members.clear();
    view.link_faults.clear();
    view.started_with.clear();
}

/// The host runs standalone and has no files of the cluster.
fn leave(view: &mut HostView) {
    stop(view);
    (view.disk_file, view.authkey, view.idle) = (None, None, None);
    (view.pmxcfs_writable, view.inventory_state) = (true, InventoryState::Read);
    view.device = DeviceView::default();
    view.tombstones.clear();
    view.references.clear();
    (view.ha, view.fitness.disarm_obstacle) = (HaState::Absent, None);
}

fn authkey(generation: u32) -> KeyView {
    KeyView { fingerprint: Fingerprint::of(&generation.to_be_bytes()), generation }
}

/// `member` is a quorate member or the first node of a new cluster. A joining host gets from it
/// what all members share.
fn act(view: &mut HostView, action: &Action, conf: &ConfText, member: Option<&HostView>) {
    match action {
        Action::FormCluster {} => {
            start(view, conf);
            view.authkey = view.authkey.or_else(|| Some(authkey(0)));
        }
        Action::Join { tombstones } => {
            view.tombstones.clone_from(tombstones);
            view.authkey = member.and_then(|member| member.authkey);
            view.datacenter = member.and_then(|member| member.datacenter.clone());
            view.import.storages =
                member.map(|member| member.import.storages.clone()).unwrap_or_default();
        }
        Action::ExchangeAuthkey { generation } => view.authkey = Some(authkey(*generation)),
        Action::RefreshStaleConfig {}
        | Action::Reload {}
        | Action::AddRescueLink {}
        | Action::RestoreLocalConfig { .. }
        | Action::RestoreClusterConfig { .. } => {
            install(view, conf);
            view.drift.clear();
        }
        Action::RejoinCluster { .. } => rejoin(view, conf, member),
        Action::StartDevice {} => (view.quorate, view.pmxcfs_writable) = (true, true),
        Action::StopCorosync {} | Action::StopToSeparate { .. } => stop(view),
        Action::LeaveCluster {} => {
            leave(view);
            view.guests.clear();
        }
        Action::Separate { .. } | Action::Repair(RepairAction::Detach { with_all: true, .. }) => {
            leave(view);
        }
        Action::Repair(RepairAction::Reunite {}) => rejoin(view, conf, None),
        Action::Repair(RepairAction::RestartPmxcfs {} | RepairAction::ReplaceDatabase {}) => {
            view.pmxcfs_file = Some(FileView::from(conf));
        }
        Action::Bury(tombstone) => {
            view.tombstones.insert(tombstone.clone());
        }
        Action::Sweep(tombstone) => {
            view.node_directories.leftover.remove(&tombstone.name);
        }
        Action::WriteDatacenterConfig(write) => {
            view.datacenter = view.datacenter.take().map(|file| written(file, write));
        }
        Action::SealAuthkey { .. }
        | Action::ReceiveAuthkey { .. }
        | Action::CheckImport(_)
        | Action::ImportGuests(_)
        | Action::MakeAuthkey { .. }
        | Action::LayAuthkey {}
        | Action::CheckRescueLink {}
        | Action::DisarmHa {}
        | Action::ArmHa {}
        | Action::RestartCorosync {}
        | Action::SetExpectedVotes { .. }
        | Action::CleanReferences { .. }
        | Action::RequestCertificate { .. }
        | Action::TakeCertificate {}
        | Action::ImportCertificate { .. }
        | Action::StopDevice {}
        | Action::PutDeviceAway {}
        | Action::EditHost(_)
        | Action::Repair(_) => {}
    }
}

/// `issuer` is the CA of the QDevice in the spec. Its fingerprint is a hash of the decoded
/// certificate, so it cannot be computed from the PEM text in the action.
fn act_on_qdevice(device: &mut DeviceView, action: &Action, issuer: Option<&Authority>) {
    match action {
        // A plan that requests a certificate also installs it.
        Action::RequestCertificate { authority, generation, .. }
        | Action::ImportCertificate { authority, generation, .. } => {
            let issuer = issuer.filter(|issuer| issuer.certificate == *authority);
            device.laid = issuer.map(|issuer| {
                let authority = issuer.fingerprint;
                let generation = *generation;
                let certificate = CertificateView { authority, generation };
                StagedCertificateView { certificate, request: None }
            });
        }
        Action::StartDevice {} => {
            if let Some(staged) = device.laid.take() {
                (device.certificate, device.issued) = (Some(staged.certificate), None);
            }
            (device.enabled, device.alive, device.casts) = (true, true, true);
        }
        Action::StopDevice {} => {
            (device.enabled, device.alive, device.casts) = (false, false, false);
        }
        Action::PutDeviceAway {} => *device = DeviceView::default(),
        _other => {}
    }
}

/// The rest of the file is unknown, so the digest only has to be new and equal on all members.
fn written(mut file: DatacenterView, write: &DatacenterWrite) -> DatacenterView {
    for (traffic, line) in &write.lines {
        match line {
            Some(line) => file.lines.insert(*traffic, Ok(*line)),
            None => file.lines.remove(traffic),
        };
    }
    file.digest = Digest::of(format!("{} {write}", write.parent).as_bytes());
    file
}

/// The listed nodes that run corosync form one quorate membership, with no link to the others.
fn update_membership(
    observed: &mut ObservedCluster,
    config: &Config,
    listed_names: &BTreeMap<HostName, NodeName>,
) {
    let id_of = |(host, view): (&HostName, &HostView)| {
        let name = listed_names.get(host).map_or(view.hostname.as_str(), NodeName::as_str);
        let runs = view.connected && view.running_version.is_some();
        let listed = config.nodes.iter().find(|node| node.name.as_str() == name);
        listed.filter(|_| runs).map(|node| node.id)
    };
    let members: BTreeSet<NodeId> = observed.hosts.iter().filter_map(id_of).collect();
    let links = config.links();
    let absent = config.nodes.iter().map(|node| node.id).filter(|id| !members.contains(id));
    let down: Vec<_> = absent.flat_map(|id| links.iter().map(move |link| (*link, id))).collect();
    for (_, view) in observed.hosts.iter_mut().filter(|(host, view)| id_of((host, view)).is_some())
    {
        view.link_faults.retain(|(link, to)| links.contains(link) && members.contains(to));
        view.link_faults.extend(&down);
        view.members.clone_from(&members);
        view.ring = Some("projected".to_owned());
        (view.quorate, view.pmxcfs_writable) = (true, true);
    }
}
