//! What the history knows about its host, and what it hears from the other agents.

use std::collections::{BTreeMap, BTreeSet};

use pvecm_core::ids::NodeId;
use pvecm_core::node::conf_file::ConfFile;
use pvecm_core::node::state::HostState;
use pvecm_core::pve::history::lineage::Span;
use serde::{Deserialize, Serialize};

use crate::ports::{Host, Source};

/// What the agents tell each other about their histories.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct Announcement {
    /// Who has written the sender's database while nodes were missing.
    pub spans: Vec<Span>,
    /// The lost writes that need no further report.
    pub settled: BTreeSet<String>,
}

/// What the recorder needs to know about its host.
#[derive(Debug, Clone, Default)]
#[expect(clippy::struct_excessive_bools, reason = "independent facts about one host")]
pub(crate) struct Surroundings {
    pub is_mounted: bool,
    pub is_writable: bool,
    /// A stage is running.
    pub in_stage: bool,
    /// The cluster is whole and no guest has changed, so a large database need not be read each time.
    pub is_calm: bool,
    pub(super) is_quorate: bool,
    pub(super) hostname: String,
    /// The host's node ID, if it has one.
    pub(super) node: Option<u32>,
    /// The names in the nodelist, by their IDs.
    pub(super) names: BTreeMap<u32, String>,
    /// The other agents' announcements, by their nodes.
    pub heard: BTreeMap<u32, Announcement>,
}

impl Surroundings {
    pub fn of(state: &HostState) -> Self {
        let nodes = state.disk_conf.iter().filter_map(ConfFile::config).flat_map(|it| &it.nodes);
        let names: BTreeMap<u32, String> =
            nodes.map(|it| (it.id.get(), it.name.to_string())).collect();
        let listed = names.iter().find(|(_, name)| **name == state.hostname).map(|(id, _)| *id);
        let running = state.corosync.as_ref().and_then(|corosync| corosync.local).map(NodeId::get);
        let hostname = state.hostname.clone();
        let node = running.or(listed);
        Self {
            is_mounted: state.mounted,
            is_writable: state.writable,
            is_quorate: state.quorate(),
            hostname,
            node,
            names,
            ..Self::default()
        }
    }

    /// `None` if this host's pmxcfs is not in the process group.
    pub(super) fn peers(&self, host: &Host) -> Option<BTreeSet<u32>> {
        let members = host.ask(Source::Corosync, |host| host.corosync.pmxcfs_members()).ok()??;
        let mut peers: BTreeSet<u32> = members.into_iter().map(NodeId::get).collect();
        peers.remove(&self.node?).then_some(peers)
    }

    pub(super) fn name_of(&self, writer: u32) -> Option<String> {
        if self.names.is_empty() {
            Some(self.hostname.clone())
        } else {
            self.names.get(&writer).cloned()
        }
    }
}
