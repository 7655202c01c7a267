//! Checks that the hosts are exactly the cluster that corosync.conf describes.

use std::collections::BTreeMap;

use super::finding::{Findings, Kind};
use super::health::Health;
use super::member::Member;
use crate::change::ConfText;
use crate::conf::{Config, Node};
use crate::diagnosis::Problem;
use crate::ids::{HostName, NodeId};
use crate::observed::{Claim, FileView, HostView};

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
    let health = Health::of(config, &members);
    for node in missing.iter().filter(|node| !renamed.contains(&node.id)) {
        found.add(Kind::Refusal, not_enrolled(node, &health));
    }
    refuse_unreadable(hosts, found);
    for member in members.iter().filter(|member| member.view.unreadable.is_none()) {
        check_manageable(member, found);
        if member.is_current() {
            check_config(member, conf, found);
        } else {
            check_disconnected(member, &health, found);
        }
    }
    health.check(found);
    compare_authkeys(&members, config, found);
    members
}

fn not_enrolled(node: &Node, health: &Health<'_>) -> String {
    let name = &node.name;
    let enrol =
        format!("enrol it with `kubectl pvecm host enrol {}`", name.as_str().to_lowercase());
    match health.absence(node) {
        Some(problem @ Problem::Offline(_)) => format!("{problem}; once it is back, {enrol}"),
        Some(problem) => problem.to_string(),
        None => {
            format!("no PveHost reports the host name of node {name}; {enrol} and start its agent")
        }
    }
}

/// Reports a member whose agent is not connected. Its last report is history, and is not checked.
fn check_disconnected(member: &Member<'_>, health: &Health<'_>, found: &mut Findings) {
    let Member { node, host, view } = member;
    match (health.absence(node), view.declared_away()) {
        (Some(Problem::Offline(_)), Some(because)) => {
            let message = format!(
                "{host} is declared away ({because}): changes of members and votes wait for it"
            );
            found.add(Kind::Risk, message);
        }
        (Some(problem @ Problem::Offline(_)), None) => {
            let away = format!("`kubectl pvecm host away {host} --because REASON`");
            found.add(Kind::Refusal, format!("{problem}; to adopt while it is off, run {away}"));
        }
        (Some(problem), _) => found.add(Kind::Refusal, problem.to_string()),
        (None, _) => {
            let message =
                format!("the agent on {host} is not connected; run `pvecm-agent doctor` there");
            found.add(Kind::Refusal, message);
        }
    }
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

/// Checks that /etc/pve, /etc/corosync and the running daemon all have the corosync.conf that is
/// being adopted.
fn check_config(Member { node, host, view }: &Member<'_>, conf: &ConfText, found: &mut Findings) {
    if view.is_empty() {
        found.add(Kind::Refusal, Problem::NeverJoined(node.name.clone()).to_string());
        return;
    }
    let places = [("/etc/pve", &view.pmxcfs_file, SYNC), ("/etc/corosync", &view.disk_file, COPY)];
    for (place, file, repair) in places {
        let message = match file {
            None => format!("{host} has no corosync.conf in {place}"),
            Some(file) if file.digest != conf.digest => format!(
                "{host} has a corosync.conf in {place} ({}) that differs from the active one ({})",
                named(file),
                named(&FileView::from(conf))
            ),
            Some(_) => continue,
        };
        found.add(Kind::Difference, format!("{message}; {repair}"));
    }
    match view.running_version {
        None => {
            let why = view.idle.as_ref().map(|why| format!(" ({why})")).unwrap_or_default();
            let message = format!(
                "corosync is not running on {host}{why}; run `systemctl start corosync` there, \
                 and `pvecm-agent doctor` if that fails"
            );
            found.add(Kind::Refusal, message);
        }
        Some(running) if running != conf.version => {
            let version = conf.version;
            let message = format!("{host} runs version {running}, the file has version {version}");
            found.add(Kind::Difference, format!("{message}; {RELOAD}"));
        }
        Some(_) => {}
    }
    for drift in &view.drift {
        let repair = if drift.is_running() { RELOAD } else { COPY };
        found.add(Kind::Difference, format!("{host}: {drift}; {repair}"));
    }
}

const SYNC: &str = "it catches up once pve-cluster runs there and the host has quorum";
const COPY: &str = "copy /etc/pve/corosync.conf of a quorate node to /etc/corosync there";
const RELOAD: &str = "run `corosync-cfgtool -R` there; if corosync refuses the file, undo the \
                      last edit of /etc/pve/corosync.conf and raise `config_version`";

/// Describes the configuration that a host has in /etc/pve, in /etc/corosync and in the running
/// daemon.
#[must_use]
pub fn places(view: &HostView) -> String {
    if view.unreadable.is_some() {
        return "unknown, because its status cannot be read".to_owned();
    }
    if !view.connected {
        return "unknown, because its agent is not connected".to_owned();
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

fn compare_authkeys(members: &[Member<'_>], config: &Config, found: &mut Findings) {
    let current = members.iter().filter(|member| member.is_current() && !config.key_elsewhere);
    let mut keys = current.filter_map(|member| Some((member.host, member.view.authkey?)));
    let Some((first, key)) = keys.next() else { return };
    for (host, _) in keys.filter(|(_, other)| other.fingerprint != key.fingerprint) {
        let message = format!(
            "{host} has a different authkey than {first}: with encryption, the next reload would \
             drop one of them from the cluster; copy /etc/corosync/authkey from a host that \
             matches the others"
        );
        found.add(Kind::Difference, message);
    }
}

pub(super) fn files(view: &HostView) -> impl Iterator<Item = &FileView> {
    view.pmxcfs_file.iter().chain(&view.disk_file)
}
