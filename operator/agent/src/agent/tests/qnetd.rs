//! A witness.

use pvecm_crds::host::{Role, ServedCluster};

use super::*;
use crate::ports::{QnetdClients, Unit};

const SIGN_AGAIN: Duration = Duration::from_secs(60);
const VOTERS_AGAIN: Duration = Duration::from_secs(5);

fn witness(fake: &FakeHost) -> Agent {
    let mut agent = agent_on(fake, "w1", empty_ledger());
    let spec = PveHostSpec { role: Role::Witness, ..PveHostSpec::default() };
    agent.on_api(ApiUpdate::Host(Box::new(PveHost::new("w1", spec))));
    agent
}

/// A witness with a running QNetd and these certificate requests.
fn serving(requests: &[&str]) -> (FakeHost, Agent) {
    let fake = FakeHost::default();
    fake.world().device.authority = Some("authority".to_owned());
    fake.world().device.serves = true;
    fake.world().device.enabled.insert(Unit::Qnetd);
    let mut agent = witness(&fake);
    ask(&mut agent, requests);
    (fake, agent)
}

fn ask(agent: &mut Agent, requests: &[&str]) {
    ask_for(agent, &[("prod", requests)]);
}

fn ask_for(agent: &mut Agent, clusters: &[(&str, &[&str])]) {
    let served = |(name, requests): &(&str, &[&str])| ServedCluster {
        cluster_name: (*name).to_owned(),
        requests: requests.iter().map(ToString::to_string).collect(),
        ..ServedCluster::default()
    };
    let clusters = clusters.iter().map(served).collect();
    let status = PveHostStatus { clusters, ..PveHostStatus::default() };
    edit_host(agent, |host| host.status = Some(status));
}

fn is_ready(agent: &mut Agent) -> (bool, String) {
    let ready = condition(agent, kind::READY).unwrap();
    (ready.status == "True", ready.message)
}

#[tokio::test(start_paused = true)]
async fn initialises_enables_and_starts_qnetd_once() {
    let fake = FakeHost::default();
    let mut agent = witness(&fake);
    assert!(!is_ready(&mut agent).0);
    agent.step().unwrap();
    assert!(fake.comes(|world| world.device.serves));
    let is_enabled = fake.world().device.enabled.contains(&Unit::Qnetd);
    assert!(is_enabled && fake.world().device.authority.is_some());
    tokio::time::advance(SIGN_AGAIN * 2).await;
    agent.step().unwrap();
    assert_eq!(fake.world().device.starts, 1);
    assert!(is_ready(&mut agent).0);
}

#[tokio::test(start_paused = true)]
async fn signs_a_request_once_and_forgets_it_when_withdrawn() {
    let (fake, mut agent) = serving(&["a", "b"]);
    for _ in 0..2 {
        agent.step().unwrap();
        assert_eq!(fake.world().device.signed, 2);
    }
    let reported = published(&mut agent).witness.unwrap();
    let issued = reported.certificates.iter().find(|c| c.request == Digest::of(b"a").to_string());
    assert_eq!(issued.unwrap().certificate, "a signed for prod");
    assert!(reported.serves && reported.certificates.len() == 2);
    ask(&mut agent, &["b"]);
    agent.step().unwrap();
    assert_eq!(agent.ledger_file.ledger().issued.len(), 1);
    assert_eq!(fake.world().device.signed, 2);
}

#[tokio::test(start_paused = true)]
async fn reports_a_signing_failure_and_retries_after_a_minute() {
    let (fake, mut agent) = serving(&["a"]);
    fake.world().device.signs_only_for = Some("other".to_owned());
    agent.step().unwrap();
    agent.step().unwrap();
    assert_eq!(fake.world().device.signed, 1);
    let (ready, why) = is_ready(&mut agent);
    assert!(!ready && why.contains("cannot sign a certificate request of prod"), "{why}");
    fake.world().device.signs_only_for = None;
    tokio::time::advance(SIGN_AGAIN).await;
    agent.step().unwrap();
    assert!(is_ready(&mut agent).0 && agent.ledger_file.ledger().issued.len() == 1);
}

