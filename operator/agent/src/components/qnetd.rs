//! The work of a witness, the host that runs corosync-qnetd. It keeps QNetd running and signs the
//! certificate requests of its clusters' nodes.
//!
//! A witness takes part in no change. A certificate stays in the agent's state file (ledger) while
//! it is requested, so that each request is signed once.

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;

use pvecm_core::ids::{ClusterName, Digest};
use pvecm_core::node::ledger::Ledger;
use pvecm_core::node::repair::{Retry, Work};
use pvecm_crds::host::{ConnectedNodes, HostWitness, IssuedCertificate, ServedCluster};

use crate::base::certificate::fingerprint;
use crate::components::env::Env;
use crate::host::backoff::Backoff;
use crate::host::ledger_file::{LedgerError, LedgerFile};
use crate::ports::{Host, HostError, QnetdClients, Unit};

/// The retries of a failed signature or revocation.
const SIGN_AGAIN: Retry = Retry::every(60);
/// How often QNetd's clients are listed.
const LIST_CLIENTS: Retry = Retry::every(5);

/// Why a witness is not ready.
#[derive(Debug, thiserror::Error)]
pub(crate) enum QnetdFault {
    #[error(
        "corosync-qnetd is not running; check that its package is installed, and see `journalctl \
         -u pvecm-agent`"
    )]
    NotRunning,
    #[error("cannot sign a certificate request of {0}: {1}")]
    Sign(ClusterName, HostError),
    #[error("a dead node of {0} may still vote: {1}")]
    Revoke(ClusterName, HostError),
}

/// A cluster, and the digest of one of its requests or certificates.
type Key = (ClusterName, Digest);

/// A signature or revocation that has failed.
#[derive(Debug)]
struct Failure {
    fault: QnetdFault,
    backoff: Backoff,
}

/// The in-memory state of a witness.
#[derive(Debug)]
pub(crate) struct Qnetd {
    starts: Backoff,
    failures: BTreeMap<Key, Failure>,
    /// QNetd's clients at the last poll.
    clients: QnetdClients,
    polls: Backoff,
}

impl Default for Qnetd {
    fn default() -> Self {
        Self {
            starts: Backoff::new(Retry::USUAL),
            failures: BTreeMap::new(),
            clients: QnetdClients::default(),
            polls: Backoff::new(LIST_CLIENTS),
        }
    }
}

impl Qnetd {
    /// On a witness, starts QNetd if needed and handles certificate requests.
    pub fn supervise(
        &mut self,
        env: &Env,
        ledger_file: &mut LedgerFile,
    ) -> Result<(), LedgerError> {
        let Env { host, api, .. } = env;
        if !api.is_witness() {
            return Ok(());
        }
        // QNetd sends no events. The last list stays if it does not answer, as it may be back in a
        // moment.
        if let Some(clients) = self.polls.try_now().then(|| host.issuer.voters()).flatten() {
            self.clients = clients;
        }
        if api.pause(ledger_file.ledger()).forbids(Work::Other) {
            return Ok(());
        }
        if serves(host) && host.services.is_enabled(Unit::Qnetd) {
            self.starts.reset();
        } else {
            self.starts.restart_daemon(host, "corosync-qnetd", start);
        }
        let clusters = api.status().map(|status| status.clusters.as_slice());
        self.handle_requests(host, clusters.unwrap_or_default(), ledger_file)
    }

    /// Signs and revokes certificates. Only the cluster that the operator registered under a name
    /// gets certificates for it.
    fn handle_requests(
        &mut self,
        host: &Host,
        clusters: &[ServedCluster],
        ledger_file: &mut LedgerFile,
    ) -> Result<(), LedgerError> {
        let requests = entries(clusters, |served| &served.requests);
        let dead = entries(clusters, |served| &served.refused);
        let is_open = |digest: &Digest| requests.keys().any(|(_, known)| known == digest);
        let is_dead = |digest: &Digest| dead.keys().any(|(_, known)| known == digest);
        self.failures.retain(|(_, digest), _| is_open(digest) || is_dead(digest));
        if ledger_file.ledger().issued.keys().any(|digest| !is_open(digest)) {
            ledger_file.change(|ledger| ledger.issued.retain(|digest, _| is_open(digest)))?;
        }
        for (key @ (cluster, digest), request) in &requests {
            if !ledger_file.ledger().issued.contains_key(digest)
                && let Some(issued) = self.attempt(key, || sign(host, cluster, request))
            {
                ledger_file.change(|ledger| _ = ledger.issued.insert(*digest, issued))?;
            }
        }
        for (key @ (cluster, digest), certificate) in &dead {
            if !ledger_file.ledger().refused.contains(digest)
                && self.attempt(key, || revoke(host, cluster, certificate)).is_some()
            {
                ledger_file.change(|ledger| _ = ledger.refused.insert(*digest))?;
            }
        }
        Ok(())
    }

