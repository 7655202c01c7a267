//! Hosts that join with their guests (ADR 24): what they bring, the faults that strike them, and
//! the invariants of the import.

use std::collections::BTreeSet;
use std::io;

use pvecm_core::node::ledger::Ledger;
use pvecm_core::pve::guest_import::files::{ImportFile, ImportFiles};

use crate::model::{World, denied};
use crate::workload::features::Feature;
use crate::workload::spec_edits::DesiredSpec;

/// How often the run looks for a join to approve or to disturb.
const POLL_MS: u64 = 500;
/// The firewall rules of a guest that was deleted carelessly.
const LEFTOVER: &[u8] = b"leftover";

/// Guests with an even ID are virtual machines.
const fn config_file(id: u32) -> ImportFile {
    if id.is_multiple_of(2) { ImportFile::Vm(id) } else { ImportFile::Container(id) }
}

fn storage_of(node: &str) -> String {
    format!("zfspool: disk-{node}\n\tpool tank\n")
}

impl World {
    /// Gives each standalone host two guests, firewall rules and a storage, and lets the next one
    /// join.
    pub fn begin_imports(&mut self, desired: &mut DesiredSpec) {
        if !self.features.has(Feature::Imports) {
            return;
        }
        for at in 1..desired.hosts {
            if self.hosts[at].db.conf.is_none() && !desired.nodes.contains_key(&at) {
                self.equip(at);
            }
        }
        if desired.nodes.len() < desired.hosts {
            desired.nodes.insert(desired.nodes.len(), None);
            self.apply_spec(desired);
        }
        self.attend_imports(None);
    }

    fn equip(&mut self, at: usize) {
        self.create_guest(at);
        self.create_guest(at);
        let host = &mut self.hosts[at];
        let rules = host.db.guests.keys().next().map(|id| ImportFile::Firewall(*id));
        host.db.guest_files.extend(rules.map(|file| (file, b"[RULES]\n".to_vec())));
        host.db.guest_files.insert(ImportFile::Storages, storage_of(&host.name).into_bytes());
        host.db.version += 1;
    }

    /// Approves joins with guests until the faults end, and disturbs each host that has just staged
    /// its files. `staging` is the host that had staged files at the last poll.
    fn attend_imports(&mut self, staging: Option<usize>) {
        if self.healed {
            return;
        }
        if self.ready_summary().contains("with its guests") {
            self.approve_waiting_change();
        }
        let now = self.hosts.iter().position(|host| !host.staged.is_empty());
        if let Some(at) = now.filter(|_| staging.is_none() && self.rates.hosts > 0) {
            let wait = self.feature_rng.below(5_000);
            self.later(wait, move |world| world.fault_of_import(at));
        }
        self.later(POLL_MS, move |world| world.attend_imports(now));
    }

    fn fault_of_import(&mut self, at: usize) {
        if self.healed || self.hosts[at].staged.is_empty() {
            return;
        }
        self.record("fault while files are staged", at);
        match self.feature_rng.below(8) {
            0 => (0..self.hosts.len()).for_each(|at| self.power_cut(at)),
            1 => self.power_cut(at),
            2 | 3 => {
                self.disturb("agent killed", at);
                self.kill_agent(at);
            }
            4 => self.fault(),
            5 => self.leave_firewall_rules(at),
            _ => self.fault_of_joiner(at),
        }
    }

    /// Makes one of a joining host's guest IDs conflict, after the checks before the join.
    fn leave_firewall_rules(&mut self, at: usize) {
        let guest = self.hosts[at].staged.keys().find_map(|file| file.guest());
        let Some(id) = guest.filter(|id| !self.hosts[0].db.guests.contains_key(id)) else { return };
        if self.hosts[0].quorate() && self.can_commit(0) {
            let file = ImportFile::Firewall(id);
            let _ = self.edit_db(0, |db| _ = db.guest_files.insert(file, LEFTOVER.to_vec()));
            self.disturb("conflicting file written", 0);
        }
    }

