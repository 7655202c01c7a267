//! Actions that a single host performs, such as creating a cluster, joining one, or handing over
//! the authkey. Each action is idempotent, so it can be repeated after a crash.

use std::collections::BTreeMap;

use pvecm_core::change::{Action, Course, Stage};
use pvecm_core::conf::{Config, Document};
use pvecm_core::ids::{HostName, NodeId};
use pvecm_core::node::conf_file::ConfFile;
use pvecm_core::node::ledger::Pending;
use pvecm_core::node::state::HostState;
use pvecm_core::protocol::{Attempt, WhichConfig};
use zeroize::Zeroizing;

use crate::encryption::{SealingKey, seal};
use crate::execute::ActionError;
use crate::execute::actions::config::{check_local_file, exit_reason};
use crate::execute::actions::qdevice::CertificateSubject;
use crate::execute::actions::refresh::{refresh_stale_config, reload};
use crate::execute::actions::{
    authkey, cleanup, database, expected_votes, ha, leave, qdevice, separate,
};
use crate::execute::daemon_lock::{DaemonTicket, stop_corosync};
use crate::execute::probe::{check_applied, parent_is_active};
use crate::inventory::read_inventory;
use crate::observe::observe;
use crate::ports::{DiskFile, Host, Unit};

/// How long a started corosync may be unresponsive before it counts as exited.
const EXIT_TIMEOUT_MS: u64 = 3_000;
/// The number of attempts to roll back a join, and the pause between them.
const ROLLBACK_ATTEMPTS: usize = 3;
const ROLLBACK_PAUSE_MS: u64 = 2_000;

/// The inputs of an action, apart from the host.
#[derive(Debug)]
pub struct Task<'a> {
    /// The stage, as recorded in the agent's state file (ledger).
    pub pending: &'a Pending,
    /// This host's key for decrypting secrets.
    pub key: &'a SealingKey,
    /// The secret that was encrypted for this host.
    pub sealed: Option<&'a str>,
    /// The certificate that the witness (QNetd host) issued for this host, in PEM.
    pub certificate: Option<&'a str>,
    /// The public encryption keys of other hosts, pinned at first use.
    pub pinned: &'a BTreeMap<HostName, String>,
    /// The stage's deadline, in milliseconds of `CLOCK_BOOTTIME`.
    pub deadline_ms: u64,
    /// Set for a stage that the members run together, whose rollback may begin while the task is
    /// still waiting.
    pub turn: Option<&'a DaemonTicket>,
}

/// Encrypted secrets by recipient.
pub type EncryptedSecrets = BTreeMap<HostName, String>;

