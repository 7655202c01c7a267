//! Removing a node, on the host that leaves and on the hosts that stay.

use std::collections::BTreeSet;

use pvecm_core::kinds::remove::host::check_removed_nodes_stopped;
use pvecm_core::pve::references::ReferenceKind;

use super::*;
use crate::history::recorder::Recorder;
use crate::history::store::{Cause, Store};
use crate::kinds::remove::check_removed_nodes_not_needed;
use crate::ports::{Arrival, Content, FileHistory as _};
use crate::stage::conf_file::{write, write_back};

pub(super) fn listing(version: u64, nodes: &[u32]) -> ConfText {
    let node = |id: &u32| {
        format!("  node {{\n    name: n{id}\n    nodeid: {id}\n    ring0_addr: 10.0.0.{id}\n  }}\n")
    };
    let text = format!(
        "totem {{\n  version: 2\n  cluster_name: prod\n  config_version: {version}\n}}\nquorum \
         {{\n  provider: corosync_votequorum\n}}\nnodelist {{\n{}}}\n",
        nodes.iter().map(node).collect::<String>()
    );
    ConfText::new(ConfigVersion(version), text)
}

pub(super) fn node(id: u32) -> NodeId {
    NodeId::try_from(id).unwrap()
}

/// n1 in a cluster with n2, at version 1 and with an authkey.
pub(super) fn member() -> FakeHost {
    let fake = FakeHost::member(&listing(1, &[1, 2]).text);
    fake.world().others = BTreeSet::from([node(2)]);
    fake.world().disk.insert(DiskFile::Authkey, b"key".to_vec());
    fake
}

fn act(fake: &FakeHost, config: ConfText, action: Action) -> Result<(), ActionError> {
    let ConfText { version, digest, text: _ } = listing(1, &[1, 2]);
    let stage = Stage { config, ..stage(Course::Local) };
    with_task(fake, &pending(fake, stage, Some(Parent { version, digest })), |task| {
        block_on(run_actions(&fake.host(), task, &[action])).map(|_| ())
    })
}

pub(super) fn stop(fake: &FakeHost) -> Result<(), ActionError> {
    act(fake, listing(1, &[1, 2]), Action::StopCorosync {})
}

pub(super) fn archive(fake: &FakeHost) -> Result<(), ActionError> {
    act(fake, listing(2, &[2]), Action::LeaveCluster {})
}

/// Root's authorized keys and the web certificate are in /etc/pve, which the host loses.
#[test]
fn leaving_host_keeps_roots_keys_and_creates_certificates() {
    let fake = member();
    stop(&fake).unwrap();
    archive(&fake).unwrap();
    assert_eq!(fake.world().root_keys, ["kept", "taken"]);
    assert_eq!(fake.world().shared, [Arrival::Formed], "a join may follow at once");
    let fake = member();
    let alone = Action::StopToSeparate { shared_storages: BTreeSet::new() };
    act(&fake, listing(1, &[1, 2]), alone).unwrap();
    assert!(fake.world().root_keys.is_empty(), "a separating host keeps its database");
}

#[test]
fn stop_is_idempotent() {
    let fake = member();
    stop(&fake).unwrap();
    assert!(!fake.world().corosync_runs && !fake.world().pmxcfs_runs);
    stop(&fake).unwrap();
}

#[test]
fn refuses_to_stop_when_a_member_is_missing_or_the_file_changed() {
    let fake = member();
    fake.world().others.clear();
    let Err(ActionError::NotStarted(why)) = stop(&fake) else { panic!("it stopped") };
    let why = why.to_string();
    assert!(why.starts_with("node 2 is not in the membership"), "{why}");
    assert!(fake.world().corosync_runs && fake.world().pmxcfs_runs);
    let fake = member();
    fake.world().pmxcfs_conf = Some(listing(5, &[1, 2]).text.into());
    assert!(matches!(stop(&fake), Err(ActionError::NotStarted(_))));
    assert!(fake.world().corosync_runs);
}

#[test]
fn refuses_to_stop_with_a_guest() {
    let fake = member();
    fake.world().guests.insert(100);
    assert!(matches!(stop(&fake), Err(ActionError::NotStarted(_))));
    assert!(fake.world().corosync_runs && fake.world().pmxcfs_runs);
}

