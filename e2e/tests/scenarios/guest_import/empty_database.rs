//! A joining pmxcfs has only corosync.conf until corosync has connected. The history must not take that
//! for the deletion of the host's files.

use anyhow::{Context, Result, ensure};
use pvecm_e2e::judge::remember_guests;
use pvecm_e2e::lab::Lab;
use serde_json::{Value, json};

use super::{DEFAULTS, LONG, approve_next, patch_host, wait_ended, wait_reported, write};
use crate::removal::of;
use crate::support::{HOSTS, apply, assert_no_lost_write, lab, wait_ready};

const GUEST: &str = "/etc/pve/nodes/n3/qemu-server/100.conf";
const DELAYS_SECS: [u32; 5] = [7, 15, 3, 11, 5];

#[test]
#[ignore = "slow: 20 joins; `PVECM_ROUNDS=2` makes four"]
fn repeated_joins_and_rejoins_with_guests_lose_no_write() -> Result<()> {
    let rounds = match std::env::var("PVECM_ROUNDS") {
        Ok(rounds) => rounds.parse().context("PVECM_ROUNDS is no number")?,
        Err(_) => 10,
    };
    let lab = lab("rejoins")?;
    apply(&lab, &of(&["n1", "n2"]))?;
    wait_ready(&lab, LONG)?;
    write(&lab.host("n1")?, "/etc/pve/storage.cfg", DEFAULTS)?;
    for round in 0..rounds {
        let delay_secs =
            if round % 2 == 0 { DELAYS_SECS[round / 2 % DELAYS_SECS.len()] } else { 0 };
        delay_corosync(&lab, delay_secs)?;
        join_separate_and_rejoin(&lab).with_context(|| format!("round {round}"))?;
        println!("round {round}, with corosync delayed by {delay_secs} s: no lost write");
    }
    Ok(())
}

/// Begins and ends with n3 as a standalone host without guests.
fn join_separate_and_rejoin(lab: &Lab) -> Result<()> {
    let n3 = lab.host("n3")?;
    write(&n3, "/etc/pve/storage.cfg", DEFAULTS)?;
    write(&n3, GUEST, "name: own\n")?;
    remember_guests(lab.state(), &n3)?;
    join(lab).context("the join")?;
    leave(lab, "LiveAlone").context("the separation")?;
    join(lab).context("the rejoin")?;
    n3.run(&["rm", GUEST])?;
    remember_guests(lab.state(), &n3)?;
    wait_reported(lab, "n3", "guests", &Value::Null)?;
    leave(lab, "PutAway").context("the removal")
}

fn join(lab: &Lab) -> Result<()> {
    wait_reported(lab, "n3", "guests", &json!([100]))?;
    patch_host(lab, "n3", &json!({"importGuests": true}))?;
    let mut spec = of(&HOSTS);
    // The short timeout of the other scenarios would roll back a join with the longest delay.
    spec["spec"]["rollout"]["confirmTimeoutSeconds"] = json!(60);
    apply(lab, &spec)?;
    let status = wait_ended(lab, &approve_next(lab)?)?;
    ensure!(status["outcome"] == "Succeeded", "{status}");
    wait_ready(lab, LONG)?;
    lab.host("n1")?.run(&["grep", "-x", "name: own", GUEST])?;
    assert_no_lost_write(lab)
}

fn leave(lab: &Lab, after_removal: &str) -> Result<()> {
    assert_no_lost_write(lab)?;
    patch_host(lab, "n3", &json!({"afterRemoval": after_removal}))?;
    apply(lab, &of(&["n1", "n2"]))?;
    wait_reported(lab, "n3", "cluster", &Value::Null)?;
    wait_ready(lab, LONG)?;
    assert_no_lost_write(lab)
}

/// Keeps the corosync of n3 from hearing the others for this long after each start.
fn delay_corosync(lab: &Lab, secs: u32) -> Result<()> {
    const RULE: &str = "INPUT -p udp --dport 5405 -j DROP";
    let unit = if secs == 0 {
        String::new()
    } else {
        format!(
            "[Service]\nExecStartPre=+iptables -I {RULE}\n\
             ExecStartPre=+systemd-run sh -c 'sleep {secs}; iptables -D {RULE}'\n"
        )
    };
    let n3 = lab.host("n3")?;
    n3.run(&["mkdir", "-p", "/run/systemd/system/corosync.service.d"])?;
    n3.write_file("/run/systemd/system/corosync.service.d/delay.conf", unit.as_bytes(), 0o644)?;
    n3.run(&["systemctl", "daemon-reload"]).map(drop)
}
