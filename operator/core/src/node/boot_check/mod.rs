//! Decides whether a host that has just booted may start corosync with its corosync.conf.
//!
//! A host that was off while its cluster changed has an outdated corosync.conf. Its corosync then
//! either exits with code 0 (facts/corosync.md 9.2), or runs as a member although it was removed.
//! If no peer answers, the host starts anyway: after a power cut every host is in that situation,
//! and the cluster has to come up.
//!
//! This module only evaluates the copies of corosync.conf that peers and the API server return
//! (answers). `pvecm-agent gate` collects them and writes the files.

mod exit_reason;
#[cfg(test)]
mod tests;

use serde::{Deserialize, Serialize};

use crate::conf::{Config, Document, Node};
use crate::ids::{ConfigVersion, NodeName};

pub use exit_reason::{Idle, outrun};

/// The newest copy of corosync.conf on this host.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Own {
    config: Config,
    me: Node,
    /// The names that it may be listed by.
    names: Vec<String>,
}

/// Another node that the boot check can ask.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Peer {
    pub name: NodeName,
    /// Its addresses, ordered by link number.
    pub addresses: Vec<String>,
}

/// An answer: the cluster's corosync.conf according to a peer or the API server.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Said {
    /// The source of the answer, for messages.
    pub by: String,
    /// The whole file.
    pub text: String,
    /// How reliable the source is.
    pub weight: Weight,
}

/// How reliable an answer is.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Weight {
    /// A quorate member. Its file is the current one.
    Quorate,
    /// A finished `PveChange` on the API server. Its corosync.conf was active once, but may have
    /// been edited since.
    Change,
    /// A node without quorum. Its file was active once, but may be as outdated as this host's. It
    /// is ignored once a quorate member answers.
    Alone,
}

impl Said {
    /// Builds a node's answer from its files in /etc/pve and on its disk. With quorum, the file in
    /// /etc/pve counts.
    ///
    /// Without quorum the newer file counts. /etc/pve is read-only then, so a rollback writes its
    /// corosync.conf only to the local disks. The older file in /etc/pve must not keep a host from
    /// starting if the rollback put that host back into the nodelist.
    pub fn by_node(by: String, weight: Weight, (cluster, disk): (String, Option<String>)) -> Self {
        let version = |text: &String| Document::parse(text.as_bytes()).version();
        let newer =
            disk.filter(|disk| weight == Weight::Alone && version(disk) > version(&cluster));
        Self { by, text: newer.unwrap_or(cluster), weight }
    }
}

/// The marker that blocks corosync's start, with its reason. It persists across reboots.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Held {
    /// The `config_version` of the corosync.conf that does not list this host.
    pub version: ConfigVersion,
    /// The reason, as a message.
    pub because: String,
}

/// What to do before corosync starts.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Verdict {
    /// Start with the file on the disk.
    Start,
    /// This host is still a member, and must install this newer file first.
    Refresh(Said),
    /// This host is no longer a member, so corosync must not start.
    Hold(Held),
}

/// A parsed corosync.conf from a peer or the API server that belongs to this host's cluster.
struct Answer<'a> {
    said: &'a Said,
    config: Config,
}

impl Own {
    /// Picks the newest of these copies. Returns `None` if none can be parsed or the newest does
    /// not list this host. The boot check does not apply then.
    pub fn read<'a>(copies: impl IntoIterator<Item = &'a [u8]>, hostname: &str) -> Option<Self> {
        Self::read_as(copies, vec![hostname.to_owned()])
    }

    /// Like [`Self::read`], for a host that has two names during its rename.
    pub fn read_as<'a>(
        copies: impl IntoIterator<Item = &'a [u8]>,
        names: Vec<String>,
    ) -> Option<Self> {
        let read = |bytes| Config::parse(bytes).ok();
        let config = copies.into_iter().filter_map(read).max_by_key(|config| config.version)?;
        let me = config
            .nodes
            .iter()
            .find(|node| names.iter().any(|name| name == node.name.as_str()))?
            .clone();
        Some(Self { config, me, names })
    }

    /// This host's ring addresses.
    pub fn addresses(&self) -> impl Iterator<Item = &str> {
        self.me.addresses.values().map(String::as_str)
    }

    /// The other nodes in this host's nodelist.
    pub fn peers(&self) -> Vec<Peer> {
        let peer = |node: &Node| Peer {
            name: node.name.clone(),
            addresses: node.addresses.values().cloned().collect(),
        };
        self.config.nodes.iter().filter(|node| node.id != self.me.id).map(peer).collect()
    }

    /// Whether this answer comes from a quorate member, so that there is no need to wait for other
    /// peers.
    pub fn is_settled_by(&self, said: &Said) -> bool {
        said.weight == Weight::Quorate && self.parse_answer(said).is_some()
    }

    /// Decides whether corosync may start, from the peers' answers and any blocking marker left by
    /// an earlier boot.
    pub fn decide(&self, said: &[Said], before: Option<&Held>) -> Verdict {
        let mut answers: Vec<Answer<'_>> =
            said.iter().filter_map(|said| self.parse_answer(said)).collect();
        let is_quorate = |answer: &Answer<'_>| answer.said.weight == Weight::Quorate;
        if answers.iter().any(is_quorate) {
            answers.retain(|answer| answer.said.weight != Weight::Alone);
        }
        let is_back =
            answers.iter().any(|answer| is_quorate(answer) && self.is_listed(&answer.config));
        answers.retain(|answer| answer.config.version > self.config.version);
        let newest = answers.iter().map(|answer| answer.config.version).max();
        if let Some(held) = before.filter(|held| !is_back && newest <= Some(held.version)) {
            return Verdict::Hold(held.clone());
        }
        answers.retain(|answer| Some(answer.config.version) == newest);
        let Some(first) = answers.first() else { return Verdict::Start };
        if answers.iter().all(|answer| !self.is_listed(&answer.config)) {
            return Verdict::Hold(self.held(first));
        }
        // If two files have the same version, this host cannot know which one is current.
        let is_one = answers.iter().all(|answer| answer.said.text == first.said.text);
        if is_one { Verdict::Refresh(first.said.clone()) } else { Verdict::Start }
    }

    fn held(&self, answer: &Answer<'_>) -> Held {
        let Answer { said, config } = answer;
        let Node { name, id, .. } = &self.me;
        let because = format!(
            "version {} of corosync.conf (from {}) does not list {name} as node {id}, but version \
             {} on this host's disk does",
            config.version, said.by, self.config.version
        );
        Held { version: config.version, because }
    }

    /// Returns `None` for an invalid file or one of another cluster. The name is not enough to
    /// decide that, because a recreated cluster has the old name but none of the old nodes.
    fn parse_answer<'a>(&self, said: &'a Said) -> Option<Answer<'a>> {
        let config = Config::parse(&said.text).ok()?;
        let is_shared = |node: &Node| node.id != self.me.id && has(&config, node);
        let is_same = config.cluster_name == self.config.cluster_name
            && self.config.nodes.iter().any(is_shared);
        is_same.then_some(Answer { said, config })
    }

    /// Compares the node ID too. After a node is removed and added again with another ID, this
    /// disk's files are obsolete.
    fn is_listed(&self, config: &Config) -> bool {
        config
            .node(self.me.id)
            .is_some_and(|listed| self.names.iter().any(|name| name == listed.name.as_str()))
    }
}

fn has(config: &Config, node: &Node) -> bool {
    config.node(node.id).is_some_and(|listed| listed.name == node.name)
}