#[test]
fn refuses_to_stop_while_a_guest_runs_without_a_configuration() {
    let fake = member();
    fake.world().processes.here.insert(301);
    let Err(ActionError::NotStarted(why)) = stop(&fake) else { panic!("it stopped") };
    assert!(why.to_string().contains("`pvecmctl files restore 301`"), "{why}");
    assert!(fake.world().corosync_runs);
}

#[test]
fn refuses_to_stop_while_a_job_refers_to_the_host() {
    let job = "local: 100-0\n\ttarget n1\n".to_owned();
    for (text, expected) in [(Some(job), "100-0"), (None, "replication.cfg is not readable")] {
        let fake = member();
        fake.world().naming.insert(ReferenceKind::ReplicationJob, text);
        let Err(ActionError::NotStarted(why)) = stop(&fake) else { panic!("it stopped") };
        let why = why.to_string();
        assert!(why.contains("replication jobs") && why.contains(expected), "{why}");
        assert!(fake.world().corosync_runs && fake.world().pmxcfs_runs);
    }
    let fake = member();
    let other = "local: 100-0\n\ttarget n2\n".to_owned();
    fake.world().naming.insert(ReferenceKind::ReplicationJob, Some(other));
    stop(&fake).unwrap();
}

#[test]
fn refuses_to_stop_with_ceph_data() {
    let fake = member();
    fake.world().ceph_services.insert("osd.3".to_owned());
    fake.world().naming.insert(ReferenceKind::CephService, Some("[global]\n".to_owned()));
    let Err(ActionError::NotStarted(why)) = stop(&fake) else { panic!("it stopped") };
    let why = why.to_string();
    assert!(why.contains("Ceph services") && why.contains("osd.3"), "{why}");
    fake.world().naming.clear();
    stop(&fake).expect("leftovers of a removed Ceph cluster do not count");
}

#[test]
fn host_that_cannot_stop_stays_a_member() {
    let fake = member();
    fake.world().inject(Fault::CorosyncDoesNotStop);
    let Err(ActionError::RolledBack(why)) = stop(&fake) else { panic!("it was not rolled back") };
    assert_eq!(why.to_string(), "corosync does not end");
    assert!(fake.world().corosync_runs && fake.world().pmxcfs_runs);
}

#[test]
fn leaving_erases_the_clusters_secrets_and_starts_standalone() {
    let fake = member();
    stop(&fake).unwrap();
    archive(&fake).unwrap();
    let world = fake.world();
    assert!(world.disk.is_empty(), "corosync's files must be gone");
    assert!(!world.set_aside.contains_key(&DiskFile::Authkey) && world.are_backups_erased);
    assert_eq!(world.set_aside[&DiskFile::Conf], listing(1, &[1, 2]).text.as_bytes());
    assert!(world.database_aside.is_some() && world.pmxcfs_runs && !world.corosync_runs);
}

const CLUSTER_FIREWALL: (&str, &[u8]) = ("firewall/cluster.fw", b"[OPTIONS]\nenable: 1\n# \xfc\n");
const HOST_FIREWALL: (&str, &[u8]) = ("nodes/n1/host.fw", b"[RULES]\nIN SSH(DROP)\n");

