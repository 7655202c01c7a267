//! Derives a spec from corosync.conf. It contains every setting that the file has and a spec can
//! express, without defaults.

use std::collections::BTreeMap;
use std::net::IpAddr;

use ipnet::IpNet;

use super::finding::{Findings, Kind};
use super::member::Member;
use crate::conf::{
    Cipher, Config, Hash, IP_VERSION, LINK_MODE, LinkOptions, Node, TRANSPORT, TotemOptions,
    token_growth_millis,
};
use crate::ids::{HostName, LinkNumber};
use crate::pve::datacenter::{Traffic, TransferType, TransferWish};
use crate::situation::desired::{
    Approval, DesiredCluster, DesiredLink, DesiredNode, Drift, HighAvailability, MaxRisk, Removal,
    Rollout,
};

/// Returns the spec, or `None` if no node has a known host.
pub(super) fn describe(
    config: &Config,
    members: &[Member<'_>],
    found: &mut Findings,
) -> Option<DesiredCluster> {
    let networks = networks(config, members);
    let host = |listed: &Node| match members.iter().find(|member| member.node.id == listed.id) {
        Some(member) => Some(member.host.clone()),
        None => listed.name.as_str().to_ascii_lowercase().parse().ok(),
    };
    let mut nodes: Vec<_> =
        config.nodes.iter().filter_map(|it| Some(node(it, host(it)?, &networks))).collect();
    // The second vote of a single node is left from a removal. In the spec it would outlast the next join.
    if let [only] = nodes.as_mut_slice() {
        only.votes.take_if(|votes| *votes == 2);
    }
    let link = |number: LinkNumber| DesiredLink {
        number,
        network: networks.get(&number).copied(),
        options: options(config, number),
        limits: None,
    };
    let links = config.links().into_iter().map(link).collect();
    (!members.is_empty()).then(|| DesiredCluster {
        name: config.cluster_name.clone(),
        nodes,
        links,
        totem: totem(config, members, found),
        logging: config.logging,
        datacenter: datacenter(members, found),
        device: None,
        key_generation: 0,
        removes_obsolete_keys: false,
        dissolves: false,
        rollout: rollout(),
        generation: 0,
    })
}

/// Returns a link's options. A spec allows a priority only with knet.
fn options(config: &Config, link: LinkNumber) -> LinkOptions {
    let options = config.link_options(link);
    let priority = options.priority.filter(|_| config.transport().is_knet());
    LinkOptions { priority, ..options }
}

fn node(node: &Node, host: HostName, networks: &BTreeMap<LinkNumber, IpNet>) -> DesiredNode {
    let stated = node.addresses.iter().filter(|(link, _)| !networks.contains_key(link));
    DesiredNode {
        name: node.name.clone(),
        host,
        // The ID of a removed node is never reused. If the spec pinned the ID, a replacement
        // machine could not join.
        node_id: None,
        votes: node.quorum_votes,
        addresses: stated.map(|(link, address)| (*link, address.clone())).collect(),
    }
}

/// Returns the links that can be described by a network, in which each node has exactly one
/// address. Networks of two links must not overlap, because an address could then belong to either.
fn networks(config: &Config, members: &[Member<'_>]) -> BTreeMap<LinkNumber, IpNet> {
    let mut networks: BTreeMap<LinkNumber, IpNet> = BTreeMap::new();
    for link in config.links() {
        let mut found = members.iter().map(|member| network(member, link));
        let Some(Some(first)) = found.next() else { continue };
        let apart = |other: &IpNet| !other.contains(&first) && !first.contains(other);
        let is_inside = |node: &Node| {
            node.addresses
                .get(&link)
                .and_then(|it| it.parse::<IpAddr>().ok())
                .is_some_and(|ip| first.contains(&ip))
        };
        if config.nodes.iter().all(is_inside)
            && found.all(|other| other == Some(first))
            && networks.values().all(apart)
        {
            networks.insert(link, first);
        }
    }
    networks
}

/// The network of a node's address, if the host has no other address inside.
fn network(Member { node, view, .. }: &Member<'_>, link: LinkNumber) -> Option<IpNet> {
    let ip: IpAddr = node.addresses.get(&link)?.parse().ok()?;
    let network = view.addresses.iter().find(|net| net.addr() == ip)?.trunc();
    let is_one = view.addresses_in(&network).count() == 1;
    (is_one && network.prefix_len() < network.max_prefix_len()).then_some(network)
}

fn totem(config: &Config, members: &[Member<'_>], found: &mut Findings) -> TotemOptions {
    let mut totem = config.totem;
    token(config, &mut totem, found);
    crypto(config, &mut totem, found);
    compression(&mut totem, found);
    let mode = totem.link_mode.map(|mode| mode.to_string());
    if needs_restart(LINK_MODE, mode.as_deref(), members, found) {
        totem.link_mode = None;
    }
    let version = totem.ip_version.map(|version| version.to_string());
    if needs_restart(IP_VERSION, version.as_deref(), members, found) {
        totem.ip_version = None;
    }
    let transport = totem.transport.map(|transport| transport.to_string());
    if needs_restart(TRANSPORT, transport.as_deref(), members, found) {
        totem.transport = None;
    }
    totem
}

/// Converts the token timeout to the spec's base value for two nodes. Without link 0, corosync does
/// not apply `token_coefficient`, so `token` in the file is already the total (corosync.md 6.2).
fn token(config: &Config, totem: &mut TotemOptions, found: &mut Findings) {
    let Some(written) = totem.token_millis.filter(|_| !config.has_link(LinkNumber::ZERO)) else {
        return;
    };
    let growth = token_growth_millis(totem.token_coefficient_millis, config.nodes.len());
    totem.token_millis = written.checked_sub(growth).filter(|base| *base > 0);
    if totem.token_millis.is_none() {
        let message = format!(
            "`token: {written}`: without link 0, pvecm-operator adds {growth} ms for the nodes to \
             the spec's token timeout, so a spec cannot express this value"
        );
        found.add(Kind::Unmanaged, message);
    }
}

/// Sets both cipher and hash, or neither, as a spec requires. `secauth: on` implies both.
fn crypto(config: &Config, totem: &mut TotemOptions, found: &mut Findings) {
    let now = config.crypto();
    let written = totem.cipher.is_some() || totem.hash.is_some();
    let pair = (now.cipher == Cipher::None) == (now.hash == Hash::None);
    (totem.cipher, totem.hash) = (None, None);
    if pair && (written || config.secauth) {
        (totem.cipher, totem.hash) = (Some(now.cipher), Some(now.hash));
    } else if written {
        let message = format!(
            "`crypto_cipher` {} with `crypto_hash` {}: a spec must enable both or neither",
            now.cipher, now.hash
        );
        found.add(Kind::Unmanaged, message);
    }
}

/// Drops the compression threshold and level if there is no method, as a spec requires.
fn compression(totem: &mut TotemOptions, found: &mut Findings) {
    let detail = totem.compression_threshold_bytes.is_some() || totem.compression_level.is_some();
    if totem.compression.is_none() && detail {
        (totem.compression_threshold_bytes, totem.compression_level) = (None, None);
        found.add(Kind::Unmanaged, "knet compression has a threshold or level, but no method");
    }
}

/// Returns the valid migration and replication settings of datacenter.cfg. If a setting has no
/// network, the spec gets only its type.
fn datacenter(members: &[Member<'_>], found: &mut Findings) -> BTreeMap<Traffic, TransferWish> {
    let mut settings = BTreeMap::new();
    let mut current =
        members.iter().filter(|member| member.view.connected && member.view.unreadable.is_none());
    let Some(file) = current.find_map(|member| member.view.datacenter.as_ref()) else {
        return settings;
    };
    let outdated =
        members.iter().find_map(|member| member.view.fitness.version_without_replication());
    for (traffic, line) in &file.lines {
        let key = traffic.key();
        if let Some(version) = outdated.filter(|_| *traffic == Traffic::Replication) {
            let message = format!(
                "pve-cluster {version} ignores `{key}` in datacenter.cfg, so the spec leaves it \
                 out"
            );
            found.add(Kind::Unmanaged, message);
            continue;
        }
        match line {
            Ok(line) => {
                let setting = match line.network {
                    Some(_) => TransferWish::Line(*line),
                    None => TransferWish::Type(line.kind),
                };
                settings.insert(*traffic, setting);
                if line.kind == TransferType::Insecure {
                    let message = format!(
                        "`{key}: {line}` in datacenter.cfg: guest memory, including passwords and \
                         keys, is sent unencrypted; the spec keeps this setting"
                    );
                    found.add(Kind::Risk, message);
                }
            }
            Err(why) => {
                let message = format!(
                    "Proxmox VE ignores `{key}` in datacenter.cfg ({why}), so the spec leaves it \
                     out"
                );
                found.add(Kind::Unmanaged, message);
            }
        }
    }
    settings
}

/// Whether a daemon was started with a different value than the file has now. Putting the value in
/// the spec would then request a restart.
fn needs_restart(
    key: &str,
    written: Option<&str>,
    members: &[Member<'_>],
    found: &mut Findings,
) -> bool {
    let Some(written) = written else { return false };
    let started = |member: &Member<'_>| member.view.started_with.get(key).cloned();
    let others = members.iter().filter_map(|member| Some((member.host, started(member)?)));
    let mut others = others.filter(|(_, started)| started != written);
    let Some((host, started)) = others.next() else { return false };
    let message = format!(
        "`{key}` is {written} in the file, but corosync on {host} was started with {started}; set \
         it in the spec to restart corosync with the new value"
    );
    found.add(Kind::Unmanaged, message);
    true
}

/// Returns the API's default rollout settings.
const fn rollout() -> Rollout {
    Rollout {
        approval: Approval::Automatic,
        max_risk: MaxRisk::Live,
        high_availability: HighAvailability::RequireIdle,
        confirm_timeout_secs: 30,
        drift: Drift::Correct,
        removal: Removal::RefuseIfReferenced,
        paused: false,
    }
}
