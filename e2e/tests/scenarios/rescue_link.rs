//! A second link brings back a cluster whose only link is down or lossy. No host that can write
//! loses quorum, and afterwards every node survives a restart of corosync.

use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};
use pvecm_e2e::lab::Lab;
use pvecm_e2e::network::Network;
use pvecm_e2e::wait::wait_until;
use serde_json::json;

use crate::bad_edits::{approve, restart_each};
use crate::networks::everywhere;
use crate::support::{
    CLUSTER, HOSTS, apply, changes, cmap, current_conf, formed, get, knet, now_ms, record,
    two_links, wait_ready, wait_reason, with_links,
};

/// From the approval until every host can write.
const WRITABLE_WITHIN: Duration = Duration::from_secs(60);
/// How long a host must have been unable to write before its agent restarts corosync.
const BLOCKED_SECS: f64 = 9.0;
/// Writes to /etc/pve every second for five minutes, and logs each success.
const WRITER: &str = "systemd-run --quiet --unit=writer sh -c \
    'for i in $(seq 300); do date >/etc/pve/writer-$(hostname) && echo written; sleep 1; done'";
const SOON: Duration = Duration::from_secs(90);

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn the_only_link_is_cut() -> Result<()> {
    let lab = formed("rescuecut")?;
    HOSTS.iter().try_for_each(|host| lab.host(host)?.cut(Network::Net0))?;
    everywhere_soon(&lab, SOON, "quorum to be lost", "! corosync-quorumtool -s")?;
    wait_reason(&lab, "Ready", "NotQuorate")?;

    // The paths pass the check, but corosync cannot use them.
    HOSTS.iter().try_for_each(|host| lab.host(host)?.block_udp(Network::Net1))?;
    apply(&lab, &two_links())?;
    approve(&lab)?;
    let message = wait_until(2 * SOON, "the rollback", || {
        let changes = changes(&lab).map_err(|error| format!("{error:#}"))?;
        let rolled_back = changes.iter().find(|it| it["status"]["outcome"] == "RolledBack");
        rolled_back.map(|it| it["status"]["message"].to_string()).ok_or("none".to_owned())
    })?;
    println!("{message}");
    ensure!(message.contains("UDP port 5406"), "the message does not name the port");
    for host in HOSTS {
        let address = cmap(&lab, host, "nodelist.node.0.ring1_addr")?;
        ensure!(address.is_empty(), "{host} still runs link 1");
        lab.host(host)?.heal(Network::Net1)?;
    }
    ensure!(rescue(&lab, Fault::Cut)?.is_empty(), "an agent restarted corosync");
    Ok(())
}

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn the_only_link_is_cut_for_one_host() -> Result<()> {
    let lab = formed("rescueone")?;
    lab.host("n3")?.cut(Network::Net0)?;
    wait_reason(&lab, "Ready", "NotQuorate")?;
    apply(&lab, &two_links())?;
    ensure!(rescue(&lab, Fault::Cut)?.is_empty(), "an agent restarted corosync");
    Ok(())
}

