//! The commands by task, and the program that has each.

use std::ffi::OsStr;

/// The program behind a command.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Target {
    /// `pvecm-agent`, always on this machine.
    Agent,
    /// `kubectl-pvecm`, on the server's machine.
    Plugin,
    /// `pvecm-server`.
    Server,
    /// `kubectl`, on the server's machine.
    Kubectl,
}

/// The shortest list that has a command.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum List {
    Everyday,
    /// `help --all`.
    All,
    /// The manual page. Advice names these commands where they are needed.
    Manual,
}

/// One line of the help.
#[derive(Debug, Clone, Copy)]
pub struct Entry {
    /// The words after `pvecmctl`.
    pub name: &'static str,
    pub(crate) purpose: &'static str,
    pub(crate) list: List,
}

const fn everyday(name: &'static str, purpose: &'static str) -> Entry {
    Entry { name, purpose, list: List::Everyday }
}

const fn other(name: &'static str, purpose: &'static str) -> Entry {
    Entry { name, purpose, list: List::All }
}

const fn rare(name: &'static str, purpose: &'static str) -> Entry {
    Entry { name, purpose, list: List::Manual }
}

/// The tasks with their commands, in the order of the help.
pub(crate) const TASKS: [(&str, &[Entry]); 8] = [
    (
        "Find out what is wrong",
        &[
            everyday("status", "Show the problems, quorum and nodes of the cluster"),
            everyday("doctor", "Check this node"),
            everyday("login", "Print a link that logs a browser in to the web page"),
            other("check", "Check the installation, and try SSH between the nodes"),
            other("explain", "Explain what blocks a change"),
            other("whatif", "Predict which failures the cluster survives"),
            other("accept", "Stop listing a warning that you want to live with"),
            other("notify test", "Send a test notification"),
            other("report", "Collect an archive for a bug report"),
            rare("try", "Try port 8006 and root's login at another node"),
            rare("observe", "Print what the agent sees of this node"),
        ],
    ),
    (
        "Repair",
        &[
            everyday("files restore", "Get a guest's configuration or another file back"),
            everyday("files log", "List the changes in /etc/pve"),
            other("files", "Print or compare earlier versions of a file"),
            rare("files show", "Print an earlier version of a file"),
            rare("files diff", "Show what has changed in a file"),
            rare("files dismiss", "Give up lost writes"),
            rare("files status", "Show how far the history goes back"),
            everyday("repair", "Show each problem with its repair, and ask"),
            everyday("recover", "Restore quorum after nodes have failed permanently"),
        ],
    ),
    (
        "Change the cluster",
        &[
            everyday("node", "Add, remove or rename a node, or change its address"),
            everyday("link", "Add, move, remove or prefer a corosync link"),
            everyday("qdevice", "Add or remove the QDevice"),
            everyday("maintenance", "Reboot or upgrade nodes, one at a time"),
            everyday("approve", "Start a change that waits for approval"),
            everyday("undo", "Take back the last change"),
            other("network", "Move the management network"),
            other("migration", "Set the network for guest migration"),
            other("edit", "Change any setting in an editor"),
            other("manual-edit", "Keep or revert your own edit of corosync.conf"),
            other("retry", "Try a failed change again"),
            other("history", "List the changes"),
            other("pause", "Stop new changes from starting"),
            other("resume", "Allow changes again"),
        ],
    ),
    (
        "Start",
        &[
            everyday("adopt", "Start managing an existing cluster"),
            everyday("create", "Create a cluster from hosts that are in none"),
        ],
    ),
    (
        "Survive the loss of all nodes",
        &[
            other("copy enable", "Write encrypted copies to a storage"),
            other("copy", "Check a copy, or restore a new installation from it"),
            rare("copy disable", "Stop writing copies"),
            rare("copy write", "Write a copy now"),
            rare("copy sheet", "Make a recovery sheet from your own key"),
            rare("copy verify", "Check a copy with its recovery sheet"),
            rare("copy restore", "Put a copy on this new installation"),
            rare("copy release-guests", "Let guests and jobs start after a restore"),
            other("rebuild", "Form the cluster again around a restored node"),
        ],
    ),
    (
        "Manage the hosts",
        &[
            other("hosts", "List the hosts and their agents"),
            other("host", "Enrol, upgrade or replace a host, or declare it off"),
            other("host-files", "Show or restore a node's saved network files"),
            rare("host-files show", "Print a node's saved network and other files"),
            rare("host-files restore", "Get them back on this node after a reinstallation"),
            rare("host-edits", "Allow or refuse edits of this node's addresses and name"),
            rare("enrol", "Connect this host to a server with a bootstrap file"),
            rare("merge-check", "List what stops nodes from joining with their guests"),
            rare("version", "Show the versions of the server and the agents"),
            other("uninstall", "Stop managing the cluster, and remove the agents"),
        ],
    ),
    (
        "Work with files",
        &[
            other("export", "Print the cluster's settings as a file"),
            other("plan", "Show the changes that such a file leads to"),
            other("apply", "Apply such a file"),
            rare("import", "Print such a file for a cluster that is not managed"),
            other("conf", "Lint, compare, edit or convert a corosync.conf"),
        ],
    ),
    (
        "Run the server",
        &[
            other("server", "Check, back up or restore the server"),
            rare("server status", "Check its services, certificates and backups"),
            rare("server backup", "Save its data, keys and settings in one file"),
            rare("server restore", "Replace them with those of a backup"),
            rare("server renew", "Renew certificates that expire soon"),
            rare("server init", "Check its settings, and create what is missing"),
            rare("server kubeconfig", "Print credentials for another machine"),
            other("logins", "List the logins of the web page"),
            other("revoke", "End logins of the web page"),
            rare("ui", "Serve the web page on loopback, with your credentials"),
            rare("kubectl", "Run kubectl with the server's credentials"),
        ],
    ),
];

