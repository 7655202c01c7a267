//! The hosts roll back a failed stage by themselves, and keep concurrent manual edits.

use std::process::{Child, Stdio};
use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};
use nix::sys::signal::Signal;
use pvecm_core::ids::Digest;
use pvecm_e2e::lab::Lab;
use pvecm_e2e::network::Network;
use pvecm_e2e::wait::wait_until;
use serde_json::{Value, json};

use crate::support::{
    CLUSTER, HOSTS, apply, assert_undisturbed, changes, current_conf, formed, get, kubectl, now_ms,
    record, two_links, wait_ready, with_links,
};

const SOON: Duration = Duration::from_secs(90);
/// The time that the hosts have to confirm a stage before they roll it back.
const CONFIRM: Duration = Duration::from_secs(10);

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn rolls_back_a_link_that_never_connects_without_the_api_server() -> Result<()> {
    let lab = formed("neverup")?;
    let before = current_conf(&lab)?;
    let began = now_ms();
    lab.host("n3")?.block_udp(Network::Net1)?;
    apply(&lab, &two_links())?;
    wait_written(&lab)?;
    lab.control_plane()?.stop_api_server()?;
    let took = wait_rolled_back(&lab, &before, CONFIRM + Duration::from_secs(5))?;
    println!("rolled back on every host {:.1} s after it was written", took.as_secs_f64());
    assert_undisturbed(&lab, began)?;

    lab.host("n3")?.heal(Network::Net1)?;
    lab.control_plane()?.start_api_server()?;
    wait_ready(&lab, SOON)?;
    let rolled_back = changes(&lab)?;
    let rolled_back = rolled_back.iter().find(|change| change["status"]["outcome"] == "RolledBack");
    let message = &rolled_back.context("no change was rolled back")?["status"]["message"];
    println!("RolledBack: {message}");
    ensure!(
        message.to_string().contains("link 1"),
        "the message does not name the link: {message}"
    );
    assert_undisturbed(&lab, began)
}

