//! Checks that the hosts are exactly the cluster that corosync.conf describes.

use std::collections::{BTreeMap, BTreeSet};

use super::finding::{Findings, Kind};
use crate::change::ConfText;
use crate::conf::{Config, Node};
use crate::ids::{HostName, NodeId};
use crate::observed::{Claim, FileView, HostView};

/// A nodelist entry and its host.
#[derive(Debug, Clone, Copy)]
pub(super) struct Member<'a> {
    pub node: &'a Node,
    pub host: &'a HostName,
    pub view: &'a HostView,
}

/// Returns the nodes whose hosts are known, in file order. Reports everything that keeps them from
/// being one healthy cluster.
pub(super) fn check<'a>(
    hosts: &'a BTreeMap<HostName, HostView>,
    config: &'a Config,
    conf: &ConfText,
    found: &mut Findings,
) -> Vec<Member<'a>> {
    let is = |node: &Node, view: &HostView| view.hostname == node.name.as_str();
    let member = |node: &'a Node| {
        let (host, view) = hosts.iter().find(|(_, view)| is(node, view))?;
        Some(Member { node, host, view })
    };
    let members: Vec<_> = config.nodes.iter().filter_map(member).collect();
    let known = |node: &&Node| members.iter().any(|member| member.node.id == node.id);
    let missing: Vec<_> = config.nodes.iter().filter(|node| !known(node)).collect();
    let unlisted = hosts.iter().filter(|(_, view)| !config.nodes.iter().any(|node| is(node, view)));
    let renamed: Vec<_> =
        unlisted.filter_map(|(host, view)| not_listed(host, view, &missing, found)).collect();
    for node in missing.iter().filter(|node| !renamed.contains(&node.id)) {
        let name = &node.name;
        let message = format!(
            "no PveHost reports the host name of node {name}; enrol it with `kubectl pvecm host \
             enrol {}` and start its agent",
            name.as_str().to_lowercase()
        );
        found.add(Kind::Refusal, message);
    }
    let all: BTreeSet<NodeId> = config.nodes.iter().map(|node| node.id).collect();
    refuse_unreadable(hosts, found);
    let readable = members.iter().copied().filter(|member| member.view.unreadable.is_none());
    let readable: Vec<_> = readable.collect();
    for member in &readable {
        check_manageable(member, found);
        check_config(member, conf, found);
        is_healthy(member, &all, found);
    }
    compare_hosts(&readable, config, found);
    members
}

/// Names the hosts with an invalid status. Nothing else is known about them.
pub(super) fn refuse_unreadable(hosts: &BTreeMap<HostName, HostView>, found: &mut Findings) {
    for (host, view) in hosts {
        let Some(error) = &view.unreadable else { continue };
        let message = format!(
            "PveHost {host} cannot be read ({error}); run `pvecm-agent doctor` on that host, \
             upgrade or restart its agent, and import again"
        );
        found.add(Kind::Refusal, message);
    }
}

/// Reports a host whose name is not in the nodelist. If it seems to be a missing node that was
/// renamed, returns that node's ID.
/// Proxmox VE stores a node's data by host name, so a renamed member loses that data.
fn not_listed(
    host: &HostName,
    view: &HostView,
    missing: &[&Node],
    found: &mut Findings,
) -> Option<NodeId> {
    let hostname = &view.hostname;
    if hostname.is_empty() {
        found.add(Kind::Refusal, format!("the agent on {host} has not reported anything yet"));
        return None;
    }
    let same = |node: &&&Node| {
        let address = |text: &String| text.parse().is_ok_and(|ip| has(view, ip));
        host.as_str() == node.name.as_str().to_lowercase() || node.addresses.values().any(address)
    };
    if let Some(node) = missing.iter().find(same) {
        let name = &node.name;
        let message = format!(
            "{host} has the host name `{hostname}`, but is node {name} of the cluster: a member \
             must not be renamed, because Proxmox VE finds its entry and guests by host name. \
             Restore the name (`hostnamectl set-hostname {name}`, and /etc/hosts), or remove node \
             {name} and join `{hostname}` as a new node"
        );
        found.add(Kind::Refusal, message);
        return Some(node.id);
    }
    let message =
        format!("{host} (`{hostname}`) is not in the nodelist of the cluster: leave it out");
    found.add(Kind::Refusal, message);
    None
}

fn has(view: &HostView, ip: std::net::IpAddr) -> bool {
    view.addresses.iter().any(|net| net.addr() == ip)
}