/// A frozen process stands in for a corosync whose ring does not finish its synchronisation.
#[test]
#[ignore = "runs with cargo xtask test --all"]
fn only_a_corosync_that_does_not_answer_is_restarted() -> Result<()> {
    let lab = formed("rescuehung")?;
    HOSTS.iter().try_for_each(|host| lab.host(host)?.cut(Network::Net0))?;
    everywhere_soon(&lab, SOON, "quorum to be lost", "! corosync-quorumtool -s")?;
    wait_reason(&lab, "Ready", "NotQuorate")?;
    lab.host("n3")?.sh("systemctl kill --signal=SIGSTOP corosync")?;
    wait_until(SOON, "the agent of n3 to be blocked", || {
        let found =
            lab.host("n3").and_then(|n3| n3.sh("journalctl -u pvecm-agent -g 'is blocked'"));
        found.map_err(|error| format!("{error:#}"))
    })?;
    apply(&lab, &two_links())?;
    let restarted = rescue(&lab, Fault::Cut)?;
    ensure!(restarted == ["n3"], "the agents restarted corosync on {restarted:?}");
    Ok(())
}

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn the_only_link_loses_8_percent_of_its_packets() -> Result<()> {
    let lab = formed("rescueloss")?;
    everywhere(
        &lab,
        "iptables -A INPUT -i net0 -m statistic --mode random --probability 0.08 -j DROP",
    )?;
    wait_until(3 * SOON, "link 0 to be reported as lossy", || {
        let cluster = get(&lab, &["pvecluster", CLUSTER]).map_err(|error| format!("{error:#}"))?;
        let faults = cluster["status"]["links"].to_string();
        if faults.contains("Lossy") { Ok(()) } else { Err(faults) }
    })?;
    apply(&lab, &two_links())?;
    rescue(&lab, Fault::Lossy).map(drop)
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Fault {
    Cut,
    Lossy,
}

/// Approves the rescue and checks its result. Returns the hosts on which it restarted corosync.
fn rescue(lab: &Lab, fault: Fault) -> Result<Vec<&'static str>> {
    everywhere(lab, WRITER)?;
    approve(lab)?;
    let (approved, approved_ms) = (Instant::now(), now_ms());
    let writable = "grep -q ring1_addr /etc/pve/corosync.conf && timeout 2 touch /etc/pve/rescued";
    everywhere_soon(lab, WRITABLE_WITHIN, "/etc/pve to have link 1 and be writable", writable)?;
    println!("{fault:?}: writable {:.1} s after the approval", approved.elapsed().as_secs_f64());
    // A lossy ring loses members by itself for as long as it carries the traffic.
    let stable_ms = if fault == Fault::Lossy { now_ms() } else { approved_ms };
    let change = wait_until(SOON, "the rescue to succeed", || {
        let change = changes(lab).map_err(|error| format!("{error:#}"))?.pop().unwrap_or_default();
        let has_succeeded = change["status"]["outcome"] == "Succeeded";
        if has_succeeded { Ok(change) } else { Err(change["status"].to_string()) }
    })?;
    ensure!(change["spec"]["plan"]["risk"] == "Recovery", "the last change is no rescue: {change}");
    current_conf(lab)?;

    let before = knet(lab, "n1", 0, "tx_data_packets")?;
    lab.host("n1")?.sh("for i in 1 2 3 4 5; do echo $i > /etc/pve/traffic; done")?;
    ensure!(knet(lab, "n1", 0, "tx_data_packets")? == before, "link 0 still carries traffic");

    // The cluster is not `Ready` while a link is down.
    apply(lab, &with_links(&json!([{"number": 1, "network": "10.51.0.0/24"}])))?;
    wait_ready(lab, SOON)?;

    for host in HOSTS {
        let record = record(lab, host)?;
        let quorate = record.first_quorate_after(stable_ms).context("no quorum was recorded")?;
        let lost = record.quorum_gaps(quorate, now_ms());
        ensure!(lost.is_empty(), "{host} lost quorum: {lost:?}");
        let gaps = record.quorum_gaps(approved_ms, now_ms());
        let gaps = gaps.iter().map(|gap| (gap.from_ms - approved_ms)..(gap.to_ms - approved_ms));
        println!("{fault:?}: {host} had no quorum at {:?} ms", gaps.collect::<Vec<_>>());
    }
    let restarted = restarted_by_agent(lab)?;
    println!("{fault:?}: the agents restarted corosync on {restarted:?}");
    restart_each(lab)?;
    Ok(restarted)
}

/// Returns the hosts whose agent has killed corosync. Fails if one of them could still write.
fn restarted_by_agent(lab: &Lab) -> Result<Vec<&'static str>> {
    let mut restarted = Vec::new();
    for host in HOSTS {
        let times = |unit: &str, pattern: &str| -> Result<Vec<f64>> {
            let journal = lab.host(host)?.sh(&format!("journalctl -u {unit} -o short-unix"))?;
            let lines = journal.lines().filter(|line| line.contains(pattern));
            lines.map(|line| Ok(line.split(' ').next().unwrap_or_default().parse()?)).collect()
        };
        let (kills, writes) = (times("corosync", "status=9/KILL")?, times("writer", ": written")?);
        ensure!(!writes.is_empty(), "the writer on {host} has logged nothing");
        for kill in &kills {
            let is_recent = |write: &&f64| (kill - BLOCKED_SECS..*kill).contains(write);
            let write = writes.iter().find(is_recent);
            ensure!(
                write.is_none(),
                "{host} wrote at {write:?}, and corosync was killed at {kill}"
            );
        }
        restarted.extend(kills.first().map(|_| host));
    }
    Ok(restarted)
}

/// Waits until a script succeeds on every host.
fn everywhere_soon(lab: &Lab, deadline: Duration, what: &str, script: &str) -> Result<()> {
    wait_until(deadline, what, || everywhere(lab, script).map_err(|error| format!("{error:#}")))
}
