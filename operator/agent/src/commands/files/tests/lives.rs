//! Plays random lives of guests on two nodes. It then restores random targets and times, agrees to
//! every question, and follows every hint.

use std::collections::{BTreeMap, BTreeSet};

use fastrand::Rng;

use super::run;
use crate::history::tests::Node;
use crate::ports::{Clock as _, Content};

const IDS: [u32; 2] = [100, 101];
const NODES: [&str; 2] = ["n1", "n2"];
const SEEDS: u64 = 12;

fn path(node: &str, id: u32) -> String {
    format!("nodes/{node}/qemu-server/{id}.conf")
}

fn other(node: &str) -> &'static str {
    if node == "n1" { "n2" } else { "n1" }
}

/// A comment in each configuration names its guest.
fn owner(text: &str) -> &str {
    text.lines().find(|line| line.starts_with('#')).unwrap_or_default()
}

struct World {
    node: Node,
    rng: Rng,
    /// The processes by node and ID, each with the guest that it is.
    running: BTreeMap<(&'static str, u32), String>,
    times: Vec<String>,
    /// Makes each edit and each guest unique.
    counter: u32,
    story: String,
}

impl World {
    fn configuration(&self, id: u32) -> Option<(&'static str, String)> {
        NODES.into_iter().find_map(|node| match self.node.read(&path(node, id)) {
            Content::File(bytes) => Some((node, String::from_utf8(bytes).unwrap())),
            Content::Absent | Content::Directory => None,
        })
    }

    fn next_number(&mut self) -> u32 {
        self.counter += 1;
        self.counter
    }

    /// Half of the guests have no UUID, like containers.
    fn new_guest(&mut self) -> String {
        let number = self.next_number();
        let uuid =
            if self.rng.bool() { format!("smbios1: uuid={number}\n") } else { String::new() };
        format!("#guest {number}\nnet0: virtio=BC:24:11:00:00:{number:02X}\n{uuid}")
    }

    fn edited(&mut self, text: &str) -> String {
        format!("memory: {}\n{text}", self.next_number())
    }

    /// The history misses some of the intermediate states.
    fn pass(&mut self, path: &str, text: &str) {
        self.node.write(path, text);
        if self.rng.bool() {
            self.look();
        }
    }

    fn look(&mut self) {
        self.node.poll();
        self.times.push(self.node.fake.time().to_string());
        self.node.fake.world().millis += 1_000;
    }

    fn is_running(&self, id: u32) -> bool {
        self.running.keys().any(|(_, running)| *running == id)
    }

    fn live(&mut self) {
        let id = IDS[self.rng.usize(..IDS.len())];
        let Some((node, text)) = self.configuration(id) else {
            if !self.is_running(id) {
                let (node, text) = (NODES[self.rng.usize(..2)], self.new_guest());
                self.story += &format!("create {id} on {node}\n");
                self.node.write(&path(node, id), "lock: create\n");
                self.pass(&path(node, id), &text);
                self.running.insert((node, id), owner(&text).to_owned());
                self.look();
            }
            return;
        };
        let events = [
            "edit", "backup", "snapshot", "migrate", "recover", "destroy", "rm", "toggle", "split",
        ];
        let event = events[self.rng.usize(..events.len())];
        self.story += &format!("{event} {id} on {node}\n");
        self.happen(event, id, node, &text);
        self.look();
    }

    fn happen(&mut self, event: &str, id: u32, node: &'static str, text: &str) {
        let here = path(node, id);
        match event {
            "edit" => {
                let edited = self.edited(text);
                self.node.write(&here, &edited);
            }
            "backup" | "snapshot" => {
                self.pass(&here, &format!("lock: {event}\n{text}"));
                let snapshot = format!("\n[s{}]\nmemory: 1\n", self.next_number());
                self.node.write(
                    &here,
                    &(text.to_owned() + if event == "backup" { "" } else { &snapshot }),
                );
            }
            "migrate" | "recover" => {
                if event == "migrate" {
                    self.pass(&here, &format!("lock: migrate\n{text}"));
                }
                self.node.delete(&here);
                self.node.write(&path(other(node), id), text);
                self.move_process(id, node);
            }
            "destroy" => {
                self.running.remove(&(node, id));
                self.pass(&here, "lock: destroyed\n");
                self.node.delete(&here);
            }
            "rm" => self.node.delete(&here),
            "toggle" => {
                if self.running.remove(&(node, id)).is_none() {
                    self.running.insert((node, id), owner(text).to_owned());
                }
            }
            _split => self.split(id, node, text),
        }
    }

    fn move_process(&mut self, id: u32, from: &'static str) {
        if let Some(guest) = self.running.remove(&(from, id)) {
            self.running.insert((other(from), id), guest);
        }
    }

