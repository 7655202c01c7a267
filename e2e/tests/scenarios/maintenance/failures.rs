//! An upgrade in which something fails or is killed.

use std::collections::BTreeSet;
use std::time::Duration;

use anyhow::{Result, ensure};
use pvecm_e2e::upgrades::{self, ASKS_FOR_REBOOT};
use pvecm_e2e::{Lab, Options, wait_until};
use serde_json::{Value, json};

use super::site::{self, SOON, add_shared_guest, require_running, start_plugin, with_reboots};
use crate::ssh::workstation::expect;
use crate::support::{CLUSTER, HOSTS, apply, cluster_of, get, wait_for, wait_ready};

const HOMES: [(&str, &str); 3] = [("n1", "100"), ("n2", "101"), ("n3", "")];
const OF_N2: &str = "maintenance upgrade --nodes n2 --yes";

fn up(name: &str) -> Result<Lab> {
    let lab = site::up(Options::scenario(name), &HOSTS)?;
    add_shared_guest(&lab.host("n1")?, 100, "")?;
    add_shared_guest(&lab.host("n2")?, 101, "")?;
    HOSTS.into_iter().try_for_each(|name| upgrades::install(&lab.host(name)?))?;
    Ok(lab)
}

fn run(lab: &Lab) -> Result<Value> {
    Ok(get(lab, &["pvecluster", CLUSTER])?["status"]["maintenanceRun"].take())
}

fn wait_for_run(lab: &Lab, field: &str, part: &str) -> Result<()> {
    wait_until(SOON, &format!("the run's {field} to have `{part}`"), || {
        let run = run(lab).map_err(|error| format!("{error:#}"))?;
        if run[field].to_string().contains(part) { Ok(()) } else { Err(run.to_string()) }
    })
}

/// The guests are home, dpkg works, and no maintenance is left.
fn require_rest(lab: &Lab) -> Result<()> {
    require_running(lab, &HOMES)?;
    lab.host("n2")?.sh("dpkg --configure --pending")?;
    let status = get(lab, &["pvecluster", CLUSTER])?["status"].take();
    ensure!(status["maintenance"].is_null(), "{}", status["maintenance"]);
    wait_ready(lab, SOON).map(drop)
}

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn each_failure_of_the_packages_or_the_boot_has_a_clear_result() -> Result<()> {
    let lab = up("upgrade-failures")?;
    obstacles_refuse_the_run_at_once(&lab)?;
    a_package_insists_on_its_question(&lab)?;
    the_reboot_waits_for_a_backup_and_the_node_stays_off(&lab)?;
    the_spec_requests_a_run(&lab)
}

fn obstacles_refuse_the_run_at_once(lab: &Lab) -> Result<()> {
    let n1 = lab.host("n1")?;
    let n2 = lab.host("n2")?;
    let n3 = lab.host("n3")?;
    upgrades::offer(&n2, 2, "")?;
    n1.sh("echo 'deb [trusted=yes] copy:/srv/missing ./' > /etc/apt/sources.list.d/gone.list")?;
    n2.sh(
        "mount -t tmpfs -o size=32m full /var/cache/apt; mkdir -p /var/cache/apt/archives/partial",
    )?;
    n3.sh("mkdir -p /etc/network; touch /etc/network/interfaces.new")?;
    let all =
        ["was refused", "check of n1", "/srv/missing", "/var/cache/apt has", "interfaces.new"];
    expect(lab, "maintenance upgrade --yes", 1, &all)?;
    n1.sh("rm /etc/apt/sources.list.d/gone.list")?;
    n2.sh("umount /var/cache/apt")?;
    n3.sh("rm /etc/network/interfaces.new")?;
    // dpkg outlasts the terminal that has started it.
    upgrades::offer(&n3, 2, "timeout 120 sh -c 'until test -e /run/go; do sleep 0.2; done'")?;
    n3.sh("systemd-run dpkg --install /srv/updates/lab-update.deb")?;
    wait_for(lab, "n3", "pgrep --full 'lab-update.postins[t]'")?;
    expect(lab, "maintenance begin n3", 1, &["n3 is installing packages"])?;
    expect(lab, "maintenance begin n1", 1, &["n3 is installing packages"])?;
    n3.sh("touch /run/go")?;
    require_rest(lab)
}

fn a_package_insists_on_its_question(lab: &Lab) -> Result<()> {
    let n2 = lab.host("n2")?;
    upgrades::offer(&n2, 3, "test -e /root/answered || read -r answer")?;
    expect(lab, OF_N2, 1, &["has stopped", "error processing package lab-update", "resume"])?;
    n2.sh("qm status 101 2>&1 | grep -v running; touch answered")?;
    wait_for(lab, "w1", "kubectl-pvecm status | grep 'upgrade has stopped'")?;
    expect(lab, "maintenance begin n1", 1, &["has stopped", "abort"])?;
    expect(
        lab,
        "maintenance resume",
        0,
        &["is done", "n2: installed 1 package", "n2: runs guest 101 as before"],
    )?;
    require_rest(lab)
}

