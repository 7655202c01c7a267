//! The work of a witness, the host that runs corosync-qnetd. It keeps QNetd running and signs the
//! certificate requests of its clusters' nodes.
//!
//! A witness takes part in no change. A certificate stays in the agent's state file (ledger) while
//! it is requested, so that each request is signed once.

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;
use std::time::Duration;

use futures::FutureExt;
use pvecm_core::ids::{ClusterName, Digest};
use pvecm_crds::condition::{kind, reason};
use pvecm_crds::host::{ConnectedNodes, HostWitness, IssuedCertificate, Role, ServedCluster};
use tokio::time::Instant;

use crate::agent::{Agent, Work};
use crate::certificate::fingerprint;
use crate::observe::ConditionUpdate;
use crate::ports::{Host, QnetdClients, Unit};
use crate::repair::backoff::RetryBackoff;

/// The retry interval for a failed signature or revocation.
const SIGN_AGAIN: Duration = Duration::from_secs(60);
/// How often QNetd's clients are listed.
const VOTERS_AGAIN: Duration = Duration::from_secs(5);

/// The in-memory state of a witness.
#[derive(Debug, Default)]
pub(crate) struct WitnessWork {
    tries: RetryBackoff,
    /// The time and error of each failed signature or revocation.
    failures: BTreeMap<(ClusterName, Digest), (Instant, String)>,
    /// QNetd's clients at the last poll.
    voters: QnetdClients,
    polled_at: Option<Instant>,
}

impl Agent {
    pub(crate) fn is_witness(&self) -> bool {
        self.pve_host.as_ref().is_some_and(|host| host.spec.role == Role::Witness)
    }

    /// Starts QNetd if needed, and handles certificate requests.
    pub(crate) fn supervise_qnetd(&mut self) -> anyhow::Result<()> {
        if !self.is_witness() {
            return Ok(());
        }
        self.poll_clients();
        if self.is_paused_for(Work::Other) {
            return Ok(());
        }
        if self.serves() && self.host.services.is_enabled(Unit::Qnetd) {
            self.witness.tries.forget();
        } else {
            self.witness.tries.again(&self.host, "corosync-qnetd", |host| serve(host).boxed());
        }
        self.sign_requests()
    }

    /// Polls the clients, because there is no event. Keeps the last list if QNetd does not answer,
    /// as it may be back in a moment.
    fn poll_clients(&mut self) {
        if self.witness.polled_at.is_some_and(|at| at.elapsed() < VOTERS_AGAIN) {
            return;
        }
        self.witness.polled_at = Some(Instant::now());
        if let Some(voters) = self.host.issuer.voters() {
            self.witness.voters = voters;
        }
    }

    /// Signs and revokes certificates. Only the cluster that the operator registered under a name
    /// gets certificates for it.
    fn sign_requests(&mut self) -> anyhow::Result<()> {
        let asked = self.entries(|served| &served.requests);
        let gone = self.entries(|served| &served.refused);
        let is_open = |digest: &Digest| asked.iter().any(|(_, at, _)| at == digest);
        let is_due =
            |digest: &Digest| is_open(digest) || gone.iter().any(|(_, at, _)| at == digest);
        self.witness.failures.retain(|(_, digest), _| is_due(digest));
        if self.ledger_file.ledger().issued.keys().any(|digest| !is_open(digest)) {
            self.ledger_file.change(|ledger| ledger.issued.retain(|digest, _| is_open(digest)))?;
        }
        for (cluster, digest, request) in asked {
            let known = self.ledger_file.ledger().issued.contains_key(&digest);
            if !known && self.may_try(&cluster, digest) {
                self.sign(cluster, digest, &request)?;
            }
        }
        for (cluster, digest, certificate) in gone {
            let known = self.ledger_file.ledger().refused.contains(&digest);
            if !known && self.may_try(&cluster, digest) {
                self.refuse(cluster, digest, &certificate)?;
            }
        }
        Ok(())
    }

