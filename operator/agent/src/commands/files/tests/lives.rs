//! Plays random lives of guests on two nodes. It then restores random targets and times, agrees to
//! every question, and follows every hint.

mod world;

use std::collections::{BTreeMap, BTreeSet};

use self::world::{IDS, NODES, World, other, path};
use super::run;
use crate::ports::Content;
use crate::testing::qm::Machine;

const SEEDS: u64 = 40;

/// Each configuration with its node, by the guest's ID.
type Configurations = BTreeMap<u32, (&'static str, Machine)>;

impl World {
    fn publish_processes(&mut self) {
        let on = |node: &str| -> BTreeSet<u32> {
            self.running.keys().filter(|(at, _)| *at == node).map(|(_, id)| *id).collect()
        };
        let here = on("n1");
        let there = on("n2");
        let answers = self.rng.u8(..4) > 0;
        let processes = &mut self.node.fake.world().processes;
        processes.here = here;
        processes.elsewhere = answers.then(|| ("n2".to_owned(), there)).into_iter().collect();
        processes.refuses_changes = !answers;
    }

    fn restore(&mut self) {
        self.publish_processes();
        if self.rng.u8(..5) == 0 {
            for write in self.node.poll().lost {
                let before = self.configurations();
                let one = [write.id].into();
                self.story += &format!("repair: {:?}\n", self.node.repair(&[].into(), &one));
                self.check(&before);
            }
            return;
        }
        let targets = ["100", "101", "/etc/pve", "nodes", "nodes/n1", "nodes/n2", &path("n1", 100)];
        let target = targets[self.rng.usize(..targets.len())];
        let point = match self.rng.u8(..5) {
            0 => String::new(),
            1 => " --lost".to_owned(),
            _ => format!(" --at {}", self.times[self.rng.usize(..self.times.len())]),
        };
        let delete = if self.rng.u8(..4) == 0 { " --delete" } else { "" };
        let mut open = vec![format!("restore {target}{point}{delete}")];
        for _ in 0..4 {
            let Some(words) = open.pop() else { break };
            let before = self.configurations();
            let output = run(&self.node, &words);
            self.story += &format!("$ {words}\n{output}\n");
            self.check(&before);
            self.look();
            let hints = output.split("pvecmctl files ").skip(1);
            let hints = hints.filter_map(|hint| hint.split(['`', ';', '\n']).next());
            open.extend(hints.filter(|hint| hint.starts_with("restore")).map(str::to_owned));
            self.rng.shuffle(&mut open);
        }
    }

    fn configurations(&self) -> Configurations {
        IDS.into_iter().filter_map(|id| Some((id, self.configuration(id)?))).collect()
    }

    /// Gives the processes what `qm set` has hot-plugged.
    fn follow_qm(&mut self) {
        let plugged = std::mem::take(&mut self.node.fake.world().processes.hot_plugged);
        for (id, key) in plugged {
            let (node, machine) = self.configuration(id).unwrap();
            self.plug(node, id, &key, &machine);
        }
    }

    fn check(&mut self, before: &Configurations) {
        self.follow_qm();
        for id in IDS {
            let story = &self.story;
            let files = NODES.map(|node| self.node.read(&path(node, id)));
            assert!(files.contains(&Content::Absent), "{id} has two files:\n{story}");
            let now = self.configuration(id);
            if let Some((node, _)) = before.get(&id) {
                let keeps_file = now.as_ref().is_some_and(|(at, _)| at == node);
                let runs = self.running.contains_key(&(*node, id));
                assert!(keeps_file || !runs, "{id} has lost its file:\n{story}");
            }
            if let Some((node, machine)) = now {
                self.check_file(id, node, &machine);
                self.check_volumes(id, before.get(&id).map(|(_, it)| it), &machine);
            }
        }
    }

    fn check_file(&self, id: u32, node: &'static str, machine: &Machine) {
        let story = &self.story;
        let is_hibernated = machine.current.contains_key("vmstate");
        let lock = machine.current.get("lock").map(String::as_str);
        assert_eq!(lock, is_hibernated.then_some("suspended"), "{id}:\n{story}");
        assert!(machine.current.contains_key("name"), "{id} has a fragment:\n{story}");
        assert!(!self.running.contains_key(&(other(node), id)), "{id} can start twice:\n{story}");
        if let Some(process) = self.running.get(&(node, id)) {
            assert_eq!(process.name, machine.current["name"], "{id} has another's file:\n{story}");
            assert_eq!(process.hardware, machine.hardware(), "{id} is not its file:\n{story}");
        }
    }

    /// A slot keeps its volume, and only gets one that has the guest's present data.
    fn check_volumes(&self, id: u32, before: Option<&Machine>, machine: &Machine) {
        let story = &self.story;
        let mut applied = machine.clone();
        applied.apply_all();
        for volume in applied.disks().values() {
            assert!(!self.outdated.contains(volume), "{id} has the outdated {volume}:\n{story}");
        }
        let Some(before) = before else { return };
        for (slot, volume) in before.disks() {
            assert_eq!(applied.disks().get(&slot), Some(&volume), "{id}:\n{story}");
        }
        assert_eq!(before.rest, machine.rest, "{id} has other snapshots:\n{story}");
        let saved = [before, machine].map(|it| it.current.get("vmstate"));
        assert_eq!(saved[0], saved[1], "{id} has other saved memory:\n{story}");
    }
}

#[test]
fn no_restore_harms_a_guest() {
    let mut stories = String::new();
    for seed in 0..SEEDS {
        let mut world = World::new(seed);
        for _ in 0..3 {
            (0..8).for_each(|_| world.live());
            (0..3).for_each(|_| world.restore());
        }
        stories += &world.story;
    }
    for (outcome, least) in [
        ("Restored ", 100),
        ("In effect now", 5),
        ("Waiting for its next start", 5),
        ("keeps the volume", 5),
        ("is hibernated", 5),
        ("+ scsi1", 1),
    ] {
        let count = stories.matches(outcome).count();
        assert!(count >= least, "only {count} restores have said `{outcome}`");
    }
}
