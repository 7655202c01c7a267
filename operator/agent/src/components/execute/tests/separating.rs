//! A host that becomes standalone and keeps its guests.

use std::collections::BTreeSet;

use pvecm_core::change::Tombstone;
use pvecm_core::pve::references::ReferenceKind;

use super::leaving::{listing, member, node};
use super::*;
use crate::kinds::remove::check_removed_nodes_not_needed;

fn act(fake: &FakeHost, config: ConfText, action: Action) -> Result<(), ActionError> {
    let ConfText { version, digest, text: _ } = listing(1, &[1, 2]);
    let stage = Stage { config, ..stage(Course::Local) };
    with_task(fake, &pending(fake, stage, Some(Parent { version, digest })), |task| {
        block_on(run_actions(&fake.host(), task, &[action])).map(|_| ())
    })
}

fn may_share(names: &[&str]) -> BTreeSet<String> {
    names.iter().map(ToString::to_string).collect()
}

fn stop(fake: &FakeHost, shared: &[&str]) -> Result<(), ActionError> {
    let shared_storages = may_share(shared);
    act(fake, listing(1, &[1, 2]), Action::StopToSeparate { shared_storages })
}

pub(super) fn separate(fake: &FakeHost) -> Result<(), ActionError> {
    let shared_storages = may_share(&["san"]);
    act(fake, listing(2, &[2]), Action::Separate { shared_storages })
}

/// n1 with a guest, and a storage that it shares with n2.
pub(super) fn with_guest() -> FakeHost {
    let fake = member();
    fake.world().guests.insert(100);
    let storages = "rbd: san\n\tpool a\n\nzfspool: own\n\tpool b\n\tnodes n1\n".to_owned();
    fake.world().naming.insert(ReferenceKind::Storage, Some(storages));
    fake
}

#[test]
fn host_with_guests_becomes_standalone_with_its_database() {
    let fake = with_guest();
    stop(&fake, &["san"]).unwrap();
    assert!(!fake.world().corosync_runs && !fake.world().pmxcfs_runs);
    separate(&fake).unwrap();
    let observed = observe(&fake.host());
    assert!(observed.writable && observed.pmxcfs_conf.is_none() && observed.corosync.is_none());
    assert_eq!(observed.inventory.unwrap().guests, [100].into());
    let world = fake.world();
    assert!(world.disk.is_empty(), "corosync's files must be gone");
    assert!(!world.set_aside.contains_key(&DiskFile::Authkey) && world.are_backups_erased);
    let peers: Vec<_> = world.archive.iter().flatten().map(ToString::to_string).collect();
    assert_eq!(peers, ["n1", "n2"]);
    assert_eq!(world.database_aside, None, "the database must stay in use");
    let (_, copy) = world.database_copy.clone().unwrap();
    assert_eq!(copy, Some(listing(1, &[1, 2]).text.into_bytes()));
}

#[test]
fn the_keys_of_tickets_and_of_the_outside_copy_are_erased() {
    let fake = with_guest();
    let files = ["priv/authkey.key", "priv/pvecm-copy-0123abcd.key", "priv/pve-root-ca.key"];
    for path in files {
        fake.host().history.write_path(path, &crate::ports::Content::File(vec![1])).unwrap();
    }
    stop(&fake, &["san"]).unwrap();
    separate(&fake).unwrap();
    let exists = |path| fake.host().guest_files.read_path(path).unwrap().is_some();
    assert_eq!(files.map(exists), [false, false, true]);
}

#[test]
fn second_run_keeps_the_first_backup() {
    let fake = with_guest();
    stop(&fake, &["san"]).unwrap();
    separate(&fake).unwrap();
    separate(&fake).unwrap();
    let world = fake.world();
    assert_eq!(world.database_copy.clone().unwrap().1, Some(listing(1, &[1, 2]).text.into_bytes()));
    assert!(world.pmxcfs_runs && world.pmxcfs_conf.is_none());
}

/// The agent was killed while pmxcfs ran in local mode.
#[test]
fn leftover_local_pmxcfs_is_stopped_first() {
    let fake = with_guest();
    stop(&fake, &["san"]).unwrap();
    block_on(fake.host().services.start_local_pmxcfs()).unwrap();
    separate(&fake).unwrap();
    assert!(observe(&fake.host()).writable);
}

