//! Members that a stage excludes because an administrator declared them powered off.
//!
//! Each agent verifies this before it agrees to start the stage. The declaration may be outdated,
//! and a host that was powered on since would be a member that has not agreed. The checks after the
//! write (probes) detect a host that comes online later, because the membership then differs from
//! the stage's.

use std::cell::LazyCell;
use std::collections::BTreeSet;

use super::failure::CheckFailure;
use super::state::CorosyncView;
use crate::change::Stage;
use crate::conf::Config;
use crate::ids::NodeId;

/// The nodes that are listed both before and after a stage but do not take part in it.
pub fn left_out(stage: &Stage, parent: Option<&str>) -> BTreeSet<NodeId> {
    let ids = |text: &str| -> BTreeSet<NodeId> {
        // Other checks reject a configuration that cannot be parsed.
        let config = Config::parse(text);
        config.map(|config| config.nodes.iter().map(|node| node.id).collect()).unwrap_or_default()
    };
    let before = LazyCell::new(|| parent.map(ids).unwrap_or_default());
    let mut listed = ids(&stage.config.text);
    listed.retain(|id| !stage.group.contains_key(id) && !stage.joining.contains_key(id));
    listed.retain(|id| before.contains(id));
    listed
}

/// Checks that no excluded node is in the membership or has a connected link.
pub fn check_excluded_nodes_offline(
    stage: &Stage,
    parent: Option<&str>,
    corosync: Option<&CorosyncView>,
) -> Result<(), CheckFailure> {
    let Some(corosync) = corosync else { return Err(CheckFailure::CorosyncNotRunning) };
    for id in left_out(stage, parent) {
        if corosync.members.contains(&id) {
            return Err(CheckFailure::ExcludedNodeIsMember(id));
        }
        let mut links = corosync.links.iter().filter(|((node, _), _)| *node == id);
        if let Some(((_, link), _)) = links.find(|(_, connected)| **connected) {
            return Err(CheckFailure::ExcludedNodeIsConnected { node: id, link: *link });
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use super::*;
    use crate::change::{ConfText, Course, Risk};
    use crate::ids::{ConfigVersion, LinkNumber};

    fn node(id: u32) -> NodeId {
        NodeId::try_from(id).unwrap()
    }

    fn text(nodes: &[u32]) -> String {
        let node = |id: &u32| {
            format!(
                "  node {{\n    name: n{id}\n    nodeid: {id}\n    ring0_addr: 10.0.0.{id}\n  }}\n"
            )
        };
        format!(
            "totem {{\n  version: 2\n  cluster_name: prod\n  config_version: 2\n}}\nquorum {{\n  \
             provider: corosync_votequorum\n}}\nnodelist {{\n{}}}\n",
            nodes.iter().map(node).collect::<String>()
        )
    }

    /// A stage of nodes 1 and 2 that results in this nodelist.
    fn stage(nodes: &[u32]) -> Stage {
        Stage {
            summary: String::new(),
            risk: Risk::Live,
            course: Course::Write,
            group: [1, 2].map(|id| (node(id), format!("n{id}").parse().unwrap())).into(),
            joining: BTreeMap::new(),
            config: ConfText::new(ConfigVersion(2), text(nodes)),
            back: None,
            actions: BTreeMap::new(),
            probes: Vec::new(),
            limits: BTreeMap::new(),
            confirm_timeout_secs: 10,
        }
    }

    /// The view of node 1, with node 2 online and node 3 offline.
    fn view() -> CorosyncView {
        let link = |id, is_up| ((node(id), LinkNumber::ZERO), is_up);
        CorosyncView {
            members: [node(1), node(2)].into(),
            links: [link(2, true), link(3, false)].into(),
            ..CorosyncView::default()
        }
    }

    #[test]
    fn joining_leaving_and_participating_nodes_are_not_excluded() {
        let before = text(&[1, 2, 3]);
        assert_eq!(left_out(&stage(&[1, 2, 3]), Some(&before)), [node(3)].into());
        assert!(left_out(&stage(&[1, 2]), Some(&before)).is_empty(), "it leaves");
        assert!(left_out(&stage(&[1, 2, 3]), Some(&text(&[1, 2]))).is_empty(), "it is new");
        assert!(left_out(&stage(&[1, 2, 3]), None).is_empty(), "there was no cluster");
        let mut starts = stage(&[1, 2, 3]);
        starts.joining.insert(node(3), "n3".parse().unwrap());
        assert!(left_out(&starts, Some(&before)).is_empty(), "it starts");
    }

    /// The node's old configuration has other links, so it would be cut off and its vote lost.
    #[test]
    fn refuses_the_stage_when_an_excluded_node_is_online() {
        let stage = stage(&[1, 2, 3]);
        let before = text(&[1, 2, 3]);
        let check = |corosync: Option<&CorosyncView>| {
            check_excluded_nodes_offline(&stage, Some(&before), corosync)
        };
        assert_eq!(check(Some(&view())), Ok(()));
        assert!(check(None).is_err());
        let mut online = view();
        online.members.insert(node(3));
        assert!(check(Some(&online)).unwrap_err().to_string().contains("in the membership"));
        let mut starting = view();
        starting.links.insert((node(3), LinkNumber::ZERO), true);
        assert!(check(Some(&starting)).unwrap_err().to_string().contains("link 0"));
    }
}
