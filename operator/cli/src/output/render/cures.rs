//! Puts the steps of a blocked plan into the terms of a short command: flags and commands, not fields.

use crate::output;
use pvecm_core::ids::text::shell;
use pvecm_core::reason::{Cure, Means, Step};

/// A blocked plan for the user of a short command.
#[derive(Debug, PartialEq, Eq)]
pub struct Advice {
    /// The obstacles.
    pub cause: String,
    /// The typed command with the flags that it lacks, if there are any.
    pub corrected: Option<String>,
    /// The same with the flags that set a protection aside, if one would help.
    pub overriding: Option<String>,
}

/// How the plugin makes an edit.
enum ShortForm {
    /// These flags of the commands that begin with one of these words.
    Flags(&'static [&'static str], String),
    Command(String),
}

const ALL: &[&str] = &[""];
/// These flags would hide a typo, break a user of an address or accept a loss, so they are never the first advice.
const OVERRIDES: [&str; 3] = ["--interface", "--accept-use", "--accept-loss"];
const TAKE_AWAY: &[&str] = &["network move", "node address", "node rename"];

/// `None` for an edit that only the spec has.
fn short_form(cure: &Cure) -> Option<ShortForm> {
    let (Cure::Set { field, .. } | Cure::Add { field, .. } | Cure::Remove(field)) = cure else {
        return None;
    };
    let path = field.path.strip_prefix("spec.")?;
    // `links[1].network` is the list `links`, its item `1`, and the rest `.network`.
    let (list, rest) = path.split_once('[').unwrap_or((path, "]"));
    let (item, rest) = rest.split_once(']')?;
    let value = |otherwise: &str| match cure {
        Cure::Set { value: Some(value), .. } => value.clone(),
        _ => otherwise.to_owned(),
    };
    let each = |flag: &str| match cure {
        Cure::Add { entries, .. } => entries
            .iter()
            .map(|it| format!("{flag} {}", shell::word(it)))
            .collect::<Vec<_>>()
            .join(" "),
        _ => String::new(),
    };
    Some(match (list, rest) {
        ("networks", "") => {
            ShortForm::Flags(&["link add", "link move"], "--interface NAME".to_owned())
        }
        ("management.gateway", "") => {
            ShortForm::Flags(&["network move"], "--gateway IP".to_owned())
        }
        ("acceptedUses", "") => ShortForm::Flags(TAKE_AWAY, each("--accept-use")),
        ("rollout.highAvailability", "") => ShortForm::Flags(ALL, "--disarm-ha".to_owned()),
        ("importGuests", "") => ShortForm::Flags(&["node add"], "--with-guests".to_owned()),
        ("acceptedLosses", "") => ShortForm::Flags(&["node add", "repair"], each("--accept-loss")),
        ("paused", "") => ShortForm::Command(format!("resume --node {}", field.host.as_ref()?)),
        ("sharedStorages", "") => ShortForm::Flags(&["node remove"], each("--share-storage")),
        ("quorum.device.address", "") => {
            ShortForm::Flags(&["qdevice add"], "--address IP".to_owned())
        }
        ("quorum.device", "") => ShortForm::Command("qdevice remove".to_owned()),
        ("repairs.chosenConfig", "") => {
            ShortForm::Command("repair --use-config-of NODE".to_owned())
        }
        ("migration.network", "") => {
            ShortForm::Command(format!("migration set --network {}", value("CIDR")))
        }
        ("links", ".network") => ShortForm::Command(format!("link move {item} {}", value("CIDR"))),
        ("nodes", ".managementAddress") => {
            ShortForm::Command(format!("node address {item} {}", value("IP")))
        }
        ("nodes", "") => ShortForm::Command(format!("node remove {item}")),
        _ => return None,
    })
}

/// `typed` is the command whose plan is blocked. A flag is offered only if that command has it.
pub fn advice(steps: &[Step], typed: &str) -> Advice {
    let mut cause = String::new();
    let mut flags = Vec::new();
    for step in steps {
        let Means::Edit(edit) = &step.means else {
            cause += &step.to_string();
            continue;
        };
        let is_of_host = matches!(edit, Cure::Set { field, .. } | Cure::Add { field, .. } if field.host.is_some());
        let wording = match short_form(edit) {
            Some(ShortForm::Flags(commands, words))
                if commands.iter().any(|it| typed.contains(it)) =>
            {
                let flag = words.split(' ').next().unwrap_or_default().to_owned();
                flags.extend((!flags.contains(&words)).then_some(words));
                if output::is_diverted() && flag == "--interface" {
                    "name the interface in the form".to_owned()
                } else {
                    format!("pass {flag}")
                }
            }
            Some(ShortForm::Flags(commands, words)) => {
                format!("use `{}` with {words}", commands[0])
            }
            Some(ShortForm::Command(words)) => format!("run {}", Means::command(words)),
            None if is_of_host => edit.to_string(),
            None => format!("{edit} (with {})", Means::command("edit")),
        };
        let mut short = step.clone();
        (short.words, short.means) = (short.words + &wording, Means::Manual);
        cause += &short.to_string();
    }
    let with = |flags: &[String]| format!("{typed} {}", flags.join(" "));
    let mut needed = flags.clone();
    needed.retain(|words| !OVERRIDES.iter().any(|flag| words.starts_with(flag)));
    let corrected = (!needed.is_empty()).then(|| with(&needed));
    Advice { cause, corrected, overriding: (needed != flags).then(|| with(&flags)) }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::docs_test::parse;

    #[test]
    fn an_edit_of_a_field_becomes_a_flag_or_a_command_that_parses() {
        let cases = [
            ("networks", "link add 10.1.0.0/24"),
            ("management.gateway", "network move 10.6.0.0/24"),
            ("acceptedUses", "node rename n3 b1"),
            ("importGuests", "node add n4"),
            ("acceptedLosses", "node add n4 --with-guests"),
            ("sharedStorages", "node remove n4 --standalone"),
            ("quorum.device.address", "qdevice add w1"),
            ("nodes[n1].managementAddress", "undo"),
            ("repairs.chosenConfig", "undo"),
            ("links[0].network", "undo"),
            ("migration.network", "undo"),
            ("rollout.highAvailability", "node address n3 10.0.0.33"),
            ("nodes[n1]", "undo"),
            ("quorum.device", "undo"),
        ];
        for (path, typed) in cases {
            let field = pvecm_core::reason::Field::of_cluster(path);
            let cure = Cure::Add { field, entries: vec!["/etc/a b".to_owned()] };
            let Advice { cause, corrected, overriding } =
                advice(&[Step::new("why; ", cure.into())], &format!("kubectl pvecm {typed}"));
            assert!(!cause.contains("spec."), "{cause}");
            let is_override = ["networks", "acceptedUses", "acceptedLosses"].contains(&path);
            assert_eq!(
                (overriding.is_some(), is_override && corrected.is_some()),
                (is_override, false)
            );
            let command = corrected
                .or(overriding)
                .unwrap_or_else(|| cause.split('`').nth(1).unwrap().to_owned());
            let filled = command.replace("CIDR", "10.6.0.0/24").replace("IP", "10.6.0.1");
            assert_eq!(parse(filled.strip_prefix("kubectl ").unwrap()), None, "{command}");
        }
    }
}
