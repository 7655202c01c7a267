//! Restoring the running configuration, and rejoining the cluster.

use pvecm_core::change::{Probe, RepairAction};
use pvecm_core::ids::Digest;
use pvecm_core::kinds::reunite::host::has_regained_quorum;
use pvecm_core::node::boot_check::Held;
use pvecm_core::node::state::HostState;

use super::*;
use crate::ports::{Host, InterfaceAddress, Rejected};
use crate::testing::Inline;

const BROKEN: &str = "totem {\n  config_version: 2\n";

fn run(fake: &FakeHost, config: ConfText, action: Action) -> Result<(), ActionError> {
    run_with(fake, config, Vec::new(), action)
}

fn run_with(
    fake: &FakeHost,
    config: ConfText,
    probes: Vec<Probe>,
    action: Action,
) -> Result<(), ActionError> {
    let stage = Stage { config, probes, back: None, ..stage(Course::Local) };
    let pending = Pending { parent: Some(text(1)), ..pending(fake, stage, Some(parent())) };
    let host = Host { workers: Arc::new(Inline), ..fake.host() };
    with_task(fake, &pending, |task| block_on(run_actions(&host, task, &[action])).map(drop))
}

/// corosync runs version 1, and both files are broken.
fn broken() -> FakeHost {
    let fake = FakeHost::member(BROKEN);
    fake.world().running = Some(text(1));
    fake
}

fn restores() -> [Action; 2] {
    let rejected = Some(Digest::of(BROKEN.as_bytes()));
    [
        Action::RestoreLocalConfig { rejected, unmanaged: false },
        Action::RestoreClusterConfig { rejected },
    ]
}

#[test]
fn restores_both_files_and_keeps_the_rejected_one() {
    let fake = broken();
    for action in restores() {
        run(&fake, conf(3), action.clone()).unwrap();
        run(&fake, conf(3), action).unwrap();
        assert_eq!(on_disk(&fake), text(3));
    }
    assert_eq!(fake.world().pmxcfs_conf, Some(text(3).into()));
    assert_eq!(fake.world().rejected, [(Rejected::ClusterConf, BROKEN.into())].into());
}

#[test]
fn refuses_other_values_and_does_not_overwrite_a_later_edit() {
    let other = text(3).replace("version: 2\n}", "version: 2\n  token: 9000\n}");
    for action in restores() {
        let corrected = broken();
        corrected.world().pmxcfs_conf = Some(text(2).into());
        let other = ConfText::new(ConfigVersion(3), other.clone());
        for (fake, config) in [(broken(), other), (corrected, conf(3))] {
            let ended = run(&fake, config, action.clone());
            assert!(matches!(ended, Err(ActionError::NotStarted(_))), "{ended:?}");
            assert_eq!(on_disk(&fake), BROKEN);
        }
    }
}

#[test]
fn replaces_nothing_without_a_backup() {
    let [local, _] = restores();
    let fake = broken();
    fake.world().inject(Fault::BackupsFull);
    assert!(matches!(run(&fake, conf(3), local), Err(ActionError::NotStarted(_))));
    assert_eq!(on_disk(&fake), BROKEN);
}

#[test]
fn a_refresh_keeps_the_edited_local_file() {
    let fake = drifted(&text(900), &text(2));
    repair(&fake, Action::RefreshStaleConfig {}).unwrap();
    assert_eq!(fake.world().rejected[&Rejected::LocalConf], text(900).as_bytes());
}

const CLUSTER: &str = "nodelist {\n node {\n name: n1\n nodeid: 1\n ring0_addr: 10.0.0.1\n }\n}\n\
    quorum {\n provider: corosync_votequorum\n}\n\
    totem {\n cluster_name: prod\n config_version: 1\n version: 2\n}\n";

/// corosync did not start with the broken file on the disk.
fn locked_out() -> FakeHost {
    let fake = FakeHost::member(CLUSTER);
    let interface = "net0".to_owned();
    let cidr = "10.0.0.1/24".to_owned();
    fake.world().nics = vec![InterfaceAddress { interface, cidr }];
    fake.world().disk.insert(DiskFile::Conf, BROKEN.into());
    fake.world().disk.insert(DiskFile::Authkey, b"wrong".to_vec());
    fake.world().corosync_runs = false;
    fake
}

fn rejoin(fake: &FakeHost) -> Result<(), ActionError> {
    let config = ConfText::new(ConfigVersion(1), CLUSTER.to_owned());
    run(fake, config, Action::RejoinCluster { generation: Some(0) })
}

