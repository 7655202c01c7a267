//! The entries of user.cfg. Proxmox VE deletes a user together with its memberships and permissions,
//! which stand in other lines. So an entry consists of all the facts that concern it.

use std::collections::{BTreeMap, BTreeSet};

use crate::ids::text::shell;

/// What each entry says, by its kind and name, such as `nfs:nas` or `user:anna@pve`.
pub(super) type Entries = BTreeMap<String, BTreeSet<String>>;

pub(super) const FILE: &str = "user.cfg";
/// The positions of fields in their lines.
const MEMBERS: usize = 2;
const IS_ENABLED: usize = 2;
const SECOND_FACTOR: usize = 8;

/// One statement of the file.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
enum Fact {
    /// The line of a user, token, group, pool or role. That of a group lacks its members.
    Definition {
        entry: String,
        line: String,
    },
    Member {
        group: String,
        user: String,
    },
    Permission {
        propagates: String,
        path: String,
        holder: String,
        role: String,
    },
}

impl Fact {
    /// The entries that it concerns.
    fn entries(&self) -> Vec<String> {
        match self {
            Self::Definition { entry, .. } => vec![entry.clone()],
            Self::Member { group, user } => vec![format!("group:{group}"), format!("user:{user}")],
            Self::Permission { path, holder, role, .. } => {
                let holder = match holder.strip_prefix('@') {
                    Some(group) => format!("group:{group}"),
                    None if holder.contains('!') => format!("token:{holder}"),
                    None => format!("user:{holder}"),
                };
                let pool = path.strip_prefix("/pool/").map(|pool| format!("pool:{pool}"));
                [holder, format!("role:{role}")].into_iter().chain(pool).collect()
            }
        }
    }

    fn concerns(&self, entry: &str) -> bool {
        self.entries().iter().any(|it| it == entry)
    }

    /// It has no line of its own if it is a membership.
    fn line(&self) -> Option<String> {
        match self {
            Self::Definition { line, .. } => Some(line.clone()),
            Self::Member { .. } => None,
            Self::Permission { propagates, path, holder, role } => {
                Some(format!("acl:{propagates}:{path}:{holder}:{role}:"))
            }
        }
    }
}

fn list(field: &str) -> impl Iterator<Item = &str> {
    field.split([',', ';', ' ']).filter(|item| !item.is_empty())
}

fn with_field(line: &str, position: usize, value: &str) -> String {
    let mut fields: Vec<&str> = line.split(':').collect();
    fields.resize(fields.len().max(position + 2), "");
    fields[position] = value;
    fields.join(":")
}

fn facts_of_line(line: &str) -> Vec<Fact> {
    let line = line.trim();
    let mut facts = Vec::new();
    match line.split(':').collect::<Vec<_>>().as_slice() {
        ["acl", propagates, paths, holders, roles, ..] => {
            for (path, holder) in list(paths).flat_map(|it| list(holders).map(move |to| (it, to))) {
                facts.extend(list(roles).map(|role| Fact::Permission {
                    propagates: (*propagates).to_owned(),
                    path: path.to_owned(),
                    holder: holder.to_owned(),
                    role: role.to_owned(),
                }));
            }
        }
        ["group", group, members, ..] => {
            let line = with_field(line, MEMBERS, "");
            facts.push(Fact::Definition { entry: format!("group:{group}"), line });
            let member =
                |user: &str| Fact::Member { group: (*group).to_owned(), user: user.into() };
            facts.extend(list(members).map(member));
        }
        [kind @ ("user" | "token" | "pool" | "role"), name, ..] => {
            facts.push(Fact::Definition { entry: format!("{kind}:{name}"), line: line.to_owned() });
        }
        _other => {}
    }
    facts
}

fn facts(text: &str) -> BTreeSet<Fact> {
    text.lines().flat_map(facts_of_line).collect()
}

fn defined(facts: &BTreeSet<Fact>) -> BTreeSet<String> {
    let definitions = facts.iter().filter(|fact| matches!(fact, Fact::Definition { .. }));
    definitions.flat_map(Fact::entries).collect()
}