#[test]
fn refuses_to_stop_with_an_unaccepted_shared_storage() {
    let fake = with_guest();
    let Err(ActionError::NotStarted(why)) = stop(&fake, &[]) else { panic!("it stopped") };
    let why = why.to_string();
    assert!(why.contains("storage san is shared"), "{why}");
    assert!(fake.world().corosync_runs && fake.world().pmxcfs_runs);
    fake.world().naming.insert(ReferenceKind::Storage, None);
    let Err(ActionError::NotStarted(why)) = stop(&fake, &["san"]) else { panic!("it stopped") };
    let why = why.to_string();
    assert!(why.contains("storage.cfg is not readable"), "{why}");
}

#[test]
fn refuses_to_stop_while_a_guest_is_an_ha_resource() {
    let fake = with_guest();
    let resources = "vm: 100\n\tstate started\n".to_owned();
    fake.world().naming.insert(ReferenceKind::HaResource, Some(resources));
    let Err(ActionError::NotStarted(why)) = stop(&fake, &["san"]) else { panic!("it stopped") };
    let why = why.to_string();
    assert!(why.contains("HA resources") && why.contains("vm:100"), "{why}");
    let other = "vm: 200\n\tstate started\n".to_owned();
    fake.world().naming.insert(ReferenceKind::HaResource, Some(other));
    stop(&fake, &["san"]).unwrap();
}

#[test]
fn stops_with_running_guests_only_if_each_runs_on_its_own_side() {
    type Spoil = fn(&mut World);
    let cases: [(&str, Spoil); 4] = [
        ("guest 200 runs on n1 without", |world| _ = world.processes.here.insert(200)),
        ("guest 200 may run on n1", |world| world.inject(Fault::ProcessesUnreadable)),
        ("guest 100 runs on n2 without", |world| {
            world.processes.elsewhere.insert("n2".to_owned(), [100].into());
        }),
        ("guest 100 on n1 has `lock: migrate`", |world| {
            let path = "nodes/n1/qemu-server/100.conf".to_owned();
            world.other_files.insert(path, b"lock: migrate\n".to_vec());
        }),
    ];
    let with_running_guests = || {
        let fake = with_guest();
        fake.world().other_guests.insert(200, "n2".to_owned());
        fake.world().processes.here.insert(100);
        fake.world().processes.elsewhere.insert("n2".to_owned(), [200].into());
        fake
    };
    for (message, spoil) in cases {
        let fake = with_running_guests();
        spoil(&mut fake.world());
        let Err(ActionError::NotStarted(why)) = stop(&fake, &["san"]) else { panic!("{message}") };
        assert!(why.to_string().contains(message), "{why}");
        assert!(fake.world().corosync_runs && fake.world().pmxcfs_runs);
    }
    let fake = with_running_guests();
    stop(&fake, &["san"]).unwrap();
    separate(&fake).unwrap();
}

#[test]
fn the_configuration_of_a_guest_that_runs_here_is_not_archived() {
    let fake = with_guest();
    fake.world().other_guests.insert(200, "n2".to_owned());
    stop(&fake, &["san"]).unwrap();
    fake.world().processes.here.insert(200);
    let Err(ActionError::Failed(why)) = separate(&fake) else { panic!("the host separated") };
    assert!(why.to_string().contains("guest 200 runs on n1"), "{why}");
    assert_eq!(fake.world().archive, None);
}

#[test]
fn a_host_runs_alone_although_a_file_of_another_node_cannot_be_archived() {
    let fake = with_guest();
    fake.world().naming.insert(ReferenceKind::HaResource, Some("vm: 200\n".to_owned()));
    stop(&fake, &["san"]).unwrap();
    fake.world().inject(Fault::ArchiveRefused);
    let Err(ActionError::Unfinished(why)) = separate(&fake) else { panic!("it is stranded") };
    assert!(why.to_string().contains("the other nodes' files"), "{why}");
    let observed = observe(&fake.host());
    assert!(observed.writable && observed.pmxcfs_conf.is_none());
    assert!(!fake.world().naming.contains_key(&ReferenceKind::HaResource));
}

