//! Converts plans and stages. The maps of `pvecm-core` are lists of keyed entries in the API.

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;

use pvecm_core::change as core;
use pvecm_core::ids::{ClusterName, ConfigVersion, Digest, HostName, NodeId, NodeName};
use pvecm_core::pve::datacenter::{DatacenterWrite, Traffic};
use pvecm_core::pve::references;

use super::guest_import::import_to_core;
use super::host_edit::host_action_to_core;
use super::limits::{limits_from_core, limits_to_core};
use super::migration::{write_from_core, write_to_core};
use super::repair::repair_to_core;
use super::{ConvertError, counter, id, id_number, number};
use crate::change::{
    Action, ConfigText, HostActions, Member, Parent, Plan, Probe, Receiver, Stage, Tombstone,
};
use crate::host::Reference;

/// Converts a plan to its API form, whether or not it has passed the safety checks (guards).
pub fn plan_from_core<State>(plan: &core::Plan<State>) -> Result<Plan, ConvertError> {
    let parent = plan.parent.map(|parent| {
        let config_version = counter("plan.parent.configVersion", parent.version.0)?;
        Ok(Parent { config_version, digest: parent.digest.to_string() })
    });
    Ok(Plan {
        parent: parent.transpose()?,
        generation: plan.generation,
        summary: crate::limited(&plan.summary),
        risk: plan.risk(),
        stages: plan.stages.iter().map(stage_from_core).collect::<Result<_, _>>()?,
    })
}

/// Converts a stored plan to its starting configuration and its stages.
pub fn plan_stages(plan: &Plan) -> Result<(Option<core::Parent>, Vec<core::Stage>), ConvertError> {
    let Plan { parent, generation: _, summary: _, risk: _, stages } = plan;
    let parent = parent.as_ref().map(|Parent { config_version, digest }| {
        Ok(core::Parent {
            version: ConfigVersion(number("plan.parent.configVersion", *config_version)?),
            digest: id("plan.parent.digest", digest)?,
        })
    });
    Ok((parent.transpose()?, stages.iter().map(stage_to_core).collect::<Result<_, _>>()?))
}

/// Converts a stage to its API form.
pub fn stage_from_core(stage: &core::Stage) -> Result<Stage, ConvertError> {
    let core::Stage {
        summary,
        risk,
        course,
        group,
        joining,
        config,
        back,
        actions,
        probes,
        limits,
        confirm_timeout_secs,
    } = stage;
    Ok(Stage {
        summary: crate::limited(summary),
        risk: *risk,
        course: *course,
        group: members_from_core(group),
        joining: members_from_core(joining),
        config: text_from_core(config)?,
        back: back.as_ref().map(text_from_core).transpose()?,
        actions: actions
            .iter()
            .map(|(host, actions)| HostActions {
                host: host.to_string(),
                actions: actions.iter().map(Action::from).collect(),
            })
            .collect(),
        probes: probes.iter().map(Probe::from).collect(),
        limits: limits_from_core(limits)?,
        confirm_timeout_seconds: number("stage.confirmTimeoutSeconds", *confirm_timeout_secs)?,
    })
}

/// Validates and converts a stage. Fails if a configuration does not match its digest.
pub fn stage_to_core(stage: &Stage) -> Result<core::Stage, ConvertError> {
    let Stage {
        summary,
        risk,
        course,
        group,
        joining,
        config,
        back,
        actions,
        probes,
        limits,
        confirm_timeout_seconds,
    } = stage;
    Ok(core::Stage {
        summary: summary.clone(),
        risk: *risk,
        course: *course,
        group: members_to_core("stage.group", group)?,
        joining: members_to_core("stage.joining", joining)?,
        config: text_to_core("stage.config", config)?,
        back: back.as_ref().map(|back| text_to_core("stage.back", back)).transpose()?,
        actions: actions_to_core(actions)?,
        probes: probes.iter().map(probe_to_core).collect::<Result<_, _>>()?,
        limits: limits_to_core(limits)?,
        confirm_timeout_secs: number("stage.confirmTimeoutSeconds", *confirm_timeout_seconds)?,
    })
}

