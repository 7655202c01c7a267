//! The judge and the verdict at a scenario's end find each kind of fault that they are meant for.

use std::env;
use std::process::Command;

use anyhow::{Context as _, Result, ensure};
use pvecm_e2e::judge::{check_for_secrets, excuse_kills, remember_guests, remember_settings};
use pvecm_e2e::{Lab, Level, Options, ha};

use crate::adoption::{form, plain};
use crate::ha_standin::{self, shut_down_for_reboot};
use crate::support::{HOSTS, delete_node_directory, formed, judge, wait_for};

const PAIR: [&str; 2] = ["n1", "n2"];

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn each_broken_function_is_a_finding() -> Result<()> {
    let options = Options { hosts: 2, level: Level::Hosts, ..Options::scenario("judge") };
    let lab = Lab::up(options, &mut |_| ())?;
    form(&lab, &PAIR, &plain(2, |n| format!("10.50.0.{n}"), ""))?;
    let n2 = lab.host("n2")?;
    let n1 = lab.host("n1")?;
    n1.sh("echo 'hostname: db' > /etc/pve/local/lxc/200.conf; pct start 200")?;
    n2.sh("echo 'cores: 1' > /etc/pve/local/qemu-server/100.conf; qm start 100")?;
    n1.sh("qm create 102 --memory 32 --scsi0 local:0.01; qm start 102")?;
    lab.hosts().iter().try_for_each(|host| remember_guests(lab.state(), host))?;
    n2.sh(r"cd /etc/pve; printf 'vzdump: nightly\n\tall 1\n' > jobs.cfg
            mkdir -p priv/storage; echo battery > priv/storage/pbs.pw")?;
    remember_settings(lab.state(), &n2)?;
    judge(&lab, &PAIR)?;
    check_for_secrets(&n2, "Ready")?;
    for secret in ["battery", &n2.sh("base64 /etc/corosync/authkey")?, "/?token=1"] {
        ensure!(check_for_secrets(&n2, secret).is_err(), "the judge overlooks {secret}");
    }

    n2.sh(": > /etc/pve/jobs.cfg")?;
    n1.sh("pct stop 200")?;
    n1.sh("sed -i 's/disk-0/disk-1/' /etc/pve/local/qemu-server/102.conf")?;
    n2.sh("cd /etc/pve/nodes; touch n2/qemu-server/101.conf; qm start 101; mv n2/qemu-server/101.conf n1/qemu-server")?;
    n2.sh("echo 'cores: 2' > /etc/pve/local/qemu-server/100.conf; pvecm updatecerts --force
        sed -i '1i echo welcome' /root/.bashrc; systemctl stop corosync")?;
    let findings = judge(&lab, &PAIR).err().context("the judge finds nothing")?.to_string();
    for (trial, cause) in [
        ("the list of members fails on n1", "are online"),
        ("a write to /etc/pve fails on n1", "Permission denied"),
        ("SSH to n2 fails on n1", "welcome"),
        ("TLS to n2 fails on n1", "serves another certificate"),
        ("the comparison of guests fails on n1", "the configuration of vm:100 has changed"),
        ("the comparison of settings fails on n2", "vzdump: nightly"),
        ("the check of running guests fails on n1", "ct:200 has stopped"),
        ("the check of running guests fails on n2", "vm:101 runs here, but this node lacks"),
        ("the check of volumes fails on n1", "vm:102 uses the volumes {\"/var/lib/vz/images/102/"),
    ] {
        let is_found = findings.lines().any(|line| line.starts_with(trial) && line.contains(cause));
        ensure!(is_found, "expected `{trial}` with `{cause}`, but {findings}");
    }
    Ok(())
}

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn a_killed_guest_is_a_finding_and_a_shutdown_or_a_crash_is_none() -> Result<()> {
    let lab = ha_standin::cluster("judge-kill")?;
    let n2 = lab.host("n2")?;
    let both_run = "qm status 100 | grep running && qm status 101 | grep running";
    ha::add_guest(&n2, 100)?;
    n2.sh("echo 'onboot: 1' > /etc/pve/local/qemu-server/101.conf; qm start 101")?;
    wait_for(&lab, "n2", both_run)?;
    shut_down_for_reboot(&n2)?;
    n2.boot()?;
    wait_for(&lab, "n2", both_run)?;
    let n3 = lab.host("n3")?;
    n3.sh(
        "echo 'cores: 1' > /etc/pve/local/qemu-server/102.conf; qm start 102; journalctl --sync",
    )?;
    n3.crash()?;
    n3.boot()?;
    judge(&lab, &HOSTS)?;

    n3.sh("qm start 102; kill -KILL $(cat /run/qemu-server/102.pid)")?;
    n2.sh("ha-manager crm-command disarm-ha freeze")?;
    wait_for(&lab, "n2", "grep disarmed /etc/pve/ha/manager_status")?;
    shut_down_for_reboot(&n2)?;
    n2.boot()?;
    wait_for(&lab, "n2", "ha-manager crm-command arm-ha")?;
    wait_for(&lab, "n2", both_run)?;
    let findings = judge(&lab, &HOSTS).err().context("the judge finds nothing")?.to_string();
    for finding in ["on n2: ", "guest 100 was killed", "on n3: ", "guest 102 was killed"] {
        ensure!(findings.contains(finding), "expected `{finding}`, but {findings}");
    }
    ensure!(findings.matches("was killed").count() == 2, "{findings}");
    [n2, n3].iter().try_for_each(|host| excuse_kills(lab.state(), host))?;
    judge(&lab, &HOSTS)
}

/// The verdict fails a whole test, so this one runs itself in another process.
#[test]
#[ignore = "runs with cargo xtask test --all"]
fn a_critical_problem_after_the_end_fails_a_scenario() -> Result<()> {
    const INNER: &str = "PVECM_INNER_SCENARIO";
    if env::var_os(INNER).is_some() {
        return end_with_a_deletion();
    }
    let thread = std::thread::current();
    let name = thread.name().context("the test has no name")?;
    let mut inner = Command::new(env::current_exe()?);
    inner
        .args([name, "--exact", "--ignored", "--nocapture"])
        .envs([(INNER, "1"), ("NEXTEST", "1")]);
    let output = inner.output()?;
    let printed = String::from_utf8_lossy(&output.stderr);
    ensure!(!output.status.success(), "the scenario has passed: {printed}");
    let is_named = printed.contains("that it does not expect") && printed.contains("FilesDeleted");
    ensure!(is_named, "the scenario has failed for another reason: {printed}");
    Ok(())
}

fn end_with_a_deletion() -> Result<()> {
    let lab = formed("verdict")?;
    lab.host("n3")?.sh("qm create 300")?;
    wait_for(&lab, "n1", "pvecm-agent files show 300 | grep net0")?;
    delete_node_directory(&lab.host("n1")?, "n3")
}
