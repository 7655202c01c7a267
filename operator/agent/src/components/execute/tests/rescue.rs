//! Adding a link while the ring fails.

use pvecm_core::change::Probe;
use pvecm_core::ids::LinkNumber;
use pvecm_core::node::boot_check::Idle;

use super::*;
use crate::ports::{Host, InterfaceAddress, Source, Unit};
use crate::testing::Inline;

fn file(version: u64, links: u8) -> ConfText {
    let node = |id| {
        let addresses = (0..links).map(|link| format!(" ring{link}_addr: 10.{link}.0.{id}\n"));
        format!(" node {{\n name: n{id}\n nodeid: {id}\n{} }}\n", addresses.collect::<String>())
    };
    let text = format!(
        "nodelist {{\n{}}}\nquorum {{\n provider: corosync_votequorum\n}}\n\
         totem {{\n cluster_name: prod\n config_version: {version}\n version: 2\n}}\n",
        [1, 2, 3].map(node).concat()
    );
    ConfText::new(ConfigVersion(version), text)
}

fn id(id: u32) -> NodeId {
    NodeId::try_from(id).unwrap()
}

fn link(number: u32) -> LinkNumber {
    LinkNumber::try_from(number).unwrap()
}

/// n1 after the reload: it reaches these peers over link 0 and over link 1.
fn reaching(old: &[u32], new: &[u32]) -> FakeHost {
    let fake = FakeHost::member(&file(1, 1).text);
    let mut world = fake.world();
    let interface = "net1".to_owned();
    let cidr = "10.1.0.1/24".to_owned();
    world.nics = vec![InterfaceAddress { interface, cidr }];
    for peer in [2, 3] {
        world.links.insert((id(peer), link(0)), old.contains(&peer));
        world.links.insert((id(peer), link(1)), new.contains(&peer));
        for (key, value) in [("status", "joined"), ("config_version", "2")] {
            world.cmap.insert(format!("runtime.members.{peer}.{key}"), value.to_owned());
        }
    }
    world.others = old.iter().chain(new).copied().map(id).collect();
    let total = 1 + u32::try_from(world.others.len()).unwrap();
    (world.votes, world.listed_votes) = (Some(Votes { expected: 3, total, needed: 2 }), 3);
    drop(world);
    fake
}

fn run(fake: &FakeHost, action: Action) -> Result<(), ActionError> {
    let nodes = [1, 2, 3].map(id).to_vec();
    let probes = vec![Probe::LinkConnected { link: link(1) }, Probe::Membership { nodes }];
    let stage = Stage {
        config: file(2, 2),
        back: Some(file(3, 1)),
        probes,
        confirm_timeout_secs: 30,
        ..stage(Course::Local)
    };
    let pending = pending(fake, stage, None);
    let host = Host { workers: Arc::new(Inline), ..fake.host() };
    with_task(fake, &pending, |task| block_on(run_actions(&host, task, &[action])).map(drop))
}

/// The versions in /etc/pve, on the disk and in the daemon.
fn versions(fake: &FakeHost) -> [u64; 3] {
    let state = observe(&fake.host());
    let of = |file: &Option<pvecm_core::node::conf_file::ConfFile>| file.as_ref()?.version();
    [of(&state.pmxcfs_conf), of(&state.disk_conf), state.running_version()].map(|it| it.unwrap().0)
}

#[test]
fn the_check_measures_the_new_paths_and_writes_nothing() {
    let fake = reaching(&[], &[]);
    run(&fake, Action::CheckRescueLink {}).unwrap();
    fake.world().silent.insert("10.1.0.3".parse().unwrap());
    let refused = run(&fake, Action::CheckRescueLink {}).unwrap_err().to_string();
    assert!(refused.starts_with("link 1: n3 (10.1.0.3 via net1) is unreachable"), "{refused}");
    assert_eq!(versions(&fake), [1, 1, 1]);
}

