//! An administrator's command for one node.

use std::io;
use std::process::ExitStatus;

use pvecm_core::ids::text::shell;
use tokio::process::Command;

use crate::output;
use crate::provision::ssh::cluster_trust;

pub const ADDRESS: &str = "{address}";
const TARGET: &str = "{target}";

/// The values of the placeholders.
#[derive(Clone, Copy)]
pub struct Placeholders<'a> {
    pub node: &'a str,
    pub address: Option<&'a str>,
    /// The node that gets the guests. Only the drain command has one.
    pub target: Option<&'a str>,
}

/// A command whose placeholders are filled in.
pub struct NodeCommand {
    words: Vec<String>,
    /// The options that precede the arguments of `ssh`.
    trust: Vec<String>,
}

impl NodeCommand {
    /// On a member, a login to the node accepts the host key that the cluster knows, so that ssh does not ask.
    pub fn new(
        template: &[String],
        values: Placeholders<'_>,
        is_member: bool,
    ) -> anyhow::Result<Self> {
        let Placeholders { node, address, target } = values;
        let mut words = Vec::new();
        for word in template {
            let mut word = word.replace("{}", node);
            match address {
                Some(address) => word = fill(&word, ADDRESS, address),
                None => anyhow::ensure!(
                    fill(&word, ADDRESS, "") == word,
                    "the address of {node} is unknown; run `pvecm-agent doctor` on {node}"
                ),
            }
            if let Some(target) = target {
                word = fill(&word, TARGET, target);
            }
            words.push(word);
        }
        let is_trusted = is_member && logs_in_to_node(template);
        Ok(Self { words, trust: if is_trusted { cluster_trust(node) } else { Vec::new() } })
    }

    pub fn program(&self) -> &str {
        &self.words[0]
    }

    /// The command, quoted for a shell.
    pub fn line(&self) -> String {
        shell::line(&self.words)
    }

    /// The inner error says that the program could not be started.
    pub async fn run(&self, node: &str) -> anyhow::Result<io::Result<ExitStatus>> {
        output::say(format!("{node}: running {}", self.words.join(" ")))?;
        Ok(Command::new(self.program()).args(&self.trust).args(&self.words[1..]).status().await)
    }
}

/// After a `$`, the placeholder is a variable in the administrator's script.
fn fill(word: &str, placeholder: &str, value: &str) -> String {
    let variable = format!("${placeholder}");
    let parts: Vec<_> =
        word.split(&variable).map(|part| part.replace(placeholder, value)).collect();
    parts.join(&variable)
}

/// Whether the command is `ssh` to the node itself. A login elsewhere needs that machine's key.
fn logs_in_to_node(template: &[String]) -> bool {
    let destination = template.iter().skip(1).find(|word| !word.starts_with('-'));
    let host = destination.and_then(|it| it.rsplit('@').next());
    template.first().is_some_and(|program| program == "ssh") && matches!(host, Some("{}" | ADDRESS))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_login_to_the_node_itself_gets_its_host_key() {
        let is_login =
            |line: &str| logs_in_to_node(&line.split(' ').map(str::to_owned).collect::<Vec<_>>());
        assert!(["ssh root@{address} reboot", "ssh -t {} reboot"].into_iter().all(is_login));
        assert!(
            !["ssh root@pdu cycle {}", "ansible {} -m reboot", "ssh"].into_iter().any(is_login)
        );
    }
}
