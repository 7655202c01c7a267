use pvecm_core::health::host::{HostFacts, findings};
use pvecm_core::node::ledger::Ledger;

use super::*;
use crate::host::observe::observe;
use crate::testing::{FakeHost, Fault};

/// The problems of a host that name this guest.
fn problems(fake: &FakeHost, guest: &str) -> String {
    let host = fake.host();
    let state = observe(&host);
    let inspection = inspect(&host, &state).inspection;
    let ledger = Ledger::default();
    let found = findings(&HostFacts::new(&state, &inspection, &ledger, &BTreeMap::new()));
    found.iter().map(ToString::to_string).filter(|text| text.contains(guest)).collect()
}

#[test]
fn an_ha_guest_that_has_not_reached_its_requested_state_is_reported() {
    let fake = FakeHost::fresh();
    let with = |requested: &str, reached: &str| {
        let resources = format!("vm: 100\n\tstate {requested}\n");
        fake.world().naming.insert(ReferenceKind::HaResource, Some(resources));
        fake.world().ha.manager_status = Some(format!(
            r#"{{"service_status":{{"vm:100":{{"node":"n2","state":"{reached}"}}}}}}"#
        ));
        problems(&fake, "vm:100")
    };
    assert!(with("started", "error").contains("vm:100 on n2 should be started, but is in `error`"));
    assert!(with("stopped", "request_stop").contains("should be stopped"));
    for (requested, reached) in [
        ("started", "started"),
        ("started", "migrate"),
        ("started", "freeze"),
        ("disabled", "stopped"),
        ("ignored", "error"),
    ] {
        assert_eq!(with(requested, reached), "", "{requested} {reached}");
    }
}

#[test]
fn a_guest_that_runs_without_its_configuration_is_reported_unless_it_migrates() {
    let fake = FakeHost::fresh();
    fake.world().processes.here.extend([100, 101]);
    fake.world().guests.insert(100);
    assert_eq!(problems(&fake, "guest 100"), "");
    assert!(problems(&fake, "guest 101").contains("`pvecm-agent files restore 101`"));
    fake.world().other_guests.insert(101, "n2".to_owned());
    let configure = |text: &str| {
        let path = "nodes/n2/qemu-server/101.conf".to_owned();
        fake.world().other_files.insert(path, text.into());
    };
    configure("memory: 1\n");
    assert!(problems(&fake, "guest 101").contains("is in the directory of n2"));
    configure("lock: migrate\nmemory: 1\n");
    assert_eq!(problems(&fake, "guest 101"), "");
}

#[test]
fn a_guest_that_waits_for_its_import_is_not_reported() {
    let fake = FakeHost::fresh();
    fake.world().processes.here.insert(100);
    fake.world().staged.insert(ImportFile::Vm(100), Vec::new());
    assert_eq!(problems(&fake, "guest 100"), "");
}

#[test]
fn a_check_on_guests_that_lacks_its_input_says_so() {
    let fake = FakeHost::fresh();
    let unchecked = || problems(&fake, "cannot read");
    assert_eq!(unchecked(), "");
    fake.world().naming.insert(ReferenceKind::HaResource, None);
    assert_eq!(unchecked(), "", "HA has never run");
    fake.world().ha.manager_status = Some("{}".to_owned());
    assert!(unchecked().contains("The agent on n1 cannot read HA's resources"), "{}", unchecked());
    fake.world().naming.clear();
    assert_eq!(unchecked(), "", "HA has no resources");
    fake.world().processes.here.insert(100);
    fake.world().inject(Fault::GuestsUnreadable);
    assert!(unchecked().contains("cannot read the list of guests"));
    fake.world().inject(Fault::ProcessesUnreadable);
    assert!(unchecked().contains("cannot read the processes of its guests"));
}

#[test]
fn a_link_that_a_backup_fills_proves_nothing_about_the_mtu() {
    let measured = |answered, micros| Measured {
        sent: 140,
        round_trips_us: vec![micros; answered],
        large: None,
    };
    assert!(!is_congested(&measured(140, 200)));
    assert!(is_congested(&measured(136, 200)));
    assert!(is_congested(&measured(140, 40_000)));
}