fn members_from_core(members: &BTreeMap<NodeId, HostName>) -> Vec<Member> {
    members
        .iter()
        .map(|(id, host)| Member { node_id: i64::from(id.get()), host: host.to_string() })
        .collect()
}

fn members_to_core(
    field: &'static str,
    members: &[Member],
) -> Result<BTreeMap<NodeId, HostName>, ConvertError> {
    let mut found = BTreeMap::new();
    for Member { node_id, host } in members {
        let twice = found.insert(id_number(field, *node_id)?, id(field, host)?);
        if twice.is_some() {
            return Err(ConvertError::Twice(field, node_id.to_string()));
        }
    }
    Ok(found)
}

fn actions_to_core(
    actions: &[HostActions],
) -> Result<BTreeMap<HostName, Vec<core::Action>>, ConvertError> {
    let mut found = BTreeMap::new();
    for HostActions { host, actions } in actions {
        let of_host = actions.iter().map(action_to_core).collect::<Result<_, _>>()?;
        if found.insert(id("stage.actions.host", host)?, of_host).is_some() {
            return Err(ConvertError::Twice("stage.actions", host.clone()));
        }
    }
    Ok(found)
}

fn text_from_core(conf: &core::ConfText) -> Result<ConfigText, ConvertError> {
    let core::ConfText { version, digest, text } = conf;
    let version = counter("version", version.0)?;
    Ok(ConfigText { version, digest: digest.to_string(), text: text.clone() })
}

fn text_to_core(field: &'static str, conf: &ConfigText) -> Result<core::ConfText, ConvertError> {
    let ConfigText { version, digest, text } = conf;
    let conf = core::ConfText::new(ConfigVersion(number(field, *version)?), text.clone());
    if conf.digest == id::<Digest>(field, digest)? {
        Ok(conf)
    } else {
        Err(ConvertError::Digest(field))
    }
}

fn rejected_to_core(digest: Option<&str>) -> Result<Option<Digest>, ConvertError> {
    digest.map(|digest| id("rejected", digest)).transpose()
}

fn action_to_core(action: &Action) -> Result<core::Action, ConvertError> {
    Ok(match action {
        Action::FormCluster {} => core::Action::FormCluster {},
        Action::SealAuthkey { to, recipient } => seal_to_core(to, recipient)?,
        Action::ReceiveAuthkey { generation } => core::Action::ReceiveAuthkey {
            generation: number("receiveAuthkey.generation", *generation)?,
        },
        Action::MakeAuthkey { receivers } => make_authkey_to_core(receivers)?,
        Action::LayAuthkey {} => core::Action::LayAuthkey {},
        Action::ExchangeAuthkey { generation } => core::Action::ExchangeAuthkey {
            generation: number("exchangeAuthkey.generation", *generation)?,
        },
        Action::Join { tombstones } => join_to_core(tombstones)?,
        Action::CheckImport(import) => core::Action::CheckImport(import_to_core(import)?),
        Action::ImportGuests(import) => core::Action::ImportGuests(import_to_core(import)?),
        Action::RefreshStaleConfig {} => core::Action::RefreshStaleConfig {},
        Action::RestoreLocalConfig { rejected, unmanaged } => core::Action::RestoreLocalConfig {
            rejected: rejected_to_core(rejected.as_deref())?,
            unmanaged: *unmanaged,
        },
        Action::RestoreClusterConfig { rejected } => {
            core::Action::RestoreClusterConfig { rejected: rejected_to_core(rejected.as_deref())? }
        }
        Action::RejoinCluster { generation } => core::Action::RejoinCluster {
            generation: generation.map(|it| number("rejoinCluster.generation", it)).transpose()?,
        },
        Action::Repair(action) => core::Action::Repair(repair_to_core(action)?),
        Action::EditHost(action) => core::Action::EditHost(host_action_to_core(action)?),
        Action::CheckRescueLink {} => core::Action::CheckRescueLink {},
        Action::AddRescueLink {} => core::Action::AddRescueLink {},
        Action::Reload {} => core::Action::Reload {},
        Action::DisarmHa {} => core::Action::DisarmHa {},
        Action::ArmHa {} => core::Action::ArmHa {},
        Action::RestartCorosync {} => core::Action::RestartCorosync {},
        Action::StopCorosync {} => core::Action::StopCorosync {},
        Action::LeaveCluster {} => core::Action::LeaveCluster {},
        Action::StopToSeparate { shared_storages: shared } => {
            core::Action::StopToSeparate { shared_storages: shared.iter().cloned().collect() }
        }
        Action::Separate { shared_storages } => {
            core::Action::Separate { shared_storages: shared_storages.iter().cloned().collect() }
        }
        Action::SetExpectedVotes { votes, dead } => expected_votes_to_core(*votes, dead)?,
        Action::Bury(gone) => core::Action::Bury(tombstone_to_core("bury", gone)?),
        Action::Sweep(gone) => core::Action::Sweep(tombstone_to_core("sweep", gone)?),
        Action::CleanReferences { node, references } => clean_to_core(node, references)?,
        Action::WriteDatacenterConfig { parent, migration, replication } => {
            let migration = (Traffic::Migration, migration.as_ref());
            let lines = [migration, (Traffic::Replication, replication.as_ref())];
            core::Action::WriteDatacenterConfig(write_to_core(parent, lines)?)
        }
        Action::RequestCertificate { cluster, authority, witness, generation } => {
            let (cluster, witness, generation) = certificate(cluster, witness, *generation)?;
            let authority = authority.clone();
            core::Action::RequestCertificate { cluster, authority, witness, generation }
        }
        Action::TakeCertificate {} => core::Action::TakeCertificate {},
        Action::ImportCertificate { cluster, authority, witness, generation, recipient } => {
            let (cluster, witness, generation) = certificate(cluster, witness, *generation)?;
            let authority = authority.clone();
            let recipient = recipient.clone();
            core::Action::ImportCertificate { cluster, authority, witness, generation, recipient }
        }
        Action::StartDevice {} => core::Action::StartDevice {},
        Action::StopDevice {} => core::Action::StopDevice {},
        Action::PutDeviceAway {} => core::Action::PutDeviceAway {},
    })
}

