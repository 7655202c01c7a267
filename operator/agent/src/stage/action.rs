//! What single hosts do: form, join, hand a secret over or make another one. Each looks first whether it is
//! already done.

use std::collections::BTreeMap;

use pvecm_core::change::{Action, Course, Stage};
use pvecm_core::conf::{Config, Document};
use pvecm_core::ids::{HostName, NodeId};
use pvecm_core::protocol::{Attempt, WhichConfig};
use zeroize::Zeroizing;

use super::daemon_lock::{DaemonTicket, stop_corosync};
use super::probe::{in_force, parent_is_active};
use super::qdevice::CertificateSubject;
use super::refresh::{refresh_stale_config, reload};
use super::write::{exit_reason, own_disk_is_of};
use super::{ActionError, authkey, database, ha, leave, node_cleanup, qdevice, recover, separate};
use crate::conf_file::ConfFile;
use crate::encryption::{SealingKey, seal};
use crate::inventory::Inventory;
use crate::ledger::Pending;
use crate::observe::Observation;
use crate::ports::{DiskFile, Host, Unit};

/// So long a started corosync may be away before it counts as ended.
const GONE_MS: u64 = 3_000;
/// How often a join is undone, and how long after a try that failed.
const UNDO_TRIES: usize = 3;
const UNDO_PAUSE_MS: u64 = 2_000;

/// What an action needs besides the host.
#[derive(Debug)]
pub struct Task<'a> {
    /// The stage, as the ledger holds it.
    pub pending: &'a Pending,
    /// This host's key.
    pub key: &'a SealingKey,
    /// What was sealed for this host.
    pub sealed: Option<&'a str>,
    /// What a witness issued for this host, in PEM.
    pub certificate: Option<&'a str>,
    /// Sealing keys of other hosts as they were first used.
    pub pinned: &'a BTreeMap<HostName, String>,
    /// `CLOCK_BOOTTIME` in milliseconds at which the stage must hold.
    pub deadline_ms: u64,
    /// Of a stage of the group, whose undoing may begin while the task waits.
    pub turn: Option<&'a DaemonTicket>,
}

/// What was sealed, by receiver.
pub type EncryptedSecrets = BTreeMap<HostName, String>;

/// Carries out this host's actions in order.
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
            Action::LayAuthkey {} => lay_authkey(host, task)?,
            Action::ExchangeAuthkey { .. } => {
                return Err(not_started("a group exchanges its authkey, not a host for itself"));
            }
            Action::Join { .. } => join(host, task).await.map_err(ActionError::Failed)?,
            Action::RefreshStaleConfig {} => refresh_stale_config(host, task).await?,
            Action::Reload {} => reload(host, task).await?,
            Action::DisarmHa {} => ha::disarm(host, task.deadline_ms).await?,
            Action::ArmHa {} => ha::arm(host, task.deadline_ms).await?,
            Action::RestartCorosync {} => restart(host, task).await.map_err(ActionError::Failed)?,
            Action::StopCorosync {} => leave::stop(host, task, None).await?,
            Action::LeaveCluster {} => leave::put_away(host, task).await?,
            Action::StopToSeparate { shared_storages } => {
                leave::stop(host, task, Some(shared_storages)).await?;
            }
            Action::Separate { shared_storages } => {
                separate::separate(host, task, shared_storages).await?;
            }
            Action::SetExpectedVotes { votes, dead } => {
                recover::lower(host, task, (*votes, dead)).await?;
            }
            Action::Sweep(gone) => node_cleanup::sweep(host, task, gone).await?,
            Action::CleanReferences { node, references } => {
                node_cleanup::clean(host, task, (node, references)).await?;
            }
            Action::WriteDatacenterConfig(_) => {
                return Err(not_started("a group changes datacenter.cfg, not a host for itself"));
            }
            Action::RequestCertificate { cluster, authority, witness, generation } => {
                let asked = CertificateSubject::new(cluster, authority, (*witness, *generation));
                qdevice::request(host, task, asked).await?;
            }
            Action::TakeCertificate {} => qdevice::take(host, task).await?,
            Action::ImportCertificate { cluster, authority, witness, generation, .. } => {
                let asked = CertificateSubject::new(cluster, authority, (*witness, *generation));
                qdevice::import(host, task, asked).await?;
            }
            Action::StartDevice {} => qdevice::start(host, task).await?,
            Action::StopDevice {} => qdevice::stop(host, task).await?,
            Action::PutDeviceAway {} => qdevice::put_away(host, task).await?,
            Action::Bury(_) => {
                return Err(not_started("a group remembers who leaves it, not a host for itself"));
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
    let seen = Observation::take(host);
    parent_is_active(task.pending.expects.as_ref(), &seen).map_err(ActionError::NotStarted)?;
    // One that the list does not have never was a member, or has left: it may be another machine by now.
    if may_be_listed(&task.pending.stage.config.text, to, &seen) {
        is_pinned(task, to, recipient)?;
    }
    let key = authkey::read(host, DiskFile::Authkey).map_err(ActionError::NotStarted)?;
    let key = key.ok_or_else(|| not_started("this host has no authkey"))?;
    seal(recipient, &key).map_err(not_started)
}

