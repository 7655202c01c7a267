//! Measurements of the network paths to other hosts.

use std::net::{IpAddr, SocketAddr};

use futures::future::BoxFuture;
use pvecm_core::link_quality::Measured;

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
}

/// The measurements of the network paths to other hosts.
#[derive(Debug)]
pub struct PathSurvey {
    /// The measurement of each path, or why nothing could be sent.
    pub ways: Vec<Result<Measured, HostError>>,
    /// For each local address, the MAC address of another machine that also uses it, or why that
    /// could not be checked.
    pub claimed: Vec<Result<Option<String>, HostError>>,
}

/// The network paths to the other hosts.
pub trait Network: Send + Sync {
    /// Measures the paths and checks the `own` addresses for duplicates, in parallel. Takes one to
    /// four seconds.
    fn survey(&self, ways: &[NetworkPath<'_>], own: &[NetworkPath<'_>]) -> PathSurvey;
    /// Checks that a TCP connection succeeds within three seconds.
    fn answers(&self, at: SocketAddr) -> BoxFuture<'_, Result<(), HostError>>;
}
