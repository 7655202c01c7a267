//! The state of one seed, and the two phases of a run: with faults, then without.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use super::checks::Checks;
use super::storage::{File, Text};
use crate::rng::Rng;
use pvecm_core::change::Course;
use pvecm_core::ids::{ChangeNumber, Fingerprint, NodeId};
use pvecm_core::protocol::{
    Attempt, Effect, Event, Key, Keys, Machine, Message, Outcome, Record, Setup, WhichConfig,
};
use pvecm_core::protocol::{Phase, View};

pub(super) const ATTEMPT: Attempt = Attempt { change: ChangeNumber(7), stage: 1, attempt: 1 };

/// The fault-free round in which an isolated joining host is reconnected. All other hosts have
/// rolled back by then.
const RECONNECT_ROUND: u64 = 120;

/// A message or membership change, which all hosts in a ring receive in the same order.
#[derive(Debug, Clone)]
pub(super) enum Item {
    Said(Message),
    Agents(BTreeSet<NodeId>),
}

/// A running agent.
#[derive(Debug)]
pub(super) struct Agent {
    pub(super) machine: Machine,
    pub(super) pid: u64,
    pub(super) view: View,
    pub(super) reported_active: WhichConfig,
    pub(super) reported_running: WhichConfig,
    pub(super) probing: bool,
}

/// A host and its disk, which outlives the agent.
#[derive(Debug)]
#[expect(clippy::struct_excessive_bools, reason = "independent fault flags")]
pub(super) struct Host {
    pub(super) up: bool,
    /// Whether corosync runs and the nodelist contains the host.
    pub(super) member: bool,
    /// Its side of a network partition.
    pub(super) side: u64,
    /// Its current ring, which follows `side` with a delay.
    pub(super) ring: u64,
    pub(super) agent: Option<Agent>,
    pub(super) ledger: Option<Record>,
    /// The stage's deadline on the boot clock. A reboot expires it.
    pub(super) deadline: Option<u64>,
    pub(super) inbox: VecDeque<(u64, Item)>,
    pub(super) delivered: u64,
    /// The corosync.conf in this host's /etc/pve.
    pub(super) sees: File,
    /// The corosync.conf on this host's disk, which its corosync runs.
    pub(super) disk: File,
    pub(super) read_only: bool,
    /// Whether its pmxcfs rejects writes although it appears writable.
    pub(super) refuses: bool,
    /// Whether its corosync was restarted during this attempt at the stage.
    pub(super) restarted: bool,
    /// The authkey on disk. `daemon_key` is the one that corosync read last.
    pub(super) key: Key,
    pub(super) daemon_key: Key,
    /// The time at which it joined its ring, and its previous ring.
    pub(super) came: Option<(u64, u64)>,
    /// The members of its ring when its agent last asked for a write of corosync.conf.
    pub(super) ring_at_write: BTreeSet<NodeId>,
    /// The configuration that its corosync was started with.
    pub(super) started: Text,
}

/// Asynchronous work that completes later.
#[derive(Debug, Clone)]
pub(super) enum Work {
    Checks,
    Write,
    WriteBack {
        over_parent: bool,
    },
    /// A rename in the kernel, which completes even if the agent is killed.
    Rename {
        file: File,
        back: bool,
    },
    Answer(Event),
    Act,
    /// The last step of restarting corosync on all hosts at once: write corosync.conf and start
    /// corosync.
    Start(File),
    Undo,
    Lock,
    Lay {
        key: Key,
        reload: bool,
    },
}

/// Proxmox VE's lock on corosync.conf, when it is held across several writes.
#[derive(Debug, Clone, Copy)]
pub(super) struct Lock {
    pub(super) host: usize,
    pub(super) pid: u64,
    pub(super) taken_at: u64,
}

#[derive(Debug, Clone)]
pub(super) struct Job {
    pub(super) host: usize,
    pub(super) pid: u64,
    pub(super) at: u64,
    pub(super) work: Work,
}

