//! The places that a plan changes, that another check covers, or that nothing reads.

use super::table::Table;
use crate::net::host_files::{HOSTS, INTERFACES};
use crate::situation::rehearsal::Intent;

/// The ends of the names of backups, and of keys and certificates, which have names only as labels.
const UNREAD: [&str; 14] = [
    "~",
    "-",
    ".bak",
    ".old",
    ".orig",
    ".save",
    ".dpkg-old",
    ".dpkg-dist",
    ".ucf-dist",
    ".crt",
    ".key",
    ".pem",
    ".pub",
    "known_hosts",
];
/// The plan changes these, or a program writes them anew. Each is a file or a directory.
const MAINTAINED: [&str; 8] = [
    "/etc/.etckeeper",
    "/etc/corosync/",
    "/etc/pve/corosync.conf",
    "/etc/pve/ha/",
    "/etc/pve/priv/pvecm-removed/",
    "/etc/issue",
    "/etc/lvm/archive/",
    "/etc/lvm/backup/",
];
/// A rename changes these, refuses them itself, or leaves a name that is not the host's. The former name
/// stays in /etc/hosts, so a storage still finds its server.
const WITHOUT_NAMES: [&str; 17] = [
    "/etc/hostname",
    "/etc/hosts",
    "/etc/mailname",
    "/etc/passwd",
    "/etc/shadow",
    "/etc/group",
    "/etc/gshadow",
    "/etc/mdadm/mdadm.conf",
    "/etc/pvecm-agent/",
    "/etc/pve/priv/authorized_keys",
    "/etc/pve/storage.cfg",
    "/etc/pve/jobs.cfg",
    "/etc/pve/replication.cfg",
    "/etc/pve/user.cfg",
    "/etc/pve/domains.cfg",
    "/etc/pve/notifications.cfg",
    "/etc/pve/mapping/",
];
/// A name for a machine is no use of it. Each step of a move checks that the API server answers.
const WITHOUT_NEIGHBOURS: [&str; 2] = [HOSTS, "/etc/pvecm-agent/"];
/// The options of an interface that a move changes.
const ADDRESS_OPTIONS: [&str; 6] =
    ["address", "netmask", "network", "broadcast", "gateway", "pointopoint"];
/// corosync's addresses are links, and these time servers follow the host's addresses by themselves.
const FOLLOWING_DAEMONS: [&str; 3] = ["corosync", "chronyd", "ntpd"];

/// What counts as a use in a line.
#[derive(Clone, Copy)]
#[expect(clippy::struct_excessive_bools, reason = "each is an independent kind of use")]
pub(super) struct Wanted {
    pub names: bool,
    pub addresses: bool,
    /// Networks and ranges that contain a former address.
    pub networks: bool,
    /// Other machines in the former network, which the node no longer reaches directly.
    pub neighbours: bool,
}

impl Wanted {
    pub const ADDRESSES: Self =
        Self { names: false, addresses: true, networks: false, neighbours: false };
}

fn is_among(paths: &[&str], path: &str) -> bool {
    paths.iter().any(|known| *known == path || known.ends_with('/') && path.starts_with(known))
}

pub(super) fn is_ignored(path: &str, text: &str) -> bool {
    // The agent follows a server on a node by itself (ADR 32).
    let follows_server = path == "/etc/pvecm-agent/bootstrap.yaml"
        && text.lines().any(|line| line == "tlsServerName: pvecm-server");
    // FUSE gives this name to a replaced file that is still open.
    path.contains("/.fuse_hidden")
        || follows_server
        || is_among(&MAINTAINED, path)
        || UNREAD.iter().any(|end| path.ends_with(end))
}

pub(super) fn wanted_in_file(intent: &Intent, path: &str, line: &str) -> Wanted {
    let key = line.split(|c: char| c.is_whitespace() || ":=".contains(c)).find(|it| !it.is_empty());
    let key = key.unwrap_or_default();
    let name = path.rsplit('/').next().unwrap_or_default();
    let is_of_guest =
        path.starts_with("/etc/pve/") && name.starts_with(|c: char| c.is_ascii_digit());
    // Its rules admit the node's clients.
    let is_firewall = name.rsplit('.').next() == Some("fw");
    let is_of_interfaces = path.starts_with(INTERFACES);
    let is_moved = match path {
        HOSTS => {
            let mut names = line.split_whitespace().filter_map(|word| word.split('.').next());
            names.any(|name| {
                intent.moves.iter().any(|it| it.node.as_str().eq_ignore_ascii_case(name))
            })
        }
        "/etc/pve/datacenter.cfg" => ["migration", "replication"].contains(&key),
        _ => is_of_interfaces && ADDRESS_OPTIONS.contains(&key),
    };
    let is_other_name = match path {
        "/etc/postfix/main.cf" => ["myhostname", "mydestination"].contains(&key),
        _ => is_of_guest && ["name", "hostname", "tags"].contains(&key),
    };
    Wanted {
        names: !is_other_name && !is_among(&WITHOUT_NAMES, path),
        addresses: !is_moved,
        // A guest's rule for the network is meant for its clients.
        networks: !is_of_guest,
        neighbours: !is_of_guest && !is_firewall && !is_among(&WITHOUT_NEIGHBOURS, path),
    }
}

/// The place and the text of an entry that a move does not take care of.
pub(super) fn kernel_entry(table: Table, line: &str) -> Option<(String, String)> {
    let words: Vec<&str> = line.split_whitespace().collect();
    let first = *words.first()?;
    let place = match table {
        Table::Routes => {
            let is_of_address = line.contains("proto kernel") || line.contains("proto ra");
            let is_gateway =
                first == "default" && !words.contains(&"table") && !words.contains(&"src");
            (!is_of_address && !is_gateway).then(|| format!("route:{first}"))?
        }
        Table::Rules => format!("rule:{}", first.trim_end_matches(':')),
        Table::PacketFilter => {
            let translates = |word: &&str| {
                ["snat", "dnat", "masquerade", "netmap"]
                    .contains(&word.to_ascii_lowercase().as_str())
            };
            format!("nat:{}", words.iter().copied().find(translates)?.to_ascii_uppercase())
        }
        Table::Sockets => {
            let program = line.split('"').nth(1).unwrap_or("kernel");
            let bound = words.get(4).filter(|_| !FOLLOWING_DAEMONS.contains(&program))?;
            return Some((format!("socket:{program}"), format!("{program} {bound}")));
        }
    };
    Some((place, line.to_owned()))
}