/// A node may have another name than its PveHost: one that is listed and not there could be it.
fn may_be_listed(text: &str, host: &HostName, seen: &Observation) -> bool {
    let Ok(config) = Config::read(&Document::parse(text.as_bytes())) else { return true };
    let members = seen.corosync.as_ref().map(|corosync| &corosync.members);
    let is_there = |id| members.is_some_and(|members| members.contains(&id));
    config.nodes.iter().any(|node| node.name.as_str() == host.as_str() || !is_there(node.id))
}

/// Whoever can put another sealing key into the API must not get a secret for it.
fn is_pinned(task: &Task<'_>, to: &HostName, recipient: &str) -> Result<(), ActionError> {
    if task.pinned.get(to).is_some_and(|pinned| pinned != recipient) {
        let sentence = format!(
            "{to} has another sealing key than before, as a machine has that was installed anew or purged: it gets no \
             secret; if that is so, remove it from the cluster and let it join again"
        );
        return Err(ActionError::NotStarted(sentence));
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
        return Err(not_started("corosync already runs here, with another authkey"));
    }
    host.disk.replace(DiskFile::Authkey, &authkey).map_err(not_started)
}

pub(super) fn open_sealed(task: &Task<'_>) -> Result<Zeroizing<Vec<u8>>, ActionError> {
    let sealed = task.sealed.ok_or_else(|| not_started("nothing was sealed for this host"))?;
    task.key.open_sealed(sealed).map(Zeroizing::new).map_err(not_started)
}

/// Always another key: one that an earlier try made may lie on some hosts and not on others.
fn make_authkey(
    host: &Host,
    task: &Task<'_>,
    receivers: &BTreeMap<HostName, String>,
) -> Result<EncryptedSecrets, ActionError> {
    parent_is_active(task.pending.expects.as_ref(), &Observation::take(host))
        .map_err(ActionError::NotStarted)?;
    receivers.iter().try_for_each(|(to, recipient)| is_pinned(task, to, recipient))?;
    let key = authkey::random_authkey().map_err(not_started)?;
    let seal_for = |(to, recipient): (&HostName, &String)| {
        Ok((to.clone(), seal(recipient, &key).map_err(not_started)?))
    };
    let sealed = receivers.iter().map(seal_for).collect::<Result<_, ActionError>>()?;
    host.disk.replace(DiskFile::NewAuthkey, &key).map_err(not_started)?;
    Ok(sealed)
}

fn lay_authkey(host: &Host, task: &Task<'_>) -> Result<(), ActionError> {
    let key = open_sealed(task)?;
    host.disk.replace(DiskFile::NewAuthkey, &key).map_err(not_started)
}

#[expect(clippy::needless_pass_by_value, reason = "it is given to map_err")]
pub(super) fn not_started(why: impl ToString) -> ActionError {
    ActionError::NotStarted(why.to_string())
}

