//! Checks that `check`, the page and `doctor` name the cause that the status has.

use anyhow::{Result, ensure};
use pvecm_core::health::Code;
use pvecm_crds::problem::Problem;
use pvecm_e2e::Lab;

use super::say;
use crate::ui::Page;

/// `doctor` looks once, and at one host. These need the reports of other nodes, a series of
/// observations, or a node that runs.
const UNKNOWN_TO_DOCTOR: [Code; 10] = [
    Code::NodeOffline,
    Code::AgentSilent,
    Code::AuthkeyDiffers,
    Code::ClockOffset,
    Code::DuplicateIdentity,
    Code::RunsOldAddresses,
    Code::WrongPrefix,
    Code::LinkLossy,
    Code::LinkFlaps,
    Code::StatusDaemonStuck,
];

/// `causes` has all problems that the status lists.
pub fn agree(lab: &Lab, problem: &Problem, causes: &[&str]) -> Result<()> {
    // `check` continues a sentence with the headline, and the page escapes it.
    let headline = problem.headline.to_lowercase();
    let check = say(lab, &["check"])?.split_whitespace().collect::<Vec<_>>().join(" ");
    ensure!(check.to_lowercase().contains(&headline), "`check` names another cause:\n{check}");
    let page = Page::serve(lab, &lab.control_plane()?.kubeconfig())?.html(lab)?;
    let page = page.to_lowercase().replace("&quot;", "\"");
    let faults = page.split_once("id=\"faults\"").unwrap_or_default().1;
    ensure!(faults.contains(&headline), "the page names another cause:\n{page}");
    if UNKNOWN_TO_DOCTOR.contains(&Code::named(&problem.code)) {
        return Ok(());
    }
    // The status cannot tell which node of a pair is affected.
    let nodes =
        [problem.node.as_deref().unwrap_or("n1")].into_iter().chain(problem.peer.as_deref());
    let mut reports = String::new();
    for node in nodes {
        reports += &lab.host(node)?.exec(&["pvecm-agent", "doctor"])?.stdout;
    }
    let names = |code: &str| reports.contains(&format!("({code})"));
    ensure!(names(&problem.code), "`doctor` names another cause:\n{reports}");
    // One node alone could easily guess these.
    for guess in ["NodeOffline", "LinkBlocked"] {
        let is_true = causes.iter().any(|cause| cause.starts_with(guess));
        ensure!(is_true || !names(guess), "`doctor` wrongly names {guess}:\n{reports}");
    }
    Ok(())
}
