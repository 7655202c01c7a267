//! Decides whether a host's report describes the host as it is now.
//!
//! A heartbeat expires only after three missed intervals, 90 s by default. Until then the last
//! report of a host that lost power still claims quorum and a full membership. The surviving nodes
//! form a new ring within seconds, so a newer ring is the earliest evidence that such a report is
//! outdated.

use std::collections::{BTreeMap, BTreeSet};

use crate::ids::{HostName, NodeId};
use crate::situation::observed::{HostView, ObservedCluster};

/// How far a host's report can be trusted.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Freshness<'a> {
    /// The agent is connected, and no other report contradicts this one.
    Current,
    /// The reported ring no longer exists, because one of its members is in a newer ring.
    Superseded,
    /// The agent's heartbeat has expired.
    Disconnected,
    /// The status of the PveHost is invalid, for this reason.
    Unreadable(&'a str),
}

impl HostView {
    /// Judges this report against the reports of other hosts. `others` may include this host.
    pub fn freshness<'a>(&self, others: impl IntoIterator<Item = &'a Self>) -> Freshness<'_> {
        if let Some(error) = &self.unreadable {
            Freshness::Unreadable(error)
        } else if !self.connected {
            Freshness::Disconnected
        } else if others.into_iter().any(|other| other.supersedes(self)) {
            Freshness::Superseded
        } else {
            Freshness::Current
        }
    }

    /// The sequence number of the ring. It grows with every membership change that a node takes
    /// part in.
    pub fn ring_sequence(&self) -> Option<u64> {
        let (_representative, sequence) = self.ring.as_deref()?.split_once('.')?;
        u64::from_str_radix(sequence, 16).ok()
    }

    /// Whether this report shows a newer ring than `other`, which makes `other` outdated. Sequence
    /// numbers are comparable only between rings with a common member, because separate partitions
    /// count on their own. A disconnected host supersedes nothing, since the others may have reset
    /// their counters in the meantime.
    fn supersedes(&self, other: &Self) -> bool {
        self.connected
            && self.ring != other.ring
            && self.ring_sequence().zip(other.ring_sequence()).is_some_and(|(new, old)| new > old)
            && !self.members.is_disjoint(&other.members)
            && (self.is_in_cluster_of(other) || self.reports_same_change(other))
    }

    /// Whether both hosts last worked on the same change. This identifies their cluster when one
    /// failed during an authkey rotation and last reported an older key and file.
    fn reports_same_change(&self, other: &Self) -> bool {
        let stages = self.applied.as_ref().zip(other.applied.as_ref());
        stages.is_some_and(|(own, other)| own.digest == other.digest)
    }

    /// Whether both hosts have the same authkey or corosync.conf. Node IDs repeat across clusters,
    /// and a spec may name a host of another cluster by mistake.
    fn is_in_cluster_of(&self, other: &Self) -> bool {
        let keys = self.authkey.zip(other.authkey);
        let files = self.disk_file.as_ref().zip(other.disk_file.as_ref());
        keys.is_some_and(|(own, other)| own.fingerprint == other.fingerprint)
            || files.is_some_and(|(own, other)| own.digest == other.digest)
    }
}

impl ObservedCluster {
    /// Judges a report against the reports of all hosts of the cluster.
    pub fn freshness<'a>(&self, host: &'a HostView) -> Freshness<'a> {
        host.freshness(self.hosts.values())
    }

    /// The hosts whose reports are current.
    pub fn current(&self) -> impl Iterator<Item = (&HostName, &HostView)> {
        self.hosts.iter().filter(|(_, host)| self.freshness(host) == Freshness::Current)
    }
}

