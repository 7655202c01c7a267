//! The agent of the version before takes the place of today's while a stage is under way, and the other way round: each
//! ends what the other has begun, by the ledger that it finds.

use std::path::Path;
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use pvecm_e2e::binaries;
use pvecm_e2e::lab::Lab;
use pvecm_e2e::network::Network;
use pvecm_e2e::previous_release::Previous;
use serde_json::Value;

use crate::previous_release::install;
use crate::rollback::{wait_undone, wait_written};
use crate::support::{
    apply, apply_sample, assert_undisturbed, changes, file_in_force, formed, now_ms, two_links,
    wait_ready,
};

const SOON: Duration = Duration::from_secs(90);

/// Time for two installations, one after the other, on a busy machine.
const CONFIRM_SECONDS: u32 = 30;

/// The host with the lowest id: it writes the file, and writes it back.
const LEADER: [&str; 1] = ["n1"];
const OTHERS: [&str; 2] = ["n2", "n3"];

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn an_upgrade_and_a_downgrade_in_the_middle_of_a_stage_end_it_well() -> Result<()> {
    let older = ("the previous agent", Previous::find()?.package());
    let newer = ("the present agent", binaries::package()?);
    let lab = formed("upgrade")?;
    let began = now_ms();
    for (version, package) in [older, newer] {
        is_confirmed(&lab, &package).with_context(|| format!("{version} comes to {OTHERS:?}"))?;
        is_undone(&lab, &package).with_context(|| format!("{version} comes to {LEADER:?}"))?;
    }
    assert_undisturbed(&lab, began)
}

/// Agents of two versions agree that the stage stays.
fn is_confirmed(lab: &Lab, package: &Path) -> Result<()> {
    let before = changes(lab)?.len();
    install_in_a_stage(lab, &OTHERS, package)?;
    let outcomes = go_on(lab, before)?;
    ensure!(outcomes == ["Succeeded"], "{outcomes:?}");
    Ok(())
}

/// One version writes back what the other has written, with no operator to tell it how.
fn is_undone(lab: &Lab, package: &Path) -> Result<()> {
    let (before, text) = (changes(lab)?.len(), file_in_force(lab)?);
    install_in_a_stage(lab, &LEADER, package)?;
    lab.operator()?.kill()?;
    wait_undone(lab, &text, SOON)?;
    lab.operator()?.start()?;
    let outcomes = go_on(lab, before)?;
    ensure!(outcomes == ["RolledBack", "Succeeded"], "{outcomes:?}");
    Ok(())
}

/// A stage is over sooner than an installation, so this one waits for a link that cannot connect yet.
fn install_in_a_stage(lab: &Lab, hosts: &[&str], package: &Path) -> Result<()> {
    lab.host("n3")?.block_udp(Network::Net1)?;
    let mut cluster = two_links();
    cluster["spec"]["rollout"]["confirmTimeoutSeconds"] = CONFIRM_SECONDS.into();
    apply(lab, &cluster)?;
    wait_written(lab)?;
    for host in hosts {
        install(lab, host, package)?;
        let ledger = lab.host(host)?.run(&["cat", "/var/lib/pvecm-agent/ledger.json"])?;
        let ledger: Value = serde_json::from_str(&ledger)?;
        ensure!(ledger["pending"].is_object(), "{host} is in no stage: {}", ledger["last"]);
    }
    Ok(())
}

/// Lets the link connect, and says how the changes after so many have ended. Then the link goes again.
fn go_on(lab: &Lab, before: usize) -> Result<Vec<Value>> {
    lab.host("n3")?.heal(Network::Net1)?;
    wait_ready(lab, SOON)?;
    ensure!(file_in_force(lab)?.contains("ring1_addr"), "the link is not in force");
    let ended = changes(lab)?.into_iter().skip(before);
    let outcomes = ended.map(|mut change| change["status"]["outcome"].take()).collect();
    apply_sample(lab, "three-nodes.yaml")?;
    wait_ready(lab, SOON)?;
    Ok(outcomes)
}
