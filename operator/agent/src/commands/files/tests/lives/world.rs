//! The random lives of two guest IDs: what Proxmox VE does to their files, processes and volumes.

use std::collections::{BTreeMap, BTreeSet};

use fastrand::Rng;

use crate::history::tests::Node;
use crate::ports::{Clock as _, Content};
use crate::testing::qm::{Keys, Machine};

pub const IDS: [u32; 2] = [100, 101];
pub const NODES: [&str; 2] = ["n1", "n2"];
const EVENTS: [&str; 18] = [
    "edit",
    "edit",
    "tag",
    "plug",
    "plug",
    "move",
    "hibernate",
    "backup",
    "snapshot",
    "rollback",
    "qmrestore",
    "migrate",
    "recover",
    "destroy",
    "rm",
    "toggle",
    "toggle",
    "split",
];

pub fn path(node: &str, id: u32) -> String {
    format!("nodes/{node}/qemu-server/{id}.conf")
}

pub fn other(node: &str) -> &'static str {
    if node == "n1" { "n2" } else { "n1" }
}

pub struct Process {
    /// Each guest has a name of its own.
    pub name: String,
    pub hardware: Keys,
}

pub struct World {
    pub node: Node,
    pub rng: Rng,
    /// The processes by node and ID.
    pub running: BTreeMap<(&'static str, u32), Process>,
    /// The volumes whose data has gone to another one.
    pub outdated: BTreeSet<String>,
    pub times: Vec<String>,
    pub story: String,
    /// Makes each edit, volume and guest unique.
    counter: u32,
}

/// The guest to which an event happens.
struct Guest {
    id: u32,
    node: &'static str,
    machine: Machine,
}

impl Guest {
    fn path(&self) -> String {
        path(self.node, self.id)
    }

    fn set(&mut self, key: &str, value: impl Into<String>) {
        self.machine.current.insert(key.to_owned(), value.into());
    }

    fn locked(&self, lock: &str) -> String {
        format!("lock: {lock}\n{}", self.machine.text())
    }
}

impl World {
    pub fn new(seed: u64) -> Self {
        Self {
            node: Node::new(),
            rng: Rng::with_seed(seed),
            running: BTreeMap::new(),
            outdated: BTreeSet::new(),
            times: Vec::new(),
            story: format!("seed {seed}\n"),
            counter: 0,
        }
    }

    pub fn configuration(&self, id: u32) -> Option<(&'static str, Machine)> {
        NODES.into_iter().find_map(|node| match self.node.read(&path(node, id)) {
            Content::File(bytes) => Some((node, Machine::parse(str::from_utf8(&bytes).unwrap()))),
            Content::Absent | Content::Directory => None,
        })
    }

    pub fn look(&mut self) {
        self.node.poll();
        self.times.push(self.node.fake.time().to_string());
        self.node.fake.world().millis += 1_000;
    }

    /// Gives a process one key of its configuration.
    pub fn plug(&mut self, node: &'static str, id: u32, key: &str, machine: &Machine) {
        let Some(process) = self.running.get_mut(&(node, id)) else { return };
        match machine.hardware().remove(key) {
            Some(value) => process.hardware.insert(key.to_owned(), value),
            None => process.hardware.remove(key),
        };
    }

    pub fn live(&mut self) {
        let id = IDS[self.rng.usize(..IDS.len())];
        if let Some((node, machine)) = self.configuration(id) {
            let is_hibernated = machine.current.contains_key("vmstate");
            let event =
                if is_hibernated { "resume" } else { EVENTS[self.rng.usize(..EVENTS.len())] };
            self.story += &format!("{event} {id} on {node}\n");
            self.happen(event, Guest { id, node, machine });
        } else if !self.running.keys().any(|(_, running)| *running == id) {
            self.create(id);
        }
        self.look();
    }

    fn next_number(&mut self) -> u32 {
        self.counter += 1;
        self.counter
    }

    fn new_volume(&mut self) -> String {
        format!("nas:disk-{}", self.next_number())
    }

    /// Half of the guests have no UUID, like containers.
    fn new_guest(&mut self, id: u32, node: &'static str) -> Guest {
        let number = self.next_number();
        let mut guest = Guest { id, node, machine: Machine::default() };
        guest.set("name", format!("guest-{number}"));
        guest.set("memory", "512");
        guest.set("net0", format!("virtio=BC:24:11:00:00:{number:02X}"));
        guest.set("scsi0", self.new_volume());
        if self.rng.bool() {
            guest.set("smbios1", format!("uuid={number}"));
        }
        guest
    }

    fn create(&mut self, id: u32) {
        let node = NODES[self.rng.usize(..2)];
        self.story += &format!("create {id} on {node}\n");
        let mut guest = self.new_guest(id, node);
        self.pass(&guest.path(), "lock: create\n");
        self.start(&mut guest);
        self.node.write(&guest.path(), &guest.machine.text());
    }

    /// The history misses some of the intermediate states.
    fn pass(&mut self, path: &str, text: &str) {
        self.node.write(path, text);
        if self.rng.bool() {
            self.look();
        }
    }

    fn start(&mut self, guest: &mut Guest) {
        guest.machine.apply_all();
        self.run_process(guest);
    }

    fn run_process(&mut self, guest: &Guest) {
        let name = guest.machine.current["name"].clone();
        let process = Process { name, hardware: guest.machine.hardware() };
        self.running.insert((guest.node, guest.id), process);
    }

