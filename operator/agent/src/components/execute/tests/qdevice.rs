//! The QDevice actions.

use pvecm_core::ids::Digest;

use super::*;
use crate::ports::{Certificates, StoredCertificate, Unit};
use crate::testing::{Device, certificate};

/// A member whose corosync runs with a QDevice.
fn member() -> FakeHost {
    let fake = FakeHost::member(&text(1));
    let model = ("quorum.device.model".to_owned(), "net".to_owned());
    fake.world().cmap.extend([model]);
    fake
}

fn act(fake: &FakeHost, action: Action) -> Result<(), ActionError> {
    with_task(fake, &pending(fake, stage(Course::Local), Some(parent())), |task| {
        block_on(run_actions(&fake.host(), task, &[action])).map(|_| ())
    })
}

fn certificate_request() -> Action {
    Action::RequestCertificate {
        cluster: "prod".parse().unwrap(),
        authority: "authority".to_owned(),
        witness: "10.0.0.9".parse().unwrap(),
        generation: 2,
    }
}

fn request(fake: &FakeHost) -> Result<(), ActionError> {
    act(fake, certificate_request())
}

fn start(fake: &FakeHost) -> Result<(), ActionError> {
    act(fake, Action::StartDevice {})
}

fn stop(fake: &FakeHost) -> Result<(), ActionError> {
    act(fake, Action::StopDevice {})
}

fn refusal(done: Result<(), ActionError>) -> String {
    let Err(ActionError::NotStarted(why)) = done else { panic!("not refused: {done:?}") };
    why.to_string()
}

#[test]
fn requests_a_certificate_and_starts_with_it() {
    let fake = member();
    request(&fake).unwrap();
    let requested = StoredCertificate {
        authority: Digest::of(b"authority"),
        generation: 2,
        issued: None,
        request: Some("request of prod".to_owned()),
    };
    assert_eq!(fake.installed().laid, Some(requested));
    assert!(!fake.installed().has_one());
    act(&fake, Action::TakeCertificate {}).unwrap();
    assert!(fake.installed().in_use.is_none(), "the certificate must only be staged");
    start(&fake).unwrap();
    let world = fake.world();
    assert_eq!(world.device.installed.in_use.as_ref().map(|kept| kept.generation), Some(2));
    assert!(world.device.runs && world.device.enabled.contains(&Unit::Qdevice));
}

/// Once the QDevice is configured, corosync expects its votes even if QNetd is unreachable.
#[test]
fn unreachable_witness_is_detected_before_a_key_is_created() {
    let fake = member();
    fake.world().device.refuses = Some("10.0.0.9".parse().unwrap());
    let why = refusal(request(&fake));
    for expected in ["10.0.0.9:5403", "connection refused", "IN ACCEPT -p tcp -dport 5403"] {
        assert!(why.contains(expected), "{why}");
    }
    assert_eq!(fake.installed().laid, None);
    fake.world().device = Device::default();
    fake.world().inject(Fault::PackagesMissing);
    assert!(refusal(request(&fake)).contains("corosync-qdevice is not installed"));
}

#[test]
fn the_witness_is_tried_at_the_port_of_an_active_or_suspended_qdevice() {
    for section in ["quorum", "pvecm_suspended"] {
        let fake = member();
        fake.world().device.refuses = Some("10.0.0.9".parse().unwrap());
        let mut stage = stage(Course::Local);
        stage.config.text = format!("{section} {{\ndevice {{\nnet {{\nport: 5404\n}}\n}}\n}}\n");
        let done = with_task(&fake, &pending(&fake, stage, Some(parent())), |task| {
            block_on(run_actions(&fake.host(), task, &[certificate_request()])).map(|_| ())
        });
        let why = refusal(done);
        assert!(why.contains("10.0.0.9:5404"), "{why}");
    }
}

