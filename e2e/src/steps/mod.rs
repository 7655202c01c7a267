//! The steps of the production scenario and of the acceptance run: their actions, and the checks
//! that follow each.

mod action;
pub mod status;

use std::collections::BTreeSet;
use std::fs;
use std::path::PathBuf;

use anyhow::{Context as _, Result, ensure};
use serde::Deserialize;
use serde::de::DeserializeOwned;

use self::action::Action;
pub use self::action::matching;
use crate::command::Output;
use crate::hosts::Shell;
use crate::operator::repository;
use crate::record::Record;
use crate::{ha, judge};

/// The production scenario's steps, below the repository's root.
pub const PRODUCTION: &str = "e2e/tests/scenarios/production/steps.yaml";

/// The hosts that steps run on. Steps call the nodes `n1` to `n4`, the witness `w1`, and the machine
/// on which the administrator types `desk`.
pub trait Site: Sync {
    /// The actions that only this kind of site has.
    type OwnAction;

    /// The nodes that exist. A step's lists of nodes are reduced to them.
    fn nodes(&self) -> Vec<String>;
    /// A host, by the name that steps use.
    fn host(&self, name: &str) -> Result<Box<dyn Shell + '_>>;
    /// The directory in which the judge remembers the guests.
    fn directory(&self) -> PathBuf;
    /// The file of each node's recorder.
    fn record_file(&self) -> &'static str;
    /// Runs `pvecmctl` on the desk, without a terminal. `stdout` of the result has both streams.
    fn pvecmctl(&self, arguments: &str) -> Result<Output>;
    /// Runs kubectl, which must succeed.
    fn kubectl(&self, arguments: &[&str]) -> Result<String>;
    /// Cuts a node's power.
    fn crash(&self, name: &str) -> Result<()>;
    /// Switches a node on, and waits until it has booted.
    fn boot(&self, name: &str) -> Result<()>;
    /// Waits until a node has rebooted. Fails if the command that should cause that ends before.
    fn await_reboot(&self, name: &str, has_command_ended: &dyn Fn() -> bool) -> Result<()>;
    /// Takes an action of its own, and adds what the product has shown to `printed`.
    fn act(&self, action: &Self::OwnAction, printed: &mut Vec<String>) -> Result<()>;
}

/// One step.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
pub struct Step<Own> {
    /// Its name in reports.
    pub name: String,
    /// Whether the production scenario's short form has this step.
    #[serde(default)]
    pub short: bool,
    #[serde(rename = "do")]
    actions: Vec<Action<Own>>,
    /// The hosts that must work together afterwards. By default, all nodes.
    members: Option<Vec<String>>,
    /// The hosts that must work alone afterwards.
    #[serde(default)]
    standalone: Vec<String>,
    /// The members that may lack quorum during the step.
    #[serde(default)]
    interrupts: Vec<String>,
    /// Whether the step must raise no alarm.
    #[serde(default)]
    quiet: bool,
}

/// Reads a file of steps at run time, so that an edit of a step needs no compilation.
pub fn read<Entry: DeserializeOwned>(file: &str) -> Result<Vec<Entry>> {
    let path = repository().join(file);
    let text =
        fs::read_to_string(&path).with_context(|| format!("cannot read {}", path.display()))?;
    serde_yaml::from_str(&text).with_context(|| format!("cannot parse {}", path.display()))
}

impl<Own> Step<Own> {
    /// The command lines of `pvecmctl`.
    pub fn command_lines(&self) -> Vec<&str> {
        self.actions.iter().filter_map(Action::command_line).collect()
    }

    /// Runs the actions and the checks. Adds what the product has shown to `printed`.
    pub fn run(&self, site: &impl Site<OwnAction = Own>, printed: &mut Vec<String>) -> Result<()> {
        let members = self.members.as_ref().map_or(site.nodes(), |names| present(site, names));
        let mut steady = Vec::new();
        for name in members.iter().filter(|name| !self.interrupts.contains(name)) {
            let host = site.host(name)?;
            steady.push((clock_of(&host)?, host));
        }
        let earlier_alarms = self.quiet.then(|| alarms(site)).transpose()?;

        let earlier_output = printed.len();
        for action in &self.actions {
            action.run(site, printed)?;
        }

        judge::check_for_secrets(&site.host("n1")?, &printed[earlier_output..].concat())?;
        examine(site, &members)?;
        for name in present(site, &self.standalone) {
            examine(site, &[name])?;
        }
        for (began, host) in steady {
            let now = clock_of(&host)?;
            let record = Record::parse(&host.run(&["cat", site.record_file()])?)?;
            record.assert_quorate_throughout(host.name(), began, now)?;
        }
        if let Some(earlier) = earlier_alarms {
            let new = &alarms(site)? - &earlier;
            ensure!(new.is_empty(), "a false alarm: {new:?}");
        }
        Ok(())
    }
}

/// Those of these nodes that the site has.
fn present(site: &impl Site, names: &[String]) -> Vec<String> {
    let nodes = site.nodes();
    names.iter().filter(|name| nodes.contains(name)).cloned().collect()
}

fn examine(site: &impl Site, names: &[String]) -> Result<()> {
    let hosts = names.iter().map(|name| site.host(name)).collect::<Result<Vec<_>>>()?;
    judge::examine(&site.directory(), &hosts)?;
    for host in &hosts {
        ensure!(!ha::has_expired_watchdog(host)?, "the watchdog of {} has expired", host.name());
    }
    Ok(())
}

/// Milliseconds since 1970, by the clock that the host's recorder uses.
fn clock_of(host: &dyn Shell) -> Result<u64> {
    Ok(host.run(&["date", "+%s%3N"])?.trim().parse()?)
}

/// The codes of the problems that are listed, or have been.
fn alarms(site: &impl Site) -> Result<BTreeSet<String>> {
    let clusters = status::clusters(site)?;
    let problems = ["problems", "problemHistory"].map(|list| status::faults(&clusters, list));
    Ok(problems.iter().flatten().map(|problem| problem["code"].to_string()).collect())
}
