//! `cargo xtask test`: runs the scenarios, fills the time that their labs leave with all other tests
//! and lints, and prints the totals.

mod scenarios;

use std::process::ExitCode;
use std::thread::{self, ScopedJoinHandle};

use anyhow::{Error, Result, anyhow};
use pvecm_lab_tools::cache;

use self::scenarios::{Group, Scenarios};
use crate::count::Count;
use crate::nextest::{self, Tests};
use crate::passed::Passed;
use crate::shard::{Part, Shard};
use crate::step::{Priority, step};
use crate::{
    bench, cargo, check, deny, fuzz, image, javascript, mutations, package, packages, release,
    sources, workflows,
};

/// The fuzzing time per parser, which is enough to rediscover earlier findings.
const FUZZ_SECONDS: u32 = 10;

/// The tests that need no lab, by name. The manifests of those that need root say `test = false`.
/// They have a build of their own, because cargo ignores `--test` beside `--tests`.
const UNIT_TARGETS: [(&str, &[&str]); 2] = [
    ("unit tests", &["--tests"]),
    ("tests that need root", &["--test=standin", "--test=recorder"]),
];

/// The options of `cargo xtask test`.
#[derive(Debug, clap::Args)]
#[expect(clippy::struct_excessive_bools, reason = "each is a flag")]
pub struct Args {
    /// Run every scenario, not one per capability.
    #[arg(long)]
    all: bool,
    /// Leave out what has already passed with the same sources and options.
    #[arg(long)]
    resume: bool,
    /// Run one share of the work, such as 2/4 for the second of four machines.
    #[arg(long, value_name = "NUMBER/TOTAL", default_value = "1/1")]
    shard: Shard,
    /// Run the scenarios on the cluster in KUBECONFIG (a single file), instead of starting
    /// control planes.
    #[arg(long)]
    use_cluster: bool,
    /// Run the named scenarios with the release operator and agent, to measure their times.
    #[arg(long, requires = "only")]
    release: bool,
    /// Run only the scenarios whose names contain one of these strings.
    only: Vec<String>,
}

impl Args {
    fn has(&self, part: Part) -> bool {
        self.only.is_empty() && self.shard.has(part)
    }

    const fn runner_options(&self) -> &'static [&'static str] {
        if self.all { &["--run-ignored=all"] } else { &[] }
    }
}

/// The totals and the errors of several steps. A failed step does not stop the others.
#[derive(Debug, Default)]
struct Results {
    count: Count,
    errors: Vec<Error>,
}

impl Results {
    fn add(&mut self, work: impl FnOnce(&mut Count) -> Result<()>) {
        self.errors.extend(work(&mut self.count).err());
    }

    fn wait_for(&mut self, thread: ScopedJoinHandle<'_, Self>) {
        match thread.join() {
            Ok(other) => {
                self.count.include(other.count);
                self.errors.extend(other.errors);
            }
            Err(_) => self.errors.push(anyhow!("a background step panicked")),
        }
    }

    fn of(work: impl FnOnce(&mut Count) -> Result<()>) -> Self {
        let mut results = Self::default();
        results.add(work);
        results
    }
}

/// Runs all tests, or only the scenarios that the arguments name.
pub fn run(args: &Args) -> Result<ExitCode> {
    let cluster = args.use_cluster.then(scenarios::kubeconfig).transpose()?;
    let passed = open_record(args)?;
    build(args)?;
    let scenarios = Scenarios::select(args, &passed, cluster)?;
    build_for_few_scenarios(args, &scenarios)?;
    let results = Run { args, passed: &passed, scenarios }.everything();
    for error in &results.errors {
        eprintln!("Error: {error:#}");
    }
    println!("{}", results.count);
    Ok(if results.errors.is_empty() { ExitCode::SUCCESS } else { ExitCode::FAILURE })
}

/// Named scenarios have a record of their own, so that trying one does not cost a long run its progress.
fn open_record(args: &Args) -> Result<Passed> {
    let Args { all, use_cluster, release, .. } = args;
    let key = cache::tag(&format!("{all} {use_cluster} {release} {:?}", sources::hashes()?));
    let file = if args.only.is_empty() { "passed-tests" } else { "passed-named-scenarios" };
    let path = cargo::target().join(file);
    if args.resume { Passed::resume(&path, &key) } else { Passed::start(&path, &key) }
}

/// Builds what the scenarios run and install. Inside a scenario, a build would starve the others.
fn build(args: &Args) -> Result<()> {
    packages::ensure()?;
    thread::scope(|scope| {
        let tools = scope.spawn(|| install_tools(args));
        cargo::build_lab(&["--bin=pvecm-server", scenarios::TARGET])?;
        tools.join().map_err(|_| anyhow!("the installation of the tools panicked"))?
    })?;
    package::pack_server(package::Build::Debug)
}

