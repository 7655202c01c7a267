//! The edits of rules, storages and jobs for a node that leaves permanently.

use std::collections::{BTreeMap, BTreeSet};

use super::references::{OnlyNode, Reference, ReferenceKind, named_nodes, references, remove_node};
use super::sections::sections;

/// The entries that decide where HA runs a guest.
pub const HA_PLACEMENT: [ReferenceKind; 2] = [ReferenceKind::HaRule, ReferenceKind::HaGroup];

/// What becomes of an entry that names the node.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Chore {
    /// The node leaves its list of nodes.
    Unlist,
    /// The backup job runs on all nodes, so it still finds the guests.
    Unpin,
    /// It has no use without the node.
    Delete,
}

impl Chore {
    /// `None` if the entry is left to the administrator, or moves with its guest.
    pub const fn for_entry(kind: ReferenceKind, names_others: bool) -> Option<Self> {
        use ReferenceKind::{
            BackupJob, CephService, HaGroup, HaResource, HaRule, ReplicationJob, Storage,
        };
        match kind {
            Storage | HaRule | HaGroup if names_others => Some(Self::Unlist),
            Storage | HaRule | ReplicationJob => Some(Self::Delete),
            BackupJob => Some(Self::Unpin),
            // Resources refer to a group, so it cannot be deleted.
            HaGroup | HaResource | CephService => None,
        }
    }
}

/// Each chore with one line for the plan.
pub fn describe(node: &str, found: &BTreeSet<Reference>) -> Vec<(Chore, String)> {
    let mut names: BTreeMap<(Chore, ReferenceKind), Vec<&str>> = BTreeMap::new();
    for Reference { kind, name, names_others } in found {
        if let Some(chore) = Chore::for_entry(*kind, *names_others) {
            names.entry((chore, *kind)).or_default().push(name);
        }
    }
    let mut lines = Vec::new();
    for ((chore, kind), names) in names {
        let noun =
            if names.len() == 1 { kind.plural().trim_end_matches('s') } else { kind.plural() };
        let entries = format!("the {noun} {}", names.join(", "));
        lines.push((
            chore,
            match chore {
                Chore::Unlist => format!("take {node} out of {entries}"),
                Chore::Unpin => format!("let {entries} run on all nodes"),
                Chore::Delete if kind == ReferenceKind::ReplicationJob => {
                    format!("delete {entries}, unless two other nodes carry the replication on")
                }
                Chore::Delete => format!("delete {entries}, which only {node} can use"),
            },
        ));
    }
    lines
}

/// Does the chores in one file, and keeps every other byte. `owners` has the node of each guest.
pub fn apply(
    kind: ReferenceKind,
    text: &str,
    node: &str,
    owners: &BTreeMap<u32, String>,
) -> Result<String, OnlyNode> {
    let found = references(kind, text, node);
    let with = |chore| -> BTreeSet<&str> {
        let those =
            found.iter().filter(|it| Chore::for_entry(kind, it.names_others) == Some(chore));
        those.map(|it| it.name.as_str()).collect()
    };
    let mut deleted = with(Chore::Delete);
    let mut unpinned = with(Chore::Unpin);
    let key = if kind == ReferenceKind::ReplicationJob {
        // Proxmox VE records the source again at the next run.
        unpinned.extend(deleted.extract_if(.., |job| has_other_ends(text, job, node, owners)));
        "source"
    } else {
        // An entry may name the node only under an unknown key.
        deleted.retain(|entry| {
            let nodes = named_nodes(kind, text).filter(|(_, section)| section == entry);
            nodes.map(|(name, _)| name).collect::<BTreeSet<_>>() == BTreeSet::from([node])
        });
        "node"
    };
    let unlisted = remove_node(kind, text, node, &with(Chore::Unlist))?;
    let kept = lines_by_section(&unlisted).filter(|(section, line)| {
        let is_pin = unpinned.contains(section) && line.split_whitespace().eq([key, node]);
        !is_pin && !deleted.contains(section)
    });
    Ok(kept.map(|(_, line)| line).collect())
}

/// One sentence for each enabled backup job whose storage is deleted with the node.
pub fn stranded_jobs(node: &str, storages: &str, jobs: &str) -> Vec<String> {
    let of_node = references(ReferenceKind::Storage, storages, node);
    let is_deleted = |name: &str| of_node.iter().any(|it| it.name == name && !it.names_others);
    let mut sentences = Vec::new();
    for job in sections(jobs).filter(|it| it.kind == "vzdump" && it.value("enabled") != Some("0")) {
        if let Some(storage) = job.value("storage").filter(|name| is_deleted(name)) {
            let name = job.name;
            sentences.push(format!(
                "the backup job {name} writes to the storage {storage}, which only {node} can use; give it \
                 another one under Datacenter, Backup"
            ));
        }
    }
    sentences
}

/// Takes [`apply`] back: each entry that names the node in `before` is again as it was there. Other edits
/// of `text` stay.
pub fn undo(kind: ReferenceKind, text: &str, node: &str, before: &str) -> String {
    let edited: BTreeSet<String> =
        references(kind, before, node).into_iter().map(|it| it.name).collect();
    let former = |name: &str| -> String {
        let own = lines_by_section(before).filter(|(section, _)| *section == name);
        own.map(|(_, line)| line).collect::<String>().trim_end().to_owned() + "\n\n"
    };
    let mut missing = edited.clone();
    let mut restored = String::new();
    for (section, line) in lines_by_section(text) {
        if missing.remove(section) {
            restored += &former(section);
        } else if !edited.contains(section) {
            restored += line;
        }
    }
    for name in missing {
        restored = format!("{}\n\n{}", restored.trim_end(), former(&name));
    }
    restored.trim_start().to_owned()
}

