//! Follows the troubleshooting page for an /etc/pve that hangs.

use std::time::Duration;

use anyhow::{Result, ensure};
use pvecm_e2e::lab::Lab;
use pvecm_e2e::wait::wait_until;

use crate::support::{formed, get, now_ms, undisturbed, wait_ready};

const SOON: Duration = Duration::from_secs(90);

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn a_restart_of_pmxcfs_ends_the_hang_and_the_agent_continues() -> Result<()> {
    let lab = formed("hungpmxcfs")?;
    let (n3, began) = (lab.host("n3")?, now_ms());
    let agent = || n3.sh("systemctl show --property=MainPID pvecm-agent");
    let before = agent()?;
    n3.sh("systemctl kill --signal=SIGSTOP pve-cluster")?;
    wait_host(&lab, "n3 to report the hang", |ready| ready["reason"] == "DoesNotAnswer")?;

    n3.sh("systemctl restart pve-cluster")?;
    wait_host(&lab, "n3 to be ready", |ready| ready["status"] == "True")?;
    wait_ready(&lab, SOON)?;
    ensure!(agent()? == before, "the agent was restarted");
    undisturbed(&lab, &["n1", "n2"], began)
}

/// Waits for a state of n3's `Ready` condition.
fn wait_host(lab: &Lab, what: &str, holds: impl Fn(&serde_json::Value) -> bool) -> Result<()> {
    wait_until(SOON, what, || {
        let host = get(lab, &["pvehost", "n3"]).map_err(|error| format!("{error:#}"))?;
        let conditions = &host["status"]["conditions"];
        let mut all = conditions.as_array().into_iter().flatten();
        let is_met = all.any(|condition| condition["type"] == "Ready" && holds(condition));
        if is_met { Ok(()) } else { Err(conditions.to_string()) }
    })
}