/// Makes a cluster of this one host.
async fn form(host: &Host, task: &Task<'_>) -> Result<(), ActionError> {
    let config = &task.pending.stage.config;
    if !host.cluster_files.mounted() {
        // An earlier life of the agent may have ended while it was stopped.
        start_pmxcfs(host).await.map_err(not_started)?;
    }
    let seen = Observation::take(host);
    if in_force(config, &seen).is_ok() {
        return Ok(());
    }
    if task.pending.expects.is_some() {
        return Err(not_started("the change starts from a cluster and would form another one"));
    }
    may_form(&seen, config.text.as_bytes()).map_err(ActionError::NotStarted)?;
    // corosync reads the key before it judges the file.
    let checked = ensure_authkey(host).and_then(|()| host.corosync.check(&config.text));
    let formed = match checked {
        Ok(()) => put_together(host, task).await,
        Err(why) => Err(why),
    };
    let Err(why) = formed else { return Ok(()) };
    Err(match undo_form(host, task.pending).await {
        Ok(()) => ActionError::RolledBack(why),
        Err(also) => ActionError::Failed(format!("{why}; and it could not be undone: {also}")),
    })
}

/// Nothing is formed over another cluster. The stage's own bytes are what a crash left behind.
fn may_form(seen: &Observation, text: &[u8]) -> Result<(), String> {
    if !seen.mounted {
        return Err("pmxcfs is not mounted at /etc/pve".to_owned());
    }
    let foreign = |file: &Option<ConfFile>| file.as_deref().is_some_and(|bytes| bytes != text);
    if foreign(&seen.pmxcfs_conf) || foreign(&seen.disk_conf) {
        return Err("this host already has another corosync.conf".to_owned());
    }
    if seen.corosync.is_some() && seen.disk_conf.is_none() {
        return Err("corosync already runs here, without a file".to_owned());
    }
    // Its lock is that of a host alone: in a cluster pmxcfs renews it for nobody, and the watchdog resets the host.
    if seen.ha.state.may_reset() {
        return Err("high availability runs its watchdog here: wait until it is idle".to_owned());
    }
    Ok(())
}

fn ensure_authkey(host: &Host) -> Result<(), String> {
    if host.disk.read(DiskFile::Authkey).map_err(words)?.is_some() {
        return Ok(());
    }
    let key = authkey::random_authkey().map_err(words)?;
    host.disk.replace(DiskFile::Authkey, &key).map_err(words)
}

#[expect(clippy::needless_pass_by_value, reason = "it is given to map_err")]
fn words(error: std::io::Error) -> String {
    error.to_string()
}

/// The order that keeps /etc/pve away for the shortest time (facts/pmxcfs.md 1): the same bytes in both
/// places, corosync, and only then pmxcfs again.
async fn put_together(host: &Host, task: &Task<'_>) -> Result<(), String> {
    let config = &task.pending.stage.config;
    put_first_file(host, task).await?;
    host.disk.replace(DiskFile::Conf, config.text.as_bytes()).map_err(words)?;
    host.services.start(Unit::Corosync).await?;
    wait(host, task, quorate).await?;
    host.services.stop(Unit::PveCluster).await?;
    host.services.start(Unit::PveCluster).await?;
    wait(host, task, |seen| in_force(config, seen)).await
}

/// Under the lock that `pvecm create` takes too: of two that form at once, one finds the other's file.
async fn put_first_file(host: &Host, task: &Task<'_>) -> Result<(), String> {
    let bytes = task.pending.stage.config.text.as_bytes();
    let files = &host.cluster_files;
    let left_ms = task.deadline_ms.saturating_sub(host.clock.now().millis);
    let lock =
        files.lock(left_ms).await.map_err(|error| format!("cannot take the lock: {error}"))?;
    match files.read_conf().map_err(words)? {
        Some(found) if found == bytes => Ok(()),
        Some(_) => Err("this host got another corosync.conf in the meantime".to_owned()),
        None if !lock.is_own() => Err("the lock was taken away".to_owned()),
        None => files.replace_conf(Some(bytes)).await.map_err(words),
    }
}

fn quorate(seen: &Observation) -> Result<(), String> {
    if seen.quorate() { Ok(()) } else { Err("this host has no quorum".to_owned()) }
}

/// Looks until it holds; at the deadline, or once the stage is undone, the last reason why not is the error. A corosync that ended
/// is not waited for: nothing starts it again (facts/pmxcfs.md 1).
pub(super) async fn wait(
    host: &Host,
    task: &Task<'_>,
    holds: impl Fn(&Observation) -> Result<(), String> + Sync,
) -> Result<(), String> {
    let mut last_ran_ms = host.clock.now().millis;
    loop {
        let seen = Observation::take(host);
        let now = host.clock.now().millis;
        if seen.corosync.is_some() {
            last_ran_ms = now;
        }
        match holds(&seen) {
            Ok(()) => return Ok(()),
            Err(why) if now >= task.deadline_ms || task.turn.is_some_and(DaemonTicket::is_over) => {
                return Err(why);
            }
            Err(_) if now >= last_ran_ms + GONE_MS => {
                return Err("corosync ended after it was started".to_owned());
            }
            Err(_) => host.clock.sleep_ms(50).await,
        }
    }
}

