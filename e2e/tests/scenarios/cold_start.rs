//! After all hosts were off, the cluster returns unchanged in any boot order.

use std::time::Duration;

use anyhow::{Context, Result, ensure};
use pvecm_e2e::lab::Lab;
use pvecm_e2e::wait::wait_until;
use serde_json::json;

use crate::support::{
    HOSTS, apply, changes, condition, current_conf, formed, now_ms, record, wait_ready, with_links,
};

const LONG: Duration = Duration::from_secs(90);

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn changes_wait_for_the_last_host_after_a_power_cut() -> Result<()> {
    let lab = formed("cold")?;
    let file = current_conf(&lab)?;
    let known = changes(&lab)?.len();
    HOSTS.iter().try_for_each(|name| lab.host(name)?.crash())?;
    wait_condition(&lab, "HostsConnected", "False", "no heartbeat from n1, n2, n3")?;
    let prefers = json!([{"number": 0, "network": "10.50.0.0/24", "priority": 20}]);
    apply(&lab, &with_links(&prefers))?;

    let first = now_ms();
    lab.host("n3")?.boot()?;
    wait_condition(&lab, "HostsConnected", "False", "no heartbeat from n1, n2")?;
    wait_condition(&lab, "Quorate", "False", "no host with a current report is quorate")?;
    let second = now_ms();
    lab.host("n1")?.boot()?;
    wait_condition(&lab, "Quorate", "True", "")?;
    wait_condition(&lab, "HostsConnected", "False", "no heartbeat from n2")?;
    wait_condition(&lab, "Ready", "False", "the agent on n2 is not connected")?;
    let quorate = record(&lab, "n3")?.first_quorate_after(first).context("n3 has no quorum")?;
    ensure!(
        quorate >= second,
        "n3 was quorate {} ms before a second host booted",
        second - quorate
    );
    for host in ["n3", "n1"] {
        let now = lab.host(host)?.run(&["cat", "/etc/pve/corosync.conf"])?;
        ensure!(now == file, "changed on {host} with n2 off:\n{now}");
    }
    ensure!(changes(&lab)?.len() == known, "a change was made with n2 off");

    lab.host("n2")?.boot()?;
    let took = wait_ready(&lab, LONG)?;
    println!("ready {:.1} s after the last host had booted", took.as_secs_f64());
    ensure!(
        current_conf(&lab)?.contains("knet_link_priority: 20"),
        "the spec edit was not applied"
    );
    Ok(())
}

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn the_cluster_returns_in_any_boot_order_without_the_api_server() -> Result<()> {
    let lab = formed("coldorder")?;
    let file = current_conf(&lab)?;
    let known = changes(&lab)?.len();
    lab.operator()?.kill()?;
    lab.control_plane()?.stop_api_server()?;
    for order in [["n1", "n2", "n3"], ["n2", "n3", "n1"], ["n3", "n1", "n2"]] {
        for host in order {
            lab.host(host)?.power_off()?;
        }
        let began = now_ms();
        for (host, up) in order.iter().zip(1..) {
            lab.host(host)?.boot()?;
            if up >= 2 {
                all_work(&lab, &order[..up], began)?;
            }
        }
        ensure!(current_conf(&lab)? == file, "corosync.conf differs after {order:?}");
    }
    lab.control_plane()?.start_api_server()?;
    lab.operator()?.start()?;
    wait_ready(&lab, LONG)?;
    ensure!(changes(&lab)?.len() == known, "the cold start caused a change");
    Ok(())
}

/// Waits until exactly these hosts form one quorate membership with a writable /etc/pve.
fn all_work(lab: &Lab, hosts: &[&str], booted: u64) -> Result<()> {
    wait_until(LONG, &format!("{hosts:?} to be one cluster"), || {
        let mut rings = Vec::new();
        for host in hosts {
            let seen = record(lab, host).map_err(|error| format!("{error:#}"))?;
            let now = now_ms();
            let works = seen.quorum_gaps(now - 1, now).is_empty()
                && seen.read_only_gaps(now - 1, now).is_empty();
            let last = seen.membership_changes(booted, now).pop();
            match last.filter(|last| works && last.members.len() == hosts.len()) {
                Some(last) => rings.push(last.ring_id),
                None => return Err(format!("{host} does not work yet")),
            }
        }
        rings.dedup();
        if rings.len() == 1 { Ok(()) } else { Err(format!("rings {rings:?}")) }
    })
}

fn wait_condition(lab: &Lab, kind: &str, status: &str, words: &str) -> Result<()> {
    wait_until(LONG, &format!("{kind} {status}: {words}"), || {
        let seen = condition(lab, kind).map_err(|error| format!("{error:#}"))?;
        if seen.0 == status && seen.2.contains(words) { Ok(()) } else { Err(format!("{seen:?}")) }
    })
}