fn seal_to_core(to: &str, recipient: &str) -> Result<core::Action, ConvertError> {
    Ok(core::Action::SealAuthkey { to: id("sealAuthkey.to", to)?, recipient: recipient.to_owned() })
}

fn join_to_core(tombstones: &[Tombstone]) -> Result<core::Action, ConvertError> {
    Ok(core::Action::Join { tombstones: tombstones_to_core("join.tombstones", tombstones)? })
}

fn expected_votes_to_core(votes: i32, dead: &[i64]) -> Result<core::Action, ConvertError> {
    let dead = dead.iter().map(|node| id_number("setExpectedVotes.dead", *node));
    Ok(core::Action::SetExpectedVotes {
        votes: number("setExpectedVotes.votes", votes)?,
        dead: dead.collect::<Result<_, _>>()?,
    })
}

fn clean_to_core(node: &str, references: &[Reference]) -> Result<core::Action, ConvertError> {
    Ok(core::Action::CleanReferences {
        node: id("cleanReferences.node", node)?,
        references: references.iter().cloned().map(Into::into).collect(),
    })
}

/// Parses the cluster name, the QNetd address and the generation of a certificate action.
fn certificate(
    cluster: &str,
    witness: &str,
    generation: i32,
) -> Result<(ClusterName, IpAddr, u32), ConvertError> {
    Ok((
        id("certificate.cluster", cluster)?,
        witness.parse().map_err(|why| ConvertError::Ip("certificate.witness", why))?,
        number("certificate.generation", generation)?,
    ))
}

/// Validates and converts a list of tombstones.
pub(super) fn tombstones_to_core(
    field: &'static str,
    tombstones: &[Tombstone],
) -> Result<BTreeSet<core::Tombstone>, ConvertError> {
    tombstones.iter().map(|tombstone| tombstone_to_core(field, tombstone)).collect()
}

fn tombstone_to_core(
    field: &'static str,
    tombstone: &Tombstone,
) -> Result<core::Tombstone, ConvertError> {
    let Tombstone { name, node_id, machine_id, keeps_key, lives_alone } = tombstone;
    Ok(core::Tombstone {
        name: id(field, name)?,
        node_id: id_number(field, *node_id)?,
        machine_id: machine_id.clone(),
        keeps_key: keeps_key.map(|generation| number(field, generation)).transpose()?,
        lives_alone: *lives_alone,
    })
}

