//! corosync names a tracker of cmap by `random()`, and seeds that with the time of day at every new membership. Two
//! connections that are opened within one second, each after such a change, can get the same names. That is rare, so here
//! corosync draws one number only.

use std::fs;
use std::process::Command;
use std::time::Duration;

use anyhow::{Result, ensure};
use pvecm_e2e::command;

use crate::support::{apply_sample, changes, lab, wait_ready};

const LIBRARY: &str = "/usr/lib/one-number.so";

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn an_agent_follows_a_corosync_that_gives_its_connections_the_same_trackers() -> Result<()> {
    let (lab, library) = (lab("trackers")?, one_number()?);
    for host in lab.hosts() {
        host.write_file(LIBRARY, &library, 0o644)?;
        host.sh(&format!("echo LD_PRELOAD={LIBRARY} >>/etc/default/corosync"))?;
    }
    apply_sample(&lab, "three-nodes.yaml")?;
    wait_ready(&lab, Duration::from_secs(60))?;
    for host in lab.hosts() {
        host.sh(&format!("grep -q {LIBRARY} /proc/$(cat /run/corosync.pid)/maps"))?;
    }
    let made = changes(&lab)?.len();
    ensure!(made == 3, "three hosts took {made} changes");
    Ok(())
}

/// A library whose `random()` always says the same.
fn one_number() -> Result<Vec<u8>> {
    let folder = tempfile::tempdir()?;
    let made = folder.path().join("library");
    let mut cc = Command::new("cc");
    cc.args(["-shared", "-fPIC", "-xc", "-", "-o"]).arg(&made);
    command::run_with_input(&mut cc, b"long random(void) { return 4; }")?;
    Ok(fs::read(made)?)
}
