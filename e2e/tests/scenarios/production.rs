//! Every command that changes or repairs a cluster, one after the other, in a lab that looks like
//! production. The judge follows each step. `production/steps.yaml` has the steps. The short form
//! uses the chart and a workstation. The long form runs the server and the commands on n1.

mod commands;
mod front;
mod page;
mod site;

use std::time::{Duration, Instant};

use anyhow::{Context as _, Result, ensure};
use pvecm_e2e::hosts::Layout;
use pvecm_e2e::steps;
use pvecm_e2e::{Lab, Level, Lifetime, Options};

pub use self::site::ROUTER;
use self::site::{LabAction, Production};
use crate::ssh::workstation::expect_on;
use crate::support::faults;
use crate::wording;

type Step = steps::Step<LabAction>;

/// Names the step to begin with. The lab then stays up, and the next run continues in it.
const FROM_STEP: &str = "PVECM_FROM_STEP";
const SET_UP: [&str; 2] = ["create", "guests"];
/// Longer than the status holds back any problem.
const IDLE_PERIOD: Duration = Duration::from_secs(140);

#[test]
fn everyday_commands_leave_a_working_cluster() -> Result<()> {
    let mut steps = all_steps()?;
    steps.retain(|step| step.short);
    run(site::options("prod-short", &[("n3", Layout::Bond)]), &steps)
}

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn every_command_leaves_a_working_cluster() -> Result<()> {
    let options = site::options("prod", &[("n3", Layout::Bond), ("n4", Layout::Vlans)]);
    run(Options { level: Level::Hosts, ..options }, &all_steps()?)
}

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn pvecmctl_works_on_a_node_without_the_server() -> Result<()> {
    let lab = site::build(Options { level: Level::Hosts, ..site::options("prod-ctl", &[]) })?;
    run_in(&lab, &all_steps()?[..1])?;
    front::run(&lab)
}

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn every_button_leaves_a_working_cluster() -> Result<()> {
    let mut steps = all_steps()?;
    steps.retain(|step| SET_UP.contains(&step.name.as_str()));
    steps.extend(read_steps(page::STEPS)?);
    run(Options { level: Level::Hosts, ..site::options("prod-page", &[]) }, &steps)
}

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn a_dead_node_is_deleted_by_hand() -> Result<()> {
    remove_by_hand("prod-dead", "delnode-of-a-dead-node")
}

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn a_running_node_is_deleted_by_hand() -> Result<()> {
    remove_by_hand("prod-del", "delnode-of-a-running-node")
}

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn a_node_is_separated_by_hand() -> Result<()> {
    remove_by_hand("prod-apart", "separation")
}

/// Builds four nodes with a QDevice, and takes one step of `manual_removals.yaml`.
fn remove_by_hand(lab: &str, removal: &str) -> Result<()> {
    let names = [SET_UP.as_slice(), &["apply", "node-add", "qdevice-add", removal]].concat();
    let mut steps = all_steps()?;
    steps.extend(read_steps("manual_removals.yaml")?);
    steps.retain(|step| names.contains(&step.name.as_str()));
    ensure!(steps.len() == names.len(), "a step of {names:?} is missing");
    run(site::options(lab, &[]), &steps)
}

/// Three nodes with the firewall, HA and running guests do nothing for a while.
#[test]
#[ignore = "runs with cargo xtask test --all"]
fn an_idle_cluster_raises_no_alarm() -> Result<()> {
    let lab = site::build(site::options("prod-idle", &[]))?;
    let mut steps = all_steps()?;
    steps.retain(|step| SET_UP.contains(&step.name.as_str()));
    run_in(&lab, &steps)?;
    let listed = || anyhow::Ok([faults(&lab, "problems")?, faults(&lab, "problemHistory")?]);
    let check = || expect_on(&site::desk(&lab)?, "check", 0, &["no cluster lists a problem"]);
    check()?;
    let before = listed()?;
    // The history of problems keeps an alarm that has ended.
    std::thread::sleep(IDLE_PERIOD);
    check()?;
    let after = listed()?;
    ensure!(after == before, "a false alarm: {after:?}");
    Ok(())
}

fn run(options: Options, steps: &[Step]) -> Result<()> {
    let Ok(first) = std::env::var(FROM_STEP) else {
        return run_in(&site::build(options)?, steps);
    };
    let first = steps.iter().position(|step| step.name == first);
    let first = first.with_context(|| format!("{FROM_STEP} names no step of this scenario"))?;
    let lab = match Lab::open(&options.name) {
        Err(_) if first == 0 => site::build(Options { lifetime: Lifetime::Detached, ..options })?,
        running => running?,
    };
    run_in(&lab, &steps[first..])
}

fn read_steps(file: &str) -> Result<Vec<Step>> {
    steps::read(&format!("e2e/tests/scenarios/production/{file}"))
}

fn all_steps() -> Result<Vec<Step>> {
    steps::read(steps::PRODUCTION)
}

fn run_in(lab: &Lab, steps: &[Step]) -> Result<()> {
    let mut printed = Vec::new();
    for step in steps {
        let began = Instant::now();
        if let Err(error) = step.run(&Production(lab), &mut printed) {
            site::print_state(lab);
            return Err(error).with_context(|| format!("in the step `{}`", step.name));
        }
        println!("the step `{}` took {:.0?}", step.name, began.elapsed());
    }
    wording::check_all(&printed)
}
