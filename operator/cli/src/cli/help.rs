//! The examples and exit codes at the end of `--help`, and its short form for `pvecmctl`.

use std::fmt::Write as _;

use clap::builder::StyledStr;
use clap::{Arg, ArgAction, Command};
use pvecm_core::reason::Program;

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
    ("On a node, adopt its cluster", "adopt"),
    ("The same with the Helm chart", "adopt root@pve1 -n pve --package pvecm-agent.deb"),
    ("Create a cluster of three hosts", "create prod root@pve1 root@pve2 root@pve3"),
    ("Let a new host join", "node add root@pve4"),
    ("Let a host join with its guests", "node add root@pve4 --with-guests"),
    (
        "Let a second host called pve join as pve2",
        "node add root@10.50.0.4 --name pve2 --allow-host-edits",
    ),
    ("Rename a node", "node rename pve3 backup1"),
    ("Give a node another address", "node address pve3 10.50.0.33"),
    ("Move the cluster to another subnet", "network move 10.60.0.0/24 --gateway 10.60.0.1"),
    ("Remove a running node", "node remove pve4"),
    ("Remove a node that has failed permanently", "node remove pve4 --dead"),
    ("Add a second link", "link add 10.52.0.0/24"),
    ("Also give the nodes their addresses", "link add 10.52.0.0/24 --interface eno2"),
    ("Print the edited spec for Git", "link add 10.52.0.0/24 --dry-run -o yaml"),
    ("Move link 0 to another network", "link move 0 10.53.0.0/24"),
    ("Remove link 1", "link remove 1"),
    ("Use link 1 whenever it is connected", "link prefer 1"),
    ("Use another machine as the witness", "qdevice add root@witness"),
    ("Use this machine", "qdevice add localhost"),
    ("Remove the QDevice of the cluster prod", "qdevice remove --in prod"),
    ("Migrate guests over their own network", "migration set --network 10.53.0.0/24"),
    ("Write copies to the storage nas, and show the recovery sheet", "copy enable nas"),
    ("Stop writing copies", "copy disable"),
    ("Complete a sheet from your own key file", "copy sheet >> sheet.txt"),
    ("On the node with the restored copy", "rebuild"),
    ("From another machine, while pve3 is still missing", "rebuild root@pve1 --without pve3"),
    ("Change a setting that has no command", "edit prod"),
    ("Save the spec", "export prod > prod.yaml"),
    ("Undo the last edit", "undo"),
    ("Undo the edit that led to a change", "undo prod-7"),
    ("Keep your edit of corosync.conf", "manual-edit keep"),
    ("Go back to what the spec says", "manual-edit revert"),
    ("Forget a removed node that is switched off", "host remove pve4"),
    ("End the access of a host whose token has leaked", "host revoke pve3"),
    ("End the run that has rebooted this node", "maintenance after-boot"),
    ("Stop managing, and remove the agents", "uninstall"),
    ("Try again after you have fixed the cause", "retry prod"),
    ("Check the installation", "check"),
    ("The same for a program, and for one cluster", "check prod -o json"),
    ("Show a cluster", "status prod"),
    ("List the clusters of all namespaces", "status -A"),
    ("Check a cluster from cron, Checkmk or Zabbix", "status prod --check"),
    ("List the problems of the last 30 days", "status prod --history"),
    ("Accept a single link", "accept SingleLink"),
    ("Hide a warning about one node", "accept SshStopped --node pve3"),
    ("List it again", "accept SshStopped --withdraw"),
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
    ("Upgrade all nodes", "maintenance upgrade"),
    ("Also restart their containers elsewhere", "maintenance upgrade --allow-restart"),
    ("Reboot two nodes in turn", "maintenance reboot --nodes pve2,pve3"),
    ("Go on after you have fixed the cause", "maintenance resume"),
    ("Give up, and bring the guests home", "maintenance abort"),
    ("Empty a node before you work on it", "maintenance begin pve1"),
    ("Let a reboot shut down what cannot migrate", "maintenance begin pve1 --allow-shutdown"),
    ("Bring its guests home", "maintenance end"),
    ("Go on although a guest is not back", "maintenance end --without 100"),
    (
        "Empty each node with your own script, and reboot it",
        "maintenance each --drain './move {} {target}' -- ssh {} reboot",
    ),
    (
        "Run your own command on each emptied node",
        "maintenance each -- ssh root@{address} \"./update-firmware && reboot\"",
    ),
    ("Keep changes from starting", "pause prod"),
    ("Allow them again", "resume prod"),
    ("List the changes and their outcomes", "history prod"),
    ("Show the old and new values of one change", "history prod-7"),
    ("Also show generations and who approved", "history prod -o wide"),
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
    ("Repair what can be repaired", "repair prod"),
    ("Follow a renumbered network without questions", "repair prod --network 10.60.0.0/24 --yes"),
    ("Make a node standalone, also without quorum", "repair prod --standalone pve3"),
    ("Look at a file, offline", "ui --conf corosync.conf"),
    ("List the hosts", "hosts"),
    ("List the hosts of a cluster, with versions and token expiry", "hosts prod -o wide"),
    ("Install and enrol the agent on two new hosts", "host enrol --ssh pve4 root@192.0.2.5"),
    ("Make this machine a witness", "host enrol --witness --ssh localhost"),
    ("Upgrade all agents", "host upgrade"),
    ("Try a new package on one host", "host upgrade pve3 --package pvecm-agent.deb"),
    ("Write the file for `pvecm-agent enrol FILE` on the host", "host enrol n1 -n pve -o n1.yaml"),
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
    ("Follow a renumbered network", "conf edit corosync.conf --move-link 0 --network 10.60.0.0/24"),
    ("Edit the file in place", "conf edit corosync.conf --set totem.token=5000 --write"),
    ("Convert from udpu to knet", "conf convert corosync.conf --to knet > corosync.conf.new"),
    ("Install the script", "completion | install /dev/stdin ~/.local/bin/kubectl_complete-pvecm"),
    ("Compare the versions before an upgrade", "version"),
];

