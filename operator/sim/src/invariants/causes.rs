//! The faults that can explain a loss of quorum, and the votes that each of them takes away.
//!
//! A loss is explained if the host would still be quorate with those votes. Any other fault, such
//! as a killed agent, explains nothing.

use std::collections::{BTreeMap, BTreeSet};

use pvecm_agent::ports::DiskFile;
use pvecm_core::conf::Config;

use crate::model::{Daemon, World, device_votes};

/// How long a fault explains a missing vote. The agents may have checked a stage before the fault.
const EXPLAINS_MS: u64 = 20_000;

/// An event that the operator and the agents did not cause. Each names hosts by their index.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Cause {
    /// corosync or QNetd stopped or started on this host, or the host did.
    Daemon(usize),
    /// A network between two hosts failed or came back. The lower index is first.
    Path(u8, usize, usize),
    /// This host reloads corosync outside a stage, after a manual edit or a delay of its pmxcfs.
    Reload(usize),
    /// Such an edit or delay left this host with another file when its ring reloaded. A change of
    /// the encryption then cuts it off.
    MissedReload(usize),
    /// An approved quorum recovery ended on this host without its new nodelist. The ring had no
    /// quorum before the recovery either (ADR 0011).
    RecoveryEnded(usize),
}

/// The last time of each cause.
pub type Causes = BTreeMap<Cause, u64>;

/// By host: the members of its ring that exit at once. An entry lasts until the host's next ring.
pub type PassingMembers = BTreeMap<usize, BTreeSet<usize>>;

impl World {
    /// Records a cause.
    pub fn record_cause(&mut self, cause: Cause) {
        let now = self.now();
        self.checks.causes.insert(cause, now);
    }

    /// Ends corosync through a fault or an administrator's command.
    pub fn kill_corosync(&mut self, at: usize) {
        self.record_cause(Cause::Daemon(at));
        self.end_corosync(at);
    }

    /// Records if a fault makes this host reload another file than the rest of its ring.
    pub(crate) fn watch_missed_reload(&mut self, at: usize) {
        let file = |host: usize| self.hosts[host].disk.get(&DiskFile::Conf);
        let differs = self.ring_of(at).into_iter().any(|member| file(member) != file(at));
        if differs && self.is_recent(Cause::Reload(at)) {
            self.record_cause(Cause::MissedReload(at));
        }
    }

    /// Lets a network failure between two hosts count from now, because a write has just removed the
    /// link that hid it. An agent cannot withdraw a rename, so the failure counts only if it still
    /// lasts, and was recent or yet to come when the write `began`. The lower index is first.
    pub(crate) fn renew_path_failures(&mut self, a: usize, b: usize, began: u64) {
        let now = self.now();
        for (cause, at) in &mut self.checks.causes {
            let Cause::Path(network, one, other) = *cause else { continue };
            let is_cut = (one, other) == (a, b) && !self.network.connects(network, a, b);
            if is_cut && began < *at + EXPLAINS_MS {
                *at = now;
            }
        }
    }

    /// For each host of a new ring: the `outdated` members that may give it quorum for a moment.
    ///
    /// corosync compares `config_version` only after it has joined, and then exits by itself
    /// (`cmap_sync_activate` in exec/cmap.c). That is no loss for a host that had no quorum before.
    /// A network must have brought the member back, because no agent may start an outdated corosync.
    pub(crate) fn passing_members(&self, ring: &[usize], outdated: &[usize]) -> PassingMembers {
        let members: BTreeSet<usize> = ring.iter().copied().collect();
        let is_reconnected = |at: &usize| self.has_path_changed(&[*at].into(), &members);
        let passing: BTreeSet<usize> = outdated.iter().copied().filter(is_reconnected).collect();
        let of_host = |at: &usize| {
            (*at, if self.hosts[*at].quorate() { BTreeSet::new() } else { passing.clone() })
        };
        ring.iter().map(of_host).collect()
    }

    fn recent_causes(&self) -> impl Iterator<Item = Cause> {
        let causes = self.checks.causes.iter();
        causes.filter(|(_, at)| self.now() < *at + EXPLAINS_MS).map(|(cause, _)| *cause)
    }

    fn is_recent(&self, cause: Cause) -> bool {
        self.recent_causes().any(|recent| recent == cause)
    }

