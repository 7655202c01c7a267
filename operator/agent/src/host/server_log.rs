//! Quotes what sshd or pveproxy has logged about the failed trials of other nodes.

use std::net::IpAddr;

use ipnet::IpNet;
use pvecm_core::health::evidence::{Server, quote_server};
use pvecm_core::node::state::HostState;

use crate::host::inspect::listed_addresses;
use crate::host::trials::transfer_networks;
use crate::ports::{Host, InterfaceAddress};

/// Empty if the server has not complained in the last minute. Runs a program.
pub(crate) fn server_log(host: &Host, state: &HostState, server: Server) -> String {
    let mut addresses: Vec<IpAddr> = state.others.values().copied().collect();
    addresses.extend(state.addresses.iter().filter_map(InterfaceAddress::ip));
    addresses.extend(listed_addresses(state).filter_map(|text| text.parse::<IpAddr>().ok()));
    let mut cluster = transfer_networks(state);
    cluster.extend(addresses.into_iter().map(IpNet::from));
    quote_server(&host.inspector.server_log(server), &cluster)
}
