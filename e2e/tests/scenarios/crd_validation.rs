//! The CRDs' schemas and CEL rules on a real API server.

use anyhow::{Context, Result, ensure};
use pvecm_crds::cases::{self, Case};
use pvecm_e2e::command;
use pvecm_e2e::lab::{Lab, Level, Options};
use pvecm_e2e::operator::repository;
use serde_json::{Value, json};

#[test]
fn the_api_server_enforces_the_crd_rules() -> Result<()> {
    let options = Options { hosts: 1, level: Level::Bare, ..Options::scenario("rules") };
    let lab = Lab::up(options, &mut |_| ())?;
    let crds = repository().join("crds/yaml").display().to_string();
    kubectl(&lab, &["apply", "--server-side", "-k", &crds], "")?;
    kubectl(&lab, &["wait", "--for=condition=Established", "crd", "--all", "--timeout=30s"], "")?;
    let cases = cases::all()?;
    ensure!(cases.iter().any(|case| case.refused.is_none()), "no case is accepted");
    for case in &cases {
        replay(&lab, case).with_context(|| format!("case `{}`", case.name))?;
    }
    println!("{} cases on a real API server", cases.len());
    columns_show_health_and_a_waiting_change(&lab, &cases)
}

/// Only the API server evaluates the paths of the columns.
fn columns_show_health_and_a_waiting_change(lab: &Lab, cases: &[Case]) -> Result<()> {
    let condition = |kind: &str, status: &str, reason: &str| {
        json!({"type": kind, "status": status, "reason": reason, "message": "",
               "lastTransitionTime": "2026-01-01T00:00:00Z"})
    };
    let problem =
        |code: &str, severity: &str| json!({"code": code, "severity": severity, "headline": ""});
    let ready = condition("Ready", "True", "AsWanted");
    let risk = problem("SingleLink", "Risk");
    let healthy = json!({"conditions": [ready, condition("Healthy", "True", "AsWanted")], "problems": [risk]});
    let unhealthy = json!({
        "conditions": [ready, condition("Healthy", "False", "FilesDeleted")],
        "problems": [problem("FilesDeleted", "Critical"), problem("SshStopped", "Warning"), risk],
    });
    let waiting =
        json!({"stage": "0/1", "conditions": [condition("Waiting", "True", "WaitingForApproval")]});
    let cluster = "two nodes with a network per link";
    for (case, status, expected) in [
        (cluster, healthy, "prod True True AsWanted AGE"),
        (cluster, unhealthy, "prod True False AsWanted FilesDeleted AGE"),
        ("a change", waiting, "prod-7 prod Live 0/1 WaitingForApproval AGE link 1 is added"),
    ] {
        let case = cases.iter().find(|it| it.name == case).context("no such case")?;
        let mut object = case.object.clone();
        kubectl(lab, &["apply", "--server-side", "-f", "-"], &object.to_string())?;
        object["status"] = status;
        let apply = ["apply", "--server-side", "--subresource=status", "-f", "-"];
        kubectl(lab, &apply, &object.to_string())?;
        let row = kubectl(lab, &["get", "--no-headers", &named(&object)?], "")?;
        let is_age = |cell: &str| cell.strip_suffix('s').is_some_and(|it| it.parse::<u8>().is_ok());
        let cells = row.split_whitespace().map(|cell| if is_age(cell) { "AGE" } else { cell });
        ensure!(cells.eq(expected.split(' ')), "`{row}` is not `{expected}`");
    }
    Ok(())
}

fn replay(lab: &Lab, case: &Case) -> Result<()> {
    let apply = ["apply", "--server-side", "--field-manager=rules", "-f", "-"];
    let status = [&apply[..], &["--subresource=status"]].concat();
    if let Some(old) = &case.old {
        kubectl(lab, &apply, &old.to_string())?;
        if case.status && !old["status"].is_null() {
            kubectl(lab, &status, &old.to_string())?;
        }
    }
    let verb = match (&case.old, case.status) {
        (None, false) => &["create", "-f", "-"][..],
        (Some(_), false) => &apply,
        (_, true) => &status,
    };
    let sent = kubectl(lab, verb, &case.object.to_string());
    // Clean up for the next case, whatever the result.
    kubectl(lab, &["delete", "--ignore-not-found", &named(&case.object)?], "")?;
    match (&case.refused, sent) {
        (None, sent) => sent.map(|_| ()).context("should be accepted"),
        (Some(expected), Ok(_)) => anyhow::bail!("should be refused: {expected}"),
        (Some(expected), Err(error)) => {
            let message = format!("{error:#}");
            ensure!(
                message.contains(expected),
                "refused for another reason than `{expected}`: {message}"
            );
            Ok(())
        }
    }
}

fn named(object: &Value) -> Result<String> {
    let kind = object["kind"].as_str().context("no kind")?;
    let name = object["metadata"]["name"].as_str().context("no name")?;
    Ok(format!("{kind}/{name}"))
}

fn kubectl(lab: &Lab, arguments: &[&str], input: &str) -> Result<String> {
    let mut kubectl = lab.control_plane()?.kubectl_command(arguments)?;
    command::run_with_input(&mut kubectl, input.as_bytes())
}
