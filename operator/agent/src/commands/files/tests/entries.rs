//! The restore of one entry.

use super::{follow, run};
use crate::history::tests::{Node, file};
use crate::ports::Content;

const KEY: &str = "priv/storage/pbs.enc";

#[test]
fn a_removed_storage_returns_with_its_key_and_the_later_edits_stay() {
    let mut node = Node::new();
    node.write(KEY, "the-secret-key");
    node.save("storage.cfg", "dir: local\n\npbs: pbs\n\tserver a\n");
    node.delete(KEY);
    node.poll();
    node.save("storage.cfg", "dir: local\n");
    let edited = "dir: local\n\tshared 1\n";
    node.save("storage.cfg", edited);
    let log = run(&node, "log storage.cfg -n 2");
    assert!(
        log.contains("storage.cfg  pbs:pbs\n") && log.contains("storage.cfg  dir:local\n"),
        "{log}"
    );

    let restored = run(&node, "restore storage.cfg --entry pbs");
    assert!(restored.contains(KEY) && !restored.contains("the-secret-key"), "{restored}");
    assert_eq!(node.read("storage.cfg"), file(&format!("{edited}\npbs: pbs\n\tserver a\n")));
    assert_eq!(node.read(KEY), file("the-secret-key"));
    follow(&node, &restored);
    assert_eq!(node.read("storage.cfg"), file(&format!("{edited}\n")));
}

#[test]
fn an_entry_that_is_unknown_new_or_ambiguous_changes_nothing() {
    let mut node = Node::new();
    node.save("user.cfg", "group:ops:::\n");
    let present = "group:ops:::\npool:ops::::\n";
    node.save("user.cfg", present);
    for (words, cause) in [
        ("user.cfg --entry nobody", "has no change of nobody"),
        ("user.cfg --entry ops", "one of group:ops, pool:ops"),
        ("user.cfg --entry pool:ops", "--delete removes it"),
        ("/etc/pve --entry ops", "needs one of the files"),
    ] {
        let refused = run(&node, &format!("restore {words}"));
        assert!(refused.contains(cause) && refused.contains("error: "), "{refused}");
    }
    assert_eq!((node.read("user.cfg"), node.read(KEY)), (file(present), Content::Absent));
}

#[test]
fn a_deleted_user_does_not_return_as_the_deletion_has_disabled_it() {
    let mut node = Node::new();
    let anna = "user:anna@pve:1:0::::::\n";
    for text in [anna, "user:anna@pve:0:0::::::\n", "\n"] {
        node.save("user.cfg", text);
    }
    run(&node, "restore user.cfg --entry anna@pve");
    assert_eq!(node.read("user.cfg"), file(&format!("{anna}\n")));
}
