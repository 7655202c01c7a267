//! The trials: what Proxmox VE does between nodes, tried by the agents (ADR 30).
//!
//! A list of known causes is never complete. So a function counts as working only after it was tried,
//! and the other checks explain its failure.

mod schedule;
#[cfg(test)]
mod tests;

use std::collections::BTreeMap;
use std::net::IpAddr;

pub use schedule::{Node, Schedule};

use super::evidence::{Server, quote};

/// The port of pveproxy.
pub const PROXY_PORT: u16 = 8006;

/// Something that one node does with another.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Function {
    /// The TLS handshake with which the web interface reaches another node.
    Proxy,
    /// Root's SSH login at the management address.
    Login,
    /// The same login on the network for migration or replication.
    Transfer,
}

impl Function {
    /// The daemon that answers.
    pub const fn server(self) -> Server {
        match self {
            Self::Proxy => Server::Pveproxy,
            Self::Login | Self::Transfer => Server::Sshd,
        }
    }
}

/// One function at one address of a node.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct Trial {
    /// The node that is tried.
    pub node: String,
    /// What is tried.
    pub function: Function,
    /// The node's address.
    pub address: IpAddr,
}

impl Trial {
    /// The command that runs the trial itself. A plain `ssh` passes where a migration would fail.
    pub(super) fn command(&self) -> String {
        let only_login = if self.function == Function::Proxy { "" } else { " --login" };
        format!("pvecm-agent try {} {}{only_login}", self.node, self.address)
    }
}

/// How far a failed trial came.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Stop {
    /// No packet came back from this port.
    NoAnswer(u16),
    /// Nothing listens on the port, or a firewall rejects the connection.
    Refused,
    /// The client does not accept the node's host key.
    HostKey,
    /// The node does not accept root's key.
    Denied,
    /// pveproxy serves another certificate than /etc/pve has for its node.
    OtherCertificate,
    /// Anything else.
    Other,
}

/// Why a trial failed.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Failure {
    /// How far it came.
    pub stop: Stop,
    /// The error, as one line without a full stop.
    pub error: String,
}

impl Failure {
    /// A failure that no check can explain by its kind.
    pub fn other(error: impl Into<String>) -> Self {
        Self { stop: Stop::Other, error: error.into() }
    }

    /// Quotes all that OpenSSH's client has printed. Its last line says how far it came.
    pub fn of_ssh(output: &str) -> Self {
        let last = output.trim_end().lines().last().unwrap_or_default();
        let connection = last.strip_prefix("ssh: connect to host ");
        let port_and_reason = connection.and_then(|it| it.split_once(" port ")?.1.split_once(": "));
        let stop = match port_and_reason {
            Some((_, "Connection refused")) => Stop::Refused,
            Some((port, _)) => port.parse().map_or(Stop::Other, Stop::NoAnswer),
            None if last.contains("Host key verification failed") => Stop::HostKey,
            None if last.contains("Permission denied (") => Stop::Denied,
            None => Stop::Other,
        };
        Self { stop, error: quote(output) }
    }

    /// Whether the connection ended without a reason, as when sshd penalises earlier failures.
    fn is_dropped(&self) -> bool {
        let drops = ["Connection closed", "Connection reset", "kex_exchange_identification"];
        drops.iter().any(|start| self.error.starts_with(start))
    }

    /// Whether the connection was made, and then stayed silent. One such failure proves nothing: a
    /// firewall that starts during a login drops its answers, and a node's firewall starts soon after
    /// its join.
    fn has_timed_out(&self) -> bool {
        self.stop == Stop::Other && self.error.contains("timed out")
    }

    /// Whether sshd has seen the login. It then logs the failure, and fail2ban may count it.
    pub const fn has_reached_daemon(&self) -> bool {
        !matches!(self.stop, Stop::NoAnswer(_) | Stop::Refused)
    }
}

/// The result of a trial. A login learns the node's addresses for migration and replication.
pub type Outcome = Result<Vec<IpAddr>, Failure>;

/// What the trials of one node have shown.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Report {
    /// The failures that have lasted, also that of the node's login to itself.
    pub failures: BTreeMap<Trial, Failure>,
    /// Every known trial, and whether it has passed. One that is due again has not.
    pub has_passed: BTreeMap<Trial, bool>,
    /// A node whose database has a write that this node has not received.
    pub is_behind: Option<String>,
}

impl Report {
    /// How a trial of a node has failed.
    pub fn stop(&self, node: &str, function: Function) -> Option<Stop> {
        let is_meant = |trial: &Trial| trial.node == node && trial.function == function;
        self.failures.iter().find(|(trial, _)| is_meant(trial)).map(|(_, failure)| failure.stop)
    }
}