/// Runs this host's actions in order.
#[expect(clippy::cognitive_complexity, reason = "a flat list: one line for each action")]
pub async fn run(
    host: &Host,
    task: &Task<'_>,
    actions: &[Action],
) -> Result<EncryptedSecrets, ActionError> {
    let mut sealed = EncryptedSecrets::new();
    for action in actions {
        match action {
            Action::FormCluster {} => form(host, task).await?,
            Action::SealAuthkey { to, recipient } => {
                sealed.insert(to.clone(), seal_authkey(host, task, to, recipient)?);
            }
            Action::ReceiveAuthkey { generation: _ } => receive_authkey(host, task)?,
            Action::MakeAuthkey { receivers } => {
                sealed.extend(make_authkey(host, task, receivers)?);
            }
            Action::LayAuthkey {} => stage_authkey(host, task)?,
            Action::ExchangeAuthkey { .. } => {
                return Err(not_started(
                    "rotating the authkey needs a group stage, not a local one",
                ));
            }
            Action::Join { .. } => join(host, task).await.map_err(ActionError::Failed)?,
            Action::RefreshStaleConfig {} => refresh_stale_config(host, task).await?,
            Action::Reload {} => reload(host, task).await?,
            Action::DisarmHa {} => ha::disarm(host, task.deadline_ms).await?,
            Action::ArmHa {} => ha::arm(host, task.deadline_ms).await?,
            Action::RestartCorosync {} => restart(host, task).await.map_err(ActionError::Failed)?,
            Action::StopCorosync {} => leave::stop(host, task, None).await?,
            Action::LeaveCluster {} => leave::archive(host, task).await?,
            Action::StopToSeparate { shared_storages } => {
                leave::stop(host, task, Some(shared_storages)).await?;
            }
            Action::Separate { shared_storages } => {
                separate::separate(host, task, shared_storages).await?;
            }
            Action::SetExpectedVotes { votes, dead } => {
                expected_votes::lower(host, task, (*votes, dead)).await?;
            }
            Action::Sweep(gone) => cleanup::sweep(host, task, gone).await?,
            Action::CleanReferences { node, references } => {
                cleanup::clean(host, task, (node, references)).await?;
            }
            Action::WriteDatacenterConfig(_) => {
                return Err(not_started(
                    "changing datacenter.cfg needs a group stage, not a local one",
                ));
            }
            Action::RequestCertificate { cluster, authority, witness, generation } => {
                let subject = CertificateSubject::new(cluster, authority, (*witness, *generation));
                qdevice::request(host, task, subject).await?;
            }
            Action::TakeCertificate {} => qdevice::take(host, task).await?,
            Action::ImportCertificate { cluster, authority, witness, generation, .. } => {
                let subject = CertificateSubject::new(cluster, authority, (*witness, *generation));
                qdevice::import(host, task, subject).await?;
            }
            Action::StartDevice {} => qdevice::start(host, task).await?,
            Action::StopDevice {} => qdevice::stop(host, task).await?,
            Action::PutDeviceAway {} => qdevice::archive(host, task).await?,
            Action::Bury(_) => {
                return Err(not_started(
                    "recording a node's removal needs a group stage, not a local one",
                ));
            }
        }
    }
    Ok(sealed)
}

fn seal_authkey(
    host: &Host,
    task: &Task<'_>,
    to: &HostName,
    recipient: &str,
) -> Result<String, ActionError> {
    let observed = observe(host);
    parent_is_active(task.pending.expects.as_ref(), &observed).map_err(ActionError::NotStarted)?;
    // A host outside the nodelist is new or was removed, so its public encryption key may
    // legitimately differ from the pinned one.
    if may_be_listed(&task.pending.stage.config.text, to, &observed) {
        check_pinned_key(task, to, recipient)?;
    }
    let key = authkey::read(host, DiskFile::Authkey).map_err(ActionError::NotStarted)?;
    let key = key.ok_or_else(|| not_started("this host has no authkey"))?;
    seal(recipient, &key).map_err(not_started)
}

/// Whether the host may be in the nodelist. A node's name can differ from its PveHost's, so any
/// offline node could be this host.
fn may_be_listed(text: &str, host: &HostName, observed: &HostState) -> bool {
    let Ok(config) = Config::read(&Document::parse(text.as_bytes())) else { return true };
    let members = observed.corosync.as_ref().map(|corosync| &corosync.members);
    let is_online = |id| members.is_some_and(|members| members.contains(&id));
    config.nodes.iter().any(|node| node.name.as_str() == host.as_str() || !is_online(node.id))
}

/// Checks the recipient's public key against the one that was pinned at first use. Write access to
/// the API must not be enough to obtain a secret.
fn check_pinned_key(task: &Task<'_>, to: &HostName, recipient: &str) -> Result<(), ActionError> {
    if task.pinned.get(to).is_some_and(|pinned| pinned != recipient) {
        let message = format!(
            "refusing to send a secret to {to} because its encryption key has changed; if {to} \
             was reinstalled or its agent purged, remove it from the cluster and let it join again"
        );
        return Err(ActionError::NotStarted(message));
    }
    Ok(())
}

