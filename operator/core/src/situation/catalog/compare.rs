//! Resolves a joining host's references on both sides.

use std::collections::BTreeSet;

use super::backups::backup_conflicts;
use super::conflict::Conflict;
use super::firewall::{ENABLE, UNKNOWN_OPTIONS};
use super::storage::{KEEP_ALL, RETENTION};
use crate::ids::text::shell;
use crate::pve::guest_import::listed;
use crate::situation::host_catalog::{
    Catalog, Settings, differing_keys, entry_name, is_available, split_name,
};

/// Returns what would mean something else to the `guests` of `node` after its join. The storages
/// that the host uses are left to [`crate::pve::guest_import::storage`], which merges them.
pub fn conflicts(
    own: &Catalog,
    cluster: &Catalog,
    node: &str,
    guests: &BTreeSet<u32>,
) -> Vec<Conflict> {
    let sides = Sides { own, cluster, node };
    let mut found: Vec<_> = sides.firewall_switch().into_iter().collect();
    found.extend(sides.unknown_firewall_options());
    let uses = own.uses.iter().filter(|(name, _)| *name != ENABLE);
    found.extend(uses.filter_map(|(name, users)| sides.reference(name, users)));
    found.extend(backup_conflicts(own, cluster, node, true));
    if !guests.is_empty() {
        found.extend(own.of_kind("retention").filter_map(|(id, kept)| sides.retention(id, kept)));
        let jobs = cluster.of_kind("backup-job");
        found.extend(jobs.filter_map(|(id, job)| sides.pruning_job(id, job)));
    }
    for (name, ids) in cluster.stale.iter().filter(|(name, _)| split_name(name).0 != "leftover") {
        let ids = listed(ids.intersection(guests));
        if !ids.is_empty() {
            let problem = format!("of the cluster names guest {ids} and would apply to it");
            let remedy = format!(
                "remove {ids} from {name} in the cluster, and move any backups of the earlier guest \
                 with that ID elsewhere"
            );
            found.push(Conflict::named(name, &problem, remedy));
        }
    }
    found
}

/// The two catalogs of a join.
struct Sides<'a> {
    own: &'a Catalog,
    cluster: &'a Catalog,
    node: &'a str,
}

