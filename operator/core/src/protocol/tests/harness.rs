//! A test harness for one host's state machine. It feeds in events and records the effects.

use std::collections::{BTreeMap, BTreeSet};

use crate::change::{Course, Risk};
use crate::ids::{ChangeNumber, Fingerprint, NodeId};
use crate::protocol::{
    Attempt, AuthkeyState, Effect, Event, Key, Keys, Machine, Message, WhichConfig,
};
use crate::protocol::{Outcome, Phase};
use crate::protocol::{Record, Setup, View};

const ATTEMPT: Attempt = Attempt { change: ChangeNumber(3), stage: 2, attempt: 1 };

pub(super) struct Harness {
    machine: Machine,
    pub(super) now: u64,
    /// The effects since the last `forget`.
    pub(super) done: Vec<Effect>,
}

pub(super) fn id(number: u32) -> NodeId {
    NodeId::try_from(number).unwrap()
}

pub(super) fn ids(numbers: impl IntoIterator<Item = u32>) -> BTreeSet<NodeId> {
    numbers.into_iter().map(id).collect()
}

/// Returns the setup of host `me` for a `Write` stage with `hosts` members.
pub(super) fn setup(me: u32, hosts: u32) -> Setup {
    Setup {
        me: id(me),
        attempt: ATTEMPT,
        course: Course::Write,
        group: ids(1..=hosts),
        joining: BTreeSet::new(),
        names: BTreeMap::new(),
        has_back: true,
        confirm_timeout_ms: 30_000,
        in_force: WhichConfig::Parent,
        keys: None,
        runs: WhichConfig::Parent,
        recovered: None,
    }
}

/// Like `setup`, after an agent restart in `phase`.
pub(super) fn recovered(me: u32, hosts: u32, phase: Phase) -> Setup {
    let record = Record {
        phase,
        remaining_ms: Some(20_000),
        writer: Some(id(1)),
        restored: false,
        stopped: false,
        postponed: false,
    };
    Setup { recovered: Some(record), ..setup(me, hosts) }
}

/// Returns the two keys of a rotation, with the given one installed.
pub(super) fn keys(lies: Key) -> Keys {
    Keys { old: Fingerprint::of(b"old"), new: Fingerprint::of(b"new"), lies: Some(lies) }
}

pub(super) fn undo() -> Phase {
    Phase::RollingBack { sentence: "link 1 is down".to_owned() }
}

pub(super) fn view(members: impl IntoIterator<Item = u32>, quorate: bool) -> View {
    let members = ids(members);
    View { quorate, writable: quorate, agents: members.clone(), members }
}

/// Returns a view in which only host 1 has an agent, so that no other host can write.
pub(super) fn without_agents(hosts: u32) -> View {
    View { agents: ids([1]), ..view(1..=hosts, true) }
}

impl Harness {
    /// Starts with all hosts present and quorate.
    pub(super) fn start(setup: Setup) -> Self {
        let present: Vec<u32> = setup.group.iter().map(|id| id.get()).collect();
        let (machine, done) = Machine::new(setup, 0);
        let mut harness = Self { machine, now: 0, done };
        harness.on(Event::View(view(present, true)));
        harness
    }

    /// Starts a host of a new cluster, which does not run corosync yet.
    pub(super) fn forming(setup: Setup) -> Self {
        let (machine, done) = Machine::forming(setup, 0);
        Self { machine, now: 0, done }
    }

    /// Starts a host whose agent restarted after the outcome.
    pub(super) fn over(setup: Setup) -> Self {
        let present: Vec<u32> = setup.group.iter().map(|id| id.get()).collect();
        let mut harness = Self { machine: Machine::over(setup, 0), now: 0, done: Vec::new() };
        harness.on(Event::View(view(present, true)));
        harness
    }

    /// Turns the stage into a recovery from lost quorum.
    pub(super) fn recovering_quorum(self) -> Self {
        Self { machine: self.machine.with_risk(Risk::Recovery), ..self }
    }

    /// Starts host `me` and runs until the agents of all `hosts` have voted to start the stage.
    pub(super) fn started(me: u32, hosts: u32) -> Self {
        let mut harness = Self::start(setup(me, hosts));
        harness.on(Event::Checks(Ok(())));
        (1..=hosts).for_each(|from| harness.deliver(from, Phase::Prepared { writable: true }));
        (1..=hosts).for_each(|from| harness.deliver(from, Phase::Going));
        harness
    }

    pub(super) fn on(&mut self, event: Event) {
        self.done.extend(self.machine.on(event, self.now));
    }

    pub(super) fn tick_at(&mut self, now: u64) {
        self.now = now;
        self.on(Event::Tick);
    }

    pub(super) fn deliver(&mut self, from: u32, phase: Phase) {
        self.deliver_with_key(from, phase, None);
    }

    /// Delivers a message with an authkey state.
    pub(super) fn deliver_with_key(
        &mut self,
        from: u32,
        phase: Phase,
        key: impl Into<Option<AuthkeyState>>,
    ) {
        let writer = (!matches!(phase, Phase::Prepared { .. })).then(|| id(1));
        let bare = Message::bare(ATTEMPT, id(from), phase);
        let message = Message { writable: true, writer, key: key.into(), ..bare };
        self.on(Event::Delivered(message));
    }

    /// Delivers the host's own last message, as the process group does.
    pub(super) fn deliver_own(&mut self) {
        self.on(Event::Delivered(self.last_message()));
    }

    pub(super) fn last_message(&self) -> Message {
        let sent = self.done.iter().rev().find_map(|effect| match effect {
            Effect::Send(message) => Some(message.clone()),
            _other => None,
        });
        sent.expect("no message was sent")
    }

    pub(super) fn forget(&mut self) {
        self.done.clear();
    }

    /// Returns the last persisted phase.
    pub(super) fn phase(&self) -> Phase {
        let persisted = self.done.iter().rev().find_map(|effect| match effect {
            Effect::Persist(record) => Some(record.phase.clone()),
            _other => None,
        });
        persisted.expect("nothing was persisted")
    }

    pub(super) fn outcome(&self) -> Option<Outcome> {
        self.done.iter().find_map(|effect| match effect {
            Effect::Done(outcome) => Some(outcome.clone()),
            _other => None,
        })
    }

    pub(super) fn did(&self, effect: &Effect) -> bool {
        self.done.contains(effect)
    }
}
