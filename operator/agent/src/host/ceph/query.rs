//! Asks Ceph which daemons are up, and whether this host's may stop.
//!
//! Ceph's health is never asked for. Any `noout` is a warning, and other warnings last for years.

use std::collections::BTreeSet;
use std::io;

use serde::Deserialize;
use serde::de::DeserializeOwned;

use crate::ports::{CommandError, Host};

/// The manager answers `ok-to-stop` from statistics that lag behind the stop of an OSD. It would allow
/// stopping the last copy of some data.
const STATISTICS_LAG_MS: i64 = 10_000;

/// Why Ceph is not ready for a maintenance.
#[derive(Debug, thiserror::Error)]
pub enum CephError {
    #[error("Ceph cannot do without {kind} {ids} of {node}: {source}")]
    Needed { kind: &'static str, ids: String, node: String, source: CommandError },
    #[error("`ceph {command}` has failed on {node}: {source}")]
    Call { command: String, node: String, source: CommandError },
    #[error("cannot parse the output of `ceph {command}`: {source}")]
    Output { command: String, source: serde_json::Error },
    #[error("Ceph has accepted `ceph osd {0}`, but does not show the result")]
    NotApplied(String),
    #[error("{0} is paused, so its agent does not set noout")]
    Paused(String),
    #[error("cannot keep the record of noout: {0}")]
    Record(#[from] io::Error),
}

#[derive(Debug, Deserialize)]
pub(super) struct OsdMap {
    pub osds: Vec<Osd>,
    /// It is no time in a cluster that never had an OSD.
    #[serde(default)]
    last_up_change: String,
}

impl OsdMap {
    /// How long the manager's statistics may still lag. An OSD may just have stopped, unless the time
    /// of the last change is known.
    pub fn rest_of_lag_ms(&self, now: jiff::Timestamp) -> u64 {
        let age_ms = match self.last_up_change.parse::<jiff::Timestamp>() {
            Ok(changed) => now.as_millisecond() - changed.as_millisecond(),
            Err(_) if self.osds.is_empty() => return 0,
            Err(_) => 0,
        };
        u64::try_from(STATISTICS_LAG_MS - age_ms.max(0)).unwrap_or(0)
    }
}

#[derive(Debug, Deserialize)]
pub(super) struct Osd {
    osd: u32,
    state: Vec<String>,
}

impl Osd {
    pub fn name(&self) -> String {
        format!("osd.{}", self.osd)
    }

    /// Whether it has a state or flag, such as `up` or `noout`.
    pub fn is(&self, state: &str) -> bool {
        self.state.iter().any(|it| it == state)
    }
}

#[derive(Deserialize)]
struct Quorum {
    quorum_names: Vec<String>,
}

#[derive(Deserialize)]
struct Named {
    name: String,
}

#[derive(Deserialize)]
struct Managers {
    available: bool,
    active_name: String,
    standbys: Vec<Named>,
}

#[derive(Deserialize)]
struct FileSystems {
    standbys: Vec<Named>,
    filesystems: Vec<FileSystem>,
}

#[derive(Deserialize)]
struct FileSystem {
    mdsmap: MdsMap,
}

#[derive(Deserialize)]
struct MdsMap {
    info: std::collections::BTreeMap<String, Named>,
}

pub(super) fn call(host: &Host, arguments: &[&str]) -> Result<String, CephError> {
    host.ceph.run_ceph(arguments).map_err(|source| CephError::Call {
        command: arguments.join(" "),
        node: host.machine.hostname(),
        source,
    })
}

fn read<T: DeserializeOwned>(host: &Host, command: &str) -> Result<T, CephError> {
    let arguments: Vec<&str> = command.split(' ').chain(["--format=json"]).collect();
    serde_json::from_str(&call(host, &arguments)?)
        .map_err(|source| CephError::Output { command: command.to_owned(), source })
}

pub(super) fn osd_map(host: &Host) -> Result<OsdMap, CephError> {
    read(host, "osd dump")
}

/// The daemons that run here. /var/lib/ceph also has the directories of daemons that were removed.
pub fn own_daemons(host: &Host) -> BTreeSet<String> {
    let mut daemons = host.machine.ceph_services();
    daemons.retain(|daemon| host.ceph.runs_ceph_daemon(daemon));
    daemons
}

/// The daemons of the whole Ceph cluster that are up.
pub fn daemons_up(host: &Host) -> Result<BTreeSet<String>, CephError> {
    let mut up = BTreeSet::new();
    let monitors: Quorum = read(host, "quorum_status")?;
    up.extend(monitors.quorum_names.iter().map(|name| format!("mon.{name}")));
    let managers: Managers = read(host, "mgr dump")?;
    up.extend(managers.available.then(|| format!("mgr.{}", managers.active_name)));
    up.extend(managers.standbys.iter().map(|it| format!("mgr.{}", it.name)));
    let FileSystems { standbys, filesystems } = read(host, "fs dump")?;
    let ranked = filesystems.iter().flat_map(|it| it.mdsmap.info.values());
    up.extend(ranked.chain(&standbys).map(|it| format!("mds.{}", it.name)));
    up.extend(osd_map(host)?.osds.iter().filter(|osd| osd.is("up")).map(Osd::name));
    // After a quick reboot, Ceph still lists a daemon until its beacon is overdue.
    let stopped = &host.machine.ceph_services() - &own_daemons(host);
    Ok(&up - &stopped)
}

/// Fails if Ceph cannot do without the daemons that run here. A manager has no such check.
pub async fn check_stop(host: &Host) -> Result<(), CephError> {
    let rest_ms = osd_map(host)?.rest_of_lag_ms(host.clock.time());
    if rest_ms > 0 {
        host.clock.sleep_ms(rest_ms).await;
    }
    let own = own_daemons(host);
    for kind in ["mon", "osd", "mds"] {
        let ids: Vec<&str> =
            own.iter().filter_map(|it| it.strip_prefix(kind)?.strip_prefix('.')).collect();
        if ids.is_empty() {
            continue;
        }
        // Proxmox VE's `cmd-safety` sends the same command, but for one daemon at a time.
        host.ceph.run_ceph(&[&[kind, "ok-to-stop"], &ids[..]].concat()).map_err(|source| {
            CephError::Needed { kind, ids: ids.join(", "), node: host.machine.hostname(), source }
        })?;
    }
    Ok(())
}
