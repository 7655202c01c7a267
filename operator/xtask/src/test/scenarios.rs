//! Runs the end-to-end tests (scenarios), in groups that need different shares of the machine.

use std::path::PathBuf;

use anyhow::{Context as _, Result, ensure};

use super::Args;
use crate::count::Count;
use crate::nextest::{self, Tests};
use crate::passed::Passed;
use crate::step::{Priority, step_with_labs};

/// Cargo's name for the scenarios' binary.
pub const TARGET: &str = "--test=scenarios";

/// The scenario that keeps all cores busy for twenty minutes. Another lab would miss its deadlines
/// beside it.
const LOADS_ALL_CORES: &str = "health::idle::";

/// The other scenarios that fill two cores. Only `--all` has them.
const FILL_THE_MACHINE: [&str; 8] = [
    "outside_copy::real_storage::",
    "server::on_node::restarts_on_loaded_cores",
    "sixteen_hosts::",
    "link_quality::a_sound_link_passes_under_cpu_load",
    "own_kernel::",
    "networks::a_link_is_added_and_moved_on_a_",
    "health::last_boot::",
    "production::every_command_",
];

/// The short production scenario. Its host with its own kernel needs a core.
const NEEDS_A_CORE: &str = "production::everyday_";

/// The scenarios that need control over etcd, and so cannot run on an external Kubernetes cluster.
const NEED_OWN_STORE: [&str; 7] = [
    LOADS_ALL_CORES,
    "shared_cluster::",
    "idle_writes::an_idle_cluster_writes_only_leases",
    "lab::the_api_server_keeps_its_data_across_a_restart",
    "lab::a_write_to_the_api_is_seen_in_etcd",
    "external_api_server::",
    "etcd_restore::",
];

/// The scenarios by what may run beside them.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Group {
    /// Nothing.
    Alone,
    /// Work at idle priority, but no other lab.
    OneLab,
    /// Work at idle priority, and a second lab.
    TwoLabs,
    /// Any work without a lab, because this scenario loads all cores anyway.
    UnderLoad,
}

impl Group {
    fn filter(self) -> String {
        match self {
            Self::Alone => nextest::containing(&FILL_THE_MACHINE),
            Self::OneLab => nextest::containing(&[NEEDS_A_CORE]),
            Self::UnderLoad => nextest::containing(&[LOADS_ALL_CORES]),
            Self::TwoLabs => {
                let others = [Self::Alone, Self::OneLab, Self::UnderLoad].map(Self::filter);
                format!("(not {})", nextest::any(others))
            }
        }
    }

    const fn title(self) -> &'static str {
        match self {
            Self::Alone => "scenarios that fill the machine",
            Self::OneLab => "the short production scenario",
            Self::TwoLabs => "scenarios",
            Self::UnderLoad => "the scenario under load",
        }
    }
}

/// The scenarios that a run has to do.
#[derive(Debug)]
pub struct Scenarios<'run> {
    args: &'run Args,
    passed: &'run Passed,
    tests: Tests,
    /// The kubeconfig of an external Kubernetes cluster.
    cluster: Option<PathBuf>,
}

impl<'run> Scenarios<'run> {
    /// Fails if a name in the arguments matches no scenario, because that run would prove nothing.
    pub fn select(
        args: &'run Args,
        passed: &'run Passed,
        cluster: Option<PathBuf>,
    ) -> Result<Self> {
        let tests = Tests::build("the scenarios", Priority::Normal, &[TARGET])?;
        let known = tests.list("all()", args.runner_options())?;
        for part in &args.only {
            let hint = if args.all { "" } else { "; most scenarios need --all" };
            let is_known = known.iter().any(|name| name.contains(part));
            ensure!(is_known, "no scenario has `{part}` in its name{hint}");
        }
        if cluster.is_some() {
            println!("skipped, because they need their own etcd: {NEED_OWN_STORE:?}");
        }
        Ok(Self { args, passed, tests, cluster })
    }

    /// Whether the name of a selected scenario contains one of these strings.
    pub fn has_any(&self, parts: &[&str]) -> Result<bool> {
        self.has_match(&nextest::containing(parts))
    }

    fn has_match(&self, filter: &str) -> Result<bool> {
        let partition = self.args.shard.partition();
        let options = [self.args.runner_options(), &[&partition]].concat();
        Ok(!self.tests.list(&self.selected(filter), &options)?.is_empty())
    }

    /// Runs the selected scenarios of a group, and records each that passes.
    pub fn run(&self, group: Group, count: &mut Count) -> Result<()> {
        if !self.has_match(&group.filter())? {
            return Ok(());
        }
        let mut run = self.tests.run(Priority::Normal, &self.selected(&group.filter()))?;
        run.arg("--profile=scenarios").args(self.args.runner_options());
        run.arg(self.args.shard.partition());
        // An external Kubernetes cluster can host only one lab at a time.
        if group != Group::TwoLabs || self.cluster.is_some() {
            run.arg("--test-threads=1");
        }
        run.envs(self.cluster.iter().map(|kubeconfig| ("PVECM_USE_CLUSTER", kubeconfig)));
        if self.args.release {
            run.env("PVECM_RELEASE_OPERATOR", "1");
        }
        // Kubernetes then collects garbage less often, which saves a tenth of a short scenario's CPU time.
        run.env("GOGC", "400");
        // A scenario's error already says where it failed. A backtrace would only show the runner.
        run.env("RUST_LIB_BACKTRACE", "0");
        step_with_labs(group.title(), || count.add_and_report(run, |name| self.passed.add(name)))
    }

    /// Narrows a filter to the scenarios that this run still has to do.
    fn selected(&self, filter: &str) -> String {
        let mut filter = filter.to_owned();
        if !self.args.only.is_empty() {
            filter += &format!(" & {}", nextest::containing(&self.args.only));
        }
        if self.cluster.is_some() {
            filter += &format!(" - {}", nextest::containing(&NEED_OWN_STORE));
        }
        let passed = self.passed.earlier().map(|name| format!("test(={name})"));
        format!("{filter} - {}", nextest::any(passed))
    }
}

/// The path in KUBECONFIG, which must be a single file.
pub fn kubeconfig() -> Result<PathBuf> {
    let path = std::env::var_os("KUBECONFIG").map(PathBuf::from);
    let path = path.and_then(|path| path.canonicalize().ok()).filter(|path| path.is_file());
    path.context("--use-cluster needs KUBECONFIG to be the path of a single kubeconfig file")
}