/// The guests need their configurations, so the database is restored even though it is read-only.
#[test]
fn restores_the_database_when_standalone_pmxcfs_fails() {
    type Breaks = fn(&FakeHost);
    let faults: [(Breaks, &str); 4] = [
        (|fake| fake.world().inject(Fault::BackupsFull), "no space left"),
        (|fake| fake.world().inject(Fault::LocalPmxcfsDoesNotStart), "pmxcfs: failed"),
        (|fake| fake.world().inject(Fault::ConfReappears), "reappeared"),
        (
            |fake| _ = fake.world().naming.insert(ReferenceKind::Storage, None),
            "storage.cfg is not readable",
        ),
    ];
    for (fault, expected) in faults {
        let fake = with_guest();
        stop(&fake, &["san"]).unwrap();
        fault(&fake);
        let Err(ActionError::Failed(why)) = separate(&fake) else { panic!("the host separated") };
        let why = why.to_string();
        assert!(why.contains(expected) && why.contains("has left the cluster"), "{why}");
        let world = fake.world();
        assert_eq!(world.pmxcfs_conf, Some(listing(1, &[1, 2]).text.into_bytes()));
        assert!(world.pmxcfs_runs && !world.corosync_runs);
        assert!(
            !world.disk.contains_key(&DiskFile::Authkey),
            "the host must not start as a member"
        );
    }
}

#[test]
fn listed_host_separates_only_if_it_is_the_last_node() {
    let fake = with_guest();
    let separate = |nodes: &[u32]| {
        let action = Action::Separate { shared_storages: may_share(&["san"]) };
        act(&fake, listing(2, nodes), action)
    };
    assert!(matches!(separate(&[1, 2]), Err(ActionError::NotStarted(_))));
    assert!(fake.world().corosync_runs && !fake.world().disk.is_empty());
    separate(&[1]).unwrap();
    assert!(!fake.world().corosync_runs);
}

fn gone() -> Tombstone {
    let name = "n2".parse().unwrap();
    let machine_id = None;
    let keeps_key = None;
    Tombstone { name, node_id: node(2), machine_id, keeps_key, lives_alone: true }
}

fn bury() -> Stage {
    let mut stage = Stage { config: listing(2, &[1]), ..stage(Course::Write) };
    stage.group = [(node(1), "n1".parse().unwrap())].into();
    stage.actions.insert("n1".parse().unwrap(), vec![Action::Bury(gone())]);
    stage
}

/// The remaining members check again before they agree to the removal, because the leaving host's
/// view may be outdated.
#[test]
fn references_block_a_separation_but_guests_do_not() {
    let fake = member();
    fake.world().other_guests.insert(100, "n2".to_owned());
    let needed = || check_removed_nodes_not_needed(&fake.host(), &bury());
    needed().unwrap();
    let resources = "vm: 100\n\tstate started\n".to_owned();
    fake.world().naming.insert(ReferenceKind::HaResource, Some(resources));
    assert!(needed().unwrap_err().to_string().contains("HA resources name n2"));
    fake.world().naming.remove(&ReferenceKind::HaResource);
    let own = "dir: own\n\tpath /a\n\tnodes n2\n".to_owned();
    fake.world().naming.insert(ReferenceKind::Storage, Some(own.clone()));
    needed().unwrap();
    fake.world().naming.insert(ReferenceKind::Storage, Some(own.replace("n2", "n1,n2")));
    assert!(needed().unwrap_err().to_string().contains("storages name n2"));
}

#[test]
fn guests_of_a_separated_node_are_archived_with_its_files() {
    let fake = FakeHost::member(&listing(2, &[1]).text);
    fake.world().other_guests.insert(100, "n2".to_owned());
    let sweep = |gone: Tombstone| {
        let ConfText { version, digest, text: _ } = listing(2, &[1]);
        let stage = Stage { config: listing(2, &[1]), ..stage(Course::Local) };
        with_task(&fake, &pending(&fake, stage, Some(Parent { version, digest })), |task| {
            block_on(run_actions(&fake.host(), task, &[Action::Sweep(gone)])).map(|_| ())
        })
    };
    let stayed = sweep(Tombstone { lives_alone: false, ..gone() });
    assert!(matches!(stayed, Err(ActionError::NotStarted(_))), "{stayed:?}");
    fake.world().processes.here.insert(100);
    assert!(sweep(gone()).unwrap_err().to_string().contains("guest 100 runs on n1"));
    fake.world().processes.here.clear();
    sweep(gone()).unwrap();
    assert_eq!(fake.world().swept, [gone()]);
}
