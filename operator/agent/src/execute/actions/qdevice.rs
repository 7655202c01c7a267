//! Manages this host's QDevice certificates and its corosync-qdevice daemon.
//!
//! The unit's "enabled" state records whether the daemon should run, and only these actions change
//! it. Success is judged by the votes that corosync counts. Neither an exit status nor the
//! QDevice's registration proves it, because a daemon that exits at once has registered too.

use std::net::{IpAddr, SocketAddr};

use pvecm_core::ids::ClusterName;
use pvecm_core::node::state::{HostState, QDEVICE_MODEL};
use pvecm_core::protocol::Attempt;

use crate::execute::ActionError;
use crate::execute::local::{Task, not_started, open_sealed, wait};
use crate::execute::probe::parent_is_active;
use crate::observe::observe;
use crate::ports::{DeviceState, Host, RequestFor, Unit};

/// The TCP port of QNetd.
const PORT: u16 = 5403;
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
    #[must_use]
    pub const fn new(
        cluster: &'a ClusterName,
        authority: &'a str,
        (witness, generation): (IpAddr, u32),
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
    check_parent(task, &observe(host))?;
    check_witness(host, subject.witness).await?;
    let attempt = task.pending.attempt;
    host.certificates.request(subject.certificate, attempt).await.map_err(ActionError::NotStarted)
}

/// Decrypts the key and certificate that were sent to this host, and stages them next to the ones
/// in use.
pub async fn import(
    host: &Host,
    task: &Task<'_>,
    subject: CertificateSubject<'_>,
) -> Result<(), ActionError> {
    check_parent(task, &observe(host))?;
    check_witness(host, subject.witness).await?;
    let (bundle, attempt) = (open_sealed(task)?, task.pending.attempt);
    let imported = host.certificates.import(subject.certificate, &bundle, attempt).await;
    imported.map_err(ActionError::NotStarted)
}

/// Checks the package and the connection to the witness before anything is created. An unreachable
/// witness would cost the cluster a vote.
async fn check_witness(host: &Host, witness: IpAddr) -> Result<(), ActionError> {
    if host.machine.package_version(PACKAGE).is_none() {
        let message = format!("the package {PACKAGE} is not installed on this host");
        return Err(ActionError::NotStarted(message));
    }
    let at = SocketAddr::new(witness, PORT);
    host.network.answers(at).await.map_err(|why| {
        not_started(format!(
            "cannot reach the witness at {at}/tcp ({why}); check that corosync-qnetd runs there; \
             if the Proxmox VE firewall is on, add the rule `OUT ACCEPT -dest {witness} -p tcp \
             -dport {PORT}` on the nodes and `IN ACCEPT -p tcp -dport {PORT}` on the witness"
        ))
    })
}

/// Adds the issued certificate to the staged key.
pub async fn take(host: &Host, task: &Task<'_>) -> Result<(), ActionError> {
    let observed = observe(host);
    check_parent(task, &observed)?;
    match task.certificate {
        Some(certificate) => {
            host.certificates.take(certificate).await.map_err(ActionError::NotStarted)
        }
        None if observed.certificates.is_taken() => Ok(()),
        None => Err(not_started("no certificate was issued for this host")),
    }
}

/// Starts the daemon with the newest certificate and waits until corosync counts its votes.
pub async fn start(host: &Host, task: &Task<'_>) -> Result<(), ActionError> {
    let observed = observe(host);
    check_parent(task, &observed)?;
    if !has_qdevice_section(&observed) {
        return Err(not_started(
            "cannot start corosync-qdevice because corosync runs without a QDevice",
        ));
    }
    if !observed.certificates.has_one() {
        return Err(not_started("this host has no certificate from a witness"));
    }
    if !observed.certificates.is_taken() && observed.device_enabled && device(&observed).casts {
        return Ok(());
    }
    let Err(why) = begin(host, task).await else { return Ok(()) };
    Err(match roll_back(host, task, observed.device_enabled).await {
        Ok(()) => ActionError::RolledBack(why),
        Err(also) => ActionError::Failed(format!("{why}; the rollback failed too: {also}")),
    })
}