/// Describes the split brain that these current reports show, if they show one.
pub fn split_brain<'a>(current: impl IntoIterator<Item = &'a HostView>) -> Option<String> {
    let quorate: Vec<_> =
        current.into_iter().filter(|host| host.quorate && !host.members.is_empty()).collect();
    let is_apart = |one: &HostView, other: &HostView| {
        one.members.is_disjoint(&other.members) && one.is_in_cluster_of(other)
    };
    let mut partitions: BTreeMap<&BTreeSet<NodeId>, Vec<&str>> = BTreeMap::new();
    for host in quorate.iter().filter(|host| quorate.iter().any(|other| is_apart(host, other))) {
        partitions.entry(&host.members).or_default().push(&host.hostname);
    }
    let names: Vec<_> =
        partitions.values().map(|hosts| format!("[{}]", hosts.join(", "))).collect();
    (!names.is_empty()).then(|| {
        format!(
            "split brain: {} each have quorum and can start the same guests; power off all but \
             one of these partitions, then repair the network",
            names.join(" and ")
        )
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::change::StageResult;
    use crate::ids::{ChangeNumber, Digest, Fingerprint};
    use crate::plan::tests::world::{World, id};
    use crate::situation::observed::AppliedStage;

    /// Three nodes whose last reports have these rings and members.
    fn reporting(rings: [(&str, &[u32]); 3]) -> World {
        let mut world = World::running(3, &[0]);
        for ((ring, members), number) in rings.into_iter().zip(1..) {
            let host = world.host(number);
            host.ring = Some(ring.to_owned());
            host.members = members.iter().copied().map(id).collect();
            host.quorate = members.len() > 1;
        }
        world
    }

    fn current(world: &World) -> Vec<&str> {
        world.observed.current().map(|(name, _)| name.as_str()).collect()
    }

    #[test]
    fn a_newer_ring_supersedes_the_reports_of_the_ring_that_its_members_left() {
        let world = reporting([("1.10", &[1, 2]), ("1.10", &[1, 2]), ("1.c", &[1, 2, 3])]);
        assert_eq!(current(&world), ["n1", "n2"]);
        let world = reporting([("1.c", &[1, 2, 3]), ("1.c", &[1, 2, 3]), ("3.10", &[3])]);
        assert_eq!(current(&world), ["n3"]);
    }

    #[test]
    fn separate_partitions_are_all_current() {
        let world = reporting([("1.10", &[1, 2]), ("1.10", &[1, 2]), ("3.f0", &[3])]);
        assert_eq!(current(&world), ["n1", "n2", "n3"]);
        assert_eq!(split_brain(world.observed.hosts.values()), None);
    }

    #[test]
    fn a_disconnected_host_supersedes_nothing() {
        let mut world = reporting([("1.8", &[1, 2]), ("1.8", &[1, 2]), ("1.f0", &[1, 2, 3])]);
        world.host(3).connected = false;
        assert_eq!(current(&world), ["n1", "n2"]);
    }

    #[test]
    fn a_host_that_fails_during_an_authkey_rotation_is_superseded() {
        let mut world = reporting([("1.10", &[1, 2]), ("1.10", &[1, 2]), ("1.c", &[1, 2, 3])]);
        for number in 1..=3 {
            world.host(number).applied = Some(AppliedStage {
                change: ChangeNumber(1),
                digest: Digest::of(b"rotation"),
                stage: 2,
                result: StageResult::Acting,
                message: String::new(),
                unusable_path: false,
            });
        }
        let failed = world.host(3);
        failed.authkey.as_mut().unwrap().fingerprint = Fingerprint::of(b"old");
        failed.disk_file.as_mut().unwrap().digest = Digest::of(b"old");
        assert_eq!(current(&world), ["n1", "n2"]);
    }

    #[test]
    fn a_host_of_another_cluster_is_not_compared() {
        for members in [&[1, 2, 3][..], &[3, 4]] {
            let mut world = reporting([("1.8", &[1, 2]), ("1.8", &[1, 2]), ("1.f0", members)]);
            let foreign = world.host(3);
            foreign.authkey.as_mut().unwrap().fingerprint = Fingerprint::of(b"other");
            foreign.disk_file.as_mut().unwrap().digest = Digest::of(b"other");
            assert_eq!(current(&world), ["n1", "n2", "n3"]);
            assert_eq!(split_brain(world.observed.hosts.values()), None);
        }
    }
}
