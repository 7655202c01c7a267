//! Every command that changes or repairs a cluster, one after the other, in a lab that looks like
//! production. The judge follows each step. `production/steps.yaml` has the steps. The short form
//! uses the chart and a workstation. The long form runs the server and the commands on n1.

mod commands;
mod site;
mod step;

use std::time::Instant;

use anyhow::{Context as _, Result};
use pvecm_e2e::hosts::Layout;
use pvecm_e2e::{Lab, Level, Lifetime, Options};

pub use self::site::ROUTER;
use self::step::Step;

/// Names the step to begin with. The lab then stays up, and the next run continues in it.
const FROM_STEP: &str = "PVECM_FROM_STEP";

#[test]
fn everyday_commands_leave_a_working_cluster() -> Result<()> {
    let mut steps = Step::all()?;
    steps.retain(|step| step.short);
    run(site::options("prod-short", &[("n3", Layout::Bond)]), &steps)
}

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn every_command_leaves_a_working_cluster() -> Result<()> {
    let options = site::options("prod", &[("n3", Layout::Bond), ("n4", Layout::Vlans)]);
    run(Options { level: Level::Hosts, ..options }, &Step::all()?)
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

fn run_in(lab: &Lab, steps: &[Step]) -> Result<()> {
    for step in steps {
        let began = Instant::now();
        if let Err(error) = step.run(lab) {
            site::print_state(lab);
            return Err(error).with_context(|| format!("in the step `{}`", step.name));
        }
        println!("the step `{}` took {:.0?}", step.name, began.elapsed());
    }
    Ok(())
}
