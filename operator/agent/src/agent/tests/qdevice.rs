//! Supervising and reporting corosync-qdevice, and waiting for its certificate.

use pvecm_core::change::{Parent, Plan};
use pvecm_core::ids::ConfigVersion;
use pvecm_core::node::ledger::Lowered;
use pvecm_core::node::state::{QDEVICE_MODEL, StoredCertificate};
use pvecm_crds::PveChange;
use pvecm_crds::change::{CertificateFor, PveChangeSpec, PveChangeStatus};
use pvecm_crds::convert::plan_from_core;
use pvecm_crds::host::{HostCertificate, HostCluster, HostDevice};
use pvecm_crds::reference::ClusterRef;

use super::*;
use crate::ports::Unit;
use crate::testing::{Device, certificate};

/// A member whose daemon votes.
fn member() -> (FakeHost, Agent) {
    let fake = FakeHost::member(SINGLE);
    fake.world().device = Device::voting();
    fake.world().cmap.extend([(QDEVICE_MODEL.to_owned(), "net".to_owned())]);
    let mut agent = agent_on(&fake, "n1", empty_ledger());
    agent.on_api(ApiUpdate::Host(Box::new(PveHost::new("n1", PveHostSpec::default()))));
    (fake, agent)
}

async fn look(agent: &mut Agent, later: Duration) {
    tokio::time::advance(later).await;
    agent.observe().unwrap();
    agent.step().unwrap();
}

/// Polls after `later`, and returns the number of starts.
async fn starts_after(fake: &FakeHost, agent: &mut Agent, later: Duration) -> u32 {
    look(agent, later).await;
    fake.world().device.starts
}

const SECOND: Duration = Duration::from_secs(1);

/// The daemon stops when corosync restarts, and systemd does not start it again.
#[tokio::test(start_paused = true)]
async fn restarts_a_daemon_that_stopped_with_corosync() {
    let (fake, mut agent) = member();
    fake.world().device.stop(Unit::Qdevice);
    assert_eq!(starts_after(&fake, &mut agent, SECOND).await, 0);
    assert_eq!(starts_after(&fake, &mut agent, 2 * SECOND).await, 0);
    assert_eq!(starts_after(&fake, &mut agent, SECOND).await, 1);
    assert!(fake.world().device.runs);
}

/// The daemon waits 8 s for an unreachable QNetd. Earlier restarts would keep it from ever
/// becoming alive.
#[tokio::test(start_paused = true)]
async fn waits_fifteen_seconds_for_a_registered_daemon() {
    let (fake, mut agent) = member();
    fake.world().device.runs = false;
    assert_eq!(starts_after(&fake, &mut agent, SECOND).await, 0);
    assert_eq!(starts_after(&fake, &mut agent, 14 * SECOND).await, 0);
    assert_eq!(starts_after(&fake, &mut agent, SECOND).await, 1);
}

#[tokio::test(start_paused = true)]
async fn backs_off_when_restarts_do_not_help() {
    let (fake, mut agent) = member();
    fake.world().inject(Fault::QdeviceExits);
    fake.world().device.runs = false;
    let mut pauses = Vec::new();
    let mut seconds = 0;
    while pauses.len() < 6 {
        seconds += 1;
        let starts = usize::try_from(starts_after(&fake, &mut agent, SECOND).await).unwrap();
        if starts > pauses.len() {
            pauses.push(seconds);
            seconds = 0;
        }
    }
    assert_eq!(pauses, [16, 10, 20, 40, 60, 60]);
}

/// A recovery from lost quorum stopped the daemon. corosync counts none of its votes until the
/// change is over.
#[tokio::test(start_paused = true)]
async fn leaves_the_daemon_stopped_during_a_recovery() {
    let (fake, mut agent) = member();
    fake.world().device.stop(Unit::Qdevice);
    let note =
        Lowered { change: ChangeNumber(1), since: agent.env.host.clock.now(), overdue: false };
    agent.ledger_file.change(|ledger| ledger.lowered = Some(note)).unwrap();
    assert_eq!(starts_after(&fake, &mut agent, 20 * SECOND).await, 0);
    agent.ledger_file.change(|ledger| ledger.lowered = None).unwrap();
    look(&mut agent, SECOND).await;
    assert_eq!(starts_after(&fake, &mut agent, 3 * SECOND).await, 1);
}

/// An administrator turns the daemon off by disabling its unit.
#[tokio::test(start_paused = true)]
async fn leaves_the_daemon_stopped_if_disabled_unconfigured_or_paused() {
    for off in [
        |fake: &FakeHost, _: &mut Agent| fake.world().device.enabled.clear(),
        |fake: &FakeHost, _: &mut Agent| fake.world().cmap.clear(),
        |_: &FakeHost, agent: &mut Agent| {
            edit_host(agent, |host| host.spec.paused = true);
        },
    ] {
        let (fake, mut agent) = member();
        fake.world().device.stop(Unit::Qdevice);
        off(&fake, &mut agent);
        look(&mut agent, SECOND).await;
        assert_eq!(starts_after(&fake, &mut agent, 60 * SECOND).await, 0);
    }
}

