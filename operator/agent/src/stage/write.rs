//! Writing corosync.conf: under the locks, over the expected bytes only, and read back.

use pvecm_core::boot_check::Idle;
use pvecm_core::change::{ConfText, Course, Risk, Stage};
use pvecm_core::conf::{Config, Document, Node};
use pvecm_core::ids::ConfigVersion;
use pvecm_core::protocol::WhichConfig;
use pvecm_core::quorum;

use super::leave::check_removed_nodes_stopped;
use super::probe::which;
use crate::ports::{ConfLock, CorosyncView, DiskFile, Host, Unit};

/// Writes the stage's text over its parent.
pub async fn write(
    host: &Host,
    stage: &Stage,
    parent: Option<&str>,
    kept: HeldLocks,
) -> Result<(), String> {
    let at_most_ms = u64::from(stage.confirm_timeout_secs) * 1000;
    let lock = locked(host, kept, at_most_ms).await?;
    // The lock may have taken seconds, and does so just when a machine that was switched on joins the ring.
    check_removed_nodes_stopped(stage, host.corosync.view().as_ref())?;
    let over = |found: WhichConfig| found == WhichConfig::Parent;
    let wish: Wish<'_> = (&stage.config.text, WhichConfig::New, lock, &over);
    match put(host, stage, parent, wish).await? {
        WhichConfig::New => Ok(()),
        WhichConfig::Parent => Err("the file is unchanged after the write".to_owned()),
        WhichConfig::Back | WhichConfig::Other => {
            Err("/etc/pve/corosync.conf was changed by somebody else".to_owned())
        }
    }
}

/// Writes the text that undoes a stage over the stage's own, and over the parent where said so.
/// Returns what is in force afterwards.
pub async fn write_back(
    host: &Host,
    stage: &Stage,
    parent: Option<&str>,
    (over_parent, kept): (bool, HeldLocks),
) -> Result<WhichConfig, String> {
    let Some(back) = &stage.back else {
        return Err("the stage has no text to go back to".to_owned());
    };
    if later_on_disk(host, stage).is_some() {
        return Ok(WhichConfig::Other);
    }
    let over = |found: WhichConfig| match found {
        WhichConfig::New => !must_stay(host, stage),
        WhichConfig::Parent => over_parent,
        WhichConfig::Back | WhichConfig::Other => false,
    };
    let lock = locked(host, kept, 10_000).await?;
    put(host, stage, parent, (&back.text, WhichConfig::Back, lock, &over)).await
}

/// The version on the own disk, if it is past all texts of a stage: the gate took it from the others when this host booted.
fn later_on_disk(host: &Host, stage: &Stage) -> Option<ConfigVersion> {
    let last = stage.back.as_ref().unwrap_or(&stage.config).version;
    let bytes = host.disk.read(DiskFile::Conf).ok()??;
    Document::parse(&bytes).version().filter(|version| *version > last)
}

/// Whether those who are here need the stage's own text by now, since something failed while it was in force. A recovery is
/// undone all the same: nobody had quorum before it (ADR 0011).
#[must_use]
pub fn must_stay(host: &Host, stage: &Stage) -> bool {
    let read = |conf: &ConfText| Config::read(&Document::parse(conf.text.as_bytes())).ok();
    let may_stay = stage.course == Course::Write && stage.risk != Risk::Recovery;
    let back = stage.back.as_ref().filter(|_| may_stay).and_then(read);
    let (Some(new), Some(back), Some(here)) = (read(&stage.config), back, host.corosync.view())
    else {
        return false;
    };
    (is_quorate(&here, &new) && !is_quorate(&here, &back)) || is_cut_off(&here, &back)
}

/// Whether a member is reached only over links that a text does not have.
fn is_cut_off(here: &CorosyncView, by: &Config) -> bool {
    let kept = by.links();
    here.members.iter().any(|member| {
        let up = || here.links.iter().filter(|((node, _), up)| node == member && **up);
        up().next().is_some() && !up().any(|((_, link), _)| kept.contains(link))
    })
}

/// Whether the members have quorum by the votes of a text.
fn is_quorate(here: &CorosyncView, by: &Config) -> bool {
    let of_device = |counts: bool| if counts { u64::from(here.device.votes) } else { 0 };
    let votes = |node: &Node| u64::from(node.votes());
    let present: u64 = here.members.iter().filter_map(|id| by.node(*id)).map(votes).sum();
    let listed: u64 = by.nodes.iter().map(votes).sum();
    quorum::is_quorate(
        present + of_device(here.device.casts),
        listed + of_device(here.device.registered),
    )
}

/// The locks, where this host holds them already.
pub type HeldLocks = Option<Box<dyn ConfLock>>;

