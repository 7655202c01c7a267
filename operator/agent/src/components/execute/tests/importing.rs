//! Joining with guests: the checks, the staging, the import and the rollback.

use pvecm_core::pve::guest_import::GuestImport;
use pvecm_core::pve::guest_import::files::{ImportFile, ImportFiles};
use pvecm_core::pve::guest_import::storage::storages;
use pvecm_core::pve::history::paths::USED_GUEST_IDS;
use pvecm_core::pve::references::ReferenceKind;

use super::*;
use crate::host::guest_import::{check_references, check_staged, import};
use crate::kinds::join::{check_import, check_import_requested};
use crate::ports::Content;

const TANK: &str = "zfspool: tank\n\tpool tank\n";
const NAS: &str = "nfs: nas\n\tserver s\n";

fn files() -> ImportFiles {
    let files = [
        (ImportFile::Vm(100), &b"name: \xff\n"[..]),
        (ImportFile::Container(101), b"hostname: ct"),
        (ImportFile::Firewall(100), b"[RULES]\n"),
    ];
    files.map(|(file, bytes)| (file, bytes.to_vec())).into()
}

fn planned() -> GuestImport {
    GuestImport::of([100, 101].into(), &storages(TANK, "n1"))
}

fn set_storages(fake: &FakeHost, text: &str) {
    fake.world().naming.insert(ReferenceKind::Storage, Some(text.to_owned()));
}

/// A standalone host with two guests and a storage, and the stage in which it joins.
fn joiner() -> (FakeHost, Pending) {
    let fake = FakeHost::fresh();
    fake.world().guest_files = files();
    fake.world().disk.insert(DiskFile::Authkey, b"secret".to_vec());
    set_storages(&fake, TANK);
    let actions = [("n1".parse().unwrap(), vec![Action::ImportGuests(planned())])].into();
    let pending = pending(&fake, Stage { actions, ..stage(Course::Start) }, None);
    (fake, pending)
}

fn run_join(fake: &FakeHost, pending: &Pending) -> Result<(), StageError> {
    with_task(fake, pending, |task| block_on(join(&fake.host(), task)))
}

/// The same host with the cluster's database.
fn joined() -> (FakeHost, Pending) {
    let (fake, pending) = joiner();
    may_join(&fake.host(), &pending.stage).unwrap();
    run_join(&fake, &pending).unwrap();
    set_storages(&fake, NAS);
    assert!(fake.world().guest_files.is_empty(), "nothing is imported before the commit");
    (fake, pending)
}

fn assert_imported(fake: &FakeHost) {
    let world = fake.world();
    assert_eq!(world.guest_files, files());
    let merged = format!("{NAS}\n{TANK}\tnodes n1\n");
    assert_eq!(world.naming[&ReferenceKind::Storage], Some(merged));
    assert!(world.staged.is_empty());
}

#[test]
fn an_import_that_is_interrupted_at_any_write_finishes_on_the_next_attempt() {
    let finishes_within = |writes: &u32| {
        let (fake, _) = joined();
        fake.world().import_writes_left = Some(*writes);
        let is_done = block_on(import(&fake.host())).is_ok();
        let reported = observe(&fake.host()).inventory.unwrap().guests;
        assert_eq!(reported, [100, 101].into(), "a removal must see the guests at all times");
        fake.world().import_writes_left = None;
        block_on(import(&fake.host())).unwrap();
        assert_imported(&fake);
        assert_eq!(fake.world().locked.first(), Some(&ReferenceKind::Storage));
        is_done
    };
    assert!((0..50).find(finishes_within).is_some_and(|writes| writes > 10));
}

#[test]
fn the_used_ids_of_the_joiner_are_added_to_the_clusters_under_their_lock() {
    let (fake, pending) = joiner();
    let set = |ids: &str| fake.world().other_files.insert(USED_GUEST_IDS.to_owned(), ids.into());
    set("100-103\n900\n");
    run_join(&fake, &pending).unwrap();
    set_storages(&fake, NAS);
    set("104\n200-210\n");
    fake.world().history.held_locks.insert("file-virtual-guest_used-guest-ids");
    block_on(import(&fake.host())).unwrap_err();
    fake.world().history.held_locks.clear();
    block_on(import(&fake.host())).unwrap();
    assert_imported(&fake);
    let written = fake.host().history.snapshot().unwrap().unwrap().content(USED_GUEST_IDS).unwrap();
    assert_eq!(written, Content::File(b"100-104\n200-210\n900\n".into()));
}

#[test]
fn a_join_that_resumes_without_its_database_keeps_the_staged_files() {
    for pmxcfs_runs in [false, true] {
        let (fake, pending) = joiner();
        fake.world().inject(Fault::CorosyncExits);
        run_join(&fake, &pending).unwrap_err();
        assert!(fake.world().guest_files.is_empty());
        fake.world().pmxcfs_runs = pmxcfs_runs;
        fake.world().clear(Fault::CorosyncExits);
        run_join(&fake, &pending).unwrap();
        set_storages(&fake, NAS);
        block_on(import(&fake.host())).unwrap();
        assert_imported(&fake);
    }
}

