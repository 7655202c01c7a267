//! A restore treats a guest as one thing through its life.

use super::{answer, run};
use crate::history::tests::{GUEST, Node, file};
use crate::ports::{Clock as _, Content, FileHistory as _};

pub(super) const ON_N2: &str = "nodes/n2/qemu-server/100.conf";

/// The configuration of a virtual machine.
pub(super) fn vm(uuid: &str, memory: u32) -> String {
    format!(
        "memory: {memory}\nname: {uuid}\nscsi0: nas:vm-100-disk-0,size=4G\nsmbios1: uuid={uuid}\n"
    )
}

impl Node {
    /// Writes a file, and lets the history record it. Returns a time at which it has that content.
    pub(super) fn save(&mut self, path: &str, text: &str) -> String {
        self.write(path, text);
        self.poll();
        let then = self.fake.time().to_string();
        self.poll();
        then
    }

    pub(super) fn migrate(&mut self, from: &str, to: &str, text: &str) {
        let locked = format!("lock: migrate\n{text}");
        self.save(from, &locked);
        self.delete(from);
        self.save(to, &locked);
        self.save(to, text);
    }

    pub(super) fn destroy(&mut self, path: &str) {
        self.save(path, "lock: destroyed\n");
        self.delete(path);
        self.poll();
    }

    pub(super) fn start_on_n2(&self) {
        self.fake.world().processes.elsewhere.insert("n2".to_owned(), [100].into());
    }
}

#[test]
fn a_directory_follows_a_migration() {
    for target in ["/etc/pve/nodes", "/etc/pve/nodes/n1", "/etc/pve/nodes/n2", GUEST, ON_N2] {
        let mut node = Node::new();
        let then = node.save(GUEST, &vm("web", 1));
        node.migrate(GUEST, ON_N2, &vm("web", 2));
        node.start_on_n2();
        let output = run(&node, &format!("restore {target} --at {then} --delete"));
        let files = [GUEST, ON_N2].map(|path| node.read(path));
        let pending = vm("web", 2) + "\n[PENDING]\nmemory: 1\n";
        assert_eq!(files, [Content::Absent, file(&pending)], "{target}: {output}");
        super::follow(&node, &output);
        assert_eq!(node.read(ON_N2), file(&vm("web", 2)), "{target}: {output}");
    }
}

#[test]
fn a_guest_that_runs_or_may_run_is_not_deleted() {
    let mut node = Node::new();
    let then = node.save("jobs.cfg", "");
    node.write("firewall/100.fw", "rules");
    node.save(ON_N2, &vm("web", 1));
    let restore = |node: &Node| run(node, &format!("restore /etc/pve --at {then} --delete"));
    node.start_on_n2();
    assert!(restore(&node).contains("guest 100 (web) runs on n2"));
    node.fake.world().processes.elsewhere.clear();
    assert!(restore(&node).contains("guest 100 (web) may run on n2"));
    assert_eq!(node.read("firewall/100.fw"), file("rules"));
    node.fake.world().processes.elsewhere.insert("n2".to_owned(), [].into());
    restore(&node);
    assert_eq!(
        [ON_N2, "firewall/100.fw"].map(|it| node.read(it)),
        [Content::Absent, Content::Absent]
    );
}

#[test]
fn a_deleted_configuration_returns_to_the_node_on_which_its_guest_runs() {
    let mut node = Node::new();
    node.save(GUEST, &vm("web", 1));
    node.delete(GUEST);
    node.start_on_n2();
    run(&node, "restore 100");
    assert_eq!([GUEST, ON_N2].map(|it| node.read(it)), [Content::Absent, file(&vm("web", 1))]);
}

#[test]
fn a_new_guest_with_an_old_id_keeps_its_files_and_the_old_one_gets_a_free_id() {
    let mut node = Node::new();
    node.write("firewall/100.fw", "old");
    let then = node.save(GUEST, &vm("old", 1));
    node.destroy(GUEST);
    node.write("firewall/100.fw", "new");
    node.save(GUEST, &vm("new", 2));
    for target in ["/etc/pve/firewall", "/etc/pve", "100"] {
        let output = run(&node, &format!("restore {target} --at {then} --delete"));
        let files = [GUEST, "firewall/100.fw"].map(|path| node.read(path));
        assert_eq!(files, [file(&vm("new", 2)), file("new")], "{output}");
    }
    let output = run(&node, &format!("restore 100 --at {then}"));
    let offer = output.split("`pvecmctl files ").nth(1).unwrap().split('`').next().unwrap();
    let output = run(&node, offer);
    let without_disks = file("memory: 1\nname: old\nsmbios1: uuid=old\n");
    assert_eq!(node.read("nodes/n1/qemu-server/101.conf"), without_disks, "{output}");
    assert!(run(&node, &offer.replace("101", "100")).contains("error"));
    assert_eq!(node.read(GUEST), file(&vm("new", 2)));
}

