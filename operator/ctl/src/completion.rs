//! Answers the completion scripts of the shells, in the format of the plugin: one candidate per line
//! with its help after a tab, and a last line that begins with a colon.

use crate::commands::{Target, entries, route};

/// The first argument of a request. The last one is the incomplete word.
pub const REQUEST: &str = "__complete";

/// Tells the script to use the completion of `pvecm-agent`.
const AGENT: &str = ":pvecm-agent\n";

/// `None` if the plugin has to answer.
pub fn candidates(typed: &[&str]) -> Option<String> {
    let (partial, before) = typed.split_last().unwrap_or((&"", &[]));
    match (before, route(before).0) {
        (["help", command @ ..], _) => Some(next_words(command, partial)),
        ([], _) | (_, Target::Server | Target::Kubectl) => Some(next_words(before, partial)),
        (_, Target::Agent) => Some(AGENT.to_owned()),
        (_, Target::Plugin) => None,
    }
}

fn next_words(before: &[&str], partial: &str) -> String {
    let mut lines = String::new();
    let mut last = "";
    for entry in entries() {
        let words: Vec<&str> = entry.name.split(' ').collect();
        let Some(&[next, ..]) = words.strip_prefix(before) else { continue };
        if next.starts_with(partial) && next != last {
            lines += &format!("{next}\t{}\n", entry.purpose);
            last = next;
        }
    }
    lines + ":\n"
}

#[cfg(test)]
mod tests {
    use super::*;

    fn offered(line: &str) -> Option<String> {
        let lines = candidates(&line.split(' ').collect::<Vec<_>>())?;
        let values = lines.lines().filter_map(|line| line.split('\t').next());
        Some(values.collect::<Vec<_>>().join(" "))
    }

    #[test]
    fn commands_are_completed_here_and_their_flags_by_their_programs() {
        assert_eq!(offered("log").unwrap(), "login logins :");
        assert_eq!(offered("fi").unwrap(), "files :");
        assert_eq!(offered("server re").unwrap(), "restore renew :");
        assert_eq!(offered("help files d").unwrap(), "diff dismiss :");
        assert_eq!(offered("files restore --").unwrap(), ":pvecm-agent");
        assert_eq!(offered("link "), None);
    }
}