/// Every host checks the configuration that the stage starts from, instead of relying on the
/// operator's planner.
#[test]
fn actions_are_refused_when_the_configuration_has_changed() {
    for action in [
        Action::TakeCertificate {},
        Action::StartDevice {},
        Action::StopDevice {},
        Action::PutDeviceAway {},
    ] {
        let fake = member();
        fake.world().device = Device::voting();
        fake.world().pmxcfs_conf = Some(text(5).into());
        assert!(refusal(act(&fake, action)).contains("/etc/pve/corosync.conf"));
        assert!(fake.world().device.runs && fake.installed().in_use.is_some());
    }
    let fake = member();
    fake.world().pmxcfs_conf = Some(text(5).into());
    assert!(refusal(request(&fake)).contains("/etc/pve/corosync.conf"));
}

fn import(task: &Task<'_>, fake: &FakeHost) -> Result<(), ActionError> {
    let import = Action::ImportCertificate {
        cluster: "prod".parse().unwrap(),
        authority: "authority".to_owned(),
        witness: "10.0.0.9".parse().unwrap(),
        generation: 2,
        recipient: "age1n1".to_owned(),
    };
    block_on(run_actions(&fake.host(), task, &[import])).map(|_| ())
}

#[test]
fn imports_the_clusters_key_and_starts_with_it() {
    let fake = member();
    let pending = pending(&fake, stage(Course::Local), Some(parent()));
    with_task(&fake, &pending, |task| import(task, &fake)).unwrap();
    let taken = StoredCertificate { authority: Digest::of(b"authority"), ..certificate(2) };
    assert_eq!(fake.installed().laid, Some(taken.clone()));
    start(&fake).unwrap();
    assert_eq!(fake.installed().in_use, Some(taken));
}

/// If a node noticed this only at startup, corosync would expect votes that never come.
#[test]
fn import_requires_a_decryptable_key_and_a_reachable_witness() {
    let fake = member();
    let pending = pending(&fake, stage(Course::Local), Some(parent()));
    let refused = |sealed: Option<&str>| {
        let import = |task: &Task<'_>| import(&Task { sealed, ..*task }, &fake);
        refusal(with_task(&fake, &pending, import))
    };
    assert!(refused(None).contains("no secret was encrypted for this host"));
    let other = SealingKey::open(&MemoryStore::default()).unwrap();
    let sealed = seal(&other.public(), b"secret").unwrap();
    assert!(refused(Some(&sealed)).contains("cannot decrypt"));
    fake.world().device.refuses = Some("10.0.0.9".parse().unwrap());
    let why = refusal(with_task(&fake, &pending, |task| import(task, &fake)));
    assert!(why.contains("cannot reach the witness at 10.0.0.9:5403/tcp"), "{why}");
    assert_eq!(fake.installed().laid, None);
}

#[test]
fn refuses_a_certificate_for_another_key() {
    let fake = member();
    assert!(refusal(act(&fake, Action::TakeCertificate {})).contains("another key"));
}

#[test]
fn missing_certificate_is_accepted_only_if_one_is_staged() {
    let fake = member();
    let take = || {
        with_task(&fake, &pending(&fake, stage(Course::Local), Some(parent())), |task| {
            let task = Task { certificate: None, ..*task };
            block_on(run_actions(&fake.host(), &task, &[Action::TakeCertificate {}])).map(|_| ())
        })
    };
    assert!(refusal(take()).contains("no certificate was issued"));
    fake.world().device.installed.laid = Some(certificate(2));
    take().unwrap();
}

/// Without the `quorum.device` section or a certificate, the daemon exits at startup, but corosync
/// still treats it as registered.
#[test]
fn start_requires_the_qdevice_section_and_a_certificate() {
    let fake = member();
    assert!(refusal(start(&fake)).contains("no certificate"));
    fake.world().device.installed.in_use = Some(certificate(1));
    fake.world().cmap.clear();
    assert!(refusal(start(&fake)).contains("without a QDevice"));
    let world = fake.world();
    assert_eq!((world.device.starts, world.device.enabled.len()), (0, 0));
}

#[test]
fn voting_daemon_is_restarted_only_for_a_new_certificate() {
    let fake = member();
    fake.world().device = Device::voting();
    start(&fake).unwrap();
    assert_eq!(fake.world().device.starts, 0);
    fake.world().device.installed.laid = Some(certificate(2));
    start(&fake).unwrap();
    assert_eq!(fake.world().device.starts, 1, "a new certificate is staged");
    assert_eq!(fake.installed().in_use, Some(certificate(2)));
}