#[test]
fn a_container_without_a_uuid_is_told_from_its_successor() {
    let mut node = Node::new();
    let path = "nodes/n1/lxc/100.conf";
    let then = node.save(path, "net0: name=eth0,hwaddr=BC:24:11:00:00:01\n");
    node.delete(path);
    node.poll();
    let successor = "net0: name=eth0,hwaddr=BC:24:11:00:00:02\n";
    node.save(path, successor);
    run(&node, &format!("restore 100 --at {then}"));
    assert_eq!(node.read(path), file(successor));
}

#[test]
fn a_version_with_a_lock_is_neither_a_default_nor_a_result() {
    let right = vm("web", 1);
    let wrong = vm("web", 2);
    let mut node = Node::new();
    node.save(GUEST, &right);
    node.save(GUEST, &wrong);
    let during_backup = node.save(GUEST, &format!("lock: backup\n{wrong}"));
    node.save(GUEST, &wrong);
    node.save(GUEST, &format!("lock: snapshot\n{wrong}\n[s]\nsnapstate: prepare\n"));
    node.save(GUEST, &format!("parent: s\n{wrong}\n[s]\n{wrong}"));
    node.migrate(GUEST, ON_N2, &format!("parent: s\n{wrong}\n[s]\n{wrong}"));
    run(&node, "restore 100");
    assert!(run(&node, "show 100").starts_with("parent: s\nmemory: 1\n"));
    run(&node, &format!("restore 100 --at {during_backup}"));
    let with_snapshot = format!("parent: s\n{wrong}\n[s]\n{wrong}");
    assert_eq!(node.read(ON_N2), file(&with_snapshot));
    node.destroy(ON_N2);
    assert_eq!(run(&node, "show 100"), with_snapshot);
    assert!(run(&node, "restore 100").contains("was destroyed"));
    assert_eq!(node.read(ON_N2), file(&with_snapshot));
}

#[test]
fn a_guest_that_the_history_has_only_seen_hibernating_comes_back_unlocked() {
    let mut node = Node::new();
    node.save(GUEST, &format!("lock: suspended\n{}", vm("web", 1)));
    node.delete(GUEST);
    run(&node, "restore 100");
    assert_eq!(node.read(GUEST), file(&vm("web", 1)));
}

#[test]
fn a_guest_or_a_file_that_proxmox_has_locked_is_not_written() {
    for path in [GUEST, ON_N2] {
        let mut node = Node::new();
        let then = node.save(path, &vm("web", 1));
        node.save(path, &vm("web", 2));
        node.fake.world().processes.busy.insert(100);
        assert!(run(&node, "restore 100").contains("a task of Proxmox VE"));
        assert_eq!(node.read(path), file(&vm("web", 2)));
        node.fake.world().processes.busy.clear();
        node.save(path, &format!("lock: migrate\n{}", vm("web", 2)));
        let output = run(&node, &format!("restore 100 --at {then}"));
        assert!(output.contains("has `lock: migrate`") && output.contains("error"), "{output}");
    }
    let mut node = Node::new();
    node.save("storage.cfg", "wrong");
    node.fake.world().history.held_locks.insert("file-storage_cfg");
    assert!(run(&node, "restore storage.cfg").contains("holds the lock file-storage_cfg"));
    assert_eq!(node.read("storage.cfg"), file("wrong"));
}

#[test]
fn a_guest_that_starts_while_the_question_is_open_keeps_its_configuration() {
    let mut node = Node::new();
    node.save(GUEST, &vm("web", 1));
    let output = super::run_asking(&node, "restore 100 --delete", &mut |_| {
        Ok(node.fake.world().processes.here.insert(100))
    });
    assert!(output.contains("error: guest 100 runs on n1"), "{output}");
    assert_eq!(node.read(GUEST), file(&vm("web", 1)));
}

