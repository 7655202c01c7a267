//! The limits that a link has to meet.

use serde::{Deserialize, Serialize};

/// The latency and loss limits for a path.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Limits {
    /// The maximum median round-trip time in milliseconds.
    pub round_trip_millis: u32,
    /// The maximum packet loss in percent.
    pub loss_percent: u32,
}

impl Default for Limits {
    /// Proxmox VE's documentation recommends less than 5 ms, and says that a cluster of more than
    /// three nodes is hardly stable above 10 ms. corosync retransmits lost packets, and each
    /// retransmit delays the token.
    fn default() -> Self {
        Self { round_trip_millis: 10, loss_percent: 1 }
    }
}

impl Limits {
    /// The round-trip time in microseconds above which a path is reported as slow: half the limit.
    pub fn slow_us(self) -> u64 {
        u64::from(self.round_trip_millis) * 1000 / 2
    }

    /// Formats the message for a packet loss above the limit.
    pub(super) fn lost(self, lost: u64, sent: u64) -> String {
        let per_mille = lost.saturating_mul(1000).div_ceil(sent.max(1));
        let percent = format!("{}.{}", per_mille / 10, per_mille % 10);
        let percent = percent.trim_end_matches(".0");
        let limit = self.loss_percent;
        format!("packet loss is {percent}% ({lost} of {sent}), above the limit of {limit}%")
    }
}
