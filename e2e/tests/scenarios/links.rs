//! Links are added, prioritised and removed without loss of quorum.

use std::time::Duration;

use anyhow::{Result, ensure};
use pvecm_e2e::lab::Lab;
use pvecm_e2e::wait::wait_until;
use serde_json::json;

use crate::support::{
    HOSTS, apply, apply_sample, assert_no_alarm, assert_undisturbed, current_conf, formed, get,
    knet, now_ms, wait_connected, wait_ready, wait_stalled_with, with_links,
};

const SOON: Duration = Duration::from_secs(30);

#[test]
#[ignore = "CI runs it in shared_cluster"]
fn a_link_is_added_preferred_and_removed_without_a_membership_change() -> Result<()> {
    add_prefer_and_remove(&formed("links")?)
}

pub fn add_prefer_and_remove(lab: &Lab) -> Result<()> {
    let began = now_ms();

    apply_sample(lab, "three-nodes-two-links.yaml")?;
    let took = wait_connected(lab, 1, SOON)?;
    println!("link 1 added: connected on every pair {:.1} s after the apply", took.as_secs_f64());
    wait_ready(lab, SOON)?;
    wait_preferred(lab, 1, 0)?;

    apply(
        lab,
        &with_links(&json!([
            {"number": 0, "network": "10.50.0.0/24", "priority": 30},
            {"number": 1, "network": "10.51.0.0/24", "priority": 20},
        ])),
    )?;
    wait_ready(lab, SOON)?;
    wait_preferred(lab, 0, 1)?;

    apply(lab, &with_links(&json!([{"number": 0, "network": "10.50.0.0/24", "priority": 30}])))?;
    wait_ready(lab, SOON)?;
    let conf = current_conf(lab)?;
    ensure!(!conf.contains("ring1_addr"), "link 1 is still in the file:\n{conf}");
    assert_undisturbed(lab, began)?;
    assert_no_alarm(lab)
}

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn the_last_link_that_works_everywhere_is_not_removed() -> Result<()> {
    let lab = formed("lastlink")?;
    apply_sample(&lab, "three-nodes-two-links.yaml")?;
    wait_connected(&lab, 1, SOON)?;
    wait_ready(&lab, SOON)?;
    let before = current_conf(&lab)?;
    let began = now_ms();

    lab.host("n3")?.cut(pvecm_e2e::network::Network::Net0)?;
    // Wait until the operator knows of the fault. It then refuses the link's removal while
    // planning, before its later safety checks (guards) see a change.
    wait_until(SOON, "the operator to know of a fault of link 0 to n3", || {
        let status = get(&lab, &["pvecluster", "three-nodes"]).map_err(|e| format!("{e:#}"))?;
        let faults = status["status"]["links"].as_array().cloned().unwrap_or_default();
        let is_reported = faults.iter().any(|fault| fault["number"] == 0 && fault["to"] == "n3");
        if is_reported { Ok(()) } else { Err(format!("{faults:?}")) }
    })?;
    apply(&lab, &with_links(&json!([{"number": 0, "network": "10.50.0.0/24", "priority": 10}])))?;
    wait_stalled_with(&lab, "LastLink", &["n3"])?;
    ensure!(current_conf(&lab)? == before, "something was written");
    assert_undisturbed(&lab, began)
}

/// Waits until knet's counters show that all corosync traffic uses the `preferred` link.
fn wait_preferred(lab: &Lab, preferred: u8, other: u8) -> Result<()> {
    for host in HOSTS {
        wait_until(SOON, &format!("{host} to prefer link {preferred}"), || {
            let seen = sent_over(lab, host, preferred, other).map_err(|e| format!("{e:#}"))?;
            let used = seen.iter().all(|(_, preferred, other)| *preferred > 0 && *other == 0);
            if used { Ok(()) } else { Err(format!("peer, packets, packets: {seen:?}")) }
        })?;
    }
    Ok(())
}

/// Counts the packets that a host sends to each peer on two links while it writes to /etc/pve.
fn sent_over(lab: &Lab, host: &str, preferred: u8, other: u8) -> Result<Vec<(u32, u64, u64)>> {
    let sent = |link| knet(lab, host, link, "tx_data_packets");
    let before = (sent(preferred)?, sent(other)?);
    lab.host(host)?.sh("for i in 1 2 3 4 5; do echo $i > /etc/pve/traffic; done")?;
    let after = (sent(preferred)?, sent(other)?);
    let moved = |link: &[(u32, u64)], peer: usize, then: &[(u32, u64)]| then[peer].1 - link[peer].1;
    ensure!(
        after.0.len() == HOSTS.len() - 1 && after.1.len() == after.0.len(),
        "peers are missing"
    );
    Ok((0..after.0.len())
        .map(|peer| {
            let counts = (moved(&before.0, peer, &after.0), moved(&before.1, peer, &after.1));
            (after.0[peer].0, counts.0, counts.1)
        })
        .collect())
}
