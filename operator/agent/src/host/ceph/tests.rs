use futures::executor::block_on;

use super::noout::{Goal, apply, may_be_set};
use super::query::{OsdMap, check_stop, daemons_up};
use crate::ports::DiskFile;
use crate::testing::FakeHost;

/// Whether osd.2 has the flag after a step, and whether the agent has a record.
fn step(fake: &FakeHost, goal: Goal) -> [bool; 2] {
    let _may_fail = apply(&fake.host(), goal);
    let is_recorded = may_be_set(&fake.host());
    [fake.world().ceph.has_noout, is_recorded]
}

#[test]
fn a_daemon_is_up_if_ceph_lists_it_and_its_unit_runs() {
    let fake = FakeHost::fresh();
    fake.start_osd();
    let up = || Vec::from_iter(daemons_up(&fake.host()).unwrap()).join(" ");
    let others = "mds.n1 mds.n3 mgr.n1 mgr.n2 mgr.n3 mon.n1 mon.n2 mon.n3 osd.0 osd.1";
    assert_eq!(up(), format!("{others} osd.2"));
    fake.world().ceph.is_unit_active = false;
    assert_eq!(up(), others);
    fake.start_osd();
    fake.world().ceph.is_up = false;
    assert_eq!(up(), others);
}

#[test]
fn the_manager_is_not_asked_just_after_an_osd_has_started_or_stopped() {
    let fake = FakeHost::fresh();
    fake.start_osd();
    let changed: jiff::Timestamp = "2027-01-04T22:57:19.440Z".parse().unwrap();
    let changed_ms = u64::try_from(changed.as_millisecond()).unwrap();
    for (age_ms, asked_at_ms) in [(3_000, 10_000), (60_000, 60_000)] {
        fake.world().millis = changed_ms + age_ms;
        block_on(check_stop(&fake.host())).unwrap();
        assert_eq!(fake.world().millis - changed_ms, asked_at_ms);
    }
}

#[test]
fn the_flag_stays_until_its_osd_is_up_after_the_shutdown() {
    let fake = FakeHost::fresh();
    fake.start_osd();
    assert_eq!(step(&fake, Goal::Set), [true, true]);
    fake.world().health.is_shutting_down = true;
    assert_eq!(step(&fake, Goal::ClearWhenUp), [true, true]);
    fake.world().health.is_shutting_down = false;
    fake.world().ceph.is_up = false;
    assert_eq!(step(&fake, Goal::ClearWhenUp), [true, true]);
    fake.start_osd();
    assert_eq!(step(&fake, Goal::ClearWhenUp), [false, false]);
}

#[test]
fn the_administrators_flag_stays() {
    let fake = FakeHost::fresh();
    fake.start_osd();
    fake.world().ceph.has_noout = true;
    assert_eq!([step(&fake, Goal::Set), step(&fake, Goal::Clear)], [[true, false]; 2]);
}

#[test]
fn a_flag_is_cleared_although_its_call_never_returned() {
    let fake = FakeHost::fresh();
    fake.start_osd();
    fake.world().ceph.hangs_at = Some("set-group");
    assert_eq!(step(&fake, Goal::Set), [true, true]);
    fake.world().ceph.hangs_at = Some("dump");
    assert_eq!(step(&fake, Goal::Clear), [true, true]);
    fake.world().ceph.hangs_at = None;
    assert_eq!(step(&fake, Goal::Clear), [false, false]);
}

#[test]
fn without_a_server_the_flag_goes_after_the_boot_and_not_after_a_restart_of_the_agent() {
    let fake = FakeHost::fresh();
    fake.start_osd();
    step(&fake, Goal::Set);
    assert_eq!(step(&fake, Goal::ClearAfterBoot), [true, true]);
    let earlier = br#"{"osds": ["osd.2"], "bootId": "earlier"}"#;
    fake.world().disk.insert(DiskFile::Noout, earlier.to_vec());
    assert_eq!(step(&fake, Goal::ClearAfterBoot), [false, false]);
}

#[test]
fn an_unknown_state_is_not_up_and_an_unknown_time_may_be_now() {
    let dump = r#"{"osds": [{"osd": 0, "state": ["future"]}], "last_up_change": "?", "future": 1}"#;
    let map: OsdMap = serde_json::from_str(dump).unwrap();
    assert!(!map.osds[0].is("up"));
    assert_eq!(map.rest_of_lag_ms(jiff::Timestamp::MAX), 10_000);
}