/// The random parameters of a seed.
#[derive(Debug)]
#[expect(clippy::struct_excessive_bools, reason = "independent traits of a seed")]
pub(super) struct Traits {
    pub(super) course: Course,
    pub(super) voters: usize,
    pub(super) has_back: bool,
    pub(super) timeout: u64,
    /// Whether a QDevice breaks ties, instead of a temporary vote for the lowest ID.
    pub(super) device: bool,
    /// Whether the new configuration isolates every host that runs it.
    pub(super) cuts_off: bool,
    pub(super) never_holds: bool,
    pub(super) checks_fail: Option<usize>,
    pub(super) joiner_broken: bool,
    pub(super) fault: u64,
    pub(super) crash: u64,
    pub(super) slow: bool,
    /// Whether much time passes between steps.
    pub(super) hurried: bool,
    pub(super) manual_edit: bool,
    /// Whether the stage rotates the authkey.
    pub(super) exchanges: bool,
    /// Whether hosts started with the new configuration reach only each other, as after a change of
    /// transport.
    pub(super) parts: bool,
    /// The host on which corosync fails to start with the new configuration in a full restart.
    pub(super) breaks: Option<usize>,
    /// Whether the joining host is isolated as soon as its health checks (probes) pass, for longer
    /// than the others wait.
    pub(super) loses_joiner: bool,
}

#[derive(Debug)]
pub(super) struct World {
    pub(super) rng: Rng,
    pub(super) now: u64,
    pub(super) hosts: Vec<Host>,
    pub(super) jobs: Vec<Job>,
    pub(super) traits: Traits,
    /// The corosync.conf in the quorate partition's /etc/pve.
    pub(super) file: File,
    pub(super) edited: bool,
    pub(super) lock: Option<Lock>,
    pub(super) sequence: u64,
    pub(super) rings: u64,
    pub(super) last_pid: u64,
    pub(super) checks: Checks,
    pub(super) calm: bool,
    pub(super) trace: Option<Vec<String>>,
}

/// The result of a seed.
#[derive(Debug)]
pub struct Report {
    /// The last outcome that each host reported.
    pub outcomes: BTreeMap<NodeId, Outcome>,
    /// The first violation.
    pub broken: Option<String>,
    /// Every step, if tracing was requested.
    pub trace: Vec<String>,
}

pub(super) fn id(at: usize) -> NodeId {
    NodeId::try_from(u32::try_from(at + 1).expect("the number of hosts fits in a u32"))
        .expect("node IDs start at 1")
}

/// Runs one seed to its end.
pub fn simulate(seed: u64, traced: bool) -> Report {
    let mut world = World::new(seed, traced);
    for at in 0..world.hosts.len() {
        world.start_agent(at);
    }
    let steps = 100 + world.rng.below(300);
    for _ in 0..steps {
        world.random_step();
        if world.checks.broken.is_some() {
            return world.report();
        }
    }
    world.heal();
    if !world.run_until_settled() && world.has_no_writer() {
        world.hosts.iter_mut().for_each(|host| host.refuses = false);
        world.run_until_settled();
    }
    if world.checks.broken.is_none() {
        world.check_end();
    }
    world.report()
}

impl World {
    pub(super) fn new(seed: u64, traced: bool) -> Self {
        let mut rng = Rng::new(seed);
        let voters = 1 + rng.index(5);
        let outage = rng.chance(300);
        let start = !outage && rng.chance(250);
        let restart = start && rng.chance(400);
        let file = if start { File::NEW } else { File::PARENT };
        let traits = Traits {
            course: match (start, restart) {
                (true, true) => Course::Restart,
                (true, false) => Course::Start,
                (false, _) if outage => Course::Outage,
                (false, _) => Course::Write,
            },
            voters,
            has_back: !start || restart || rng.chance(700),
            timeout: if outage { 10_000 } else { [2_000, 10_000][rng.index(2)] },
            device: rng.chance(500),
            cuts_off: !start && rng.chance(150),
            parts: outage && rng.chance(700),
            breaks: (outage && rng.chance(200)).then(|| rng.index(voters)),
            never_holds: rng.chance(150),
            checks_fail: rng.chance(50).then(|| rng.index(voters)),
            joiner_broken: rng.chance(300),
            fault: [0, 10, 30, 80][rng.index(4)],
            crash: [0, 0, 5, 20][rng.index(4)],
            slow: rng.chance(300),
            hurried: rng.chance(400),
            manual_edit: rng.chance(150),
            exchanges: !start && !outage && rng.chance(400),
            loses_joiner: start && !restart && rng.chance(400),
        };
        let hosts =
            (0..voters + usize::from(start)).map(|at| Host::new(restart || at < voters, file));
        Self {
            hosts: hosts.collect(),
            checks: Checks::new(voters, restart),
            rng,
            now: 1_000,
            jobs: Vec::new(),
            traits,
            file,
            edited: false,
            lock: None,
            sequence: 0,
            rings: 10,
            last_pid: 0,
            calm: false,
            trace: traced.then(Vec::new),
        }
    }

    pub(super) fn note(&mut self, what: impl FnOnce() -> String) {
        if let Some(trace) = &mut self.trace {
            trace.push(format!("{:>7} {}", self.now, what()));
        }
    }

