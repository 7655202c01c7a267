//! The list of commands. Each command's own help comes from its program.

use crate::commands::{Entry, TASKS};

/// The everyday commands, on one screen.
pub fn everyday() -> String {
    let more = "`pvecmctl help --all` lists all commands, and `pvecmctl help COMMAND` the flags.";
    page(|entry| entry.is_everyday, more)
}

/// All commands.
pub fn all() -> String {
    page(|_| true, "`pvecmctl help COMMAND` shows the flags of a command.")
}

fn page(is_listed: fn(&Entry) -> bool, last_line: &str) -> String {
    let mut text = "Usage: pvecmctl COMMAND [ARGUMENTS]\n\n".to_owned();
    for (task, entries) in TASKS {
        if entries.iter().any(is_listed) {
            text += &format!("{task}:\n");
        }
        for Entry { name, purpose, .. } in entries.iter().filter(|entry| is_listed(entry)) {
            text += &format!("  {name:18} {purpose}\n");
        }
    }
    format!("{text}\n{last_line}\n")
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
        assert!(!help.contains("merge-check") && all().contains("merge-check"));
    }

    #[test]
    fn the_manual_page_has_the_commands_of_the_help() {
        let page = include_str!("../../agent/debian/man8/pvecmctl.8").replace("\\-", "-");
        let items = page.split(".TP\n.B ").skip(1);
        let listed: Vec<Vec<_>> = items.map(|item| item.lines().take(2).collect()).collect();
        let expected: Vec<_> = entries().map(|entry| vec![entry.name, entry.purpose]).collect();
        assert_eq!(listed, expected);
    }
}
