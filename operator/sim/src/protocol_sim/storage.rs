//! A model of pmxcfs and the disks, which tracks the configuration and version in each.

use super::world::{Host, Lock, Work, World, id};
use pvecm_core::change::Course;
use pvecm_core::protocol::{Event, Key, WhichConfig};

/// The contents of corosync.conf.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Text {
    Parent,
    New,
    Back,
    Edited,
}

/// A configuration with its `config_version`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct File {
    pub(super) version: u64,
    pub(super) text: Text,
}

impl File {
    pub(super) const PARENT: Self = Self { version: 10, text: Text::Parent };
    pub(super) const NEW: Self = Self { version: 11, text: Text::New };
    pub(super) const BACK: Self = Self { version: 12, text: Text::Back };
}

impl Text {
    pub(super) const fn which(self) -> WhichConfig {
        match self {
            Self::Parent => WhichConfig::Parent,
            Self::New => WhichConfig::New,
            Self::Back => WhichConfig::Back,
            Self::Edited => WhichConfig::Other,
        }
    }
}

/// The time after which a pmxcfs lock expires if its holder has died.
const LOCK_MS: u64 = 15_000;

impl World {
    /// Whether a configuration isolates this host. The new one may break all its links, and the
    /// rollback configuration removes a joining host from the nodelist.
    pub(super) fn cut_off(&self, at: usize) -> bool {
        let disk = self.hosts[at].disk.text;
        let joiner = at >= self.traits.voters;
        let unlisted = self.traits.course == Course::Start && self.file.text == Text::Back;
        (self.traits.cuts_off && disk == Text::New) || (joiner && unlisted)
    }

    /// The configuration on disk, if corosync runs it and was started with a compatible one.
    pub(super) fn runs(&self, at: usize) -> WhichConfig {
        let host = &self.hosts[at];
        let started = (host.disk.text == Text::New) == (host.started == Text::New);
        if host.up && host.member && started { host.disk.text.which() } else { WhichConfig::Other }
    }

    pub(super) fn report_running_config(&mut self, at: usize) {
        let what = self.runs(at);
        let Some(agent) = &mut self.hosts[at].agent else { return };
        if agent.reported_running != what {
            agent.reported_running = what;
            self.event(at, Event::Runs(what));
        }
    }

    pub(super) fn can_write(&self, at: usize) -> bool {
        self.quorate(at) && !self.hosts[at].read_only && !self.hosts[at].refuses
    }

    /// Updates the hosts of the quorate partition, as pmxcfs does. The version on a disk never
    /// decreases.
    pub(super) fn synchronise(&mut self) {
        for at in 0..self.hosts.len() {
            if self.quorate(at) {
                let file = self.file;
                let host = &mut self.hosts[at];
                host.sees = file;
                if file.version > host.disk.version {
                    host.disk = file;
                }
            }
        }
    }

    /// Completes a rename onto corosync.conf. Every host in the ring receives the file, and loads
    /// it unless its own is newer.
    pub(super) fn land(&mut self, at: usize, file: File) {
        self.note(|| format!("{} wrote {file:?}", at + 1));
        self.checks.landed(file);
        self.file = file;
        let ring = self.hosts[at].ring;
        let reached = |host: &&mut Host| host.ring == ring && host.up && host.member;
        for host in self.hosts.iter_mut().filter(reached) {
            host.sees = file;
            if file.version >= host.disk.version {
                host.disk = file;
            }
        }
        let asked = self.asked(at, file.text == Text::Edited);
        self.reload_for(at, &asked);
    }

    /// The hosts whose authkey could have been checked before host `at` wrote corosync.conf.
    ///
    /// Hosts that have just joined the ring are excluded, because the writer may not know of them
    /// yet. So are those that joined during the write, because nothing stops its reload. They drop
    /// out of the ring again until their own timeouts bring them back. For a manual edit, hosts
    /// without an agent are excluded too.
    fn asked(&self, at: usize, edit: bool) -> Vec<usize> {
        const NEW_MS: u64 = 15_000;
        let from = |at: usize| self.hosts[at].came.filter(|(came, _)| self.now < came + NEW_MS);
        let own = from(at).map(|(_, ring)| ring);
        let is_known = |other: &usize| {
            let asked = if edit {
                self.hosts[*other].agent.is_some()
            } else {
                self.hosts[at].ring_at_write.contains(&id(*other))
            };
            asked && from(*other).is_none_or(|(_, ring)| Some(ring) == own)
        };
        (0..self.hosts.len()).filter(is_known).collect()
    }