fn receive_authkey(host: &Host, task: &Task<'_>) -> Result<(), ActionError> {
    let authkey = open_sealed(task)?;
    let found = authkey::read(host, DiskFile::Authkey).map_err(ActionError::NotStarted)?;
    if found.is_some_and(|found| found == authkey) {
        return Ok(());
    }
    if host.corosync.view().is_some() {
        return Err(not_started(
            "corosync is already running on this host with a different authkey",
        ));
    }
    host.disk.replace(DiskFile::Authkey, &authkey).map_err(not_started)
}

pub(crate) fn open_sealed(task: &Task<'_>) -> Result<Zeroizing<Vec<u8>>, ActionError> {
    let sealed = task.sealed.ok_or_else(|| not_started("no secret was encrypted for this host"))?;
    task.key.open_sealed(sealed).map(Zeroizing::new).map_err(not_started)
}

/// Always generates a new key, because the key of an earlier attempt may have reached only some
/// hosts.
fn make_authkey(
    host: &Host,
    task: &Task<'_>,
    receivers: &BTreeMap<HostName, String>,
) -> Result<EncryptedSecrets, ActionError> {
    parent_is_active(task.pending.expects.as_ref(), &observe(host))
        .map_err(ActionError::NotStarted)?;
    receivers.iter().try_for_each(|(to, recipient)| check_pinned_key(task, to, recipient))?;
    let key = authkey::random_authkey().map_err(not_started)?;
    let seal_for = |(to, recipient): (&HostName, &String)| {
        Ok((to.clone(), seal(recipient, &key).map_err(not_started)?))
    };
    let sealed = receivers.iter().map(seal_for).collect::<Result<_, ActionError>>()?;
    host.disk.replace(DiskFile::NewAuthkey, &key).map_err(not_started)?;
    Ok(sealed)
}

fn stage_authkey(host: &Host, task: &Task<'_>) -> Result<(), ActionError> {
    let key = open_sealed(task)?;
    host.disk.replace(DiskFile::NewAuthkey, &key).map_err(not_started)
}

#[expect(clippy::needless_pass_by_value, reason = "passed to map_err")]
pub(crate) fn not_started(why: impl ToString) -> ActionError {
    ActionError::NotStarted(why.to_string())
}

/// Creates a cluster with this host as its only member.
async fn form(host: &Host, task: &Task<'_>) -> Result<(), ActionError> {
    let config = &task.pending.stage.config;
    if !host.pmxcfs.mounted() {
        // The agent may have crashed while it had pmxcfs stopped.
        start_pmxcfs(host).await.map_err(not_started)?;
    }
    let observed = observe(host);
    if check_applied(config, &observed).is_ok() {
        return Ok(());
    }
    if task.pending.expects.is_some() {
        return Err(not_started(
            "cannot create a cluster in a change that starts from an existing one",
        ));
    }
    may_form(&observed, config.text.as_bytes()).map_err(ActionError::NotStarted)?;
    // `corosync -t` reads the authkey before it validates the configuration.
    let checked = ensure_authkey(host).and_then(|()| host.corosync.check(&config.text));
    let formed = match checked {
        Ok(()) => start_cluster(host, task).await,
        Err(why) => Err(why),
    };
    let Err(why) = formed else { return Ok(()) };
    Err(match roll_back_form(host, task.pending).await {
        Ok(()) => ActionError::RolledBack(why),
        Err(also) => ActionError::Failed(format!("{why}; the rollback failed too: {also}")),
    })
}

/// Checks that this host belongs to no other cluster. The stage's own configuration is accepted,
/// because a crash can leave it behind.
fn may_form(observed: &HostState, text: &[u8]) -> Result<(), String> {
    if !observed.mounted {
        return Err("pmxcfs is not mounted at /etc/pve".to_owned());
    }
    let foreign = |file: &Option<ConfFile>| file.as_deref().is_some_and(|bytes| bytes != text);
    if foreign(&observed.pmxcfs_conf) || foreign(&observed.disk_conf) {
        return Err("this host already has a different corosync.conf".to_owned());
    }
    if observed.corosync.is_some() && observed.disk_conf.is_none() {
        return Err("corosync is already running on this host, without a corosync.conf".to_owned());
    }
    // The LRM's lock dates from the standalone host. In a cluster pmxcfs does not renew it, so the
    // watchdog would reset the host.
    if observed.ha.state.may_reset() {
        return Err("the HA watchdog is active on this host; wait until HA is idle".to_owned());
    }
    Ok(())
}