    /// Runs a signature or revocation, unless it has failed recently. Records a failure.
    fn attempt<T>(&mut self, key: &Key, work: impl FnOnce() -> Result<T, QnetdFault>) -> Option<T> {
        if self.failures.get(key).is_some_and(|failure| !failure.backoff.is_due()) {
            return None;
        }
        self.failures.remove(key);
        let record = |fault| {
            let mut backoff = Backoff::new(SIGN_AGAIN);
            backoff.record();
            self.failures.insert(key.clone(), Failure { fault, backoff });
        };
        work().map_err(record).ok()
    }

    /// The number of connected nodes. `None` unless this host is a witness whose QNetd runs.
    pub fn client_count(&self, env: &Env) -> Option<usize> {
        let serves = env.api.is_witness() && env.host.issuer.serves();
        serves.then(|| self.clients.values().map(BTreeSet::len).sum())
    }

    /// Why this witness is not ready.
    pub fn fault(&self, host: &Host) -> Option<&QnetdFault> {
        if !serves(host) {
            return Some(&QnetdFault::NotRunning);
        }
        self.failures.values().map(|failure| &failure.fault).next()
    }

    /// Builds `status.witness`.
    pub fn status(&self, host: &Host, ledger: &Ledger) -> HostWitness {
        let certificate = |(request, certificate): (&Digest, &String)| IssuedCertificate {
            request: request.to_string(),
            certificate: certificate.clone(),
        };
        let connected = |(cluster, from): (&String, &BTreeSet<IpAddr>)| ConnectedNodes {
            cluster_name: cluster.clone(),
            addresses: from.iter().take(64).map(ToString::to_string).collect(),
        };
        let authority = host.issuer.authority();
        let fingerprint = authority.as_deref().and_then(|pem| fingerprint(pem).ok());
        HostWitness {
            serves: host.issuer.serves(),
            authority,
            fingerprint: fingerprint.map(|digest| digest.to_string()),
            certificates: ledger.issued.iter().take(256).map(certificate).collect(),
            voters: self.clients.iter().take(256).map(connected).collect(),
        }
    }
}

/// Returns the distinct entries that `of` selects from each registered cluster.
fn entries(
    clusters: &[ServedCluster],
    of: impl Fn(&ServedCluster) -> &Vec<String>,
) -> BTreeMap<Key, &String> {
    let named = clusters.iter().filter_map(|served| {
        let name: ClusterName = served.cluster_name.parse().ok()?;
        Some(of(served).iter().map(move |text| ((name.clone(), Digest::of(text.as_bytes())), text)))
    });
    named.flatten().collect()
}

fn sign(host: &Host, cluster: &ClusterName, request: &str) -> Result<String, QnetdFault> {
    let signed = host.issuer.sign(cluster, request);
    let refused = signed.as_ref().err().map(ToString::to_string);
    tracing::info!(%cluster, refused, "handled a certificate request");
    signed.map_err(|error| QnetdFault::Sign(cluster.clone(), error))
}

/// Revokes the certificate of a node that was removed as dead. If one of two nodes booted with its
/// old file, the witness's vote would give it quorum.
fn revoke(host: &Host, cluster: &ClusterName, certificate: &str) -> Result<(), QnetdFault> {
    let revoked = host.issuer.refuse(cluster, certificate);
    let failed = revoked.as_ref().err().map(ToString::to_string);
    tracing::info!(%cluster, failed, "revoking a certificate");
    revoked.map_err(|error| QnetdFault::Revoke(cluster.clone(), error))
}

fn serves(host: &Host) -> bool {
    host.issuer.serves() && host.issuer.authority().is_some()
}

async fn start(host: Host) -> Result<(), HostError> {
    if host.issuer.authority().is_none() {
        host.issuer.initialise().await?;
    }
    if !host.services.is_enabled(Unit::Qnetd) {
        host.services.enable(Unit::Qnetd).await?;
    }
    host.services.start(Unit::Qnetd).await
}
