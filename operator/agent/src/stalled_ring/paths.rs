//! Finds the addresses between which corosync's packets are copied.

use std::net::{IpAddr, SocketAddr};

use anyhow::Context as _;
use pvecm_core::conf::Node;
use pvecm_core::ids::LinkNumber;
use pvecm_core::node::rescue::new_links;

use super::rescue::Rescue;
use crate::adapters::{CopyPath, resolve};

/// Pairs each old link with each new one, for every peer.
pub fn paths(rescue: &Rescue, hostname: &str) -> anyhow::Result<Vec<CopyPath>> {
    let config = rescue.config()?;
    let own = config.nodes.iter().find(|node| node.name.as_str() == hostname);
    let own = own.with_context(|| format!("the rescue's corosync.conf has no node {hostname}"))?;
    let new_links = new_links(&rescue.stage);
    let mut paths = Vec::new();
    for peer in config.nodes.iter().filter(|node| node.id != own.id) {
        for old in &config.links() - &new_links {
            let new_ends = new_links.iter().flat_map(|new| ends(own, peer, *new));
            let old_ends = ends(own, peer, old);
            for (new_own, new_peer) in new_ends {
                paths.extend(old_ends.iter().map(|&(old_own, old_peer)| {
                    let old_peer = SocketAddr::new(old_peer, config.port(old));
                    CopyPath { old_own, old_peer, new_own, new_peer }
                }));
            }
        }
    }
    Ok(paths)
}

/// The addresses of two nodes on a link. A host name can have one of each IP version.
fn ends(own: &Node, peer: &Node, link: LinkNumber) -> Vec<(IpAddr, IpAddr)> {
    let addresses =
        |node: &Node| node.addresses.get(&link).map(|it| resolve(it)).unwrap_or_default();
    let own = addresses(own);
    let with_own = |peer: IpAddr| {
        own.iter().find(|own| own.is_ipv4() == peer.is_ipv4()).map(|own| (*own, peer))
    };
    addresses(peer).into_iter().filter_map(with_own).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::stalled_ring::rescue::tests::running_rescue;

    #[test]
    fn packets_for_the_old_address_and_port_of_a_peer_go_to_its_new_address() {
        let expected = CopyPath {
            old_own: [10, 0, 0, 1].into(),
            old_peer: ([10, 0, 0, 2], 6000).into(),
            new_own: [10, 1, 0, 1].into(),
            new_peer: [10, 1, 0, 2].into(),
        };
        assert_eq!(paths(&running_rescue(), "n1").unwrap(), [expected]);
    }
}
