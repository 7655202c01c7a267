//! Checks that the hosts are exactly the cluster that corosync.conf describes.

use std::collections::BTreeMap;

use super::finding::{Findings, Kind};
use super::member::Member;
use crate::conf::{Config, Node};
use crate::ids::{HostName, NodeName};
use crate::situation::observed::{Claim, FileView, HostView};

/// Returns the nodes whose hosts are known, in file order, and the nodes whose hosts were renamed.
/// Reports the hosts that cannot be managed as members.
pub(super) fn check<'a>(
    hosts: &'a BTreeMap<HostName, HostView>,
    config: &'a Config,
    found: &mut Findings,
) -> (Vec<Member<'a>>, Vec<NodeName>) {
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
    refuse_unreadable(hosts, found);
    for member in members.iter().filter(|member| member.view.unreadable.is_none()) {
        check_manageable(member, found);
    }
    (members, renamed)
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
/// renamed, returns that node's name.
/// Proxmox VE stores a node's data by host name, so a renamed member loses that data.
fn not_listed(
    host: &HostName,
    view: &HostView,
    missing: &[&Node],
    found: &mut Findings,
) -> Option<NodeName> {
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
        return Some(name.clone());
    }
    let message =
        format!("{host} (`{hostname}`) is not in the nodelist of the cluster: leave it out");
    found.add(Kind::Refusal, message);
    None
}

fn has(view: &HostView, ip: std::net::IpAddr) -> bool {
    view.addresses.iter().any(|net| net.addr() == ip)
}

/// Checks that no other PveCluster manages the host, and that it may be a member.
fn check_manageable(Member { host, view, .. }: &Member<'_>, found: &mut Findings) {
    if let Claim::Other(owner) = &view.claim {
        let message = format!(
            "{host} is already managed by the PveCluster {owner}; remove it from that spec"
        );
        found.add(Kind::Refusal, message);
    }
    if view.witness {
        let message = format!("{host} is enrolled as a witness: its PveHost needs `role: Member`");
        found.add(Kind::Refusal, message);
    }
    if view.paused {
        found.add(Kind::Risk, format!("{host} is paused and takes part in no change"));
    }
}

/// Describes the configuration that a host has in /etc/pve, in /etc/corosync and in the running
/// daemon.
pub fn places(view: &HostView) -> String {
    if view.unreadable.is_some() {
        return "unknown, because its status cannot be read".to_owned();
    }
    if !view.connected {
        return "unknown, because its agent is not connected".to_owned();
    }
    let file = |file: &Option<FileView>| file.as_ref().map_or("none".to_owned(), named);
    let running = view.running_version.map_or("nothing".to_owned(), |v| format!("version {v}"));
    let pmxcfs = file(&view.pmxcfs_file);
    let disk = file(&view.disk_file);
    format!("/etc/pve {pmxcfs}; /etc/corosync {disk}; running {running}")
}

/// Describes a file by its version and the first digits of its digest.
fn named(file: &FileView) -> String {
    let version = file.version.map_or("no version".to_owned(), |v| format!("version {v}"));
    let digest: String = file.digest.to_string().chars().take(12).collect();
    format!("{version}, {digest}")
}

pub(super) fn files(view: &HostView) -> impl Iterator<Item = &FileView> {
    view.pmxcfs_file.iter().chain(&view.disk_file)
}
