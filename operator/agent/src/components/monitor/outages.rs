//! Counts how often a link goes down and comes back while the membership stays the same. A restart
//! of a node or a change takes links down too, and is not counted.

use std::collections::{BTreeMap, BTreeSet};

use jiff::{SignedDuration, Timestamp};
use k8s_openapi::apimachinery::pkg::apis::meta::v1::Time;
use pvecm_core::health::Outages;
use pvecm_core::ids::NodeId;
use pvecm_core::node::state::CorosyncView;
use pvecm_crds::host::LinkOutages;

use crate::components::env::Env;

const WINDOW: SignedDuration = SignedDuration::from_hours(7 * 24);
const RECENT: SignedDuration = SignedDuration::from_secs(60);
const MOST: usize = 1000;

/// A link and a peer, as the status has them.
type At = (i32, i64);

/// The ends of the outages of each link.
#[derive(Debug, Default)]
pub(super) struct OutageCounter {
    ended: BTreeMap<At, Vec<Timestamp>>,
    /// Not the ring's ID: the failure of the active link can form a new ring of the same members.
    members: BTreeSet<NodeId>,
    /// The links that were connected at some time with these members, and those of them that are not now.
    was_up: BTreeSet<At>,
    down: BTreeSet<At>,
    has_resumed: bool,
}

impl OutageCounter {
    pub fn update(&mut self, env: &Env, in_stage: bool) {
        self.resume(env);
        let corosync = env.state.corosync.as_ref().filter(|_| !in_stage);
        let now = Timestamp::from_second(env.host.clock.time().as_second()).unwrap_or_default();
        self.count(corosync, now);
    }

    fn count(&mut self, corosync: Option<&CorosyncView>, now: Timestamp) {
        let members = corosync.map(|corosync| corosync.members.clone()).unwrap_or_default();
        if members != self.members {
            (self.members, self.was_up, self.down) = (members, BTreeSet::new(), BTreeSet::new());
        }
        for ((node, link), is_up) in corosync.iter().flat_map(|corosync| &corosync.links) {
            // A corosync that exits before it has joined connects its links at every start.
            if !self.members.contains(node) {
                continue;
            }
            let at = (link.get().into(), node.get().into());
            if *is_up && self.down.remove(&at) {
                self.ended.entry(at).or_default().push(now);
            } else if *is_up {
                self.was_up.insert(at);
            } else if self.was_up.contains(&at) {
                self.down.insert(at);
            }
        }
        self.ended.retain(|_, times| {
            times.drain(..times.len().saturating_sub(MOST));
            times.retain(|time| now.duration_since(*time) < WINDOW);
            !times.is_empty()
        });
    }

    /// Continues from the published counts after a restart of the agent.
    fn resume(&mut self, env: &Env) {
        if self.has_resumed || env.api.host().is_none() {
            return;
        }
        self.has_resumed = true;
        for it in env
            .api
            .status()
            .iter()
            .flat_map(|status| &status.health)
            .flat_map(|health| &health.outages)
        {
            let count = usize::try_from(it.count).unwrap_or_default().min(MOST);
            self.ended.insert((it.link, it.node_id), vec![it.last_ended.0; count]);
        }
    }

    pub fn report(&self, now: Timestamp) -> Vec<LinkOutages> {
        let report = |((link, node_id), times): (&At, &Vec<Timestamp>)| {
            let count =
                u32::try_from(times.len()).ok().filter(|count| *count >= Outages::FEWEST)?;
            let last = *times.last()?;
            let recent = now.duration_since(last) < RECENT;
            Some(LinkOutages {
                link: *link,
                node_id: *node_id,
                count: count.try_into().ok()?,
                last_ended: Time(last),
                recent,
            })
        };
        self.ended.iter().filter_map(report).collect()
    }
}

#[cfg(test)]
mod tests {
    use pvecm_core::ids::LinkNumber;

    use super::*;

    /// Takes link 0 to node 2 down and up several times, and returns the reported counts.
    fn counts_with_members(members: &[u32]) -> Vec<i32> {
        let node = |id: u32| NodeId::try_from(id).unwrap();
        let view = |is_up: bool| CorosyncView {
            members: members.iter().copied().map(node).collect(),
            links: BTreeMap::from([((node(2), LinkNumber::ZERO), is_up)]),
            ..CorosyncView::default()
        };
        let now = Timestamp::UNIX_EPOCH;
        let mut counter = OutageCounter::default();
        counter.count(Some(&view(true)), now);
        for _ in 0..5 {
            counter.count(Some(&view(false)), now);
            counter.count(Some(&view(true)), now);
        }
        counter.report(now).iter().map(|outages| outages.count).collect()
    }

    #[test]
    fn counts_the_outages_of_a_link_to_a_member() {
        assert_eq!(counts_with_members(&[1, 2, 3]), [5]);
    }

    #[test]
    fn the_starts_of_a_corosync_that_never_joins_are_no_outages() {
        assert_eq!(counts_with_members(&[1, 3]), [0; 0]);
    }
}
