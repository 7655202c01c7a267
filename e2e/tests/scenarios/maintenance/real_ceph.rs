//! Maintenance beside Debian's real Ceph. n4 is no member, and runs Ceph's client.

use std::time::Duration;

use anyhow::{Context as _, Result, ensure};
use pvecm_e2e::{Lab, Options, upgrades, wait_until};
use serde_json::{Value, json};

use super::site::{
    self, REBOOT, SOON, add_shared_guest, copy_ceph_file, kill_plugin, start_plugin,
    wait_for_maintenance, with_reboots,
};
use crate::ssh::workstation::expect;
use crate::support::{HOSTS, condition, now_ms, wait_for, wait_ready};

/// Longer than the lab's Ceph waits before it marks an OSD out.
const DOWNTIME: Duration = Duration::from_secs(25);
const IS_CLEAN: &str =
    "timeout 20 ceph status | tr -d '\n' | grep 'quorum n1,n2,n3.*3 up.* 8 active+clean'";

fn up(name: &str) -> Result<Lab> {
    let packages = ["ceph-mon", "ceph-mgr", "ceph-osd", "ceph-mds"].map(str::to_owned).to_vec();
    let lab = site::up(Options { hosts: 4, packages, ..Options::scenario(name) }, &HOSTS)?;
    for name in HOSTS {
        copy_ceph_file(&lab.host(name)?, "set-up", "/root/set-up")?;
    }
    let n1 = lab.host("n1")?;
    n1.sh("./set-up configure")?;
    for step in ["monitor", "daemons"] {
        for name in HOSTS {
            wait_for(&lab, name, "test -s /etc/pve/priv/ceph-lab/mon")?;
            lab.host(name)?.sh(&format!("timeout 120 ./set-up {step}"))?;
        }
    }
    let client = lab.host("n4")?;
    for file in ["/etc/ceph/ceph.conf", "/etc/ceph/ceph.client.admin.keyring"] {
        client.write_file(file, n1.run(&["cat", file])?.as_bytes(), 0o600)?;
    }
    ceph(&lab, "osd pool create lab 8")?;
    wait_for(&lab, "n4", IS_CLEAN)?;
    // No application is enabled on the pool, and Ceph warns about that forever.
    copy_ceph_file(&client, "writer", "/root/writer")?;
    client
        .sh("systemd-run --unit=writer --property=StandardOutput=file:/root/writes /root/writer")?;
    wait_for(&lab, "n4", "ceph health detail | grep POOL_APP_NOT_ENABLED")?;
    // A new OSD is down until its disk is formatted.
    println!("marked out during the set-up: {:#?}", marked_out(&lab)?);
    Ok(lab)
}

fn ceph(lab: &Lab, arguments: &str) -> Result<String> {
    lab.host("n4")?.sh(&format!("timeout 60 ceph {arguments}"))
}

/// The OSDs with `noout`, and `all` for the global flag.
fn flagged(lab: &Lab) -> Result<Vec<String>> {
    let map: Value = serde_json::from_str(&ceph(lab, "osd dump --format=json")?)?;
    let osds = map["osds"].as_array().context("the map has no OSDs")?;
    let own = osds.iter().filter(|osd| osd["state"].to_string().contains("noout"));
    let global = map["flags"].to_string().contains("noout").then(|| "all".to_owned());
    Ok(own.map(|osd| format!("osd.{}", osd["osd"])).chain(global).collect())
}

fn wait_for_flags(lab: &Lab, expected: &[&str]) -> Result<()> {
    wait_until(SOON, &format!("noout on {expected:?}"), || match flagged(lab) {
        Ok(found) if found == expected => Ok(()),
        other => Err(format!("{other:?}")),
    })
}

/// The lines of Ceph's log in which it gives an OSD up.
fn marked_out(lab: &Lab) -> Result<Vec<String>> {
    let log = ceph(lab, "log last 10000 info cluster")?;
    Ok(log.lines().filter(|line| line.contains(" out (has been down")).map(str::to_owned).collect())
}

/// Fails if the flags differ from these, or if Ceph has given an OSD up since `before`.
fn require_untouched(lab: &Lab, flags: &[&str], before: &[String]) -> Result<()> {
    let found = flagged(lab)?;
    ensure!(found == flags, "noout is set on {found:?}");
    let mut lines = marked_out(lab)?;
    lines.retain(|line| !before.contains(line));
    ensure!(lines.is_empty(), "Ceph has begun to move data: {lines:#?}");
    Ok(())
}

/// The longest time between two writes since `from`. Fails if a write has failed.
fn longest_pause_ms(lab: &Lab, from: u64) -> Result<u64> {
    let mut times = vec![from];
    let until = now_ms();
    for line in lab.host("n4")?.run(&["cat", "writes"])?.lines() {
        let time =
            line.strip_suffix(" ok").with_context(|| format!("a write has failed: {line}"))?;
        times.extend(Some(time.parse::<u64>()?).filter(|time| (from..until).contains(time)));
    }
    lab.host("n4")?.sh("systemctl is-active writer")?;
    times.push(until);
    Ok(times.windows(2).map(|pair| pair[1] - pair[0]).max().unwrap_or_default())
}

