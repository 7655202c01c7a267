//! The state that a running corosync reports to the agent.

use std::collections::BTreeMap;

use pvecm_agent::ports::{CorosyncView, Votes};
use pvecm_core::ids::{LinkNumber, NodeId};

use crate::model::World;

impl World {
    pub(super) fn connected(&self, at: usize) -> Option<BTreeMap<(NodeId, LinkNumber), bool>> {
        let daemon = self.hosts[at].daemon.as_ref()?;
        let config = daemon.config()?;
        let place = |id: NodeId| {
            self.hosts.iter().position(|host| host.daemon.as_ref().is_some_and(|d| d.id == id))
        };
        let mut links = BTreeMap::new();
        for node in config.nodes.iter().filter(|node| node.id != daemon.id) {
            let other = place(node.id);
            for link in node.addresses.keys() {
                let state = other.and_then(|other| self.link(at, other, link.get()));
                links.insert((node.id, *link), state.is_some_and(|link| link.up));
            }
        }
        Some(links)
    }

    pub(super) fn view(&self, at: usize) -> Option<CorosyncView> {
        let daemon = self.hosts[at].daemon.as_ref()?;
        let member = |at: &usize| Some(self.hosts[*at].daemon.as_ref()?.id);
        let (total, expected, needed) = self.votes(at)?;
        Some(CorosyncView {
            values: daemon.cmap.shown(),
            links: self.connected(at)?,
            quorate: daemon.quorate,
            ring: format!("{}.{:x}", daemon.representative, daemon.ring),
            members: daemon.members.iter().filter_map(member).collect(),
            local: Some(daemon.id),
            votes: Some(Votes { expected, total, needed }),
            device: daemon.device(),
            started: Some(daemon.started),
        })
    }
}
