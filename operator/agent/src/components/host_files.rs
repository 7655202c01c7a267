//! Saves this node's own files, and exchanges the documents of all nodes with the other agents (ADR 39).

use std::collections::BTreeMap;
use std::time::Duration;

use pvecm_core::ids::{NodeId, NodeName};
use serde::{Deserialize, Serialize};
use tokio::time::Instant;

use crate::components::env::Env;
use crate::components::exchange::{Exchange, Topic};
use crate::host::host_edit::write;
use crate::host::job::Job;
use crate::host::saved_files::capture::{Capture, Peers};
use crate::host::saved_files::document::{Document, Peer, Rank};
use crate::host::saved_files::store;
use crate::host::small_file::Stored;
use crate::ports::{Host, HostError};

const INTERVAL: Duration = Duration::from_secs(30);

/// The rank and the stored form of each node's document.
type Documents = BTreeMap<NodeName, (Rank, String)>;

/// What an agent tells the others.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Announcement {
    stored: BTreeMap<NodeName, Rank>,
    /// One document that another agent lacks.
    document: Option<String>,
}

impl Topic for Announcement {
    const KEY: &'static str = "hostFiles";
}

/// The documents of the cluster's nodes.
#[derive(Debug, Default)]
pub(crate) struct HostFiles {
    pub exchange: Exchange<Announcement>,
    /// The job has the capture while it runs.
    job: Job<(Capture, Documents, Result<(), HostError>)>,
    capture: Capture,
    started: Option<Instant>,
    /// The other nodes when the last job started.
    peers: Peers,
    /// `None` until the disk has been read.
    stored: Option<Documents>,
    has_failed: bool,
}

impl HostFiles {
    /// Collects a result, and starts the next job if it is due. Call between stages.
    pub fn update(&mut self, env: &Env) {
        if let Some((capture, stored, result)) = self.job.collect() {
            if let (Err(error), false) = (&result, self.has_failed) {
                tracing::warn!(%error, "cannot save the nodes' own files");
            }
            (self.capture, self.stored, self.has_failed) = (capture, Some(stored), result.is_err());
        }
        if let Some((stored, own_id)) = self.stored.as_ref().zip(env.node_id()) {
            let own = announcement(stored, own_id, self.exchange.heard());
            self.exchange.tell(env, own);
        }
        let is_unreadable = env.state.disk_conf.is_some() && env.config().is_none();
        if self.job.is_running() || is_unreadable {
            return;
        }
        let nodes = env.config().into_iter().flat_map(|config| &config.nodes);
        let nodes: Vec<_> = nodes.map(|node| node.name.clone()).collect();
        let news = self.stored.as_ref().map(|it| newer(it, &nodes, self.exchange.heard()));
        let news = news.unwrap_or_default();
        let peers = peers(env);
        let is_due = peers != self.peers || self.started.is_none_or(|at| at.elapsed() >= INTERVAL);
        if !is_due && (news.is_empty() || self.has_failed) {
            return;
        }
        (self.started, self.peers) = (Some(Instant::now()), peers.clone());
        let host = env.host.clone();
        let mut capture = std::mem::take(&mut self.capture);
        self.job.start(&env.host, async move {
            let result = keep(&host, &news).and_then(|()| capture.update(&host, peers));
            let stored = nodes.iter().filter_map(|it| Some((it.clone(), load(&host, it)?)));
            (capture, stored.collect(), result)
        });
    }
}

fn peers(env: &Env) -> Peers {
    let mut peers = BTreeMap::new();
    for node in env.config()?.nodes.iter().filter(|it| it.name.as_str() != env.state.hostname) {
        let management = env.state.others.get(node.name.as_str()).copied();
        let links = node.addresses.values().filter_map(|text| text.parse().ok()).collect();
        peers.insert(node.name.to_string(), Peer { management, links });
    }
    Some(peers)
}

