//! Runs the rows of a table of faults.

use std::time::{Duration, Instant};

use anyhow::{Context as _, Result, bail, ensure};
use pvecm_core::health::Code;
use pvecm_crds::problem::Problem;
use pvecm_e2e::{Lab, wait_until};
use serde_json::{Value, json};

use super::{Fault, PROMPT, STAYS, advice, faults, run, run_for, say, screens, wait_healthy};
use crate::support::{CLUSTER, condition, faults as listed, get, judge};

/// The agent inspects a daemon that has just restarted, and the status lists the result after 5 s.
/// systemd forgets the failed starts after 10 s.
const STAYS_AFTER_RESTART: Duration = Duration::from_secs(10);

impl Fault {
    fn name(&self) -> String {
        format!("{}: {}", self.causes.join(", "), self.says)
    }
}

/// A row that fails does not end the run. If it leaves the cluster broken, the next one gets a new lab.
pub fn check_all(build: impl Fn() -> Result<Lab>, table: &[Fault]) -> Result<()> {
    let words = std::env::var("PVECM_FAULT").unwrap_or_default();
    let mut failed = Vec::new();
    let is_selected = |fault: &&Fault| words.split('|').any(|it| fault.name().contains(it));
    let selected: Vec<_> = table.iter().filter(is_selected).collect();
    ensure!(!selected.is_empty(), "no row of this scenario has `{words}`");
    let mut healthy = None;
    for fault in selected {
        let lab = healthy.take().map_or_else(&build, Ok)?;
        let name = fault.name();
        let began = Instant::now();
        let mut problem = None;
        let diagnosed = run(&lab, fault.inject).and_then(|()| diagnose(&lab, fault, &mut problem));
        let repaired = repair(&lab, fault, problem);
        if repaired.is_ok() {
            healthy = Some(lab);
        } else {
            println!("{}", logs(&lab));
        }
        let errors: Vec<_> = [diagnosed, repaired].into_iter().filter_map(Result::err).collect();
        let verdict = if errors.is_empty() { "ok" } else { "FAILED" };
        println!("{verdict} {name} ({:.0?})", began.elapsed());
        for error in errors {
            println!("{error:#}");
            failed.push(format!("{name}: {error:#}"));
        }
    }
    ensure!(failed.is_empty(), "{failed:#?}");
    Ok(())
}

/// All screens name the cause, and it stays after a restart of its daemon. `named` gets the problem
/// as the administrator has last read it.
fn diagnose(lab: &Lab, fault: &Fault, named: &mut Option<Problem>) -> Result<()> {
    let problem = named.insert(is_named(lab, fault, STAYS)?).clone();
    screens::agree(lab, &problem, fault.causes)?;
    if Code::named(&problem.code).is_trial() {
        ensure!(advice::repeat_trial(lab, &problem).is_err(), "the printed test passes");
    }
    if let Some((node, unit)) = problem.node.as_deref().zip(advice::affected_unit(&problem)) {
        // systemd would refuse to start a unit that has just failed several times.
        lab.host(node)?.sh(&format!(
            "systemctl reset-failed {unit} || true; systemctl restart {unit} || true"
        ))?;
        let again = is_named(lab, fault, STAYS_AFTER_RESTART).context("after a restart")?;
        // A restart of sshd repeats the trials.
        let has_stayed = unit != "ssh" || again.since == problem.since;
        *named = Some(again);
        ensure!(has_stayed, "the problem left the list after a restart of sshd");
    }
    Ok(())
}

/// The steps make the cluster work, in the eyes of the product and of the judge.
fn repair(lab: &Lab, fault: &Fault, named: Option<Problem>) -> Result<()> {
    // The steps may have changed, for example to the approval of a repair.
    let is_same = |it: &Problem| named.as_ref().is_none_or(|named| named.code == it.code);
    let current = problems(lab)?.into_iter().find(is_same);
    let problem = current.or(named);
    run_for(lab, fault.repair, problem.as_ref())?;
    wait_healthy(lab)?;
    if let Some(problem) = problem.filter(|it| Code::named(&it.code).is_trial()) {
        wait_until(PROMPT, "the printed test to pass", || {
            advice::follow(lab, &problem).map_err(|error| format!("{error:#}"))
        })?;
    }
    let cluster = get(lab, &["pvecluster", CLUSTER])?;
    let nodes = cluster["spec"]["nodes"].as_array().into_iter().flatten();
    judge(lab, &nodes.filter_map(|node| node["name"].as_str()).collect::<Vec<_>>())
}

pub fn problems(lab: &Lab) -> Result<Vec<Problem>> {
    Ok(serde_json::from_value(json!(listed(lab, "problems")?))?)
}

/// corosync's state and the latest messages, which tell whether corosync or an agent is stuck.
fn logs(lab: &Lab) -> String {
    let read = "timeout 5 corosync-quorumtool -s 2>&1
        journalctl -o short-precise -n 25 -u corosync -u pvecm-agent";
    lab.hosts().into_iter().filter_map(|host| host.sh(read).ok()).collect()
}

/// Waits until the status has named the fault for some time, and returns its first problem.
pub fn is_named(lab: &Lab, fault: &Fault, stays: Duration) -> Result<Problem> {
    let began = Instant::now();
    let mut named_after = None;
    let mut wrong = None;
    let problems = wait_until(fault.within + stays, "the cause to be named", || {
        let problems = listed(lab, "problems").map_err(|error| format!("{error:#}"))?;
        let causes: Vec<String> = problems.iter().map(cause).collect();
        if causes.iter().any(|cause| !fault.causes.contains(&cause.as_str())) {
            wrong = Some(json!(problems));
        }
        named_after =
            (causes == fault.causes).then(|| named_after.unwrap_or_else(|| began.elapsed()));
        let has_stayed = named_after.is_some_and(|after| began.elapsed() >= after + stays);
        if has_stayed { Ok(problems) } else { Err(json!(problems).to_string()) }
    })?;
    if let Some(wrong) = wrong {
        bail!("a symptom or a wrong cause was listed: {wrong}");
    }
    let screen = say(lab, &["status", CLUSTER])?;
    println!("{}", screen.split("\nQuorum ").next().unwrap_or_default());
    ensure!(problems[0].to_string().contains(fault.says), "it does not say `{}`", fault.says);
    let line = say(lab, &["status", CLUSTER, "--check"])?;
    ensure!(!line.starts_with("PVECM OK") && !screen.contains(": Ready\n"), "{line}");
    let is_about_files =
        faults::pmxcfs::BREAK_FILES.iter().any(|code| problems[0]["code"] == *code);
    ensure!(!is_about_files || condition(lab, "Ready")?.0 == "False", "the cluster is Ready");
    println!("named after {:.1?}", named_after.unwrap_or_default());
    Ok(serde_json::from_value(problems[0].clone())?)
}

fn cause(problem: &Value) -> String {
    let words = ["code", "node"].map(|key| problem[key].as_str());
    words.into_iter().flatten().collect::<Vec<_>>().join(" ")
}