/// All commands.
pub fn entries() -> impl Iterator<Item = &'static Entry> {
    TASKS.into_iter().flat_map(|(_, entries)| entries)
}

/// The command that a user means who has left out its first word.
pub(crate) fn ending_with(word: &str) -> Option<&'static str> {
    let mut names = entries().map(|entry| entry.name);
    names.find(|name| name.split(' ').nth(1) == Some(word)).filter(|_| !exists(word))
}

/// Whether a command begins with this word.
pub(crate) fn exists(word: &str) -> bool {
    entries().any(|entry| entry.name.split(' ').next() == Some(word))
}

/// The program for these arguments of `pvecmctl`, and its own arguments. An unknown command goes to
/// the plugin, which may be newer and suggests similar ones.
pub fn route<Word: AsRef<OsStr>>(words: &[Word]) -> (Target, &[Word]) {
    match words.first().and_then(|word| word.as_ref().to_str()) {
        Some("doctor" | "files" | "host-edits" | "host-files" | "enrol" | "try" | "observe") => {
            (Target::Agent, words)
        }
        Some("copy") if !is_copy_setting(words) => (Target::Agent, words),
        Some("login" | "logins" | "revoke") => (Target::Server, words),
        Some("server") => (Target::Server, &words[1..]),
        Some("kubectl") => (Target::Kubectl, &words[1..]),
        _ => (Target::Plugin, words),
    }
}

/// Whether the agent runs this command on a host that has no server.
pub(crate) fn works_without_server<Word: AsRef<OsStr>>(words: &[Word]) -> bool {
    let is_notify = words.first().is_some_and(|word| word.as_ref() == "notify");
    route(words).0 == Target::Agent || is_copy_setting(words) || is_notify
}

/// Whether this is a `copy` command that concerns the spec. Without a server, the agent has the settings.
pub(crate) fn is_copy_setting<Word: AsRef<OsStr>>(words: &[Word]) -> bool {
    let word = |at: usize| words.get(at).and_then(|word| word.as_ref().to_str());
    word(0) == Some("copy") && matches!(word(1), Some("enable" | "disable" | "sheet"))
}
