//! Refuses a fixed MTU of knet that an interface does not carry.
//!
//! That setting turns the discovery off. Small packets still pass, so every check of a stage succeeds, and
//! the next large write to /etc/pve stalls the ring.

use std::collections::BTreeSet;

use crate::change::{Plan, Proposed};
use crate::conf::Config;
use crate::reason::{Cause, Obstacle};
use crate::situation::observed::{HostView, ObservedCluster};

const DEFAULT_MTU: u32 = 1500;

/// A fault that the cluster has already is no obstacle, so that a change can correct it.
pub fn refuse_too_large(
    before: Option<&Config>,
    plan: &Plan<Proposed>,
    observed: &ObservedCluster,
) -> Result<(), Obstacle> {
    let text = plan.stages.last().map(|stage| &stage.config.text);
    let fixed = text.filter(|text| text.contains("knet_mtu"));
    let Some(config) = fixed.and_then(|text| Config::parse(text).ok()) else { return Ok(()) };
    let known = before.map(|config| faults(config, observed)).unwrap_or_default();
    match faults(&config, observed).difference(&known).next() {
        Some(fault) => Obstacle::stop(
            Cause::MtuTooLarge,
            format!("{fault}; set `spec.totem.mtuBytes` to 0, so that corosync discovers the MTU"),
        ),
        None => Ok(()),
    }
}

fn faults(config: &Config, observed: &ObservedCluster) -> BTreeSet<String> {
    let bytes = config.totem.mtu_bytes.unwrap_or(0);
    let mut faults = BTreeSet::new();
    for node in &config.nodes {
        let name = &node.name;
        let view = observed.hosts.values().find(|view| view.hostname == name.as_str());
        for (link, address) in &node.addresses {
            let most = view.and_then(|view| stated_mtu(view, address)).unwrap_or(DEFAULT_MTU);
            if bytes > most {
                faults.insert(format!(
                    "corosync would send packets of {bytes} bytes, but link {link} of {name} has the MTU {most}"
                ));
            }
        }
    }
    faults
}

/// The MTU that /etc/network/interfaces gives the interface with this address.
fn stated_mtu(view: &HostView, address: &str) -> Option<u32> {
    let interface = view.interface_of(address.parse().ok()?)?;
    view.settings.as_ref()?.mtus.get(interface).copied()
}
