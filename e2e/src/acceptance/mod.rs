//! The acceptance run: the production scenario's steps on fresh Proxmox VE hosts, reached over SSH.
//!
//! It reads the hosts ([`survey`]), chooses the steps and fills in the hosts' names ([`plan`]), asks,
//! and runs the steps ([`site`]). It rewrites its [`report`] before and after each.

mod plan;
mod report;
mod site;
mod survey;

use std::io::{self, Write as _};
use std::path::PathBuf;
use std::process::ExitCode;
use std::time::Instant;

use anyhow::{Context as _, Result, ensure};

use self::plan::{Planned, Work};
use self::report::{Outcome, Report};
use self::site::{Power, RemoteSite};
use self::survey::Survey;
use crate::binaries;
use crate::operator::repository;

/// The options of `cargo xtask acceptance`.
#[derive(Debug, clap::Args)]
pub struct Arguments {
    /// Three or four fresh Proxmox VE hosts, as SSH destinations such as `root@192.0.2.11`.
    #[arg(value_name = "NODE", required = true, num_args = 3..=4)]
    nodes: Vec<String>,
    /// A Debian machine for the QDevice, as an SSH destination.
    #[arg(long, value_name = "HOST")]
    witness: Option<String>,
    /// A shell command of this machine that cuts a node's power at once. `{host}` stands for the
    /// node's SSH destination.
    #[arg(long, value_name = "COMMAND", requires = "power_on")]
    power_off: Option<String>,
    /// The shell command that switches that node on again.
    #[arg(long, value_name = "COMMAND", requires = "power_off")]
    power_on: Option<String>,
    /// Use this file instead of ssh's usual configuration.
    #[arg(long, value_name = "FILE")]
    ssh_config: Option<PathBuf>,
    /// Test this package of pvecm-server, instead of building one.
    #[arg(long, value_name = "FILE")]
    package: Option<PathBuf>,
    /// Where to write the report [default: target/acceptance-report.md].
    #[arg(long, value_name = "FILE")]
    report: Option<PathBuf>,
    /// Do not ask.
    #[arg(long)]
    yes: bool,
}

impl Arguments {
    /// Exits with 1 if a step has failed.
    pub fn run(self) -> Result<ExitCode> {
        let package = self.package.map_or_else(binaries::server_package, Ok)?;
        let survey = Survey::take(&self.nodes, self.witness.as_deref(), self.ssh_config.as_deref())
            .context("no host was changed")?;
        let power = self.power_off.zip(self.power_on).map(|(off, on)| Power { off, on });
        let steps = plan::choose(&survey, power.is_some())?;
        let file = self.report.unwrap_or_else(|| repository().join("target/acceptance-report.md"));
        let mut report = Report::new(file, &package, &survey, &steps)?;

        println!("{}\n{}", survey.describe(), plan::describe(&survey, &steps));
        ensure!(self.yes || is_confirmed()?, "the answer was not `yes`, so no host was changed");

        let site = RemoteSite::new(&survey, power, package)?;
        let has_passed = run_steps(&site, &steps, &mut report)?;
        println!("\n{}\nThe report is {}.", report.summary(), report.file().display());
        if has_passed {
            return Ok(ExitCode::SUCCESS);
        }
        println!("The hosts stay as the failed step has left them, so that you can examine them.");
        Ok(ExitCode::FAILURE)
    }
}

fn is_confirmed() -> Result<bool> {
    print!("Type `yes` if nothing on these hosts is needed: ");
    io::stdout().flush()?;
    let mut answer = String::new();
    io::stdin().read_line(&mut answer).context("cannot read the answer")?;
    Ok(answer.trim() == "yes")
}

/// Stops at the first step that fails, because each builds on the earlier ones.
fn run_steps(site: &RemoteSite<'_>, steps: &[Planned], report: &mut Report) -> Result<bool> {
    for (index, step) in steps.iter().enumerate() {
        let work: &dyn Fn() -> Result<()> = match &step.work {
            Work::Install => &|| site.install(),
            Work::Run(step) => &|| step.run(site, &mut Vec::new()),
            Work::Remove => &|| site.remove(),
            Work::Skip(_) => continue,
        };
        println!("\n== {}", step.name);
        report.set(index, Outcome::Interrupted)?;
        let began = Instant::now();
        let result = work();
        let time = began.elapsed();
        if let Err(error) = result {
            println!("{error:#}\n== {} has failed", step.name);
            let evidence = format!("{error:#}\n{}", site.evidence());
            report.set(index, Outcome::Failed { time, evidence })?;
            return Ok(false);
        }
        println!("== {} has passed in {} s", step.name, time.as_secs());
        report.set(index, Outcome::Passed { time })?;
    }
    Ok(true)
}