#[test]
fn snapshots_and_disks_that_no_longer_fit_are_named_before_the_question() {
    let mut node = Node::new();
    let old = vm("web", 1) + "scsi1: nas:vm-100-disk-1,size=1G\n";
    let then = node.save(GUEST, &old);
    let grown = vm("web", 1).replace("4G", "8G") + "scsi2: nas:vm-100-disk-2,size=1G\n";
    node.save(GUEST, &format!("parent: s\n{grown}\n[s]\n{grown}"));
    let output = answer(&node, &format!("restore 100 --at {then} --whole-file"), false);
    for part in [
        "the snapshot s stays on the storage",
        "nas:vm-100-disk-2 stays on the storage",
        "nas:vm-100-disk-1 may no longer exist",
        "nas:vm-100-disk-0 has the size 8G",
    ] {
        assert!(output.contains(part), "{output}");
    }
}

#[test]
fn the_free_id_for_an_old_guest_is_none_that_proxmox_lists_as_used() {
    let mut node = Node::new();
    node.write("virtual-guest/used-guest-ids", "100-104\n105\n300\n");
    let then = node.save(GUEST, &vm("old", 1));
    node.destroy(GUEST);
    node.save(GUEST, &vm("new", 2));
    let output = run(&node, &format!("restore 100 --at {then}"));
    assert!(output.contains("--as-id 106`"), "{output}");
}

const META: &str = "meta: ctime=1,rtime=2,uid=a\n";

#[test]
fn a_whole_file_keeps_the_uid_that_the_guest_has_got_since() {
    let with_meta =
        |memory, meta: &str| vm("web", memory).replace("name:", &format!("{meta}name:"));
    for (earlier, restored) in [("meta: ctime=1\n", META), ("", "meta: rtime=2,uid=a\n")] {
        let mut node = Node::new();
        let then = node.save(GUEST, &with_meta(1, earlier));
        node.save(GUEST, &with_meta(2, META));
        let output = run(&node, &format!("restore 100 --at {then} --whole-file"));
        assert_eq!(node.read(GUEST), file(&with_meta(1, restored)), "{output}");
    }
}

#[test]
fn a_guest_whose_uid_an_older_node_has_dropped_stays_the_same_guest() {
    let mut node = Node::new();
    let then = node.save(GUEST, &(vm("web", 1) + META));
    node.save(GUEST, &vm("web", 2));
    let renewed = "meta: rtime=3,uid=b\n";
    node.save(GUEST, &(vm("web", 3) + renewed));
    let output = run(&node, &format!("restore 100 --at {then}"));
    assert_eq!(node.read(GUEST), file(&(vm("web", 1) + renewed)), "{output}");
}

#[test]
fn a_copy_has_neither_the_uid_nor_a_volume_under_an_unknown_key() {
    let mut node = Node::new();
    let then = node.save(GUEST, &format!("future: x\n{META}nvme0: nas:vm-100-disk-0,size=4G\n"));
    let output = run(&node, &format!("restore 100 --at {then} --as-id 101"));
    let copy = node.read("nodes/n1/qemu-server/101.conf");
    assert_eq!(copy, file("future: x\nmeta: ctime=1\n"), "{output}");
}

#[test]
fn a_copy_gets_only_an_id_that_proxmox_would_accept() {
    let mut node = Node::new();
    node.write("datacenter.cfg", "next-id: enforce=1,lower=500,unique=1\n");
    node.write("virtual-guest/used-guest-ids", "500\n");
    let then = node.save(GUEST, &vm("old", 1));
    node.destroy(GUEST);
    node.save(GUEST, &vm("new", 2));
    let restore = format!("restore 100 --at {then}");
    assert!(run(&node, &restore).contains("--as-id 501`"));
    for id in [101, 500] {
        let output = run(&node, &format!("{restore} --as-id {id}"));
        assert!(output.contains("error: `next-id` in datacenter.cfg"), "{output}");
    }
    node.save("datacenter.cfg", "next-id: future=1\n");
    assert!(run(&node, &restore).contains("--as-id ID`"));
}

#[test]
fn bytes_that_are_not_utf8_are_restored_as_they_are_or_not_at_all() {
    let latin = |text: String| Content::File([b"#caf\xe9\n", text.as_bytes()].concat());
    let mut node = Node::new();
    let mut save = |text| {
        node.fake.write_path(GUEST, &latin(text)).unwrap();
        node.save("user.cfg", "")
    };
    let then = save(vm("web", 1));
    let later = vm("web", 2) + "scsi1: nas:vm-100-disk-1\n";
    save(later.clone());
    for option in ["", " --as-id 101"] {
        let output = run(&node, &format!("restore 100 --at {then}{option}"));
        assert!(output.contains("not UTF-8"), "{output}");
        assert_eq!(node.read(GUEST), latin(later.clone()));
    }
    let output = run(&node, &format!("restore 100 --at {then} --whole-file"));
    assert_eq!(node.read(GUEST), latin(vm("web", 1)), "{output}");
}