/// Sets the global flag, and waits after each reboot until all placement groups are clean.
fn reboot_manually(lab: &Lab) -> Result<()> {
    ceph(lab, "osd set noout")?;
    for name in HOSTS {
        lab.host(name)?.power_off()?;
        std::thread::sleep(DOWNTIME);
        lab.host(name)?.boot()?;
        wait_for(lab, "n4", IS_CLEAN)?;
    }
    ceph(lab, "osd unset noout").map(drop)
}

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn three_nodes_are_upgraded_and_rebooted_while_a_client_writes() -> Result<()> {
    let lab = up("ceph-rolling")?;
    let began = now_ms();
    reboot_manually(&lab)?;
    let manual_ms = longest_pause_ms(&lab, began)?;
    wait_ready(&lab, SOON)?;
    add_shared_guest(&lab.host("n1")?, 100, "")?;
    for name in HOSTS {
        upgrades::install(&lab.host(name)?)?;
        upgrades::offer(&lab.host(name)?, 2, upgrades::ASKS_FOR_REBOOT)?;
    }
    let before = marked_out(&lab)?;
    let began = now_ms();
    let upgrade = || expect(&lab, "maintenance upgrade --yes", 0, &["is done"]).map(drop);
    let rebooted = with_reboots(&lab, DOWNTIME, upgrade)?;
    let own_ms = longest_pause_ms(&lab, began)?;
    println!("longest pause of the client: {own_ms} ms; with the manual procedure: {manual_ms} ms");
    ensure!(rebooted == HOSTS, "{rebooted:?}");
    require_untouched(&lab, &[], &before)?;
    lab.host("n1")?.sh("qm status 100 | grep running")?;
    // Without the flag, the same downtime does make Ceph give an OSD up.
    lab.host("n3")?.sh("systemctl stop ceph-osd@2")?;
    wait_until(DOWNTIME, "Ceph to mark osd.2 out", || match marked_out(&lab) {
        Ok(lines) if lines.iter().any(|it| !before.contains(it) && it.contains("osd.2")) => Ok(()),
        other => Err(format!("{other:?}")),
    })
}

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn no_flag_outlasts_a_crash_and_a_failed_osd_stops_the_run() -> Result<()> {
    let lab = up("ceph-crashes")?;
    ceph(&lab, "osd set-group noout osd.0")?;
    expect(&lab, "maintenance each --nodes n1 --yes --no-reboot -- true", 0, &["are done"])?;
    ensure!(flagged(&lab)? == ["osd.0"], "the administrator's flag is gone");
    everything_is_killed_halfway(&lab)?;
    the_last_osd_does_not_start(&lab)?;
    ceph_hangs(&lab)
}

fn everything_is_killed_halfway(lab: &Lab) -> Result<()> {
    start_plugin(lab, "maintenance each --nodes n2 --yes -- sleep 300")?;
    wait_for_maintenance(lab, "state", &json!("Granted"))?;
    kill_plugin(lab)?;
    lab.operator()?.kill()?;
    lab.host("n2")?.sh("systemctl kill --signal=KILL pvecm-agent")?;
    wait_for_flags(lab, &["osd.0", "osd.1"])?;
    lab.operator()?.start()?;
    expect(lab, "maintenance each --resume --yes --no-reboot -- true", 0, &["are done"])?;
    ensure!(flagged(lab)? == ["osd.0"]);

    // The node boots while the server is down.
    expect(lab, "maintenance begin n2", 0, &["noout is set on osd.1"])?;
    lab.control_plane()?.stop_api_server()?;
    lab.host("n2")?.power_off()?;
    lab.host("n2")?.boot()?;
    wait_for_flags(lab, &["osd.0"])?;
    lab.control_plane()?.start_api_server()?;
    expect(lab, "maintenance end", 0, &["has ended"])?;
    ensure!(flagged(lab)? == ["osd.0"]);
    Ok(())
}

fn the_last_osd_does_not_start(lab: &Lab) -> Result<()> {
    let n3 = lab.host("n3")?;
    let before = marked_out(lab)?;
    n3.sh("mv /var/lib/ceph/osd/ceph-2/keyring .")?;
    with_reboots(lab, Duration::ZERO, || {
        let each = format!("maintenance each --nodes n3 --timeout 100s {REBOOT}");
        expect(lab, &each, 1, &["Ceph's osd.2 is not up", "--resume"]).map(drop)
    })?;
    n3.sh(
        "mv keyring /var/lib/ceph/osd/ceph-2; systemctl reset-failed; systemctl restart ceph-osd@2",
    )?;
    expect(lab, &format!("maintenance each --resume {REBOOT}"), 0, &["are done"])?;
    require_untouched(lab, &["osd.0"], &before)?;
    longest_pause_ms(lab, now_ms()).map(drop)
}

/// Without a manager, `ceph osd ok-to-stop` never answers.
fn ceph_hangs(lab: &Lab) -> Result<()> {
    for name in HOSTS {
        lab.host(name)?.sh(&format!("systemctl stop ceph-mgr@{name}"))?;
    }
    let agent = || lab.host("n2")?.sh("systemctl show --property=MainPID pvecm-agent");
    let before = agent()?;
    expect(lab, "maintenance begin n2", 1, &["timed out after 20 s", "--ignore-ceph"])?;
    ensure!(agent()? == before && condition(lab, "Healthy")?.0 == "True");
    wait_for_flags(lab, &["osd.0"])?;
    wait_for(lab, "n2", "! pgrep --full 'ceph osd ok-to-sto[p]'")
}
