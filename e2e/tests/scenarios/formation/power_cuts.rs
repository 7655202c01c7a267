//! A host loses power at each step of forming a cluster, while no operator runs.

use std::process::Stdio;
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use pvecm_e2e::lab::Lab;
use pvecm_e2e::wait::wait_until;
use pvecm_e2e::{Host, chart};
use serde_json::json;

use super::{assert_guest, create_guest};
use crate::removal::of;
use crate::support::{HOSTS, apply, changes, current_conf, lab, wait_ready};

const LONG: Duration = Duration::from_secs(120);
const CONF: &str = "test -e /etc/corosync/corosync.conf";
const DATABASE: &str = "test -e /var/lib/pve-cluster/config.db";

/// The step at which the joiners may finish without the first node, and then wait for it.
const VERIFIED: &str = "it has verified the stage";

/// The host, the step, and the shell conditions that become true in turn until that step.
const STEPS: [(&str, &str, &[&str]); 10] = [
    ("n1", "it checks the paths", &[r#"grep -qs '"pending":{' /var/lib/pvecm-agent/ledger.json"#]),
    ("n1", "its database has corosync.conf", &["test -e /etc/pve/corosync.conf"]),
    ("n1", "its corosync starts", &[CONF]),
    ("n1", "its pmxcfs restarts", &[CONF, "! test -e /etc/pve/corosync.conf"]),
    ("n1", VERIFIED, &[r#"grep -q '"phase":"holds"' /var/lib/pvecm-agent/ledger.json"#]),
    ("n3", "it has the authkey", &["test -e /etc/corosync/authkey"]),
    ("n3", "its corosync starts", &[CONF]),
    ("n3", "its pmxcfs stops", &[CONF, "! test -e /etc/corosync/authkey"]),
    ("n3", "its database is set aside", &[DATABASE, "! test -e /var/lib/pve-cluster/config.db"]),
    ("n3", "its database is empty", &["! test -e /var/lib/pve-cluster/config.db", DATABASE]),
];

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn a_power_cut_at_any_step_loses_no_guest_and_another_try_succeeds() -> Result<()> {
    let lab = lab("formcut")?;
    create_guest(&lab)?;
    for host in lab.hosts() {
        host.sh(&format!("echo {} >/etc/pve/own", host.name()))?;
    }
    // Each new operator waits for the previous one's lease to expire.
    let operator = chart::objects(&[
        "--set=leaderElection.leaseDurationSeconds=6",
        "--set=leaderElection.renewDeadlineSeconds=5",
        "--set=leaderElection.retryPeriodSeconds=1",
    ])?;
    let mut paused = of(&HOSTS);
    paused["spec"]["rollout"]["paused"] = json!(true);
    for (name, step, conditions) in STEPS {
        let host = lab.host(name)?;
        freeze_agent_while_forming(&lab, &host, conditions).context(step)?;
        lab.operator()?.kill()?;
        host.crash()?;
        if step != VERIFIED {
            let mut others = lab.hosts().into_iter().filter(|other| other.name() != name);
            others.try_for_each(|other| wait_standalone(&other)).context(step)?;
        }
        host.boot()?;
        lab.hosts().iter().try_for_each(wait_standalone).context(step)?;
        assert_guest(&lab.host("n1")?).context(step)?;
        println!("{name} lost power when {step}: all hosts have their own databases again");
        // The edit also renews the retry budget.
        apply(&lab, &paused)?;
        lab.operator()?.start_pod(0, &operator)?;
    }
    apply(&lab, &of(&HOSTS))?;
    wait_ready(&lab, LONG)?;
    current_conf(&lab)?;
    for change in changes(&lab)? {
        println!("{} {}", change["status"]["outcome"], change["status"]["message"]);
        ensure!(change["status"]["outcome"] != "Failed", "{change}");
    }
    lab.hosts().iter().try_for_each(assert_guest)
}

/// Applies the spec, and suspends the agent once the conditions have come true. It polls on the
/// host itself, because a step finishes before a remote check returns.
fn freeze_agent_while_forming(lab: &Lab, host: &Host<'_>, conditions: &[&str]) -> Result<()> {
    let agent = host.run(&["systemctl", "show", "--value", "--property=MainPID", "pvecm-agent"])?;
    let waits: Vec<_> = conditions.iter().map(|it| format!("until {it}; do :; done")).collect();
    let script = format!("{}; kill -STOP {}", waits.join("; "), agent.trim());
    let mut shell = host.command(&["timeout", "120", "sh", "-c", &script])?;
    let mut watcher = shell.stdin(Stdio::null()).spawn().context("cannot watch for the step")?;
    apply(lab, &of(&HOSTS))?;
    let status = watcher.wait()?;
    ensure!(status.success(), "{} did not reach the step: {status}", host.name());
    Ok(())
}

/// Waits until a host is in no stage and no cluster, and can write to its own database.
fn wait_standalone(host: &Host<'_>) -> Result<()> {
    let script = format!(
        "grep -q '\"pending\":null' /var/lib/pvecm-agent/ledger.json && ! {CONF} && ! test -e \
         /etc/pve/corosync.conf && ! systemctl is-active --quiet corosync && grep -qx {} \
         /etc/pve/own && touch /etc/pve/own",
        host.name()
    );
    wait_until(LONG, &format!("{} to be standalone", host.name()), || {
        host.sh(&script).map(drop).map_err(|error| {
            let journal = host.sh("journalctl -u pvecm-agent -n 20").unwrap_or_default();
            format!("{error:#}\n{journal}")
        })
    })
}
