//! The flags that give the nodes' interfaces addresses.

use std::collections::BTreeMap;

use ipnet::IpNet;
use pvecm_core::ids::HostName;
use pvecm_crds::cluster::HostNetwork;
use pvecm_crds::host::HostAddress;
use pvecm_crds::{PveClusterSpec, PveHost};

use crate::exit::refuse;
use crate::source::live::node_name;

/// The hosts of a cluster.
pub type Hosts = BTreeMap<HostName, PveHost>;

/// The flags that let the agents give every node an address in a network.
#[derive(Debug, Default, clap::Args)]
pub struct InterfaceFlags {
    /// Give this interface of every node an address in the network, with the host part of the node's
    /// management address.
    #[arg(long, value_name = "NAME", requires = "network")]
    pub(super) interface: Option<String>,
    /// The interface's MTU.
    #[arg(long, value_name = "BYTES", requires = "interface", value_parser = clap::value_parser!(u16).range(1280..))]
    pub(super) mtu: Option<u16>,
}

impl InterfaceFlags {
    /// Adds the network to `spec.networks`, or replaces its entry. Refuses an interface if a node has
    /// its address in that network on another one.
    pub(super) fn edit(
        &self,
        spec: &mut PveClusterSpec,
        network: &str,
        hosts: &Hosts,
    ) -> anyhow::Result<()> {
        let Some(interface) = &self.interface else { return Ok(()) };
        let is_managed = spec.networks.iter().any(|it| it.network == network);
        for host in hosts.values().filter(|_| !is_managed) {
            let mut addresses = host.status.iter().flat_map(|status| &status.addresses);
            let is_misplaced = |it: &&HostAddress| {
                let own = it.cidr.parse::<IpNet>().map(|cidr| cidr.trunc().to_string());
                own.is_ok_and(|own| own == network) && it.interface != *interface
            };
            if let Some(HostAddress { interface: real, cidr }) = addresses.find(is_misplaced) {
                let node = node_name(host);
                refuse!(
                    "{node} has {cidr} on {real}, and not on {interface}; leave the interface out"
                );
            }
        }
        let entry =
            HostNetwork::new(network.to_owned(), interface.clone(), self.mtu.map(i32::from));
        match spec.networks.iter_mut().find(|it| it.network == network) {
            Some(known) => *known = entry,
            None => spec.networks.push(entry),
        }
        Ok(())
    }
}