fn ensure_authkey(host: &Host) -> Result<(), String> {
    if host.disk.read(DiskFile::Authkey).map_err(error_message)?.is_some() {
        return Ok(());
    }
    let key = authkey::random_authkey().map_err(error_message)?;
    host.disk.replace(DiskFile::Authkey, &key).map_err(error_message)
}

#[expect(clippy::needless_pass_by_value, reason = "passed to map_err")]
fn error_message(error: std::io::Error) -> String {
    error.to_string()
}

/// Writes both copies of corosync.conf, starts corosync, and only then restarts pmxcfs. This order
/// keeps /etc/pve unavailable for the shortest time (facts/pmxcfs.md 1).
async fn start_cluster(host: &Host, task: &Task<'_>) -> Result<(), String> {
    let config = &task.pending.stage.config;
    write_first_config(host, task).await?;
    host.disk.replace(DiskFile::Conf, config.text.as_bytes()).map_err(error_message)?;
    host.services.start(Unit::Corosync).await?;
    wait(host, task, quorate).await?;
    host.services.stop(Unit::PveCluster).await?;
    host.services.start(Unit::PveCluster).await?;
    wait(host, task, |observed| check_applied(config, observed)).await
}

/// Writes /etc/pve/corosync.conf under the lock that `pvecm create` also takes. If both run at
/// once, the slower one finds the other's file.
async fn write_first_config(host: &Host, task: &Task<'_>) -> Result<(), String> {
    let bytes = task.pending.stage.config.text.as_bytes();
    let files = &host.pmxcfs;
    let left_ms = task.deadline_ms.saturating_sub(host.clock.now().millis);
    let lock =
        files.lock(left_ms).await.map_err(|error| format!("cannot lock corosync.conf: {error}"))?;
    match files.read_conf().map_err(error_message)? {
        Some(found) if found == bytes => Ok(()),
        Some(_) => Err("another program created /etc/pve/corosync.conf in the meantime".to_owned()),
        None if !lock.is_own() => Err("lost the lock on corosync.conf".to_owned()),
        None => files.replace_conf(Some(bytes)).await.map_err(error_message),
    }
}

fn quorate(observed: &HostState) -> Result<(), String> {
    if observed.quorate() { Ok(()) } else { Err("this host has no quorum".to_owned()) }
}

/// Polls until the condition is met. At the deadline, or once a rollback begins, returns the
/// condition's last error. Fails early if corosync has exited, because nothing restarts it
/// (facts/pmxcfs.md 1).
pub(crate) async fn wait(
    host: &Host,
    task: &Task<'_>,
    condition: impl Fn(&HostState) -> Result<(), String> + Sync,
) -> Result<(), String> {
    let mut last_ran_ms = host.clock.now().millis;
    loop {
        let observed = observe(host);
        let now = host.clock.now().millis;
        if observed.corosync.is_some() {
            last_ran_ms = now;
        }
        match condition(&observed) {
            Ok(()) => return Ok(()),
            Err(why) if now >= task.deadline_ms || task.turn.is_some_and(DaemonTicket::is_over) => {
                return Err(why);
            }
            Err(_) if now >= last_ran_ms + EXIT_TIMEOUT_MS => {
                return Err("corosync exited after it was started".to_owned());
            }
            Err(_) => host.clock.sleep_ms(50).await,
        }
    }
}

/// Removes the cluster and every file that this stage created. Keeps the database, which contains
/// the guests' configurations, and any corosync.conf that is not the stage's.
async fn roll_back_form(host: &Host, pending: &Pending) -> Result<(), String> {
    let removed = remove_cluster(host, pending).await;
    // The guests need /etc/pve, even if the rollback failed.
    start_pmxcfs(host).await.and(removed)
}

