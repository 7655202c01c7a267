//! What an agent stores for notifications, so that it can send them without the API server.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use crate::situation::problem::Acceptance;

const MOST_ENTRIES: usize = 64;

/// The cluster's settings for notifications.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct Settings {
    /// The namespace of the PveCluster. Empty on a host that is not enrolled.
    pub namespace: String,
    /// Its name.
    pub cluster: String,
    /// How long a problem must last.
    pub delay_secs: u32,
    /// The nodes about which nothing is sent, because they are expected to be down.
    pub quiet_nodes: BTreeSet<String>,
    /// The problems about which nothing is sent.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub accepted: Vec<Acceptance>,
}

impl Settings {
    /// The delay unless a spec sets another.
    pub const DEFAULT_DELAY_SECS: u16 = 30;

    /// The settings of a host that is not enrolled. `name` begins each subject.
    pub fn without_server(name: &str) -> Self {
        let delay_secs = Self::DEFAULT_DELAY_SECS.into();
        Self { cluster: name.to_owned(), delay_secs, ..Self::default() }
    }

    /// The settings that stay when the PveCluster is gone. Nothing then ends a node's expected absence,
    /// and no advice may name that object.
    pub fn orphaned(self) -> Self {
        Self { namespace: String::new(), quiet_nodes: BTreeSet::new(), ..self }
    }

    /// Whether they are those of a PveCluster.
    pub fn is_managed(&self) -> bool {
        !self.namespace.is_empty()
    }
}

/// The last message on each topic. A topic is a problem, a missing node or the quorum.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Journal(pub(crate) BTreeMap<String, Entry>);

#[derive(Debug, Clone, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub(crate) struct Entry {
    /// The number of messages. It is odd while the problem lasts, and the higher one is newer.
    pub messages: u32,
    /// The line that announces the end.
    pub ending: String,
    /// The nodes that the problem is about.
    pub nodes: Vec<String>,
    /// The problem is seen only by the agent of its node.
    pub needs_agent: bool,
    /// The times of the last beginnings, in seconds since 1970.
    pub began: Vec<i64>,
}

impl Entry {
    pub(crate) const fn is_open(&self) -> bool {
        self.messages % 2 == 1
    }
}

impl Journal {
    /// Takes over the newer entries of another journal.
    pub fn merge(&mut self, other: &Self) {
        for (topic, entry) in &other.0 {
            if self.0.get(topic).is_none_or(|own| own < entry) {
                self.0.insert(topic.clone(), entry.clone());
            }
        }
        while self.0.len() > MOST_ENTRIES {
            let oldest = self.0.iter().min_by_key(|(_, it)| (it.is_open(), it.began.last()));
            let Some(topic) = oldest.map(|(topic, _)| topic.clone()) else { break };
            self.0.remove(&topic);
        }
    }

    /// Whether nothing was ever sent.
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }
}
