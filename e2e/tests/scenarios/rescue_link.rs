//! A second link brings back a cluster whose only link is down or lossy. Only a daemon that is stuck
//! is restarted, and afterwards every node survives a restart of corosync.

use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};
use pvecm_e2e::lab::Lab;
use pvecm_e2e::network::Network;
use pvecm_e2e::wait::wait_until;
use serde_json::{Value, json};

use crate::bad_edits::{approve, restart_each};
use crate::networks::everywhere;
use crate::support::{
    CLUSTER, HOSTS, apply, changes, cmap, current_conf, formed, get, knet, lab, now_ms, record,
    two_links, wait_ready, wait_reason, with_links,
};

/// From the approval until every host can write.
const WRITABLE_WITHIN: Duration = Duration::from_secs(60);
const SOON: Duration = Duration::from_secs(90);
/// From the first lost packet until the status says so.
const REPORTED_WITHIN: Duration = Duration::from_secs(30);
/// Matches knet's pings, which are smaller than the token.
const PINGS: &str = "-m length --length :130";
/// Matches the packets of a large write but not the token, even at the smallest MTU. knet falls back
/// to that whenever a link returns.
const LARGE: &str = "-m length --length 450:";
const LARGE_WRITE: &str = "head -c 20000 /dev/urandom >/etc/pve/large";
/// Makes corosync form a new membership, as it does after a lost token.
const NEW_MEMBERSHIP: &str = "corosync-cmapctl -s runtime.force_gather str yes";
/// Takes the lab's high priority from the running corosync. One that cannot finish a membership uses
/// a whole core, and three of them would starve the API servers of all labs on the machine.
const LOWER_PRIORITY: &str = "pid=$(systemctl show --property=MainPID --value corosync)
renice --priority 0 --pid $(ls /proc/$pid/task)
[ ! -e /proc/$pid/autogroup ] || echo 0 >/proc/$pid/autogroup";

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
    rescue(&lab, Fault::Cut, &IPV4)
}

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn the_only_link_is_cut_for_one_host() -> Result<()> {
    let lab = formed("rescueone")?;
    lab.host("n3")?.cut(Network::Net0)?;
    wait_reason(&lab, "Ready", "NotQuorate")?;
    apply(&lab, &two_links())?;
    rescue(&lab, Fault::Cut, &IPV4)
}

/// A frozen process stands in for a pmxcfs that does not finish its synchronisation.
#[test]
#[ignore = "runs with cargo xtask test --all"]
fn only_a_pmxcfs_that_hangs_is_restarted() -> Result<()> {
    let lab = formed("rescuehung")?;
    HOSTS.iter().try_for_each(|host| lab.host(host)?.cut(Network::Net0))?;
    everywhere_soon(&lab, SOON, "quorum to be lost", "! corosync-quorumtool -s")?;
    wait_reason(&lab, "Ready", "NotQuorate")?;
    apply(&lab, &two_links())?;
    wait_reason(&lab, "Ready", "WaitingForApproval")?;
    let before = processes(&lab, "pve-cluster")?;
    lab.host("n3")?.sh("systemctl kill --signal=SIGSTOP pve-cluster")?;
    rescue(&lab, Fault::Cut, &IPV4)?;
    let after = processes(&lab, "pve-cluster")?;
    ensure!(after[..2] == before[..2] && after[2] != before[2], "{before:?}, then {after:?}");
    Ok(())
}

/// The edit comes up to 20 s after the loss, so it may start an ordinary change. The variable
/// `PVECM_EDIT_AFTER_SECS` repeats a run.
#[test]
fn the_only_link_loses_8_percent_of_its_packets() -> Result<()> {
    let chosen =
        std::env::var("PVECM_EDIT_AFTER_SECS").ok().map(|secs| secs.parse()).transpose()?;
    let edit_after = Duration::from_secs(chosen.unwrap_or(now_ms() % 21));
    rescue(&lossy("rescueloss", &IPV4, "", edit_after)?, Fault::Lossy, &IPV4)
}

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn a_stalled_ring_loads_the_link_over_ipv4() -> Result<()> {
    rescue_stalled_ring(&lossy("rescuestall4", &IPV4, PINGS, Duration::ZERO)?, &IPV4, LARGE_WRITE)
}

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn a_stalled_ring_loads_the_link_over_ipv6() -> Result<()> {
    rescue_stalled_ring(&lossy("rescuestall6", &IPV6, PINGS, Duration::ZERO)?, &IPV6, LARGE_WRITE)
}

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn a_ring_that_stalls_between_two_memberships_loads_the_link() -> Result<()> {
    rescue_stalled_ring(&lossy("rescuesync", &IPV4, PINGS, Duration::ZERO)?, &IPV4, NEW_MEMBERSHIP)
}

