//! What Proxmox VE does between nodes, done once as a trial.

use std::collections::BTreeSet;
use std::net::IpAddr;

use ipnet::IpNet;
use pvecm_core::health::trials::{Failure, Function, Outcome, Trial};

/// Tries other nodes. Each call may wait for seconds.
pub trait Trials: Send + Sync {
    /// Whether this host has Proxmox VE's tools and an SSH client.
    fn can_try(&self) -> bool;
    /// A text that changes with the files on which logins and handshakes depend. Reads /etc/pve.
    fn trial_inputs(&self) -> String;
    /// Whether this host may ban a node for its failed logins.
    fn may_ban(&self) -> bool;
    /// Connects to a node's pveproxy, and compares its certificate with the one in /etc/pve.
    fn shake_hands(&self, node: &str, address: IpAddr) -> Result<(), Failure>;
    /// Logs in with Proxmox VE's command, and asks for the node's addresses in these networks. If the
    /// node `may_ban`, a login that has failed too often is not made, and fails as before.
    fn log_in(&self, node: &str, address: IpAddr, networks: &[IpNet], may_ban: bool) -> Outcome;
    /// Logs in to a node, and has its agent try this host at the address `own`.
    fn have_try_back(&self, node: &str, address: IpAddr, own: IpAddr) -> Result<(), Failure>;
    /// The public SSH host keys of the machine at an address, in Base64. Empty if it does not answer.
    fn host_keys(&self, _address: IpAddr) -> BTreeSet<String> {
        BTreeSet::new()
    }
    /// Whether the pveproxy at an address has a certificate from this authority, or has this custom one.
    fn is_certified(&self, _address: IpAddr, _authority: &str, _custom: &str) -> bool {
        false
    }
    /// The number of the last write to config.db.
    fn database_version(&self) -> Option<u64>;

    /// Runs one trial.
    fn run_trial(&self, trial: &Trial, networks: &[IpNet], may_ban: bool) -> Outcome {
        let Trial { node, function, address } = trial;
        match function {
            Function::Proxy => self.shake_hands(node, *address).map(|()| Vec::new()),
            Function::Login => self.log_in(node, *address, networks, may_ban),
            Function::Transfer => self.log_in(node, *address, &[], may_ban),
        }
    }
}