/// Whether the guest of a replication job is on one remaining node, and its target is another.
fn has_other_ends(text: &str, job: &str, node: &str, owners: &BTreeMap<u32, String>) -> bool {
    let target = sections(text).find(|it| it.name == job).and_then(|it| it.value("target"));
    let guest = job.split('-').next().and_then(|id| id.parse().ok());
    match (guest.and_then(|id| owners.get(&id)), target) {
        (Some(owner), Some(target)) => owner != target && owner != node && target != node,
        _ => false,
    }
}

/// The requested state of each guest in ha/resources.cfg.
pub fn ha_states(resources: &str) -> BTreeMap<u32, String> {
    let mut states = BTreeMap::new();
    for section in sections(resources) {
        let state = section.value("state").unwrap_or("started").to_owned();
        states.extend(section.name.parse().ok().map(|id| (id, state)));
    }
    states
}

/// ha/resources.cfg with these requested states.
pub fn with_ha_states(resources: &str, states: &BTreeMap<u32, String>) -> String {
    let mut edited = String::new();
    for (section, line) in lines_by_section(resources) {
        match section.parse().ok().and_then(|id: u32| states.get(&id)) {
            Some(state) if header(line).is_some() => {
                edited += &format!("{}\n\tstate {state}\n", line.trim_end());
            }
            Some(_) if line.split_whitespace().next() == Some("state") => {}
            Some(_) | None => edited += line,
        }
    }
    edited
}

/// Each line with the name of its section. A comment belongs to none.
fn lines_by_section(text: &str) -> impl Iterator<Item = (&str, &str)> {
    let mut section = "";
    text.split_inclusive('\n').map(move |line| {
        if line.starts_with('#') {
            return ("", line);
        }
        section = header(line).unwrap_or(section);
        (section, line)
    })
}

fn header(line: &str) -> Option<&str> {
    let (_, name) = line.split_once(':').filter(|_| !line.starts_with(char::is_whitespace))?;
    Some(name.trim())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn without_n2(kind: ReferenceKind, text: &str) -> String {
        let owners = [(100, "n1".to_owned()), (101, "n3".to_owned())].into();
        apply(kind, text, "n2", &owners).unwrap()
    }

    #[test]
    fn a_node_leaves_its_lists_and_an_entry_of_its_own_goes_with_it() {
        let other = "dir: odd\n\tnodes n1\n\tspare-nodes n2\n\n# dir: own\n";
        let storages = format!("dir: own\n\tnodes n2\n\n{other}nfs: nas\n\tnodes n1,n2\n");
        let expected = format!("{other}nfs: nas\n\tnodes n1\n");
        assert_eq!(without_n2(ReferenceKind::Storage, &storages), expected);
        let group = "group: own\n\tnodes n2\n";
        assert_eq!(without_n2(ReferenceKind::HaGroup, group), group);
    }

    #[test]
    fn a_backup_job_stays_and_follows_the_guests() {
        let jobs = "vzdump: a\n\tnode n2\n\tvmid 100\n\nvzdump: b\n\tnode n1\n";
        assert_eq!(without_n2(ReferenceKind::BackupJob, jobs), jobs.replace("\tnode n2\n", ""));
    }

    #[test]
    fn only_a_replication_between_two_other_nodes_stays() {
        let jobs = "local: 100-0\n\ttarget n1\n\tsource n2\n\nlocal: 100-1\n\ttarget n2\n\n\
                    local: 102-0\n\ttarget n1\n\tsource n2\n\nlocal: 101-0\n\ttarget n1\n\tsource n2\n";
        assert_eq!(without_n2(ReferenceKind::ReplicationJob, jobs), "local: 101-0\n\ttarget n1\n");
    }

    #[test]
    fn a_requested_state_is_replaced_and_given_back() {
        let resources = "vm: 100\n\tcomment a: b\n\nct: 101\n\tstate disabled\n";
        let before = ha_states(resources);
        let ignored = before.keys().map(|id| (*id, "ignored".to_owned())).collect();
        let meanwhile = with_ha_states(resources, &ignored);
        assert_eq!(ha_states(&meanwhile), ignored);
        let after = with_ha_states(&meanwhile, &before);
        assert_eq!(after, resources.replace("100\n", "100\n\tstate started\n"));
    }

    #[test]
    fn an_undo_brings_the_rules_of_the_node_back_and_keeps_other_edits() {
        let rule =
            |name, nodes| format!("node-affinity: {name}\n\tnodes {nodes}\n\tresources vm:1\n\n");
        let before = rule("both", "n1,n2:2") + &rule("other", "n1") + &rule("only", "n2");
        let left = apply(ReferenceKind::HaRule, &before, "n2", &BTreeMap::new()).unwrap();
        assert!(!left.contains("n2"), "{left}");
        let edited = left.replace("other", "renamed");
        let restored = undo(ReferenceKind::HaRule, &edited, "n2", &before);
        assert_eq!(restored, before.replace("other", "renamed"));
        assert_eq!(undo(ReferenceKind::HaRule, &restored, "n2", &before), restored);
    }

    #[test]
    fn a_job_that_would_lose_its_storage_is_named() {
        let storages = "dir: own\n\tnodes n2\n\ndir: both\n\tnodes n1,n2\n";
        let jobs = "vzdump: a\n\tstorage own\n\nvzdump: b\n\tstorage both\n\n\
                    vzdump: c\n\tenabled 0\n\tstorage own\n";
        let found = stranded_jobs("n2", storages, jobs);
        assert!(matches!(&found[..], [only] if only.starts_with("the backup job a ")), "{found:?}");
    }
}