async fn remove_cluster(host: &Host, pending: &Pending) -> Result<(), String> {
    let own = pending.stage.config.text.as_bytes();
    let refuse_foreign = |bytes: Option<&Vec<u8>>| match bytes {
        Some(bytes) if bytes != own => {
            Err("found a corosync.conf that this stage did not write".to_owned())
        }
        Some(_) | None => Ok(()),
    };
    let files = &host.pmxcfs;
    let in_cluster = files.read_conf().map_err(error_message)?;
    refuse_foreign(in_cluster.as_ref())?;
    refuse_foreign(host.disk.read(DiskFile::Conf).map_err(error_message)?.as_ref())?;
    host.services.stop(Unit::Corosync).await?;
    // If /etc/pve is not mounted, the database may still contain the file.
    if in_cluster.is_some() || !files.mounted() {
        // Without quorum, pmxcfs is writable only in local mode. No other node can write in that
        // mode, so no lock is needed.
        host.services.stop(Unit::PveCluster).await?;
        end_local_pmxcfs(host).await?;
        host.services.start_local_pmxcfs().await?;
        let found = files.read_conf().map_err(error_message);
        let removed = match found {
            Ok(Some(bytes)) if bytes == own => {
                files.replace_conf(None).await.map_err(error_message)
            }
            found => found.and_then(|bytes| refuse_foreign(bytes.as_ref())),
        };
        host.services.stop_local_pmxcfs().await?;
        removed?;
    }
    host.disk.remove(DiskFile::Conf).map_err(error_message)?;
    if !pending.had_authkey {
        host.disk.remove(DiskFile::Authkey).map_err(error_message)?;
    }
    Ok(())
}

async fn start_pmxcfs(host: &Host) -> Result<(), String> {
    let started = host.services.start(Unit::PveCluster).await;
    if started.is_ok() || !host.pmxcfs.mounted() {
        return started;
    }
    host.services.stop_local_pmxcfs().await?;
    host.services.start(Unit::PveCluster).await
}

/// Stops a local-mode pmxcfs that was left running when the agent crashed. It locks the database,
/// so pve-cluster could not start.
pub(crate) async fn end_local_pmxcfs(host: &Host) -> Result<(), String> {
    if host.pmxcfs.mounted() { host.services.stop_local_pmxcfs().await } else { Ok(()) }
}

/// Checks that this host can join, while it can still refuse the stage.
pub fn may_join(host: &Host, stage: &Stage) -> Result<(), String> {
    let observed = observe(host);
    if check_applied(&stage.config, &observed).is_ok() {
        return Ok(());
    }
    may_form(&observed, stage.config.text.as_bytes())?;
    // The operator may have seen no guests only because pmxcfs was down.
    let inventory = read_inventory(host, &observed.hostname).map_err(|error| error.to_string())?;
    if let Some(guest) = inventory.guests.first() {
        return Err(format!(
            "guest {guest} is configured on this host and would be lost by joining"
        ));
    }
    match host.disk.read(DiskFile::Authkey) {
        Ok(Some(_)) => host.corosync.check(&stage.config.text),
        Ok(None) => Err("this host has no authkey yet".to_owned()),
        Err(error) => Err(format!("cannot read the authkey: {error}")),
    }
}

/// Joins the cluster. Writes the files, waits until corosync is quorate, and only then starts
/// pmxcfs with an empty database. In this order /etc/pve is writable after 2.4 s (facts/pmxcfs.md
/// 1).
pub async fn join(host: &Host, task: &Task<'_>) -> Result<(), String> {
    let config = &task.pending.stage.config;
    let observed = observe(host);
    if check_applied(config, &observed).is_ok() {
        return Ok(());
    }
    database::check_before_joining(host).await?;
    host.disk.replace(DiskFile::Conf, config.text.as_bytes()).map_err(error_message)?;
    // A database that contains corosync.conf was synced from the cluster before a crash.
    if observed.pmxcfs_conf.is_none() {
        host.services.stop(Unit::PveCluster).await?;
        end_local_pmxcfs(host).await?;
        host.disk.set_database_aside(task.pending.attempt).map_err(error_message)?;
    }
    host.services.start(Unit::Corosync).await?;
    wait(host, task, quorate).await?;
    host.services.start(Unit::PveCluster).await?;
    wait(host, task, |observed| check_applied(config, observed)).await
}