/// A member with a firewall and a second factor, whose history has all its files.
fn protected_member() -> FakeHost {
    let fake = member();
    let conf = listing(1, &[1, 2]).text;
    for (path, bytes) in [
        ("corosync.conf", conf.as_bytes()),
        CLUSTER_FIREWALL,
        HOST_FIREWALL,
        ("priv/tfa.cfg", br#"{"users": {"root@pam": {"totp": [{"entry": "hunter2"}]}}}"#),
        ("nodes/n2/qemu-server/200.conf", b"cipassword: hunter2\n"),
    ] {
        fake.write_path(path, &Content::File(bytes.to_vec())).unwrap();
    }
    Recorder::record_now(&fake.host(), Cause::First).unwrap();
    fake
}

fn history_has_secret(fake: &FakeHost) -> bool {
    let path = fake.world().history.directory.as_ref().unwrap().path().join("history.db");
    std::fs::read(path).unwrap().windows(7).any(|bytes| bytes == b"hunter2")
}

#[test]
fn a_removed_host_keeps_its_firewall_and_disables_a_login_that_had_a_second_factor() {
    let fake = protected_member();
    stop(&fake).unwrap();
    let root = ("user.cfg", &b"user:root@pam:0:0::::::\n"[..]);
    let expected = [CLUSTER_FIREWALL, HOST_FIREWALL, root];
    let expected = BTreeMap::from(expected.map(|(path, bytes)| (path.to_owned(), bytes.to_vec())));
    for _attempt in 0..2 {
        archive(&fake).unwrap();
        assert_eq!(fake.world().history.database.as_ref().unwrap().files(), expected);
    }
}

#[test]
fn the_secrets_stay_until_the_removal_is_confirmed_and_then_leave_the_history() {
    let fake = protected_member();
    stop(&fake).unwrap();
    act(&fake, listing(2, &[1, 2]), Action::LeaveCluster {}).unwrap_err();
    assert!(history_has_secret(&fake) && !fake.world().are_backups_erased);
    assert_eq!(fake.world().disk[&DiskFile::Authkey], b"key");
    fake.world().inject(Fault::BackupsUnreadable);
    assert!(matches!(archive(&fake), Err(ActionError::Unfinished(_))));
    assert!(!history_has_secret(&fake));
    let paths = Store::open(&fake.host()).unwrap().paths().unwrap();
    assert_eq!(paths, [CLUSTER_FIREWALL.0, HOST_FIREWALL.0, "user.cfg"], "a new history begins");
}

#[test]
fn restarted_host_is_stopped_before_its_files_are_archived() {
    let fake = member();
    archive(&fake).unwrap();
    assert!(!fake.world().corosync_runs && fake.world().disk.is_empty());
}

#[test]
fn listed_host_keeps_its_files() {
    let fake = member();
    let kept = act(&fake, listing(2, &[1, 2]), Action::LeaveCluster {});
    assert!(matches!(kept, Err(ActionError::NotStarted(_))), "{kept:?}");
    assert!(fake.world().corosync_runs && !fake.world().disk.is_empty());
}

fn bury() -> Stage {
    let tombstone = Tombstone {
        name: "n2".parse().unwrap(),
        node_id: node(2),
        machine_id: None,
        keeps_key: None,
        lives_alone: false,
    };
    let mut stage = Stage { config: listing(2, &[1]), ..stage(Course::Write) };
    stage.actions.insert("n1".parse().unwrap(), vec![Action::Bury(tombstone)]);
    stage
}

#[test]
fn running_node_is_not_removed() {
    let fake = member();
    let refused = check_removed_nodes_stopped(&bury(), fake.host().corosync.view().as_ref());
    assert_eq!(
        refused.unwrap_err().to_string(),
        "cannot remove n2 from the nodelist because it is still running"
    );
    fake.world().others.clear();
    check_removed_nodes_stopped(&bury(), fake.host().corosync.view().as_ref()).unwrap();
}

/// The node was powered on after the agents agreed to remove it, while the writing agent waited for
/// the lock.
#[test]
fn writer_checks_again_that_the_node_has_stopped() {
    let fake = member();
    let parent = listing(1, &[1, 2]).text;
    let written = || block_on(write(&fake.host(), &bury(), Some(&parent), None));
    assert_eq!(
        written().unwrap_err().to_string(),
        "cannot remove n2 from the nodelist because it is still running"
    );
    assert_eq!(fake.world().pmxcfs_conf, Some(parent.clone().into()));
    fake.world().others.clear();
    written().unwrap();
}

/// A connected link is the first sign of a booting host. It is harmless for a node that left in an
/// orderly way.
#[test]
fn dead_node_with_a_connected_link_is_not_removed() {
    let fake = member();
    fake.world().others.clear();
    fake.world().links = [((node(2), 0.try_into().unwrap()), true)].into();
    check_removed_nodes_stopped(&bury(), fake.host().corosync.view().as_ref()).unwrap();
    let mut dead = bury();
    for action in dead.actions.values_mut().flatten() {
        if let Action::Bury(gone) = action {
            gone.keeps_key = Some(0);
        }
    }
    let refused = check_removed_nodes_stopped(&dead, fake.host().corosync.view().as_ref());
    assert_eq!(
        refused.unwrap_err().to_string(),
        "cannot remove n2 from the nodelist because it is still running"
    );
}

/// Without quorum, the administrator could not have moved anything off these nodes.
#[test]
fn only_a_recovery_removes_referenced_nodes() {
    let fake = member();
    fake.world().other_guests.insert(100, "n2".to_owned());
    let needed = |risk| check_removed_nodes_not_needed(&fake.host(), &Stage { risk, ..bury() });
    needed(Risk::Recovery).unwrap();
    assert!(needed(Risk::NodeRestart).is_err());
}

/// A dead node cannot report its own references.
#[test]
fn members_refuse_to_remove_a_referenced_node() {
    let fake = member();
    let needed = || check_removed_nodes_not_needed(&fake.host(), &bury());
    needed().unwrap();
    fake.world().other_guests.insert(100, "n2".to_owned());
    let refused = needed().unwrap_err().to_string();
    assert!(refused.contains("guest 100 is configured on n2"), "{refused}");
    fake.world().other_guests.clear();
    let storages = "dir: local\n\tpath /a\n\nnfs: shared\n\tnodes n1,n2\n";
    fake.world().naming.insert(ReferenceKind::Storage, Some(storages.to_owned()));
    let refused = needed().unwrap_err().to_string();
    assert_eq!(refused, "storages name n2, among them shared; remove n2 from them");
    fake.world().naming.insert(ReferenceKind::Storage, Some(storages.replace(",n2", "")));
    needed().unwrap();
    fake.world().naming.insert(ReferenceKind::BackupJob, None);
    assert!(needed().unwrap_err().to_string().contains("jobs.cfg is not readable"));
}

/// `pvecm delnode` has removed the node already. Only HA would still act on its guests.
#[test]
fn only_guests_and_ha_resources_keep_members_from_recording_a_manual_removal() {
    let fake = member();
    let mut stage = Stage { back: Some(listing(3, &[1])), ..bury() };
    let storages = "nfs: shared\n\tnodes n1,n2\n".to_owned();
    fake.world().naming.insert(ReferenceKind::Storage, Some(storages));
    check_removed_nodes_not_needed(&fake.host(), &stage).unwrap();
    fake.world().other_guests.insert(100, "n2".to_owned());
    check_removed_nodes_not_needed(&fake.host(), &stage).unwrap_err();
    for action in stage.actions.values_mut().flatten() {
        if let Action::Bury(gone) = action {
            gone.lives_alone = true;
        }
    }
    check_removed_nodes_not_needed(&fake.host(), &stage).unwrap();
    fake.world().naming.insert(ReferenceKind::HaResource, Some("vm: 100\n".to_owned()));
    check_removed_nodes_not_needed(&fake.host(), &stage).unwrap_err();
}

/// n4 has stopped in order to leave, and then n3 fails. Two of three votes are quorate, but after a
/// rollback they would be two of four.
#[test]
fn removal_is_not_rolled_back_at_the_cost_of_quorum() {
    let roll_back = |others: &[u32], risk: Risk| {
        let config = listing(2, &[1, 2, 3]);
        let back = Some(listing(3, &[1, 2, 3, 4]));
        let fake = FakeHost::member(&config.text);
        fake.world().others = others.iter().copied().map(node).collect();
        let stage = Stage { config, back, risk, ..stage(Course::Write) };
        block_on(write_back(&fake.host(), &stage, None, true, None))
    };
    assert_eq!(roll_back(&[2], Risk::Live).unwrap(), WhichConfig::New);
    assert_eq!(roll_back(&[2, 3], Risk::Live).unwrap(), WhichConfig::Back);
    assert_eq!(roll_back(&[2], Risk::Recovery).unwrap(), WhichConfig::Back);
}

/// n2 gets three votes, and n3 fails. If n2 reloaded the old file first, n1 would count two of five.
#[test]
fn votes_are_not_rolled_back_if_the_order_of_the_reloads_could_cost_quorum() {
    for (others, left) in [(&[2][..], WhichConfig::New), (&[2, 3], WhichConfig::Back)] {
        let text =
            listing(2, &[1, 2, 3]).text.replace("nodeid: 2", "nodeid: 2\n    quorum_votes: 3");
        let config = ConfText::new(ConfigVersion(2), text);
        let back = Some(listing(3, &[1, 2, 3]));
        let fake = FakeHost::member(&config.text);
        fake.world().others = others.iter().copied().map(node).collect();
        let stage = Stage { config, back, ..stage(Course::Write) };
        assert_eq!(block_on(write_back(&fake.host(), &stage, None, true, None)).unwrap(), left);
    }
}

/// The old network fails while a link is added. A rollback would remove the only working link.
#[test]
fn new_link_is_kept_when_it_is_the_last_one_to_a_member() {
    for (old_is_up, left) in [(true, WhichConfig::Back), (false, WhichConfig::New)] {
        let config = listing(2, &[1, 2]);
        let back = Some(listing(3, &[1, 2]));
        let fake = FakeHost::member(&config.text);
        fake.world().others = [node(2)].into();
        let links = [(0, old_is_up), (1, true)];
        fake.world().links =
            links.map(|(link, up)| ((node(2), link.try_into().unwrap()), up)).into();
        let stage = Stage { config, back, ..stage(Course::Write) };
        assert_eq!(block_on(write_back(&fake.host(), &stage, None, true, None)).unwrap(), left);
    }
}

/// n3 has stopped in order to leave, and then n2 fails. With the QDevice, n1 has two of three
/// votes, but after a rollback two of four.
#[test]
fn qdevice_votes_count_in_the_rollback_decision() {
    for (casts, left) in [(true, WhichConfig::New), (false, WhichConfig::Back)] {
        let config = listing(2, &[1, 2]);
        let back = Some(listing(3, &[1, 2, 3]));
        let fake = FakeHost::member(&config.text);
        fake.world().others.clear();
        (fake.world().device.registered, fake.world().device.runs) = (true, casts);
        let stage = Stage { config, back, ..stage(Course::Write) };
        assert_eq!(block_on(write_back(&fake.host(), &stage, None, true, None)).unwrap(), left);
    }
}

/// A member that is the CRM master of a disarmed cluster, and whose LRM is in this mode.
fn disarmed_master(lrm_mode: &str) -> FakeHost {
    let fake = member();
    fake.world().ha = pvecm_core::pve::ha::HaFiles {
        node: "n1".to_owned(),
        manager_status: Some(r#"{"master_node":"n1","disarm":{"state":"disarmed"}}"#.to_owned()),
        lrm_status: Some(format!(r#"{{"state":"wait_for_agent_lock","mode":"{lrm_mode}"}}"#)),
        manager_lock: true,
        ..Default::default()
    };
    fake
}

#[test]
fn a_leaving_crm_master_releases_its_lock_before_corosync_stops() {
    let fake = disarmed_master("disarm");
    stop(&fake).unwrap();
    assert!(!fake.world().ha.manager_lock, "the other nodes have to wait for the lock to expire");
    assert!(!fake.world().ha.lrm_runs());
    archive(&fake).unwrap();
    assert!(
        fake.world().ha.lrm_runs(),
        "the host could not take part in disarming after a new join"
    );
}

#[test]
fn a_host_that_cannot_stop_stays_a_member_with_its_ha_daemons_as_they_were() {
    for (lrm_mode, runs) in [("disarm", true), ("restart", false)] {
        let fake = disarmed_master(lrm_mode);
        fake.world().inject(Fault::CorosyncDoesNotStop);
        assert!(matches!(stop(&fake), Err(ActionError::RolledBack(_))));
        assert_eq!(fake.world().ha.lrm_runs(), runs);
    }
    let fake = disarmed_master("disarm");
    fake.world().inject(Fault::HaDaemonsDoNotStop);
    assert!(matches!(stop(&fake), Err(ActionError::RolledBack(_))));
    assert!(fake.world().corosync_runs);
}
