//! Holds every command that a message names to `pvecmctl` and to the program behind it.
//!
//! The messages are read from the sources, so none needs a test that triggers it.

use std::fs;
use std::path::Path;

use clap::Command;
use clap::error::{ContextKind, ErrorKind};
use pvecm_core::reason::{Program, program};
use pvecmctl::commands::entries;
pub use pvecmctl::commands::{Target, route};
use pvecmctl::forward::obstacle;

/// These programs print their messages as they are.
const VERBATIM: [&str; 3] = ["operator/agent/src", "operator/ctl/src", "operator/server/src"];
/// These messages get the reader's program when they are printed.
const FOR_READER: [&str; 4] =
    ["crds/src", "operator/cli/src", "operator/controller/src", "operator/core/src"];
/// The code that makes a step of the words in the string that follows.
const STEPS: [&str; 5] = [
    "Means::command(\"",
    "Means::command(format!(\"",
    ".plugin(\"",
    ".plugin(&format!(\"",
    "ShortForm::Command(\"",
];
/// The words that the administrator fills in.
const EXAMPLES: [(&str, &str); 7] = [
    ("CLUSTER", "prod"),
    ("HOST", "n1"),
    ("NAME", "n1"),
    ("NODE", "n1"),
    ("CODE", "SingleLink"),
    ("NETWORK", "10.0.0.0/24"),
    ("CIDR", "10.0.0.0/24"),
];

/// The path and contents of the files with this extension below these paths of the repository.
pub fn files(paths: &[&str], wanted: &str) -> Vec<(String, String)> {
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("../..");
    let mut paths = paths.iter().map(|path| root.join(path)).collect::<Vec<_>>();
    let mut found = Vec::new();
    while let Some(path) = paths.pop() {
        if path.is_dir() {
            let entries = fs::read_dir(path).expect("the directory is checked in");
            paths.extend(entries.flatten().map(|entry| entry.path()));
        } else if path.extension().is_some_and(|extension| extension == wanted) {
            let name = path.strip_prefix(&root).unwrap_or(&path).display().to_string();
            found.push((name, fs::read_to_string(&path).expect("the file is checked in")));
        }
    }
    found
}

/// Each source file without its comments and tests, with its messages as a node shows them.
fn sources() -> Vec<(String, String)> {
    let mut sources = files(&[&VERBATIM[..], &FOR_READER].concat(), "rs");
    sources.retain(|(file, _)| !file.contains("test") && !file.contains("/compat/"));
    // This file has the names themselves.
    sources.retain(|(file, _)| !file.ends_with("reason/program.rs"));
    for (file, text) in &mut sources {
        let lines = text.split("#[cfg(test)]\nmod tests").next().unwrap_or_default().lines();
        let lines: Vec<_> = lines.map(str::trim).filter(|line| !line.starts_with("//")).collect();
        let mut code = lines.join("\n").replace("\\\n", "").replace("\\\"", "'");
        for step in STEPS {
            code = code.replace(step, "\"pvecmctl ");
        }
        let is_verbatim = VERBATIM.iter().any(|directory| file.starts_with(directory));
        if is_verbatim {
            *text = code;
            continue;
        }
        // In the sources, a command may still lack the backticks with which it is printed.
        let code = code.replace(Program::Plugin.name(), Program::Front.name());
        let code = code.replace("\"pvecm-agent doctor", "\"pvecmctl doctor");
        *text = program::for_reader(Program::Front, &code);
    }
    sources
}

/// The commands that begin with these words, without them.
fn commands<'a>(code: &'a str, start: &'a str) -> impl Iterator<Item = &'a str> {
    let commands = code.split(start).skip(1).map(|rest| {
        let line = rest.split(['`', '"', '\n', ';', '&', '|']).next().unwrap_or_default();
        line.trim_end()
    });
    // A value in the place of the subcommand can be any.
    commands.filter(|line| line.starts_with(|first: char| first.is_ascii_lowercase()))
}

/// The words of a command. A value in braces becomes `1`, unless it only extends a word.
fn words(command: &str) -> Vec<String> {
    let mut filled = String::new();
    for (at, part) in command.split(['{', '}']).enumerate() {
        if at % 2 == 0 {
            filled += part;
        } else if !filled.ends_with(char::is_alphanumeric) {
            filled.push('1');
        }
    }
    let filled = EXAMPLES.iter().fold(filled, |line, (word, by)| line.replace(word, by));
    shlex::split(&filled).unwrap_or_else(|| filled.split(' ').map(str::to_owned).collect())
}

