//! The connections between two nodes: SSH for migration and replication, and TLS for the web
//! interface.

use std::net::{IpAddr, SocketAddr};

use anyhow::{Context, Result, bail, ensure};

use super::node::Node;

const PROXY_PORT: u16 = 8006;

/// Logs in at the peer's management address, and at its address in the migration network.
pub(super) fn log_in(node: &Node<'_>, peer: &Node<'_>) -> Result<()> {
    log_in_at(node, peer, node.address_of(peer)?)?;
    let datacenter = node.read("datacenter.cfg")?;
    let Some(network) = migration_network(&datacenter) else { return Ok(()) };
    let listed = peer.host.run(&["ip", "-brief", "address", "show", "to", network])?;
    let addresses: Vec<_> =
        listed.split_whitespace().filter_map(|word| word.split_once('/')).collect();
    let [(address, _prefix)] = addresses[..] else {
        bail!("{} has {} addresses in the migration network {network}", peer.name, addresses.len());
    };
    log_in_at(node, peer, address.parse()?)
}

/// Uses Proxmox VE's options, and adds only the time limits.
fn log_in_at(node: &Node<'_>, peer: &Node<'_>, address: IpAddr) -> Result<()> {
    let name = &peer.name;
    let answer = node.host.sh(&format!(
        "exec timeout 40 ssh -e none -o BatchMode=yes -o HostKeyAlias={name} \
         -o UserKnownHostsFile=/etc/pve/nodes/{name}/ssh_known_hosts -o GlobalKnownHostsFile=none \
         -o ConnectTimeout=10 root@{address} hostname --short"
    ))?;
    // Proxmox VE parses the output of its commands, so any other text breaks them.
    ensure!(answer == format!("{name}\n"), "{address} answers {answer:?}");
    Ok(())
}

/// Checks that the peer serves the certificate that /etc/pve has for it. Proxmox VE's proxy accepts
/// no other.
pub(super) fn shake_hands(node: &Node<'_>, peer: &Node<'_>) -> Result<()> {
    let address = SocketAddr::new(node.address_of(peer)?, PROXY_PORT).to_string();
    let mut client = vec!["timeout", "10", "openssl", "s_client", "-connect", &address];
    let mut stored = node.read(&format!("nodes/{}/pveproxy-ssl.pem", peer.name))?;
    if stored.is_empty() {
        stored = node.read(&format!("nodes/{}/pve-ssl.pem", peer.name))?;
        client.extend(["-CAfile", "/etc/pve/pve-root-ca.pem", "-verify_return_error"]);
    }
    let expected = first_certificate(&stored).context("/etc/pve has no certificate for it")?;
    let served = node.host.run(&client)?;
    ensure!(
        first_certificate(&served) == Some(expected),
        "{address} serves another certificate than the one in /etc/pve"
    );
    Ok(())
}

fn first_certificate(text: &str) -> Option<String> {
    let (_, rest) = text.split_once("-----BEGIN CERTIFICATE-----")?;
    let (body, _) = rest.split_once("-----END CERTIFICATE-----")?;
    Some(body.split_whitespace().collect())
}

fn migration_network(datacenter: &str) -> Option<&str> {
    let setting = datacenter.lines().find_map(|line| line.strip_prefix("migration:"))?;
    setting.trim().split(',').find_map(|part| part.strip_prefix("network="))
}
