mod damage;
mod effects;
mod entries;
mod gaps;
mod guests;
mod lives;
mod losses;
mod settings;
mod size;
mod tasks;

use clap::Parser;

use super::{Ask, Command};
use crate::history::tests::{GUEST, Node, file};
use crate::ports::{Clock as _, Content, FileHistory as _};

#[derive(Parser)]
struct Files {
    #[command(subcommand)]
    command: Command,
}

/// Runs a command and answers its question. Returns the output, followed by the error.
fn answer(node: &Node, words: &str, agrees: bool) -> String {
    run_asking(node, words, &mut |_| Ok(agrees))
}

fn run_asking(node: &Node, words: &str, ask: Ask<'_>) -> String {
    let files = Files::try_parse_from(["files"].into_iter().chain(words.split(' '))).unwrap();
    let mut out = Vec::new();
    let error = files.command.run_on(&node.fake.host(), &mut out, ask).err();
    String::from_utf8(out).unwrap()
        + &error.map(|error| format!("error: {error:#}")).unwrap_or_default()
}

fn run(node: &Node, words: &str) -> String {
    answer(node, words, true)
}

/// Runs the command at the end of an output.
fn follow(node: &Node, output: &str) -> String {
    run(node, output.rsplit_once("pvecmctl files ").unwrap().1.trim())
}

#[test]
fn a_wrong_edit_is_shown_and_undone_and_that_is_undone_too() {
    let mut node = Node::new();
    node.write("storage.cfg", "dir: \x1b[2Jwrong\n");
    node.poll();
    let refused = answer(&node, "restore /etc/pve/storage.cfg", false);
    let diff = "--- /etc/pve/storage.cfg (now)\n+++ /etc/pve/storage.cfg (restored)\n@@ -1 +1 @@\n\
                -dir: \\x1b[2Jwrong\n+dir: local\n\
                Warning: the guests lose access to the storage \\x1b[2Jwrong.\n";
    assert_eq!(refused, format!("{diff}error: Nothing was changed."));
    let restored = run(&node, "restore storage.cfg");
    assert_eq!(node.read("storage.cfg"), file("dir: local\n"));
    assert!(run(&node, "log storage.cfg").ends_with(
        "n1    changed  /etc/pve/storage.cfg (by a restore)  dir:\\x1b[2Jwrong, dir:local\n"
    ));
    let json = run(&node, "log storage.cfg -n 1 -o json");
    let row = &serde_json::from_str::<serde_json::Value>(&json).unwrap()[0];
    let values = ["node", "change", "path", "cause"].map(|key| row[key].as_str().unwrap());
    assert_eq!(values, ["n1", "changed", "/etc/pve/storage.cfg", "restore"]);
    follow(&node, &restored);
    assert_eq!(node.read("storage.cfg"), file("dir: \x1b[2Jwrong\n"));
}

#[test]
fn a_directory_whose_deletion_took_several_polls_comes_back_by_one_command() {
    let mut node = Node::new();
    let paths: Vec<_> = (100..150).map(|id| format!("nodes/n2/qemu-server/{id}.conf")).collect();
    for path in &paths {
        node.write(path, path);
    }
    node.fake.write_path("nodes/n2/lxc", &Content::Directory).unwrap();
    node.poll();
    for part in paths.chunks(20) {
        for path in part {
            node.delete(path);
        }
        node.poll();
    }
    node.delete("nodes/n2/lxc");
    let restored = run(&node, "restore /etc/pve/nodes/n2/");
    assert!(paths.iter().all(|path| node.read(path) == file(path)), "{restored}");
    assert_eq!(node.read("nodes/n2/lxc"), Content::Directory);
    assert!(!restored.contains("To undo"), "{restored}");
}

#[test]
fn the_command_that_undoes_a_restore_touches_nothing_else() {
    let mut node = Node::new();
    let then = node.save("user.cfg", "right");
    node.delete("user.cfg");
    let restored = run(&node, &format!("restore /etc/pve --at {then}"));
    node.save("storage.cfg", "later");
    node.save(GUEST, "name: new\n");
    follow(&node, &restored);
    let files = ["user.cfg", "storage.cfg", GUEST].map(|path| node.read(path));
    assert_eq!(files, [Content::Absent, file("later"), file("name: new\n")]);
}

#[test]
fn a_file_from_before_a_join_does_not_replace_that_of_the_cluster() {
    let mut node = Node::new();
    let then = node.save("user.cfg", "own");
    node.join_other_cluster();
    let output = run(&node, "restore user.cfg");
    assert!(output.contains("since this node joined its cluster"), "{output}");
    let output = run(&node, &format!("restore /etc/pve --at {then}"));
    assert!(output.contains("before this node joined its cluster"), "{output}");
    assert_eq!(node.read("user.cfg"), file("the cluster's"));
    assert_eq!(run(&node, &format!("show user.cfg --at {then}")), "own");
}