#[test]
fn etc_pve_follows_once_the_link_connects_all_hosts() {
    let fake = reaching(&[], &[2, 3]);
    for _repeated_after_a_crash in 0..2 {
        run(&fake, Action::AddRescueLink {}).unwrap();
        assert_eq!(versions(&fake), [2, 2, 2]);
    }
}

#[test]
fn only_a_daemon_that_stays_stuck_for_ten_seconds_is_restarted() {
    let cases = [
        (Fault::RingStalled, Unit::Corosync),
        (Fault::Hangs(Source::Corosync), Unit::Corosync),
        (Fault::Hangs(Source::Pmxcfs), Unit::PveCluster),
    ];
    for (fault, unit) in cases {
        let fake = reaching(&[2, 3], &[2, 3]);
        fake.world().inject(fault);
        run(&fake, Action::CheckRescueLink {}).unwrap();
        assert_eq!(fake.world().restarts, [], "the check changes nothing");
        run(&fake, Action::AddRescueLink {}).unwrap();
        assert_eq!(fake.world().restarts, [(unit, 10_000)], "{fault:?}");
        assert_eq!(versions(&fake), [2, 2, 2]);
    }
}

#[test]
fn nothing_is_restarted_for_a_link_that_does_not_connect_or_a_lock_that_is_held() {
    let unconnected = reaching(&[2, 3], &[]);
    let locked = reaching(&[2, 3], &[2, 3]);
    locked.world().inject(Fault::LockHeld);
    for fake in [unconnected, locked] {
        run(&fake, Action::AddRescueLink {}).unwrap_err();
        assert_eq!(fake.world().restarts, []);
    }
}

#[test]
fn a_link_that_does_not_connect_is_rolled_back() {
    for (old, new, expected) in [(&[][..], &[][..], [1, 3, 3]), (&[2, 3], &[2], [3, 3, 3])] {
        let fake = reaching(old, new);
        for cause in ["UDP port 5406 is blocked", "was rolled back"] {
            let ended = run(&fake, Action::AddRescueLink {}).unwrap_err();
            assert!(matches!(ended, ActionError::RolledBack(_)), "{ended:?}");
            assert!(ended.to_string().contains(cause), "{ended}");
            assert_eq!(versions(&fake), expected);
        }
    }
}

#[test]
fn a_host_follows_a_rollback_that_made_its_corosync_exit() {
    let fake = reaching(&[], &[2, 3]);
    let mut world = fake.world();
    world.disk.insert(DiskFile::Conf, file(2, 2).text.into());
    (world.corosync_runs, world.idle) = (false, Some(Idle::Outrun { theirs: 3, mine: 2 }));
    drop(world);
    let ended = run(&fake, Action::AddRescueLink {});
    assert!(matches!(ended, Err(ActionError::RolledBack(_))), "{ended:?}");
    assert_eq!(versions(&fake), [1, 3, 3]);
}

#[test]
fn a_link_that_gives_quorum_stays_although_a_host_is_missing() {
    let fake = reaching(&[], &[2]);
    let ended = run(&fake, Action::AddRescueLink {});
    assert!(matches!(ended, Err(ActionError::Failed(StageError::RescueLinkStays(_)))), "{ended:?}");
    assert_eq!(versions(&fake), [2, 2, 2]);
}

#[test]
fn an_edited_or_newer_file_is_not_replaced() {
    for edited in [file(1, 1).text.replace("10.0.0.3", "10.0.0.9"), file(4, 1).text] {
        let local = reaching(&[], &[2, 3]);
        let cluster = reaching(&[], &[2, 3]);
        local.world().disk.insert(DiskFile::Conf, edited.clone().into());
        cluster.world().pmxcfs_conf = Some(edited.into());
        for fake in [local, cluster] {
            let before = on_disk(&fake);
            assert!(matches!(
                run(&fake, Action::AddRescueLink {}),
                Err(ActionError::NotStarted(_))
            ));
            assert_eq!(on_disk(&fake), before);
        }
    }
}
