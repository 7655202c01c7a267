//! The checks of a member that rejoins with the cluster's corosync.conf or authkey.

use std::net::IpAddr;

use crate::change::ConfText;
use crate::conf::Config;
use crate::node::failure::CheckFailure;
use crate::node::state::HostState;

/// Checks that this host is a member without quorum, and that corosync can run `config` here. A
/// pmxcfs that is stopped or in local mode means that an administrator is separating the host.
pub fn may_rejoin(config: &ConfText, state: &HostState) -> Result<(), CheckFailure> {
    if state.pmxcfs_conf.is_none() || state.quorate() || state.writable {
        return Err(CheckFailure::NotLockedOut);
    }
    let config = Config::parse(&config.text)
        .map_err(|error| CheckFailure::InvalidConfig(Box::new(error)))?;
    let own = config.nodes.iter().find(|node| node.name.as_str() == state.hostname);
    let has = |ip: IpAddr| state.addresses.iter().any(|address| address.ip() == Some(ip));
    let exists = |address: &String| address.parse().ok().is_none_or(has);
    if own.is_some_and(|node| node.addresses.values().all(exists)) {
        Ok(())
    } else {
        Err(CheckFailure::NotListedAsItself)
    }
}

/// Checks that corosync runs `config` and has quorum. The files are not compared, because pmxcfs
/// now overwrites the local one with whatever /etc/pve has.
pub fn has_rejoined(config: &ConfText, state: &HostState) -> Result<(), CheckFailure> {
    crate::node::verify::runs(state, config.version)?;
    if state.quorate() { Ok(()) } else { Err(CheckFailure::NoQuorumYet) }
}
