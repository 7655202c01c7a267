//! The guests of the in-memory host, and what the other nodes answer about theirs.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::net::IpAddr;

use pvecm_core::pve::history::paths::configured_guest;
use pvecm_core::rollout::maintenance::orders::{Order, OrderResult};
use serde_json::{Value, json};

use super::pmxcfs::FakeLock;
use super::qm::Machine;
use super::{FakeHost, Fault};
use crate::ports::{ConfLock, Content, FileHistory as _, Guests, Note, Notes, SetCommand};

/// The guests' processes in the whole cluster, and this host's notes.
#[derive(Debug, Default)]
pub struct Processes {
    /// The guests that run on this host.
    pub here: BTreeSet<u32>,
    /// The same for each other node that answers.
    pub elsewhere: BTreeMap<String, BTreeSet<u32>>,
    /// The guests whose lock a task of Proxmox VE holds.
    pub busy: BTreeSet<u32>,
    /// The types of the tasks that run on this host.
    pub tasks: Vec<String>,
    /// When a task has destroyed a guest, on whichever node.
    pub destroyed: BTreeMap<u32, i64>,
    /// Each key that `qm set` has changed in a process, with its guest.
    pub hot_plugged: Vec<(u32, String)>,
    /// The drives that every process has.
    pub drives: BTreeSet<String>,
    /// `qm set` fails.
    pub refuses_changes: bool,
    /// The output of `pvesm list`, by node and storage.
    pub volumes: BTreeMap<(String, String), String>,
    /// The orders that were started.
    pub orders: Vec<(Order, OrderResult)>,
    pub is_installing: bool,
    pub has_pending_network: bool,
    pub notes: BTreeMap<Note, Vec<u8>>,
}

impl Processes {
    /// What the agent would gather. The other nodes' histories have no gap.
    fn answers(&self) -> Option<Vec<u8>> {
        let question: Value = serde_json::from_slice(self.notes.get(&Note::Question)?).ok()?;
        let history = json!({"sinceSecs": 0, "gaps": []});
        let mut nodes = BTreeMap::new();
        for (node, running) in &self.elsewhere {
            nodes.insert(node, json!({"running": running, "busy": self.busy, "history": history}));
        }
        serde_json::to_vec(&json!({"question": question["untilMs"], "nodes": nodes})).ok()
    }
}

impl Guests for FakeHost {
    fn running_guests(&self) -> Option<BTreeSet<u32>> {
        let world = self.world();
        (!world.has(Fault::ProcessesUnreadable)).then(|| world.processes.here.clone())
    }
    fn lock_guest(&self, configuration: &str) -> io::Result<Box<dyn ConfLock>> {
        let id = configured_guest(configuration).unwrap();
        if self.world().processes.busy.contains(&id) {
            return Err(io::ErrorKind::WouldBlock.into());
        }
        Ok(Box::new(FakeLock))
    }
    fn destroyed_guests(&self) -> BTreeMap<u32, i64> {
        self.world().processes.destroyed.clone()
    }
    fn running_tasks(&self) -> Vec<String> {
        self.world().processes.tasks.clone()
    }
    fn list_volumes(&self, storage: &str, node: &str, _: Option<IpAddr>) -> io::Result<String> {
        let table =
            self.world().processes.volumes.get(&(node.to_owned(), storage.to_owned())).cloned();
        table.ok_or_else(|| io::Error::other(format!("storage '{storage}' is not online")))
    }
    fn drives_of_process(
        &self,
        _: u32,
        _: &str,
        _: Option<IpAddr>,
    ) -> io::Result<BTreeSet<String>> {
        Ok(self.world().processes.drives.clone())
    }
    fn set_guest(&self, command: &SetCommand, _: Option<IpAddr>) -> io::Result<()> {
        if self.world().processes.refuses_changes {
            return Err(io::Error::other("hotplug problem"));
        }
        let path = format!("nodes/{}/qemu-server/{}.conf", command.node, command.guest);
        let Content::File(bytes) = self.snapshot()?.unwrap().content(&path)? else { panic!() };
        let mut machine = Machine::parse(str::from_utf8(&bytes).unwrap());
        for (key, value) in &command.values {
            assert!(!key.starts_with("unused"), "that would delete a volume");
            assert_eq!(machine.pending.get(key), Some(value), "that could allocate a volume");
            if machine.hot_plug(key) {
                self.world().processes.hot_plugged.push((command.guest, key.clone()));
            }
        }
        self.write_path(&path, &Content::File(machine.text().into_bytes()))
    }
}

impl Notes for FakeHost {
    fn read_note(&self, note: Note) -> io::Result<Option<Vec<u8>>> {
        let processes = &self.world().processes;
        let written = processes.notes.get(&note).cloned();
        Ok(if note == Note::Answers { written.or_else(|| processes.answers()) } else { written })
    }
    fn write_note(&self, note: Note, bytes: &[u8]) -> io::Result<()> {
        self.world().processes.notes.insert(note, bytes.to_vec());
        Ok(())
    }
}