/// Only the votes that corosync counts prove success, not an exit status.
#[test]
fn start_is_rolled_back_when_no_vote_arrives() {
    for fault in [Fault::QdeviceExits, Fault::WitnessUnreachable] {
        let fake = member();
        fake.world().device.installed.in_use = Some(certificate(1));
        fake.world().device.installed.laid = Some(certificate(2));
        fake.world().inject(fault);
        let ended = start(&fake);
        assert!(matches!(ended, Err(ActionError::RolledBack(_))), "{ended:?}");
        let world = fake.world();
        assert!(!world.device.runs && world.device.enabled.is_empty());
        assert_eq!(world.device.installed.in_use, Some(certificate(1)));
        assert_eq!(world.device.installed.laid, Some(certificate(2)));
    }
}

/// A new certificate that does not work must not cost the existing vote.
#[test]
fn rollback_restarts_the_daemon_with_its_old_certificate() {
    let fake = member();
    fake.world().device = Device::voting();
    fake.world().inject(Fault::WitnessUnreachable);
    fake.world().device.installed.laid = Some(certificate(2));
    let ended = start(&fake);
    assert!(matches!(ended, Err(ActionError::RolledBack(_))), "{ended:?}");
    let world = fake.world();
    assert!(world.device.runs && world.device.enabled.contains(&Unit::Qdevice));
    assert_eq!(world.device.installed.in_use, Some(certificate(1)));
}

/// The next stage removes the QDevice section, and the plan's safety checks (guards) assume that
/// its votes are gone by then.
#[test]
fn stop_waits_until_the_votes_are_no_longer_counted() {
    let fake = member();
    fake.world().device = Device::voting();
    stop(&fake).unwrap();
    assert!(!fake.world().device.runs && fake.world().device.enabled.is_empty());
    stop(&fake).unwrap();

    fake.world().device = Device::voting();
    fake.world().inject(Fault::QdeviceVoteLingers);
    let ended = stop(&fake);
    let Err(ActionError::RolledBack(why)) = &ended else { panic!("{ended:?}") };
    assert!(why.to_string().contains("still counts"), "{why}");
    assert!(fake.world().device.runs && fake.world().device.enabled.contains(&Unit::Qdevice));
}

#[test]
fn a_daemon_whose_vote_gives_quorum_is_not_stopped() {
    let fake = member();
    fake.world().device = Device::voting();
    fake.world().votes = Some(Votes { expected: 5, total: 3, needed: 3 });
    assert!(refusal(stop(&fake)).contains("only has quorum with the QDevice"));
    assert!(fake.world().device.runs);
    fake.world().votes = Some(Votes { expected: 5, total: 4, needed: 3 });
    stop(&fake).unwrap();
}

#[test]
fn certificates_are_archived_only_after_the_qdevice_is_removed() {
    let fake = member();
    fake.world().device = Device::voting();
    assert!(refusal(act(&fake, Action::PutDeviceAway {})).contains("still runs with the QDevice"));
    fake.world().cmap.clear();
    act(&fake, Action::PutDeviceAway {}).unwrap();
    assert!(fake.installed().in_use.is_none() && fake.world().device.enabled.is_empty());
}

/// With its certificates, a removed host could still connect to QNetd in the cluster's name.
#[test]
fn leaving_host_archives_its_certificates() {
    let fake = leaving::member();
    fake.world().device = Device::voting();
    leaving::archive(&fake).unwrap();
    let alone = separating::with_guest();
    alone.world().device = Device::voting();
    separating::separate(&alone).unwrap();
    let joined = member();
    joined.world().device = Device::voting();
    let pending = pending(&joined, stage(Course::Start), Some(parent()));
    block_on(roll_back_join(&joined.host(), pending.attempt)).unwrap();
    for fake in [fake, alone, joined] {
        let world = fake.world();
        assert!(world.device.enabled.is_empty() && !world.device.runs);
        assert_eq!(world.device.archive, 1);
    }
}
