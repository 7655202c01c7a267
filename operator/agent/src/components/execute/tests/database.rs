//! A database that contains guests is never replaced.

use pvecm_core::pve::node_settings::SettingKind;
use pvecm_crds::PveHost;
use serde_json::json;

use super::leaving::{archive, listing, member};
use super::*;
use crate::components::status::build::status;
use crate::host::identity::Identity;

fn joiner() -> FakeHost {
    let fake = FakeHost::fresh();
    fake.world().disk.insert(DiskFile::Authkey, b"secret".to_vec());
    fake
}

fn run_join(fake: &FakeHost) -> Result<(), StageError> {
    let pending = pending(fake, stage(Course::Start), None);
    with_task(fake, &pending, |task| block_on(join(&fake.host(), task)))
}

fn assert_database_kept(fake: &FakeHost) {
    let world = fake.world();
    assert_eq!(world.database_aside, None);
    assert!(world.set_aside.is_empty() && !world.local_runs);
}

#[test]
fn a_removed_node_keeps_a_database_with_guests_whether_or_not_pmxcfs_runs() {
    for runs in [true, false] {
        let fake = member();
        fake.world().guests.insert(100);
        fake.world().pmxcfs_runs = runs;
        let Err(ActionError::NotStarted(why)) = archive(&fake) else { panic!("it was replaced") };
        let why = why.to_string();
        assert!(why.contains("guest 100"), "{why}");
        assert_database_kept(&fake);
        assert!(fake.world().pmxcfs_runs, "the guest needs /etc/pve");
    }
}

#[test]
fn the_check_during_the_stop_holds_only_while_the_database_is_unchanged() {
    let unchanged = member();
    let changed = member();
    for fake in [&unchanged, &changed] {
        let now = fake.world().millis;
        fake.world().looks_writable_until_ms = now + 1_000;
        leaving::stop(fake).unwrap();
    }
    unchanged.world().inject(Fault::LocalPmxcfsDoesNotStart);
    archive(&unchanged).unwrap();
    changed.world().guests.insert(100);
    let Err(ActionError::NotStarted(why)) = archive(&changed) else { panic!("it was replaced") };
    assert!(why.to_string().contains("guest 100"), "{why}");
}

#[test]
fn a_database_that_cannot_be_checked_is_kept() {
    let faults: [fn(&mut World); 2] = [
        |world| {
            world.pmxcfs_runs = false;
            world.inject(Fault::LocalPmxcfsDoesNotStart);
        },
        |world| world.inject(Fault::GuestsUnreadable),
    ];
    for fault in faults {
        let leaver = member();
        let joiner = joiner();
        for fake in [&leaver, &joiner] {
            fault(&mut fake.world());
        }
        assert!(matches!(archive(&leaver), Err(ActionError::NotStarted(_))));
        assert!(run_join(&joiner).is_err());
        assert_database_kept(&leaver);
        assert_database_kept(&joiner);
    }
}

#[test]
fn the_guests_of_other_members_do_not_keep_a_node_from_leaving() {
    let fake = member();
    fake.world().other_guests.insert(200, "n2".to_owned());
    archive(&fake).unwrap();
}

#[test]
fn leaving_resumes_after_the_agent_was_killed_during_the_check() {
    let fake = member();
    fake.world().pmxcfs_runs = false;
    fake.world().local_runs = true;
    archive(&fake).unwrap();
    assert!(fake.world().pmxcfs_runs && !fake.world().local_runs);
}

