//! The agent is downgraded and upgraded during a stage. Each version finishes the other's stage
//! from the agent's state file (ledger).

use std::path::Path;
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use pvecm_e2e::binaries;
use pvecm_e2e::lab::Lab;
use pvecm_e2e::network::Network;
use pvecm_e2e::previous_release::Previous;
use serde_json::Value;

use crate::previous_release::install;
use crate::rollback::{wait_rolled_back, wait_written};
use crate::support::{
    apply, apply_sample, assert_undisturbed, changes, current_conf, formed, now_ms, two_links,
    wait_ready,
};

const SOON: Duration = Duration::from_secs(90);

/// Time for two installations, one after the other, on a busy machine.
const CONFIRM_SECONDS: u32 = 30;

/// The host with the lowest node ID, which writes corosync.conf and rolls it back.
const LEADER: [&str; 1] = ["n1"];
const OTHERS: [&str; 2] = ["n2", "n3"];

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn a_stage_survives_an_agent_upgrade_and_downgrade() -> Result<()> {
    let older = ("the previous agent", Previous::find()?.package());
    let newer = ("the present agent", binaries::package()?);
    let lab = formed("upgrade")?;
    let began = now_ms();
    for (version, package) in [older, newer] {
        is_confirmed(&lab, &package)
            .with_context(|| format!("installing {version} on {OTHERS:?}"))?;
        is_rolled_back(&lab, &package)
            .with_context(|| format!("installing {version} on {LEADER:?}"))?;
    }
    assert_undisturbed(&lab, began)
}

/// Checks that agents of two versions commit a stage together.
fn is_confirmed(lab: &Lab, package: &Path) -> Result<()> {
    let before = changes(lab)?.len();
    install_in_a_stage(lab, &OTHERS, package)?;
    let outcomes = go_on(lab, before)?;
    ensure!(outcomes == ["Succeeded"], "{outcomes:?}");
    Ok(())
}

/// Checks that one version rolls back the other's write without the operator.
fn is_rolled_back(lab: &Lab, package: &Path) -> Result<()> {
    let before = changes(lab)?.len();
    let text = current_conf(lab)?;
    install_in_a_stage(lab, &LEADER, package)?;
    lab.operator()?.kill()?;
    wait_rolled_back(lab, &text, SOON)?;
    lab.operator()?.start()?;
    let outcomes = go_on(lab, before)?;
    ensure!(outcomes == ["RolledBack", "Succeeded"], "{outcomes:?}");
    Ok(())
}

/// Installs an agent package during a stage. A normal stage is shorter than an installation, so a
/// blocked link keeps this one waiting.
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

/// Unblocks the link, and returns the outcomes of all but the first `before` changes. Then removes
/// the link again.
fn go_on(lab: &Lab, before: usize) -> Result<Vec<Value>> {
    lab.host("n3")?.heal(Network::Net1)?;
    wait_ready(lab, SOON)?;
    ensure!(current_conf(lab)?.contains("ring1_addr"), "the link was not added");
    let ended = changes(lab)?.into_iter().skip(before);
    let outcomes = ended.map(|mut change| change["status"]["outcome"].take()).collect();
    apply_sample(lab, "three-nodes.yaml")?;
    wait_ready(lab, SOON)?;
    Ok(outcomes)
}
