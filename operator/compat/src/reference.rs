//! Generates the manual's pages with the commands of `pvecmctl` and their flags.

use std::fmt::Write as _;

use clap::builder::StyledStr;
use clap::{Arg, Command};
use pvecm_core::reason::Program;
use pvecm_core::reason::program::for_reader;
use pvecmctl::commands::{Target, entries, route};

/// Asserts that the page has each command of this program that `pvecmctl` runs. `opening` is the
/// page's title and first paragraph.
#[track_caller]
pub fn assert_page(page: &str, opening: &str, target: Target, program: Command) {
    let mut program = program.disable_help_subcommand(true);
    program.build();
    let mut text = String::from("This page is generated from the commands' help.\n");
    let shared: Vec<&Arg> = visible(&program).filter(|arg| arg.is_global_set()).collect();
    if !shared.is_empty() {
        let _ = write!(text, "\nEach command also takes these flags:\n{}", table(&shared));
    }
    let all = leaves(&program, &[]).into_iter();
    let mut commands: Vec<_> =
        all.filter_map(|(words, command)| Some((typed(target, &words)?, command))).collect();
    commands.sort_by(|one, other| one.0.cmp(&other.0));
    for (name, command) in commands {
        text += &section(&name, command);
    }
    let text = format!("{opening}\n\n{}", for_reader(Program::Front, &text));
    crate::assert_generated(&format!("operator/docs/reference/{page}"), text.as_bytes());
}

/// The commands that have no subcommands, each with the words that lead to it.
fn leaves<'a>(command: &'a Command, words: &[&'a str]) -> Vec<(Vec<&'a str>, &'a Command)> {
    if !command.has_subcommands() {
        return vec![(words.to_vec(), command)];
    }
    let inner = command.get_subcommands().filter(|it| !it.is_hide_set());
    inner.flat_map(|it| leaves(it, &[words, &[it.get_name()]].concat())).collect()
}

/// The words after `pvecmctl` that reach this command of the program, if any do.
fn typed(target: Target, words: &[&str]) -> Option<String> {
    let is_listed = |line: &[&str]| entries().any(|it| it.name.split(' ').next() == Some(line[0]));
    let lines = [words.to_vec(), [&["server"], words].concat()];
    let line = lines.into_iter().find(|line| is_listed(line) && route(line) == (target, words))?;
    Some(line.join(" "))
}

fn visible(command: &Command) -> impl Iterator<Item = &Arg> {
    let is_builtin =
        |arg: &Arg| matches!(arg.get_action(), clap::ArgAction::Help | clap::ArgAction::Version);
    command.get_arguments().filter(move |arg| !arg.is_hide_set() && !is_builtin(arg))
}

fn section(name: &str, command: &Command) -> String {
    let mut own: Vec<&Arg> = visible(command).filter(|arg| !arg.is_global_set()).collect();
    own.sort_by_key(|arg| !arg.is_positional());
    let about = sentences(command.get_long_about().or_else(|| command.get_about()));
    format!("\n## {name}\n\n{about}\n{}", table(&own))
}

fn table(arguments: &[&Arg]) -> String {
    if arguments.is_empty() {
        return String::new();
    }
    let mut table = String::from("\n| Argument | Meaning |\n|---|---|\n");
    for arg in arguments {
        let short = arg.get_short().map(|letter| format!("`-{letter}`, ")).unwrap_or_default();
        let _ = writeln!(table, "| {short}`{arg}` | {} |", meaning(arg).replace('|', "\\|"));
    }
    table
}

fn meaning(arg: &Arg) -> String {
    let mut text = sentences(arg.get_long_help().or_else(|| arg.get_help()));
    if arg.is_required_set() && !arg.is_positional() {
        text += " Required.";
    }
    if !arg.get_action().takes_values() {
        return text;
    }
    let values = arg.get_possible_values().into_iter().filter(|it| !it.is_hide_set());
    let values = values.map(|it| format!("`{}`", it.get_name())).collect::<Vec<_>>();
    if !values.is_empty() {
        let _ = write!(text, " Values: {}.", values.join(", "));
    }
    for default in arg.get_default_values() {
        let _ = write!(text, " Default: `{}`.", default.display());
    }
    text
}

/// A help text in one line. clap drops the full stop after a single sentence.
fn sentences(help: Option<&StyledStr>) -> String {
    let help = help.map(ToString::to_string).unwrap_or_default();
    let line = help.split_whitespace().collect::<Vec<_>>().join(" ");
    format!("{}.", line.trim_end_matches('.'))
}