#[test]
fn rolls_back_a_stage_that_broke_quorum_without_the_operator() -> Result<()> {
    let lab = formed("lied")?;
    let before = current_conf(&lab)?;
    for host in lab.hosts() {
        host.block_udp(Network::Net2)?;
    }
    // Simulate a planner bug: the only link is replaced by one that is blocked on every host.
    let caught = create_unsafe_change(&lab, &before)?;
    wait_until(SOON, "the guards to refuse the unsafe plan", || {
        let last = changes(&lab).map_err(|error| format!("{error:#}"))?.pop().unwrap_or_default();
        let refused = last["status"]["outcome"] == "Superseded";
        if refused { Ok(()) } else { Err(last["status"].to_string()) }
    })?;
    ensure!(current_conf(&lab)? == before, "{caught} was carried out");
    // Simulate a bug in the operator's safety checks too, by releasing the stage to the hosts
    // directly.
    lab.operator()?.kill()?;
    let began = now_ms();
    let released = create_unsafe_change(&lab, &before)?;
    let release =
        ["--subresource=status", "--type=merge", "-p", r#"{"status":{"releasedStage":1}}"#];
    kubectl(&lab, &[&["patch", "pvechange", &released], &release[..]].concat())?;
    for host in HOSTS {
        wait_until(SOON, &format!("{host} to lose quorum"), || {
            let gaps = record(&lab, host).map(|record| record.quorum_gaps(began, now_ms()));
            match gaps {
                Ok(gaps) if !gaps.is_empty() => Ok(()),
                other => Err(format!("{other:?}")),
            }
        })?;
    }
    wait_rolled_back(&lab, &before, SOON)?;
    lab.operator()?.start()?;
    for host in HOSTS {
        let gaps = record(&lab, host)?.quorum_gaps(began, now_ms());
        let lost: u64 = gaps.iter().map(|gap| gap.to_ms - gap.from_ms).sum();
        println!(
            "{host} was without quorum for {:.1} s",
            Duration::from_millis(lost).as_secs_f64()
        );
        ensure!(lost <= 20_000, "{host} was without quorum for {lost} ms: {gaps:?}");
    }
    wait_ready(&lab, SOON).map(|_| ())
}

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn recovers_when_the_writer_is_killed_while_it_holds_the_lock() -> Result<()> {
    const LOCKED: &str = "test -d /etc/pve/priv/lock/file-corosync_conf";
    let lab = formed("wrkill")?;
    let began = now_ms();
    let moments = [
        ("before the rename", LOCKED),
        ("in the rename", "grep -q 'priority: 22' /etc/corosync/corosync.conf"),
    ];
    for ((name, moment), priority) in moments.into_iter().zip([21, 22]) {
        let killer = kill_agent_when(&lab, "n1", moment)?;
        let link = json!([{"number": 0, "network": "10.50.0.0/24", "priority": priority}]);
        apply(&lab, &with_links(&link))?;
        let clock = Instant::now();
        wait_ready(&lab, SOON)?;
        let status = killer.wait_with_output().context("cannot wait for the kill script")?.status;
        ensure!(status.success(), "the writer was not killed {name}: {status}");
        println!("writer killed {name}: ready {:.1} s later", clock.elapsed().as_secs_f64());
        let expected = format!("knet_link_priority: {priority}");
        ensure!(current_conf(&lab)?.contains(&expected), "{expected} was not applied");
        let watch = format!("while {LOCKED}; do sleep 0.1; done");
        let freed = lab.host("n2")?.run(&["timeout", "20", "sh", "-c", &watch]);
        freed.context("the lock was not released")?;
    }
    assert_undisturbed(&lab, began)
}

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn keeps_a_manual_edit_made_during_a_stage() -> Result<()> {
    let lab = formed("person")?;
    let began = now_ms();
    lab.host("n3")?.block_udp(Network::Net1)?;
    apply(&lab, &two_links())?;
    wait_written(&lab)?;
    let own = lab.host("n2")?.run(&["cat", "/etc/pve/corosync.conf"])?;
    let own = with_version(&own, 500)?.replacen("totem {", "# Ann was here\ntotem {", 1);
    lab.host("n2")?.write_file("/etc/pve/corosync.conf.ann", own.as_bytes(), 0o640)?;
    lab.host("n2")?.sh("mv /etc/pve/corosync.conf.ann /etc/pve/corosync.conf")?;
    wait_until(SOON, "the change to have failed", || {
        let last = changes(&lab).map_err(|error| format!("{error:#}"))?.pop().unwrap_or_default();
        let failed = last["status"]["outcome"] == "Failed";
        if failed { Ok(()) } else { Err(last["status"].to_string()) }
    })?;
    ensure!(current_conf(&lab)? == own, "the manual edit was overwritten");
    assert_undisturbed(&lab, began)
}

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn a_stage_does_not_start_without_a_late_agent() -> Result<()> {
    let lab = formed("late")?;
    let before = current_conf(&lab)?;
    let count = changes(&lab)?.len();
    let began = now_ms();
    let agent = |signal: &str| {
        lab.host("n3")?.run(&["systemctl", "kill", &format!("--signal={signal}"), "pvecm-agent"])
    };
    agent(Signal::SIGSTOP.as_str())?;
    apply(&lab, &two_links())?;
    wait_until(SOON, "the change to end", || {
        let all = changes(&lab).map_err(|error| format!("{error:#}"))?;
        let last = all.get(count).cloned().unwrap_or_default();
        let ended = last["status"]["outcome"].is_string();
        if ended { Ok(()) } else { Err(last["status"].to_string()) }
    })
    .or_else(|waited| {
        // No change is created if the operator notices the missing heartbeat first.
        let none = changes(&lab)?.len() == count;
        if none { Ok(()) } else { Err(waited) }
    })?;
    ensure!(current_conf(&lab)? == before, "something was written");
    agent(Signal::SIGCONT.as_str())?;
    wait_ready(&lab, SOON)?;
    ensure!(current_conf(&lab)?.contains("ring1_addr"), "the link is still missing");
    assert_undisturbed(&lab, began)
}

/// Waits until the new link is in the file on every host's disk.
pub fn wait_written(lab: &Lab) -> Result<()> {
    wait_until(SOON, "link 1 to be written", || {
        let written = |host: &str| {
            lab.host(host)?.exec(&["grep", "-q", "ring1_addr", "/etc/corosync/corosync.conf"])
        };
        for host in HOSTS {
            match written(host) {
                Ok(output) if output.success() => {}
                other => return Err(format!("{host}: {other:?}")),
            }
        }
        Ok(())
    })
}

/// Waits until every host has the old configuration with a higher `config_version`.
pub fn wait_rolled_back(lab: &Lab, before: &str, deadline: Duration) -> Result<Duration> {
    let began = Instant::now();
    wait_until(deadline, "the old configuration to be restored with a higher version", || {
        let now = current_conf(lab).map_err(|error| format!("{error:#}"))?;
        let old = version(before).unwrap_or(0);
        let new = version(&now).unwrap_or(0);
        let same = with_version(&now, old).is_ok_and(|text| text == before);
        if same && new > old { Ok(()) } else { Err(format!("version {new}:\n{now}")) }
    })?;
    Ok(began.elapsed())
}

fn version(conf: &str) -> Option<u64> {
    conf.lines().find_map(|line| line.trim().strip_prefix("config_version: ")?.parse().ok())
}

fn with_version(conf: &str, new: u64) -> Result<String> {
    let old = version(conf).context("no config_version")?;
    let line = |version| format!("config_version: {version}\n");
    Ok(conf.replacen(&line(old), &line(new), 1))
}

/// Creates a change with an unsafe stage that the planner would never produce, and returns its
/// name.
fn create_unsafe_change(lab: &Lab, before: &str) -> Result<String> {
    let cluster = get(lab, &["pvecluster", CLUSTER])?;
    let last = changes(lab)?.pop().context("no change yet")?;
    let number = last["spec"]["number"].as_i64().context("no number")? + 1;
    let name = format!("{CLUSTER}-{number}");
    let text = |version: u64, conf: &str| -> Result<Value> {
        let conf = with_version(conf, version)?;
        let digest = Digest::of(conf.as_bytes());
        Ok(json!({"version": version, "digest": digest, "text": conf}))
    };
    let old = version(before).context("no config_version")?;
    let parent = text(old, before)?;
    let swapped = before
        .replace("ring0_addr: 10.50.", "ring1_addr: 10.52.")
        .replace("linknumber: 0", "linknumber: 1");
    let change = json!({
        "apiVersion": "pvecm.io/v1alpha1", "kind": "PveChange",
        "metadata": {
            "name": name, "namespace": "pve",
            "labels": {"pvecm.io/cluster": CLUSTER},
        },
        "spec": {
            "clusterRef": {"name": CLUSTER, "uid": cluster["metadata"]["uid"]},
            "number": number,
            "plan": {
                "parent": {"configVersion": old, "digest": parent["digest"]},
                "generation": cluster["metadata"]["generation"],
                "summary": "swap the only link", "risk": "Live",
                "stages": [{
                    "summary": "swap the only link", "risk": "Live", "course": "Write",
                    "group": (1..=3).map(|id| json!({"nodeId": id, "host": format!("n{id}")}))
                        .collect::<Vec<_>>(),
                    "config": text(old + 1, &swapped)?, "back": text(old + 2, before)?,
                    "probes": [{"linkConnected": {"link": 1}}],
                    "confirmTimeoutSeconds": 5,
                }],
            },
        },
    });
    apply(lab, &change)?;
    Ok(name)
}

/// Polls on the host itself, because the awaited state may end before a remote check returns.
fn kill_agent_when(lab: &Lab, host: &str, moment: &str) -> Result<Child> {
    let script = format!("until {moment}; do :; done; systemctl kill --signal=KILL pvecm-agent");
    let mut shell = lab.host(host)?.command(&["timeout", "60", "sh", "-c", &script])?;
    shell.stdin(Stdio::null()).spawn().context("cannot watch for the moment")
}
