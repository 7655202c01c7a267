//! Link faults and on-demand network measurements in a host's status. No value changes while the
//! cluster is idle.

use kube::KubeSchema;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// The quality of a network path between two hosts.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub enum LinkClass {
    /// The path is within all limits.
    Good,
    /// The round-trip time is above half of the link's limit.
    Slow,
    /// Packet loss is above the link's limit, or MTU-sized packets are dropped.
    Lossy,
    /// No packets get through.
    #[default]
    Broken,
}

/// A configured link to another member that is disconnected, slow or lossy.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
pub struct HostLinkFault {
    /// The link's number, 0 to 7.
    #[schemars(range(min = 0, max = 7))]
    pub link: i32,
    /// Node ID of the peer.
    #[schemars(range(min = 1, max = 4_294_967_295_i64))]
    pub node_id: i64,
    /// `Broken`: not connected. `Slow` and `Lossy` are derived from corosync's own pings over
    /// several minutes.
    #[serde(default)]
    pub class: LinkClass,
    /// The link counts as `Lossy` because it keeps going down.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub flaps: bool,
    /// The cause, if known, and what to do.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 1024))]
    pub message: Option<String>,
}

/// The result of the measurement that `spec.measure` requested.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
pub struct HostMeasured {
    /// The value of `spec.measure` that requested it.
    #[schemars(range(min = 0, max = crate::LARGEST))]
    pub request: i64,
    /// The network paths to the other members, on every link.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 512))]
    pub ways: Vec<MeasuredWay>,
    /// Addresses of this host that another machine uses too, or that could not be checked.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 8))]
    pub duplicates: Vec<DuplicateAddress>,
}

/// The measurements of one network path. They are absent if no ping got a reply.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
pub struct MeasuredWay {
    /// The link's number, 0 to 7.
    #[schemars(range(min = 0, max = 7))]
    pub link: i32,
    /// Node ID of the peer.
    #[schemars(range(min = 1, max = 4_294_967_295_i64))]
    pub node_id: i64,
    /// The overall quality of the path.
    pub class: LinkClass,
    /// Median round-trip time in microseconds.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 0, max = 2_147_483_647_i64))]
    pub p50_micros: Option<i32>,
    /// 99th percentile of the round-trip time in microseconds.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 0, max = 2_147_483_647_i64))]
    pub p99_micros: Option<i32>,
    /// Maximum round-trip time in microseconds.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 0, max = 2_147_483_647_i64))]
    pub worst_micros: Option<i32>,
    /// Packet loss in thousandths.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 0, max = 1000))]
    pub loss_per_mille: Option<i32>,
    /// The largest tested packet size in bytes that got through unfragmented.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 0, max = 65_535))]
    pub path_mtu_bytes: Option<i32>,
    /// Why the path is unsuitable for corosync. Absent if it is within all limits.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 1024))]
    pub message: Option<String>,
}

/// An address of this host that another machine uses too.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
pub struct DuplicateAddress {
    /// The link's number, 0 to 7.
    #[schemars(range(min = 0, max = 7))]
    pub link: i32,
    /// The address.
    #[schemars(length(min = 1, max = 255))]
    pub address: String,
    /// The machine that uses it, or why the check failed.
    #[schemars(length(max = 1024))]
    pub message: String,
}