/// Under `pvecmctl`, only `--help-all` lists these flags. Advice names them where they are needed.
const RARE_FLAGS: &[&str] = &[
    "accept-loss",
    "all-namespaces",
    "allow-lost-settings",
    "allow-other-copy",
    "allow-quorum-loss",
    "allow-restart",
    "arm-after",
    "certificate-authority",
    "datacenter",
    "disarm-ha",
    "force-conflicts",
    "heartbeat",
    "hosts",
    "ignore-ceph",
    "in",
    "known",
    "no-ha",
    "no-migration",
    "no-noout",
    "package",
    "partition",
    "renew",
    "restart",
    "resume",
    "server",
    "share-storage",
    "timeout",
    "tls-server-name",
    "with-local-disks",
    "yes-they-are-off",
];

/// The commands by task, in the order of `--help`.
const GROUPS: [(&str, &str); 8] = [
    ("Start", "adopt status create ui"),
    (
        "Change the cluster",
        "node link network qdevice migration edit manual-edit undo approve retry history",
    ),
    ("Reboot and upgrade", "maintenance whatif pause resume"),
    ("Find and repair problems", "explain repair recover accept notify check report"),
    ("Survive the loss of all nodes", "copy rebuild"),
    ("Hosts", "hosts host merge-check"),
    ("Files", "export plan apply import conf"),
    ("Other", "completion version uninstall"),
];

/// The subcommands of Proxmox VE's `pvecm`, each with its purpose and its equivalent.
const PVECM_WORDS: [(&str, &str, &str); 7] = [
    ("add", "add a node", "node add root@HOST"),
    ("addnode", "add a node", "node add root@HOST"),
    ("delnode", "remove a node", "node remove NODE"),
    ("nodes", "list the nodes", "status"),
    ("expected", "see how to get quorum back, and whether forcing it is safe", "status"),
    ("updatecerts", "repair SSH keys and certificates", "repair"),
    ("keygen", "replace the authkey, raise `totem.keyGeneration`", "edit"),
];

/// Subcommands that a user may guess, each with the command that does it.
const GUESSES: [(&str, &str, &str); 9] = [
    ("link", "list", "status --links"),
    ("link", "delete", "link remove LINK"),
    ("node", "list", "status"),
    ("node", "delete", "node remove NODE"),
    ("host", "list", "hosts"),
    ("host", "add", "host enrol --ssh HOST"),
    ("host", "delete", "host remove HOST"),
    ("qdevice", "setup", "qdevice add root@HOST"),
    ("qdevice", "status", "status"),
];

/// The commands that `pvecmctl` gets from the agent and from the server.
const COMMANDS_OF_A_NODE: [&str; 7] =
    ["doctor", "files", "host-edits", "login", "logins", "revoke", "server"];

/// The advice for an unknown subcommand in this command line: a likely guess, or a word of `pvecmctl`
/// or of `pvecm`.
pub fn equivalent(line: &[String], word: &str) -> Option<String> {
    let is_typed = |parent: &str| line.iter().any(|typed| typed == parent);
    if let Some((parent, _, words)) = GUESSES.iter().find(|it| it.1 == word && is_typed(it.0)) {
        return Some(format!(
            "there is no command `{parent} {word}`. Use: {} {words}",
            crate::output::program::current()
        ));
    }
    if COMMANDS_OF_A_NODE.contains(&word) {
        return Some(format!(
            "`{word}` is no command of the plugin. On a node, run: pvecmctl {word}"
        ));
    }
    let (_, purpose, words) = PVECM_WORDS.iter().find(|(known, ..)| *known == word)?;
    Some(format!(
        "`{word}` is a command of Proxmox VE's pvecm. To {purpose}: {} {words}",
        crate::output::program::current()
    ))
}

