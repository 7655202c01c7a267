//! Each step of a move, interrupted while the edit is made and not yet confirmed.

use std::time::Duration;

use anyhow::{Result, ensure};
use pvecm_e2e::{Host, Lab, Options, wait_until};
use serde_json::json;

use super::{MOVE, approve, cluster, expect};
use crate::support::{CLUSTER, WRITES, condition, kubectl, wait_for, wait_ready};

const RECORD: &str = "/var/lib/pvecm-agent/host-edit-record.json";
const STATE: &str = "cat /etc/hosts /etc/network/interfaces /etc/network/interfaces.d/* 2>&1 | cat
    ip -o -4 address show vmbr0 | grep -o '10[0-9./]*/24' | sort; ip route show default | cut -d' ' -f3";
/// Freezes the agent once the edit that /root/hold names has this state.
const HOLD: &str = r#"cd /var/lib/pvecm-agent; read -r state edit < /root/hold || exit 0
grep -q "$edit.*\"onlyChecks\":false" host-edit.json && grep -q "\"state\":\"$state\"" host-edit-record.json || exit 0
systemctl kill --signal=SIGSTOP pvecm-agent; mv /root/hold /root/held"#;

#[derive(Debug, Clone, Copy)]
enum Fault {
    AgentKilled,
    ServerStopped,
    PowerCut,
}

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn a_killed_agent_leaves_the_host_reachable() -> Result<()> {
    at_each_step("killed", Fault::AgentKilled)
}

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn a_stopped_server_leaves_the_host_reachable() -> Result<()> {
    at_each_step("stopped", Fault::ServerStopped)
}

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn a_power_cut_leaves_the_host_reachable() -> Result<()> {
    at_each_step("cut", Fault::PowerCut)
}

/// Makes the host's unit freeze the agent when an edit has reached a state.
pub fn hold(host: &Host<'_>, state: &str, edit: &str) -> Result<()> {
    let drop_in = b"[Service]\nExecStartPost=+/bin/sh /root/hold.sh\n";
    host.write_file(
        "/etc/systemd/system/pvecm-agent-host-edit.service.d/hold.conf",
        drop_in,
        0o644,
    )?;
    host.write_file("/root/hold.sh", HOLD.as_bytes(), 0o644)?;
    host.sh(&format!(
        "systemctl daemon-reload; rm -f /root/held; echo '{state} {edit}' > /root/hold"
    ))
    .map(drop)
}

/// Approves every change, and retries those that were rolled back, until the condition holds.
pub fn drive(lab: &Lab, what: &str, is_done: impl Fn() -> bool) -> Result<()> {
    wait_until(Duration::from_mins(8), what, || {
        // Read first, so that a change at which `is_done` stops is never approved.
        let ready = condition(lab, "Ready");
        if is_done() {
            return Ok(());
        }
        let (_, reason, message) = ready.map_err(|error| format!("{error:#}"))?;
        let acted = match reason.as_str() {
            "WaitingForApproval" => approve(lab),
            "RolledBack" => [true, false].into_iter().try_for_each(|paused| {
                let patch = json!({"spec": {"rollout": {"paused": paused}}}).to_string();
                kubectl(lab, &["patch", "pvecluster", CLUSTER, "--type=merge", "-p", &patch])
                    .map(drop)
            }),
            _ => Ok(()),
        };
        Err(format!("{reason}: {message} ({acted:?})"))
    })
}

fn at_each_step(name: &str, fault: Fault) -> Result<()> {
    let lab = cluster(Options::scenario(name))?;
    let n1 = lab.host("n1")?;
    // n1 is the first to use and to remove an address, so nothing else edits its files before.
    for edit in ["addAddress", "useAddress", "removeAddresses"] {
        hold(&n1, "open", edit)?;
        if edit == "addAddress" {
            let before = n1.sh(STATE)?;
            expect(&lab, &format!("{MOVE} --timeout 1s"), 1, &["applied"])?;
            interrupt(&lab, fault, &before)?;
            continue;
        }
        let summary = if edit == "useAddress" { "Use the new" } else { "Remove the former" };
        drive(&lab, summary, || {
            condition(&lab, "Ready")
                .is_ok_and(|(_, why, text)| why == "WaitingForApproval" && text.contains(summary))
        })?;
        let before = n1.sh(STATE)?;
        approve(&lab)?;
        interrupt(&lab, fault, &before)?;
    }
    drive(&lab, "the end of the move", || {
        condition(&lab, "Ready").is_ok_and(|(status, ..)| status == "True")
    })?;
    wait_ready(&lab, Duration::from_secs(30))?;
    n1.sh("ping -c1 -w5 10.49.0.254 && ! ip address | grep -F 10.49.").map(drop)
}

/// Injects the fault once the agent is frozen, and checks that the host goes back by itself.
fn interrupt(lab: &Lab, fault: Fault, before: &str) -> Result<()> {
    let n1 = lab.host("n1")?;
    let is_restored = format!("grep '\"restored\"' {RECORD}");
    wait_for(lab, "n1", "test -e /root/held")?;
    ensure!(n1.sh(STATE)? != before, "the edit has changed nothing");
    // This comes before the agent or the server returns. The next edit replaces the record.
    let went_back = || {
        println!("{fault:?}: {}", n1.sh(&format!("grep -o '\"restored\":\"[^\"]*' {RECORD}"))?);
        let after = n1.sh(STATE)?;
        ensure!(after == before, "{before}\nbecame\n{after}");
        Ok(())
    };
    match fault {
        Fault::AgentKilled => {
            n1.sh("systemctl stop --no-block pvecm-agent; systemctl kill --signal=SIGKILL pvecm-agent || true")?;
            wait_for(lab, "n1", &is_restored)?;
            went_back()?;
            n1.sh("systemctl start pvecm-agent")?;
        }
        Fault::ServerStopped => {
            lab.control_plane()?.stop_api_server()?;
            n1.sh("systemctl kill --signal=SIGCONT pvecm-agent")?;
            wait_for(lab, "n1", &is_restored)?;
            went_back()?;
            lab.control_plane()?.start_api_server()?;
        }
        Fault::PowerCut => {
            n1.crash()?;
            n1.boot()?;
            went_back()?;
        }
    }
    lab.host("n2")?.sh("ping -c1 -w10 10.49.0.1")?;
    wait_for(lab, "n1", WRITES)
}
