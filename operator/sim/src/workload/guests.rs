//! Guests: where each one runs, what the administrator does with them, and the invariant that no
//! guest configuration is lost.

use std::collections::{BTreeMap, BTreeSet};

use crate::model::{Mode, World};
use crate::workload::features::Feature;
use crate::workload::spec_edits::DesiredSpec;

/// The guests that really exist, whatever the hosts' pmxcfs databases say.
#[derive(Debug, Default)]
pub struct Guests {
    /// The index of the host that runs each guest.
    hosts: BTreeMap<u32, usize>,
    /// The number of guests created so far.
    created: u32,
}

impl Guests {
    /// Stops tracking a guest.
    pub(crate) fn forget(&mut self, id: u32) {
        self.hosts.remove(&id);
    }
}

impl World {
    /// Creates a guest on a host, if its /etc/pve is writable. HA may manage it.
    pub fn create_guest(&mut self, at: usize) {
        if !self.can_commit(at) || self.hosts[at].qnetd.is_some() {
            return;
        }
        let is_member = self.hosts[at].mode == Mode::Cluster;
        // A renamed host keeps its guests in the directory of its old name. The first host is
        // exempt, because it forms the cluster with its own database.
        let is_renamed = !is_member && at > 0 && self.feature_rng.chance(300);
        let directory = if is_renamed { 0 } else { at };
        let id = 200 + self.guests.created;
        if self.edit_db(at, |db| _ = db.guests.insert(id, directory)).is_err() {
            return;
        }
        self.guests.created += 1;
        self.guests.hosts.insert(id, at);
        self.record(if is_member { "guest created on a member" } else { "standalone guest" }, at);
        if is_member && self.features.has(Feature::Ha) && self.feature_rng.chance(700) {
            self.add_ha_resource(at, id);
        }
    }

    /// Moves a guest's configuration to the directory of a member, where it runs from then on.
    pub(crate) fn move_guest(&mut self, id: u32, to: usize) -> bool {
        let moved =
            self.can_commit(to) && self.edit_db(to, |db| _ = db.guests.insert(id, to)).is_ok();
        if moved {
            self.guests.hosts.insert(id, to);
        }
        moved
    }

    /// The administrator clears the guests from the hosts that must join or leave.
    pub fn evacuate_guests(&mut self, desired: &DesiredSpec) {
        let stays =
            |at: &usize| desired.nodes.contains_key(at) && !self.hosts[*at].is_declared_dead();
        let staying: BTreeSet<usize> = (0..self.hosts.len()).filter(stays).collect();
        let is_target = |at: &usize| self.hosts[*at].quorate() && self.can_commit(*at);
        let target = staying.iter().copied().find(is_target);
        if let Some(member) = target {
            self.clean_up_for_imports(member, &staying);
        }
        for (id, at) in self.guests.hosts.clone() {
            let is_in_cluster = target.is_some_and(|to| self.hosts[to].db.guests.contains_key(&id));
            if self.is_in_transit(id, at) && !is_in_cluster || self.detached == Some(at) {
                continue;
            }
            let host = &self.hosts[at];
            // After a quorum recovery, a dead node can join again only when its directory in
            // /etc/pve has no guests.
            let is_orphan = self.checks.removed_as_dead.contains(&at) && !host.quorate();
            if host.db.conf.is_none() && host.db.guests.contains_key(&id) {
                // Without a cluster, the first node of the spec keeps its guests.
                let joins = target.is_some() || desired.nodes.keys().next() != Some(&at);
                if staying.contains(&at) && joins {
                    self.prepare_for_join(id, at);
                }
            } else if let Some(to) = target.filter(|_| is_orphan || !staying.contains(&at)) {
                self.migrate_guest(id, at, to);
            }
        }
    }

    /// The administrator migrates the HA guests of a node that the spec renames.
    pub fn evacuate_for_rename(&mut self, desired: &DesiredSpec) {
        let Some(at) = desired.options.renamed else { return };
        let Some(&to) = desired.nodes.keys().find(|other| **other != at) else { return };
        for (id, host) in self.guests.hosts.clone() {
            if host == at && self.hosts[to].db.ha.manages(id) {
                self.migrate_guest(id, at, to);
            }
        }
    }

