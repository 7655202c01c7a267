//! Runs a stage in which each host acts alone. Each action is idempotent, so it can be repeated
//! after a crash.

use pvecm_core::change::{Action, HostAction, HostEdit, RepairAction};

use crate::history::recorder::Recorder;
use crate::kinds::authkey::{make_authkey, receive_authkey, seal_authkey, stage_authkey};
use crate::kinds::form::form;
use crate::kinds::join::{accept_replacement, check_import, join};
use crate::kinds::qdevice::CertificateSubject;
use crate::kinds::refresh::{refresh_stale_config, reload};
use crate::kinds::rejoin::rejoin;
use crate::kinds::rescue::{add_rescue_link, check_rescue_link};
use crate::kinds::restart::restart;
use crate::kinds::restore_config::{restore_cluster_config, restore_local_config};
use crate::kinds::{
    address, detach, form, ha, pmxcfs, qdevice, recover, remove, rename, restore_guests, reunite,
    trust,
};
use crate::ports::Host;
use crate::stage::error::{ActionError, StageError, not_started};
use crate::stage::task::{EncryptedSecrets, Task};

/// Runs this host's actions in order.
pub async fn run(
    host: &Host,
    task: &Task<'_>,
    actions: &[Action],
) -> Result<EncryptedSecrets, ActionError> {
    if task.pending.stage.prepares_formation() {
        return form::prepare(host, &task.pending.stage, actions).map_err(not_started);
    }
    // Any repair may let this host's database meet the others'.
    if task.pending.stage.repairs() {
        Recorder::record_before_merge(host);
    }
    let mut sealed = EncryptedSecrets::new();
    for action in actions {
        run_action(host, task, action, &mut sealed).await?;
    }
    Ok(sealed)
}

/// Runs one action, and adds the secrets that it encrypts to `sealed`.
#[expect(clippy::cognitive_complexity, reason = "a flat list: one line for each action")]
async fn run_action(
    host: &Host,
    task: &Task<'_>,
    action: &Action,
    sealed: &mut EncryptedSecrets,
) -> Result<(), ActionError> {
    match action {
        Action::SealAuthkey { to, recipient } => {
            sealed.insert(to.clone(), seal_authkey(host, task, to, recipient)?);
            Ok(())
        }
        Action::MakeAuthkey { receivers } => {
            sealed.extend(make_authkey(host, task, receivers)?);
            Ok(())
        }
        Action::ReceiveAuthkey { generation: _ } => receive_authkey(host, task),
        Action::LayAuthkey {} => stage_authkey(host, task),

        Action::FormCluster {} => form(host, task).await,
        Action::CheckImport(planned) => check_import(host, planned).await.map_err(not_started),
        Action::Join { .. } => join(host, task).await.map_err(ActionError::Failed),
        Action::Reload {} => reload(host, task).await,
        Action::RestartCorosync {} => restart(host, task).await.map_err(ActionError::Failed),
        Action::DisarmHa {} => ha::disarm(host, task.deadline_ms).await,
        Action::ArmHa {} => ha::arm(host, task.deadline_ms).await,
        Action::EditHost(action) => edit_host(host, task, action).await,

        Action::StopCorosync {} => remove::stop(host, task, None).await,
        Action::StopToSeparate { shared_storages } => {
            remove::stop(host, task, Some(shared_storages)).await
        }
        Action::LeaveCluster {} => remove::archive(host, task).await,
        Action::Separate { shared_storages } => remove::separate(host, task, shared_storages).await,
        Action::Sweep(gone) => remove::sweep(host, task, gone).await,
        Action::CleanReferences { node, references } => {
            remove::clean(host, task, node, references).await
        }

        Action::RequestCertificate { cluster, authority, witness, generation } => {
            let subject = CertificateSubject::new(cluster, authority, *witness, *generation);
            qdevice::request(host, task, subject).await
        }
        Action::ImportCertificate { cluster, authority, witness, generation, .. } => {
            let subject = CertificateSubject::new(cluster, authority, *witness, *generation);
            qdevice::import(host, task, subject).await
        }
        Action::TakeCertificate {} => qdevice::take(host, task).await,
        Action::StartDevice {} => qdevice::start(host, task).await,
        Action::StopDevice {} => qdevice::stop(host, task).await,
        Action::PutDeviceAway {} => qdevice::archive(host, task).await,

        Action::RefreshStaleConfig {} => refresh_stale_config(host, task).await,
        Action::RestoreLocalConfig { rejected, .. } => restore_local_config(host, task, *rejected),
        Action::RestoreClusterConfig { rejected } => {
            restore_cluster_config(host, task, *rejected).await
        }
        Action::RejoinCluster { generation } => rejoin(host, task, generation.is_some()).await,
        Action::CheckRescueLink {} => check_rescue_link(host, task).await.map_err(not_started),
        Action::AddRescueLink {} => add_rescue_link(host, task).await,
        Action::SetExpectedVotes { votes, dead } => recover::lower(host, task, *votes, dead).await,
        Action::Repair(action) => repair(host, task, action).await,

        Action::ExchangeAuthkey { .. } => Err(needs_group("rotating the authkey")),
        Action::ImportGuests(_) => Err(needs_group("importing guests")),
        Action::WriteDatacenterConfig(_) => Err(needs_group("changing datacenter.cfg")),
        Action::Bury(_) => Err(needs_group("recording a node's removal")),
    }
}

async fn edit_host(host: &Host, task: &Task<'_>, action: &HostAction) -> Result<(), ActionError> {
    if let HostEdit::Rename { from, to } = &action.edit {
        return rename::run(host, task, action, from, to).await;
    }
    address::run(host, task, action).await
}

async fn repair(host: &Host, task: &Task<'_>, action: &RepairAction) -> Result<(), ActionError> {
    match action {
        RepairAction::RestartPmxcfs {} => pmxcfs::restart(host, task).await,
        RepairAction::ReplaceDatabase {} => pmxcfs::replace_database(host, task).await,
        RepairAction::CorrectHosts { moves } => trust::correct_hosts(host, task, moves),
        RepairAction::AnnounceAddress {} => trust::announce_address(host, task).await,
        RepairAction::UpdateTrust { renews_certificate } => {
            trust::update(host, task, *renews_certificate).await
        }
        RepairAction::ReissueAuthority {} => trust::reissue_authority(host, task).await,
        RepairAction::CheckReunion {} => {
            reunite::check(host, &task.pending.stage).map_err(not_started)
        }
        RepairAction::Reunite {} => reunite::reunite(host, task).await,
        RepairAction::Detach { shared_storages, .. } => {
            detach::detach(host, task, shared_storages).await
        }
        RepairAction::RestoreFiles { restore, overwrite, dismiss } => {
            restore_guests::restore(host, task, [restore, overwrite, dismiss].map(Clone::clone))
                .await
        }
        RepairAction::TrustMachine { host: replaced, .. } => {
            accept_replacement(host, task, replaced).map_err(not_started)
        }
    }
}

fn needs_group(what: &'static str) -> ActionError {
    not_started(StageError::NeedsGroupStage(what))
}
