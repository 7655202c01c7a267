//! Manages this host's QDevice certificates and its corosync-qdevice daemon.
//!
//! The unit's "enabled" state records whether the daemon should run, and only these actions change
//! it.

use std::net::{IpAddr, SocketAddr};

use pvecm_core::conf::Document;
use pvecm_core::ids::ClusterName;
use pvecm_core::kinds::qdevice::host::{
    check_before_start, check_may_stop, check_no_votes, check_not_configured, check_votes,
    needs_start,
};
use pvecm_core::protocol::Attempt;

use crate::host::observe::observe;
use crate::ports::{Host, RequestFor, Unit};
use crate::stage::error::{ActionError, StageError, not_started};
use crate::stage::task::{Task, wait};

/// The package with the daemon and its certificate tools.
const PACKAGE: &str = "corosync-qdevice";

/// The certificate that a host needs, and the witness (QNetd host) that it is for.
#[derive(Debug, Clone, Copy)]
pub struct CertificateSubject<'a> {
    /// The cluster, CA and generation of the certificate.
    pub certificate: RequestFor<'a>,
    /// The witness's address.
    pub witness: IpAddr,
}

impl<'a> CertificateSubject<'a> {
    /// Builds the subject from the fields of an action.
    pub const fn new(
        cluster: &'a ClusterName,
        authority: &'a str,
        witness: IpAddr,
        generation: u32,
    ) -> Self {
        Self { certificate: RequestFor { cluster, authority, generation }, witness }
    }
}

/// Stages a new key and a certificate request next to the certificate in use.
pub async fn request(
    host: &Host,
    task: &Task<'_>,
    subject: CertificateSubject<'_>,
) -> Result<(), ActionError> {
    task.check_parent(&observe(host))?;
    check_witness(host, task, subject.witness).await?;
    let attempt = task.pending.attempt;
    host.certificates.request(subject.certificate, attempt).await.map_err(not_started)
}

/// Decrypts the key and certificate that were sent to this host, and stages them next to the ones
/// in use.
pub async fn import(
    host: &Host,
    task: &Task<'_>,
    subject: CertificateSubject<'_>,
) -> Result<(), ActionError> {
    task.check_parent(&observe(host))?;
    check_witness(host, task, subject.witness).await?;
    let bundle = task.secret()?;
    let attempt = task.pending.attempt;
    let imported = host.certificates.import(subject.certificate, &bundle, attempt).await;
    imported.map_err(not_started)
}

/// Checks the package and the connection to the witness before anything is created. An unreachable
/// witness would cost the cluster a vote.
async fn check_witness(host: &Host, task: &Task<'_>, witness: IpAddr) -> Result<(), ActionError> {
    if host.machine.package_version(PACKAGE).is_none() {
        return Err(not_started(StageError::PackageMissing(PACKAGE)));
    }
    let port = Document::parse(task.pending.stage.config.text.as_bytes()).qnetd_port();
    let at = SocketAddr::new(witness, port);
    host.network
        .answers(at)
        .await
        .map_err(|source| not_started(StageError::WitnessUnreachable { at, source }))
}

/// Adds the issued certificate to the staged key.
pub async fn take(host: &Host, task: &Task<'_>) -> Result<(), ActionError> {
    let observed = observe(host);
    task.check_parent(&observed)?;
    match task.certificate {
        Some(certificate) => host.certificates.take(certificate).await.map_err(not_started),
        None if observed.certificates.is_taken() => Ok(()),
        None => Err(not_started(StageError::CertificateNotIssued)),
    }
}

/// Starts the daemon with the newest certificate and waits until corosync counts its votes.
pub async fn start(host: &Host, task: &Task<'_>) -> Result<(), ActionError> {
    let observed = observe(host);
    check_before_start(task.pending.expects.as_ref(), &observed).map_err(not_started)?;
    if !needs_start(&observed).map_err(not_started)? {
        return Ok(());
    }
    let Err(why) = begin(host, task).await else { return Ok(()) };
    let rolled_back = roll_back(host, task, observed.device_enabled).await;
    Err(ActionError::after(why, "the rollback", rolled_back))
}

async fn begin(host: &Host, task: &Task<'_>) -> Result<(), StageError> {
    host.services.stop(Unit::Qdevice).await?;
    host.certificates.exchange(task.pending.attempt)?;
    enable_and_start(host).await?;
    wait(host, task, check_votes).await
}

/// Restores the old certificate. Restarts a daemon that ran before, because the cluster still
/// relies on its vote.
async fn roll_back(host: &Host, task: &Task<'_>, was_enabled: bool) -> Result<(), StageError> {
    disable_and_stop(host).await?;
    host.certificates.exchange_back(task.pending.attempt)?;
    if was_enabled { enable_and_start(host).await } else { Ok(()) }
}

async fn enable_and_start(host: &Host) -> Result<(), StageError> {
    host.services.enable(Unit::Qdevice).await?;
    Ok(host.services.start(Unit::Qdevice).await?)
}

/// Stops the daemon and waits until corosync no longer counts its votes. On a timeout, restores the
/// previous state.
pub async fn stop(host: &Host, task: &Task<'_>) -> Result<(), ActionError> {
    let observed = observe(host);
    task.check_parent(&observed)?;
    check_may_stop(&observed).map_err(not_started)?;
    let Err(why) = end(host, task).await else { return Ok(()) };
    if !observed.device_enabled {
        return Err(ActionError::Failed(why));
    }
    Err(ActionError::after(why, "restarting corosync-qdevice", enable_and_start(host).await))
}

async fn end(host: &Host, task: &Task<'_>) -> Result<(), StageError> {
    disable_and_stop(host).await?;
    wait(host, task, check_no_votes).await
}

/// Disables the unit first, so that nothing restarts it.
async fn disable_and_stop(host: &Host) -> Result<(), StageError> {
    host.services.disable(Unit::Qdevice).await?;
    Ok(host.services.stop(Unit::Qdevice).await?)
}

/// Archives all certificates. The QDevice must already be gone from the running configuration.
pub async fn archive(host: &Host, task: &Task<'_>) -> Result<(), ActionError> {
    let observed = observe(host);
    task.check_parent(&observed)?;
    check_not_configured(&observed).map_err(not_started)?;
    decommission(host, task.pending.attempt).await.map_err(ActionError::Failed)
}

/// Stops the daemon and archives the certificates of a host that leaves. Most hosts have neither.
pub(crate) async fn decommission(host: &Host, attempt: Attempt) -> Result<(), StageError> {
    if host.services.is_enabled(Unit::Qdevice) {
        disable_and_stop(host).await?;
    }
    Ok(host.certificates.archive(attempt)?)
}