fn the_reboot_waits_for_a_backup_and_the_node_stays_off(lab: &Lab) -> Result<()> {
    let n2 = lab.host("n2")?;
    n2.sh("qm create 102")?;
    let backup = "systemd-run --setenv=STANDIN_TASK_SECONDS=15 vzdump 102; sleep 1";
    upgrades::offer(&n2, 4, &format!("{ASKS_FOR_REBOOT}; {backup}"))?;
    let stop = ["runs a backup", "has stopped", "waiting for n2 to boot"];
    expect(lab, &format!("{OF_N2} --timeout 45s"), 1, &stop)?;
    lab.host("n3")?.sh("test -n \"$(ls /etc/pve/nodes/n[13]/qemu-server/101.conf)\"")?;
    n2.boot()?;
    n2.sh("grep ':vzdump:102:.* OK' /var/log/pve/tasks/index")?;
    expect(lab, "maintenance abort", 0, &["was aborted"])?;
    require_rest(lab)
}

fn the_spec_requests_a_run(lab: &Lab) -> Result<()> {
    let mut cluster = cluster_of(lab, &json!([]));
    cluster["spec"] = get(lab, &["pvecluster", CLUSTER])?["spec"].take();
    cluster["spec"]["maintenanceRun"] = json!({"generation": 1, "kind": "Reboot", "nodes": ["n1"]});
    apply(lab, &cluster)?;
    wait_for_run(lab, "state", "WaitingForApproval")?;
    expect(lab, "status", 0, &["waits for approval", "maintenance resume"])?;
    expect(lab, "maintenance resume", 1, &["n1: migrate guest 100 live", "pass --yes"])?;
    let resume = || expect(lab, "maintenance resume --yes", 0, &["is done"]).map(drop);
    let rebooted = with_reboots(lab, Duration::ZERO, resume)?;
    ensure!(rebooted == ["n1"], "{rebooted:?}");
    require_rest(lab)
}

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn the_operator_the_agents_and_a_migration_are_killed_in_every_step() -> Result<()> {
    let lab = up("upgrade-kills")?;
    upgrades::offer(&lab.host("n2")?, 2, &format!("{ASKS_FOR_REBOOT}; sleep 3"))?;
    start_plugin(&lab, OF_N2)?;
    let mut steps = BTreeSet::new();
    let rebooted = with_reboots(&lab, Duration::ZERO, || {
        wait_until(Duration::from_mins(10), "the run to end", || {
            kill_all_once_per_step(&lab, &mut steps).map_err(|error| format!("{error:#}"))?
        })
    })?;
    println!("{}", lab.host("w1")?.sh("cat plugin.log")?);
    ensure!(rebooted == ["n2"], "{rebooted:?}");
    for step in ["Download", "Check", "Empty", "Install", "Reboot", "Return"] {
        ensure!(steps.contains(step), "nothing was killed in {step}: {steps:?}");
    }
    require_rest(&lab)?;
    for (step, way_out, result) in
        [("Empty", "abort", "was aborted"), ("Return", "resume", "is done")]
    {
        upgrades::offer(&lab.host("n2")?, 3, "")?;
        kill_the_migration(&lab, step)?;
        expect(&lab, &format!("maintenance {way_out}"), 0, &[result])?;
        require_rest(&lab)?;
    }
    Ok(())
}

fn kill_all_once_per_step(lab: &Lab, steps: &mut BTreeSet<String>) -> Result<Result<(), String>> {
    let run = run(lab)?;
    if run["state"] == "Running" && steps.insert(run["step"].as_str().unwrap_or_default().into()) {
        lab.operator()?.kill()?;
        for name in HOSTS {
            let _is_off = lab.host(name)?.sh("systemctl kill --signal=KILL pvecm-agent");
        }
        lab.operator()?.start()?;
    }
    Ok(if run["state"] == "Done" { Ok(()) } else { Err(run.to_string()) })
}

/// Kills the migration of guest 101 in a step, when its source has paused.
fn kill_the_migration(lab: &Lab, step: &str) -> Result<()> {
    const KILLER: &str =
        "until grep -qs postmigrate /run/pve-standin/101.state; do sleep 0.05; done
        systemctl kill --signal=KILL \"pvecm-order-*-101.service\"";
    let sources: &[&str] = if step == "Empty" { &["n2"] } else { &["n1", "n3"] };
    for name in sources {
        lab.host(name)?.sh(&format!(
            "test {name} = n2 || rm -f /run/pve-standin/101.state
             systemd-run --collect --unit=killer timeout 170 sh -c '{KILLER}'"
        ))?;
    }
    expect(lab, OF_N2, 1, &["has stopped", "migration of guest 101", "was killed", "it runs on"])?;
    let mut states = String::new();
    for name in HOSTS {
        states += &lab
            .host(name)?
            .sh("systemctl stop killer || true; qm status 101 --verbose || true")?;
    }
    ensure!(states.contains("qmpstatus: running"), "the guest is frozen: {states}");
    Ok(())
}
