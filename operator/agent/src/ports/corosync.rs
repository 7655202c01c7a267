//! The running corosync.

use std::collections::{BTreeMap, BTreeSet};
use std::error::Error;

use pvecm_core::ids::{LinkNumber, NodeId};
use pvecm_core::net::link_quality::Pings;
use pvecm_core::node::state::{CorosyncView, DeviceState};

use super::error::HostError;
use super::sources::NoAnswer;

/// Why a request to corosync failed.
#[derive(Debug, thiserror::Error)]
pub enum CorosyncError {
    /// It does not run, or its connection broke.
    #[error("corosync does not run")]
    NotRunning,
    /// It has missed a deadline.
    #[error(transparent)]
    NoAnswer(#[from] NoAnswer),
    /// It answered with an error of its own.
    #[error("corosync refused: {0}")]
    Refused(#[source] Box<dyn Error + Send + Sync>),
}

/// An event from corosync. All events arrive in one order.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum CorosyncEvent {
    /// corosync's state changed and must be read again.
    Changed,
    /// The process group has these members now.
    Group(BTreeSet<NodeId>),
    /// A message was delivered.
    Message {
        /// The node that sent it, as corosync says.
        from: NodeId,
        bytes: Vec<u8>,
    },
    /// The connection broke: corosync stopped.
    Down,
}

/// The running corosync.
pub trait Corosync: Send + Sync {
    /// Returns its current state; `None` if it is not running.
    fn view(&self) -> Option<CorosyncView>;
    /// Whether each configured link is connected: the cheap part of [`Corosync::view`].
    fn links(&self) -> Option<BTreeMap<(NodeId, LinkNumber), bool>>;
    /// Whether one link to one node is connected. It costs a single request.
    fn is_connected(&self, node: NodeId, link: LinkNumber) -> bool;
    /// What knet has counted on each link that it has.
    fn pings(&self) -> BTreeMap<(NodeId, LinkNumber), Pings>;
    /// Returns the QDevice's state. corosync sends no event when its vote comes or goes (measured).
    fn device(&self) -> Option<DeviceState>;
    /// The nodes whose pmxcfs is in the process group that replicates the database.
    fn pmxcfs_members(&self) -> Option<BTreeSet<NodeId>>;
    /// How many messages this corosync has sent again.
    fn retransmits(&self) -> Option<u64>;
    /// Multicasts to the process group of the agents.
    fn send(&self, bytes: &[u8]) -> Result<(), CorosyncError>;
    /// Multicasts a message that only counts in [`Corosync::delivered`].
    fn send_echo(&self) -> Result<(), CorosyncError>;
    /// How many messages of the agents the ring has delivered. It does not ask corosync.
    fn delivered(&self) -> u64;
    /// Makes every member reload its own corosync.conf.
    fn reload(&self) -> Result<(), CorosyncError>;
    /// Sets the expected votes on all members and drops this node's QDevice votes, until the next
    /// reload or until a node joins that expects more.
    fn set_expected_votes(&self, votes: u32) -> Result<(), CorosyncError>;
    /// Gives knet a small fixed MTU until the next reload, so that it probes no path.
    fn pause_mtu_discovery(&self) -> Result<(), CorosyncError>;
    /// Ends that pause, unless a reload has ended it. `configured` is `knet_mtu` in corosync.conf.
    fn resume_mtu_discovery(&self, configured: Option<u32>) -> Result<(), CorosyncError>;
    /// Validates a configuration with this host's corosync.
    fn check(&self, text: &str) -> Result<(), HostError>;
}
