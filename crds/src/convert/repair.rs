//! Converts the repairs' actions, and collects the input of their planners.

use pvecm_core::change as core;
use pvecm_core::health::{Problem, Severity};
use pvecm_core::plan::Symptoms;

use super::{ConvertError, id};
use crate::PveCluster;
use crate::change::{MovedName, RepairAction};

pub(super) fn repair_to_core(action: &RepairAction) -> Result<core::RepairAction, ConvertError> {
    let moved = |MovedName { node, from, to }: &MovedName| {
        let ip =
            |text: &String| text.parse().map_err(|why| ConvertError::Ip("correctHosts.moves", why));
        Ok(core::MovedName {
            node: id("correctHosts.moves.node", node)?,
            from: ip(from)?,
            to: ip(to)?,
        })
    };
    Ok(match action {
        RepairAction::RestartPmxcfs {} => core::RepairAction::RestartPmxcfs {},
        RepairAction::ReplaceDatabase {} => core::RepairAction::ReplaceDatabase {},
        RepairAction::CorrectHosts { moves } => core::RepairAction::CorrectHosts {
            moves: moves.iter().map(moved).collect::<Result<_, ConvertError>>()?,
        },
        RepairAction::ReissueAuthority {} => core::RepairAction::ReissueAuthority {},
        RepairAction::AnnounceAddress {} => core::RepairAction::AnnounceAddress {},
        RepairAction::UpdateTrust { renews_certificate } => {
            core::RepairAction::UpdateTrust { renews_certificate: *renews_certificate }
        }
        RepairAction::CheckReunion {} => core::RepairAction::CheckReunion {},
        RepairAction::Reunite {} => core::RepairAction::Reunite {},
        RepairAction::Detach { shared_storages, with_all } => core::RepairAction::Detach {
            shared_storages: shared_storages.iter().cloned().collect(),
            with_all: *with_all,
        },
        RepairAction::TrustMachine { host, recipient } => core::RepairAction::TrustMachine {
            host: id("trustMachine.host", host)?,
            recipient: recipient.clone(),
        },
        RepairAction::RestoreFiles { restore, overwrite, dismiss } => {
            core::RepairAction::RestoreFiles {
                restore: restore.iter().cloned().collect(),
                overwrite: overwrite.iter().cloned().collect(),
                dismiss: dismiss.iter().cloned().collect(),
            }
        }
    })
}

impl From<core::RepairAction> for RepairAction {
    fn from(action: core::RepairAction) -> Self {
        let moved = |core::MovedName { node, from, to }| MovedName {
            node: node.to_string(),
            from: from.to_string(),
            to: to.to_string(),
        };
        match action {
            core::RepairAction::RestartPmxcfs {} => Self::RestartPmxcfs {},
            core::RepairAction::ReplaceDatabase {} => Self::ReplaceDatabase {},
            core::RepairAction::CorrectHosts { moves } => {
                Self::CorrectHosts { moves: moves.into_iter().map(moved).collect() }
            }
            core::RepairAction::ReissueAuthority {} => Self::ReissueAuthority {},
            core::RepairAction::AnnounceAddress {} => Self::AnnounceAddress {},
            core::RepairAction::UpdateTrust { renews_certificate } => {
                Self::UpdateTrust { renews_certificate }
            }
            core::RepairAction::CheckReunion {} => Self::CheckReunion {},
            core::RepairAction::Reunite {} => Self::Reunite {},
            core::RepairAction::Detach { shared_storages, with_all } => {
                Self::Detach { shared_storages: shared_storages.into_iter().collect(), with_all }
            }
            core::RepairAction::TrustMachine { host, recipient } => {
                Self::TrustMachine { host: host.to_string(), recipient }
            }
            core::RepairAction::RestoreFiles { restore, overwrite, dismiss } => {
                Self::RestoreFiles {
                    restore: restore.into_iter().collect(),
                    overwrite: overwrite.into_iter().collect(),
                    dismiss: dismiss.into_iter().collect(),
                }
            }
        }
    }
}

/// `None` if the spec switches repairs off.
pub(super) fn symptoms(cluster: &PveCluster) -> Option<Symptoms> {
    let repairs = Some(cluster.spec.repairs.clone().unwrap_or_default()).filter(|it| it.enabled)?;
    let is_wanted = |problem: &Problem| {
        problem.severity != Severity::Risk
            || repairs.reissue_authority && problem.is_of_own_authority()
    };
    let listed = cluster.status.iter().flat_map(|it| &it.problems);
    Some(Symptoms {
        problems: listed.map(Into::into).filter(is_wanted).collect(),
        chosen_config: repairs.chosen_config,
        keep_lost: repairs.keep_lost.into_iter().collect(),
        keep_current: repairs.keep_current.into_iter().collect(),
        restore_guests: repairs.restore_guests.into_iter().collect(),
    })
}
