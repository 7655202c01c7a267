//! The flags that give the nodes' interfaces addresses.

use serde_json::{Value, json};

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
    pub(super) fn edit(&self, spec: &mut Value, network: &str) {
        let Some(interface) = &self.interface else { return };
        let mut entry = json!({"network": network, "interface": interface});
        if let Some(bytes) = self.mtu {
            entry["mtuBytes"] = bytes.into();
        }
        let mut all = spec["networks"].as_array().cloned().unwrap_or_default();
        match all.iter_mut().find(|it| it["network"] == network) {
            Some(known) => *known = entry,
            None => all.push(entry),
        }
        spec["networks"] = all.into();
    }
}