/// Checks that no other PveCluster manages the host, and that its agent is connected.
fn check_manageable(Member { host, view, .. }: &Member<'_>, found: &mut Findings) {
    if let Claim::Other(owner) = &view.claim {
        let message = format!("{host} is already managed by the PveCluster {owner}");
        found.add(Kind::Refusal, message);
    }
    if view.witness {
        let message = format!("{host} is enrolled as a witness: its PveHost needs `role: Member`");
        found.add(Kind::Refusal, message);
    }
    if !view.connected {
        found.add(Kind::Refusal, format!("the agent on {host} is not connected"));
    }
    if view.paused {
        found.add(Kind::Risk, format!("{host} is paused and takes part in no change"));
    }
}

/// Checks that /etc/pve, /etc/corosync and the running daemon all have the corosync.conf that is
/// being adopted.
fn check_config(Member { host, view, .. }: &Member<'_>, conf: &ConfText, found: &mut Findings) {
    let places = [("/etc/pve", &view.pmxcfs_file), ("/etc/corosync", &view.disk_file)];
    for (place, file) in places {
        let message = match file {
            None => format!("{host} has no corosync.conf in {place}"),
            Some(file) if file.digest != conf.digest => format!(
                "{host} has a corosync.conf in {place} ({}) that differs from the active one ({})",
                named(file),
                named(&FileView::from(conf))
            ),
            Some(_) => continue,
        };
        found.add(Kind::Difference, message);
    }
    match view.running_version {
        None => found.add(Kind::Refusal, format!("corosync is not running on {host}")),
        Some(running) if running != conf.version => {
            let version = conf.version;
            let message = format!("{host} runs version {running}, the file has version {version}");
            found.add(Kind::Difference, message);
        }
        Some(_) => {}
    }
    for drift in &view.drift {
        found.add(Kind::Difference, format!("{host}: {drift}"));
    }
}

/// Describes the configuration that a host has in /etc/pve, in /etc/corosync and in the running
/// daemon.
#[must_use]
pub fn places(view: &HostView) -> String {
    if view.unreadable.is_some() {
        return "unknown, because its status cannot be read".to_owned();
    }
    let file = |file: &Option<FileView>| file.as_ref().map_or("none".to_owned(), named);
    let running = view.running_version.map_or("nothing".to_owned(), |v| format!("version {v}"));
    let (pmxcfs, disk) = (file(&view.pmxcfs_file), file(&view.disk_file));
    format!("/etc/pve {pmxcfs}; /etc/corosync {disk}; running {running}")
}

/// Describes a file by its version and the first digits of its digest.
fn named(file: &FileView) -> String {
    let version = file.version.map_or("no version".to_owned(), |v| format!("version {v}"));
    let digest: String = file.digest.to_string().chars().take(12).collect();
    format!("{version}, {digest}")
}

fn is_healthy(member: &Member<'_>, all: &BTreeSet<NodeId>, found: &mut Findings) {
    let Member { host, view, .. } = member;
    if view.running_version.is_none() {
        return;
    }
    if !view.quorate {
        found.add(Kind::Refusal, format!("{host} is not quorate"));
    }
    if view.members != *all {
        let ids = |ids: &BTreeSet<NodeId>| {
            ids.iter().map(NodeId::to_string).collect::<Vec<_>>().join(", ")
        };
        let (sees, lists) = (ids(&view.members), ids(all));
        let message = format!("{host} sees the nodes {sees}, corosync.conf lists {lists}");
        found.add(Kind::Refusal, message);
    }
    if !view.pmxcfs_writable {
        found.add(Kind::Refusal, format!("/etc/pve is read-only on {host}"));
    }
}

/// Compares the hosts with each other, and reports links that are down.
fn compare_hosts(members: &[Member<'_>], config: &Config, found: &mut Findings) {
    let Some(first) = members.first() else { return };
    for member in &members[1..] {
        if member.view.running_version.is_some() && member.view.ring != first.view.ring {
            let message =
                format!("{} and {} are in different memberships", first.host, member.host);
            found.add(Kind::Refusal, message);
        }
        let keys = (first.view.authkey, member.view.authkey);
        if let (Some(one), Some(other)) = keys
            && one.fingerprint != other.fingerprint
            && !config.key_elsewhere
        {
            let message = format!(
                "{} has a different authkey than {}: with encryption, the next reload would drop \
                 one of them from the cluster; copy /etc/corosync/authkey from a host that \
                 matches the others",
                member.host, first.host
            );
            found.add(Kind::Difference, message);
        }
    }
    for member in members.iter().filter(|member| files(member.view).next().is_some()) {
        for (link, to) in &member.view.link_faults {
            let name =
                config.node(*to).map_or_else(|| to.to_string(), |node| node.name.to_string());
            let message = format!("link {link} from {} to {name} is not connected", member.host);
            found.add(Kind::Risk, message);
        }
    }
}

pub(super) fn files(view: &HostView) -> impl Iterator<Item = &FileView> {
    view.pmxcfs_file.iter().chain(&view.disk_file)
}
