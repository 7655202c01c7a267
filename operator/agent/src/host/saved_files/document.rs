//! The stored form of one node's files.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;

use ipnet::IpNet;
use pvecm_core::ids::{Digest, NodeName};
use pvecm_core::net::host_files::{HOSTS, INTERFACES, PENDING_INTERFACES};
use serde::{Deserialize, Serialize};

pub(crate) const FORMAT: u32 = 1;
/// A document travels as a string in one message of corosync, which may have 1 MiB.
pub(crate) const MAX_BYTES: usize = 256 << 10;
/// A restore writes these, and the files in /etc/network that the first one sources.
pub(crate) const RESTORED: [&str; 4] = [INTERFACES, HOSTS, "/etc/resolv.conf", "/etc/vzdump.conf"];

pub(crate) const USUAL_MODE: u32 = 0o644;

/// The contents of files, by path.
pub(crate) type Texts = BTreeMap<String, String>;

/// One node's files, with the facts that a restore needs to check its result.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct Document {
    pub format: u32,
    pub node: NodeName,
    /// /etc/machine-id, which each installation generates.
    pub machine_id: String,
    /// Grows when a new installation has been offered the files of the former one.
    pub installation: u32,
    /// When the agent first found this installation in a cluster.
    pub member_since_secs: Option<i64>,
    /// Grows with each change of the content.
    pub serial: u64,
    pub changed_secs: i64,
    pub files: Texts,
    /// The permission bits of those that do not have [`USUAL_MODE`]. Version 0.2.0 has saved none.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub modes: BTreeMap<String, u32>,
    /// The files that are unreadable or too large.
    pub left_out: BTreeSet<String>,
    /// The permanent MAC address of each card that the files name.
    pub cards: BTreeMap<String, String>,
    /// The addresses in the files that the kernel had.
    pub addresses: BTreeSet<IpNet>,
    pub peers: BTreeMap<String, Peer>,
    pub packages: BTreeSet<String>,
}

/// The addresses of another node.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Peer {
    pub management: Option<IpAddr>,
    pub links: BTreeSet<IpAddr>,
}

impl Peer {
    pub fn addresses(&self) -> impl Iterator<Item = IpAddr> {
        self.links.iter().copied().chain(self.management)
    }
}

/// Orders the documents of one node. The greatest is kept.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct Rank {
    installation: u32,
    /// An installation that has joined without an offer loses to the former one.
    member_since_secs: Reverse<i64>,
    serial: u64,
    digest: Digest,
}

/// Why bytes are no document. No message quotes a file's content.
#[derive(Debug, PartialEq, Eq, thiserror::Error)]
pub(crate) enum Invalid {
    #[error("they are larger than {} KiB", MAX_BYTES >> 10)]
    TooLarge,
    #[error("they are damaged at line {0}, column {1}; use the copy of another node")]
    Damaged(usize, usize),
    #[error("they have the format {0}; install a newer version of the agent")]
    Format(u32),
    #[error("{0:?} is not a plain absolute path; use the copy of another node")]
    Path(String),
}

impl Document {
    pub fn parse(bytes: &[u8]) -> Result<Self, Invalid> {
        #[derive(Deserialize)]
        struct Head {
            format: u32,
        }
        if bytes.len() > MAX_BYTES {
            return Err(Invalid::TooLarge);
        }
        let damaged = |error: serde_json::Error| Invalid::Damaged(error.line(), error.column());
        let Head { format } = serde_json::from_slice(bytes).map_err(damaged)?;
        if format != FORMAT {
            return Err(Invalid::Format(format));
        }
        let document: Self = serde_json::from_slice(bytes).map_err(damaged)?;
        match document.files.keys().find(|path| !is_plain(path)) {
            Some(path) => Err(Invalid::Path(path.clone())),
            None => Ok(document),
        }
    }

    pub fn text(&self) -> String {
        serde_json::to_string(self).unwrap_or_default() + "\n"
    }

    /// `text` is the stored form, which may have the fields of a newer agent.
    pub fn rank(&self, text: &str) -> Rank {
        Rank {
            installation: self.installation,
            member_since_secs: Reverse(self.member_since_secs.unwrap_or(i64::MAX)),
            serial: self.serial,
            digest: Digest::of(text.as_bytes()),
        }
    }

    /// The files that a restore writes.
    pub fn restored_files(&self) -> Texts {
        let mut files = self.files.clone();
        files.retain(|path, _| is_restored(path));
        files
    }

    /// The text of all files that configure interfaces.
    pub fn network_text(&self) -> String {
        let network = self.files.iter().filter(|(path, _)| is_network(path));
        network.map(|(_, text)| text.as_str()).collect::<Vec<_>>().join("\n")
    }
}

pub(crate) fn is_plain(path: &str) -> bool {
    let is_name = |part: &str| !["", ".", ".."].contains(&part) && !part.contains(char::is_control);
    path.strip_prefix('/').is_some_and(|rest| rest.split('/').all(is_name))
}

pub(crate) fn is_network(path: &str) -> bool {
    path.starts_with("/etc/network/") && path != PENDING_INTERFACES
}

pub(crate) fn is_restored(path: &str) -> bool {
    is_network(path) || RESTORED.contains(&path)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::host_files::saved_text;

    #[test]
    fn the_stored_document_keeps_its_bytes() {
        for release in pvecm_compat::COPY_RELEASES {
            let released = pvecm_compat::stored(release, "host-files/n1.json");
            assert_eq!(Document::parse(released.as_bytes()).unwrap().text(), released);
        }
    }

    #[test]
    fn bad_input_is_refused_with_its_cause_and_without_its_content() {
        let edited = |from, to: &str| {
            Document::parse(saved_text().replace(from, to).as_bytes()).unwrap_err()
        };
        assert_eq!(edited("\"format\":1", "\"format\":2"), Invalid::Format(2));
        assert_eq!(edited("bond0", &"x".repeat(MAX_BYTES)), Invalid::TooLarge);
        for path in ["/etc/network/../shadow", "etc/hosts", "/etc/network/"] {
            assert_eq!(edited("/etc/fstab", path), Invalid::Path(path.to_owned()));
        }
        for (from, to) in [("]}\n", ""), ("\"n1\"", "\"../secret\""), (":7,", ":\"secret\",")] {
            let message = edited(from, to).to_string();
            assert!(message.contains("damaged") && !message.contains("secret"), "{message}");
        }
    }
}