#[test]
fn a_rollback_restores_the_guests_and_leaves_nothing_to_import() {
    let (fake, pending) = joined();
    block_on(roll_back_join(&fake.host(), pending.attempt)).unwrap();
    assert_eq!(fake.world().guest_files, files());
    assert!(!observe(&fake.host()).has_staged_files);
}

#[test]
fn the_database_stays_unless_exactly_the_planned_files_are_staged() {
    type Spoil = fn(&mut World);
    let cases: [(&str, Spoil); 6] = [
        ("have changed", |world| _ = world.guests.insert(102)),
        ("have changed", |world| world.naming.clear()),
        ("guest 101 is in /etc/pve/nodes/old", |world| {
            world.guest_files.remove(&ImportFile::Container(101));
            world.other_guests.insert(101, "old".to_owned());
        }),
        ("first shut the guest down here", |world| {
            world.guest_files.remove(&ImportFile::Container(101));
            world.other_guests.insert(101, "old".to_owned());
            world.processes.here.insert(101);
        }),
        ("guest 100 on n1 has `lock: backup`", |world| {
            world.guest_files.insert(ImportFile::Vm(100), b"lock: backup\n".to_vec());
        }),
        ("interrupted", |world| world.import_writes_left = Some(0)),
    ];
    for (message, spoil) in cases {
        let (fake, pending) = joiner();
        spoil(&mut fake.world());
        let why = run_join(&fake, &pending).unwrap_err().to_string();
        assert!(why.contains(message), "{why}");
        assert!(fake.world().database_aside.is_none() && fake.mounted());
    }
}

#[test]
fn only_the_hosts_own_spec_allows_an_import() {
    let (_, mut pending) = joiner();
    check_import_requested(&pending).unwrap_err();
    pending.claim.imports_guests = true;
    check_import_requested(&pending).unwrap();
}

#[test]
fn a_member_names_the_ids_that_are_not_free() {
    let fake = FakeHost::member(&text(1));
    block_on(check_import(&fake.host(), &planned())).unwrap();
    fake.world().other_guests.insert(100, "gone".to_owned());
    fake.world().guest_files.insert(ImportFile::Firewall(101), Vec::new());
    assert_eq!(
        block_on(check_import(&fake.host(), &planned())).unwrap_err().to_string(),
        "guest ID 100 is in use in /etc/pve/nodes/gone, /etc/pve/firewall/101.fw is left over from \
         another guest in the cluster"
    );
}

#[test]
fn an_id_is_not_free_while_any_member_runs_a_guest_with_it() {
    let fake = leaving::member();
    let check = || block_on(check_import(&fake.host(), &planned())).map_err(|why| why.to_string());
    assert_eq!(check(), Ok(()), "an agent of an earlier release does not answer");
    fake.world().processes.elsewhere.insert("n2".to_owned(), [101].into());
    assert!(check().unwrap_err().contains("guest 101 runs on n2 without its configuration"));
}

#[test]
fn a_running_guest_is_imported_once_its_lock_is_free() {
    let (fake, _) = joined();
    fake.world().processes.here.extend([100, 101]);
    fake.world().processes.busy.insert(100);
    let why = block_on(import(&fake.host())).unwrap_err().to_string();
    assert!(why.starts_with("guest 100 on n1 is in use by a task"), "{why}");
    assert!(fake.world().guest_files.keys().eq([&ImportFile::Container(101)]));
    fake.world().processes.busy.clear();
    block_on(import(&fake.host())).unwrap();
    assert_imported(&fake);
}

#[test]
fn an_id_that_is_taken_during_the_join_holds_up_only_that_guest() {
    let (fake, _) = joined();
    check_staged(&fake.host()).unwrap();
    fake.world().other_guests.insert(100, "n2".to_owned());
    check_staged(&fake.host()).unwrap_err();
    let why = block_on(import(&fake.host())).unwrap_err().to_string();
    assert_eq!(why, "guest ID 100 is in use in /etc/pve/nodes/n2");
    assert!(fake.world().guest_files.keys().eq([&ImportFile::Container(101)]));
    fake.world().other_guests.clear();
    block_on(import(&fake.host())).unwrap();
    assert_imported(&fake);
}

#[test]
fn a_storage_that_is_taken_during_the_join_holds_up_all_guests() {
    let (fake, _) = joined();
    set_storages(&fake, "dir: tank\n\tpath /tank\n");
    check_staged(&fake.host()).unwrap_err();
    let why = block_on(import(&fake.host())).unwrap_err().to_string();
    assert_eq!(why, "storage tank is defined differently in the cluster");
    assert!(fake.world().guest_files.is_empty());
}

fn put(fake: &FakeHost, path: &str, text: &str) {
    fake.world().other_files.insert(path.to_owned(), text.into());
}