/// Certificate requests are public, so a member of the cluster `other` can submit one from the
/// cluster `prod` as its own.
#[tokio::test(start_paused = true)]
async fn a_request_refused_for_one_cluster_is_still_signed_for_another() {
    let (fake, mut agent) = serving(&[]);
    ask_for(&mut agent, &[("other", &["a"]), ("prod", &["a"])]);
    fake.world().device.signs_only_for = Some("prod".to_owned());
    agent.step().unwrap();
    let issued: Vec<_> = agent.ledger_file.ledger().issued.values().collect();
    assert_eq!(issued, ["a signed for prod"]);
    assert!(is_ready(&mut agent).1.contains("cannot sign a certificate request of other"));
}

/// With its old corosync.conf and the QDevice's vote, a node that was removed from a two-node
/// cluster would form a second quorate cluster.
#[tokio::test(start_paused = true)]
async fn revokes_the_certificate_of_a_dead_node_permanently() {
    let (fake, mut agent) = serving(&[]);
    let revoke = |agent: &mut Agent, refused: &[&str]| {
        let refused = refused.iter().map(ToString::to_string).collect();
        edit_host(agent, |host| host.status.as_mut().unwrap().clusters[0].refused = refused);
    };
    revoke(&mut agent, &["old"]);
    fake.world().device.signs_only_for = Some("other".to_owned());
    agent.step().unwrap();
    assert!(is_ready(&mut agent).1.contains("a dead node of prod may still vote"));
    fake.world().device.signs_only_for = None;
    tokio::time::advance(SIGN_AGAIN).await;
    for refused in [&["old"][..], &[], &["old"]] {
        revoke(&mut agent, refused);
        agent.step().unwrap();
        assert_eq!(fake.world().device.refused, ["old"]);
    }
    assert!(is_ready(&mut agent).0);
}

#[tokio::test(start_paused = true)]
async fn polls_clients_and_keeps_the_list_while_qnetd_does_not_answer() {
    let (fake, mut agent) = serving(&[]);
    let reported = |agent: &mut Agent| {
        let nodes = published(agent).witness.unwrap().voters;
        nodes.into_iter().map(|c| (c.cluster_name, c.addresses)).collect::<Vec<_>>()
    };
    let from = |address: &str| {
        QnetdClients::from([("prod".to_owned(), [address.parse().unwrap()].into())])
    };
    let prod = |address: &str| vec![("prod".to_owned(), vec![address.to_owned()])];
    fake.world().device.voters = Some(from("10.0.0.1"));
    agent.step().unwrap();
    assert_eq!(reported(&mut agent), prod("10.0.0.1"));
    for (voters, expected) in [(Some(from("10.0.0.2")), "10.0.0.2"), (None, "10.0.0.2")] {
        fake.world().device.voters = voters;
        tokio::time::advance(VOTERS_AGAIN).await;
        agent.step().unwrap();
        assert_eq!(reported(&mut agent), prod(expected));
    }
}

/// Only a witness signs. A cluster member that signed requests could admit any machine to
/// QNetd.
#[tokio::test(start_paused = true)]
async fn a_member_and_a_paused_witness_sign_nothing_and_start_nothing() {
    for change in [
        |spec: &mut PveHostSpec| spec.role = Role::Member,
        |spec: &mut PveHostSpec| spec.paused = true,
    ] {
        let (fake, mut agent) = serving(&["a"]);
        fake.world().device.serves = false;
        edit_host(&mut agent, |host| change(&mut host.spec));
        agent.step().unwrap();
        let world = fake.world();
        assert_eq!((world.device.signed, world.device.starts), (0, 0));
    }
    let mut member = witness(&FakeHost::default());
    edit_host(&mut member, |host| host.spec.role = Role::Member);
    assert_eq!(published(&mut member).witness, None);
}