/// A document that cannot be used is not announced, so another agent sends its copy.
fn load(host: &Host, node: &NodeName) -> Option<(Rank, String)> {
    let (document, text) = match store::load(host, &store::path(node.as_str())) {
        Stored::Found(found) => found,
        Stored::Missing | Stored::Unreadable(_) | Stored::Damaged(_) => return None,
    };
    (document.node == *node).then(|| (document.rank(&text), text))
}

/// Compares with the disk again, which also has the documents of nodes that were not listed before.
fn keep(host: &Host, news: &Documents) -> Result<(), HostError> {
    for (node, (rank, text)) in news {
        if load(host, node).is_none_or(|(known, _)| known < *rank) {
            write(host, &store::path(node.as_str()), text)?;
        }
    }
    Ok(())
}

/// Of the agents that have a document, the one with the lowest ID sends it. The document that most
/// agents lack goes first, so an agent with a full disk holds up no other.
fn announcement(
    stored: &Documents,
    own_id: NodeId,
    heard: &BTreeMap<NodeId, Announcement>,
) -> Announcement {
    let mut due = Vec::new();
    for (node, (rank, text)) in stored {
        let lacks = |other: &Announcement| other.stored.get(node) < Some(rank);
        let lacking = heard.values().filter(|other| lacks(other)).count();
        if lacking > 0 && heard.range(..own_id).all(|(_, other)| lacks(other)) {
            due.push((lacking, text));
        }
    }
    Announcement {
        stored: stored.iter().map(|(node, (rank, _))| (node.clone(), *rank)).collect(),
        document: due.into_iter().max().map(|(_, text)| text.clone()),
    }
}

/// The documents of these nodes that were heard, and outrank the stored ones.
fn newer(
    stored: &Documents,
    nodes: &[NodeName],
    heard: &BTreeMap<NodeId, Announcement>,
) -> Documents {
    let mut news = Documents::new();
    for text in heard.values().filter_map(|other| other.document.as_ref()) {
        let Ok(document) = Document::parse(text.as_bytes()) else { continue };
        let rank = document.rank(text);
        let node = document.node;
        let known = news.get(&node).or_else(|| stored.get(&node));
        if nodes.contains(&node) && known.is_none_or(|(known, _)| *known < rank) {
            news.insert(node, (rank, text.clone()));
        }
    }
    news
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::host_files::saved;

    fn entry(node: &str, serial: u64) -> (NodeName, (Rank, String)) {
        let document = Document { node: node.parse().unwrap(), serial, ..saved() };
        (document.node.clone(), (document.rank(&document.text()), document.text()))
    }

    #[test]
    fn all_agents_get_the_newest_documents_also_of_an_offline_node_and_then_send_none() {
        let newest = [entry("n1", 2), entry("n2", 1), entry("n3", 1), entry("off", 5)];
        let newest = Documents::from(newest);
        let nodes: Vec<_> = newest.keys().cloned().collect();
        let mut agents: [Documents; 3] = [
            [entry("n1", 2), entry("off", 4)].into(),
            [entry("n1", 1), entry("n2", 1), entry("off", 5)].into(),
            [entry("n3", 1)].into(),
        ];
        let mut heard = BTreeMap::new();
        for _round in 0..10 {
            for (stored, id) in agents.iter_mut().zip(1_u32..) {
                let id = NodeId::try_from(id).unwrap();
                heard.remove(&id);
                stored.extend(newer(stored, &nodes, &heard));
                assert!(newer(&Documents::new(), &[], &heard).is_empty(), "a node is not listed");
                heard.insert(id, announcement(stored, id, &heard));
            }
        }
        assert!(agents.iter().all(|stored| *stored == newest));
        assert!(heard.values().all(|told| told.document.is_none()));
    }

    #[test]
    fn the_stored_announcement_keeps_its_bytes() {
        for release in pvecm_compat::COPY_RELEASES {
            let line = pvecm_compat::stored(release, "announcements/hostFiles.jsonl");
            let written = Announcement::decode(line.as_bytes()).unwrap().encode();
            assert_eq!(written, line.trim().as_bytes());
        }
    }
}