/// Each of these builds takes minutes, so a run without its scenarios leaves it out.
fn build_for_few_scenarios(args: &Args, scenarios: &Scenarios<'_>) -> Result<()> {
    if scenarios.has_any(&["image::", "kubelet::"])? {
        image::build(false)?;
    }
    if scenarios.has_any(&["published::"])? {
        release::rehearse()?;
    }
    if scenarios.has_any(&["previous_release::", "upgrade::"])? {
        step("building the previous release", || cargo::lab(&["previous".to_owned()]))?;
    }
    if args.release {
        bench::build_release()?;
    }
    Ok(())
}

fn install_tools(args: &Args) -> Result<()> {
    let linters: &[&str] = if args.has(Part::Lints) { &["lintian", "shellcheck"] } else { &[] };
    packages::install(&[packages::FOR_BROWSER_TESTS, linters].concat())?;
    javascript::install()?;
    nextest::install().map(drop)
}

struct Run<'run> {
    args: &'run Args,
    passed: &'run Passed,
    scenarios: Scenarios<'run>,
}

impl Run<'_> {
    /// The scenarios leave half of two cores idle, so the steps without a deadline run beside them.
    /// Some unit tests have deadlines. They are only built meanwhile.
    fn everything(&self) -> Results {
        let mut results = Results::of(|count| self.scenarios.run(Group::Alone, count));
        thread::scope(|scope| {
            let unit_tests = scope.spawn(|| self.build_unit_tests());
            let simulation = scope.spawn(|| Results::of(|count| self.simulation(count)));
            let lints = scope.spawn(|| self.lints());
            results.add(|count| self.scenarios.run(Group::OneLab, count));
            results.add(|count| self.scenarios.run(Group::TwoLabs, count));
            let unit_tests = unit_tests.join().unwrap_or_else(|_| Err(anyhow!("a build panicked")));
            match unit_tests {
                Ok(built) => {
                    for (name, tests) in built {
                        results.add(|count| self.unit_tests(name, &tests, count));
                    }
                }
                Err(error) => results.errors.push(error),
            }
            results.wait_for(simulation);
            results.wait_for(lints);
            let under_load =
                scope.spawn(|| Results::of(|count| self.scenarios.run(Group::UnderLoad, count)));
            results.add(|_| self.long_checks());
            results.wait_for(under_load);
        });
        results
    }

    /// Builds those that this run needs.
    fn build_unit_tests(&self) -> Result<Vec<(&'static str, Tests)>> {
        let mut built = Vec::new();
        for (name, targets) in UNIT_TARGETS {
            if self.args.has(Part::UnitTests) && !self.passed.earlier().any(|it| it == name) {
                built.push((name, Tests::build(&format!("the {name}"), Priority::Idle, targets)?));
            }
        }
        Ok(built)
    }

    fn unit_tests(&self, name: &str, tests: &Tests, count: &mut Count) -> Result<()> {
        let mut run = tests.run(Priority::Normal, "not binary(=sim)")?;
        run.env_remove(check::MAY_SKIP).args(self.args.runner_options());
        step(name, || count.add(run))?;
        self.passed.add(name)
    }

    /// Runs the simulation's tests. They only compute. The optimised build takes ten minutes, which only
    /// the seeds of `--all` repay.
    fn simulation(&self, count: &mut Count) -> Result<()> {
        if !self.args.has(Part::Simulation) {
            return Ok(());
        }
        self.passed.once("simulation", || {
            let mut options = vec!["--test=sim"];
            options.extend(self.args.all.then_some(cargo::OPTIMISED));
            let tests = Tests::build("the simulation", Priority::Idle, &options)?;
            let mut run = tests.run(Priority::Idle, "all()")?;
            run.args(self.args.runner_options());
            step("the simulation's seeds", || count.add(run))
        })
    }

    fn lints(&self) -> Results {
        let mut results = Results::default();
        if self.args.has(Part::Lints) {
            // nextest cannot run the examples in doc comments.
            let examples = ["test", "--quiet", "--locked", "--workspace", "--doc"];
            let examples =
                || step("examples in comments", || cargo::run_at(Priority::Idle, &examples));
            results.add(|_| self.passed.once("quick lints", check::quick_lints));
            results.add(|_| self.passed.once("cargo-deny", deny::check));
            results.add(|_| self.passed.once("workflows", workflows::check));
            results.add(|_| self.passed.once("lintian", || package::lint(Priority::Idle)));
            results.add(|_| self.passed.once("Clippy", || check::clippy(Priority::Idle)));
            results.add(|_| self.passed.once("examples in comments", examples));
        }
        results
    }

    /// The checks that only `--all` has time for. They compute and compile, so load does not harm them.
    fn long_checks(&self) -> Result<()> {
        if !self.args.all || !self.args.has(Part::LongChecks) {
            return Ok(());
        }
        let fuzzing = self.passed.once("fuzzing", || fuzz::run(None, FUZZ_SECONDS));
        let mutations = self.passed.once("mutations", mutations::check);
        fuzzing.and(mutations)
    }
}