/// Random loss stalls a ring only sometimes. Here the token passes, but the large messages that
/// n1 sends for the command `cause` never do.
fn rescue_stalled_ring(lab: &Lab, family: &Family, cause: &str) -> Result<()> {
    wait_until(SOON, "the rescue to be planned", || {
        let change = changes(lab).map_err(|error| format!("{error:#}"))?.pop().unwrap_or_default();
        let risk = &change["spec"]["plan"]["risk"];
        if risk == "Recovery" { Ok(()) } else { Err(risk.to_string()) }
    })?;
    let iptables = family.iptables;
    let is_complete = "timeout 2 corosync-quorumtool -s | grep -q 'Total votes: *3'";
    everywhere_soon(lab, SOON, "the ring to have all nodes", is_complete)?;
    everywhere(lab, LOWER_PRIORITY)?;
    everywhere(lab, &format!("{iptables} -A INPUT -i net0 {LARGE} -j DROP"))?;
    let since = lab.host("n1")?.sh("date +%s.%6N")?;
    lab.host("n1")?.sh(&format!("systemd-run --quiet sh -c '{cause}'"))?;
    let retransmits = format!("journalctl -u corosync -S @{} -g 'Retransmit List'", since.trim());
    wait_until(SOON, "the ring to stall", || {
        lab.host("n1").and_then(|n1| n1.sh(&retransmits)).map_err(|error| format!("{error:#}"))
    })?;
    rescue(lab, Fault::Lossy, family)?;
    // The ring may still deliver the messages of n1, which has caused the stall.
    let restarted = |host: &&str| {
        let script = "journalctl -u pvecm-agent -g 'restarted corosync, because its ring'";
        lab.host(host).and_then(|host| host.sh(script)).is_ok()
    };
    ensure!(HOSTS.iter().any(restarted), "no agent restarted its stalled corosync");
    Ok(())
}

