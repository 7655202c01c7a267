//! The checks of a member that rejoins with the cluster's corosync.conf or authkey.

use std::net::IpAddr;

use crate::change::{ConfText, Stage};
use crate::conf::{Config, Node};
use crate::kinds::rescue::host::nodes;
use crate::node::failure::CheckFailure;
use crate::node::state::HostState;

/// Checks that this host is a member without quorum, and that corosync can run `config` here. A
/// pmxcfs that is stopped or in local mode means that an administrator is separating the host.
pub fn may_rejoin(config: &ConfText, state: &HostState) -> Result<(), CheckFailure> {
    let own = locked_out_node(config, state)?;
    if has_addresses(&own, state) { Ok(()) } else { Err(CheckFailure::NotListedAsItself) }
}

/// Whether the stage expects its host to run alone afterwards, because a rescue link must follow.
pub fn stays_alone(stage: &Stage) -> bool {
    nodes(stage).len() == 1
}

/// Whether [`may_rejoin`] fails only because this host lacks a listed address. corosync then finds
/// its node by name, and runs alone.
pub fn only_lacks_address(config: &ConfText, state: &HostState) -> bool {
    locked_out_node(config, state).is_ok_and(|own| !has_addresses(&own, state))
}

fn locked_out_node(config: &ConfText, state: &HostState) -> Result<Node, CheckFailure> {
    if state.pmxcfs_conf.is_none() || state.quorate() || state.writable {
        return Err(CheckFailure::NotLockedOut);
    }
    let config = Config::parse(&config.text)
        .map_err(|error| CheckFailure::InvalidConfig(Box::new(error)))?;
    let own = config.nodes.into_iter().find(|node| node.name.as_str() == state.hostname);
    own.ok_or(CheckFailure::NotListedAsItself)
}

fn has_addresses(node: &Node, state: &HostState) -> bool {
    let has = |ip: IpAddr| state.addresses.iter().any(|address| address.ip() == Some(ip));
    node.addresses.values().all(|address| address.parse().ok().is_none_or(has))
}

/// Checks that corosync runs `config` and has quorum. The files are not compared, because pmxcfs
/// now overwrites the local one with whatever /etc/pve has.
pub fn has_rejoined(config: &ConfText, state: &HostState) -> Result<(), CheckFailure> {
    crate::node::verify::runs(state, config.version)?;
    if state.quorate() { Ok(()) } else { Err(CheckFailure::NoQuorumYet) }
}
