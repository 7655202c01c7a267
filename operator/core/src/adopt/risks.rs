//! What works today and fails sooner than it has to. What a line of the file does by itself is
//! `lint`'s to say; here is what follows from the cluster as a whole.

use std::net::IpAddr;

use super::hosts::Member;
use super::{Findings, Kind};
use crate::conf::Config;
use crate::ha::{MAX_STALL_MILLIS, stall_millis};

pub(super) fn look(config: &Config, members: &[Member<'_>], found: &mut Findings) {
    transport(config, found);
    links(config, found);
    votes(config, found);
    addresses(members, found);
    qnetd_on_member(config, members, found);
    watchdog(config, members, found);
}

/// Lint finds QNetd on a ring address. Only the hosts know their other addresses.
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

/// Lint reports long timers in any file. Only the hosts show whether HA makes them a risk.
fn watchdog(config: &Config, members: &[Member<'_>], found: &mut Findings) {
    let stall = stall_millis(config);
    let uses_ha = members.iter().any(|member| member.view.connected && member.view.ha.is_in_use());
    if uses_ha && stall > MAX_STALL_MILLIS {
        let sentence = format!(
            "HA is in use, and one failed node stalls the cluster for {stall} ms, so the watchdog can \
             reset the other nodes; lower `totem.tokenMillis` or `totem.consensusMillis` until token \
             and consensus add up to at most {MAX_STALL_MILLIS} ms"
        );
        found.add(Kind::Risk, sentence);
    }
}

/// What goes wrong there goes wrong in the clear, on the one link that there can be.
fn transport(config: &Config, found: &mut Findings) {
    let transport = config.transport();
    if !transport.is_knet() {
        let sentence = format!(
            "`transport: {transport}`: one link and no encryption, and corosync is about to drop it; it is \
             adopted as it is, and moved to knet by `totem.transport: Knet`, for which all stop at once \
             (it waits for your approval)"
        );
        found.add(Kind::Risk, sentence);
    }
}

fn links(config: &Config, found: &mut Findings) {
    let links = config.links();
    if let (Some(only), 1) = (links.first(), links.len())
        && config.nodes.len() > 1
        && config.transport().is_knet()
    {
        let sentence = format!(
            "link {only} is the only one: when its network fails, every node is alone; add a second \
             one to `links`"
        );
        found.add(Kind::Risk, sentence);
    }
}

fn votes(config: &Config, found: &mut Findings) {
    let quorum = &config.quorum;
    let sum: u32 = config.nodes.iter().map(crate::conf::Node::votes).sum();
    if quorum.two_node {
        found.add(
            Kind::Risk,
            "`two_node: 1`: one node alone stays quorate, and when both lose sight of each other \
             both do and guests may run twice; members and votes cannot be changed while it is there",
        );
    }
    if let Some(device) = &quorum.device {
        let sentence = format!(
            "a QDevice (`model: {}`) votes: it stays as it is, and members and votes cannot be changed \
             while it is there",
            device.model
        );
        found.add(Kind::Unmanaged, sentence);
    } else if sum.is_multiple_of(2) && !quorum.two_node {
        let sentence = format!(
            "{sum} votes and no QDevice: a split into halves leaves nobody quorate{}",
            if sum == 2 { ", and so does the loss of one node" } else { "" }
        );
        found.add(Kind::Risk, sentence);
    }
    if let Some(expected) = quorum.expected_votes {
        let sentence = format!(
            "`expected_votes: {expected}` counts in place of the nodelist, which has {sum}; members and \
             votes cannot be changed while it is there"
        );
        found.add(Kind::Risk, sentence);
    }
}

/// corosync logs no error for an address that is on no card: the node runs on alone after its next start.
fn addresses(members: &[Member<'_>], found: &mut Findings) {
    for Member { node, host, view } in members.iter().filter(|m| !m.view.addresses.is_empty()) {
        for (link, address) in &node.addresses {
            let Ok(ip) = address.parse::<IpAddr>() else { continue };
            if !view.addresses.iter().any(|net| net.addr() == ip) {
                let sentence = format!(
                    "{address}, the address of link {link}, is on no network card of {host}"
                );
                found.add(Kind::Risk, sentence);
            }
        }
    }
}
