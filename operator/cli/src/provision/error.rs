//! The reasons why a host cannot be set up, each with its fix.

use pvecm_core::ids::{HostName, IdError};

use crate::exit::failure::describe;
use crate::provision::ssh::SshError;

/// A failure that concerns one host.
#[derive(Debug, thiserror::Error)]
pub enum HostError {
    #[error(transparent)]
    Ssh(#[from] SshError),
    #[error("{}", describe(.0))]
    Api(#[from] anyhow::Error),
    #[error("its host name is not usable: {0}")]
    InvalidName(IdError),
    #[error("it has no dpkg; the agent needs Proxmox VE or Debian")]
    NotDebian,
    #[error(
        "the name {0} belongs to another machine; if that machine is gone, run `kubectl pvecm host \
         replace {0}` for a member and `kubectl pvecm host remove {0}` for any other host. For a second \
         cluster, pass `-n NAME`"
    )]
    NameTaken(HostName),
    #[error(
        "this is the old system disk of {0}, from before the cluster was rebuilt; switch it off, and \
         reinstall Proxmox VE"
    )]
    OldSystemDisk(String),
    #[error("another of the hosts is also called {0}; name each host once")]
    Duplicate(HostName),
    #[error(
        "it is enrolled in the namespace {namespace} at {server}; to move it, stop managing it \
         there and delete /etc/pvecm-agent/bootstrap.yaml on the host"
    )]
    EnrolledElsewhere { server: String, namespace: String },
    #[error(
        "it still works as the PveHost {host} in the namespace {namespace} at {server}; to move it, \
         first run `kubectl delete pvehost {host} -n {namespace}` there"
    )]
    StillManaged { host: HostName, server: String, namespace: String },
    #[error(
        "the PveHost {0} has the role Member; to make it a witness, first run `kubectl pvecm host \
         remove {0}`"
    )]
    NotWitness(HostName),
    #[error(
        "it is not enrolled{}; enrol it first",
        crate::output::terms::choose(" in this namespace", "")
    )]
    NotEnrolled,
    #[error(
        "it cannot connect to the server at {0}; check the firewall, or pass --server with an \
         address that the hosts can reach"
    )]
    ApiUnreachable(String),
    #[error("pvecm-server is not installed here, so pass the agent's package with --package FILE")]
    NoPackage,
    #[error("the package is {0}, not pvecm-agent; pass the agent's package with --package")]
    WrongPackage(String),
    #[error("the package is for {package} and the host is {host}; pass another --package")]
    WrongArchitecture { package: String, host: String },
    #[error("the login reached another machine, {0}; pass the right address as an argument")]
    WrongMachine(String),
    #[error("it has this package, but its agent is down; run `pvecm-agent doctor` on the host")]
    AgentDown,
    #[error("its agent did not report within {0} s; run `pvecm-agent doctor` on the host")]
    NotConnected(u64),
}
