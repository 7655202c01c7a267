//! What `--help` ends with: examples for each command, and the exit codes.

use std::fmt::Write as _;

use clap::Command;
use clap::builder::StyledStr;

/// See [`crate::exit::Verdict`].
pub const EXIT_CODES: &str = "\
Exit codes:
  0  All is well
  1  There is something to say: findings, differences, or a refusal
  2  The command line is wrong, or a file or an object cannot be read or written";

/// What for, and what is typed behind `kubectl pvecm`. Each is shown by the command that it begins with.
const EXAMPLES: &[(&str, &str)] = &[
    ("How is the cluster?", "status prod"),
    ("Follow a change as it goes", "status prod --watch"),
    ("Round trip and loss between all members", "status prod --links --measure"),
    ("Why does nothing happen?", "explain prod"),
    ("What a reason means, without a cluster", "explain --reason HaNotIdle"),
    ("What happens next, with the lines that change", "plan prod --diff"),
    ("What a spec would do to a file", "plan --file prod.yaml --conf corosync.conf"),
    ("Only the change that `plan` has shown", "approve prod-7"),
    ("Whatever waits just now", "approve prod"),
    ("Before hosts are upgraded and rebooted", "pause prod"),
    ("After the last host is back", "resume prod"),
    ("What was changed, and how it ended", "history prod"),
    ("With names, and whether a person approved", "history prod -o wide"),
    ("From what the enrolled hosts run", "import prod > prod.yaml"),
    ("From a file", "import prod --conf corosync.conf"),
    ("Every single failure", "whatif prod"),
    ("A node and a link at the same time", "whatif prod --lose n1 --cut link:0"),
    ("Two rooms that lose each other", "whatif --conf corosync.conf --partition n1,n2/n3,n4"),
    (
        "One of three is left",
        "recover prod --survivors n1 --dead n2,n3 --because \"room 2 burnt down\"",
    ),
    ("To attach to a question", "report prod -o report.tar.gz"),
    ("All machines of a namespace", "hosts -n pve"),
    ("Those of one cluster, with versions and how long their tokens last", "hosts prod -o wide"),
    ("A file for `pvecm-agent enrol` on the host", "host enrol n1 -n pve -o n1.yaml"),
    ("A line to paste on a witness", "host enrol w1 --witness --one-line"),
    ("Its token has expired or leaked", "host enrol n1 --renew"),
    ("It crashed and stays off", "host dead n3 --because \"PDU port 7 off\""),
    ("It is in repair", "host away n3 --because \"new board\" --for 72h"),
    ("It is back from repair", "host back n3"),
    ("First, with the old machine off", "host replace n2 --because \"disk died, unplugged\""),
    ("Then, with the new one enrolled", "host replace n2"),
    ("Before a file is put in force", "conf lint corosync.conf.new"),
    ("What a finding means", "conf lint --explain comment-in-value"),
    ("The cluster of this host", "conf show /etc/pve/corosync.conf"),
    ("Is a reload enough?", "conf diff corosync.conf corosync.conf.new"),
    (
        "See what a second link takes",
        "conf edit corosync.conf --add-link 1 --network 10.1.0.0/24 --diff",
    ),
    ("Change the file itself", "conf edit corosync.conf --set totem.token=5000 --write"),
    ("Leave udpu", "conf convert corosync.conf --to knet > corosync.conf.new"),
    ("Install it", "completion | install /dev/stdin ~/.local/bin/kubectl_complete-pvecm"),
];

/// A command of the top level, and those below it, each with its examples.
pub fn with_examples(command: Command) -> Command {
    below("", command)
}

fn below(parents: &str, command: Command) -> Command {
    let path = format!("{parents}{} ", command.get_name());
    if command.has_subcommands() {
        return command.mut_subcommands(|inner| below(&path, inner));
    }
    let header = command.get_styles().get_header();
    let mut text = StyledStr::from(format!("{header}Examples:{header:#}"));
    for (why, words) in EXAMPLES.iter().filter(|(_, words)| words.starts_with(&path)) {
        let _ = write!(text, "\n  # {why}\n  kubectl pvecm {words}\n");
    }
    command.after_help(text)
}

#[cfg(test)]
mod tests {
    use clap::CommandFactory as _;

    use super::*;
    use crate::cli::Args;
    use crate::docs_test::{call, parse};

    /// The examples in the help of every command that does something, by its name.
    fn shown(command: &Command) -> Vec<(String, Vec<String>)> {
        if command.has_subcommands() {
            return command.get_subcommands().flat_map(shown).collect();
        }
        let help = command.clone().render_help().to_string();
        let examples = help.split_once("\nExamples:\n").unwrap_or_default().1;
        vec![(command.get_name().to_owned(), examples.lines().filter_map(call).collect())]
    }

    #[test]
    fn every_command_has_examples_and_the_program_takes_each() {
        let all = shown(&Args::command());
        for (name, examples) in &all {
            assert!(!examples.is_empty(), "{name} has no example");
            for example in examples {
                assert_eq!(parse(example), None, "{example}");
            }
        }
        let count: usize = all.iter().map(|(_, examples)| examples.len()).sum();
        assert_eq!(count, EXAMPLES.len(), "each is shown once");
    }
}