impl From<&core::Tombstone> for Tombstone {
    fn from(tombstone: &core::Tombstone) -> Self {
        let core::Tombstone { name, node_id, machine_id, keeps_key, lives_alone } = tombstone;
        Self {
            name: name.to_string(),
            node_id: node_id.get().into(),
            machine_id: machine_id.clone(),
            keeps_key: keeps_key.map(|generation| i32::try_from(generation).unwrap_or(i32::MAX)),
            lives_alone: *lives_alone,
        }
    }
}

fn make_authkey_to_core(receivers: &[Receiver]) -> Result<core::Action, ConvertError> {
    let mut found = BTreeMap::new();
    for Receiver { to, recipient } in receivers {
        if found.insert(id("makeAuthkey.receivers", to)?, recipient.clone()).is_some() {
            return Err(ConvertError::Twice("makeAuthkey.receivers", to.clone()));
        }
    }
    Ok(core::Action::MakeAuthkey { receivers: found })
}

fn receiver((to, recipient): (&HostName, &String)) -> Receiver {
    Receiver { to: to.to_string(), recipient: recipient.clone() }
}

/// Converts a generation to the schema's type. Any generation from a valid spec fits.
pub(super) fn generation(generation: u32) -> i32 {
    i32::try_from(generation).unwrap_or(i32::MAX)
}

impl From<&core::Action> for Action {
    fn from(action: &core::Action) -> Self {
        match action {
            core::Action::FormCluster {} => Self::FormCluster {},
            core::Action::SealAuthkey { to, recipient } => seal_from_core(to, recipient),
            core::Action::ReceiveAuthkey { generation: of } => {
                Self::ReceiveAuthkey { generation: generation(*of) }
            }
            core::Action::MakeAuthkey { receivers } => {
                Self::MakeAuthkey { receivers: receivers.iter().map(receiver).collect() }
            }
            core::Action::LayAuthkey {} => Self::LayAuthkey {},
            core::Action::ExchangeAuthkey { generation: of } => {
                Self::ExchangeAuthkey { generation: generation(*of) }
            }
            core::Action::Join { tombstones } => join_from_core(tombstones),
            core::Action::CheckImport(import) => Self::CheckImport(import.into()),
            core::Action::ImportGuests(import) => Self::ImportGuests(import.into()),
            core::Action::RefreshStaleConfig {} => Self::RefreshStaleConfig {},
            core::Action::RestoreLocalConfig { rejected, unmanaged } => Self::RestoreLocalConfig {
                rejected: rejected.as_ref().map(Digest::to_string),
                unmanaged: *unmanaged,
            },
            core::Action::RestoreClusterConfig { rejected } => {
                Self::RestoreClusterConfig { rejected: rejected.as_ref().map(Digest::to_string) }
            }
            core::Action::RejoinCluster { generation: of } => {
                Self::RejoinCluster { generation: of.map(generation) }
            }
            core::Action::Repair(action) => Self::Repair(action.clone().into()),
            core::Action::EditHost(action) => Self::EditHost(action.into()),
            core::Action::CheckRescueLink {} => Self::CheckRescueLink {},
            core::Action::AddRescueLink {} => Self::AddRescueLink {},
            core::Action::Reload {} => Self::Reload {},
            core::Action::DisarmHa {} => Self::DisarmHa {},
            core::Action::ArmHa {} => Self::ArmHa {},
            core::Action::RestartCorosync {} => Self::RestartCorosync {},
            core::Action::StopCorosync {} => Self::StopCorosync {},
            core::Action::LeaveCluster {} => Self::LeaveCluster {},
            core::Action::StopToSeparate { shared_storages } => {
                Self::StopToSeparate { shared_storages: shared_storages.iter().cloned().collect() }
            }
            core::Action::Separate { shared_storages } => {
                Self::Separate { shared_storages: shared_storages.iter().cloned().collect() }
            }
            core::Action::SetExpectedVotes { votes, dead } => {
                expected_votes_from_core(*votes, dead)
            }
            core::Action::Bury(gone) => Self::Bury(gone.into()),
            core::Action::Sweep(gone) => Self::Sweep(gone.into()),
            core::Action::CleanReferences { node, references } => clean_from_core(node, references),
            core::Action::WriteDatacenterConfig(write) => datacenter_from_core(write),
            core::Action::RequestCertificate { cluster, authority, witness, generation: of } => {
                let cluster = cluster.to_string();
                let witness = witness.to_string();
                let authority = authority.clone();
                let generation = generation(*of);
                Self::RequestCertificate { cluster, authority, witness, generation }
            }
            core::Action::TakeCertificate {} => Self::TakeCertificate {},
            core::Action::ImportCertificate {
                cluster,
                authority,
                witness,
                generation: of,
                recipient,
            } => import_certificate_from_core(cluster, authority, *witness, *of, recipient),
            core::Action::StartDevice {} => Self::StartDevice {},
            core::Action::StopDevice {} => Self::StopDevice {},
            core::Action::PutDeviceAway {} => Self::PutDeviceAway {},
        }
    }
}