/// A help or a usage error under the reader's program. Usages and examples have no backticks.
pub fn for_reader(text: &str) -> String {
    let program = crate::output::program::current();
    let text = text.replace("Usage: kubectl pvecm", &format!("Usage: {program}"));
    let text = text.replace("  kubectl pvecm", &format!("  {program}"));
    pvecm_core::reason::program::for_reader(program, &text)
}

/// Lists the top-level commands by task. clap has only one heading for them.
pub fn grouped(command: Command) -> Command {
    let header = command.get_styles().get_header();
    let literal = command.get_styles().get_literal();
    let mut text = String::from("{about-with-newline}\n{usage-heading} {usage}\n");
    for (title, names) in GROUPS {
        let _ = write!(text, "\n{header}{title}:{header:#}\n");
        for (name, about) in names
            .split(' ')
            .filter_map(|name| Some((name, command.find_subcommand(name)?.get_about()?)))
        {
            let _ = writeln!(text, "  {literal}{name:12}{literal:#} {about}");
        }
    }
    let _ = write!(text, "\n{header}Options:{header:#}\n{{options}}{{after-help}}");
    command.help_template(text)
}

/// Makes `--help` fit a screen, and moves the rest to `--help-all`.
pub fn shortened(command: Command) -> Command {
    let flag =
        |name: &'static str| Arg::new(name).long(name).global(true).help_heading(None::<&str>);
    let short = flag("help").short('h').action(ArgAction::HelpShort).hide(true);
    let long = flag("help-all").action(ArgAction::HelpLong).help("Print details and all flags");
    without_rare_flags(command).disable_help_flag(true).args([short, long])
}

fn without_rare_flags(command: Command) -> Command {
    let hide = |arg: Arg| {
        let prints_spec = arg.get_value_names().is_some_and(|names| names[0] == "FORMAT");
        let is_rare = arg.get_long().is_some_and(|name| RARE_FLAGS.contains(&name));
        let is_hidden = is_rare || prints_spec || arg.is_global_set();
        arg.hide_short_help(is_hidden)
    };
    command.mut_args(hide).mut_subcommands(without_rare_flags)
}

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
    let mut examples = EXAMPLES.iter().filter(|(_, words)| format!("{words} ").starts_with(&path));
    for (why, words) in examples.clone() {
        let _ = write!(text, "\n  # {why}\n  kubectl pvecm {words}\n");
    }
    match (crate::output::program::current(), examples.next()) {
        (Program::Front, Some((_, words))) => {
            command.after_help(format!("Example:\n  pvecmctl {words}")).after_long_help(text)
        }
        _ => command.after_help(text),
    }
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
    fn every_command_is_in_one_group() {
        let mut grouped: Vec<_> = GROUPS.iter().flat_map(|(_, names)| names.split(' ')).collect();
        let command = Args::command();
        let mut all: Vec<_> = command.get_subcommands().map(Command::get_name).collect();
        assert_eq!(grouped[..2], ["adopt", "status"]);
        grouped.sort_unstable();
        all.sort_unstable();
        assert_eq!(grouped, all);
        let help = super::grouped(command).render_help().to_string();
        assert_eq!(help.lines().find(|line| line.len() > crate::output::WIDTH), None);
    }

    #[test]
    fn each_word_of_pvecm_has_an_equivalent_that_parses() {
        for (word, ..) in PVECM_WORDS {
            assert!(parse(&format!("pvecm {word}")).is_some(), "{word} is a command");
            assert_eq!(parse(&call(&equivalent(&[], word).unwrap()).unwrap()), None);
        }
        for (parent, word, _) in GUESSES {
            assert!(parse(&format!("pvecm {parent} {word}")).is_some(), "{word} is a command");
            let advice = equivalent(&[parent.to_owned()], word).unwrap();
            assert_eq!(
                parse(&call(&advice.replace("LINK", "1").replace("HOST", "n1")).unwrap()),
                None
            );
        }
    }

    #[test]
    fn a_command_of_a_node_points_to_pvecmctl() {
        use pvecm_compat::advice::{Target, route};

        for word in COMMANDS_OF_A_NODE {
            assert_ne!(route(&[word]).0, Target::Plugin, "{word}");
            assert!(equivalent(&[], word).unwrap().ends_with(&format!("run: pvecmctl {word}")));
        }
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
