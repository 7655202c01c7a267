//! The changes of guests in the status, and the restores that they offer.

use pvecm_crds::host::GuestChange;
use pvecm_crds::host::GuestChangeKind::{Changed, Created, Deleted, Moved, Restored};

use super::HistoryError;
use super::recorder::Recorder;
use super::tests::{DAY_MS, GUEST, Node, file};
use crate::ports::Content;
use crate::testing::qm::Machine;

const WEB: &str = "name: web\nmemory: 512\nsmbios1: uuid=a\n";
const ON_N2: &str = "nodes/n2/qemu-server/100.conf";
const RULES: &str = "firewall/100.fw";

impl Node {
    fn changes(&mut self) -> Vec<GuestChange> {
        self.poll();
        self.poll();
        self.recorder.guest_changes()
    }

    fn edit_guest(&mut self, more: &str) -> Vec<GuestChange> {
        self.write(GUEST, &format!("{WEB}{more}"));
        self.changes()
    }

    fn take_back(&self, change: &GuestChange) -> Result<(), HistoryError> {
        self.repair(&[change.restore.clone().unwrap().id].into(), &[].into())
    }
}

fn with_guest() -> Node {
    let mut node = Node::new();
    node.edit_guest("");
    node
}

#[test]
fn the_status_names_settings_but_has_no_value_and_no_backup() {
    let mut node = with_guest();
    node.edit_guest("lock: backup\n");
    node.edit_guest("");
    let secrets =
        "#secret: a\ncipassword: secret\nsecret:x\nscsi0: secret:disk\n[secret]\nsecret: a\n";
    node.edit_guest(secrets);
    node.delete(GUEST);
    node.write(ON_N2, &format!("{WEB}{secrets}"));
    let changes = node.changes();
    let listed: Vec<_> = changes.iter().map(|it| (it.kind, &*it.node)).collect();
    assert_eq!(listed, [(Moved, "n2"), (Changed, "n1"), (Created, "n1")]);
    let names = ["cipassword", "description", "other lines", "scsi0", "snapshots"];
    assert_eq!(changes[1].settings, names);
    assert_eq!(changes[1].name.as_deref(), Some("web"));
    assert_eq!(changes[1].restore.as_ref().unwrap().warnings.len(), 3);
    assert!(!format!("{changes:?}").contains("secret"), "{changes:?}");
    node.take_back(&changes[1]).unwrap();
    let left = format!("{WEB}secret:x\nscsi0: secret:disk\n\n[secret]\nsecret: a\n");
    assert_eq!([node.read(GUEST), node.read(ON_N2)], [Content::Absent, file(&left)]);
}

#[test]
fn the_page_restores_settings_by_the_rule_of_the_command() {
    let mut node = with_guest();
    node.edit_guest("scsi0: local:old\n");
    node.edit_guest("cores: 2\nscsi0: local:old\n");
    let moved = "scsi0: nas:new\nunused0: local:old\n";
    let changes = node.edit_guest(&format!("cores: 2\n{moved}"));
    assert_eq!(changes[0].restore, None, "a disk move cannot be taken back");
    node.fake.world().processes.here.insert(100);
    node.take_back(&changes[1]).unwrap();
    let expected = Machine::parse(&format!("{WEB}cores: 2\n{moved}[PENDING]\ndelete: cores\n"));
    assert_eq!(node.read(GUEST), file(&expected.text()));
    assert_eq!(node.changes()[0].settings, ["cores (pending)"]);
}

#[test]
fn a_host_that_joins_no_longer_lists_the_changes_of_its_former_database() {
    let mut node = with_guest();
    node.join_other_cluster();
    assert_eq!(node.changes(), []);
    node.write("nodes/n2/lxc/200.conf", "hostname: ct\n");
    assert_eq!(node.changes().len(), 1);
}

#[test]
fn a_deleted_guest_returns_with_its_rules_to_where_it_runs_and_only_once() {
    let mut node = with_guest();
    node.write(RULES, "rules");
    node.poll();
    node.delete(RULES);
    node.delete(GUEST);
    node.fake.world().processes.elsewhere.insert("n2".to_owned(), [100].into());
    let deletion = node.changes().remove(0);
    assert_eq!(deletion.kind, Deleted);
    node.take_back(&deletion).unwrap();
    assert_eq!([node.read(ON_N2), node.read(RULES)], [file(WEB), file("rules")]);
    assert_eq!(node.changes()[0].kind, Restored);
    assert!(node.changes().iter().all(|change| change.restore.is_none()));
    node.delete(ON_N2);
    assert!(matches!(node.take_back(&deletion), Err(HistoryError::OfferEnded(100))));
    assert_eq!(node.read(ON_N2), Content::Absent);
}

