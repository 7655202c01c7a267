//! The invariants for writes of corosync.conf, and the record of faults and other events that the
//! operator and agents did not cause (external disturbances).

use std::collections::{BTreeMap, BTreeSet};

use pvecm_agent::ports::DiskFile;
use pvecm_core::conf::Config;
use pvecm_core::ids::Digest;

use super::rings::expected_votes;
use super::{World, device_votes};
use crate::invariants::causes::Cause;

impl World {
    /// Checks a configuration that an agent is about to write to /etc/pve or to a disk.
    pub fn check_agent_write(&mut self, at: usize, bytes: &[u8], place: &'static str) {
        let parsed = self.parse(bytes);
        self.note("we write", at, || format!("{} to {place}", parsed.version));
        let is_disk = place != "/etc/pve";
        if is_disk && self.hosts[at].db.conf.as_deref() == Some(bytes) {
            // This only copies /etc/pve to the disk, so the author of the file does not matter.
            return self.checks.host_wrote(at);
        }
        if let Some(change) = self.stages.joins_with(at, Digest::of(bytes)).filter(|_| is_disk) {
            self.checks.planned_again(change, Digest::of(bytes));
        }
        let over = self.version_over(at);
        if let Err(why) = self.checks.written(at, bytes, &parsed, place, over) {
            self.broken(why);
        }
        self.watch_tombstones(bytes);
        if is_disk {
            return;
        }
        self.watch_left_out(at, bytes);
        if let Err(why) = self.stages.lands(at, Digest::of(bytes)) {
            self.broken(why);
        }
    }

    /// The `config_version` that a write would replace.
    fn version_over(&mut self, at: usize) -> u64 {
        let over = self.hosts[at].db.conf.clone();
        over.map_or(0, |bytes| self.parse(&bytes).version)
    }

    /// Invariant: a stage overwrites no manual edit on a disk. It is checked when the rename
    /// starts, because the agent cannot see later edits.
    pub fn check_disks(&mut self, at: usize, bytes: &[u8]) {
        if let Some(other) = self.other_disk(at, bytes) {
            self.broken(format!(
                "a stage overwrites a different corosync.conf on the disk of n{}",
                other + 1
            ));
        }
    }

    /// Invariant: with the current network, a stage's configuration costs no host its quorum, and
    /// no pair of hosts its last connected link. The agent started the write at the time `began`.
    pub fn check_act(&mut self, at: usize, bytes: &[u8], began: u64) {
        if self.stages.ends_recovery(Digest::of(bytes)) {
            self.record_cause(Cause::RecoveryEnded(at));
            return self.disturb("a recovery is undone", at);
        }
        let parsed = self.parse(bytes);
        let Some(new) = parsed.config() else {
            return self.broken("an agent writes a configuration that corosync rejects".to_owned());
        };
        let Some(daemon) = &self.hosts[at].daemon else { return };
        let members: Vec<usize> = daemon.members.iter().copied().collect();
        // A member that does not reach the witness may lack a majority under both configurations.
        let had_majority =
            daemon.config().is_none_or(|old| self.lost_majority(&members, old, 0).is_none());
        let excused = self.votes_lost_to_faults(at, new);
        let lost_majority = self.lost_majority(&members, new, excused).filter(|_| had_majority);
        for (a, b) in self.lost_pairs(&members, new) {
            self.renew_path_failures(a, b, began);
            if !self.explains_missing_link(a, b) {
                let a = a + 1;
                let b = b + 1;
                return self.broken(format!(
                    "a stage removes the last connected link between n{a} and n{b}"
                ));
            }
        }
        if let Some(why) = lost_majority {
            self.broken(why);
        }
    }

    /// Returns a member whose disk differs from the configuration that the stage starts from.
    fn other_disk(&self, at: usize, bytes: &[u8]) -> Option<usize> {
        const JUST_NOW_MS: u64 = 5_000;
        let digest = Digest::of(bytes);
        let stage = self.stages.writing(digest).filter(|_| !self.stages.is_restore(at, digest))?;
        if self.now() < self.checks.disturbed_at + JUST_NOW_MS {
            return None;
        }
        let parent = self.hosts[at].db.conf.as_ref()?;
        let differs = |other: &usize| {
            self.hosts[*other].disk.get(&DiskFile::Conf).is_some_and(|disk| disk != parent)
        };
        stage.group.iter().copied().find(differs).filter(|_| parent != bytes)
    }