/// Rolls back a complete or partial join and restores the host's own database. Retries if a daemon
/// does not stop in time, because a half-joined host could never join again.
pub async fn roll_back_join(host: &Host, attempt: Attempt) -> Result<(), String> {
    for _ in 1..ROLLBACK_ATTEMPTS {
        match restore_standalone(host, attempt).await {
            Ok(()) => return Ok(()),
            Err(error) => tracing::warn!(error, "failed to roll back the join; retrying"),
        }
        host.clock.sleep_ms(ROLLBACK_PAUSE_MS).await;
    }
    restore_standalone(host, attempt).await
}

async fn restore_standalone(host: &Host, attempt: Attempt) -> Result<(), String> {
    host.services.stop(Unit::PveCluster).await?;
    end_local_pmxcfs(host).await?;
    host.services.stop(Unit::Corosync).await?;
    host.disk.remove(DiskFile::Conf).map_err(error_message)?;
    host.disk.remove(DiskFile::Authkey).map_err(error_message)?;
    host.disk.bring_database_back(attempt).map_err(error_message)?;
    host.services.start(Unit::PveCluster).await?;
    qdevice::decommission(host, attempt).await
}

/// Restarts corosync and waits until this host is a member again. Skips the restart if it has
/// already happened in this stage, before a crash of the agent.
pub async fn restart(host: &Host, task: &Task<'_>) -> Result<(), String> {
    let (config, before) = (&task.pending.stage.config, task.pending.daemon);
    if !is_new(before, &observe(host)) {
        host.services.stop(Unit::Corosync).await?;
        host.services.start(Unit::Corosync).await?;
    }
    wait(host, task, |observed| {
        if is_new(before, observed) {
            return check_applied(config, observed);
        }
        Err("corosync was not restarted".to_owned())
    })
    .await
}

/// Checks that corosync was restarted, if the stage restarts it on this host. The stage's success
/// checks (probes) alone do not prove it: they pass early if the host rebooted while the change
/// waited for approval.
pub fn has_restarted(pending: &Pending, me: NodeId, observed: &HostState) -> Result<(), String> {
    let restarts =
        pending.stage.course == Course::Restart && pending.stage.joining.contains_key(&me);
    if restarts && !is_new(pending.daemon, observed) {
        return Err("corosync has not been restarted yet".to_owned());
    }
    Ok(())
}

fn is_new(before: Option<u64>, observed: &HostState) -> bool {
    let started = observed.corosync.as_ref().and_then(|corosync| corosync.started);
    started.is_some() && started != before
}

/// Stops corosync, writes one of the stage's configurations to the local disk, and starts corosync.
/// This also rolls back a failed restart.
///
/// corosync is started even if the write fails or the stop times out, so that the host does not
/// stay down. A manually edited file is kept and used. A host that the boot check has blocked stays
/// blocked, because its old nodelist could form a second quorate cluster.
pub async fn start_with(
    host: &Host,
    stage: &Stage,
    parent: Option<&str>,
    text: WhichConfig,
) -> Result<(), String> {
    let contents = match text {
        WhichConfig::New => Some(stage.config.text.as_str()),
        WhichConfig::Back => stage.back.as_ref().map(|back| back.text.as_str()),
        WhichConfig::Parent => parent,
        WhichConfig::Other => None,
    };
    let contents = contents.ok_or("the stage has no such configuration")?;
    exit_reason(host)?;
    let mut written = check_local_file(host, stage, parent);
    if written.is_ok() {
        stop_corosync(host).await;
        written = host.disk.replace(DiskFile::Conf, contents.as_bytes()).map_err(error_message);
    }
    host.services.start(Unit::Corosync).await.and(written)
}
