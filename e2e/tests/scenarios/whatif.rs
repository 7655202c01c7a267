//! Compares the what-if model's predictions with real corosync, corosync-qdevice and corosync-qnetd
//! daemons on every node.
//!
//! If they disagree, the model is wrong.

mod cluster;
mod table;

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};
use pvecm_core::conf::Document;
use pvecm_core::whatif::{Event, Outcome, VoteModel};
use pvecm_e2e::wait::wait_until;
use pvecm_e2e::{Lab, Level, Options};

use cluster::{Cluster, View};
use table::{CASES, Case};

/// Covers the token, consensus and `QDevice` timeouts on a busy machine.
const SETTLED: Duration = Duration::from_secs(60);

#[test]
fn predictions_match_real_daemons() -> Result<()> {
    agree("whatif", &CASES.iter().filter(|case| case.always).collect::<Vec<_>>())
}

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn remaining_predictions_without_a_witness_match_real_daemons() -> Result<()> {
    ensure!(CASES.len() >= 40, "the table has {} cases only", CASES.len());
    agree("whatif-alone", &rest(|case| !case.has_witness()))
}

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn remaining_predictions_with_a_witness_match_real_daemons() -> Result<()> {
    agree("whatif-witness", &rest(Case::has_witness))
}

/// Returns the matching cases that only run with `--all`.
fn rest(which: fn(&Case) -> bool) -> Vec<&'static Case> {
    CASES.iter().filter(|case| !case.always && which(case)).collect()
}

/// Runs every case on a real cluster, and reports all mismatches at the end.
fn agree(name: &str, cases: &[&Case]) -> Result<()> {
    let hosts = cases.iter().map(|case| case.nodes()).max().unwrap_or_default();
    let options = Options { level: Level::Debian, hosts, witnesses: 1, ..Options::scenario(name) };
    let lab = Lab::up(options, &mut |_| ())?;
    cluster::prepare(&lab)?;
    let mut differ = Vec::new();
    for (number, case) in (1..).zip(cases) {
        let began = Instant::now();
        let output = match run_case(&lab, case) {
            Ok(output) => output,
            Err(error) => {
                differ.push(format!("{case}: {error:#}"));
                format!("DIFFERS: {error:#}")
            }
        };
        println!("{number:>2} {case} ({:.1} s): {output}", began.elapsed().as_secs_f64());
    }
    let agree = cases.len() - differ.len();
    println!("{agree} of {} cases agree with real daemons", cases.len());
    ensure!(
        differ.is_empty(),
        "{} of {} differ:\n{}",
        differ.len(),
        cases.len(),
        differ.join("\n")
    );
    Ok(())
}

/// Starts a fresh cluster, causes the case's failure, and compares each node's settled state with
/// the prediction.
fn run_case(lab: &Lab, case: &Case) -> Result<String> {
    let text = case.conf();
    let model = VoteModel::of(&Document::parse(text.as_bytes()))?;
    let event = Event::read(&model, &case.asked()).context("the case is invalid")?;
    let outcome = Outcome::of(&model, &event)?;
    let cluster = Cluster::start(lab, case, &text, &model)?;
    cluster.suffer(&event)?;
    let predicted = views(&outcome);
    // The state must be stable, because a link failover can lose the token and split the membership
    // briefly.
    let mut since: Option<Instant> = None;
    wait_until(SETTLED, "the predicted state to be stable", || match cluster.shows(&predicted) {
        Ok(()) if since.get_or_insert_with(Instant::now).elapsed() >= case.stays() => Ok(()),
        Ok(()) => Err("the predicted state is not stable yet".to_owned()),
        Err(seen) => {
            since = None;
            Err(seen)
        }
    })
    .map_err(|error| {
        if case.has_witness() { error.context(cluster.votes_outside()) } else { error }
    })?;
    Ok(outcome.verdict(&BTreeMap::new()))
}

/// Returns the predicted view of each running node.
fn views(outcome: &Outcome) -> BTreeMap<u32, View> {
    let of_part = |part: &pvecm_core::whatif::Part| {
        let members: Vec<u32> = part.members.iter().map(|member| member.id.get()).collect();
        let view = |member: &pvecm_core::whatif::Member| View {
            members: members.clone(),
            quorate: member.quorate,
            total: member.present,
            expected: part.expected,
            needed: part.needed,
        };
        part.members.iter().map(|member| (member.id.get(), view(member))).collect::<Vec<_>>()
    };
    outcome.parts.iter().flat_map(of_part).collect()
}
