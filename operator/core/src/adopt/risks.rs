//! Finds weak points of a working cluster as a whole. `lint` covers single lines of the file.

use std::net::IpAddr;

use super::finding::{Findings, Kind};
use super::member::Member;
use crate::conf::Config;
use crate::ha::MAX_STALL_MILLIS;
use crate::watchdog::stall_millis;

pub(super) fn check(config: &Config, members: &[Member<'_>], found: &mut Findings) {
    transport(config, found);
    links(config, found);
    votes(config, found);
    addresses(members, found);
    qnetd_on_member(config, members, found);
    watchdog(config, members, found);
}

/// The file alone shows only a QNetd on a node's ring address. Finding one on a node's other
/// addresses needs the hosts' reports.
fn qnetd_on_member(config: &Config, members: &[Member<'_>], found: &mut Findings) {
    let qnetd = config.quorum.device.as_ref().and_then(|device| device.host.as_ref());
    let Some(qnetd) = qnetd else { return };
    let is_there = |member: &&Member<'_>| {
        member.view.addresses.iter().any(|net| qnetd.parse() == Ok(net.addr()))
            && !member.node.addresses.values().any(|address| address == qnetd)
    };
    if let Some(Member { host, .. }) = members.iter().find(is_there) {
        let message = format!(
            "the QNetd host {qnetd} is the member {host}, so the QDevice's vote is lost when that \
             node fails; run corosync-qnetd on a machine outside the cluster"
        );
        found.add(Kind::Risk, message);
    }
}

/// The lints report long timeouts in any file. Only the hosts' reports show whether HA is active,
/// which makes such timeouts a fencing risk.
fn watchdog(config: &Config, members: &[Member<'_>], found: &mut Findings) {
    let stall = stall_millis(config);
    let uses_ha = members.iter().any(|member| member.view.connected && member.view.ha.is_in_use());
    if uses_ha && stall > MAX_STALL_MILLIS {
        let message = format!(
            "HA is in use, and one failed node stalls the cluster for {stall} ms, so the watchdog \
             can reset the other nodes; lower `totem.tokenMillis` or `totem.consensusMillis` \
             until token and consensus add up to at most {MAX_STALL_MILLIS} ms"
        );
        found.add(Kind::Risk, message);
    }
}

/// Reports udp and udpu, which have one link and no encryption.
fn transport(config: &Config, found: &mut Findings) {
    let transport = config.transport();
    if !transport.is_knet() {
        let message = format!(
            "`transport: {transport}`: one link and no encryption, and a default build of \
             corosync 3.2 lacks it; it is adopted unchanged; to migrate, set `totem.transport: Knet`, which \
             stops corosync on all nodes at once and needs your approval"
        );
        found.add(Kind::Risk, message);
    }
}

fn links(config: &Config, found: &mut Findings) {
    let links = config.links();
    if let (Some(only), 1) = (links.first(), links.len())
        && config.nodes.len() > 1
        && config.transport().is_knet()
    {
        let message = format!(
            "link {only} is the only link: if its network fails, every node is isolated; add a \
             second one to `links`"
        );
        found.add(Kind::Risk, message);
    }
}

fn votes(config: &Config, found: &mut Findings) {
    let quorum = &config.quorum;
    let sum: u32 = config.nodes.iter().map(crate::conf::Node::votes).sum();
    if quorum.two_node {
        found.add(
            Kind::Risk,
            "`two_node: 1`: a single node stays quorate, so guests may run twice if the nodes \
             lose contact; add a QDevice or a third node to the spec, which also removes the \
             option",
        );
    }
    if quorum.device.is_none() && sum.is_multiple_of(2) && !quorum.two_node {
        let message = format!(
            "{sum} votes and no QDevice: a split into equal halves leaves no node quorate{}",
            if sum == 2 { ", and so does the loss of one node" } else { "" }
        );
        found.add(Kind::Risk, message);
    }
    if let Some(expected) = quorum.expected_votes {
        let message = format!(
            "`expected_votes: {expected}` overrides the nodelist's total of {sum}; remove it \
             from /etc/pve/corosync.conf, or add a node or a QDevice, which also removes it"
        );
        found.add(Kind::Risk, message);
    }
}

/// Reports link addresses that are on no interface. corosync logs no error for them, and the node
/// is isolated after its next start.
fn addresses(members: &[Member<'_>], found: &mut Findings) {
    for Member { node, host, view } in members.iter().filter(|m| !m.view.addresses.is_empty()) {
        for (link, address) in &node.addresses {
            let Ok(ip) = address.parse::<IpAddr>() else { continue };
            if !view.addresses.iter().any(|net| net.addr() == ip) {
                let message = format!(
                    "{address}, the address of link {link}, is on no network interface of {host}"
                );
                found.add(Kind::Risk, message);
            }
        }
    }
}