/// Leaves no cluster behind, and nothing that this stage made. The database stays: it holds the
/// configuration of the host's guests. Another corosync.conf than the stage's is left alone.
async fn undo_form(host: &Host, pending: &Pending) -> Result<(), String> {
    let undone = take_apart(host, pending).await;
    // Guests have their configuration there, whatever else went wrong.
    start_pmxcfs(host).await.and(undone)
}

async fn take_apart(host: &Host, pending: &Pending) -> Result<(), String> {
    let own = pending.stage.config.text.as_bytes();
    let refuse_foreign = |bytes: Option<&Vec<u8>>| match bytes {
        Some(bytes) if bytes != own => {
            Err("there is another corosync.conf than the stage's".to_owned())
        }
        Some(_) | None => Ok(()),
    };
    let files = &host.cluster_files;
    let in_cluster = files.read_conf().map_err(words)?;
    refuse_foreign(in_cluster.as_ref())?;
    refuse_foreign(host.disk.read(DiskFile::Conf).map_err(words)?.as_ref())?;
    host.services.stop(Unit::Corosync).await?;
    // Where nothing is mounted, only the database itself knows.
    if in_cluster.is_some() || !files.mounted() {
        // Without quorum pmxcfs takes no writes, unless it runs outside of any cluster. Nobody else
        // can write there then, so no lock is taken.
        host.services.stop(Unit::PveCluster).await?;
        end_local_pmxcfs(host).await?;
        host.services.start_local_pmxcfs().await?;
        let found = files.read_conf().map_err(words);
        let removed = match found {
            Ok(Some(bytes)) if bytes == own => files.replace_conf(None).await.map_err(words),
            found => found.and_then(|bytes| refuse_foreign(bytes.as_ref())),
        };
        host.services.stop_local_pmxcfs().await?;
        removed?;
    }
    host.disk.remove(DiskFile::Conf).map_err(words)?;
    if !pending.had_authkey {
        host.disk.remove(DiskFile::Authkey).map_err(words)?;
    }
    Ok(())
}

async fn start_pmxcfs(host: &Host) -> Result<(), String> {
    let started = host.services.start(Unit::PveCluster).await;
    if started.is_ok() || !host.cluster_files.mounted() {
        return started;
    }
    host.services.stop_local_pmxcfs().await?;
    host.services.start(Unit::PveCluster).await
}

/// Ends the pmxcfs outside of any cluster that an earlier life of the agent started and did not end: it holds the
/// database, and the service does not start beside it.
pub(super) async fn end_local_pmxcfs(host: &Host) -> Result<(), String> {
    if host.cluster_files.mounted() { host.services.stop_local_pmxcfs().await } else { Ok(()) }
}

/// What must be so before a host joins: it can still say no.
pub fn may_join(host: &Host, stage: &Stage) -> Result<(), String> {
    let seen = Observation::take(host);
    if in_force(&stage.config, &seen).is_ok() {
        return Ok(());
    }
    may_form(&seen, stage.config.text.as_bytes())?;
    // The operator may have looked while pmxcfs was down, and saw none.
    let inventory = Inventory::read(host, &seen.hostname).map_err(|error| error.to_string())?;
    if let Some(guest) = inventory.guests.first() {
        return Err(format!("the guest {guest} is configured on this host, and would be lost"));
    }
    match host.disk.read(DiskFile::Authkey) {
        Ok(Some(_)) => host.corosync.check(&stage.config.text),
        Ok(None) => Err("this host has no authkey yet".to_owned()),
        Err(error) => Err(format!("cannot read the authkey: {error}")),
    }
}

