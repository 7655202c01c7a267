//! Holds the production scenario to the plugin's list of commands.

use std::process::Command;

use anyhow::{Result, ensure};
use pvecm_e2e::{binaries, command};

use super::{Step, all_steps};

/// The commands that change neither a cluster nor its spec.
const CHANGE_NOTHING: [&str; 16] = [
    "check",
    "completion",
    "conf",
    "copy sheet",
    "explain",
    "export",
    "history",
    "hosts",
    "import",
    "merge-check",
    "notify test",
    "plan",
    "report",
    "status",
    "version",
    "whatif",
];

/// It needs a cluster that is lost. `outside_copy::cluster` runs it beside HA, a QDevice and the firewall.
const REBUILD: &str = "rebuild";
/// It serves the page. `page.yaml` has a step for each button, and a test of the plugin checks that.
const PAGE: &str = "ui";

#[test]
fn each_command_that_changes_a_cluster_has_a_step() -> Result<()> {
    let steps = all_steps()?;
    let lines: Vec<&str> = steps.iter().flat_map(Step::command_lines).collect();
    let mut missing = commands_below("")?;
    for exempt in CHANGE_NOTHING.into_iter().chain([REBUILD, PAGE]) {
        let before = missing.len();
        missing.retain(|command| !begins_with(command, exempt));
        ensure!(missing.len() < before, "the plugin has no command `{exempt}`");
    }
    missing.retain(|command| !lines.iter().any(|line| begins_with(line, command)));
    ensure!(missing.is_empty(), "production/steps.yaml has no step that runs {missing:?}");
    Ok(())
}

fn begins_with(line: &str, words: &str) -> bool {
    line.strip_prefix(words).is_some_and(|rest| rest.is_empty() || rest.starts_with(' '))
}

/// The complete commands that begin with these words, from the plugin's own help.
fn commands_below(words: &str) -> Result<Vec<String>> {
    let mut plugin = Command::new(binaries::find("kubectl-pvecm")?);
    let help = command::run(plugin.args(words.split_whitespace()).arg("-h"))?;
    if !help.lines().any(|line| line.starts_with("Usage:") && line.ends_with("<COMMAND>")) {
        return Ok(vec![words.to_owned()]);
    }
    let mut commands = Vec::new();
    for line in help.lines().take_while(|line| *line != "Options:") {
        let name = line.strip_prefix("  ").and_then(|rest| rest.split(' ').next());
        if let Some(name) = name.filter(|name| !["", "help"].contains(name)) {
            commands.extend(commands_below(format!("{words} {name}").trim())?);
        }
    }
    Ok(commands)
}