#[test]
fn only_a_node_that_was_removed_as_dead_discards_outdated_guests() {
    let absent = |kind| json!({"absence": {"kind": kind, "because": "off"}});
    for (spec, removed_as_dead, is_replaced) in [
        (json!({}), true, true),
        (absent("Dead"), false, false),
        (absent("Away"), false, false),
        (json!({}), false, false),
    ] {
        let claim = json!({"name": "prod", "uid": "u", "removedAsDead": removed_as_dead});
        let object = json!({"apiVersion": "pvecm.io/v1alpha1", "kind": "PveHost",
            "metadata": {"name": "n1"}, "spec": spec, "status": {"cluster": claim}});
        let claim =
            crate::api::claim::facts_of(&serde_json::from_value::<PveHost>(object).unwrap());
        let fake = member();
        fake.world().guests.insert(100);
        let stage = Stage { config: listing(2, &[2]), ..stage(Course::Local) };
        let result = with_task(&fake, &Pending { claim, ..pending(&fake, stage, None) }, |task| {
            block_on(run_actions(&fake.host(), task, &[Action::LeaveCluster {}]))
        });
        assert_eq!(result.is_ok(), is_replaced, "{spec}: {result:?}");
    }
}

#[test]
fn guests_under_an_earlier_host_name_are_reported_and_prevent_a_join() {
    let fake = joiner();
    fake.world().other_guests.insert(300, "oldname".to_owned());
    let reported = status(&observe(&fake.host()), &Identity::default(), None);
    assert_eq!(reported.guests, [300]);
    let why = may_join(&fake.host(), &stage(Course::Start)).unwrap_err().to_string();
    assert!(why.contains("guest 300"), "{why}");
}

#[test]
fn a_guest_created_after_the_first_check_prevents_the_join() {
    for runs in [true, false] {
        let fake = joiner();
        may_join(&fake.host(), &stage(Course::Start)).unwrap();
        fake.world().guests.insert(100);
        fake.world().pmxcfs_runs = runs;
        assert!(run_join(&fake).unwrap_err().to_string().contains("guest 100"));
        assert_database_kept(&fake);
    }
}

#[test]
fn an_interrupted_join_resumes_with_a_copy_of_the_clusters_guests() {
    let fake = joiner();
    fake.world().pmxcfs_runs = false;
    fake.world().pmxcfs_conf = Some(text(2).into());
    fake.world().node_directories.insert("n2".parse().unwrap(), true);
    fake.world().guests.insert(100);
    run_join(&fake).unwrap();
}

/// systemd may still be starting pmxcfs for the agent that was killed, so /etc/pve is not mounted yet.
#[test]
fn a_join_that_resumes_does_not_replace_the_database_again() {
    let fake = joiner();
    let path = "of the cluster".to_owned();
    fake.world().inject(Fault::CorosyncExits);
    run_join(&fake).unwrap_err();
    fake.world().clear(Fault::CorosyncExits);
    fake.world().other_files.insert(path.clone(), "text".into());
    run_join(&fake).unwrap();
    assert!(fake.world().other_files.contains_key(&path));
}

#[test]
fn an_unreadable_guest_list_is_reported_and_stops_joins_and_removals() {
    let leaver = member();
    let joiner = joiner();
    for fake in [&leaver, &joiner] {
        fake.world().inject(Fault::GuestsUnreadable);
        assert!(status(&observe(&fake.host()), &Identity::default(), None).guests_unknown);
    }
    assert!(may_join(&joiner.host(), &stage(Course::Start)).is_err());
    assert!(matches!(leaving::stop(&leaver), Err(ActionError::NotStarted(_))));
    assert!(leaver.world().corosync_runs);
}

#[test]
fn an_exit_node_is_reported_and_does_not_stop() {
    let fake = member();
    let zones = "evpn: wan\n\texitnodes n1,n2\n".to_owned();
    fake.world().settings.insert(SettingKind::SdnExitNode, zones);
    let reported = status(&observe(&fake.host()), &Identity::default(), None);
    assert_eq!(json!(reported.node_settings), json!([{"kind": "SdnExitNode", "name": "wan"}]));
    let Err(ActionError::NotStarted(why)) = leaving::stop(&fake) else { panic!("it stopped") };
    let why = why.to_string();
    assert!(why.contains("SDN zone wan") && fake.world().corosync_runs, "{why}");
}
