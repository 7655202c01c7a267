//! The manual's commands for a separate machine, verbatim, on a bare Debian host.

use std::fs;
use std::time::Instant;

use anyhow::{Context, Result, ensure};
use pvecm_e2e::network::Network;
use pvecm_e2e::operator::repository;
use pvecm_e2e::{Host, Lab, Level, Options, Release, command, server};
use serde_json::{Value, json};

use super::workstation::{allow_login, expect, repeats_no_line, unmanaged_cluster};
use crate::adoption::footprint;
use crate::qdevice::{runs_no_corosync, with_qdevice};
use crate::recovery::wait_votes;
use crate::support::{CLUSTER, HOSTS, is_skipped_on, now_ms, undisturbed};

/// Leaves apt with lists of packages that it cannot download.
const LOSE_PACKAGES: &str = "rm /srv/mirror/*.deb; apt-cache show corosync-qdevice";
/// Leaves apt without a mirror and without lists.
const LOSE_MIRROR: &str = "rm -r /srv/mirror /var/lib/apt/lists/*";

#[test]
fn two_commands_and_a_link_move_work_offline_on_debian_13() -> Result<()> {
    works_offline("three", Release::Debian13, LOSE_PACKAGES)
}

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn two_commands_and_a_link_move_work_offline_on_debian_12() -> Result<()> {
    if is_skipped_on(Release::Debian12)? {
        return Ok(());
    }
    works_offline("three12", Release::Debian12, LOSE_MIRROR)
}

fn works_offline(name: &str, release: Release, go_offline: &str) -> Result<()> {
    let lab = lab_of(name, 3, Some(release))?;
    for host in lab.hosts() {
        host.sh(&format!("grep -x VERSION_CODENAME={} /etc/os-release", release.suite()))?;
        host.sh(go_offline)?;
    }
    let output = adopt(&lab)?;
    for host in HOSTS {
        let note = format!("{host}: corosync-qdevice is not installed");
        ensure!(output.contains(&note), "adopt does not say `{note}`");
    }
    moves_the_link(&lab)?;
    names_missing_packages(&lab)
}

fn moves_the_link(lab: &Lab) -> Result<()> {
    let began = now_ms();
    let ready = format!("{CLUSTER}: Ready");
    lab.host("w1")?.sh(&format!("sed -i 's/10[.]50[.]0[.]/10.52.0./' {CLUSTER}.yaml"))?;
    let command = format!("apply -f {CLUSTER}.yaml --yes --timeout 3m");
    let output = expect(lab, &command, 0, &["link 0 gets 10.52.0.1 on n1", &ready])?;
    repeats_no_line(output.split_once(" applied").context("nothing was applied")?.1)?;
    expect(lab, "status", 0, &[&ready])?;
    for host in HOSTS {
        let running = lab.host(host)?.run(&["corosync-cmapctl", "nodelist."])?;
        let has_moved = running.matches("= 10.52.0.").count() == 3 && !running.contains("10.50.");
        ensure!(has_moved, "{host} runs with:\n{running}");
    }
    undisturbed(lab, &HOSTS, began)
}

/// A witness and a `QDevice` need packages that the hosts cannot get.
fn names_missing_packages(lab: &Lab) -> Result<()> {
    let qnetd = ["w1: failed: cannot install corosync-qnetd: apt cannot download corosync-qnetd"];
    expect(lab, "host enrol --witness --ssh localhost", 1, &qnetd)?;
    let desk = lab.host("w1")?;
    let mut cluster: Value = serde_yaml::from_str(&desk.sh(&format!("cat {CLUSTER}.yaml"))?)?;
    cluster["spec"]["quorum"]["device"] = json!({"type": "External", "algorithm": "LMS",
        "address": desk.address(Network::Mgmt), "certificatesSecretRef": {"name": "qnetd"}});
    desk.write_file("/root/qdevice.yaml", cluster.to_string().as_bytes(), 0o644)?;
    let missing = ["corosync-qdevice is not installed on n1, n2, n3"];
    expect(lab, &format!("plan {CLUSTER} -f qdevice.yaml"), 1, &missing).map(drop)
}

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn the_same_server_is_the_witness_of_a_two_node_cluster() -> Result<()> {
    serves_as_witness("ownwitness", None)
}

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn the_same_server_is_a_witness_on_debian_12() -> Result<()> {
    if is_skipped_on(Release::Debian12)? {
        return Ok(());
    }
    serves_as_witness("ownwitness12", Some(Release::Debian12))
}