    /// Makes every daemon in the ring read its authkey from disk. Invariant: the keys in a quorate
    /// ring are equal, because a daemon with another key drops out.
    pub(super) fn reload(&mut self, at: usize) {
        let all: Vec<usize> = (0..self.hosts.len()).collect();
        self.reload_for(at, &all);
    }

    /// Reloads corosync, and checks only for the hosts in `asked` that their authkeys are equal.
    fn reload_for(&mut self, at: usize, asked: &[usize]) {
        let ring = self.hosts[at].ring;
        let reads = |host: &&mut Host| host.ring == ring && host.up && host.member;
        for host in self.hosts.iter_mut().filter(reads) {
            host.daemon_key = host.key;
        }
        let readers = asked.iter().map(|asked| &self.hosts[*asked]);
        let readers = readers.filter(|host| host.ring == ring && host.up && host.member);
        let keys: Vec<Key> = readers.map(|host| host.key).collect();
        if self.quorate(at) && keys.iter().any(|key| *key != keys[0]) {
            self.checks.fail(format!("the daemons of one ring read different authkeys: {keys:?}"));
        }
    }

    pub(super) fn report_active_config(&mut self, at: usize) {
        let what = self.hosts[at].sees.text.which();
        let Some(agent) = &mut self.hosts[at].agent else { return };
        if agent.reported_active != what {
            agent.reported_active = what;
            self.event(at, Event::InForce(what));
        }
    }

    fn locked(&self) -> bool {
        let young = |at: u64| self.now < at + LOCK_MS;
        self.jobs.iter().any(|job| matches!(job.work, Work::Rename { .. }) && young(job.at))
    }

    /// Whether another host holds the lock on corosync.conf. A killed agent's lock blocks other
    /// hosts until it expires, but the restarted agent can reuse it.
    pub(super) fn keeps_lock(&self, asks: Option<usize>) -> bool {
        self.lock.is_some_and(|Lock { host, pid, taken_at }| {
            let is_alive = self.hosts[host].agent.as_ref().is_some_and(|agent| agent.pid == pid);
            asks != Some(host) && (is_alive || self.now < taken_at + LOCK_MS)
        })
    }

    fn take_lock(&mut self, at: usize, pid: u64) {
        let answer = if self.locked() || self.keeps_lock(Some(at)) {
            Err("held".to_owned())
        } else if self.can_write(at) {
            self.lock = Some(Lock { host: at, pid, taken_at: self.now });
            Ok(())
        } else {
            Err("read-only".to_owned())
        };
        self.event(at, Event::Locked(answer));
    }

    pub(super) fn unlock(&mut self, at: usize) {
        let pid = self.hosts[at].agent.as_ref().map(|agent| agent.pid);
        self.jobs.retain(|job| job.host != at || !matches!(job.work, Work::Lock));
        self.lock.take_if(|lock| lock.host == at && Some(lock.pid) == pid);
    }

    /// Installs an authkey. The disk may fail before or after the write.
    fn install_key(&mut self, at: usize, key: Key, reload: bool) {
        // A host that has regained quorum meanwhile keeps its key.
        let key = if reload && self.quorate(at) { self.hosts[at].key } else { key };
        let reload = reload && !self.quorate(at);
        let fails = !self.calm && self.rng.chance(30);
        if !fails || self.rng.chance(500) {
            self.hosts[at].key = key;
        }
        if reload {
            self.reload(at);
        }
        let answer = if fails { Err("disk".to_owned()) } else { Ok(key) };
        let delay = self.rng.below(20);
        self.job(at, delay, Work::Answer(Event::Laid(answer)));
    }

    /// Runs one job that is due, if there is one.
    pub(super) fn run_job(&mut self) -> bool {
        let due: Vec<usize> =
            (0..self.jobs.len()).filter(|at| self.jobs[*at].at <= self.now).collect();
        if due.is_empty() {
            return false;
        }
        let chosen = due[self.rng.index(due.len())];
        let job = self.jobs.swap_remove(chosen);
        let alive = self.hosts[job.host].agent.as_ref().is_some_and(|a| a.pid == job.pid);
        match job.work {
            Work::Rename { file, back } => self.rename(job.host, job.pid, file, back),
            _other if !alive => {}
            Work::Answer(event) => self.event(job.host, event),
            Work::Checks => self.run_checks(job.host),
            Work::Write | Work::WriteBack { .. }
                if self.locked() || self.keeps_lock(Some(job.host)) =>
            {
                self.job(job.host, 500, job.work);
            }
            Work::Write => self.start_write(job.host),
            Work::WriteBack { over_parent } => self.start_write_back(job.host, over_parent),
            Work::Act if self.traits.course == Course::Restart => self.restart(job.host),
            Work::Act => {
                self.hosts[job.host].member = !self.traits.joiner_broken;
                self.reform();
            }
            Work::Start(file) => self.start(job.host, file),
            Work::Undo => self.roll_back(job.host),
            Work::Lock => self.take_lock(job.host, job.pid),
            Work::Lay { key, reload } => self.install_key(job.host, key, reload),
        }
        true
    }

