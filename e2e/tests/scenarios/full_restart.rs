//! Changes that restart corosync on all nodes at once. They need approval, and either all nodes
//! apply them or all roll back.

use std::time::{Duration, Instant};

use anyhow::{Result, ensure};
use pvecm_e2e::lab::Lab;
use pvecm_e2e::wait::wait_until;
use serde_json::{Value, json};

use crate::approval::{plugin, wait_approval_request};
use crate::rolling_restart::{away, daemons};
use crate::support::{
    CLUSTER, HOSTS, apply, assert_no_alarm, changes, cmap, current_conf, formed, now_ms, record,
    wait_ready, with_links,
};

const SOON: Duration = Duration::from_secs(90);

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn changes_the_ip_version_with_an_approved_outage() -> Result<()> {
    let lab = formed("outage")?;
    let before = daemons(&lab)?;
    let file = current_conf(&lab)?;
    ensure!(file.contains("ip_version: ipv4-6"), "{file}");
    want_ipv4(&lab)?;
    let message = wait_approval_request(&lab)?;
    println!("{message}");
    ensure!(message.contains("n1, n2, n3 are all without quorum"), "{message}");
    let plan = ask(&lab, &["plan", CLUSTER, "--diff"])?;
    println!("{plan}");
    ensure!(plan.contains("Outage") && plan.contains("ip_version: ipv4\n"), "{plan}");
    println!("{}", ask(&lab, &["explain", CLUSTER])?);
    ensure!(current_conf(&lab)? == file, "written before it was approved");
    ensure!(daemons(&lab)? == before, "stopped before it was approved");

    let began = now_ms();
    let clock = Instant::now();
    ask(&lab, &["approve", CLUSTER])?;
    wait_ready(&lab, SOON)?;
    println!("ready {:.1} s after the approval", clock.elapsed().as_secs_f64());
    let after = daemons(&lab)?;
    let file = current_conf(&lab)?;
    ensure!(file.contains("ip_version: ipv4\n"), "the file is the old one");
    for host in HOSTS {
        ensure!(after[host] != before[host], "corosync on {host} was not restarted");
        ensure!(cmap(&lab, host, "totem.ip_version")? == "ipv4", "{host} runs the old one");
        ensure!(on_disk(&lab, host)? == file, "the disk of {host} has another file");
    }
    ensure!(changes(&lab)?.last().is_some_and(|c| c["status"]["outcome"] == "Succeeded"));
    one_outage(&lab, began)?;
    assert_no_alarm(&lab)
}

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn all_roll_back_when_one_host_cannot_start() -> Result<()> {
    let lab = formed("outback")?;
    let before = current_conf(&lab)?;
    // `corosync -t` accepts the configuration, but the daemon does not start with it.
    lab.host("n3")?.sh("mkdir -p /etc/systemd/system/corosync.service.d && printf \
                         '[Service]\\nExecStartPre=/bin/sh -c \"! grep -q ip_version:.ipv4$$ \
                         /etc/corosync/corosync.conf\"\\n' \
                         >/etc/systemd/system/corosync.service.d/lab.conf && systemctl \
                         daemon-reload")?;
    let began = now_ms();
    want_ipv4(&lab)?;
    wait_approval_request(&lab)?;
    ensure!(approved(&lab)? == "RolledBack", "the change was not rolled back");
    let file = current_conf(&lab)?;
    ensure!(file.contains("ip_version: ipv4-6"), "{file}");
    ensure!(file != before, "the version did not go up");
    wait_until(SOON, "all hosts to run the old configuration", || {
        for host in HOSTS {
            let disk = on_disk(&lab, host).map_err(|error| format!("{error:#}"))?;
            let runs = cmap(&lab, host, "totem.ip_version").map_err(|e| format!("{e:#}"))?;
            if disk != file || runs != "ipv4-6" {
                return Err(format!("{host} runs {runs}"));
            }
        }
        Ok(())
    })?;
    let until = now_ms();
    for host in HOSTS {
        println!("{host}: {:?}", record(&lab, host)?.quorum_gaps(began, until));
    }
    Ok(())
}

fn want_ipv4(lab: &Lab) -> Result<()> {
    let mut spec = with_links(&json!([{"number": 0, "network": "10.50.0.0/24"}]));
    spec["spec"]["totem"] = json!({"ipVersion": "IPv4"});
    apply(lab, &spec)
}

/// Approves the waiting change and returns its outcome. It looks the change up by number, because a
/// retry soon follows a rollback.
pub fn approved(lab: &Lab) -> Result<Value> {
    let asked = changes(lab)?.pop().map(|change| change["spec"]["number"].clone());
    ask(lab, &["approve", CLUSTER])?;
    wait_until(2 * SOON, "the change to end", || {
        let all = changes(lab).map_err(|error| format!("{error:#}"))?;
        let change = all.iter().find(|change| Some(&change["spec"]["number"]) == asked.as_ref());
        let status = change.map_or(&Value::Null, |change| &change["status"]);
        let outcome = &status["outcome"];
        if outcome.is_string() { Ok(outcome.clone()) } else { Err(status.to_string()) }
    })
}

/// Runs the kubectl plugin as an administrator. `plan` and `explain` may exit non-zero, because
/// that is how they report a problem with the cluster.
pub fn ask(lab: &Lab, words: &[&str]) -> Result<String> {
    let admin = lab.control_plane()?.kubeconfig();
    let output = plugin(lab, &admin, &[words, &["--namespace", "pve"]].concat())?;
    ensure!(output.success() || words[0] == "plan" || words[0] == "explain", "{output:?}");
    Ok(output.stdout)
}

pub fn on_disk(lab: &Lab, host: &'static str) -> Result<String> {
    lab.host(host)?.run(&["cat", "/etc/corosync/corosync.conf"])
}

/// Checks that all hosts lost quorum once, at the same time. A full restart of three hosts takes 7
/// s (facts/corosync.md 6.1).
pub fn one_outage(lab: &Lab, from: u64) -> Result<()> {
    let until = now_ms();
    let gaps = HOSTS.map(|host| away(lab, host, from, until));
    let gaps: Vec<_> = gaps.into_iter().collect::<Result<_>>()?;
    let all_away = gaps.iter().map(|gap| gap.0).max() < gaps.iter().map(|gap| gap.1).min();
    ensure!(all_away, "not at the same time: {gaps:?}");
    Ok(())
}
