//! The QDevice: its desired state, and the reports of the nodes and of the host that runs
//! corosync-qnetd (witness).
//!
//! [`crate::whatif`] models which partition gets the votes of QNetd.

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;

use crate::ids::{ClusterName, Digest, HostName};
use crate::situation::absence::Absence;

/// The desired state of the QDevice.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum DeviceWish {
    /// The cluster has no QDevice.
    Absent,
    /// The cluster has this QDevice.
    Present(DesiredDevice),
}

/// The desired QDevice settings.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct DesiredDevice {
    /// The QNetd that provides the votes.
    pub voter: Voter,
    /// The voting algorithm.
    pub algorithm: AlgorithmWish,
    /// A counter that the administrator raises to renew the nodes' certificates.
    pub generation: u32,
}

/// The QNetd that provides the QDevice's votes.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Voter {
    /// A QNetd host (witness) that runs the agent and is managed by the operator.
    Managed {
        /// Its `PveHost`.
        witness: HostName,
        /// The address that the nodes connect to. `None` means the witness's only address.
        address: Option<IpAddr>,
    },
    /// A QNetd that the operator does not manage.
    External {
        /// The address that the nodes connect to.
        address: IpAddr,
        /// The Secret with the certificates for it.
        secret: String,
    },
}

/// The desired voting algorithm.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum AlgorithmWish {
    /// `FfSplit` with an even number of nodes, and no QDevice with an odd number.
    Auto,
    /// Fifty-fifty split: one vote, given to one of two halves.
    FfSplit,
    /// Last man standing: one vote less than the number of nodes, given to the surviving nodes.
    Lms,
}

/// The QDevice state that one node reports.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
#[expect(clippy::struct_excessive_bools, reason = "independent facts about one host")]
pub struct DeviceView {
    /// corosync-qdevice is enabled at boot.
    pub enabled: bool,
    /// corosync reports the QDevice as alive.
    pub alive: bool,
    /// corosync counts the QDevice's votes.
    pub casts: bool,
    /// Its agent cannot connect to QNetd, so the votes are about to be lost if they still count.
    pub unreachable: bool,
    /// The certificate that the daemon starts with.
    pub certificate: Option<CertificateView>,
    /// That certificate in PEM.
    pub issued: Option<String>,
    /// The staged next certificate.
    pub laid: Option<StagedCertificateView>,
}

impl DeviceView {
    /// Whether the node can rely on the QDevice's votes at the next failure.
    pub const fn is_reliable(&self) -> bool {
        self.casts && !self.unreachable
    }

    /// Whether the daemon has a certificate to start with, in use or staged.
    pub fn has_certificate(&self) -> bool {
        self.certificate.is_some() || self.laid.as_ref().is_some_and(|laid| laid.request.is_none())
    }
}

/// The client certificate that a node presents to QNetd.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct CertificateView {
    /// Digest of the CA certificate that signed it.
    pub authority: Digest,
    /// The `certificateGeneration` for which it was requested.
    pub generation: u32,
}

/// A certificate that is not in use yet.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct StagedCertificateView {
    /// The CA and the generation of the certificate.
    pub certificate: CertificateView,
    /// The signing request in PEM, until the witness has signed it.
    pub request: Option<String>,
}

/// The report of a QNetd host (witness), and whether its agent is connected.
#[derive(Debug, Clone, PartialEq, Eq)]
#[expect(clippy::struct_excessive_bools, reason = "independent facts about one host, no states")]
pub struct WitnessView {
    /// Whether the agent's heartbeat is fresh.
    pub connected: bool,
    /// Why the witness's status is invalid. Nothing is known of such a witness, and it does not
    /// count as connected.
    pub unreadable: Option<String>,
    /// `PveHost.spec.role` is `Witness`.
    pub is_witness: bool,
    /// `PveHost.spec.paused`.
    pub paused: bool,
    /// An administrator's declaration that the machine is powered off, unless it has expired.
    pub absence: Option<Absence>,
    /// corosync-qnetd is running.
    pub serves: bool,
    pub addresses: Vec<IpAddr>,
    /// Its CA certificate.
    pub authority: Option<Authority>,
    /// The cluster names that are already taken at this QNetd, each with a description of the other
    /// cluster that uses it.
    pub names: BTreeMap<ClusterName, String>,
    /// The addresses of the nodes that are connected under this cluster's name.
    pub voters: BTreeSet<IpAddr>,
    /// The certificates that it issued, in PEM, by the digest of the request.
    pub certificates: BTreeMap<Digest, String>,
    /// The certificates that it refuses because their nodes were declared dead, in PEM.
    pub revoked: BTreeSet<String>,
}

impl WitnessView {
    /// Describes the other cluster that uses this name at the witness, ignoring case. QNetd treats
    /// names that differ in case as separate clusters, but admits the nodes of each under the
    /// other's name, because NSS compares certificate names case-insensitively (measured).
    pub fn holder(&self, name: &ClusterName) -> Option<&str> {
        let is_same = |held: &ClusterName| held.as_str().eq_ignore_ascii_case(name.as_str());
        self.names.iter().find(|(held, _)| is_same(held)).map(|(_, holder)| holder.as_str())
    }
}

/// The state of the Secret for an external QNetd, without any secret data.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum SecretView {
    /// The Secret is complete, and contains this CA certificate.
    Usable(Authority),
    /// The Secret cannot be used, for this reason.
    Unusable(String),
}

/// The CA certificate of a QNetd host (witness).
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Authority {
    /// The certificate in PEM.
    pub certificate: String,
    /// SHA-256 of the certificate.
    pub fingerprint: Digest,
}
