//! Random steps and faults of the protocol-only simulation.

use super::storage::{File, Text};
use super::world::{Agent, Job, Work, World};
use pvecm_core::change::Course;
use pvecm_core::protocol::{Event, Machine, View};

impl World {
    /// Runs one random step or fault on a random host.
    pub(super) fn random_step(&mut self) {
        let at = self.rng.index(self.hosts.len());
        if self.rng.chance(self.traits.fault) {
            return self.fault(at);
        }
        match self.rng.below(100) {
            0..45 => {
                self.deliver(at);
            }
            45..55 => self.report_view(at),
            55..62 => {
                self.report_active_config(at);
                self.report_running_config(at);
            }
            62..72 => {
                self.run_job();
            }
            72..79 => self.probe(at),
            79..84 => self.event(at, Event::Tick),
            84..88 => self.reform(),
            88..97 => self.now += self.rng.below(if self.traits.hurried { 300 } else { 60 }),
            97 => self.pass_on(),
            _long if self.traits.hurried => self.now += self.rng.below(6_000),
            _short => self.now += self.rng.below(30),
        }
    }

    fn fault(&mut self, at: usize) {
        match self.rng.below(11) {
            0 => self.hosts[at].side = 1 + self.rng.below(2),
            1 => self.hosts[at].side = 0,
            2 => self.hosts.iter_mut().for_each(|host| host.side = 0),
            3 => self.kill_agent(at),
            4 | 5 => self.start_agent(at),
            6 => self.crash_host(at),
            7 => self.boot(at),
            8 => self.hosts[at].read_only = !self.hosts[at].read_only,
            9 => self.hosts[at].refuses = true,
            _edit => self.edit(at),
        }
    }

    /// Edits corosync.conf manually, under the same lock that the agents use.
    fn edit(&mut self, at: usize) {
        let renaming = self.jobs.iter().any(|job| matches!(job.work, Work::Rename { .. }));
        if self.traits.manual_edit && !renaming && self.can_write(at) && !self.keeps_lock(None) {
            self.edited = true;
            self.land(at, File { version: self.file.version + 1, text: Text::Edited });
        }
    }

    pub(super) fn kill_agent(&mut self, at: usize) {
        if self.hosts[at].agent.take().is_some() {
            self.note(|| format!("{} agent killed", at + 1));
            self.hosts[at].inbox.clear();
            self.jobs.retain(|job| job.host != at || matches!(job.work, Work::Rename { .. }));
            self.announce_agents(self.hosts[at].ring);
        }
    }

    pub(super) fn start_agent(&mut self, at: usize) {
        // An agent that is killed during a rename exits only when the rename completes, and is
        // restarted after that. Only authkey rotations rely on this.
        let renames = |job: &Job| job.host == at && matches!(job.work, Work::Rename { .. });
        let ends = self.traits.exchanges && self.jobs.iter().any(renames);
        if !self.hosts[at].up || self.hosts[at].agent.is_some() || ends {
            return;
        }
        self.note(|| format!("{} agent starts", at + 1));
        self.last_pid += 1;
        let reported_active = self.hosts[at].sees.text.which();
        let (machine, effects) = Machine::new(self.setup(at), self.now);
        let view = View::default();
        let reported_running = self.runs(at);
        let pid = self.last_pid;
        let agent = Agent { machine, pid, view, reported_active, reported_running, probing: false };
        self.hosts[at].agent = Some(agent);
        self.hosts[at].delivered = self.sequence;
        if self.hosts[at].member {
            self.announce_agents(self.hosts[at].ring);
        }
        self.carry_out(at, effects);
    }

    fn crash_host(&mut self, at: usize) {
        if self.hosts[at].up {
            self.kill_agent(at);
            self.note(|| format!("{} crashes", at + 1));
            self.jobs.retain(|job| job.host != at);
            let host = &mut self.hosts[at];
            host.up = false;
            // The stage's deadline was measured on this boot's clock, so it counts as expired after
            // a reboot.
            host.deadline = host.deadline.map(|_| 0);
        }
    }

    fn boot(&mut self, at: usize) {
        if !self.hosts[at].up {
            self.note(|| format!("{} boots", at + 1));
            self.hosts[at].up = true;
            self.hosts[at].daemon_key = self.hosts[at].key;
            self.boot_corosync(at);
            self.rings += 1;
            self.hosts[at].ring = self.rings;
            self.start_agent(at);
        }
    }

    /// Starts corosync with the file on disk, as systemd does at boot.
    fn boot_corosync(&mut self, at: usize) {
        if self.traits.course == Course::Outage {
            let text = self.hosts[at].disk.text;
            self.hosts[at].started = text;
            self.hosts[at].member = text != Text::New || self.traits.breaks != Some(at);
        }
    }

    /// Whether this is a joining host that gets isolated as soon as its health checks (probes)
    /// pass.
    pub(super) const fn is_lost(&self, at: usize) -> bool {
        self.traits.loses_joiner && at >= self.traits.voters
    }

    /// Ends all faults, except that one host's pmxcfs may keep rejecting writes. The others must
    /// finish without it.
    pub(super) fn heal(&mut self) {
        self.note(|| "healed".to_owned());
        self.calm = true;
        let voters = self.traits.voters;
        let refuses = (0..voters).find(|at| self.hosts[*at].refuses).filter(|_| voters > 1);
        for (at, host) in self.hosts.iter_mut().enumerate() {
            host.refuses = refuses == Some(at);
        }
        for at in 0..self.hosts.len() {
            if !self.is_lost(at) {
                self.hosts[at].side = 0;
            }
            self.hosts[at].read_only = false;
            self.boot(at);
            self.start_agent(at);
        }
    }
}