    fn may_try(&self, cluster: &ClusterName, digest: Digest) -> bool {
        let tried = self.witness.failures.get(&(cluster.clone(), digest));
        tried.is_none_or(|(at, _)| at.elapsed() >= SIGN_AGAIN)
    }

    fn sign(&mut self, cluster: ClusterName, digest: Digest, request: &str) -> anyhow::Result<()> {
        let signed = self.host.issuer.sign(&cluster, request);
        tracing::info!(%cluster, refused = signed.as_ref().err().map(ToString::to_string), "handled a certificate request");
        match signed {
            Ok(certificate) => {
                self.witness.failures.remove(&(cluster, digest));
                self.ledger_file.change(|ledger| _ = ledger.issued.insert(digest, certificate))?;
            }
            Err(why) => {
                let why = format!("cannot sign a certificate request of {cluster}: {why}");
                self.witness.failures.insert((cluster, digest), (Instant::now(), why));
            }
        }
        Ok(())
    }

    /// Revokes the certificate of a node that was removed as dead. If one of two nodes booted with
    /// its old file, the witness's vote would give it quorum.
    fn refuse(
        &mut self,
        cluster: ClusterName,
        digest: Digest,
        certificate: &str,
    ) -> anyhow::Result<()> {
        let refused = self.host.issuer.refuse(&cluster, certificate);
        tracing::info!(%cluster, failed = refused.as_ref().err().map(ToString::to_string), "revoking a certificate");
        match refused {
            Ok(()) => {
                self.witness.failures.remove(&(cluster, digest));
                self.ledger_file.change(|ledger| _ = ledger.refused.insert(digest))?;
            }
            Err(why) => {
                let why = format!("a dead node of {cluster} may still vote: {why}");
                self.witness.failures.insert((cluster, digest), (Instant::now(), why));
            }
        }
        Ok(())
    }

    /// Returns the distinct entries that `of` selects from each registered cluster.
    fn entries(
        &self,
        of: impl Fn(&ServedCluster) -> &Vec<String>,
    ) -> BTreeSet<(ClusterName, Digest, String)> {
        let status = self.pve_host.as_ref().and_then(|host| host.status.as_ref());
        let clusters = status.map(|status| status.clusters.as_slice()).unwrap_or_default();
        let named = clusters.iter().filter_map(|served| {
            let name: ClusterName = served.cluster_name.parse().ok()?;
            Some(of(served).iter().map(move |text| (name.clone(), text)))
        });
        named.flatten().map(|(name, t)| (name, Digest::of(t.as_bytes()), t.clone())).collect()
    }

    fn serves(&self) -> bool {
        self.host.issuer.serves() && self.host.issuer.authority().is_some()
    }

    /// Builds `status.witness`.
    pub(crate) fn witness_status(&self) -> Option<HostWitness> {
        if !self.is_witness() {
            return None;
        }
        let issued = self.ledger_file.ledger().issued.iter().take(256);
        let certificate = |(request, certificate): (&Digest, &String)| IssuedCertificate {
            request: request.to_string(),
            certificate: certificate.clone(),
        };
        let authority = self.host.issuer.authority();
        let fingerprint = authority.as_deref().and_then(|pem| fingerprint(pem).ok());
        Some(HostWitness {
            serves: self.host.issuer.serves(),
            authority,
            fingerprint: fingerprint.map(|digest| digest.to_string()),
            certificates: issued.map(certificate).collect(),
            voters: self.witness.voters.iter().take(256).map(connected).collect(),
        })
    }

    /// Builds the conditions of a witness. It is not a member, so corosync need not run.
    pub(crate) fn witness_facts(&self) -> Vec<ConditionUpdate> {
        let failures = self.witness.failures.values().map(|(_, why)| why.clone()).next();
        let not_running = "corosync-qnetd is not running; check that its package is installed, \
                           and see `journalctl -u pvecm-agent`";
        let why = if self.serves() { failures } else { Some(not_running.to_owned()) };
        let reason = if why.is_none() { reason::AS_WANTED } else { reason::NOT_READY };
        vec![(kind::READY, why.is_none(), reason, why.unwrap_or_default())]
    }
}

