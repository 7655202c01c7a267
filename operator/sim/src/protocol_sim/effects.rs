//! Executes the effects that an agent's state machine requests.

use super::storage::{File, Text};
use super::world::{Item, Job, Work, World};
use pvecm_core::change::Course;
use pvecm_core::protocol::{Effect, Event, Key, Outcome, Phase, WhichConfig};

impl World {
    pub(super) fn job(&mut self, host: usize, delay: u64, work: Work) {
        let pid = self.hosts[host].agent.as_ref().map_or(0, |agent| agent.pid);
        self.jobs.push(Job { host, pid, at: self.now + delay, work });
    }

    pub(super) fn effect(&mut self, at: usize, effect: Effect) {
        self.note(|| format!("{} -> {effect:?}", at + 1));
        let delay = self.rng.below(200);
        match effect {
            Effect::RunChecks => self.job(at, delay, Work::Checks),
            Effect::Persist(record) => {
                self.checks.persisted(at, self.hosts[at].ledger.as_ref(), &record);
                let host = &mut self.hosts[at];
                host.deadline = record.remaining_ms.map(|left| self.now + left);
                let holds = matches!(record.phase, Phase::Holds);
                host.ledger = Some(record);
                if holds && self.is_lost(at) {
                    self.hosts[at].side = 1;
                    self.reform();
                }
            }
            Effect::Send(message) => {
                self.checks.sent(at, self.hosts[at].ledger.as_ref(), &message);
                let host = &self.hosts[at];
                if host.up && host.member {
                    self.broadcast(host.ring, &Item::Said(message));
                }
            }
            Effect::Write => {
                self.checks.writes(at);
                self.note_ring_at_write(at);
                self.job(at, delay, Work::Write);
            }
            Effect::StartProbing => {
                if let Some(agent) = &mut self.hosts[at].agent {
                    agent.probing = true;
                }
            }
            Effect::Act => self.job(at, delay, Work::Act),
            Effect::WriteBack { over_parent } => {
                self.checks.writes_back();
                self.note_ring_at_write(at);
                self.job(at, delay, Work::WriteBack { over_parent });
            }
            // In an authkey rotation, a host that has regained quorum restores nothing.
            Effect::RestoreOwnDisk if self.traits.exchanges && self.quorate(at) => {}
            Effect::RestoreOwnDisk => {
                self.hosts[at].disk = File::BACK;
                self.reload(at);
            }
            Effect::TakeClusterFile => {
                self.hosts[at].disk = self.hosts[at].sees;
                self.reload(at);
            }
            Effect::StartWith(text) => self.stop(at, text),
            Effect::Undo => self.job(at, delay, Work::Undo),
            // Only the full simulation forms clusters.
            Effect::FetchDatabase => {}
            Effect::Lock => self.job(at, delay, Work::Lock),
            Effect::Unlock => self.unlock(at),
            Effect::Lay(key) => self.job(at, delay, Work::Lay { key, reload: false }),
            Effect::TryKey(key) => self.job(at, delay, Work::Lay { key, reload: true }),
            Effect::KeepKey(key) => {
                // A pending key installation no longer finds its source file.
                self.jobs.retain(|job| job.host != at || !matches!(job.work, Work::Lay { .. }));
                self.hosts[at].key = key;
                self.job(at, delay, Work::Answer(Event::Laid(Ok(key))));
            }
            Effect::Done(outcome) => self.done(at, outcome),
        }
    }

    /// Stops corosync, and schedules writing the file and starting corosync again.
    fn stop(&mut self, at: usize, text: WhichConfig) {
        if text == WhichConfig::New {
            self.checks.stops(self.hosts.iter().map(|host| host.ledger.as_ref()));
        }
        let file = match text {
            WhichConfig::New => File::NEW,
            WhichConfig::Back => File::BACK,
            WhichConfig::Parent => File::PARENT,
            WhichConfig::Other => {
                return self.checks.fail(
                    "the state machine asked to start with an unknown configuration".to_owned(),
                );
            }
        };
        if self.hosts[at].disk.text == Text::Edited {
            let refused = Event::Started(Err("the file was edited manually".to_owned()));
            return self.job(at, 10, Work::Answer(refused));
        }
        let ring = self.hosts[at].ring;
        self.hosts[at].member = false;
        self.hosts[at].inbox.clear();
        self.leave(at, ring);
        let delay = 500 + self.rng.below(2_000);
        self.job(at, delay, Work::Start(file));
    }

    pub(super) fn start(&mut self, at: usize, file: File) {
        self.hosts[at].disk = file;
        let broken = file.text == Text::New && self.traits.breaks == Some(at);
        let flaky = !self.calm && self.rng.chance(50);
        let result =
            if broken || flaky { Err("corosync failed to start".to_owned()) } else { Ok(()) };
        if result.is_ok() {
            self.hosts[at].started = file.text;
            self.hosts[at].member = true;
            self.reform();
        }
        self.event(at, Event::Started(result));
        // The agent reports the running configuration again, even if it has not changed.
        let runs = self.runs(at);
        if let Some(agent) = &mut self.hosts[at].agent {
            agent.reported_running = runs;
        }
        self.event(at, Event::Runs(runs));
    }

    fn done(&mut self, at: usize, outcome: Outcome) {
        if let Some(agent) = &mut self.hosts[at].agent {
            agent.probing = false;
        }
        self.checks.done(at, outcome);
    }

    /// Restarts corosync. The host leaves its ring and rejoins, unless it is broken.
    pub(super) fn restart(&mut self, at: usize) {
        let ring = self.hosts[at].ring;
        self.hosts[at].restarted = true;
        self.hosts[at].member = !self.traits.joiner_broken;
        self.hosts[at].inbox.clear();
        self.leave(at, ring);
        self.reform();
    }

    pub(super) fn roll_back(&mut self, at: usize) {
        if self.traits.course == Course::Restart {
            self.traits.joiner_broken = false;
            self.hosts[at].disk = File::BACK;
            self.restart(at);
            return self.event(at, Event::Undone(Ok(())));
        }
        let ring = self.hosts[at].ring;
        self.hosts[at].member = false;
        self.hosts[at].inbox.clear();
        self.leave(at, ring);
        self.event(at, Event::Undone(Ok(())));
    }

    /// Removes a host from its ring. The others see that in order with the messages.
    pub(super) fn leave(&mut self, at: usize, ring: u64) {
        self.rings += 1;
        self.hosts[at].ring = self.rings;
        self.announce_agents(ring);
    }

    /// Runs the stage's health checks (probes) once, if the agent is waiting for them to pass.
    pub(super) fn probe(&mut self, at: usize) {
        if !self.hosts[at].agent.as_ref().is_some_and(|agent| agent.probing) {
            return;
        }
        let text = self.hosts[at].disk == File::NEW;
        let text = text && (!self.traits.exchanges || self.hosts[at].key == Key::New);
        let ring = self.hosts[at].ring;
        let all = self.hosts.iter().all(|host| host.up && host.member && host.ring == ring);
        let start = matches!(self.traits.course, Course::Start | Course::Restart);
        // A configuration that isolates its hosts never passes, because the health checks cover
        // every link.
        let always_fails = self.traits.cuts_off || self.traits.never_holds;
        let joiner = at >= self.traits.voters;
        let late = joiner && self.traits.course == Course::Restart && !self.hosts[at].restarted;
        let holds = (text || start) && all && !always_fails && !late;
        let flaky = !self.calm && self.rng.chance(200);
        let result = if holds && !flaky { Ok(()) } else { Err("not connected".to_owned()) };
        self.event(at, Event::Probes(result));
    }
}