    /// The administrator deletes leftover firewall rules, and the storages of nodes that leave.
    pub(crate) fn clean_up_for_imports(&mut self, member: usize, staying: &BTreeSet<usize>) {
        let before = &self.hosts[member].db.guest_files;
        let mut files = before.clone();
        files.retain(|_, bytes| bytes != LEFTOVER);
        if let Some(bytes) = files.get_mut(&ImportFile::Storages) {
            let leaving = (0..self.hosts.len()).filter(|at| !staying.contains(at));
            for node in leaving.map(|at| &self.hosts[at].name) {
                let entry = format!("{}\tnodes {node}\n", storage_of(node));
                *bytes = String::from_utf8_lossy(bytes).replace(&entry, "").into_bytes();
            }
        }
        if files != *before {
            let _ = self.edit_db(member, |db| db.guest_files.clone_from(&files));
        }
        // A node that was removed manually has its own copy of the file, like that of its guests.
        let removed = self.deleted_node.filter(|at| !staying.contains(at));
        if let Some(at) = removed.filter(|at| self.hosts[*at].db.conf.is_some()) {
            self.hosts[at].db.guest_files.remove(&ImportFile::Storages);
        }
    }

    /// Reads a file of an import in a host's /etc/pve.
    pub fn guest_file(&self, at: usize, file: ImportFile) -> Option<Vec<u8>> {
        let db = &self.hosts[at].db;
        let Some(id) = file.guest() else { return db.guest_files.get(&file).cloned() };
        let is_here = db.guests.get(&id) == Some(&at) && file == config_file(id);
        is_here.then(|| format!("name: guest-{id}\n").into_bytes())
    }

    /// Writes such a file. Invariant: that happens only after the join is committed, so a rollback
    /// leaves nothing in the cluster.
    pub fn import_file(&mut self, at: usize, file: ImportFile, bytes: &[u8]) -> io::Result<()> {
        if self.is_joining(at) {
            self.broken(format!("n{} imports {file:?} before its join is committed", at + 1));
        }
        if !self.can_commit(at) {
            return Err(denied());
        }
        match file.guest() {
            Some(id) if self.hosts[at].db.guests.get(&id).is_some_and(|owner| *owner != at) => {
                Err(io::ErrorKind::AlreadyExists.into())
            }
            Some(id) => self.edit_db(at, |db| _ = db.guests.insert(id, at)),
            None => self.edit_db(at, |db| _ = db.guest_files.insert(file, bytes.to_vec())),
        }
    }

    /// Replaces the staged files. A node that was removed as dead gives up its staged guests.
    pub fn stage_files(&mut self, at: usize, files: &ImportFiles) {
        let before = std::mem::replace(&mut self.hosts[at].staged, files.clone());
        self.hosts[at].staged_named.clear();
        if files.is_empty() && self.is_joining(at) {
            self.record("import rolled back", at);
        } else if files.is_empty() && self.checks.removed_as_dead.contains(&at) {
            before.keys().filter_map(|file| file.guest()).for_each(|id| self.guests.forget(id));
        }
    }

    /// Removes a staged file. Invariant: /etc/pve has its contents by then.
    pub fn unstage_file(&mut self, at: usize, file: ImportFile) {
        let Some(staged) = self.hosts[at].staged.remove(&file) else { return };
        let found = self.guest_file(at, file).unwrap_or_default();
        let is_imported = match file {
            ImportFile::Storages => {
                String::from_utf8_lossy(&found).contains(&*String::from_utf8_lossy(&staged))
            }
            ImportFile::Vm(_) | ImportFile::Container(_) | ImportFile::Firewall(_) => {
                found == staged
            }
        };
        if !is_imported {
            self.broken(format!("n{} unstages {file:?}, which /etc/pve lacks", at + 1));
        }
        self.record(if file.guest().is_some() { "guest imported" } else { "file imported" }, at);
    }

    /// Whether a host's guest is staged, or in the backup of a join that can still restore it.
    pub(crate) fn is_in_transit(&self, id: u32, at: usize) -> bool {
        let host = &self.hosts[at];
        let is_backed_up = host.aside.as_ref().is_some_and(|(_, db)| db.guests.contains_key(&id));
        self.is_staged(id, at) || is_backed_up && self.is_joining(at)
    }

    pub(crate) fn is_staged(&self, id: u32, at: usize) -> bool {
        self.hosts[at].staged.contains_key(&config_file(id))
    }

    /// The administrator removes the staged copy of a guest that has moved to another node.
    pub(crate) fn drop_staged_guest(&mut self, id: u32, at: usize) {
        self.hosts[at].staged.remove(&config_file(id));
    }

    fn is_joining(&self, at: usize) -> bool {
        let host = &self.hosts[at];
        let ledger = host.ledger.as_ref().and_then(|it| serde_json::from_slice::<Ledger>(it).ok());
        let stage = ledger.and_then(|ledger| ledger.pending).map(|pending| pending.stage);
        stage.is_some_and(|stage| {
            stage.guest_import().is_some_and(|(joiner, _)| joiner.as_str() == host.name)
        })
    }
}
