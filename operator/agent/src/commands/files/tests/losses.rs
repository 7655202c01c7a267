//! The lost writes of guests, restored by the command and by the operator's repair.

use pvecm_core::pve::history::loss::Conflict;

use super::guests::{ON_N2, vm};
use super::run;
use crate::history::tests::{GUEST, Node, file, ids};
use crate::ports::{Content, FileHistory as _};

fn with_guest() -> Node {
    let mut node = Node::new();
    node.save(GUEST, &vm("web", 1));
    node
}

#[test]
fn a_lost_edit_follows_the_guest_that_the_other_side_has_moved() {
    let mut node = with_guest();
    let moved = [(GUEST, ""), (ON_N2, &*vm("web", 1))];
    let report = node.lose(|node| node.write(GUEST, &vm("web", 2)), &moved);
    assert_eq!(report.lost[0].conflict, None);
    node.start_on_n2();
    node.repair(&ids(&report), &[].into()).unwrap();
    let pending = vm("web", 1) + "\n[PENDING]\nmemory: 2\n";
    assert_eq!([GUEST, ON_N2].map(|it| node.read(it)), [Content::Absent, file(&pending)]);
    assert_eq!(node.poll().lost, []);
}

#[test]
fn a_lost_move_or_deletion_is_refused_while_the_guest_runs() {
    for (is_moved, said) in [(true, "n1 had moved it to n2"), (false, "n1 had deleted it")] {
        let mut node = with_guest();
        let own = |node: &Node| {
            node.write("nodes/n1/lxc/101.conf", "new");
            if is_moved {
                node.write(ON_N2, &vm("web", 1));
            }
            node.delete(GUEST);
        };
        let report = node.lose(own, &[]);
        let [taken, created] = [0, 1].map(|at| [report.lost[at].id.clone()].into());
        node.fake.world().processes.here.insert(100);
        let refusal = node.repair(&created, &taken).unwrap_err().to_string();
        assert!(refusal.contains("guest 100 runs on n1"), "{refusal}");
        assert_eq!(node.read("nodes/n1/lxc/101.conf"), file("new"));
        assert!(run(&node, "restore --lost").contains(said));
        assert!(run(&node, "restore 100 --lost").contains("runs on n1"));
        assert_eq!(node.read(GUEST), file(&vm("web", 1)));
        node.fake.world().processes.here.clear();
        node.repair(&[].into(), &taken).unwrap();
        assert_eq!(
            (node.read(GUEST), node.read(ON_N2) != Content::Absent),
            (Content::Absent, is_moved)
        );
        assert_eq!(node.poll().lost, []);
    }
}

#[test]
fn the_winning_version_has_the_time_of_its_write_and_not_of_the_merge() {
    let mut node = Node::new();
    let written = i64::try_from(node.fake.world().millis / 1_000).unwrap();
    node.save(GUEST, &vm("web", 1));
    let report = node.lose(|node| node.delete(GUEST), &[]);
    assert_eq!(report.lost[0].current.as_ref().unwrap().time_secs, written);
}

#[test]
fn a_lost_lock_is_no_loss_and_is_not_restored_with_an_edit() {
    let locked = |memory| format!("lock: backup\n{}", vm("web", memory));
    assert_eq!(with_guest().lose(|node| node.write(GUEST, &locked(1)), &[]).lost, []);
    let mut node = with_guest();
    let own = |node: &Node| {
        node.write(GUEST, &vm("web", 2));
        run(node, "status");
        node.write(GUEST, &locked(2));
    };
    let report = node.lose(own, &[]);
    node.repair(&ids(&report), &[].into()).unwrap();
    assert_eq!(node.read(GUEST), file(&vm("web", 2)));
}

#[test]
fn a_lost_edit_is_not_given_to_the_guest_that_has_got_its_id() {
    let mut node = with_guest();
    let report = node.lose(|node| node.write(GUEST, &vm("web", 2)), &[(GUEST, &vm("new", 1))]);
    assert_eq!(report.lost[0].conflict, Some(Conflict::IdInUse));
}

#[test]
fn guests_that_were_deleted_with_their_directory_are_offered_back() {
    let mut node = Node::new();
    let directories = ["nodes/n2/qemu-server", "nodes/n2"];
    for path in directories {
        node.fake.write_path(path, &Content::Directory).unwrap();
    }
    node.write("nodes/n2/pve-ssl.pem", "old");
    node.save(ON_N2, &vm("web", 1));
    for path in ["nodes/n2/pve-ssl.pem", ON_N2].into_iter().chain(directories) {
        node.delete(path);
        node.poll();
    }
    // An earlier repair has made a new certificate.
    node.save("nodes/n2/pve-ssl.pem", "new");
    let report = node.poll();
    assert_eq!(report.lost.len(), 2);
    node.repair(&[report.lost[0].id.clone()].into(), &[].into()).unwrap();
    assert_eq!(node.read(ON_N2), file(&vm("web", 1)));
    node.poll();
    let deletion = node.loss_details().deletion.unwrap();
    assert_eq!((deletion.node.as_deref(), &deletion.guests), (Some("n1"), &[100].into()));
    run(&node, &format!("restore /etc/pve/{} --version {}", deletion.directory, deletion.version));
    assert_eq!(node.read("nodes/n2/pve-ssl.pem"), file("old"));
    assert_eq!((node.poll().lost, node.loss_details().deletion), (vec![], None));
}