#[test]
fn a_later_edit_a_lock_and_another_guest_are_never_overwritten() {
    for (later, obstacle) in [
        (format!("{WEB}cores: 8\n"), None),
        (format!("{WEB}cores: 2\nlock: backup\n"), Some("lock: backup")),
        ("smbios1: uuid=b\n".to_owned(), Some("another guest")),
    ] {
        let mut node = with_guest();
        let edit = node.edit_guest("cores: 2\n").remove(0);
        node.write(GUEST, &later);
        assert!(node.take_back(&edit).is_err(), "{later}");
        assert_eq!(node.read(GUEST), file(&later));
        let newest = node.changes().remove(0);
        assert_eq!(newest.restore.is_none(), obstacle.is_some(), "{newest:?}");
        assert!(obstacle.is_none_or(|it| newest.obstacle.unwrap().contains(it)), "{later}");
    }
}

#[test]
fn nothing_is_offered_across_a_gap_and_expired_changes_go() {
    let mut node = with_guest();
    node.fake.world().millis += DAY_MS;
    let unseen = node.edit_guest("cores: 2\n").remove(0);
    assert!(unseen.follows_gap && unseen.restore.is_none(), "{unseen:?}");
    node.fake.world().millis += 31 * DAY_MS;
    assert_eq!(node.changes(), []);
}

#[test]
fn the_list_is_bounded_survives_a_restart_and_ends_with_the_history() {
    let mut node = with_guest();
    (200..350).for_each(|id| node.write(&format!("nodes/n1/lxc/{id}.conf"), "hostname: ct\n"));
    node.poll();
    let changes = node.edit_guest("cores: 2\n");
    assert_eq!((changes.len(), changes[0].guest), (GuestChange::MOST, 100));
    node.recorder = Recorder::default();
    assert_eq!(node.changes(), changes);
    node.configure(r#"{"enabled": false}"#);
    assert_eq!(node.changes(), []);
}

#[test]
fn an_edit_of_a_setting_is_listed_with_its_keys_and_its_way_back() {
    let mut node = Node::new();
    let mut edit = |path: &str, texts: [&str; 2]| {
        for text in texts {
            node.write(path, text);
            node.changes();
        }
        node.recorder.file_edits.edits[0].clone()
    };
    let typo = edit("storage.cfg", ["nfs: nas\n\tserver secret\n", "nfs: nsa\n\tserver secret\n"]);
    assert_eq!(typo.keys, ["nfs:nas", "nfs:nsa"]);
    assert!(typo.undo.starts_with("run `pvecmctl files restore /etc/pve/storage.cfg --version "));
    assert!(typo.undo.contains(" --entry nfs:nas && "), "{typo:?}");
    assert!(typo.undo.contains(" --entry nfs:nsa --delete`"), "{typo:?}");
    let created = edit("datacenter.cfg", ["keyboard: de\n"; 2]);
    assert!(created.undo.contains("files restore") && created.undo.contains(" --delete`"));
    let rule = edit("firewall/cluster.fw", ["[RULES]\n", "[RULES]\nIN DROP -p udp\n"]);
    assert!(rule.keys == ["[RULES]"] && rule.undo.contains("pve-firewall stop"), "{rule:?}");
    let [old, new] = ["totem {\nkey: a\n}\n", "totem {\nkey: b\ntoken: 9000\n}\n"];
    assert_eq!(
        edit("corosync.conf", [old, new]).keys,
        ["totem.key", "totem.token from nothing to 9000"]
    );
    assert_eq!(node.recorder.file_edits.earlier_config.as_deref(), Some(old));
}

#[test]
fn the_way_back_from_an_edit_drops_no_later_edit() {
    let mut node = Node::new();
    for text in ["keyboard: de\n", "keyboard: fr\n", "keyboard: fr\nlanguage: fr\n"] {
        node.write("datacenter.cfg", text);
        node.changes();
    }
    let edits = &node.recorder.file_edits.edits;
    let restores: Vec<_> = edits.iter().map(|it| it.undo.contains("files restore")).collect();
    assert_eq!(restores, [true, false, false]);
}
