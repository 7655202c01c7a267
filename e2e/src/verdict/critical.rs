//! Finds the critical problems that the product reports in the seconds after a scenario's end.

use std::thread;
use std::time::{Duration, Instant};

use anyhow::{Context, Result};
use serde_json::Value;

use super::{items, objects};
use crate::hosts::Host;
use crate::lab::Lab;
use crate::wait::wait_until;

/// An agent reports a lost write after up to three polls of its history, which are 2 s apart.
const REPORTED_WITHIN: Duration = Duration::from_secs(7);
/// A problem that the scenario's last step has ended may still be listed for this long.
const ENDS_WITHIN: Duration = Duration::from_secs(15);

/// Fails if a critical problem with another code than the expected ones is listed, and stays.
pub(super) fn check(lab: &Lab, ended: Instant, expected: &[&str]) -> Result<()> {
    // Without an agent, a status is a scenario's test data.
    if !lab.hosts().iter().any(has_running_agent) || objects(lab, "pvehosts")?.is_empty() {
        return Ok(());
    }
    thread::sleep(REPORTED_WITHIN.saturating_sub(ended.elapsed()));
    let waited = wait_until(ENDS_WITHIN, "it to end", || {
        let mut found = listed(lab).map_err(|error| format!("{error:#}"))?;
        found.retain(|problem| !expected.iter().any(|code| problem["code"] == *code));
        if found.is_empty() { Ok(()) } else { Err(Value::from(found).to_string()) }
    });
    waited.context("the scenario ends with a critical problem that it does not expect")
}

/// The critical problems of all clusters, and the critical findings of the running agents. A cluster
/// lists a finding only 5 s later.
fn listed(lab: &Lab) -> Result<Vec<Value>> {
    let mut problems = Vec::new();
    for object in objects(lab, "pveclusters,pvehosts")? {
        let status = &object["status"];
        problems.extend(items(&status["problems"]).cloned());
        let name = object["metadata"]["name"].as_str().unwrap_or_default();
        if lab.host(name).is_ok_and(|host| has_running_agent(&host)) {
            problems.extend(items(&status["health"]["findings"]).cloned());
        }
    }
    problems.retain(|problem| problem["severity"] == "Critical");
    Ok(problems)
}

fn has_running_agent(host: &Host<'_>) -> bool {
    host.run(&["systemctl", "is-active", "pvecm-agent"]).is_ok()
}