fn seal_from_core(to: &HostName, recipient: &str) -> Action {
    Action::SealAuthkey { to: to.to_string(), recipient: recipient.to_owned() }
}

fn join_from_core(tombstones: &BTreeSet<core::Tombstone>) -> Action {
    Action::Join { tombstones: tombstones.iter().map(Tombstone::from).collect() }
}

fn expected_votes_from_core(votes: u32, dead: &BTreeSet<NodeId>) -> Action {
    Action::SetExpectedVotes {
        votes: i32::try_from(votes).unwrap_or(i32::MAX),
        dead: dead.iter().map(|id| id.get().into()).collect(),
    }
}

fn clean_from_core(node: &NodeName, references: &BTreeSet<references::Reference>) -> Action {
    let references = references.iter().cloned().map(Into::into).collect();
    Action::CleanReferences { node: node.to_string(), references }
}

fn datacenter_from_core(write: &DatacenterWrite) -> Action {
    let (parent, migration, replication) = write_from_core(write);
    Action::WriteDatacenterConfig { parent, migration, replication }
}

fn import_certificate_from_core(
    cluster: &ClusterName,
    authority: &str,
    witness: IpAddr,
    of: u32,
    recipient: &str,
) -> Action {
    Action::ImportCertificate {
        cluster: cluster.to_string(),
        authority: authority.to_owned(),
        witness: witness.to_string(),
        generation: generation(of),
        recipient: recipient.to_owned(),
    }
}

fn probe_to_core(probe: &Probe) -> Result<core::Probe, ConvertError> {
    Ok(match probe {
        Probe::RunningValue { key, value } => {
            core::Probe::RunningValue { key: key.clone(), value: value.clone() }
        }
        Probe::LinkConnected { link } => {
            core::Probe::LinkConnected { link: id_number("linkConnected.link", (*link).into())? }
        }
        Probe::StartedWith { key, value } => {
            core::Probe::StartedWith { key: key.clone(), value: value.clone() }
        }
        Probe::AuthkeyTaken {} => core::Probe::AuthkeyTaken {},
        Probe::Membership { nodes } => core::Probe::Membership {
            nodes: nodes
                .iter()
                .map(|node| id_number("membership.nodes", *node))
                .collect::<Result<_, _>>()?,
        },
    })
}

impl From<&core::Probe> for Probe {
    fn from(probe: &core::Probe) -> Self {
        match probe {
            core::Probe::RunningValue { key, value } => {
                Self::RunningValue { key: key.clone(), value: value.clone() }
            }
            core::Probe::LinkConnected { link } => Self::LinkConnected { link: link.get().into() },
            core::Probe::StartedWith { key, value } => {
                Self::StartedWith { key: key.clone(), value: value.clone() }
            }
            core::Probe::AuthkeyTaken {} => Self::AuthkeyTaken {},
            core::Probe::Membership { nodes } => {
                Self::Membership { nodes: nodes.iter().map(|id| id.get().into()).collect() }
            }
        }
    }
}
