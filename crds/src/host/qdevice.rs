//! The QDevice status of members and of witnesses, the hosts that run QNetd. It contains signing
//! requests and certificates, which are public, but never keys.

#![expect(
    clippy::struct_excessive_bools,
    reason = "`HostDevice` has independent facts, and `KubeSchema` copies the struct without its \
              attributes"
)]

use kube::KubeSchema;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// The QDevice state of a member.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
pub struct HostDevice {
    /// corosync-qdevice is enabled at boot.
    #[serde(default)]
    pub enabled: bool,
    /// corosync reports the QDevice as alive.
    #[serde(default)]
    pub alive: bool,
    /// corosync counts the QDevice's votes.
    #[serde(default)]
    pub casts: bool,
    /// The agent cannot connect to QNetd. corosync may count the QDevice's votes for a few more
    /// seconds.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub unreachable: bool,
    /// The certificate that corosync-qdevice starts with. Absent if there is none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub certificate: Option<HostCertificate>,
    /// The certificate in use, in PEM. The witness rejects it once this node is removed as dead.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 1, max = 8192))]
    pub issued: Option<String>,
    /// The next certificate. It is staged next to the current one until the daemon starts with it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub laid: Option<HostCertificate>,
    /// The signing request for the next certificate, in PEM, until the witness has signed it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 1, max = 4096))]
    pub request: Option<String>,
}

/// The client certificate that a node presents to QNetd.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct HostCertificate {
    /// SHA-256 of the issuing CA certificate, 64 lower-case hexadecimal digits.
    #[schemars(length(min = 64, max = 64))]
    pub authority: String,
    /// The `certificateGeneration` for which it was requested. 0 if no change installed it.
    #[schemars(range(min = 0, max = 2_147_483_647_i64))]
    pub generation: i32,
}

/// The state of a witness.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
pub struct HostWitness {
    /// corosync-qnetd is running.
    pub serves: bool,
    /// The CA certificate of the witness, in PEM.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 1, max = 8192))]
    pub authority: Option<String>,
    /// SHA-256 of that certificate, 64 lower-case hexadecimal digits.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 64, max = 64))]
    pub fingerprint: Option<String>,
    /// The certificates that it issued for the requests in `clusters`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 256))]
    #[x_kube(merge_strategy = ListMerge::Map(vec!["request".into()]))]
    pub certificates: Vec<IssuedCertificate>,
    /// The nodes that are connected to its `QNetd`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 256))]
    #[x_kube(merge_strategy = ListMerge::Map(vec!["clusterName".into()]))]
    pub voters: Vec<ConnectedNodes>,
}

/// The nodes of one cluster that are connected to a `QNetd`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct ConnectedNodes {
    /// The cluster name that the nodes report.
    #[schemars(length(min = 1, max = 255))]
    pub cluster_name: String,
    /// The IP addresses that the nodes connect from.
    #[schemars(length(max = 64), inner(length(min = 2, max = 45)))]
    pub addresses: Vec<String>,
}

/// A certificate that a witness issued.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct IssuedCertificate {
    /// SHA-256 of the signing request, 64 lower-case hexadecimal digits.
    #[schemars(length(min = 64, max = 64))]
    pub request: String,
    /// The certificate in PEM.
    #[schemars(length(min = 1, max = 8192))]
    pub certificate: String,
}

/// A cluster that a witness votes for.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
pub struct ServedCluster {
    /// The cluster name in corosync.conf, by which QNetd identifies the cluster.
    #[schemars(length(min = 1, max = 15))]
    pub cluster_name: String,
    /// Name of the `PveCluster`.
    #[schemars(length(min = 1, max = 253))]
    pub name: String,
    /// `metadata.uid` of the `PveCluster`.
    #[schemars(length(min = 1, max = 64))]
    pub uid: String,
    /// The signing requests of its nodes, in PEM.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 64), inner(length(min = 1, max = 4096)))]
    pub requests: Vec<String>,
    /// Revoked certificates in PEM: those of nodes that were removed as dead.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 64), inner(length(min = 1, max = 8192)))]
    pub refused: Vec<String>,
}
