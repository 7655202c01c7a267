//! The examples and exit codes at the end of `--help`.

use std::fmt::Write as _;

use clap::Command;
use clap::builder::StyledStr;

/// See [`crate::exit::Verdict`].
pub const EXIT_CODES: &str = "\
Exit codes:
  0  Success
  1  Findings, differences or a refusal
  2  A usage error, or a file or an object cannot be read or written
`status --check` has its own exit codes.";

/// Each example's purpose and its arguments to `kubectl pvecm`. It appears in the `--help` of the
/// command that the arguments start with.
const EXAMPLES: &[(&str, &str)] = &[
    ("Adopt the cluster of the node pve1", "adopt root@pve1"),
    ("The same with the Helm chart", "adopt root@pve1 -n pve --package pvecm-agent.deb"),
    ("Check the installation", "check"),
    ("The same for a program", "check -o json"),
    ("Show a cluster", "status prod"),
    ("List the clusters of all namespaces", "status -A"),
    ("Check a cluster from cron, Checkmk or Zabbix", "status prod --check"),
    ("List the problems of the last 30 days", "status prod --history"),
    ("Check that notifications arrive", "notify test prod"),
    ("Test the mail server of one node", "notify test prod --from pve2"),
    ("Follow a change", "status prod --watch"),
    ("Measure latency and packet loss between all nodes", "status prod --links --measure"),
    ("Find out what blocks a cluster", "explain prod"),
    ("Look up a reason offline", "explain --reason HaNotIdle"),
    ("Show the next change with its diff", "plan prod --diff"),
    ("Preview an edited spec against the live hosts", "plan prod -f prod.yaml"),
    ("Plan a spec against a file, offline", "plan --file prod.yaml --conf corosync.conf"),
    ("Review an edited spec, apply it and follow the rollout", "apply -f prod.yaml"),
    ("The same in a script", "apply -f prod.yaml --yes --timeout 30m"),
    ("Approve the change that `plan` or `history` showed", "approve prod-7"),
    ("Approve the change that is waiting now", "approve prod"),
    ("Pause before you upgrade and reboot hosts", "pause prod"),
    ("Resume after the last host is back", "resume prod"),
    ("List the changes and their outcomes", "history prod"),
    ("Also show generations and approvals", "history prod -o wide"),
    ("Import from the enrolled hosts", "import prod > prod.yaml"),
    ("Import from a file", "import prod --conf corosync.conf"),
    ("Check every single failure", "whatif prod"),
    ("Lose a node and a link at the same time", "whatif prod --lose n1 --cut link:0"),
    (
        "Split the cluster into two partitions",
        "whatif --conf corosync.conf --partition n1,n2/n3,n4",
    ),
    ("Compare two clusters before the first node moves", "merge-check old prod"),
    ("Check one host that is to join with its guests", "merge-check n4 prod"),
    (
        "Recover when one of three nodes is left",
        "recover prod --survivors n1 --dead n2,n3 --because \"room 2 burnt down\"",
    ),
    ("Create an archive for a bug report", "report prod -o report.tar.gz"),
    ("Show all clusters in a browser", "ui"),
    ("Open one cluster, on a fixed port for an SSH tunnel", "ui prod --port 8080"),
    ("Look at a file, offline", "ui --conf corosync.conf"),
    ("List the hosts of a namespace", "hosts -n pve"),
    ("List the hosts of a cluster, with versions and token expiry", "hosts prod -o wide"),
    ("Install and enrol the agent on two new hosts", "host enrol --ssh pve4 root@192.0.2.5"),
    ("Make this machine a witness", "host enrol --witness --ssh localhost"),
    ("Upgrade all agents of the namespace", "host upgrade"),
    ("Try a new package on one host", "host upgrade pve3 --package pvecm-agent.deb"),
    ("Write the file for `pvecm-agent enrol` on the host", "host enrol n1 -n pve -o n1.yaml"),
    ("Print a command to paste on a witness", "host enrol w1 --witness --one-line"),
    ("Replace an expired or leaked token", "host enrol n1 --renew"),
    ("Remove a host that has failed permanently", "host dead n3 --because \"PDU port 7 off\""),
    ("Declare a host away for a repair", "host away n3 --because \"new board\" --for 3d"),
    ("Withdraw the declaration after the repair", "host back n3"),
    ("First, with the old host powered off", "host replace n2 --because \"disk died, unplugged\""),
    ("Then, with the new host enrolled", "host replace n2"),
    ("Check a file before you install it", "conf lint corosync.conf.new"),
    ("Look up a finding", "conf lint --explain comment-in-value"),
    ("Show the configuration of this host", "conf show /etc/pve/corosync.conf"),
    ("Find out whether a reload is enough", "conf diff corosync.conf corosync.conf.new"),
    (
        "Preview adding a second link",
        "conf edit corosync.conf --add-link 1 --network 10.1.0.0/24 --diff",
    ),
    ("Edit the file in place", "conf edit corosync.conf --set totem.token=5000 --write"),
    ("Convert from udpu to knet", "conf convert corosync.conf --to knet > corosync.conf.new"),
    ("Install the script", "completion | install /dev/stdin ~/.local/bin/kubectl_complete-pvecm"),
    ("Compare the versions before an upgrade", "version -n pve"),
];

/// Adds the examples to a top-level command, or to its subcommands.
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
    for (why, words) in EXAMPLES.iter().filter(|(_, words)| format!("{words} ").starts_with(&path))
    {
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

    /// The name and the examples of every command that has no subcommands.
    fn shown(command: &Command) -> Vec<(String, Vec<String>)> {
        if command.has_subcommands() {
            return command.get_subcommands().flat_map(shown).collect();
        }
        let help = command.clone().render_help().to_string();
        let examples = help.split_once("\nExamples:\n").unwrap_or_default().1;
        vec![(command.get_name().to_owned(), examples.lines().filter_map(call).collect())]
    }

    #[test]
    fn every_command_has_examples_that_parse() {
        let all = shown(&Args::command());
        for (name, examples) in &all {
            assert!(!examples.is_empty(), "{name} has no example");
            for example in examples {
                assert_eq!(parse(example), None, "{example}");
            }
        }
        let count: usize = all.iter().map(|(_, examples)| examples.len()).sum();
        assert_eq!(count, EXAMPLES.len(), "each example is shown once");
    }
}