async fn begin(host: &Host, task: &Task<'_>) -> Result<(), String> {
    host.services.stop(Unit::Qdevice).await?;
    host.certificates.exchange(task.pending.attempt)?;
    enable_and_start(host).await?;
    wait(host, task, votes).await
}

/// Restores the old certificate. Restarts a daemon that ran before, because the cluster still
/// relies on its vote.
async fn roll_back(host: &Host, task: &Task<'_>, was_enabled: bool) -> Result<(), String> {
    disable_and_stop(host).await?;
    host.certificates.exchange_back(task.pending.attempt)?;
    if was_enabled { enable_and_start(host).await } else { Ok(()) }
}

async fn enable_and_start(host: &Host) -> Result<(), String> {
    host.services.enable(Unit::Qdevice).await?;
    host.services.start(Unit::Qdevice).await
}

fn votes(observed: &HostState) -> Result<(), String> {
    match device(observed) {
        DeviceState { alive: true, casts: true, .. } => Ok(()),
        DeviceState { alive: true, .. } => {
            let message = "corosync-qdevice is running but gets no vote; the witness is \
                           unreachable or rejects this host";
            Err(message.to_owned())
        }
        DeviceState { .. } => Err("corosync gets no heartbeat from corosync-qdevice".to_owned()),
    }
}

/// Stops the daemon and waits until corosync no longer counts its votes. On a timeout, restores the
/// previous state.
pub async fn stop(host: &Host, task: &Task<'_>) -> Result<(), ActionError> {
    let observed = observe(host);
    check_parent(task, &observed)?;
    let Err(why) = end(host, task).await else { return Ok(()) };
    if !observed.device_enabled {
        return Err(ActionError::Failed(why));
    }
    Err(match enable_and_start(host).await {
        Ok(()) => ActionError::RolledBack(why),
        Err(also) => {
            ActionError::Failed(format!("{why}; restarting corosync-qdevice failed too: {also}"))
        }
    })
}

async fn end(host: &Host, task: &Task<'_>) -> Result<(), String> {
    disable_and_stop(host).await?;
    wait(host, task, |observed| {
        if device(observed).casts {
            return Err("corosync still counts the QDevice's votes".to_owned());
        }
        Ok(())
    })
    .await
}

/// Disables the unit first, so that nothing restarts it.
async fn disable_and_stop(host: &Host) -> Result<(), String> {
    host.services.disable(Unit::Qdevice).await?;
    host.services.stop(Unit::Qdevice).await
}

/// Archives all certificates. The QDevice must already be gone from the running configuration.
pub async fn archive(host: &Host, task: &Task<'_>) -> Result<(), ActionError> {
    let observed = observe(host);
    check_parent(task, &observed)?;
    if has_qdevice_section(&observed) {
        return Err(not_started("corosync on this host still runs with the QDevice"));
    }
    decommission(host, task.pending.attempt).await.map_err(ActionError::Failed)
}

/// Stops the daemon and archives the certificates of a host that leaves. Most hosts have neither.
pub(crate) async fn decommission(host: &Host, attempt: Attempt) -> Result<(), String> {
    if host.services.is_enabled(Unit::Qdevice) {
        disable_and_stop(host).await?;
    }
    host.certificates.archive(attempt)
}

fn check_parent(task: &Task<'_>, observed: &HostState) -> Result<(), ActionError> {
    parent_is_active(task.pending.expects.as_ref(), observed).map_err(ActionError::NotStarted)
}

fn has_qdevice_section(observed: &HostState) -> bool {
    observed.corosync.as_ref().is_some_and(|corosync| corosync.values.contains_key(QDEVICE_MODEL))
}

fn device(observed: &HostState) -> DeviceState {
    observed.corosync.as_ref().map(|corosync| corosync.device).unwrap_or_default()
}