/// Proxmox VE's own roles have no line, so they are no entries.
pub(super) fn entries(text: &str) -> Entries {
    let facts = facts(text);
    let mut entries: Entries = defined(&facts).into_iter().map(|it| (it, [].into())).collect();
    for fact in &facts {
        for entry in fact.entries() {
            entries.entry(entry).and_modify(|it| _ = it.insert(format!("{fact:?}")));
        }
    }
    entries
}

/// Returns the new text, and what does not return.
pub(super) fn restore(present: &str, earlier: &str, entry: &str) -> (String, Vec<String>) {
    let mut wanted = facts(present);
    let then = facts(earlier);
    let gone = &defined(&then) - &defined(&wanted);
    wanted.retain(|fact| !fact.concerns(entry));
    let mut left = BTreeSet::new();
    for mut fact in then.into_iter().filter(|fact| fact.concerns(entry)) {
        // A later user or group of that name would get it.
        if let Some(other) = fact.entries().iter().find(|it| *it != entry && gone.contains(*it)) {
            left.insert(format!("what {entry} had to do with {other}, which no longer exists"));
            continue;
        }
        if let (Fact::Definition { line, .. }, true) = (&mut fact, gone.contains(entry)) {
            left.extend(without_secrets(entry, line));
        }
        wanted.insert(fact);
    }
    (text_with(present, &wanted), left.into_iter().collect())
}

/// Proxmox VE has deleted the secrets of a user or token together with its line.
fn without_secrets(entry: &str, line: &mut String) -> Option<String> {
    let (kind, name) = entry.split_once(':')?;
    let had_second_factor = line.split(':').nth(SECOND_FACTOR).is_some_and(|it| !it.is_empty());
    match kind {
        "user" if had_second_factor => {
            *line = with_field(line, IS_ENABLED, "0");
            Some(format!(
                "the second factor of {name}, so that user returns disabled; set it up again, and then \
                 enable the user under Datacenter, Permissions, Users"
            ))
        }
        "user" if name.ends_with("@pve") => {
            let name = shell::word(name);
            Some(format!("the password of {name}; set one with `pveum passwd {name}`"))
        }
        "token" => Some(format!("the secret of {name}, which is in /etc/pve/priv/token.cfg")),
        _other => None,
    }
}

/// Keeps each line whose facts stay. Proxmox VE reads the lines in their order, and ignores one that
/// names a later entry. So the result has them by their kinds, as Proxmox VE writes them.
fn text_with(present: &str, wanted: &BTreeSet<Fact>) -> String {
    let mut missing = wanted.clone();
    let mut lines = Vec::new();
    for line in present.lines() {
        let own = facts_of_line(line);
        let has_new_member = |definition: &Fact| {
            let Fact::Definition { entry, .. } = definition else { return false };
            let Some(group) = entry.strip_prefix("group:") else { return false };
            members(wanted, group).count() + 1 != own.len()
        };
        if own.iter().all(|fact| wanted.contains(fact)) && !own.first().is_some_and(has_new_member)
        {
            lines.push(line.to_owned());
            for fact in &own {
                missing.remove(fact);
            }
        }
    }
    for fact in &missing {
        let Some(mut line) = fact.line() else { continue };
        if let Some(group) = line.strip_prefix("group:").and_then(|rest| rest.split(':').next()) {
            line =
                with_field(&line, MEMBERS, &members(wanted, group).collect::<Vec<_>>().join(","));
        }
        let is_not_later = |other: &String| rank(other).is_some() && rank(other) <= rank(&line);
        let position = lines.iter().rposition(is_not_later).map_or(0, |last| last + 1);
        lines.insert(position, line);
    }
    lines.iter().flat_map(|line| [line, "\n"]).collect()
}

fn members<'a>(facts: &'a BTreeSet<Fact>, of: &'a str) -> impl Iterator<Item = &'a str> {
    let first = Fact::Member { group: of.to_owned(), user: String::new() };
    facts.range(first..).map_while(move |fact| match fact {
        Fact::Member { group, user } if group == of => Some(user.as_str()),
        Fact::Member { .. } | Fact::Definition { .. } | Fact::Permission { .. } => None,
    })
}

/// A token stands among the users, after its own.
fn rank(line: &str) -> Option<usize> {
    let kinds = [&["user", "token"][..], &["group"], &["pool"], &["role"], &["acl"]];
    let kind = line.trim().split(':').next()?;
    kinds.iter().position(|names| names.contains(&kind))
}
