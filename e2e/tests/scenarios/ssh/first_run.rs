//! The three commands of the installation page, verbatim, on a bare Debian host.

use std::fs;
use std::time::Instant;

use anyhow::{Context, Result, ensure};
use pvecm_e2e::operator::repository;
use pvecm_e2e::{Lab, Level, Options, command, server};

use super::workstation::{allow_login, expect, unmanaged_cluster};
use crate::adoption::footprint;
use crate::qdevice::with_qdevice;
use crate::recovery::wait_votes;
use crate::support::{CLUSTER, HOSTS, now_ms, undisturbed};

#[test]
fn three_commands_adopt_a_running_cluster() -> Result<()> {
    adopted("three", 3).map(drop)
}

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn the_same_server_is_the_witness_of_a_two_node_cluster() -> Result<()> {
    let lab = adopted("ownwitness", 5)?;
    let (desk, pair) = (lab.host("w1")?, ["n4", "n5"]);
    allow_login(&lab, &pair)?;
    expect(&lab, "host enrol --ssh n4 n5", 0, &[])?;
    expect(&lab, "host enrol --witness --ssh localhost", 0, &["w1: connected"])?;
    let mut cluster = with_qdevice(&lab, &pair, "w1", "Auto")?;
    cluster["metadata"]["name"] = "pair".into();
    desk.write_file("/root/pair.yaml", cluster.to_string().as_bytes(), 0o644)?;
    expect(&lab, "apply -f pair.yaml --yes --timeout 3m", 0, &["pair: Ready"])?;
    let n4 = lab.host("n4")?;
    wait_votes(&n4, (3, 3))?;
    lab.host("n5")?.crash()?;
    wait_votes(&n4, (3, 2))?;
    n4.run(&["mkdir", "/etc/pve/still-quorate"])?;
    expect(&lab, &format!("status {CLUSTER}"), 0, &[&format!("{CLUSTER}: Ready")]).map(drop)
}

/// Starts a lab whose first three hosts are a cluster, and runs the commands on `w1`.
fn adopted(name: &str, hosts: u8) -> Result<Lab> {
    let options = Options { hosts, witnesses: 1, level: Level::Hosts, ..Options::scenario(name) };
    let lab = Lab::up(options, &mut |_| ())?;
    unmanaged_cluster(&lab)?;
    let desk = lab.host("w1")?;
    desk.write_file("/root/.ssh/config", b"Host pve1\n  HostName n1\n", 0o600)?;
    server::upload(&desk)?;
    let (before, began, start) = (footprint(&lab, &HOSTS)?, now_ms(), Instant::now());
    let mut output = String::new();
    for line in documented_commands()? {
        let terminal = ["script", "--quiet", "--return", "--command", &line, "/dev/null"];
        let answer: &[u8] = if line.contains(" adopt ") { b"y\n" } else { b"" };
        output = command::run_with_input(desk.command(&terminal)?.env("NO_COLOR", "1"), answer)?;
        println!("$ {line}\n{output}after {:.1} s\n", start.elapsed().as_secs_f64());
    }
    ensure!(output.contains(&format!("{CLUSTER}: Ready")), "{output}");
    expect(&lab, "check", 0, &["Operator ok", "Versions ok", "Hosts ok 3 of 3 connected"])?;
    let changes = desk.run(&["kubectl", "get", "pvechanges", "-o", "name"])?;
    ensure!(changes.is_empty(), "a change was made: {changes}");
    ensure!(footprint(&lab, &HOSTS)? == before, "a file of corosync has changed");
    undisturbed(&lab, &HOSTS, began)?;
    Ok(lab)
}

fn documented_commands() -> Result<Vec<String>> {
    let page = fs::read_to_string(repository().join("operator/docs/install.md"))?;
    let block = page.split("```").find_map(|block| block.strip_prefix("sh\n"));
    let lines: Vec<_> = block.context("no commands")?.lines().map(str::to_owned).collect();
    ensure!(lines.len() == 3, "expected three commands: {lines:?}");
    Ok(lines)
}
