//! Checks that the plugin accepts the commands in the documentation. They are parsed, not run.

use clap::error::ErrorKind;
use clap::{CommandFactory as _, Parser as _};
use pvecm_compat::advice::{Target, assert_advice_runs, assert_listed, files, route};
use pvecm_compat::reference;

use crate::cli::Args;

/// The ways to call the plugin: through kubectl or pvecmctl, directly, and in the end-to-end test lab.
const CALLS: [&str; 4] = ["kubectl pvecm ", "pvecmctl ", "kubectl-pvecm ", "-- pvecm "];

#[test]
fn every_command_in_a_code_block_parses() {
    let mut faults = Vec::new();
    let mut seen = 0;
    for (page, text) in pages() {
        for command in text.split("```").skip(1).step_by(2).flat_map(commands) {
            seen += 1;
            faults
                .extend(parse(&command).map(|(_, error)| format!("{page}: `{command}`: {error}")));
        }
    }
    assert!(faults.is_empty(), "{}", faults.join("\n"));
    assert!(seen > 40, "the docs have only {seen} commands");
}

/// A command in a sentence may omit required arguments.
#[test]
fn every_inline_command_uses_existing_subcommands_and_flags() {
    let mut faults = Vec::new();
    let mut seen = 0;
    for (page, text) in pages() {
        let prose: String = text.split("```").step_by(2).collect();
        for command in prose.split('`').skip(1).step_by(2).filter_map(call) {
            seen += 1;
            let wrong = parse(&command).filter(|(kind, _)| !is_only_short(*kind));
            faults.extend(wrong.map(|(_, error)| format!("{page}: `{command}`: {error}")));
        }
    }
    assert!(faults.is_empty(), "{}", faults.join("\n"));
    assert!(seen > 40, "the docs name only {seen} commands");
}

/// Flux deletes the fields of kubectl's own field managers. A cluster's spec is edited in Git instead.
#[test]
fn every_documented_edit_with_kubectl_survives_a_sync_by_flux() {
    let edits = ["edit pvehost ", "patch pvehost ", "patch pvecluster ", "annotate pvecluster "];
    let flag = format!("--field-manager={}", crate::connection::field_owner::FIELD_MANAGER);
    let mut faults = Vec::new();
    let mut seen = 0;
    for (page, text) in pages() {
        for command in text.split(['`', '\n']) {
            let Some(words) = command.strip_prefix("kubectl ") else { continue };
            // A sync leaves a status alone, and does not bring a finalizer back.
            let is_exempt = words.contains("--subresource=status") || words.contains("finalizers");
            if edits.iter().any(|edit| words.starts_with(edit)) && !is_exempt {
                seen += 1;
                faults.extend((!words.contains(&flag)).then(|| format!("{page}: `{command}`")));
            }
        }
    }
    assert!(faults.is_empty(), "these commands lack {flag}:\n{}", faults.join("\n"));
    assert!(seen >= 5, "the docs have only {seen} such commands");
}

#[test]
fn pvecmctl_has_the_plugins_commands_and_runs_their_advice() {
    // That command prints the script for kubectl's completion.
    assert_listed(Target::Plugin, &Args::command(), &["completion"]);
    assert!(assert_advice_runs(Target::Plugin, &Args::command()) > 100);
}

#[test]
fn the_reference_matches_the_command_line() {
    let opening = "# Commands for the cluster\n\nType `pvecmctl` before each of these \
                   [commands](plugin.md). With your own Kubernetes, type `kubectl pvecm` instead.";
    reference::assert_page("cluster-commands.md", opening, Target::Plugin, Args::command());
}

#[test]
fn commands_are_extracted_and_wrong_ones_are_reported() {
    let block =
        "console\n$ kubectl pvecm conf lint a | grep 'x y'\na kubectl pvecm status\n$ cat a\n";
    assert_eq!(commands(block), ["kubectl pvecm conf lint a"]);
    let block = "console\n$ cargo xtask lab kubectl -- pvecm status three-nodes\n";
    assert_eq!(commands(block), ["-- pvecm status three-nodes"]);
    assert!(parse("-- pvecm status three-nodes").is_none());
    let block = "sh\nsudo true  # x\nkubectl pvecm host dead n1 --because \"a b\"   # said\n";
    assert_eq!(commands(block), ["kubectl pvecm host dead n1 --because \"a b\""]);
    assert_eq!(commands("yaml\nkubectl pvecm status\n"), [""; 0]);
    assert!(parse("kubectl pvecm host dead n1 --because \"a b\"").is_none());
    let kind = |command| parse(command).map(|(kind, _)| kind);
    assert_eq!(kind("kubectl pvecm stat x"), Some(ErrorKind::InvalidSubcommand));
    assert_eq!(kind("kubectl pvecm status x --all"), Some(ErrorKind::UnknownArgument));
    assert_eq!(kind("kubectl pvecm host back"), Some(ErrorKind::MissingRequiredArgument));
}

/// The path and contents of the README and of every page.
fn pages() -> Vec<(String, String)> {
    files(&["README.md", "operator/docs"], "md")
}

/// The plugin's commands in a code block. In a console block, only lines with a prompt count.
fn commands(block: &str) -> Vec<String> {
    let (language, lines) = block.split_once('\n').unwrap_or_default();
    let prompt = match language {
        "console" => "$ ",
        "sh" => "",
        _ => return Vec::new(),
    };
    lines.lines().filter_map(|line| line.strip_prefix(prompt)).filter_map(call).collect()
}

/// The command in a line, up to a pipe, a redirection or a comment.
pub fn call(line: &str) -> Option<String> {
    let at = CALLS.iter().filter_map(|call| line.find(call)).min()?;
    let ends = [" | ", " > ", " >> ", " < ", " #", " && ", "; "];
    let is_unquoted = |end: &usize| line[at..at + end].matches('"').count().is_multiple_of(2);
    let end = ends.iter().filter_map(|end| line[at..].find(end)).filter(is_unquoted).min();
    Some(line[at..end.map_or(line.len(), |end| at + end)].trim().to_owned())
}

/// The usage error of a command, if it is the plugin's and has one.
pub fn parse(command: &str) -> Option<(ErrorKind, String)> {
    let words = shlex::split(command).unwrap_or_default();
    let name = words.iter().position(|word| word.ends_with("pvecm") || word == "pvecmctl");
    let words = &words[name.unwrap_or_default()..];
    if let [name, arguments @ ..] = words
        && name == "pvecmctl"
        && (route(arguments).0 != Target::Plugin || arguments.iter().any(|word| word == "help"))
    {
        return None;
    }
    let error = Args::try_parse_from(words).err()?;
    Some((error.kind(), error.to_string()))
}

/// Whether the only fault is a missing argument or a placeholder.
const fn is_only_short(kind: ErrorKind) -> bool {
    use ErrorKind::{
        DisplayHelpOnMissingArgumentOrSubcommand, InvalidValue, MissingRequiredArgument,
        MissingSubcommand, ValueValidation,
    };
    matches!(
        kind,
        DisplayHelpOnMissingArgumentOrSubcommand
            | InvalidValue
            | MissingRequiredArgument
            | MissingSubcommand
            | ValueValidation
    )
}
