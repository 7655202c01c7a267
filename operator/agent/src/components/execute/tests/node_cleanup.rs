//! Cleaning up the references to a removed node, and its files.

use pvecm_core::change::Tombstone;
use pvecm_core::pve::references::{Reference, ReferenceKind};

use super::leaving::{listing, member, node};
use super::*;

/// Runs an action on n1, with this configuration as the one before the stage.
fn act(fake: &FakeHost, config: ConfText, action: Action) -> Result<(), ActionError> {
    let expects = Some(Parent { version: config.version, digest: config.digest });
    let stage = Stage { config, ..stage(Course::Local) };
    with_task(fake, &pending(fake, stage, expects), |task| {
        block_on(run_actions(&fake.host(), task, &[action])).map(|_| ())
    })
}

fn clean(fake: &FakeHost, what: &[(ReferenceKind, &str)]) -> Result<(), ActionError> {
    let reference = |(kind, name): &(ReferenceKind, &str)| Reference {
        kind: *kind,
        name: (*name).to_owned(),
        names_others: true,
    };
    let references = what.iter().map(reference).collect();
    let action = Action::CleanReferences { node: "n2".parse().unwrap(), references };
    act(fake, listing(1, &[1, 2]), action)
}

const STORAGES: &str =
    "dir: local\n\tpath /n2\n\nnfs: fast\n\tnodes n1,n2\n\nnfs: own\n\tnodes n2\n";
const RULES: &str = "node-affinity: near\n\tnodes n2:1,n1:2\n\tresources vm:100\n";

fn with_files() -> FakeHost {
    let fake = member();
    fake.world().naming = [
        (ReferenceKind::Storage, Some(STORAGES.to_owned())),
        (ReferenceKind::HaRule, Some(RULES.to_owned())),
    ]
    .into();
    fake
}

fn text(fake: &FakeHost, kind: ReferenceKind) -> String {
    fake.world().naming[&kind].clone().unwrap()
}

#[test]
fn removes_the_node_from_the_given_lists_under_each_files_lock() {
    let fake = with_files();
    let both = [(ReferenceKind::Storage, "fast"), (ReferenceKind::HaRule, "near")];
    clean(&fake, &both).unwrap();
    let storages = STORAGES.replace("nodes n1,n2", "nodes n1");
    assert_eq!(text(&fake, ReferenceKind::Storage), storages);
    assert_eq!(text(&fake, ReferenceKind::HaRule), RULES.replace("n2:1,", ""));
    assert_eq!(fake.world().locked, [ReferenceKind::HaRule, ReferenceKind::Storage]);
    clean(&fake, &both).expect("a second run must succeed");
    assert_eq!(text(&fake, ReferenceKind::Storage), storages);
}

#[test]
fn an_edit_keeps_unknown_keys_and_bytes_that_are_not_utf8() {
    let fake = member();
    let files = fake.host().node_files;
    let with_nodes = |nodes: &[u8]| {
        [b"future: fast\n\tcomment B\xfcro, voil\xc3\xa0\n\tfuture 1\n\tnodes ", nodes].concat()
    };
    files.replace_references(ReferenceKind::Storage, &with_nodes(b"n1,n2\n")).unwrap();
    clean(&fake, &[(ReferenceKind::Storage, "fast")]).unwrap();
    assert_eq!(files.read_references(ReferenceKind::Storage).unwrap(), Some(with_nodes(b"n1\n")));
}

#[test]
fn refuses_to_empty_a_list_or_to_write_without_the_lock() {
    let fake = with_files();
    let Err(ActionError::NotStarted(why)) = clean(&fake, &[(ReferenceKind::Storage, "own")]) else {
        panic!("it was cleaned")
    };
    let why = why.to_string();
    assert_eq!(why, "own in storage.cfg names only n2");
    fake.world().inject(Fault::LockHeld);
    let held = clean(&fake, &[(ReferenceKind::Storage, "fast")]);
    assert!(matches!(held, Err(ActionError::NotStarted(_))), "{held:?}");
    assert_eq!(text(&fake, ReferenceKind::Storage), STORAGES);
}

#[test]
fn io_errors_report_whether_anything_was_changed() {
    let both = [(ReferenceKind::Storage, "fast"), (ReferenceKind::HaRule, "near")];
    let fake = with_files();
    fake.world().naming.insert(ReferenceKind::HaRule, None);
    assert!(matches!(clean(&fake, &both), Err(ActionError::NotStarted(_))));
    assert_eq!(text(&fake, ReferenceKind::Storage), STORAGES);
    let fake = with_files();
    fake.world().inject(Fault::ReferencesUnwritable(ReferenceKind::Storage));
    let Err(ActionError::Failed(why)) = clean(&fake, &both) else { panic!("it was cleaned") };
    let why = why.to_string();
    assert_eq!(why, "cannot write storage.cfg: no quorum");
}

#[test]
fn cleanup_is_refused_when_the_configuration_has_changed() {
    let fake = with_files();
    fake.world().pmxcfs_conf = Some(listing(5, &[1, 2]).text.into());
    assert!(matches!(
        clean(&fake, &[(ReferenceKind::Storage, "fast")]),
        Err(ActionError::NotStarted(_))
    ));
    assert_eq!(text(&fake, ReferenceKind::Storage), STORAGES);
    let fake = FakeHost::member(&listing(3, &[1]).text);
    let refused = act(&fake, listing(2, &[1]), Action::Sweep(tombstone("n2")));
    assert!(matches!(refused, Err(ActionError::NotStarted(_))), "{refused:?}");
    assert_eq!(fake.world().swept, []);
}

fn tombstone(name: &str) -> Tombstone {
    let name = name.parse().unwrap();
    let machine_id = None;
    let keeps_key = None;
    Tombstone { name, node_id: node(2), machine_id, keeps_key, lives_alone: false }
}

#[test]
fn archives_the_files_of_a_removed_node() {
    let fake = FakeHost::member(&listing(2, &[1]).text);
    act(&fake, listing(2, &[1]), Action::Sweep(tombstone("n2"))).unwrap();
    assert_eq!(fake.world().swept, [tombstone("n2")]);
}

#[test]
fn refuses_to_archive_a_member_or_a_node_with_guests() {
    let refused = |fake: &FakeHost, text: ConfText, name: &str| {
        let Err(ActionError::NotStarted(why)) = act(fake, text, Action::Sweep(tombstone(name)))
        else {
            panic!("the files were archived")
        };
        let why = why.to_string();
        assert_eq!(fake.world().swept, []);
        why
    };
    let both = listing(2, &[1, 2]);
    let why = refused(&FakeHost::member(&both.text), both, "n2");
    assert_eq!(why, "n2 is a member of the cluster");
    let without_n1 = listing(2, &[2]);
    let why = refused(&FakeHost::member(&without_n1.text), without_n1, "n1");
    assert_eq!(why, "n1 is a member of the cluster");
    let fake = FakeHost::member(&listing(2, &[1]).text);
    fake.world().other_guests.insert(100, "n2".to_owned());
    let why = refused(&fake, listing(2, &[1]), "n2");
    assert!(why.contains("guest 100"), "{why}");
    let fake = FakeHost::member(&listing(2, &[1]).text);
    fake.world().inject(Fault::LockHeld);
    assert!(refused(&fake, listing(2, &[1]), "n2").contains("lock"));
}