/// The networks of link 0 and link 1.
struct Family {
    networks: [&'static str; 2],
    iptables: &'static str,
}

const IPV4: Family = Family { networks: ["10.50.0.0/24", "10.51.0.0/24"], iptables: "iptables" };
const IPV6: Family = Family { networks: ["fd50::/64", "fd51::/64"], iptables: "ip6tables" };

/// Returns a cluster whose only link loses 8% of the matching packets and is reported as lossy, and
/// whose spec has got a second one `edit_after` the loss began.
fn lossy(name: &str, family: &Family, packets: &str, edit_after: Duration) -> Result<Lab> {
    let lab = lab(name)?;
    everywhere(&lab, "for n in 0 1; do ip address add fd5$n::$i/64 dev net$n nodad; done")?;
    let [old, new] = [0, 1].map(|it| json!({"number": it, "network": family.networks[it]}));
    apply(&lab, &with_links(&json!([old])))?;
    wait_ready(&lab, SOON)?;
    let loss = "-m statistic --mode random --probability 0.08 -j DROP";
    let began = Instant::now();
    everywhere(&lab, &format!("{} -A INPUT -i net0 {packets} {loss}", family.iptables))?;
    let mut is_edited = false;
    let mut reported = None;
    wait_until(3 * SOON, "the edit, and link 0 to be reported as lossy", || {
        if !is_edited && began.elapsed() >= edit_after {
            apply(&lab, &with_links(&json!([old, new]))).map_err(|error| format!("{error:#}"))?;
            is_edited = true;
        }
        let cluster = get(&lab, &["pvecluster", CLUSTER]).map_err(|error| format!("{error:#}"))?;
        let faults = cluster["status"]["links"].to_string();
        reported = reported.or_else(|| faults.contains("Lossy").then(|| began.elapsed()));
        reported.filter(|_| is_edited).ok_or(faults)
    })
    .and_then(|reported| {
        println!("edited after {edit_after:?}, reported as lossy after {reported:.1?}");
        ensure!(reported <= REPORTED_WITHIN, "the loss was reported too late");
        Ok(())
    })?;
    Ok(lab)
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Fault {
    Cut,
    Lossy,
}

/// Approves the rescue and checks its result. A failure prints what corosync and the agents logged.
fn rescue(lab: &Lab, fault: Fault, family: &Family) -> Result<()> {
    let since = now_ms() / 1000 - 10;
    let journal = format!("journalctl -u corosync -u pvecm-agent -o short-precise -S @{since}");
    approve_and_check(lab, fault, family).inspect_err(|_| {
        for host in HOSTS {
            let log = lab.host(host).and_then(|host| host.sh(&journal));
            println!("{}", log.unwrap_or_else(|error| format!("{host}: {error:#}")));
        }
    })
}

fn approve_and_check(lab: &Lab, fault: Fault, family: &Family) -> Result<()> {
    let daemons = processes(lab, "corosync")?;
    approve(lab)?;
    let approved = Instant::now();
    let approved_ms = now_ms();
    let writable = "grep -q ring1_addr /etc/pve/corosync.conf && timeout 2 touch /etc/pve/rescued";
    everywhere_soon(lab, WRITABLE_WITHIN, "/etc/pve to have link 1 and be writable", writable)
        .with_context(|| {
            let statuses = changes(lab).unwrap_or_default().into_iter();
            format!("the changes: {}", statuses.map(|it| it["status"].clone()).collect::<Value>())
        })?;
    println!("{fault:?}: writable {:.1} s after the approval", approved.elapsed().as_secs_f64());
    // A blocked /etc/pve holds up the last attempt beyond the deadline.
    ensure!(approved.elapsed() <= WRITABLE_WITHIN, "/etc/pve became writable too late");
    for host in HOSTS {
        let remedies = "journalctl -u pvecm-agent -o cat -q -g restarted || true";
        println!("{host}: {}", lab.host(host)?.sh(remedies)?.trim());
    }
    let change = wait_until(SOON, "the rescue to succeed", || {
        let change = changes(lab).map_err(|error| format!("{error:#}"))?.pop().unwrap_or_default();
        let has_succeeded = change["status"]["outcome"] == "Succeeded";
        if has_succeeded { Ok(change) } else { Err(change["status"].to_string()) }
    })?;
    ensure!(change["spec"]["plan"]["risk"] == "Recovery", "the last change is no rescue: {change}");
    for earlier in changes(lab)? {
        println!("{}: {}", earlier["metadata"]["name"], earlier["status"]["message"]);
    }
    // A lossy ring can exclude a node or stall until the rescue has ended.
    let stable_ms = if fault == Fault::Lossy { now_ms() } else { approved_ms };
    current_conf(lab)?;

    wait_until(SOON, "link 0 to carry no traffic", || {
        writes_avoid_link_0(lab).map_err(|error| format!("{error:#}"))
    })?;

    // The cluster is not `Ready` while a link is down.
    apply(lab, &with_links(&json!([{"number": 1, "network": family.networks[1]}])))?;
    let is_removed = "keys=$(corosync-cmapctl) && ! echo \"$keys\" | grep -q ring0_addr";
    everywhere_soon(lab, SOON, "link 0 to be removed", is_removed)?;
    // The faulty network also has the management addresses, so the trials need it back.
    match fault {
        Fault::Cut => HOSTS.iter().try_for_each(|host| lab.host(host)?.heal(Network::Net0))?,
        Fault::Lossy => {
            everywhere(lab, &format!("{} -I INPUT -i net0 -j ACCEPT", family.iptables))?;
        }
    }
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
    let is_untouched = processes(lab, "corosync")? == daemons;
    ensure!(is_untouched || fault == Fault::Lossy, "the rescue restarted a corosync that worked");
    restart_each(lab)
}

fn writes_avoid_link_0(lab: &Lab) -> Result<()> {
    let before = knet(lab, "n1", 0, "tx_data_packets")?;
    lab.host("n1")?.sh("for i in 1 2 3 4 5; do echo $i > /etc/pve/traffic; done")?;
    let after = knet(lab, "n1", 0, "tx_data_packets")?;
    ensure!(after == before, "n1 had sent {before:?} packets on link 0, and then {after:?}");
    Ok(())
}

fn processes(lab: &Lab, unit: &str) -> Result<Vec<String>> {
    let of_host =
        |host: &&str| lab.host(host)?.run(&["systemctl", "show", "--property=MainPID", unit]);
    HOSTS.iter().map(of_host).collect()
}

/// Waits until a script succeeds on every host.
fn everywhere_soon(lab: &Lab, deadline: Duration, what: &str, script: &str) -> Result<()> {
    wait_until(deadline, what, || everywhere(lab, script).map_err(|error| format!("{error:#}")))
}
