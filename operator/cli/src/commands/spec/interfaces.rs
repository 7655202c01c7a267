//! The flags that give the nodes' interfaces addresses.

use pvecm_crds::PveClusterSpec;
use pvecm_crds::cluster::HostNetwork;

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
    /// Adds the network to `spec.networks`, or replaces its entry.
    pub(super) fn edit(&self, spec: &mut PveClusterSpec, network: &str) {
        let Some(interface) = &self.interface else { return };
        let entry =
            HostNetwork::new(network.to_owned(), interface.clone(), self.mtu.map(i32::from));
        match spec.networks.iter_mut().find(|it| it.network == network) {
            Some(known) => *known = entry,
            None => spec.networks.push(entry),
        }
    }
}