    /// The hosts in this host's ring whose corosync runs.
    fn ring_of(&self, at: usize) -> BTreeSet<usize> {
        let members = self.hosts[at].daemon.iter().flat_map(|daemon| &daemon.members);
        members.copied().filter(|member| self.hosts[*member].daemon.is_some()).collect()
    }

    /// Whether corosync on this host has a link on this network.
    fn uses(&self, at: usize, network: u8) -> bool {
        let host = &self.hosts[at];
        let own = host.daemon.iter().filter_map(|daemon| daemon.config()?.node(daemon.id));
        own.flat_map(|node| node.addresses.values()).any(|it| host.network_of(it) == Some(network))
    }

    /// Whether a network that corosync uses between these hosts has just failed or come back. Links
    /// come back one by one, so that can take a member from a ring too.
    fn has_path_changed(&self, one: &BTreeSet<usize>, other: &BTreeSet<usize>) -> bool {
        self.recent_causes().any(|cause| {
            let Cause::Path(network, a, b) = cause else { return false };
            let connects = |a, b| one.contains(&a) && other.contains(&b);
            (connects(a, b) || connects(b, a)) && (self.uses(a, network) || self.uses(b, network))
        })
    }

    /// Whether a fault explains that a link between two hosts is not connected.
    pub(crate) fn explains_missing_link(&self, a: usize, b: usize) -> bool {
        self.is_recent(Cause::Daemon(a))
            || self.is_recent(Cause::Daemon(b))
            || self.has_path_changed(&[a].into(), &[b].into())
    }

    /// Whether a fault explains a reload in this ring that the agents did not plan for.
    pub(crate) fn explains_reload(&self, ring: &BTreeSet<usize>) -> bool {
        let is_affected =
            |at: &usize| self.is_recent(Cause::Reload(*at)) || self.is_recent(Cause::Daemon(*at));
        ring.iter().any(is_affected)
            || self.has_path_changed(ring, &(0..self.hosts.len()).collect())
    }

    /// The votes of a configuration that this host lacks because of a fault.
    pub(crate) fn votes_lost_to_faults(&self, at: usize, config: &Config) -> u32 {
        self.lost_votes(at, config, &BTreeSet::new())
    }

    /// Like [`Self::votes_lost_to_faults`], but the `passing` members count too once they are gone.
    fn lost_votes(&self, at: usize, config: &Config, passing: &BTreeSet<usize>) -> u32 {
        let ring = self.ring_of(at);
        let is_lost = |other: &usize| {
            !ring.contains(other)
                && (self.is_recent(Cause::Daemon(*other))
                    || passing.contains(other)
                    || [at, *other].iter().any(|host| self.is_recent(Cause::MissedReload(*host)))
                    || self.has_path_changed(&ring, &self.ring_of(*other)))
        };
        let votes = |other: usize| {
            Some(
                config
                    .nodes
                    .iter()
                    .find(|node| self.hosts[other].is_node(node.name.as_str()))?
                    .votes(),
            )
        };
        let of_nodes: u32 = (0..self.hosts.len()).filter(is_lost).filter_map(votes).sum();
        // QNetd also withdraws its vote from a ring that has lost members.
        let has_device = ring.iter().all(|member| self.hosts[*member].has_device_vote());
        let lost_device = !has_device && (of_nodes > 0 || self.has_lost_witness(&ring));
        of_nodes + if lost_device { device_votes(config) } else { 0 }
    }

    fn has_lost_witness(&self, ring: &BTreeSet<usize>) -> bool {
        let Some(witness) = self.witness() else { return false };
        self.recent_causes().any(|cause| match cause {
            Cause::Daemon(at) => at == witness,
            Cause::Path(_, node, other) => other == witness && ring.contains(&node),
            Cause::Reload(_) | Cause::MissedReload(_) | Cause::RecoveryEnded(_) => false,
        })
    }

    /// Whether faults explain that this host has no quorum.
    pub(crate) fn explains_lost_quorum(&self, at: usize) -> bool {
        let config = self.hosts[at].daemon.as_ref().and_then(Daemon::config);
        let Some((config, (present, _, needed))) = config.zip(self.votes(at)) else { return false };
        let passing = self.checks.passing_members.get(&at).cloned().unwrap_or_default();
        present + self.lost_votes(at, config, &passing) >= needed
            || self.ring_of(at).iter().any(|member| self.is_recent(Cause::RecoveryEnded(*member)))
    }
}