    /// The pairs of members that lose their last connected link under the new configuration.
    fn lost_pairs(&self, members: &[usize], new: &Config) -> Vec<(usize, usize)> {
        let mut lost = Vec::new();
        for (index, a) in members.iter().enumerate() {
            for b in &members[index + 1..] {
                if !self.passes(*a, *b) || !self.lists(new, *a) || !self.lists(new, *b) {
                    continue;
                }
                let stays = new.links().into_iter().any(|link| {
                    let same = self.same_addresses(*a, *b, link, new);
                    same && self.link(*a, *b, link.get()).is_some_and(|l| l.up && l.wanted)
                });
                if !stays {
                    lost.push((*a, *b));
                }
            }
        }
        lost
    }

    /// Whether the nodelist contains this host. A removed host needs no links.
    fn lists(&self, config: &Config, at: usize) -> bool {
        self.hosts[at].daemon.as_ref().is_some_and(|daemon| config.node(daemon.id).is_some())
    }

    fn same_addresses(
        &self,
        a: usize,
        b: usize,
        link: pvecm_core::ids::LinkNumber,
        new: &Config,
    ) -> bool {
        [a, b].into_iter().all(|at| {
            let Some(daemon) = &self.hosts[at].daemon else { return false };
            let address = |config: &Config| {
                config.node(daemon.id).and_then(|node| node.addresses.get(&link)).cloned()
            };
            let before = daemon.config().and_then(address);
            before.is_some() && before == address(new)
        })
    }

    /// Whether this host's ring would have a majority under this configuration.
    pub(crate) fn has_majority_under(&mut self, at: usize, bytes: &[u8]) -> bool {
        let parsed = self.parse(bytes);
        let ring = self.hosts[at].daemon.iter().flat_map(|daemon| &daemon.members);
        let members: Vec<usize> = ring.copied().collect();
        parsed.config().is_some_and(|config| self.lost_majority(&members, config, 0).is_none())
    }

    /// Returns an error message if the running members lack a majority under the new configuration,
    /// even with the `excused` votes.
    fn lost_majority(&self, members: &[usize], new: &Config, excused: u32) -> Option<String> {
        let ids = members.iter().filter_map(|at| Some(self.hosts[*at].daemon.as_ref()?.id));
        let present: u32 = ids.filter_map(|id| Some(new.node(id)?.votes())).sum();
        let has_device = members.iter().all(|at| self.hosts[*at].has_device_vote());
        let present = present + if has_device { device_votes(new) } else { 0 };
        let expected = expected_votes(new);
        (2 * (present + excused) <= expected).then(|| {
            format!("a stage leaves the running members with {present} of {expected} votes")
        })
    }

    /// Invariant: the daemons of a quorate ring reload the same authkey, because one with another
    /// key drops out. If a fault explains the reload, it also explains those missing votes.
    pub(super) fn watch_keys(&mut self, members: &BTreeSet<usize>) {
        let here = |at: &usize| self.hosts[*at].disk.get(&DiskFile::Authkey);
        let keys: BTreeSet<_> = members.iter().map(here).collect();
        let quorate = members.iter().any(|at| self.hosts[*at].quorate());
        let count = keys.len();
        if count > 1 && self.explains_reload(members) {
            for at in members {
                self.record_cause(Cause::Daemon(*at));
            }
        } else if count > 1 && quorate {
            self.broken(format!("the daemons of one ring read {count} different authkeys"));
        }
    }

    /// Invariant: a host in the nodelist loses quorum only through a fault that explains it.
    /// A new cluster has none to lose until its formation is committed.
    pub(super) fn quorum_lost(&mut self, at: usize) {
        let unlisted = self.hosts.iter().filter(|host| host.quorate()).any(|host| {
            let config = host.daemon.as_ref().and_then(super::Daemon::config);
            config.is_some_and(|config| !self.lists(config, at))
        });
        let counts: BTreeMap<usize, bool> =
            (0..self.hosts.len()).map(|host| (host, self.hosts[host].quorate())).collect();
        if !unlisted && !self.is_forming(at) && !self.explains_lost_quorum(at) {
            self.broken(format!("n{} lost quorum without an external cause: {counts:?}", at + 1));
        }
    }

    /// Records a fault or other event that the operator and agents did not cause. `what` enters the
    /// hash that identifies the run. Only a [`Cause`] excuses a loss of quorum.
    pub fn disturb(&mut self, what: &'static str, at: usize) {
        self.note(what, at, String::new);
        self.checks.disturbed_at = self.now();
    }
}
