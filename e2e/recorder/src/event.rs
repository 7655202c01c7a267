//! The lines of the recorder's output file (the record): timestamped events of one host.
//!
//! This file is compiled into both the recorder and the end-to-end tests. They therefore share one
//! format, and the reader does not need corosync's libraries. It does no I/O.

use serde::{Deserialize, Serialize};

/// One line of a record.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Line {
    /// Milliseconds since the Unix epoch.
    pub realtime_ms: u64,
    /// Milliseconds of `CLOCK_MONOTONIC`, which does not jump when the clock is set.
    pub monotonic_ms: u64,
    /// The event. Its fields are flattened into the line, with its type in the key `event`.
    #[serde(flatten)]
    pub event: Event,
}

/// An event that a host observed.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "event", rename_all = "camelCase", rename_all_fields = "camelCase")]
pub enum Event {
    /// The recorder started. The state between the previous line and this one is unknown.
    Started,
    /// The recorder still runs. Written once a second, also while /etc/pve hangs.
    Alive,
    /// The recorder connected to corosync's quorum service.
    CorosyncConnected,
    /// The connection was lost, because corosync stopped, was killed or disconnected the recorder.
    CorosyncLost,
    /// The quorum callback; also written once per connection.
    Quorum {
        /// Whether this host's partition has quorum.
        quorate: bool,
        /// The current ring, `<representative's nodeid>.<sequence>`, both decimal.
        ring_id: String,
        /// The node IDs in this host's partition.
        members: Vec<u32>,
    },
    /// The nodelist callback, with the new members and the differences from the previous ones.
    Membership {
        /// The current ring, as in [`Event::Quorum`].
        ring_id: String,
        /// The node IDs in this host's partition.
        members: Vec<u32>,
        /// The IDs of the nodes that joined.
        joined: Vec<u32>,
        /// The IDs of the nodes that left.
        left: Vec<u32>,
    },
    /// A cmap key's value, read again after each notification and once per connection.
    Cmap {
        /// Name of the key.
        key: String,
        /// The key's value, or `null` if it does not exist.
        value: Option<CmapValue>,
    },
    /// Whether /etc/pve is writable. Written on every change, and once a second as a heartbeat.
    Writable {
        /// Also false while the mount is missing or disconnected.
        writable: bool,
    },
}

/// A cmap value, in one of the two types that the recorded keys have.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(untagged)]
pub enum CmapValue {
    /// `totem.config_version`, `runtime.members.ID.config_version`.
    Number(u64),
    /// `runtime.members.ID.status`.
    Text(String),
}
