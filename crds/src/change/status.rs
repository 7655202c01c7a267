//! The status of a `PveChange`.

use k8s_openapi::apimachinery::pkg::apis::meta::v1::{Condition, Time};
use kube::KubeSchema;
pub use pvecm_core::change::StageResult;
pub use pvecm_core::rollout::Outcome;
use serde::{Deserialize, Serialize};

/// The progress of the change. Written by the operator.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
pub struct PveChangeStatus {
    /// The stage that the hosts may work on, counted from 1, or 0 before the first. It never
    /// decreases.
    #[serde(default)]
    #[schemars(range(min = 0, max = 64))]
    pub released_stage: i32,
    /// `releasedStage` and the number of stages, such as `2/4`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 16))]
    pub stage: Option<String>,
    /// Set while the current stage starts a joining host: the time, by that host's own clock, at
    /// which the members stop waiting for it. The host does not begin the stage after that time.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub join_deadline: Option<Time>,
    /// The progress of each host.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 128))]
    #[x_kube(merge_strategy = ListMerge::Map(vec!["host".into()]))]
    pub hosts: Vec<HostProgress>,
    /// Encrypted secrets in transit. Only the receiving host can decrypt an entry, which is removed
    /// on receipt.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 64))]
    #[x_kube(merge_strategy = ListMerge::Map(vec!["host".into()]))]
    pub sealed: Vec<SealedFor>,
    /// Certificates that the witness (QNetd host) issued for hosts of this change, kept until they
    /// are received.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 64))]
    #[x_kube(merge_strategy = ListMerge::Map(vec!["host".into()]))]
    pub certificates: Vec<CertificateFor>,
    /// How the change ended. Absent while it is open.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[x_kube(
        validation = Rule::new("self == oldSelf").message("`outcome` is final")
    )]
    pub outcome: Option<Outcome>,
    /// The reason for the outcome.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 1024))]
    pub message: Option<String>,
    /// `Waiting`, present only while the change waits for approval. Its message says why, and what
    /// the change interrupts.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 16))]
    #[x_kube(merge_strategy = ListMerge::Map(vec!["type".into()]))]
    pub conditions: Vec<Condition>,
}

/// The progress of one host.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
pub struct HostProgress {
    /// Name of the `PveHost`.
    #[schemars(length(min = 1, max = 63))]
    pub host: String,
    /// The stage, counted from 1.
    #[schemars(range(min = 1, max = 64))]
    pub stage: i32,
    /// `Prepared`: nothing has changed yet. `Acting`: the host runs its actions or waits for its
    /// checks. `Confirmed`: the stage is applied on every host. `RolledBack`: it was rolled back.
    /// `Refused`: it did not start, and nothing changed. `Failed`: it is neither applied nor rolled
    /// back, and an administrator must intervene.
    pub result: StageResult,
    /// Details of the result. May be empty.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    #[schemars(length(max = 1024))]
    pub message: String,
}

/// A secret for one host.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
pub struct SealedFor {
    /// Name of the `PveHost` that can decrypt it.
    #[schemars(length(min = 1, max = 63))]
    pub host: String,
    /// The encrypted data, ASCII-armoured.
    #[schemars(length(min = 1, max = 16384))]
    pub data: String,
}

/// A certificate for one host.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
pub struct CertificateFor {
    /// Name of the `PveHost` that requested it.
    #[schemars(length(min = 1, max = 63))]
    pub host: String,
    /// The certificate in PEM.
    #[schemars(length(min = 1, max = 8192))]
    pub certificate: String,
}

impl PveChangeStatus {
    /// Returns a host's reason, if it has voted to roll this stage back and has not finished.
    pub fn rollback_vote(&self, host: &str, stage: i32) -> Option<&str> {
        let own = self.hosts.iter().find(|it| it.host == host && it.stage == stage)?;
        own.result.is_rollback_vote(&own.message).then_some(&own.message)
    }
}