#[test]
fn rejoins_with_the_clusters_file_and_key() {
    let fake = locked_out();
    rejoin(&fake).unwrap();
    let world = fake.world();
    assert!(world.corosync_runs && world.running.as_deref() == Some(CLUSTER));
    assert_eq!(world.disk[&DiskFile::Authkey], b"secret");
    let kept = [(Rejected::LocalConf, BROKEN.into()), (Rejected::Authkey, b"wrong".to_vec())];
    assert_eq!(world.rejected, kept.into());
}

#[test]
fn a_host_that_gets_no_quorum_does_not_keep_the_clusters_key() {
    let fake = locked_out();
    fake.world().votes = Some(Votes { expected: 3, total: 1, needed: 2 });
    assert!(matches!(rejoin(&fake), Err(ActionError::RolledBack(_))));
    assert_eq!(on_disk(&fake), CLUSTER);
    assert_eq!(fake.world().disk[&DiskFile::Authkey], b"wrong");
}

#[test]
fn a_blocked_separating_or_renumbered_host_does_not_rejoin() {
    let cases: [fn(&mut World); 3] = [
        |world| {
            world.idle =
                Some(Idle::Held(Held { version: ConfigVersion(2), because: String::new() }));
        },
        |world| world.local_runs = true,
        |world| world.nics.clear(),
    ];
    for alter in cases {
        let fake = locked_out();
        alter(&mut fake.world());
        assert!(matches!(rejoin(&fake), Err(ActionError::NotStarted(_))));
        assert_eq!(on_disk(&fake), BROKEN);
    }
}

#[test]
fn a_host_without_its_address_takes_the_file_only_if_the_stage_leaves_it_alone() {
    let fake = locked_out();
    fake.world().nics.clear();
    fake.world().votes = Some(Votes { expected: 3, total: 1, needed: 2 });
    let rejoin_with = |probes| {
        let config = ConfText::new(ConfigVersion(1), CLUSTER.to_owned());
        run_with(&fake, config, probes, Action::RejoinCluster { generation: None })
    };
    assert!(matches!(rejoin_with(Vec::new()), Err(ActionError::NotStarted(_))));
    assert_eq!(on_disk(&fake), BROKEN);

    rejoin_with(vec![Probe::Membership { nodes: vec![NodeId::try_from(1).unwrap()] }]).unwrap();
    assert_eq!(on_disk(&fake), CLUSTER);
}

#[test]
fn a_host_that_has_quorum_again_restarts_only_to_follow_another_member() {
    let fake = FakeHost::member(&text(1));
    fake.world().others.insert(NodeId::try_from(2).unwrap());
    let reunite_beside = |version: &str| {
        fake.world().cmap.insert("runtime.members.2.config_version".to_owned(), version.to_owned());
        run(&fake, conf(3), Action::Repair(RepairAction::Reunite {}))
    };
    let ended = reunite_beside("1");
    assert!(
        matches!(ended, Err(ActionError::NotStarted(StageError::QuorumHasReturned))),
        "{ended:?}"
    );
    assert_eq!(on_disk(&fake), text(1));

    reunite_beside("3").unwrap();
    assert_eq!(on_disk(&fake), text(3));
}

#[test]
fn a_host_that_gets_quorum_during_the_backup_of_its_database_does_not_restart() {
    let fake = FakeHost::member(&text(1));
    fake.world().votes = Some(Votes { expected: 3, total: 1, needed: 2 });
    fake.world().inject(Fault::MembersReturnWithPmxcfs);
    let ended = run(&fake, conf(3), Action::Repair(RepairAction::Reunite {}));
    assert!(
        matches!(ended, Err(ActionError::NotStarted(StageError::QuorumHasReturned))),
        "{ended:?}"
    );
    assert_eq!(on_disk(&fake), text(1));
}

#[test]
fn a_writable_etc_pve_stands_for_quorum_only_while_corosync_is_silent() {
    let has_quorum = |writable, is_silent| {
        let state = HostState { writable, ..HostState::default() };
        has_regained_quorum(&stage(Course::Local), &state, is_silent)
    };
    assert!(has_quorum(true, true));
    assert!(!has_quorum(false, true) && !has_quorum(true, false));
}

#[test]
fn an_update_of_the_keys_reloads_only_a_pveproxy_with_another_certificate() {
    for is_outdated in [false, true] {
        let fake = FakeHost::member(&text(1));
        fake.world().node_addresses = [("n1".to_owned(), [10, 0, 0, 1].into())].into();
        fake.world().health.has_outdated_certificate = is_outdated;
        let update = RepairAction::UpdateTrust { renews_certificate: false };
        run(&fake, conf(1), Action::Repair(update)).unwrap();
        assert_eq!(fake.world().daemon_reloads, u32::from(is_outdated));
    }
}