#[test]
fn the_clusters_id_is_left_to_pmxcfs() {
    let mut node = Node::new();
    node.save("cluster-id", "old");
    let then = node.save("user.cfg", "right");
    node.save("cluster-id", "new");
    node.save("user.cfg", "wrong");
    for command in ["restore cluster-id".to_owned(), format!("restore /etc/pve --at {then}")] {
        let output = run(&node, &command);
        assert!(output.contains("only pmxcfs can write it"), "{output}");
    }
    assert_eq!(
        ["cluster-id", "user.cfg"].map(|path| node.read(path)),
        [file("new"), file("right")]
    );
}

#[test]
fn no_difference_shows_a_private_key() {
    let mut node = Node::new();
    for secret in ["old", "new"] {
        node.save("pve-www.key", &format!("-----BEGIN RSA PRIVATE KEY-----\n{secret}-secret\n"));
    }
    let output = run(&node, "restore pve-www.key");
    assert!(output.contains("Restored 1 file") && !output.contains("-secret"), "{output}");
}

#[test]
fn a_restore_keeps_newer_guests_ids_in_use_and_corosync_conf() {
    let mut node = Node::new();
    node.write(GUEST, "old");
    node.write("nodes/n1/lxc/102.conf", "old");
    node.poll();
    let then = node.fake.time();
    node.poll();
    node.delete(GUEST);
    node.delete("nodes/n1/lxc/102.conf");
    let guests =
        ["nodes/n2/qemu-server/100.conf", "nodes/n1/lxc/101.conf", "nodes/n2/qemu-server/102.conf"];
    for path in guests.into_iter().chain(["corosync.conf"]) {
        node.write(path, "new");
    }
    let output = answer(&node, &format!("restore /etc/pve --at {then}"), false);
    for part in ["guest 102 on n2 is another guest", "101 did not exist then", "pvecmctl edit"] {
        assert!(output.contains(part), "{output}");
    }
    assert!(
        run(&node, "restore corosync.conf").starts_with("error: /etc/pve/corosync.conf cannot be")
    );
    // The guest has migrated, and gets its old configuration where it is.
    run(&node, &format!("restore 100 --at {then}"));
    assert_eq!(
        (node.read(GUEST), node.read("nodes/n2/qemu-server/100.conf")),
        (Content::Absent, file("old"))
    );
}

#[test]
fn without_etc_pve_a_version_is_shown_but_not_restored() {
    let mut node = Node::new();
    node.write(GUEST, "memory: 512\n");
    node.poll();
    node.delete(GUEST);
    node.poll();
    node.fake.world().corosync_runs = false;
    assert!(run(&node, "restore 100").ends_with("has no quorum or pve-cluster is stopped"));
    node.fake.world().pmxcfs_runs = false;
    assert_eq!(run(&node, "show 100"), "memory: 512\n");
    assert!(run(&node, "diff 100").contains("-memory: 512"));
    assert!(run(&node, "restore 100").starts_with("error: nothing was restored"));
    assert!(run(&node, "show 100 --at 1970-01-01T00:00:00Z").contains("goes back only to"));
    assert!(run(&node, "show 999").contains("no version of guest 999"));
    assert!(run(&node, "status").contains("30 days, 256 MiB"));
}

#[test]
fn a_conflict_is_only_restored_by_its_name() {
    let mut node = Node::new();
    let own = |node: &Node| {
        for path in [GUEST, "storage.cfg", "jobs.cfg"] {
            node.write(path, "own");
        }
    };
    node.lose(own, &[("storage.cfg", "theirs"), ("nodes/n2/lxc/100.conf", "theirs")]);
    assert!(run(&node, "log 100").contains("100.conf (lost)\n"));
    let output = run(&node, "restore --lost");
    assert_eq!(
        [GUEST, "storage.cfg", "jobs.cfg"].map(|it| node.read(it)),
        [Content::Absent, file("theirs"), file("own")]
    );
    assert!(output.contains("`pvecmctl files restore /etc/pve/storage.cfg --lost`"), "{output}");
    run(&node, "restore /etc/pve/storage.cfg --lost");
    assert_eq!(node.read("storage.cfg"), file("own"));
    assert_eq!(run(&node, "show 100 --lost"), "own");
    run(&node, "dismiss 100");
    assert_eq!(node.poll().lost, []);
}

#[test]
fn a_path_outside_etc_pve_is_refused() {
    for path in ["/etc/hosts", "/etc/pve/../hosts", "/etc/pvex"] {
        assert!(Files::try_parse_from(["files", "log", path]).is_err(), "{path}");
    }
}

#[test]
fn a_guests_name_leads_to_its_id() {
    let mut node = Node::new();
    node.write("nodes/n1/qemu-server/200.conf", "name: shop\n\n[old]\nname: before\n");
    node.poll();
    assert_eq!(run(&node, "restore shop"), "error: shop is a guest's name; give its ID, 200");
    assert!(run(&node, "restore before").contains("no version of /etc/pve/before"));
}