    /// Returns whether the guest ran.
    fn stop(&mut self, guest: &Guest) -> bool {
        self.running.remove(&(guest.node, guest.id)).is_some()
    }

    /// As `qm set` does. `None` deletes the key.
    fn set(&mut self, guest: &mut Guest, key: &str, value: Option<String>) {
        guest.machine.pending.insert(key.to_owned(), value);
        self.pass(&guest.path(), &guest.machine.text());
        if !self.running.contains_key(&(guest.node, guest.id)) {
            guest.machine.apply_all();
        } else if guest.machine.hot_plug(key) {
            self.plug(guest.node, guest.id, key, &guest.machine);
        }
    }

    fn happen(&mut self, event: &str, mut guest: Guest) {
        match event {
            "destroy" => {
                self.stop(&guest);
                self.pass(&guest.path(), "lock: destroyed\n");
                return self.node.delete(&guest.path());
            }
            "rm" => return self.node.delete(&guest.path()),
            "split" => return self.split(&guest),
            "migrate" | "recover" => {
                if event == "migrate" {
                    self.pass(&guest.path(), &guest.locked("migrate"));
                }
                self.node.delete(&guest.path());
                self.move_process(&guest);
                guest.node = other(guest.node);
            }
            "toggle" if self.stop(&guest) => {}
            "toggle" => self.start(&mut guest),
            "edit" | "tag" | "plug" | "move" => self.change_hardware(event, &mut guest),
            _task => self.run_task(event, &mut guest),
        }
        self.node.write(&guest.path(), &guest.machine.text());
    }

    fn change_hardware(&mut self, event: &str, guest: &mut Guest) {
        let number = self.next_number();
        match event {
            "edit" => self.set(guest, "memory", Some(number.to_string())),
            "tag" => self.set(guest, "net1", Some(format!("virtio,tag={number}"))),
            "plug" if guest.machine.pending.contains_key("scsi1") => {}
            "plug" => {
                let is_empty = !guest.machine.current.contains_key("scsi1");
                let disk = is_empty.then(|| self.new_volume());
                self.set(guest, "scsi1", disk);
            }
            _move => {
                let disks = guest.machine.disks();
                let Some((slot, source)) = self.rng.choice(disks) else { return };
                self.outdated.insert(source.clone());
                guest.machine.set_aside(source);
                guest.set(&slot, self.new_volume());
                self.plug(guest.node, guest.id, &slot, &guest.machine);
            }
        }
    }

    fn run_task(&mut self, task: &str, guest: &mut Guest) {
        let number = self.next_number();
        match task {
            "hibernate" if self.stop(guest) => {
                guest.set("vmstate", self.new_volume());
                self.pass(&guest.path(), &guest.locked("suspending"));
                guest.set("lock", "suspended");
            }
            "resume" => {
                guest.machine.current.retain(|key, _| !["lock", "vmstate"].contains(&key.as_str()));
                self.run_process(guest);
            }
            "backup" => self.pass(&guest.path(), &guest.locked("backup")),
            "snapshot" => {
                self.pass(&guest.path(), &guest.locked("snapshot"));
                guest.machine.rest += &format!("\n[s{number}]\nmemory: {number}\n");
                guest.set("parent", format!("s{number}"));
            }
            "rollback" if guest.machine.current.contains_key("parent") => {
                self.stop(guest);
                self.pass(&guest.path(), &guest.locked("rollback"));
                guest.set("memory", &guest.machine.current["parent"].clone()[1..]);
                guest.set("vmgenid", number.to_string());
            }
            "qmrestore" => {
                self.stop(guest);
                self.pass(&guest.path(), "memory: 128\n");
                self.outdated.extend(guest.machine.disks().into_values());
                guest.machine.current.retain(|key, _| !["parent", "scsi1"].contains(&key.as_str()));
                guest.machine.pending.clear();
                guest.machine.rest.clear();
                guest.set("scsi0", self.new_volume());
                guest.set("vmgenid", number.to_string());
            }
            _impossible_now => {}
        }
    }

    fn move_process(&mut self, guest: &Guest) {
        if let Some(process) = self.running.remove(&(guest.node, guest.id)) {
            self.running.insert((other(guest.node), guest.id), process);
        }
    }

    /// This node edits, moves or deletes the guest alone. The winning side may move or replace it.
    fn split(&mut self, guest: &Guest) {
        let here = guest.path();
        let there = path(other(guest.node), guest.id);
        let text = guest.machine.text();
        let mut edited = guest.machine.clone();
        edited.pending.insert("memory".to_owned(), Some(self.next_number().to_string()));
        let successor = self.new_guest(guest.id, guest.node);
        let successors_text = successor.machine.text();
        let own = self.rng.u8(..3);
        let theirs = self.rng.u8(..3);
        self.story += &format!("  own {own}, theirs {theirs}\n");
        let winning = match theirs {
            0 => vec![],
            1 => {
                self.move_process(guest);
                vec![(here.as_str(), ""), (there.as_str(), text.as_str())]
            }
            _ => {
                self.run_process(&successor);
                vec![(here.as_str(), successors_text.as_str())]
            }
        };
        let apart = |alone: &Node| {
            if own == 0 {
                return alone.write(&here, &edited.text());
            }
            alone.delete(&here);
            if own == 1 {
                alone.write(&there, &text);
            }
        };
        self.node.lose(apart, &winning);
    }
}