fn connected((cluster, from): (&String, &BTreeSet<IpAddr>)) -> ConnectedNodes {
    let addresses = from.iter().take(64).map(ToString::to_string).collect();
    ConnectedNodes { cluster_name: cluster.clone(), addresses }
}

async fn serve(host: Host) -> anyhow::Result<()> {
    if host.issuer.authority().is_none() {
        host.issuer.initialise().await?;
    }
    if !host.services.is_enabled(Unit::Qnetd) {
        host.services.enable(Unit::Qnetd).await?;
    }
    Ok(host.services.start(Unit::Qnetd).await?)
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use pvecm_crds::host::PveHostStatus;
    use pvecm_crds::{PveHost, PveHostSpec};

    use super::*;
    use crate::encryption::SealingKey;
    use crate::ledger_file::LedgerFile;
    use crate::observe::Identity;
    use crate::testing::{FakeHost, MemoryStore};

    fn witness(fake: &FakeHost) -> Agent {
        let ledger_file = LedgerFile::open(Arc::new(MemoryStore::default())).unwrap();
        let key = SealingKey::open(&MemoryStore::default()).unwrap();
        let own = (Identity::default(), key);
        let mut agent = Agent::new(fake.host(), "w1".parse().unwrap(), own, ledger_file);
        let spec = PveHostSpec { role: Role::Witness, ..PveHostSpec::default() };
        agent.pve_host = Some(Box::new(PveHost::new("w1", spec)));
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
        agent.pve_host.as_mut().unwrap().status = Some(status);
    }

    fn is_ready(agent: &Agent) -> (bool, String) {
        let facts = agent.witness_facts();
        let [(kind::READY, holds, _, why)] = facts.as_slice() else { panic!("{facts:?}") };
        (*holds, why.clone())
    }

    #[tokio::test(start_paused = true)]
    async fn initialises_enables_and_starts_qnetd_once() {
        let fake = FakeHost::default();
        let mut agent = witness(&fake);
        assert!(!is_ready(&agent).0);
        agent.supervise_qnetd().unwrap();
        assert!(fake.comes(|world| world.device.serves));
        let is_enabled = fake.world().device.enabled.contains(&Unit::Qnetd);
        assert!(is_enabled && fake.world().device.authority.is_some());
        tokio::time::advance(SIGN_AGAIN * 2).await;
        agent.supervise_qnetd().unwrap();
        assert_eq!(fake.world().device.starts, 1);
        assert!(is_ready(&agent).0);
    }

    #[tokio::test(start_paused = true)]
    async fn signs_a_request_once_and_forgets_it_when_withdrawn() {
        let (fake, mut agent) = serving(&["a", "b"]);
        for _ in 0..2 {
            agent.supervise_qnetd().unwrap();
            assert_eq!(fake.world().device.signed, 2);
        }
        let reported = agent.witness_status().unwrap();
        let issued =
            reported.certificates.iter().find(|c| c.request == Digest::of(b"a").to_string());
        assert_eq!(issued.unwrap().certificate, "a signed for prod");
        assert!(reported.serves && reported.certificates.len() == 2);
        ask(&mut agent, &["b"]);
        agent.supervise_qnetd().unwrap();
        assert_eq!(agent.ledger_file.ledger().issued.len(), 1);
        assert_eq!(fake.world().device.signed, 2);
    }

    #[tokio::test(start_paused = true)]
    async fn reports_a_signing_failure_and_retries_after_a_minute() {
        let (fake, mut agent) = serving(&["a"]);
        fake.world().device.signs_only_for = Some("other".to_owned());
        agent.supervise_qnetd().unwrap();
        agent.supervise_qnetd().unwrap();
        assert_eq!(fake.world().device.signed, 1);
        let (ready, why) = is_ready(&agent);
        assert!(!ready && why.contains("cannot sign a certificate request of prod"), "{why}");
        fake.world().device.signs_only_for = None;
        tokio::time::advance(SIGN_AGAIN).await;
        agent.supervise_qnetd().unwrap();
        assert!(is_ready(&agent).0 && agent.ledger_file.ledger().issued.len() == 1);
    }

    /// Certificate requests are public, so a member of the cluster `other` can submit one from the
    /// cluster `prod` as its own.
    #[tokio::test(start_paused = true)]
    async fn a_request_refused_for_one_cluster_is_still_signed_for_another() {
        let (fake, mut agent) = serving(&[]);
        ask_for(&mut agent, &[("other", &["a"]), ("prod", &["a"])]);
        fake.world().device.signs_only_for = Some("prod".to_owned());
        agent.supervise_qnetd().unwrap();
        let issued: Vec<_> = agent.ledger_file.ledger().issued.values().collect();
        assert_eq!(issued, ["a signed for prod"]);
        assert!(is_ready(&agent).1.contains("cannot sign a certificate request of other"));
    }

    /// With its old corosync.conf and the QDevice's vote, a node that was removed from a two-node
    /// cluster would form a second quorate cluster.
    #[tokio::test(start_paused = true)]
    async fn revokes_the_certificate_of_a_dead_node_permanently() {
        let (fake, mut agent) = serving(&[]);
        let revoke = |agent: &mut Agent, refused: &[&str]| {
            let status = agent.pve_host.as_mut().unwrap().status.as_mut().unwrap();
            status.clusters[0].refused = refused.iter().map(ToString::to_string).collect();
        };
        revoke(&mut agent, &["old"]);
        fake.world().device.signs_only_for = Some("other".to_owned());
        agent.supervise_qnetd().unwrap();
        assert!(is_ready(&agent).1.contains("a dead node of prod may still vote"));
        fake.world().device.signs_only_for = None;
        tokio::time::advance(SIGN_AGAIN).await;
        for refused in [&["old"][..], &[], &["old"]] {
            revoke(&mut agent, refused);
            agent.supervise_qnetd().unwrap();
            assert_eq!(fake.world().device.refused, ["old"]);
        }
        assert!(is_ready(&agent).0);
    }

    #[tokio::test(start_paused = true)]
    async fn polls_clients_and_keeps_the_list_while_qnetd_does_not_answer() {
        let (fake, mut agent) = serving(&[]);
        let reported = |agent: &Agent| {
            let nodes = agent.witness_status().unwrap().voters;
            nodes.into_iter().map(|c| (c.cluster_name, c.addresses)).collect::<Vec<_>>()
        };
        let from = |address: &str| {
            QnetdClients::from([("prod".to_owned(), [address.parse().unwrap()].into())])
        };
        let prod = |address: &str| vec![("prod".to_owned(), vec![address.to_owned()])];
        fake.world().device.voters = Some(from("10.0.0.1"));
        agent.supervise_qnetd().unwrap();
        assert_eq!(reported(&agent), prod("10.0.0.1"));
        for (voters, expected) in [(Some(from("10.0.0.2")), "10.0.0.2"), (None, "10.0.0.2")] {
            fake.world().device.voters = voters;
            tokio::time::advance(VOTERS_AGAIN).await;
            agent.supervise_qnetd().unwrap();
            assert_eq!(reported(&agent), prod(expected));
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
            change(&mut agent.pve_host.as_mut().unwrap().spec);
            agent.supervise_qnetd().unwrap();
            let world = fake.world();
            assert_eq!((world.device.signed, world.device.starts), (0, 0));
        }
        let mut member = witness(&FakeHost::default());
        member.pve_host.as_mut().unwrap().spec.role = Role::Member;
        assert_eq!(member.witness_status(), None);
    }
}