fn fault(program: &Command, arguments: &[String], has_values: bool) -> Option<String> {
    let line = ["pvecmctl"].into_iter().chain(arguments.iter().map(String::as_str));
    let error = program.clone().try_get_matches_from(line).err()?;
    let rejects = |kind| error.get(kind).is_some_and(|value| value.to_string() == "1");
    let rejects_a_value =
        rejects(ContextKind::InvalidValue) || rejects(ContextKind::InvalidSubcommand);
    let is_fine = error.kind() == ErrorKind::DisplayHelp || has_values && rejects_a_value;
    (!is_fine).then(|| error.kind().to_string())
}

/// Asserts that each command for this program parses, and that `pvecmctl` runs it from any node.
/// Returns their number.
#[track_caller]
pub fn assert_advice_runs(target: Target, program: &Command) -> usize {
    let mut faults = Vec::new();
    let mut seen = 0;
    for (file, code) in sources() {
        let agents = commands(&code, "`pvecm-agent ").chain(commands(&code, "\"pvecm-agent "));
        let agents = agents.map(|command| (command, true));
        for (command, is_direct) in commands(&code, "pvecmctl ").map(|it| (it, false)).chain(agents)
        {
            let words = words(command);
            let (routed, arguments) =
                if is_direct { (Target::Agent, words.as_slice()) } else { route(&words) };
            if routed == target && !command.starts_with("help") {
                seen += 1;
                let refusal = obstacle(&command.split(' ').collect::<Vec<_>>()).map(str::to_owned);
                let fault = fault(program, arguments, command.contains('{')).or(refusal);
                faults.extend(fault.map(|fault| format!("{file}: `{command}`: {fault}")));
            }
        }
    }
    assert!(faults.is_empty(), "{}", faults.join("\n"));
    seen
}

/// Asserts that `pvecmctl` lists exactly this program's visible commands, besides those
/// that are `left_out`.
#[track_caller]
pub fn assert_listed(target: Target, program: &Command, left_out: &[&str]) {
    let mut listed: Vec<&str> = left_out.to_vec();
    for entry in entries() {
        let words: Vec<&str> = entry.name.split(' ').collect();
        let (routed, arguments) = route(&words);
        if routed == target {
            let found = arguments.iter().try_fold(program, |it, word| it.find_subcommand(word));
            assert!(found.is_some(), "there is no command `{}`", entry.name);
            listed.extend(arguments.first());
        }
    }
    for command in program.get_subcommands().filter(|command| !command.is_hide_set()) {
        let name = command.get_name();
        assert!(listed.contains(&name), "add `{name}` to operator/ctl/src/commands.rs");
    }
}

/// Asserts that the help of each command has an example, and fits a console of 80 columns and 24
/// lines. [`assert_advice_runs`] parses the examples.
#[track_caller]
pub fn assert_short_help(program: &Command, left_out: &[&str]) {
    for command in program.get_subcommands() {
        if command.is_hide_set() || left_out.contains(&command.get_name()) {
            continue;
        }
        if command.has_subcommands() {
            assert_short_help(command, &[]);
            continue;
        }
        let mut asked = command.clone().term_width(80);
        let error = asked.try_get_matches_from_mut(["pvecmctl", "--help"]).err();
        let help = error.map(|it| it.to_string()).unwrap_or_default();
        assert!(help.lines().count() <= 24 && help.contains("\nExample: pvecmctl "), "{help}");
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Only the server's node has these programs.
    const NOT_ON_A_NODE: [&str; 3] = ["`kubectl ", "`kubectl-pvecm ", "`pvecm-server "];

    #[test]
    fn no_message_on_a_node_names_a_program_that_it_lacks() {
        let mut faults = Vec::new();
        for (file, code) in sources() {
            for program in NOT_ON_A_NODE {
                for rest in code.split(program).skip(1) {
                    let (command, after) = rest.split_once('`').unwrap_or_default();
                    if !after.starts_with(" on your workstation") {
                        faults.push(format!("{file}: {program}{command}`"));
                    }
                }
            }
        }
        assert!(faults.is_empty(), "name pvecmctl in these:\n{}", faults.join("\n"));
    }

    #[test]
    fn a_wrong_flag_is_a_fault_also_beside_a_value() {
        let count = clap::Arg::new("count").value_parser(["many"]);
        let program = Command::new("p").subcommand(Command::new("log").arg(count));
        let of = |command: &str| fault(&program, &words(command), command.contains('{'));
        assert_eq!((of("log {count}"), of("log many{flags}")), (None, None));
        assert!(of("log 1").is_some() && of("log many --all {x}").is_some());
    }
}