    pub(super) fn setup(&self, at: usize) -> Setup {
        let host = &self.hosts[at];
        let voters = self.traits.voters;
        let recovered = host.ledger.clone().map(|mut record| {
            record.remaining_ms = host.deadline.map(|end| end.saturating_sub(self.now));
            record
        });
        let pair = |lies| Keys { old: Fingerprint::of(b"old"), new: Fingerprint::of(b"new"), lies };
        Setup {
            me: id(at),
            attempt: ATTEMPT,
            course: self.traits.course,
            group: (0..voters).map(id).collect(),
            joining: (voters..self.hosts.len()).map(id).collect(),
            names: BTreeMap::new(),
            has_back: self.traits.has_back,
            confirm_timeout_ms: self.traits.timeout,
            in_force: host.sees.text.which(),
            runs: self.runs(at),
            keys: self.traits.exchanges.then(|| pair(Some(host.key))),
            recovered,
        }
    }

    /// Passes an event to an agent's state machine and executes the side effects that it requests.
    /// The agent may be killed between them.
    pub(super) fn event(&mut self, at: usize, event: Event) {
        let now = self.now;
        if self.hosts[at].agent.is_none() {
            return;
        }
        self.note(|| format!("{} <- {event:?}", at + 1));
        let Some(agent) = self.hosts[at].agent.as_mut() else { return };
        let effects = agent.machine.on(event, now);
        self.carry_out(at, effects);
    }

    pub(super) fn carry_out(&mut self, at: usize, effects: Vec<Effect>) {
        for effect in effects {
            if !self.calm && self.rng.chance(self.traits.crash) {
                self.kill_agent(at);
                return;
            }
            self.effect(at, effect);
        }
    }

    /// Runs a fault-free round, in which time advances evenly and all messages are delivered.
    fn calm_round(&mut self, round: u64) {
        self.now += 250;
        if round >= RECONNECT_ROUND {
            self.hosts.iter_mut().for_each(|host| host.side = 0);
        }
        self.reform();
        for at in 0..self.hosts.len() {
            self.start_agent(at);
            self.report_view(at);
            while self.deliver(at) {}
            self.report_active_config(at);
            self.report_running_config(at);
            self.probe(at);
            self.event(at, Event::Tick);
        }
        while self.run_job() {}
        if round.is_multiple_of(8) {
            self.pass_on();
        }
    }

    /// Relays a member's rollback to the joining hosts, as the operator does. Once the rollback has
    /// removed them from the nodelist, they no longer receive group messages.
    pub(super) fn pass_on(&mut self) {
        if self.traits.course != Course::Start {
            return;
        }
        let voters = self.traits.voters;
        let ended = self.hosts[..voters].iter().filter_map(|host| host.ledger.as_ref());
        let mut ended = ended.map(|record| &record.phase).filter(|phase| phase.is_outcome());
        let rollback = ended.find(|phase| **phase != Phase::Confirmed);
        let Some(why) = rollback.map(|phase| phase.sentence().to_owned()) else { return };
        for joiner in voters..self.hosts.len() {
            self.event(joiner, Event::Told(why.clone()));
        }
    }

    /// Runs fault-free rounds. Returns whether all hosts finished.
    fn run_until_settled(&mut self) -> bool {
        // A finished host may still wait two seconds for the others' authkey reports.
        let quiet = if self.traits.exchanges { 12 } else { 4 };
        let mut settled = 0;
        for round in 0..1200 {
            self.calm_round(round);
            settled = if self.settled() { settled + 1 } else { 0 };
            if settled > quiet || self.checks.broken.is_some() {
                return true;
            }
        }
        false
    }

    /// Whether no other host can write in place of one whose pmxcfs rejects writes. The
    /// administrator must then repair it.
    fn has_no_writer(&self) -> bool {
        let goes_on =
            |host: &Host| host.ledger.as_ref().is_some_and(|record| !record.phase.is_outcome());
        let mut voters = self.hosts[..self.traits.voters].iter().enumerate();
        !voters.any(|(at, host)| !host.refuses && self.quorate(at) && goes_on(host))
    }

    fn settled(&self) -> bool {
        self.jobs.is_empty()
            && self.hosts.iter().all(|host| {
                host.inbox.is_empty()
                    && host.ledger.as_ref().is_some_and(|record| record.phase.is_outcome())
            })
            && (self.traits.course != Course::Outage || self.all_reported())
    }

    /// Whether all hosts have reported an outcome. In a full restart, they do so once corosync runs
    /// the matching configuration.
    fn all_reported(&self) -> bool {
        (0..self.hosts.len()).all(|at| self.checks.outcomes.contains_key(&id(at)))
    }