#[test]
fn the_nodes_firewall_and_config_come_along_despite_interruptions() {
    let finishes_within = |writes: &u32| {
        let (fake, pending) = joiner();
        put(&fake, "nodes/n1/host.fw", "[OPTIONS]\nnftables: 1\n");
        put(&fake, "nodes/n1/config", "wakeonlan: BC:24:11:00:00:01\n");
        let before = fake.world().other_files.clone();
        run_join(&fake, &pending).unwrap();
        assert!(fake.world().other_files.is_empty(), "nothing is imported before the commit");
        fake.world().import_writes_left = Some(*writes);
        let is_done = block_on(import(&fake.host())).is_ok();
        fake.world().import_writes_left = None;
        block_on(import(&fake.host())).unwrap();
        assert_eq!(fake.world().other_files, before);
        assert!(fake.world().staged_named.is_empty());
        is_done
    };
    assert!((0..50).find(finishes_within).is_some_and(|writes| writes > 10));
}

#[test]
fn every_join_keeps_the_keys_of_encrypted_backups_as_plain_files() {
    for imports in [true, false] {
        let (fake, mut pending) = joiner();
        if !imports {
            pending.stage.actions.clear();
            fake.world().guest_files.clear();
        }
        put(&fake, "priv/storage/vault.enc", "key");
        put(&fake, "priv/storage/vault.pw", "password");
        fake.world().import_writes_left = Some(0);
        run_join(&fake, &pending).unwrap_err();
        assert!(fake.world().database_aside.is_none());
        fake.world().import_writes_left = None;
        run_join(&fake, &pending).unwrap();
        assert_eq!(fake.world().kept_keys, [("vault.enc".to_owned(), b"key".to_vec())].into());
    }
}

#[test]
fn the_jobs_and_the_keys_are_imported_once_and_replace_none_of_the_clusters() {
    const THEIRS: &str = "vzdump: daily\n\tvmid 200";
    let finishes_within = |writes: &u32| {
        let (fake, pending) = joiner();
        let own =
            "vzdump: daily\n\tall 1\n\nvzdump: weekly\n\tnode n1\n\tvmid 100\n\nrealm-sync: ad\n";
        put(&fake, "jobs.cfg", own);
        put(&fake, "priv/storage/vault.enc", "own key");
        put(&fake, "priv/storage/same.enc", "same key");
        run_join(&fake, &pending).unwrap();
        set_storages(&fake, NAS);
        let cluster = [
            ("jobs.cfg", THEIRS),
            ("priv/storage/same.enc", "same key"),
            ("priv/storage/vault.enc", "their key"),
        ];
        for (path, text) in cluster {
            fake.host().history.write_path(path, &Content::File(text.into())).unwrap();
        }
        fake.world().import_writes_left = Some(*writes);
        let is_done = block_on(import(&fake.host())).is_ok();
        fake.world().import_writes_left = None;
        block_on(import(&fake.host())).unwrap();
        let files = fake.world().history.database.as_ref().unwrap().files();
        let texts: Vec<_> = files.values().map(|bytes| String::from_utf8_lossy(bytes)).collect();
        let jobs = format!(
            "{THEIRS}\n\nvzdump: daily-n1\n\tall 1\n\tnode n1\n\nvzdump: weekly\n\tvmid 100\n\tnode n1\n"
        );
        assert_eq!(texts, [jobs.as_str(), "own key", "same key", "their key"]);
        assert!(files.keys().any(|path| path.starts_with("priv/pvecm-imported/n1-")));
        is_done
    };
    assert!((0..50).find(finishes_within).is_some_and(|writes| writes > 10));
}

#[test]
fn the_joiner_resolves_its_references_in_the_clusters_own_files() {
    let (fake, pending) = joiner();
    let enabled = "[OPTIONS]\nenable: 1\n";
    put(&fake, "firewall/cluster.fw", enabled);
    fake.world().guest_files.insert(ImportFile::Firewall(100), enabled.into());
    run_join(&fake, &pending).unwrap();
    let check =
        |accepted: &str| check_references(&fake.host(), &planned(), &[accepted.into()].into());
    let why = check("alias/web").unwrap_err().to_string();
    assert!(why.ends_with("off in the cluster, so guest 100 would be unfiltered"), "{why}");
    check("firewall/enable").unwrap();
    put(&fake, "firewall/cluster.fw", enabled);
    check("alias/web").unwrap();
}

#[test]
fn the_cluster_may_lack_only_the_content_types_that_no_guest_uses() {
    let check = |config: &str| {
        let (fake, pending) = joiner();
        fake.world().guest_files.insert(ImportFile::Vm(100), config.into());
        set_storages(&fake, &format!("{TANK}\tcontent images,snippets\n"));
        may_join(&fake.host(), &pending.stage).unwrap();
        run_join(&fake, &pending).unwrap();
        set_storages(&fake, &format!("{TANK}\tcontent images\n"));
        check_staged(&fake.host())?;
        block_on(import(&fake.host()))
    };
    check("scsi0: tank:vm-100-disk-0").unwrap();
    let why = check("hookscript: tank:snippets/a.sh").unwrap_err().to_string();
    assert_eq!(why, "storage tank lacks the content types snippets in the cluster");
}