async fn locked(
    host: &Host,
    kept: HeldLocks,
    at_most_ms: u64,
) -> Result<Box<dyn ConfLock>, String> {
    if let Some(lock) = kept {
        return Ok(lock);
    }
    let lock = host.cluster_files.lock(at_most_ms).await;
    lock.map_err(|error| format!("cannot take the lock: {error}"))
}

type Wish<'a> = (&'a str, WhichConfig, Box<dyn ConfLock>, &'a (dyn Fn(WhichConfig) -> bool + Sync));

async fn put(
    host: &Host,
    stage: &Stage,
    parent: Option<&str>,
    wish: Wish<'_>,
) -> Result<WhichConfig, String> {
    let (text, wanted, lock, over) = wish;
    let files = &host.cluster_files;
    let found = || {
        let bytes = files.read_conf().map_err(|error| format!("cannot read the file: {error}"))?;
        Ok::<_, String>(which(stage, parent, bytes.as_deref()))
    };
    let before = found()?;
    if before == wanted || !over(before) {
        return Ok(before);
    }
    if !lock.is_own() {
        return Err("the lock was taken away".to_owned());
    }
    // Two hosts that rename at once can each see success or failure wrongly (facts/pmxcfs.md 2): what
    // counts is what is read afterwards.
    let renamed = files.replace_conf(Some(text.as_bytes())).await;
    let after = found()?;
    match renamed {
        Err(error) if after != wanted => Err(format!("cannot write the file: {error}")),
        Ok(()) | Err(_) => Ok(after),
    }
}

/// Puts the text that undoes a stage on this host's disk alone and has the daemon read it: /etc/pve takes no writes
/// without quorum, and without the old text there may never be quorum again. A corosync that ended because the others
/// run a higher version cannot reload, and nobody else starts it again (facts/corosync.md 9.2). It is started here,
/// since with this text it fits them.
pub async fn restore_own_disk(
    host: &Host,
    stage: &Stage,
    parent: Option<&str>,
) -> Result<(), String> {
    let Some(back) = &stage.back else {
        return Err("the stage has no text to go back to".to_owned());
    };
    own_disk_is_of(host, stage, parent)?;
    // The journal is asked about the file that the daemon had.
    let is_outrun = match exit_reason(host)? {
        // They are past this stage, and the gate has to ask them for their file.
        Some(idle @ Idle::Outrun { theirs, .. }) if theirs > back.version.0 => {
            return Err(idle.sentence());
        }
        idle => matches!(idle, Some(Idle::Outrun { .. })),
    };
    let put = put_on_disk(host, back.text.as_bytes());
    if is_outrun { host.services.start(Unit::Corosync).await } else { put }
}

/// Why corosync does not run, if anybody knows. An error if the gate holds it: the hold is for the very file on this
/// disk, so with any other file corosync could start, on a host that is no longer listed.
pub(super) fn exit_reason(host: &Host) -> Result<Option<Idle>, String> {
    let is_gone = host.corosync.view().is_none();
    match is_gone.then(|| host.services.exit_reason()).flatten() {
        Some(idle @ Idle::Held(_)) => Err(idle.sentence()),
        idle => Ok(idle),
    }
}

/// Whether a stage may replace the own disk's file. Another text was put there by a person, or by the gate when
/// this host booted after the cluster had moved on: the stage is of the past then.
pub fn own_disk_is_of(host: &Host, stage: &Stage, parent: Option<&str>) -> Result<(), String> {
    let on_disk = host.disk.read(DiskFile::Conf).map_err(|error| error.to_string())?;
    if on_disk.is_some() && which(stage, parent, on_disk.as_deref()) == WhichConfig::Other {
        return Err("there is another corosync.conf than the stage's on this disk".to_owned());
    }
    Ok(())
}

/// Takes the cluster's file over the own disk's, and has the daemon read it and the authkey.
pub fn take_cluster_file(host: &Host, stage: &Stage) -> Result<(), String> {
    exit_reason(host)?;
    let bytes = host.cluster_files.read_conf().map_err(|error| error.to_string())?;
    let bytes = bytes.ok_or("/etc/pve holds no corosync.conf")?;
    // Until this host has met the others, its /etc/pve is as it was when it went off.
    if later_on_disk(host, stage) > Document::parse(&bytes).version() {
        return host.corosync.reload().map_err(|error| error.to_string());
    }
    put_on_disk(host, &bytes)
}

/// Writes the file unless the disk has it already, as after a boot check that fetched it. A needless write could
/// replace a newer file that pmxcfs delivers at the same moment. corosync reloads in both cases.
fn put_on_disk(host: &Host, bytes: &[u8]) -> Result<(), String> {
    if host.disk.read(DiskFile::Conf).ok().flatten().as_deref() != Some(bytes) {
        host.disk.replace(DiskFile::Conf, bytes).map_err(|error| error.to_string())?;
    }
    host.corosync.reload().map_err(|error| error.to_string())
}