    /// Checks the final state after the faults have ended.
    fn check_end(&mut self) {
        let phases: Vec<Option<Phase>> =
            self.hosts.iter().map(|host| host.ledger.as_ref().map(|r| r.phase.clone())).collect();
        if self.edited && self.traits.course == Course::Outage {
            // Agents never overwrite a manual edit, even on an isolated host. The administrator
            // must repair that.
            return;
        }
        if !self.settled() {
            return self.checks.fail(format!("the stage did not finish: {phases:?}"));
        }
        let kinds: BTreeSet<&str> = self.kinds();
        let failed = kinds.contains("failed");
        if kinds.len() > 1 && !failed {
            return self.checks.fail(format!("different outcomes: {:?}", self.checks.outcomes));
        }
        let members = !matches!(self.traits.course, Course::Start | Course::Restart);
        if failed && !self.edited && members {
            return self.checks.fail("the stage failed without a manual edit".to_owned());
        }
        let texts: BTreeSet<Text> =
            self.hosts[..self.traits.voters].iter().map(|host| host.disk.text).collect();
        let start = !members;
        let back = |at| self.checks.outcomes.get(&id(at)).is_some_and(|o| kind(o) == "rolled back");
        let to_undo = !start || (self.traits.has_back && (0..self.traits.voters).any(back));
        let fits = |text: &Text| match kinds.first() {
            Some(&"confirmed") => *text == Text::New || self.edited,
            Some(&"not applied") => *text != Text::New || !to_undo,
            _failed => true,
        };
        if !failed && (texts.len() > 1 || !texts.iter().all(fits)) {
            let hosts: Vec<_> = self.hosts.iter().map(|host| (host.sees, host.disk)).collect();
            self.checks.fail(format!(
                "the outcomes are {kinds:?}, but the configurations are {:?} {hosts:?}",
                self.file
            ));
        }
        if self.traits.exchanges {
            self.check_keys(kinds.contains("confirmed"));
        }
        if self.traits.course == Course::Outage {
            self.check_daemons(kinds.contains("confirmed"));
        }
    }

    /// Checks that every disk and daemon has the authkey that matches the outcome.
    fn check_keys(&mut self, confirmed: bool) {
        let wanted = if confirmed { Key::New } else { Key::Old };
        let keys: Vec<_> = self.hosts.iter().map(|host| (host.key, host.daemon_key)).collect();
        if keys.iter().any(|pair| *pair != (wanted, wanted)) {
            self.checks.fail(format!(
                "the outcomes are {:?}, but the authkeys are {keys:?}",
                self.checks.outcomes
            ));
        }
    }

    /// Checks that, after a full restart, every daemon was started with the configuration that
    /// matches the outcome.
    fn check_daemons(&mut self, confirmed: bool) {
        let new: Vec<_> = self.hosts.iter().map(|host| host.started == Text::New).collect();
        if new.iter().any(|new| *new != confirmed) {
            self.checks.fail(format!(
                "the outcomes are {:?}, but the daemons started with the new configuration are \
                 {new:?}",
                self.checks.outcomes
            ));
        }
    }

    /// The distinct outcomes that the hosts reported. Refused and rolled back count as the same
    /// outcome, because one agent may have agreed to start the stage while the others aborted.
    fn kinds(&self) -> BTreeSet<&'static str> {
        let of = |outcome: &Outcome| match kind(outcome) {
            "rolled back" | "refused" => "not applied",
            other => other,
        };
        self.checks.outcomes.values().map(of).collect()
    }

    fn report(self) -> Report {
        Report {
            outcomes: self.checks.outcomes,
            broken: self.checks.broken,
            trace: self.trace.unwrap_or_default(),
        }
    }
}

impl Host {
    fn new(member: bool, file: File) -> Self {
        Self {
            up: true,
            member,
            side: 0,
            ring: u64::from(!member),
            agent: None,
            ledger: None,
            deadline: None,
            inbox: VecDeque::new(),
            delivered: 0,
            sees: file,
            disk: file,
            read_only: false,
            refuses: false,
            restarted: false,
            key: Key::Old,
            daemon_key: Key::Old,
            came: None,
            ring_at_write: BTreeSet::new(),
            started: file.text,
        }
    }
}

pub(super) fn kind(outcome: &Outcome) -> &'static str {
    match outcome {
        Outcome::Confirmed => "confirmed",
        Outcome::RolledBack(_) => "rolled back",
        Outcome::Refused(_) => "refused",
        Outcome::Failed(_) => "failed",
    }
}