fn serves_as_witness(name: &str, debian: Option<Release>) -> Result<()> {
    let lab = lab_of(name, 5, debian)?;
    adopt(&lab)?;
    let desk = lab.host("w1")?;
    let pair = ["n4", "n5"];
    allow_login(&lab, &pair)?;
    expect(&lab, "host enrol --ssh n4 n5", 0, &[])?;
    expect(&lab, "host enrol --witness --ssh localhost", 0, &["w1: connected"])?;
    runs_no_corosync(&desk)?;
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

/// Starts a lab whose first three hosts are a cluster.
fn lab_of(name: &str, hosts: u8, debian: Option<Release>) -> Result<Lab> {
    let options =
        Options { hosts, witnesses: 1, debian, level: Level::Hosts, ..Options::scenario(name) };
    let lab = Lab::up(options, &mut |_| ())?;
    unmanaged_cluster(&lab)?;
    Ok(lab)
}

/// Runs the commands on `w1`, and returns all their output.
fn adopt(lab: &Lab) -> Result<String> {
    let desk = lab.host("w1")?;
    desk.write_file("/root/.ssh/config", b"Host pve1\n  HostName n1\n", 0o600)?;
    let before = footprint(lab, &HOSTS)?;
    let began = now_ms();
    let all = types(&desk, &commands_of("operator/docs/install.md", "## On a separate machine")?)?;
    ensure!(all.matches("exit code 0").count() == 2, "a command has failed");
    expect(lab, "status", 0, &[&format!("{CLUSTER}: Ready")])?;
    expect(lab, "check", 0, &["Operator ok", "Versions ok", "Hosts ok 3 of 3 connected"])?;
    let changes = desk.run(&["kubectl", "get", "pvechanges", "-o", "name"])?;
    ensure!(changes.is_empty(), "a change was made: {changes}");
    ensure!(footprint(lab, &HOSTS)? == before, "a file of corosync has changed");
    undisturbed(lab, &HOSTS, began)?;
    Ok(all)
}

/// Runs the installation's commands in a terminal, and returns their output with their exit codes. The
/// only answer that it gives is one yes.
pub fn types(host: &Host<'_>, lines: &[String]) -> Result<String> {
    server::upload(host)?;
    let mut all = String::new();
    let start = Instant::now();
    for line in lines {
        let script = format!("{line}; echo exit code $?");
        let terminal = ["timeout", "300", "script", "--quiet", "--command", &script, "/dev/null"];
        let answer: &[u8] = if line.contains(" adopt") { b"y\n" } else { b"" };
        let output =
            command::run_with_input(host.command(&terminal)?.env("NO_COLOR", "1"), answer)?;
        println!("$ {line}\n{output}after {:.1} s\n", start.elapsed().as_secs_f64());
        all.push_str(&output);
    }
    Ok(all)
}

/// The two commands in the first block below a heading.
pub fn commands_of(page: &str, heading: &str) -> Result<Vec<String>> {
    let page = fs::read_to_string(repository().join(page))?;
    let (_, section) = page.split_once(heading).context("the page lacks the heading")?;
    let block = section.split("```").find_map(|block| block.strip_prefix("sh\n"));
    let lines: Vec<_> = block.context("no commands")?.lines().map(str::to_owned).collect();
    ensure!(lines.len() == 2, "expected two commands: {lines:?}");
    Ok(lines)
}