impl Sides<'_> {
    fn firewall_switch(&self) -> Option<Conflict> {
        let node = self.node;
        let users = describe_users(self.own.uses.get(ENABLE)?);
        let is_on = |side: &Catalog| side.definitions.contains_key(ENABLE);
        let (problem, remedy) = match (is_on(self.own), is_on(self.cluster)) {
            (true, false) => (
                format!("is on for {node} and off in the cluster, so {users} would be unfiltered"),
                "allow your management networks in the cluster's firewall, then run `pvesh set \
                 /cluster/firewall/options --enable 1` on a member"
                    .to_owned(),
            ),
            (false, true) => (
                format!(
                    "is off for {node} and on in the cluster, so unused rules of {users} would apply"
                ),
                format!(
                    "check those rules, then run `pvesh set /cluster/firewall/options --enable 1` \
                     on {node}"
                ),
            ),
            (true, true) | (false, false) => return None,
        };
        Some(Conflict::named(ENABLE, &problem, remedy))
    }

    fn unknown_firewall_options(&self) -> Option<Conflict> {
        let [own, theirs] = [self.own, self.cluster].map(|it| it.definitions.get(UNKNOWN_OPTIONS));
        (self.own.uses.contains_key(ENABLE) && own != theirs).then(|| {
            let problem = "differ in the cluster, and their effect is not known";
            Conflict::named(UNKNOWN_OPTIONS, problem, "give both cluster.fw the same `[OPTIONS]`")
        })
    }

    fn reference(&self, name: &str, users: &BTreeSet<u32>) -> Option<Conflict> {
        let node = self.node;
        let (kind, id) = split_name(name);
        let conflict = |problem: &str, remedy: String| {
            let problem = format!("of {} {problem}", describe_users(users));
            Some(Conflict::named(name, &problem, remedy))
        };
        let stop_using = format!("remove it from the files of {}", describe_users(users));
        match (kind, self.own.definitions.get(name), self.cluster.definitions.get(name)) {
            ("file", ..) => {
                conflict("is not imported", format!("move /etc/pve/{id} to a local directory"))
            }
            ("sdn-ipset", ..) => conflict(
                "comes from the host's SDN, which is not imported",
                "replace it with an IP set in the guest's own firewall".to_owned(),
            ),
            (_, None, None) => None,
            ("storage", Some(own), _) if is_available(own, node) => None,
            ("storage", Some(_), None) => conflict(
                &format!("is disabled on {node} and missing in the cluster"),
                format!("enable it on {node}, or move the volumes to another storage"),
            ),
            ("firewall", Some(_), None) | ("firewall", None, Some(_)) => conflict(
                "is set differently in the cluster",
                format!("give `{id}` the same value in both cluster.fw"),
            ),
            (_, Some(_), None) => conflict(
                "is missing in the cluster",
                format!("create it in the cluster as on {node}"),
            ),
            ("ipset", None, Some(_)) if id == "blacklist" => conflict(
                "exists only in the cluster",
                format!("create it on {node} as in the cluster"),
            ),
            (_, None, Some(_)) => conflict(
                &format!("is not defined on {node}, and would become the cluster's"),
                format!("{stop_using}, or define it on {node} as in the cluster"),
            ),
            (_, Some(own), Some(theirs))
                if is_available(own, node) && !is_available(theirs, node) =>
            {
                conflict(
                    &format!("is not available to {node} in the cluster"),
                    format!("add {node} to it in the cluster"),
                )
            }
            (_, Some(own), Some(theirs)) => conflict(
                &format!(
                    "is defined differently in the cluster ({})",
                    difference(own, theirs, node)?
                ),
                format!(
                    "give it another name on {node}, in its definition and wherever it is used"
                ),
            ),
        }
    }

    /// Whether the host writes backups to a storage.
    fn uses_storage(&self, id: &str) -> bool {
        let storage = self.own.definitions.get(&entry_name("storage", id));
        storage.is_some_and(|storage| is_available(storage, self.node))
    }

    fn retention(&self, id: &str, own: &Settings) -> Option<Conflict> {
        let name = entry_name("retention", id);
        if !self.uses_storage(id)
            || !self.cluster.definitions.contains_key(&entry_name("storage", id))
        {
            return None;
        }
        let Some(theirs) = self.cluster.definitions.get(&name) else {
            let problem = "is missing in the cluster, which would hide the backups on that storage";
            let remedy = format!("add `backup` to the content types of {id} in the cluster");
            return Some(Conflict::named(&name, problem, remedy));
        };
        let own = own.get(RETENTION)?;
        let theirs = theirs.get(RETENTION)?;
        (own != theirs && theirs != KEEP_ALL).then(|| {
            let problem = format!(
                "is {own} on {} and {theirs} in the cluster, so the next backup would delete older ones",
                self.node
            );
            let remedy = format!("run `pvesm set {} --prune-backups {own}` on a member", shell::word(id));
            Conflict::named(&name, &problem, remedy)
        })
    }

    fn pruning_job(&self, id: &str, job: &Settings) -> Option<Conflict> {
        let storage = job.get("storage")?;
        let theirs = job.get(RETENTION)?;
        let own = self.own.definitions.get(&entry_name("retention", storage))?.get(RETENTION)?;
        (is_available(job, self.node) && self.uses_storage(storage) && own != theirs).then(|| {
            let problem = format!(
                "of the cluster saves all guests, and would prune their backups on {storage} to {theirs}"
            );
            let remedy = "select the job's guests or its node, or remove its own retention";
            Conflict::named(&entry_name("backup-job", id), &problem, remedy)
        })
    }
}

fn describe_users(guests: &BTreeSet<u32>) -> String {
    if guests.is_empty() { "the host".to_owned() } else { format!("guest {}", listed(guests)) }
}

/// Names the keys that differ, with the host's value first. `None` if there are none.
pub(super) fn difference(own: &Settings, theirs: &Settings, node: &str) -> Option<String> {
    let describe = |key: &str| {
        let [own, theirs] = [own, theirs].map(|side| side.get(key).map_or("unset", String::as_str));
        let is_digest = |value: &&str| value.starts_with("sha256:") || value.starts_with("hidden:");
        if [own, theirs].iter().any(is_digest) {
            key.to_owned()
        } else {
            format!("{key} {own} against {theirs}")
        }
    };
    let keys = differing_keys(own, theirs, node);
    // A hidden value changes with every other key of its entry, so it only counts on its own.
    let is_hidden = |key: &&str| {
        [own, theirs].iter().all(|side| side.get(*key).is_some_and(|it| it.starts_with("hidden:")))
    };
    let (hidden, shown): (Vec<&str>, Vec<&str>) = keys.into_iter().partition(is_hidden);
    let keys = if shown.is_empty() { hidden } else { shown };
    (!keys.is_empty()).then(|| listed(keys.into_iter().map(describe)))
}
