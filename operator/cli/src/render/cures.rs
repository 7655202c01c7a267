//! Puts the cures of a blocked plan into the terms of a short command: flags and commands, not fields.

use pvecm_core::reason::Cure;

use crate::command_line::quoted;

/// A blocked plan for the user of a short command.
#[derive(Debug, PartialEq, Eq)]
pub struct Advice {
    /// The obstacles.
    pub cause: String,
    /// The typed command with the flags that it lacks, if there are any.
    pub corrected: Option<String>,
}

/// How the plugin makes an edit.
enum Means {
    /// These flags of the commands that begin with one of these words.
    Flags(&'static [&'static str], String),
    Command(String),
}

const ALL: &[&str] = &[""];
const TAKE_AWAY: &[&str] = &["network move", "node address", "node rename"];

/// `None` for an edit that only the spec has.
fn means(cure: &Cure) -> Option<Means> {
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
        Cure::Add { entries, .. } => {
            entries.iter().map(|it| format!("{flag} {}", quoted(it))).collect::<Vec<_>>().join(" ")
        }
        _ => String::new(),
    };
    Some(match (list, rest) {
        ("networks", "") => Means::Flags(&["link add", "link move"], "--interface NAME".to_owned()),
        ("management.gateway", "") => Means::Flags(&["network move"], "--gateway IP".to_owned()),
        ("acceptedUses", "") => Means::Flags(TAKE_AWAY, each("--accept-use")),
        ("rollout.highAvailability", "") => Means::Flags(ALL, "--disarm-ha".to_owned()),
        ("importGuests", "") => Means::Flags(&["node add"], "--with-guests".to_owned()),
        ("sharedStorages", "") => Means::Flags(&["node remove"], each("--share-storage")),
        ("quorum.device.address", "") => Means::Flags(&["qdevice add"], "--address IP".to_owned()),
        ("quorum.device", "") => Means::Command("qdevice remove".to_owned()),
        ("repairs.chosenConfig", "") => Means::Command("repair --use-config-of NODE".to_owned()),
        ("migration.network", "") => {
            Means::Command(format!("migration set --network {}", value("CIDR")))
        }
        ("links", ".network") => Means::Command(format!("link move {item} {}", value("CIDR"))),
        ("nodes", ".managementAddress") => {
            Means::Command(format!("node address {item} {}", value("IP")))
        }
        ("nodes", "") => Means::Command(format!("node remove {item}")),
        _ => return None,
    })
}

/// `typed` is the command whose plan is blocked. A flag is offered only if that command has it.
pub fn advice(message: &str, cures: &[Cure], typed: &str) -> Advice {
    let (mut cause, mut flags) = (message.to_owned(), Vec::new());
    for cure in cures {
        let words = match means(cure) {
            Some(Means::Flags(commands, words)) if commands.iter().any(|it| typed.contains(it)) => {
                let flag = words.split(' ').next().unwrap_or_default().to_owned();
                flags.extend((!flags.contains(&words)).then_some(words));
                format!("pass {flag}")
            }
            Some(Means::Flags(commands, words)) => format!("use `{}` with {words}", commands[0]),
            Some(Means::Command(words)) => format!("run `kubectl pvecm {words}`"),
            None if matches!(cure, Cure::Run { .. }) => continue,
            None => format!("{cure} (with `kubectl pvecm edit`)"),
        };
        let is_of_host = matches!(cure, Cure::Set { field, .. } | Cure::Add { field, .. } if field.host.is_some());
        if means(cure).is_some() || !is_of_host && !cause.contains(&words) {
            cause = cause.replace(&cure.to_string(), &words);
        }
    }
    Advice { cause, corrected: (!flags.is_empty()).then(|| format!("{typed} {}", flags.join(" "))) }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::docs_test::{files, parse};

    /// The fields of the spec that a flag or a short command sets.
    const HAVE_FLAGS: [&str; 8] = [
        "networks",
        "management.gateway",
        "acceptedUses",
        "importGuests",
        "sharedStorages",
        "quorum.device.address",
        "managementAddress",
        "chosenConfig",
    ];

    /// A message that names such a field by itself would keep it in a short command.
    #[test]
    fn every_obstacle_names_a_field_with_a_flag_only_through_its_cure() {
        let mut named = Vec::new();
        for (file, text) in files(&["operator/core/src"], "rs") {
            let is_of_obstacles = ["/kinds/", "/plan/", "/rollout/", "/reason/refusal"]
                .iter()
                .any(|it| file.contains(it));
            let code = text.split("#[cfg(test)]\nmod tests").next().unwrap_or_default().lines();
            let code = code.filter(|line| {
                is_of_obstacles && !file.contains("test") && !line.trim().starts_with("//")
            });
            let has_field =
                |line: &&str| HAVE_FLAGS.iter().any(|field| line.contains(&format!("{field}`")));
            named.extend(code.filter(has_field).map(|line| format!("{file}: {}", line.trim())));
        }
        assert_eq!(named, [""; 0]);
    }

    #[test]
    fn each_of_those_fields_becomes_a_flag_or_a_command_that_parses() {
        let cases = [
            ("networks", "link add 10.1.0.0/24"),
            ("management.gateway", "network move 10.6.0.0/24"),
            ("acceptedUses", "node rename n3 b1"),
            ("importGuests", "node add n4"),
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
        assert!(HAVE_FLAGS.iter().all(|field| cases.iter().any(|(path, _)| path.ends_with(field))));
        for (path, typed) in cases {
            let field = pvecm_core::reason::Field::of_cluster(path);
            let cure = Cure::Add { field, entries: vec!["/etc/a b".to_owned()] };
            let Advice { cause, corrected } =
                advice(&format!("why; {cure}"), &[cure], &format!("kubectl pvecm {typed}"));
            assert!(!cause.contains("spec."), "{cause}");
            let command = corrected.unwrap_or_else(|| cause.split('`').nth(1).unwrap().to_owned());
            let filled = command.replace("CIDR", "10.6.0.0/24").replace("IP", "10.6.0.1");
            assert_eq!(parse(filled.strip_prefix("kubectl ").unwrap()), None, "{command}");
        }
    }
}
