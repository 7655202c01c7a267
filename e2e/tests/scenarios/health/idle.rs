//! An idle cluster on a busy machine raises no alarm, and its agents cost little.

use std::time::{Duration, Instant};

use anyhow::{Context as _, Result, ensure};
use pvecm_e2e::{Host, Lab};

use super::three_nodes;
use crate::support::{HOSTS, assert_no_alarm, now_ms};

const PERIOD: Duration = Duration::from_mins(20);

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn twenty_minutes_under_cpu_load_raise_no_alarm() -> Result<()> {
    let lab = three_nodes("health-idle")?;
    let burn = format!("systemd-run timeout {} sha256sum /dev/zero", PERIOD.as_secs());
    for host in HOSTS {
        lab.host(host)?.sh(&burn)?;
    }
    let n1 = lab.host("n1")?;
    let began = Instant::now();
    let first_second = now_ms() / 1000 + 30;
    let before = ticks(&n1)?;
    // The last change releases its objects within this time.
    lab.etcd()?.watch_writes(Duration::from_secs(30))?;
    let written = lab.etcd()?.watch_writes(PERIOD)?;
    let per_mille = (ticks(&n1)? - before) * 10 / began.elapsed().as_secs();
    let memory = agent(&n1, "grep -E 'VmRSS|RssAnon' status")?;
    println!("the agent of n1 used {per_mille} thousandths of a core\n{memory}");
    // The period has at most one of the hourly logins, which write nearly all of the lines.
    let journal =
        n1.sh(&format!("journalctl -q --since @{first_second} | grep -v sha256sum || true"))?;
    println!("the journal of n1 has grown by {} lines", journal.lines().count());
    ensure!(journal.lines().count() <= 60, "{journal}");
    // The API server compacts etcd, and Kubernetes notes that the lab runs no pods.
    let expected = ["leases/", "compact_rev_key", "/registry/deployments/"];
    let others: Vec<_> =
        written.iter().filter(|key| !expected.iter().any(|it| key.contains(it))).collect();
    ensure!(others.is_empty(), "written while idle: {others:?}");
    assert_nothing_was_sent(&lab)?;
    assert_no_alarm(&lab)
}

/// Runs a command in the agent's directory in /proc.
fn agent(host: &Host<'_>, command: &str) -> Result<String> {
    host.sh(&format!("cd /proc/$(systemctl show --value -p MainPID pvecm-agent); {command}"))
}

/// The CPU time of the agent and its children, in hundredths of a second.
fn ticks(host: &Host<'_>) -> Result<u64> {
    agent(host, "awk '{print $14 + $15 + $16 + $17}' stat")?.trim().parse().context("no CPU time")
}

fn assert_nothing_was_sent(lab: &Lab) -> Result<()> {
    for host in HOSTS {
        let log = lab.host(host)?.sh("journalctl -u pvecm-agent -o cat")?;
        ensure!(!log.contains("notification"), "{host} sent a notification:\n{log}");
    }
    Ok(())
}
