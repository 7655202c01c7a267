//! The address that a host's own name resolves to. Proxmox VE publishes it as the node's address,
//! and uses it for proxied API calls, consoles and migrations, whichever addresses corosync has
//! (pve.md 1.1).

use std::net::IpAddr;

use super::baseline::Member;
use super::{addresses, baseline};
use crate::conf::Config;
use crate::ids::LinkNumber;
use crate::reason::Cause;
use crate::reason::{Cure, Obstacle, STEP};
use crate::situation::desired::{DesiredCluster, DesiredNode};
use crate::situation::observed::ObservedCluster;

/// `pvecm add` refuses a host whose name resolves to an address that it does not have.
pub fn foreign_address(Member { node, view }: &Member<'_>) -> Option<Obstacle> {
    let address = view.foreign_name_address()?;
    let cure = Cure::run_on([&node.host], "systemctl restart pve-cluster");
    let message = format!(
        "the name {} resolves to {address} on {}, but no interface there has that address, and \
         other nodes use it to reach the host: correct /etc/hosts there, then {STEP}",
        view.hostname, node.host
    );
    Some(Obstacle::new(Cause::NameNotResolved, message).cured_by([cure]))
}

/// Warns of each link that the spec takes away from the addresses that the members' names resolve
/// to. The old network is usually switched off afterwards, and corosync would not notice.
pub fn name_warnings(desired: &DesiredCluster, observed: &ObservedCluster) -> Vec<String> {
    let file = observed.file_in_force().and_then(|file| file.text.as_deref());
    let members = desired.nodes.iter().filter_map(|node| {
        Some((node, baseline::view(node, observed)?.fitness.name_addresses.as_ref()?))
    });
    let members: Vec<_> = members.collect();
    let parse = |text: &str| Config::parse(text).ok();
    let Some(config) = file.filter(|_| !members.is_empty()).and_then(parse) else {
        return Vec::new();
    };
    let warning = |link: LinkNumber| {
        let affected = members.iter().filter_map(|(node, resolved)| {
            let listed = config.nodes.iter().find(|listed| listed.name == node.name)?;
            let address: IpAddr = listed.addresses.get(&link)?.parse().ok()?;
            let is_left = resolved.contains(&address) && !stays(desired, node, link, address);
            is_left.then(|| format!("{} ({address})", node.name))
        });
        let affected = affected.collect::<Vec<_>>().join(", ");
        (!affected.is_empty()).then(|| {
            format!(
                "link {link} leaves the addresses that these host names resolve to: {affected}. \
                 Proxmox VE still uses them between nodes. Before you remove them, correct \
                 /etc/hosts and restart pve-cluster on each host"
            )
        })
    };
    config.links().into_iter().filter_map(warning).collect()
}

/// Whether the spec keeps a node's address of link `current` on any link.
fn stays(desired: &DesiredCluster, node: &DesiredNode, current: LinkNumber, ip: IpAddr) -> bool {
    let keeps =
        |link: LinkNumber| match (node.addresses.get(&link), addresses::network(desired, link)) {
            (Some(stated), _) => addresses::same(stated, &ip.to_string()),
            (None, Some(network)) => network.contains(&ip),
            (None, None) => link == current,
        };
    if desired.links.is_empty() {
        return LinkNumber::all().any(keeps);
    }
    desired.links.iter().map(|link| link.number).any(keeps)
}