    /// This node edits, moves or deletes the guest alone. The winning side may move or replace it.
    fn split(&mut self, id: u32, node: &'static str, text: &str) {
        let (here, there) = (path(node, id), path(other(node), id));
        let (edited, successor) = (self.edited(text), self.new_guest());
        let (own, theirs) = (self.rng.u8(..3), self.rng.u8(..3));
        self.story += &format!("  own {own}, theirs {theirs}\n");
        let winning = match theirs {
            0 => vec![],
            1 => {
                self.move_process(id, node);
                vec![(here.as_str(), ""), (there.as_str(), text)]
            }
            _ => {
                self.running.insert((node, id), owner(&successor).to_owned());
                vec![(here.as_str(), successor.as_str())]
            }
        };
        let apart = |alone: &Node| {
            if own == 0 {
                return alone.write(&here, &edited);
            }
            alone.delete(&here);
            if own == 1 {
                alone.write(&there, text);
            }
        };
        self.node.lose(apart, &winning);
    }

    fn publish_processes(&mut self) {
        let on = |node: &str| -> BTreeSet<u32> {
            self.running.keys().filter(|(at, _)| *at == node).map(|(_, id)| *id).collect()
        };
        let (here, there, answers) = (on("n1"), on("n2"), self.rng.u8(..4) > 0);
        let processes = &mut self.node.fake.world().processes;
        processes.here = here;
        processes.elsewhere = answers.then(|| ("n2".to_owned(), there)).into_iter().collect();
    }

    fn restore(&mut self) {
        self.publish_processes();
        if self.rng.u8(..5) == 0 {
            let (before, lost) = (self.configured(), self.node.poll().lost);
            for write in lost {
                let one = [write.id].into();
                self.story += &format!("repair: {:?}\n", self.node.repair(&[].into(), &one));
            }
            return self.check(&before);
        }
        let targets = ["100", "101", "/etc/pve", "nodes", "nodes/n1", "nodes/n2", &path("n1", 100)];
        let target = targets[self.rng.usize(..targets.len())];
        let point = match self.rng.u8(..5) {
            0 => String::new(),
            1 => " --lost".to_owned(),
            _ => format!(" --at {}", self.times[self.rng.usize(..self.times.len())]),
        };
        let mut open = vec![format!("restore {target}{point}")];
        for _ in 0..4 {
            let Some(words) = open.pop() else { break };
            let before = self.configured();
            let output = run(&self.node, &words);
            self.story += &format!("$ {words}\n{output}\n");
            self.check(&before);
            self.look();
            let hints = output.split("pvecmctl files ").skip(1);
            let hints = hints.filter_map(|hint| hint.split(['`', ';', '\n']).next());
            open.extend(hints.filter(|hint| hint.starts_with("restore")).map(str::to_owned));
            open.extend(output.contains("--delete removes").then(|| format!("{words} --delete")));
            self.rng.shuffle(&mut open);
        }
    }

    /// The processes that have their configuration.
    fn configured(&self) -> BTreeSet<(&'static str, u32)> {
        let has_own =
            |(node, id): &(&str, u32)| self.configuration(*id).is_some_and(|it| it.0 == *node);
        self.running.keys().copied().filter(has_own).collect()
    }

    fn check(&self, configured_before: &BTreeSet<(&'static str, u32)>) {
        let story = &self.story;
        assert!(
            self.configured().is_superset(configured_before),
            "a guest lost its file:\n{story}"
        );
        for id in IDS {
            let files = NODES.map(|node| self.node.read(&path(node, id)));
            assert!(files.contains(&Content::Absent), "{id} has two files:\n{story}");
            let Some((node, text)) = self.configuration(id) else { continue };
            assert!(!text.contains("lock:"), "{id} has a lock:\n{story}");
            let running = self.running.get(&(node, id));
            assert!(
                running.is_none_or(|it| it == owner(&text)),
                "{id} has another's file:\n{story}"
            );
            assert!(
                !self.running.contains_key(&(other(node), id)),
                "{id} can start twice:\n{story}"
            );
        }
    }
}

#[test]
fn no_restore_harms_a_running_guest() {
    let mut restores = 0;
    for seed in 0..SEEDS {
        let (rng, story) = (Rng::with_seed(seed), format!("seed {seed}\n"));
        let (running, times) = (BTreeMap::new(), Vec::new());
        let mut world = World { node: Node::new(), rng, running, times, counter: 0, story };
        for _ in 0..3 {
            (0..6).for_each(|_| world.live());
            (0..3).for_each(|_| world.restore());
        }
        restores += world.story.matches("Restored ").count();
    }
    assert!(restores > 30, "only {restores} restores have changed a file");
}