    fn run_checks(&mut self, at: usize) {
        let start = matches!(self.traits.course, Course::Start | Course::Restart);
        let expected = if start { Text::New } else { Text::Parent };
        let result = if self.traits.checks_fail == Some(at) {
            Err("no such address".to_owned())
        } else if self.hosts[at].sees.text != expected {
            Err("another parent".to_owned())
        } else {
            Ok(())
        };
        self.event(at, Event::Checks(result));
    }

    fn start_write(&mut self, at: usize) {
        let sees = self.hosts[at].sees.text;
        if sees == Text::New {
            self.event(at, Event::Written(Ok(())));
        } else if sees != Text::Parent || !self.can_write(at) {
            self.event(at, Event::Written(Err("refused".to_owned())));
        } else {
            let delay = self.write_time();
            self.job(at, delay, Work::Rename { file: File::NEW, back: false });
        }
    }

    fn start_write_back(&mut self, at: usize, over_parent: bool) {
        let sees = self.hosts[at].sees.text;
        let over = sees == Text::New || (over_parent && sees == Text::Parent);
        if !self.can_write(at) {
            self.event(at, Event::WrittenBack(Err("read-only".to_owned())));
        } else if over {
            let delay = self.write_time();
            self.job(at, delay, Work::Rename { file: File::BACK, back: true });
        } else {
            self.event(at, Event::WrittenBack(Ok(sees.which())));
        }
    }

    fn write_time(&mut self) -> u64 {
        // In an authkey rotation, a write of corosync.conf always completes before an isolated host
        // falls back to the old key.
        let slowest = if self.traits.exchanges { 8_000 } else { 25_000 };
        if self.traits.slow { self.rng.below(slowest) } else { 1_000 + self.rng.below(700) }
    }

    /// Completes a rename. The result is what the agent reads back, regardless of errno. That read
    /// may fail too.
    fn rename(&mut self, at: usize, pid: u64, file: File, back: bool) {
        let landed = self.can_write(at) && (self.calm || !self.rng.chance(100));
        if landed {
            self.land(at, file);
        }
        let seen = self.hosts[at].sees.text;
        let unread = !self.calm && self.rng.chance(50);
        let event = if back {
            let right = !unread && landed;
            Event::WrittenBack(if right { Ok(seen.which()) } else { Err("io".to_owned()) })
        } else {
            let right = !unread && seen == Text::New;
            Event::Written(if right { Ok(()) } else { Err("io".to_owned()) })
        };
        let delay = self.rng.below(50);
        self.jobs.push(super::world::Job {
            host: at,
            pid,
            at: self.now + delay,
            work: Work::Answer(event),
        });
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Host 1 of five writes the rollback of an authkey, while host 4 has the new key on its disk.
    /// Hosts 4 and 5 join one after the other, before or during that write.
    fn violation(join_during_write: bool) -> Option<String> {
        let mut worlds = (0..1_000).map(|seed| World::new(seed, false));
        let fits = |it: &World| it.traits.exchanges && !it.traits.cuts_off && it.hosts.len() == 5;
        let mut world = worlds.find(fits).unwrap();
        world.hosts[3].key = Key::New;
        (world.hosts[3].side, world.hosts[4].side) = (1, 2);
        world.reform();
        world.note_ring_at_write(0);
        for at in [3, 4] {
            world.hosts[at].side = 0;
            world.reform();
        }
        if !join_during_write {
            world.note_ring_at_write(0);
        }
        world.land(0, File::BACK);
        world.checks.broken
    }

    #[test]
    fn a_host_may_read_another_authkey_only_if_it_joined_during_the_write() {
        assert_eq!(violation(true), None);
        assert!(violation(false).is_some_and(|why| why.contains("different authkeys")));
    }
}
