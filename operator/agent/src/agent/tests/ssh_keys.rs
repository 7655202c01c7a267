//! Sharing a new member's SSH keys.

use futures::FutureExt as _;
use pvecm_core::health::Code;
use pvecm_core::health::host::{NodeCertificates, TrustFiles};
use pvecm_core::node::ledger::Arrival;
use pvecm_crds::condition::reason;

use super::*;

fn joined(fake: &FakeHost) -> Agent {
    let mut ledger_file = empty_ledger();
    ledger_file.change(|ledger| ledger.unshared = Some(Arrival::Joined)).unwrap();
    agent_on(fake, "n1", ledger_file)
}

/// Starts an attempt if one is due, and collects its result. Returns `Some` if the keys still have
/// to be shared.
fn settle(agent: &mut Agent) -> Option<Arrival> {
    step(agent);
    if agent.repairs.job_ended().now_or_never().is_some() {
        step(agent);
    }
    agent.ledger_file.ledger().unshared
}

fn keys_shared(agent: &mut Agent) -> Option<Condition> {
    agent.on_api(ApiUpdate::Host(Box::new(PveHost::new("n1", PveHostSpec::default()))));
    condition(agent, kind::KEYS_SHARED)
}

#[tokio::test(start_paused = true)]
async fn retries_sharing_keys_with_backoff() {
    let fake = FakeHost::member(SINGLE);
    fake.world().inject(Fault::KeySharingFails);
    let mut agent = joined(&fake);
    assert_eq!(keys_shared(&mut agent).unwrap().reason, reason::KEYS_NOT_SHARED);
    for (seconds, attempts) in [(0, 1), (9, 1), (1, 2), (19, 2), (1, 3)] {
        tokio::time::advance(Duration::from_secs(seconds)).await;
        assert_eq!(settle(&mut agent), Some(Arrival::Joined));
        assert_eq!(fake.world().shared, vec![Arrival::Joined; attempts]);
    }
    assert_eq!(fake.world().daemon_reloads, 0);

    let fake = FakeHost::member(SINGLE);
    assert_eq!(settle(&mut joined(&fake)), None);
    assert_eq!(fake.world().daemon_reloads, 1);
}

#[tokio::test(start_paused = true)]
async fn the_tools_error_is_reported_and_a_manual_fix_is_followed_by_a_reload() {
    let fake = FakeHost::member(SINGLE);
    fake.world().inject(Fault::KeySharingFails);
    let mut agent = joined(&fake);
    settle(&mut agent);
    let Condition { status, reason, message, .. } = keys_shared(&mut agent).unwrap();
    assert_eq!((status.as_str(), reason.as_str()), ("False", reason::KEY_SHARING_FAILED));
    assert!(message.contains("CA expires in less than 2 weeks"), "{message}");
    fake.world().clear(Fault::KeySharingFails);
    assert_eq!(settle(&mut agent), None);
    assert_eq!((keys_shared(&mut agent), &agent.ledger_file.ledger().sharing_error), (None, &None));
    assert_eq!(fake.world().daemon_reloads, 1);
    assert_eq!(fake.world().shared.len(), 1, "the administrator's certificate stays");
}

#[test]
fn shares_no_keys_without_quorum_or_a_cluster() {
    let fake = FakeHost::member(SINGLE);
    fake.world().corosync_runs = false;
    // A host that was made standalone by hand has nothing left to share.
    for (fake, unshared) in [(fake, Some(Arrival::Joined)), (FakeHost::fresh(), None)] {
        let mut agent = joined(&fake);
        assert_eq!(settle(&mut agent), unshared);
        assert!(fake.world().shared.is_empty());
    }
}

#[tokio::test(start_paused = true)]
async fn a_certificate_is_missed_only_by_an_inspection_after_the_setup() {
    let misses_certificate = |agent: &Agent| {
        let found = agent.monitors.findings(&agent.env, agent.ledger_file.ledger());
        found.iter().any(|problem| problem.code == Code::CertificateMissing)
    };
    let fake = FakeHost::member(SINGLE);
    let files =
        TrustFiles { certificates: Some(NodeCertificates::default()), ..TrustFiles::default() };
    fake.world().health.trust = Some(files);
    let mut agent = joined(&fake);
    assert_eq!(settle(&mut agent), None);
    assert!(!misses_certificate(&agent));
    step(&mut agent);
    assert!(misses_certificate(&agent));
}
