//! A running cluster moves to other addresses without a membership change.

use std::time::{Duration, Instant};

use anyhow::{Context as _, Result, ensure};
use pvecm_e2e::lab::Lab;
use pvecm_e2e::network::Network;
use serde_json::{Value, json};

use crate::support::{
    apply, assert_no_alarm, assert_undisturbed, cluster_of, current_conf, formed, formed_of,
    now_ms, wait_connected, wait_ready, with_links,
};

const SOON: Duration = Duration::from_secs(90);
/// Longer than the token and the consensus timeout of five nodes together.
const A_LOSS_WOULD_SHOW: Duration = Duration::from_secs(9);

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn moves_the_cluster_to_another_subnet() -> Result<()> {
    move_to_net2(&formed("subnet")?)
}

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn moves_five_hosts_to_another_subnet() -> Result<()> {
    move_to_net2(&formed_of("subnet5", 5)?)
}

fn move_to_net2(lab: &Lab) -> Result<()> {
    let began = now_ms();
    let net2 = cluster_of(lab, &json!([{"number": 0, "network": "10.52.0.0/24"}]));
    let took = apply_and_wait(lab, &net2)?;
    println!("{} hosts moved to another subnet: {took:.1} s", lab.hosts().len());
    println!("the first stage began on n1 {} ms after the edit", first_stage_ms(lab, began)?);
    assert_addresses(lab, &[Network::Net2])?;
    assert_undisturbed(lab, began)?;
    assert_no_alarm(lab)?;

    // Remove the old addresses, as an administrator would after the move. The host names still
    // resolve to them, which is a true problem from here on.
    for host in lab.hosts() {
        let old = format!("{}/24", host.address(Network::Net0));
        host.run(&["ip", "address", "delete", &old, "dev", Network::Net0.name()])?;
    }
    assert_nothing_is_lost(lab)?;
    wait_connected(lab, 0, SOON)?;
    assert_undisturbed(lab, began)
}

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn changes_the_address_of_one_node() -> Result<()> {
    let lab = formed("oneaddr")?;
    let began = now_ms();
    lab.host("n2")?.run(&["ip", "address", "add", "10.50.0.202/24", "dev", "net0"])?;
    let mut spec = with_links(&json!([{"number": 0, "network": "10.50.0.0/24"}]));
    spec["spec"]["nodes"][1]["addresses"] = json!([{"link": 0, "address": "10.50.0.202"}]);
    let took = apply_and_wait(&lab, &spec)?;
    println!("one node's address changed: {took:.1} s");
    let conf = current_conf(&lab)?;
    for address in ["10.50.0.1", "10.50.0.202", "10.50.0.3"] {
        ensure!(conf.contains(&format!("ring0_addr: {address}\n")), "no {address} in\n{conf}");
    }
    ensure!(conf.matches("_addr: ").count() == 3, "more than three addresses in\n{conf}");
    // Deleting a subnet's primary address also deletes its secondaries (`promote_secondaries` is
    // off).
    let delete = "address delete 10.50.0.2/24 dev net0\naddress add 10.50.0.202/24 dev net0\n";
    lab.host("n2")?.sh(&format!("printf '{delete}' | ip -batch -"))?;
    assert_nothing_is_lost(&lab)?;
    assert_undisturbed(&lab, began)
}

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn moves_a_link_to_another_port() -> Result<()> {
    let lab = formed("port")?;
    let began = now_ms();
    let links = |port: u16| {
        with_links(&json!([
            {"number": 0, "network": "10.50.0.0/24", "port": port},
            {"number": 1, "network": "10.51.0.0/24"},
        ]))
    };
    apply_and_wait(&lab, &links(5405))?;
    let took = apply_and_wait(&lab, &links(5800))?;
    println!("link 0 moved to another port: {took:.1} s");
    for host in lab.hosts() {
        // Check the socket, because cmap shows the new port even if the old one is still in use.
        let sockets = host.run(&["ss", "--udp", "--numeric", "--all", "--no-header"])?;
        let bound = |port| sockets.contains(&format!("{}:{port} ", host.address(Network::Net0)));
        ensure!(bound(5800) && !bound(5405), "{}'s sockets:\n{sockets}", host.name());
    }
    assert_undisturbed(&lab, began)
}

fn apply_and_wait(lab: &Lab, spec: &Value) -> Result<f64> {
    let clock = Instant::now();
    apply(lab, spec)?;
    wait_ready(lab, SOON)?;
    Ok(clock.elapsed().as_secs_f64())
}

/// Returns how long after `from_ms` the agent on n1 started a stage, according to its journal.
fn first_stage_ms(lab: &Lab, from_ms: u64) -> Result<u64> {
    let journal = lab.host("n1")?.run(&["journalctl", "-u", "pvecm-agent", "-o", "short-unix"])?;
    let since = |line: &str| {
        let micros: u64 = line.split(' ').next()?.replace('.', "").parse().ok()?;
        (micros / 1000).checked_sub(from_ms)
    };
    let mut begun = journal.lines().filter(|line| line.contains("stage started"));
    begun.find_map(since).context("no stage began")
}

/// Checks that every host has one address in each of these networks, starting with link 0, and no
/// other.
fn assert_addresses(lab: &Lab, links: &[Network]) -> Result<()> {
    let conf = current_conf(lab)?;
    for host in lab.hosts() {
        for (link, network) in links.iter().enumerate() {
            let expected = format!("ring{link}_addr: {}\n", host.address(*network));
            ensure!(conf.contains(&expected), "no {expected} in\n{conf}");
        }
    }
    let count = conf.matches("_addr: ").count();
    ensure!(count == links.len() * lab.hosts().len(), "{count} addresses in\n{conf}");
    Ok(())
}

/// Waits for corosync's token and consensus timeouts before checking, because it notices a lost
/// peer only after them.
fn assert_nothing_is_lost(lab: &Lab) -> Result<()> {
    let from = now_ms();
    std::thread::sleep(A_LOSS_WOULD_SHOW);
    assert_undisturbed(lab, from)
}
