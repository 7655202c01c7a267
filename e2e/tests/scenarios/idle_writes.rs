//! An idle cluster writes nothing except Leases.

use std::time::Duration;

use anyhow::{Result, ensure};
use pvecm_e2e::lab::Lab;
use pvecm_e2e::wait::wait_until;
use serde_json::Value;

use crate::support::{HOSTS, assert_no_alarm, changes, formed, get};

const IDLE_PERIOD: Duration = Duration::from_secs(60);

/// Lists the files written after the marker file /run/rest, on the host's disk and in /etc/pve (a
/// separate file system). It skips logs, the state of chrony and systemd, Proxmox's statistics, the
/// state that pvescheduler rewrites each minute, and what the LRMs rewrite: their status, and with it
/// the database of pmxcfs.
const WRITTEN: &str = "find / /etc/pve -ignore_readdir_race -xdev -type f \
    ! -path '/etc/pve/.*' ! -path '/var/log/*' ! -path '/var/lib/chrony/*' \
    ! -path '/var/lib/systemd/*' ! -path '/tmp/*' ! -path '/var/tmp/*' \
    ! -path '/etc/pve/nodes/*/lrm_status*' ! -path '/var/lib/pve-cluster/config.*' \
    ! -path '/var/lib/rrdcached/*' ! -path '/var/lib/pve-manager/pve-replication-state.*' \
    -cnewer /run/rest";

#[test]
#[ignore = "CI runs it in shared_cluster"]
fn an_idle_cluster_writes_only_leases() -> Result<()> {
    stay_idle(&formed("rest")?)
}

pub fn stay_idle(lab: &Lab) -> Result<()> {
    wait_until(Duration::from_secs(20), "the last change to lose its finalizer", || {
        let has_finalizer = |change: &Value| !change["metadata"]["finalizers"].is_null();
        match changes(lab) {
            Ok(changes) if !changes.iter().any(has_finalizer) => Ok(()),
            other => Err(format!("{other:?}")),
        }
    })?;
    // A new member shares its SSH keys only after it has joined.
    wait_until(Duration::from_secs(20), "every member's keys to be shared", || {
        let hosts = statuses(lab).map_err(|error| format!("{error:#}"))?;
        if hosts.contains("KeysShared") { Err(hosts) } else { Ok(()) }
    })?;
    // A join replaces the node's /etc/pve, and its LRM writes a new status only in its next round.
    wait_until(Duration::from_secs(60), "every member to report its LRM", || {
        let hosts = statuses(lab).map_err(|error| format!("{error:#}"))?;
        if hosts.matches(r#""state":"Idle""#).count() == HOSTS.len() { Ok(()) } else { Err(hosts) }
    })?;
    // The history records a write to /etc/pve, and the end of a join, some seconds after them.
    for host in HOSTS {
        let host = lab.host(host)?;
        wait_until(Duration::from_secs(60), "the history to have caught up", || {
            match host.sh("find /var/lib/pvecm-agent/history.db -newermt '10 seconds ago'") {
                Ok(recent) if recent.is_empty() => Ok(()),
                other => Err(format!("{other:?}")),
            }
        })?;
    }
    for host in HOSTS {
        lab.host(host)?.run(&["touch", "/run/rest"])?;
    }
    let before = statuses(lab)?;
    let written = lab.etcd()?.watch_writes(IDLE_PERIOD)?;
    // The API server also renews a Lease of its own.
    let leases = ["/registry/leases/", "/registry/peerserverleases/"];
    let others: Vec<_> =
        written.iter().filter(|key| !leases.iter().any(|lease| key.starts_with(lease))).collect();
    println!("writes in 60 s: {}, of which not Leases: {}", written.len(), others.len());
    let after = || statuses(lab).unwrap_or_default();
    ensure!(others.is_empty(), "written while idle: {others:?}\n{before}\n{}", after());
    ensure!(written.len() > HOSTS.len(), "not even the heartbeats were seen: {written:?}");
    for host in HOSTS {
        let files = files_written(lab, host)?;
        ensure!(files.is_empty(), "written on {host}: {files:?}");
    }
    assert_no_alarm(lab)?;
    assert_a_write_would_be_seen(lab)
}

/// Returns the status of each host, one per line.
fn statuses(lab: &Lab) -> Result<String> {
    let status = |host: &str| Ok(format!("{}\n", get(lab, &["pvehost", host])?["status"]));
    HOSTS.into_iter().map(status).collect()
}

fn files_written(lab: &Lab, host: &str) -> Result<Vec<String>> {
    Ok(lab.host(host)?.sh(WRITTEN)?.lines().map(str::to_owned).collect())
}

fn assert_a_write_would_be_seen(lab: &Lab) -> Result<()> {
    for path in ["/var/lib/pvecm-agent/seen", "/etc/pve/seen"] {
        lab.host("n1")?.sh(&format!("echo seen > {path}"))?;
        let files = files_written(lab, "n1")?;
        ensure!(files.iter().any(|file| file == path), "{path} is not in {files:?}");
    }
    Ok(())
}