    /// The administrator needs a guest of a node that is cut off, and moves its configuration by hand.
    /// The node keeps its own copy, but cannot start the guest without quorum.
    pub fn take_guest_from(&mut self, at: usize) {
        let mut own = self.guests.hosts.iter().filter(|(_, host)| **host == at);
        let is_target = |to: &usize| *to != at && self.hosts[*to].quorate() && self.can_commit(*to);
        if let (Some((&id, _)), Some(to)) = (own.next(), (0..self.hosts.len()).find(is_target)) {
            self.migrate_guest(id, at, to);
        }
    }

    /// The administrator follows the advice for a node that may not become standalone, and removes
    /// its copies of the guests that have moved.
    pub fn remove_outdated_copies(&mut self, at: usize) {
        let has_moved = |id: &u32| self.guests.hosts.get(id).is_some_and(|host| *host != at);
        let own = self.hosts[at].db.guests.iter().filter(|(_, directory)| **directory == at);
        let outdated: Vec<u32> = own.map(|(id, _)| *id).filter(has_moved).collect();
        for id in outdated {
            self.stop_guest(id, at);
            let db = &mut self.hosts[at].db;
            db.guests.remove(&id);
            db.version += 1;
            self.record("outdated copy of a guest removed", at);
        }
    }

    /// Moves a guest into its host's own directory if it is to be imported, and else destroys it.
    fn prepare_for_join(&mut self, id: u32, at: usize) {
        if self.features.has(Feature::Imports) {
            if self.hosts[at].db.guests.get(&id) != Some(&at) {
                self.move_guest(id, at);
            }
        } else if self.edit_db(at, |db| _ = db.guests.remove(&id)).is_ok() {
            self.guests.hosts.remove(&id);
            self.stop_guest(id, at);
            self.record("guest cleared from a joiner", at);
        }
    }

    pub(crate) fn migrate_guest(&mut self, id: u32, from: usize, to: usize) {
        if !self.move_guest(id, to) {
            return;
        }
        self.stop_guest(id, from);
        self.move_ha_service(id, to);
        self.drop_staged_guest(id, from);
        // That node no longer receives the cluster's writes, so its copy is deleted separately.
        if self.deleted_node == Some(from) {
            let db = &mut self.hosts[from].db;
            db.guests.remove(&id);
            db.version += 1;
        }
        self.record("guest migrated", from);
    }

    /// Invariant: the agent does not replace a pmxcfs database that holds a guest of this host,
    /// unless it has staged that guest. A host that was removed as dead is exempt, because the
    /// cluster kept its guests.
    /// A damaged database is replaced only while another member of the ring has all its writes.
    pub(crate) fn check_database_replacement(&mut self, at: usize) {
        if self.hosts[at].db.is_damaged {
            let is_current =
                |other: usize| self.hosts[other].db.version >= self.hosts[at].db.version;
            if !self.cluster_members(at).into_iter().any(is_current) {
                self.broken(format!(
                    "the damaged database of n{} is replaced by an older copy",
                    at + 1
                ));
            }
            return;
        }
        let is_kept = |id: &u32| {
            let mut others = self.hosts.iter().enumerate().filter(|(other, _)| *other != at);
            self.is_staged(*id, at)
                || self.checks.removed_as_dead.contains(&at)
                    && others.any(|(_, host)| host.db.guests.contains_key(id))
        };
        let mut stored = self.hosts[at].db.guests.keys();
        let lost = stored.find(|id| self.guests.hosts.get(id) == Some(&at) && !is_kept(id));
        if let Some(id) = lost.copied() {
            self.broken(format!("guest {id} is lost: the database of n{} is replaced", at + 1));
        }
    }

    /// Invariant: each guest is in the pmxcfs database of its host, or of a member if its host
    /// died or lost its database, or on its way into the cluster.
    pub fn check_guests(&mut self) {
        let is_stored = |(id, at): &(&u32, &usize)| {
            self.hosts[**at].db.guests.contains_key(id)
                || self.is_in_transit(**id, **at)
                || (self.checks.removed_as_dead.contains(at)
                    || self.checks.lost_database.contains(at))
                    && self.hosts.iter().any(|host| host.db.guests.contains_key(id))
        };
        if let Some((&id, &at)) = self.guests.hosts.iter().find(|guest| !is_stored(guest)) {
            self.broken(format!("guest {id} is lost: it is not in the database of n{}", at + 1));
        }
    }
}