#[test]
fn a_deleted_guest_is_offered_back_although_an_earlier_lost_deletion_of_it_was_given_up() {
    let mut node = Node::new();
    node.fake.write_path("nodes/n2", &Content::Directory).unwrap();
    node.save(ON_N2, &vm("web", 1));
    let given_up = ids(&node.lose(|node| node.delete(ON_N2), &[]));
    run(&node, "dismiss 100");
    assert_eq!(node.poll().lost, []);
    node.delete(ON_N2);
    node.delete("nodes/n2");
    let offered = ids(&node.poll());
    assert_eq!(offered.len(), 1);
    assert_ne!(offered, given_up, "`repairs.keepCurrent` may still list the earlier ID");
}

#[test]
fn the_command_for_the_other_files_keeps_the_later_version_that_another_node_has_restored() {
    let mut node = Node::new();
    node.fake.write_path("nodes/n2", &Content::Directory).unwrap();
    node.write("nodes/n2/pve-ssl.pem", "old");
    node.save(ON_N2, &vm("web", 1));
    for path in ["nodes/n2/pve-ssl.pem", ON_N2, "nodes/n2"] {
        node.delete(path);
    }
    node.poll();
    node.save(ON_N2, &vm("web", 2));
    let version = node.loss_details().deletion.unwrap().version;
    run(&node, &format!("restore /etc/pve/nodes/n2 --version {version}"));
    assert_eq!(node.read("nodes/n2/pve-ssl.pem"), file("old"));
    assert_eq!(node.read(ON_N2), file(&vm("web", 2)));
}

#[test]
fn a_guest_that_another_node_restores_to_the_target_of_an_unseen_migration_is_back() {
    let mut node = Node::new();
    let directory = "nodes/n2";
    node.fake.write_path(directory, &Content::Directory).unwrap();
    node.save(GUEST, &vm("web", 1));
    node.delete(GUEST);
    // The deletion follows the migration so soon that this history misses the end of the lock.
    node.save(ON_N2, &format!("lock: migrate\n{}", vm("web", 1)));
    node.delete(ON_N2);
    node.delete(directory);
    assert_eq!(node.poll().lost.len(), 1);
    node.save(ON_N2, &vm("web", 1));
    assert_eq!(node.poll().lost, []);
}

#[test]
fn a_deleted_guest_is_back_in_any_version_but_not_as_another_guest() {
    for (restored, conflicts) in [("web", vec![]), ("other", vec![Some(Conflict::IdInUse)])] {
        let mut node = Node::new();
        node.fake.write_path("nodes/n2", &Content::Directory).unwrap();
        node.save(ON_N2, &vm("web", 1));
        node.delete(ON_N2);
        node.delete("nodes/n2");
        assert_eq!(node.poll().lost.len(), 1);
        node.save(ON_N2, &vm(restored, 2));
        let open: Vec<_> = node.poll().lost.iter().map(|write| write.conflict).collect();
        assert_eq!(open, conflicts, "{restored}");
    }
}

#[test]
fn all_of_etc_pve_comes_back_but_a_renamed_or_removed_node_is_no_deletion() {
    let with_directory = |directory: &str| {
        let mut node = Node::new();
        for path in ["nodes", directory] {
            node.fake.write_path(path, &Content::Directory).unwrap();
        }
        let guest = format!("{directory}/qemu-server/100.conf");
        node.save(&guest, &vm("web", 1));
        node.delete(&guest);
        node.delete(directory);
        node
    };
    assert_eq!(with_directory("nodes/n9").poll().lost, []);
    let mut renamed = with_directory("nodes/n2");
    renamed.write(GUEST, &vm("web", 1));
    assert_eq!(renamed.poll().lost, []);
    let mut node = with_directory("nodes/n2");
    for path in ["corosync.conf", "nodes", "storage.cfg"] {
        node.delete(path);
        node.poll();
    }
    let deletion = node.loss_details().deletion.unwrap();
    assert_eq!((deletion.directory.as_str(), deletion.writes.len()), ("", 2));
    run(&node, "restore --lost");
    assert_eq!(node.read("storage.cfg"), file("dir: local\n"));
    assert_eq!(node.poll().lost, []);
}

#[test]
fn a_lost_deletion_is_called_one_before_it_is_repeated() {
    let mut node = Node::new();
    node.lose(|node| node.delete("storage.cfg"), &[]);
    let problems = node.problems();
    assert!(problems.starts_with("The deletion of /etc/pve/storage.cfg was lost"), "{problems}");
    let skipped = run(&node, "restore --lost");
    assert!(skipped.contains("n1 had deleted it; delete it again with"), "{skipped}");
    let listed = super::answer(&node, "dismiss", false);
    assert!(listed.starts_with("/etc/pve/storage.cfg: the deletion of"), "{listed}");
    assert_eq!(node.read("storage.cfg"), file("dir: local\n"));
    let repeated = run(&node, "restore storage.cfg --lost");
    assert!(repeated.contains("this deletes /etc/pve/storage.cfg on all nodes"), "{repeated}");
    assert_eq!(node.read("storage.cfg"), Content::Absent);
}

#[test]
fn only_the_command_repeats_a_lost_deletion_of_firewall_rules() {
    const RULES: &str = "firewall/100.fw";
    let mut node = with_guest();
    node.save(RULES, "rules");
    let report = node.lose(|node| node.delete(RULES), &[]);
    let problems = node.problems();
    assert!(problems.contains("had deleted /etc/pve/firewall/100.fw"), "{problems}");
    let refusal = node.repair(&[].into(), &ids(&report)).unwrap_err().to_string();
    assert!(refusal.contains("had deleted /etc/pve/firewall/100.fw"), "{refusal}");
    assert_eq!(node.read(RULES), file("rules"));
    let repeated = run(&node, "restore 100 --lost");
    assert!(repeated.contains("this deletes /etc/pve/firewall/100.fw on all nodes"), "{repeated}");
    assert_eq!(node.read(RULES), Content::Absent);
}
