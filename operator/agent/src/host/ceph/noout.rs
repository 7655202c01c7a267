//! Sets and clears Ceph's flag `noout` on this host's OSDs.
//!
//! The global flag would also keep Ceph from replacing an OSD that fails on another node. An OSD is
//! recorded on the disk before it gets the flag, and forgotten after it has lost it. So a crash leaves no
//! flag without a record. A flag without a record is the administrator's, and stays.

use std::collections::BTreeSet;
use std::io;

use serde::{Deserialize, Serialize};

use super::query::{CephError, Osd, call, osd_map, own_daemons};
use crate::host::small_file::{self, Stored};
use crate::ports::{DiskFile, Host};

/// What is to become of the flags.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Goal {
    /// The running OSDs get the flag.
    Set,
    /// The flags stay as they are.
    Keep,
    /// The OSDs that are up lose it. Ceph would begin to replace the others.
    ClearWhenUp,
    /// The same, but only if the host has booted since it set the flags.
    ClearAfterBoot,
    /// All lose it.
    Clear,
}

#[derive(Debug, Default, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
struct Record {
    osds: BTreeSet<String>,
    boot_id: String,
}

/// Whether a flag of ours may be set. Runs no program.
pub fn may_be_set(host: &Host) -> bool {
    !matches!(small_file::read(host, DiskFile::Noout), Stored::Missing)
}

/// Returns the OSDs that have our flag afterwards.
pub fn apply(host: &Host, goal: Goal) -> Result<BTreeSet<String>, CephError> {
    let record: Record =
        small_file::read_json(host, DiskFile::Noout).or_fail()?.unwrap_or_default();
    match goal {
        Goal::Set => set(host, &record.osds),
        _ if record.osds.is_empty() => Ok(record.osds),
        Goal::Clear => clear(host, record, |_| true),
        Goal::Keep => Ok(record.osds),
        Goal::ClearAfterBoot if record.boot_id == host.clock.now().boot_id => Ok(record.osds),
        // At a shutdown, the OSDs are still up.
        Goal::ClearWhenUp | Goal::ClearAfterBoot if host.inspector.is_in_transition() => {
            Ok(record.osds)
        }
        Goal::ClearWhenUp | Goal::ClearAfterBoot => {
            clear(host, record, |osd| osd.is("up") && host.ceph.runs_ceph_daemon(&osd.name()))
        }
    }
}

fn set(host: &Host, recorded: &BTreeSet<String>) -> Result<BTreeSet<String>, CephError> {
    let map = osd_map(host)?;
    let unflagged = map.osds.iter().filter(|osd| !osd.is("noout")).map(Osd::name).collect();
    let new = &own_daemons(host) & &unflagged;
    let record = Record { osds: recorded | &new, boot_id: host.clock.now().boot_id };
    if !new.is_empty() {
        store(host, &record)?;
        change(host, &new, true)?;
    }
    Ok(record.osds)
}

fn clear(
    host: &Host,
    mut record: Record,
    is_due: impl Fn(&Osd) -> bool,
) -> Result<BTreeSet<String>, CephError> {
    let map = osd_map(host)?;
    let ours = map.osds.iter().filter(|osd| record.osds.contains(&osd.name()));
    let (due, kept): (Vec<&Osd>, Vec<&Osd>) = ours.partition(|osd| is_due(osd));
    if !due.is_empty() {
        change(host, &due.into_iter().map(Osd::name).collect(), false)?;
    }
    // An OSD that was purged is forgotten too.
    if kept.len() < record.osds.len() {
        record.osds = kept.into_iter().map(Osd::name).collect();
        store(host, &record)?;
    }
    Ok(record.osds)
}

/// Changes the flags, and reads them back.
fn change(host: &Host, osds: &BTreeSet<String>, is_set: bool) -> Result<(), CephError> {
    let mut arguments = vec!["osd", if is_set { "set-group" } else { "unset-group" }, "noout"];
    arguments.extend(osds.iter().map(String::as_str));
    call(host, &arguments)?;
    let differs = |osd: &Osd| osds.contains(&osd.name()) && osd.is("noout") != is_set;
    if osd_map(host)?.osds.iter().any(differs) {
        return Err(CephError::NotApplied(arguments[1..].join(" ")));
    }
    tracing::info!(?osds, is_set, "changed Ceph's flag noout");
    Ok(())
}

fn store(host: &Host, record: &Record) -> io::Result<()> {
    if record.osds.is_empty() {
        return host.disk.remove(DiskFile::Noout);
    }
    host.disk.replace(DiskFile::Noout, &serde_json::to_vec(record)?)
}

#[cfg(test)]
mod tests {
    use pvecm_compat::{MEMORY_RELEASES, stored};
    use pvecm_crds::cases::lost;
    use serde_json::json;

    use super::*;

    /// The agent may be upgraded during the maintenance. A flag that it forgot would stay for good.
    #[test]
    fn the_record_of_a_released_agent_round_trips() {
        for release in MEMORY_RELEASES {
            let released = stored(release, "noout.json");
            let record: Record = serde_json::from_str(&released).unwrap();
            assert_eq!(lost(&serde_json::from_str(&released).unwrap(), &json!(record)), [""; 0]);
        }
    }
}