#[test]
fn reports_the_qdevice_only_if_there_is_one() {
    let (fake, mut agent) = member();
    let laid =
        StoredCertificate { issued: None, request: Some("request".to_owned()), ..certificate(2) };
    fake.world().device.installed.laid = Some(laid);
    agent.observe().unwrap();
    let authority = certificate(1).authority.to_string();
    let expected = HostDevice {
        enabled: true,
        alive: true,
        casts: true,
        unreachable: false,
        certificate: Some(HostCertificate { authority: authority.clone(), generation: 1 }),
        issued: Some("certificate".to_owned()),
        laid: Some(HostCertificate { authority, generation: 2 }),
        request: Some("request".to_owned()),
    };
    assert_eq!(published(&mut agent).device, Some(expected));
    fake.world().device = Device::default();
    agent.observe().unwrap();
    assert_eq!(published(&mut agent).device, None);
}

#[test]
fn an_unreachable_witness_is_reported_while_its_vote_still_counts() {
    let (fake, mut agent) = member();
    fake.world().cmap.extend([("quorum.device.net.host".to_owned(), "192.0.2.9".to_owned())]);
    agent.observe().unwrap();
    assert!(!published(&mut agent).device.unwrap().unreachable);
    fake.world().inject(Fault::WitnessUnreachable);
    let status = published(&mut agent).device.unwrap();
    assert!(status.casts && status.unreachable);
}

/// A change in which the host installs a certificate, with that certificate if it has been
/// issued.
fn changes(certificate: Option<&str>) -> BTreeMap<String, Arc<PveChange>> {
    let stage = serde_json::from_value(json!({
        "summary": "", "risk": "Live", "course": "Local", "group": {},
        "config": {"version": 1, "digest": Digest::of(SINGLE.as_bytes()), "text": SINGLE},
        "actions": {"n1": [{"takeCertificate": {}}]}, "confirmTimeoutSecs": 30,
    }));
    let parent = Parent { version: ConfigVersion(1), digest: Digest::of(SINGLE.as_bytes()) };
    let plan = Plan::proposed(Some(parent), 1, String::new(), vec![stage.unwrap()]);
    let cluster_ref = ClusterRef { name: "prod".to_owned(), uid: "uid".to_owned() };
    let plan = plan_from_core(&plan).unwrap();
    let spec = PveChangeSpec { cluster_ref, number: 1, plan, approved: false };
    let passed = |certificate: &str| CertificateFor {
        host: "n1".to_owned(),
        certificate: certificate.to_owned(),
    };
    let status = PveChangeStatus {
        released_stage: 1,
        certificates: certificate.into_iter().map(passed).collect(),
        ..PveChangeStatus::default()
    };
    let mut change = PveChange::new("prod-1", spec);
    change.status = Some(status);
    [("prod-1".to_owned(), Arc::new(change))].into()
}

/// Marks the host as managed by the cluster, in the status of its PveHost.
fn claim(agent: &mut Agent) {
    let cluster =
        HostCluster { name: "prod".to_owned(), uid: "uid".to_owned(), ..HostCluster::default() };
    let status = PveHostStatus { cluster: Some(cluster), ..PveHostStatus::default() };
    edit_host(agent, |host| host.status = Some(status));
}

/// The witness (the QNetd host) signs asynchronously, and a stage that started without the
/// certificate would be refused.
#[test]
fn waits_for_the_certificate_before_starting_the_stage() {
    let (fake, mut agent) = member();
    let laid = StoredCertificate { issued: None, ..certificate(2) };
    fake.world().device.installed.laid = Some(laid);
    claim(&mut agent);
    agent.observe().unwrap();
    agent.on_api(ApiUpdate::Changes(changes(None)));
    agent.step().unwrap();
    assert!(!agent.executor.is_busy() && agent.ledger_file.ledger().pending.is_none());
    agent.on_api(ApiUpdate::Changes(changes(Some("certificate"))));
    agent.step().unwrap();
    let is_issued = |world: &crate::testing::World| {
        world.device.installed.laid.as_ref().is_some_and(StoredCertificate::is_issued)
    };
    assert!(fake.comes(is_issued));
}

/// The operator relays certificates only for open requests, and this host has none.
#[test]
fn uses_a_certificate_left_by_an_earlier_change() {
    let (fake, mut agent) = member();
    fake.world().device.installed.laid = Some(certificate(2));
    claim(&mut agent);
    agent.observe().unwrap();
    agent.on_api(ApiUpdate::Changes(changes(None)));
    agent.step().unwrap();
    assert!(agent.executor.is_busy());
}

/// corosync sends no event for this, so the timer polls.
#[test]
fn notices_qdevice_state_changes() {
    let (fake, mut agent) = member();
    agent.observe().unwrap();
    agent.env.state.corosync.as_mut().unwrap().links.clear();
    agent.on_timer().unwrap();
    let moved = agent.on_timer().unwrap();
    fake.world().inject(Fault::WitnessUnreachable);
    assert!(!moved && agent.on_timer().unwrap());
    agent.observe().unwrap();
    fake.world().device.enabled.clear();
    assert!(agent.on_timer().unwrap());
}
