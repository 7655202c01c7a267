//! The program with which the reader of an advice runs our commands.

use std::fmt;

/// Both programs take the same commands.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Program {
    /// `kubectl pvecm`. API objects name it, because they are read with kubectl.
    Plugin,
    /// `pvecmctl`, which every node and the standalone server have.
    Front,
}

impl Program {
    /// The words that are typed before a command.
    pub const fn name(self) -> &'static str {
        match self {
            Self::Plugin => "kubectl pvecm",
            Self::Front => "pvecmctl",
        }
    }
}

impl fmt::Display for Program {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name())
    }
}

/// How a status writes a command, and how `pvecmctl` does. The order matters.
/// Each has a backtick, which a quoted log line never has.
const COMMANDS_OF_THE_FRONT: [(&str, &str); 10] = [
    ("`kubectl pvecm", "`pvecmctl"),
    ("`kubectl-pvecm ", "`pvecmctl "),
    ("`kubectl ", "`pvecmctl kubectl "),
    ("`pvecm-agent doctor", "`pvecmctl doctor"),
    ("; pvecm-agent doctor`", "; pvecmctl doctor`"),
    ("`pvecm-agent copy", "`pvecmctl copy"),
    ("`pvecm-agent files", "`pvecmctl files"),
    ("`pvecm-agent host-edits", "`pvecmctl host-edits"),
    ("`pvecm-server login", "`pvecmctl login"),
    ("`pvecm-server ", "`pvecmctl server "),
];

/// The advice in the findings about a corosync.conf. Their other backticks enclose parts of the file.
const ADVICE_IN_FINDINGS: [&str; 4] = [
    "`kubectl pvecm conf lint FILE`",
    "`kubectl pvecm conf convert FILE --to knet`",
    "on one node run `kubectl-pvecm conf ",
    "run `kubectl pvecm import ",
];

/// A sentence of ours, such as a condition's message, for a reader who has this program (ADR 38).
/// Only its commands change, which are between backticks. It is not for evidence or for a value.
pub fn for_reader(program: Program, text: &str) -> String {
    let names: &[(&str, &str)] = match program {
        Program::Plugin => &[],
        Program::Front => &COMMANDS_OF_THE_FRONT,
    };
    names.iter().fold(text.to_owned(), |text, (stored, own)| text.replace(stored, own))
}

/// The same for a finding about a corosync.conf, whose quotes of the file stay.
pub fn finding_for_reader(program: Program, finding: &str) -> String {
    let rename = |text: String, advice: &&str| text.replace(advice, &for_reader(program, advice));
    ADVICE_IN_FINDINGS.iter().fold(finding.to_owned(), rename)
}

/// A sentence for a reader whose commands use this namespace anyway.
pub fn without_namespace(namespace: &str, text: &str) -> String {
    let flag = format!(" -n {namespace}");
    let mut parts: Vec<String> = text.split('`').map(str::to_owned).collect();
    let is_ours =
        |part: &str| [Program::Plugin, Program::Front].iter().any(|it| part.starts_with(it.name()));
    for command in parts.iter_mut().skip(1).filter(|part| is_ours(part)) {
        *command = command.replace(&format!("{flag} "), " ");
        command.truncate(command.strip_suffix(&flag).unwrap_or(command).len());
    }
    parts.join("`")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_readers_own_namespace_is_left_out() {
        let text = "`kubectl pvecm approve prod-7 -n pve`, or `kubectl pvecm status -n pve-2`";
        let expected = "`kubectl pvecm approve prod-7`, or `kubectl pvecm status -n pve-2`";
        assert_eq!(without_namespace("pve", text), expected);
        assert_eq!(
            without_namespace("pve", "`kubectl get pods -n pve`"),
            "`kubectl get pods -n pve`"
        );
    }

    #[test]
    fn a_stored_command_gets_the_readers_program_once() {
        let stored = "`kubectl pvecm repair`, `kubectl get pvehosts`, `pvecm-agent files log 100`, \
                      `pvecm-server status`, `pvecm-server logins`, `apt purge pvecm-server` with kubectl";
        let on_node = "`pvecmctl repair`, `pvecmctl kubectl get pvehosts`, `pvecmctl files log 100`, \
                       `pvecmctl server status`, `pvecmctl logins`, `apt purge pvecm-server` with kubectl";
        assert_eq!(for_reader(Program::Plugin, stored), stored);
        assert_eq!(for_reader(Program::Front, stored), on_node);
        assert_eq!(for_reader(Program::Front, on_node), on_node);
    }

    #[test]
    fn a_quote_in_a_sentence_stays() {
        let quote = "sh: kubectl pvecm plan -n pve: not found; pvecm-agent doctor failed";
        let stored = format!("{quote}; run `kubectl pvecm retry -n pve`, since {quote}");
        let shown = for_reader(Program::Front, &without_namespace("pve", &stored));
        assert_eq!(shown, format!("{quote}; run `pvecmctl retry`, since {quote}"));
    }
}
