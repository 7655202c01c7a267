//! The history of /etc/pve: mistakes are undone, and a merge of databases loses no guest. These scenarios
//! also run with the real pmxcfs, through `PVECM_PMXCFS`.

pub mod merges;

use std::time::Duration;

use anyhow::{Result, ensure};
use pvecm_e2e::hosts::Layout;
use pvecm_e2e::network::Network::Net0;
use pvecm_e2e::{Lab, Options, wait_until};
use serde_json::{Value, json};

use crate::approval::plugin;
use crate::support::{
    CLUSTER, WRITES, apply, assert_no_lost_write, cluster_of, faults, journals, kubectl, wait_for,
    wait_ready,
};

const REPORTED_WITHIN: Duration = Duration::from_secs(30);
/// Every guest's configuration has this text, which must not leave the hosts.
const SECRET: &str = "s3cret-of-guest";
/// A stand-in for a mail server.
const SENDMAIL: &str = "#!/bin/sh\ncat >> /root/mail\n";

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn a_lost_guest_and_a_deleted_directory_come_back() -> Result<()> {
    let lab = cluster(Options::scenario("history"))?;
    lab.on_every_host(|host| host.write_file("/usr/sbin/sendmail", SENDMAIL.as_bytes(), 0o755))?;
    lab.host("n3")?.cut(Net0)?;
    merges::diverge_with_forced_quorum(&lab)?;
    lab.host("n3")?.heal(Net0)?;
    wait_reported(&lab, "GuestChangesLost", "guest 100")?;
    no_content_has_left_the_hosts(&lab)?;
    repair(&lab, &[("n1", 100), ("n3", 300)])?;

    let n1 = lab.host("n1")?;
    let n2 = lab.host("n2")?;
    n1.sh("cd /etc/pve; mkdir -p nodes/old/lxc nodes/old/qemu-server; echo 'dir: local' > storage.cfg
           for id in $(seq 500 549); do echo \"memory: $id\" > nodes/old/qemu-server/$id.conf; done")?;
    let digest =
        "cd /etc/pve; { find nodes/old | sort; cat nodes/old/*/* storage.cfg; } | sha256sum";
    let before = n1.sh(digest)?;
    n2.sh("pvecm-agent files log 549")?;
    n1.sh("rm -r /etc/pve/nodes/old; echo 'dir: wrong' > /etc/pve/storage.cfg")?;
    n2.sh("pvecm-agent files restore /etc/pve/nodes/old --yes")?;
    println!(
        "{}",
        n2.sh("pvecm-agent files restore /etc/pve/storage.cfg --yes; pvecm-agent files log 100")?
    );
    ensure!(n1.sh(digest)? == before, "the restored files differ");
    n2.sh("systemctl stop pve-cluster; pvecm-agent files show 549 | grep 'memory: 549'; systemctl start pve-cluster")?;
    wait_for(&lab, "n2", WRITES)
}

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn guests_that_were_deleted_or_migrated_during_an_absence_stay_so() -> Result<()> {
    let lab = cluster(Options::scenario("history-away"))?;
    let n1 = lab.host("n1")?;
    let n2 = lab.host("n2")?;
    let n3 = lab.host("n3")?;
    // n3 misses the creation of the guests, and n1 their deletion and migration.
    n3.power_off()?;
    [100, 101].into_iter().try_for_each(|id| create_guest(&lab, "n1", id))?;
    n1.power_off()?;
    n3.boot()?;
    wait_for(&lab, "n2", WRITES)?;
    n2.sh(
        "cd /etc/pve/nodes; rm n1/qemu-server/100.conf; mv n1/qemu-server/101.conf n2/qemu-server/",
    )?;
    write_status(&lab, "n3", 20)?;
    n1.boot()?;
    wait_for(&lab, "n1", "pvecm-agent files log 100 | grep deleted")?;
    // The agents have exchanged their announcements by the time that a later write has reached the history.
    wait_ready(&lab, Duration::from_secs(90))?;
    create_guest(&lab, "n1", 102)?;
    expect(&lab, &["repair", CLUSTER, "--yes"], "Healthy")?;
    n1.sh("test ! -e /etc/pve/local/qemu-server/100.conf; test -e /etc/pve/nodes/n2/qemu-server/101.conf")?;
    assert_no_lost_write(&lab)
}

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn a_full_disk_or_the_spec_stops_the_history_and_nothing_else() -> Result<()> {
    let lab = cluster(Options::scenario("history-full"))?;
    let n2 = lab.host("n2")?;
    n2.sh("cd /var/lib; systemctl stop pvecm-agent; cp -a pvecm-agent state
           mount -t tmpfs -o size=8m,mode=700 disk pvecm-agent; cp -a state/. pvecm-agent
           systemctl start pvecm-agent; cat /dev/zero > pvecm-agent/filler || true")?;
    create_guest(&lab, "n1", 100)?;
    wait_reported(&lab, "HistoryStopped", "on n2 has stopped")?;
    ensure!(faults(&lab, "problems")?.len() == 1, "the full disk has caused another problem");
    wait_ready(&lab, REPORTED_WITHIN)?;
    n2.sh(&format!(
        "{WRITES}; pvecm-agent files log corosync.conf; rm /var/lib/pvecm-agent/filler"
    ))?;
    wait_until(REPORTED_WITHIN, "the problem to end", || match faults(&lab, "problems") {
        Ok(problems) if problems.is_empty() => Ok(()),
        other => Err(format!("{other:?}")),
    })?;

    let patch = r#"{"spec":{"fileHistory":{"enabled":false}}}"#;
    kubectl(&lab, &["patch", "pvecluster", CLUSTER, "--type=merge", "-p", patch])?;
    wait_for(&lab, "n2", "pvecm-agent files status 2>&1 | grep 'enabled` is false'")?;
    n2.sh("touch /etc/pve/unseen; ! pvecm-agent files log unseen; pvecm-agent files show 100")
        .map(drop)
}

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn the_history_outlasts_a_backup_with_sqlite3_and_repair_restarts_pmxcfs() -> Result<()> {
    // The stand-in holds SQLite's locks, so the last line does what SQLite does beside the real pmxcfs.
    const BACKUP: &str = r#"cd /var/lib/pve-cluster
        python3 -c 'import sqlite3; sqlite3.connect("config.db").execute("PRAGMA wal_checkpoint")'
        rm -f config.db-wal config.db-shm"#;
    let lab = cluster(Options::scenario("history-log"))?;
    let n2 = lab.host("n2")?;
    // Right after the members have changed, a merge may still come, and the history would stop.
    wait_for(&lab, "n2", "test $(ps -o etimes= -C corosync) -ge 30")?;
    create_guest(&lab, "n2", 100)?;
    n2.sh(BACKUP)?;
    wait_reported(&lab, "DatabaseLogDeleted", "on n2 was deleted")?;
    lab.host("n1")?.sh("echo 'memory: 101' > /etc/pve/local/qemu-server/101.conf")?;
    // SQLite makes a checkpoint after 1,000 pages, and each of these has at least two transactions.
    write_status(&lab, "n1", 500)?;
    wait_for(&lab, "n2", "grep -aq 'memory: 101' /var/lib/pve-cluster/config.db")?;
    n2.sh("! journalctl -u pvecm-agent | grep 'history of /etc/pve has stopped'")?;
    wait_for(&lab, "n2", "grep -aq 'memory: 101' /var/lib/pvecm-agent/history.db")?;
    expect(&lab, &["repair", CLUSTER, "--yes"], "three-nodes: Healthy")?;
    n2.sh("test -e /var/lib/pve-cluster/config.db-wal; pvecm-agent files status")?;
    assert_no_lost_write(&lab)
}

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn a_power_cut_leaves_the_history_readable() -> Result<()> {
    let own_kernel = vec![("n1".to_owned(), Layout::Bond)];
    let lab = cluster(Options { hosts: 1, own_kernel, ..Options::scenario("history-cut") })?;
    let n1 = lab.host("n1")?;
    n1.sync()?;
    for id in [100, 101] {
        create_guest(&lab, "n1", id)?;
        n1.sh("systemd-run sh -c 'for n in $(seq 9999); do seq $n 9999 > /etc/pve/busy; done'")?;
        let writing = "for n in $(seq 6000); do test -e /var/lib/pvecm-agent/history.db-journal && exit; sleep 0.01; done; false";
        n1.sh(writing)?;
        n1.crash()?;
        n1.boot()?;
        ensure!(n1.sh(&format!("pvecm-agent files show {id}"))? == configuration(id));
        wait_for(&lab, "n1", "pvecm-agent files status")?;
    }
    Ok(())
}

fn spec(lab: &Lab) -> Value {
    let mut cluster = cluster_of(lab, &json!([{"number": 0, "network": "10.50.0.0/24"}]));
    cluster["spec"]["notifications"] = json!({"enabled": true, "delaySeconds": 10});
    cluster["spec"]["repairs"] = json!({"enabled": true});
    cluster
}

/// A cluster of all hosts.
fn cluster(options: Options) -> Result<Lab> {
    let lab = Lab::up(options, &mut |_| ())?;
    // Its stand-in cannot report to the real pmxcfs, and would count as stuck.
    lab.on_every_host(|host| host.sh("systemctl disable --now pvestatd").map(drop))?;
    apply(&lab, &spec(&lab))?;
    wait_ready(&lab, Duration::from_secs(240))?;
    Ok(lab)
}

fn configuration(id: u32) -> String {
    format!("#{SECRET}\nmemory: {id}\n")
}

/// Creates a guest as Proxmox VE does, and waits until the agent has recorded it.
fn create_guest(lab: &Lab, name: &str, id: u32) -> Result<()> {
    wait_for(lab, name, WRITES)?;
    let path = format!("/etc/pve/local/qemu-server/{id}.conf");
    let text = configuration(id);
    lab.host(name)?.sh(&format!("printf '{text}' > {path}.tmp.1; mv {path}.tmp.1 {path}"))?;
    // The commands would record it themselves.
    wait_for(lab, name, &format!("grep -aq 'memory: {id}' /var/lib/pvecm-agent/history.db"))
}

/// Rewrites the status file of the LRM, as that does every five seconds.
fn write_status(lab: &Lab, name: &str, times: u32) -> Result<()> {
    wait_for(lab, name, WRITES)?;
    let rewrite = "echo {} > lrm_status.tmp.1; mv lrm_status.tmp.1 lrm_status";
    lab.host(name)?
        .sh(&format!("cd /etc/pve/local; for n in $(seq {times}); do {rewrite}; done"))
        .map(drop)
}

fn wait_reported(lab: &Lab, code: &str, text: &str) -> Result<()> {
    let began = std::time::Instant::now();
    let problem = wait_until(REPORTED_WITHIN, code, || {
        let problems = faults(lab, "problems").map_err(|error| format!("{error:#}"))?;
        let found = problems.iter().find(|it| it["code"] == code && it.to_string().contains(text));
        found.cloned().ok_or_else(|| format!("{}\n{}", json!(problems), journals(lab, 10)))
    })?;
    println!("after {:.0?}: {problem:#}", began.elapsed());
    Ok(())
}

/// Runs the plugin, and returns its output if that has a text.
fn expect(lab: &Lab, arguments: &[&str], text: &str) -> Result<String> {
    let output = plugin(lab, &lab.control_plane()?.kubeconfig(), arguments)?;
    let printed =
        format!("$ kubectl pvecm {}\n{}{}", arguments.join(" "), output.stdout, output.stderr);
    ensure!(printed.contains(text), "`{text}` is missing in:\n{printed}");
    println!("{printed}");
    Ok(printed)
}

/// Repairs the cluster. Afterwards every node has these guests, each in the directory of its host.
fn repair(lab: &Lab, guests: &[(&str, u32)]) -> Result<String> {
    let printed = expect(lab, &["repair", CLUSTER, "--yes"], "three-nodes: Healthy")?;
    for host in lab.hosts() {
        for (owner, id) in guests {
            let text = host.sh(&format!("cat /etc/pve/nodes/{owner}/qemu-server/{id}.conf"))?;
            ensure!(text == configuration(*id), "guest {id} differs on {}", host.name());
        }
    }
    Ok(printed)
}

fn no_content_has_left_the_hosts(lab: &Lab) -> Result<()> {
    expect(lab, &["status", CLUSTER], "guest 100")?;
    wait_for(lab, "n1", "grep 'guest 100 were lost' /root/mail")?;
    let directory = tempfile::tempdir()?;
    let report = directory.path().join("report.tar.gz").display().to_string();
    expect(lab, &["report", CLUSTER, "--output", &report], "")?;
    let places = [
        (
            "an API object",
            kubectl(lab, &["get", "pveclusters,pvehosts,pvechanges,events", "-o", "json"])?,
        ),
        ("a notification", lab.host("n1")?.sh("cat /root/mail")?),
        ("a journal", journals(lab, 10_000)),
        (
            "the report",
            pvecm_e2e::command::run(std::process::Command::new("tar").args(["xzOf", &report]))?,
        ),
    ];
    for (place, text) in places {
        ensure!(
            text.contains("guest 100") && !text.contains(SECRET),
            "{place} lacks the problem, or has content"
        );
    }
    Ok(())
}