/// Joins, in the order that makes a host a writable member in 2.4 s (facts/pmxcfs.md 1): everything in
/// place, corosync up and quorate, and only then pmxcfs with an empty database.
pub async fn join(host: &Host, task: &Task<'_>) -> Result<(), String> {
    let config = &task.pending.stage.config;
    let seen = Observation::take(host);
    if in_force(config, &seen).is_ok() {
        return Ok(());
    }
    database::check_before_joining(host).await?;
    host.disk.replace(DiskFile::Conf, config.text.as_bytes()).map_err(words)?;
    // A database that already holds the cluster's file came from the cluster, before a crash.
    if seen.pmxcfs_conf.is_none() {
        host.services.stop(Unit::PveCluster).await?;
        end_local_pmxcfs(host).await?;
        host.disk.set_database_aside(task.pending.attempt).map_err(words)?;
    }
    host.services.start(Unit::Corosync).await?;
    wait(host, task, quorate).await?;
    host.services.start(Unit::PveCluster).await?;
    wait(host, task, |seen| in_force(config, seen)).await
}

/// Gives a host that joined, or began to, its own database back. More than once where a daemon does not end in time: half of
/// a cluster on it would keep it from every other try.
pub async fn roll_back_join(host: &Host, attempt: Attempt) -> Result<(), String> {
    for _ in 1..UNDO_TRIES {
        match put_back(host, attempt).await {
            Ok(()) => return Ok(()),
            Err(error) => tracing::warn!(error, "what undoes the join did not end well"),
        }
        host.clock.sleep_ms(UNDO_PAUSE_MS).await;
    }
    put_back(host, attempt).await
}

async fn put_back(host: &Host, attempt: Attempt) -> Result<(), String> {
    host.services.stop(Unit::PveCluster).await?;
    end_local_pmxcfs(host).await?;
    host.services.stop(Unit::Corosync).await?;
    host.disk.remove(DiskFile::Conf).map_err(words)?;
    host.disk.remove(DiskFile::Authkey).map_err(words)?;
    host.disk.bring_database_back(attempt).map_err(words)?;
    host.services.start(Unit::PveCluster).await?;
    qdevice::give_up(host, attempt).await
}

/// Starts corosync anew on a member and waits until it is one again. A daemon that was started since the
/// stage began is not started a second time: the agent ended in between.
pub async fn restart(host: &Host, task: &Task<'_>) -> Result<(), String> {
    let (config, before) = (&task.pending.stage.config, task.pending.daemon);
    if !is_new(before, &Observation::take(host)) {
        host.services.stop(Unit::Corosync).await?;
        host.services.start(Unit::Corosync).await?;
    }
    wait(host, task, |seen| {
        if is_new(before, seen) {
            return in_force(config, seen);
        }
        Err("corosync was not started anew".to_owned())
    })
    .await
}

/// That a host which is to restart has done so. What the restart is for may be so before: it waited for its approval, and the
/// host was switched off and on meanwhile.
pub fn has_restarted(pending: &Pending, me: NodeId, seen: &Observation) -> Result<(), String> {
    let restarts =
        pending.stage.course == Course::Restart && pending.stage.joining.contains_key(&me);
    if restarts && !is_new(pending.daemon, seen) {
        return Err("corosync was not started anew yet".to_owned());
    }
    Ok(())
}

fn is_new(before: Option<u64>, seen: &Observation) -> bool {
    let started = seen.corosync.as_ref().and_then(|corosync| corosync.started);
    started.is_some() && started != before
}

/// Stops corosync, puts a text of the stage on the own disk and starts corosync with it. Where the disk takes
/// none, or it takes long to stop, it is started all the same: no host stays down for that. What a person put there is left
/// alone, and started with. So a restart is undone as well, when corosync did not come back with the stage's text. A host
/// that is held at boot stays so: with its old list it could be a second quorate cluster.
pub async fn start_with(
    host: &Host,
    stage: &Stage,
    parent: Option<&str>,
    text: WhichConfig,
) -> Result<(), String> {
    let wanted = match text {
        WhichConfig::New => Some(stage.config.text.as_str()),
        WhichConfig::Back => stage.back.as_ref().map(|back| back.text.as_str()),
        WhichConfig::Parent => parent,
        WhichConfig::Other => None,
    };
    let wanted = wanted.ok_or("the stage has no such text")?;
    exit_reason(host)?;
    let mut written = own_disk_is_of(host, stage, parent);
    if written.is_ok() {
        stop_corosync(host).await;
        written = host.disk.replace(DiskFile::Conf, wanted.as_bytes()).map_err(words);
    }
    host.services.start(Unit::Corosync).await.and(written)
}
