//! The list of commands. Each command's own help comes from its program.

use crate::commands::{Entry, List, TASKS, works_without_server};

const FLAGS: &str = "`pvecmctl help COMMAND` shows an example and the flags.";

/// The everyday commands, on one screen.
pub fn everyday() -> String {
    let more = "`pvecmctl help --all` lists more commands, and `pvecmctl help COMMAND` flags.";
    page(|entry| entry.list == List::Everyday, more)
}

/// The commands that an administrator needs.
pub fn all() -> String {
    page(
        |entry| entry.list <= List::All,
        &format!("{FLAGS}\n`man pvecmctl` also has the rare commands."),
    )
}

/// What the agent does alone, and what a server would add.
pub fn without_server() -> String {
    let works = |entry: &Entry| works_without_server(&entry.name.split(' ').collect::<Vec<_>>());
    let more = format!(
        "{FLAGS}\n\nA server adds the cluster's status, a web page, repairs, and changes of nodes\n\
         and links. To get one, run this on one node:\n\
         `apt install ./pvecm-server_*.deb && pvecmctl adopt`"
    );
    page(|entry| entry.list <= List::All && works(entry), &more)
}

fn page(is_listed: impl Fn(&Entry) -> bool, last_lines: &str) -> String {
    let mut text = "Usage: pvecmctl COMMAND [ARGUMENTS]\n\n".to_owned();
    for (task, entries) in TASKS {
        if entries.iter().any(&is_listed) {
            text += &format!("{task}:\n");
        }
        for Entry { name, purpose, .. } in entries.iter().filter(|entry| is_listed(entry)) {
            text += &format!("  {name:14} {purpose}\n");
        }
    }
    format!("{text}\n{last_lines}\n")
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::commands::entries;

    #[test]
    fn the_everyday_help_leaves_room_for_the_prompt_on_a_console() {
        let help = everyday();
        assert!(help.lines().count() < 24, "{help}");
        assert_eq!(help.lines().chain(all().lines()).find(|line| line.len() > 80), None);
        for name in ["status", "doctor", "files restore", "login"] {
            assert!(help.contains(&format!("\n  {name} ")), "{name}");
        }
        assert!(!help.contains("whatif") && all().contains("whatif"));
    }

    fn listed(help: &str) -> Vec<&str> {
        let lines = help.lines().filter_map(|line| line.strip_prefix("  "));
        lines.map(|line| line[..14].trim_end()).collect()
    }

    #[test]
    fn the_full_help_has_at_most_45_commands() {
        assert!(listed(&all()).len() <= 45, "{}", all());
    }

    #[test]
    fn the_help_without_a_server_lists_only_what_works_there() {
        let help = without_server();
        let expected =
            "doctor, notify test, files restore, files log, files, copy enable, copy, host-files";
        assert_eq!(listed(&help).join(", "), expected);
        assert!(help.lines().count() < 24 && help.lines().all(|line| line.len() <= 80), "{help}");
    }

    #[test]
    fn the_manual_page_has_the_commands_of_the_help() {
        let page = include_str!("../../agent/debian/man8/pvecmctl.8").replace("\\-", "-");
        let items = page.split(".TP\n.B ").skip(1);
        let listed: Vec<Vec<_>> = items.map(|item| item.lines().take(2).collect()).collect();
        let expected: Vec<_> = entries().map(|entry| vec![entry.name, entry.purpose]).collect();
        assert_eq!(listed, expected);
    }

    #[test]
    fn a_command_without_its_first_word_is_recognised() {
        let meant = ["restore", "log", "status", "nonsense"].map(crate::commands::ending_with);
        assert_eq!(meant, [Some("files restore"), Some("files log"), None, None]);
    }
}
