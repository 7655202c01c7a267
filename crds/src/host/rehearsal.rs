//! The question to a host before a move or a rename, and its answer.

use kube::KubeSchema;
use serde::{Deserialize, Serialize};

/// The addresses and names that nodes are to give up.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
pub struct EditIntent {
    /// The management addresses, each with its prefix length.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 128))]
    pub moves: Vec<IntendedEdit>,
    /// The new default gateway.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 2, max = 45))]
    pub gateway: Option<String>,
    /// The names.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 64))]
    pub renames: Vec<IntendedEdit>,
    /// The cluster's `spec.acceptedUses`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 128), inner(length(min = 1, max = 256)))]
    pub accepted: Vec<String>,
}

/// A node's present and future value.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
pub struct IntendedEdit {
    /// The node's present name.
    #[schemars(length(min = 1, max = 63))]
    pub node: String,
    /// The present value.
    #[schemars(length(min = 1, max = 63))]
    pub from: String,
    /// The future value.
    #[schemars(length(min = 1, max = 63))]
    pub to: String,
}

/// A question of `kubectl pvecm`, which it asks before it stores a spec.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
pub struct RehearsalRequest {
    /// The agent answers once for each value.
    #[schemars(range(min = 1, max = crate::LARGEST))]
    pub request: i64,
    /// What is to change.
    pub intent: EditIntent,
}

/// The agent's answers to `spec.rehearsal` and `status.cluster.rehearsal`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
pub struct HostRehearsals {
    /// The last value of `spec.rehearsal.request` that the agent has answered, or 0.
    #[schemars(range(min = 0, max = crate::LARGEST))]
    pub request: i64,
    /// One answer for each open question.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 2))]
    pub answers: Vec<HostRehearsal>,
}

/// What the agent has found when it tried an intent on copies of its files, and searched for other users.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
pub struct HostRehearsal {
    /// The question.
    pub intent: EditIntent,
    /// Why the host would refuse its edits.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 16), inner(length(max = 1024)))]
    pub refusals: Vec<String>,
    /// Why the host needs `spec.management.gateway`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 1024))]
    pub gateway_refusal: Option<String>,
    /// The first places that have a former address or name, and are not accepted.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 64))]
    pub uses: Vec<FoundUse>,
    /// After the move, the host's firewall no longer admits its former network.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub shuts_out_former_network: bool,
}

/// A place that has a former address or name. The rest of the line never leaves the host.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
pub struct FoundUse {
    /// A file and its line, or an entry of the kernel such as `socket:ceph-osd`.
    #[schemars(length(max = 256))]
    pub place: String,
    /// The address, network or name.
    #[schemars(length(max = 256))]
    pub what: String,
}
