//! Measurements of the network paths to other hosts.

use std::net::{IpAddr, SocketAddr};

use futures::future::BoxFuture;
use pvecm_core::net::link_quality::{Large, Limits, Measured};

use super::error::HostError;

/// A target address and the local address that it is reached from. Both are equal in a
/// duplicate-address check.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct NetworkPath<'a> {
    /// The network interface with the local address.
    pub nic: &'a str,
    /// The local address.
    pub from: IpAddr,
    /// The target address.
    pub address: IpAddr,
    /// The limits, which decide how many packets a clear result needs.
    pub limits: Limits,
}

/// What a peer answers to, and what could be measured that way (ADR 14).
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Reach {
    /// It answers ping.
    Ping(Measured),
    /// It drops ping, but answers on TCP port 22.
    Tcp(Measured),
    /// It answers only ARP or IPv6 neighbour discovery. Loss and latency are unknown.
    Neighbour(Large),
    /// It should be on the same Ethernet segment, but answers nothing.
    Absent,
    /// It answers nothing, and is behind a router or a tunnel. A firewall looks the same.
    Unknown,
}

impl Reach {
    /// Whether the peer answered anything.
    pub const fn is_answered(&self) -> bool {
        match self {
            Self::Ping(_) | Self::Tcp(_) | Self::Neighbour(_) => true,
            Self::Absent | Self::Unknown => false,
        }
    }

    /// Describes a measured loss that is far above the limit.
    pub fn heavy_loss(&self, limits: Limits) -> Option<String> {
        match self {
            Self::Ping(measured) | Self::Tcp(measured) => measured.heavy_loss(limits),
            Self::Neighbour(_) | Self::Absent | Self::Unknown => None,
        }
    }
}

/// The measurement of one path.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PathReport {
    /// The interface of the route to the peer.
    pub interface: String,
    /// The result.
    pub reach: Reach,
}

/// The measurements of the network paths to other hosts.
#[derive(Debug)]
pub struct PathSurvey {
    /// The measurement of each path, or why nothing could be sent.
    pub ways: Vec<Result<PathReport, HostError>>,
    /// For each local address, the MAC address of another machine that also uses it, or why that
    /// could not be checked.
    pub claimed: Vec<Result<Option<String>, HostError>>,
}

/// The network paths to the other hosts.
pub trait Network: Send + Sync {
    /// Measures the paths and checks the `own` addresses for duplicates, in parallel. Takes a
    /// fraction of a second if all paths are sound, and a few seconds otherwise.
    fn survey(&self, ways: &[NetworkPath<'_>], own: &[NetworkPath<'_>]) -> PathSurvey;
    /// The interface on which the peer's answer to one packet arrives. `None` without an answer.
    fn arrival(&self, _path: &NetworkPath<'_>) -> Option<String> {
        None
    }
    /// Checks that a TCP connection succeeds within three seconds.
    fn answers(&self, at: SocketAddr) -> BoxFuture<'_, Result<(), HostError>>;
}
