//! The quality classes of a link.

use std::fmt;

use serde::{Deserialize, Serialize};

/// The quality of a network path between two hosts, from best to worst.
#[derive(
    Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize,
)]
pub enum LinkClass {
    /// The path is within all limits.
    #[default]
    Good,
    /// The round-trip time is above half of the link's limit.
    Slow,
    /// Packet loss is above the link's limit, or MTU-sized packets are dropped.
    Lossy,
    /// No packets get through.
    Broken,
}

impl fmt::Display for LinkClass {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Debug::fmt(self, f)
    }
}
