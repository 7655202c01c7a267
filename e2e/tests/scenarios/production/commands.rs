//! Holds the production scenario to the plugin's list of commands, and to their shortest forms.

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

/// Options that accept no harm, and that the lab needs: it has no packaged agent, and little time.
const NEUTRAL: [&str; 4] = ["--yes", "--package", "--heartbeat", "--ssh"];

#[test]
fn each_command_that_changes_a_cluster_has_a_step_in_its_shortest_form() -> Result<()> {
    let steps = all_steps()?;
    let lines: Vec<&str> = steps.iter().flat_map(Step::command_lines).collect();
    let mut missing = commands_below("")?;
    for exempt in CHANGE_NOTHING.into_iter().chain([REBUILD, PAGE]) {
        let before = missing.len();
        missing.retain(|command| !begins_with(command, exempt));
        ensure!(missing.len() < before, "the plugin has no command `{exempt}`");
    }
    let mut without_step = Vec::new();
    for command in missing {
        let usage = usage(&help(&command)?).to_owned();
        let is_needed = |word: &str| NEUTRAL.contains(&word) || usage.contains(word);
        let is_shortest =
            |line: &&str| line.split(' ').all(|word| !word.starts_with("--") || is_needed(word));
        if !lines.iter().copied().filter(is_shortest).any(|line| begins_with(line, &command)) {
            without_step.push(command);
        }
    }
    ensure!(without_step.is_empty(), "production/steps.yaml lacks the shortest {without_step:?}");
    Ok(())
}

fn help(words: &str) -> Result<String> {
    let mut plugin = Command::new(binaries::find("kubectl-pvecm")?);
    command::run(plugin.args(words.split_whitespace()).arg("-h"))
}

/// The line that names the required options.
fn usage(help: &str) -> &str {
    help.lines().find(|line| line.starts_with("Usage:")).unwrap_or_default()
}

fn begins_with(line: &str, words: &str) -> bool {
    line.strip_prefix(words).is_some_and(|rest| rest.is_empty() || rest.starts_with(' '))
}

/// The complete commands that begin with these words, from the plugin's own help.
fn commands_below(words: &str) -> Result<Vec<String>> {
    let help = help(words)?;
    if !usage(&help).ends_with("<COMMAND>") {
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
