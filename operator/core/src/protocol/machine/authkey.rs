//! Authkey rotation: when a host installs which key, and what must wait until all hosts have.

use super::state::{Exchange, Lock};
use super::{ALONE_MS, Machine, RETRY_MS};
use crate::ids::NodeId;
use crate::protocol::event::Effect;
use crate::protocol::message::{AuthkeyState, Key, Keys, Phase};
use crate::protocol::setup::WhichConfig;
use crate::protocol::vote::Vote;

/// How long the host that writes corosync.conf waits for all hosts to install the new key. During
/// this time the keys differ, and a manual reload would split the cluster.
const INSTALL_MS: u64 = 3_000;
/// How long the lock on corosync.conf is kept in a rollback, for hosts that have yet to install the
/// old key.
const BACK_MS: u64 = 10_000;
/// How long an isolated host tries one key. 32 nodes need 28 s to reconnect (facts/corosync.md 3).
const TRY_MS: u64 = 30_000;

impl Machine {
    /// Returns the authkey state for a message, and records it as sent.
    pub(super) fn authkey_state(&mut self) -> Option<AuthkeyState> {
        let state = self.current_key_state();
        if let Some(exchange) = &mut self.exchange {
            exchange.sent = state;
        }
        state
    }

    fn current_key_state(&self) -> Option<AuthkeyState> {
        let Keys { old, new, .. } = self.exchange.as_ref()?.keys;
        Some(AuthkeyState { old, new, lies: self.lies(), asks: self.asks() })
    }

    /// Returns the installed key, if it is certain.
    fn lies(&self) -> Option<Key> {
        self.exchange.as_ref().filter(|exchange| !exchange.installing)?.lies
    }

    /// Whether the authkey state has changed since it was last sent.
    pub(super) fn has_key_news(&self) -> bool {
        self.phase.is_some()
            && self.exchange.as_ref().is_some_and(|e| e.sent != self.current_key_state())
    }

    /// Returns the key that this host asks all hosts to install.
    fn asks(&self) -> Option<Key> {
        if self.to_take_file {
            return Some(self.final_key());
        }
        if self.exchange.as_ref()?.lock != Lock::Held {
            return None;
        }
        match self.phase {
            Some(Phase::Going | Phase::Holds) => Some(Key::New),
            Some(Phase::RollingBack { .. })
                if self.tally.votes.rolls_back() && self.all_members_undo() =>
            {
                Some(Key::Old)
            }
            Some(_) | None => None,
        }
    }

    /// Returns why the rotation cannot start, if the hosts' old or new keys differ.
    pub(super) fn keys_differ(&self) -> Option<String> {
        self.exchange.as_ref()?;
        let mut states = self.tally.keys();
        let (lowest, first, _) = states.next()?;
        states.find_map(|(id, state, _)| {
            let other = match (state.old == first.old, state.new == first.new) {
                (true, true) => return None,
                (false, _) => "a different authkey",
                (true, false) => "a different new authkey",
            };
            Some(format!("{} has {other} than {}", self.setup.name(id), self.setup.name(lowest)))
        })
    }

    /// Requests the lock on corosync.conf if needed, and returns whether this host has it. Always
    /// true outside an authkey rotation.
    pub(super) fn has_lock(&mut self) -> bool {
        let Some(exchange) = &mut self.exchange else { return true };
        if exchange.lock == Lock::Free && self.now >= exchange.lock_again_at {
            exchange.lock = Lock::Asked;
            self.out.push(Effect::Lock);
        }
        exchange.lock == Lock::Held
    }

    pub(super) fn locked(&mut self, failure: Option<String>) {
        let again_at = self.now + RETRY_MS;
        let Some(exchange) = self.exchange.as_mut().filter(|e| e.lock == Lock::Asked) else {
            return;
        };
        match failure {
            None => exchange.lock = Lock::Held,
            Some(why) => {
                (exchange.lock, exchange.lock_again_at) = (Lock::Free, again_at);
                self.leave_to_others();
                if matches!(self.phase, Some(Phase::Prepared { .. })) {
                    let sentence = format!("{} could not lock corosync.conf: {why}", self.me());
                    self.enter(Phase::GaveUp { sentence });
                }
            }
        }
    }

    pub(super) fn unlock(&mut self) {
        let held = |exchange: &&mut Exchange| exchange.lock != Lock::Free;
        if let Some(exchange) = self.exchange.as_mut().filter(held) {
            exchange.lock = Lock::Free;
            self.out.push(Effect::Unlock);
        }
    }

    pub(super) fn on_key_installed(&mut self, key: Key) {
        if let Some(exchange) = &mut self.exchange {
            (exchange.installing, exchange.lies) = (false, Some(key));
        }
    }

    pub(super) fn on_key_failed(&mut self, why: &str) {
        let again_at = self.now + RETRY_MS;
        let unfinished = self.unfinished();
        let Some(exchange) = &mut self.exchange else { return };
        exchange.installing = false;
        // A stage that has ended has deleted its spare copies of the keys. The error then means
        // that the installed key is unchanged.
        if unfinished {
            (exchange.lies, exchange.install_again_at) = (None, again_at);
            self.note_local_fault(format!("{} could not install the authkey: {why}", self.me()));
        }
    }

    fn install(&mut self, key: Key, effect: fn(Key) -> Effect) {
        let now = self.now;
        let needed = |exchange: &&mut Exchange| {
            !exchange.installing && exchange.lies != Some(key) && now >= exchange.install_again_at
        };
        if let Some(exchange) = self.exchange.as_mut().filter(needed) {
            exchange.installing = true;
            self.out.push(effect(key));
        }
    }

    /// Whether this host is the one that writes corosync.conf, all agents voted to start the stage,
    /// and it has not written yet.
    fn waits_for_keys(&self) -> bool {
        let writes = self.writer == Some(self.setup.me) && !self.write.has_started();
        writes
            && self.setup.in_force == WhichConfig::Parent
            && self.tally.votes.all_voted_to_start()
    }

    /// Records a failure if a host does not install the new key in time.
    pub(super) fn notice_late_keys(&mut self) {
        if !self.waits_for_keys() {
            return;
        }
        let now = self.now;
        let without = self.tally.without(Key::New);
        let asked_at = self.exchange.as_mut().map(|e| *e.asked_at.get_or_insert(now));
        let late = asked_at.is_some_and(|asked_at| now >= asked_at + INSTALL_MS);
        if let Some(without) = without.filter(|_| late) {
            let without = self.setup.name(without);
            let late = || format!("{without} did not install the new authkey in time");
            let what = self.fault.take().map_or_else(late, |earlier| earlier.what);
            self.note_local_fault(what);
        }
    }

    /// Installs the new key and returns whether all hosts have it. The write must wait for that.
    pub(super) fn new_key_is_on_disk(&mut self) -> bool {
        if self.exchange.is_none() {
            return true;
        }
        if self.waits_for_keys() && !self.has_lock() {
            return false;
        }
        if self.tally.votes.all_voted_to_start() && self.tally.asks_for(Key::New) {
            self.install(Key::New, Effect::Lay);
        }
        self.tally.without(Key::New).is_none()
    }

    /// Installs the old key and returns whether every host that could reload has it. The rollback
    /// write must wait for that.
    pub(super) fn old_key_is_on_disk(&mut self, over_parent: bool) -> bool {
        if self.exchange.is_none() {
            return true;
        }
        let unwritten = !over_parent && self.setup.in_force == WhichConfig::Parent;
        // Install at once if nothing was written, or if the old key was already requested.
        let others = self.tally.votes.any(|vote| vote == Vote::RolledBack);
        let is_back = |(id, state, against): (NodeId, AuthkeyState, bool)| {
            id != self.setup.me && against && state.lies == Some(Key::Old) && self.is_member(id)
        };
        let under_way = self.tally.keys().any(is_back);
        if unwritten || others || under_way || self.tally.asks_for(Key::Old) {
            if self.lies() != Some(Key::Old) && self.was_read_since() {
                self.note_late();
            }
            self.install(Key::Old, Effect::Lay);
        } else if self.leads() && self.all_members_undo() {
            self.has_lock();
        }
        let lies = self.lies() == Some(Key::Old);
        let all = self.all_members_undo() && self.members_without_old().next().is_none();
        if lies && all && !self.leads() {
            // The host that leads the rollback needs the lock on corosync.conf to write.
            self.unlock();
        }
        lies && (all || ((unwritten || others) && !self.waits_for_others()))
    }

    /// Whether a rollback or a manual edit has replaced the stage's configuration. That write made
    /// all daemons re-read their keys.
    fn was_read_since(&self) -> bool {
        matches!(self.setup.in_force, WhichConfig::Back | WhichConfig::Other)
    }

    /// Whether to keep the lock for members that have yet to install the old key, including one
    /// whose agent is just starting. The wait ends after [`BACK_MS`].
    fn waits_for_others(&mut self) -> bool {
        let now = self.now;
        let Some(exchange) = self.exchange.as_mut().filter(|e| e.lock == Lock::Held) else {
            return false;
        };
        let back_at = *exchange.back_at.get_or_insert(now);
        let is_back = |id: &NodeId| {
            let mut states = self.tally.keys();
            states.any(|(other, state, against)| {
                other == *id && against && state.lies == Some(Key::Old)
            })
        };
        let others = self.setup.group.iter().filter(|id| **id != self.setup.me);
        let mut members = others.filter(|id| self.is_member(**id));
        now < back_at + BACK_MS && !members.all(is_back)
    }

    fn is_member(&self, id: NodeId) -> bool {
        self.view.members.contains(&id)
    }

    /// Whether every host of the stage that is in the corosync membership has an agent that voted
    /// to roll back. From the host that writes corosync.conf, that vote implies that no write is in
    /// flight.
    fn all_members_undo(&self) -> bool {
        let voted: Vec<NodeId> =
            self.tally.keys().filter(|(.., against)| *against).map(|(id, ..)| id).collect();
        let mut members = self.setup.group.iter().filter(|id| self.is_member(**id));
        members.all(|id| self.view.agents.contains(id) && voted.contains(id))
    }

    fn members_without_old(&self) -> impl Iterator<Item = NodeId> {
        let without = |(id, state, _): &(NodeId, AuthkeyState, bool)| {
            state.lies != Some(Key::Old) && self.is_member(*id)
        };
        self.tally.keys().filter(without).map(|(id, ..)| id)
    }

    /// Alternates between the old and the new key on an isolated host until it reconnects.
    pub(super) fn try_keys(&mut self) {
        let tries = self.exchange.is_some() && self.alone_too_long();
        let Some(since) = self.deadline.filter(|_| tries) else { return };
        let turn = (self.now - since - ALONE_MS) / TRY_MS;
        self.install(if turn.is_multiple_of(2) { Key::Old } else { Key::New }, Effect::TryKey);
    }

    pub(super) fn note_late(&mut self) {
        if let Some(exchange) = &mut self.exchange {
            exchange.late = true;
        }
    }

    /// Whether this host's corosync has yet to read the installed key.
    pub(super) fn is_late(&self) -> bool {
        self.exchange.as_ref().is_some_and(|exchange| exchange.late)
    }

    /// Whether every member that would reload has installed the key that matches the outcome.
    pub(super) fn may_reload(&self) -> bool {
        if self.exchange.is_none() {
            return true;
        }
        let key = self.final_key();
        // Ignore reports from before the agents decided to commit or roll back.
        let says = |id: &NodeId| {
            let mut states = self.tally.keys();
            states.any(|(other, state, against)| {
                other == *id && state.lies == Some(key) && against == (key == Key::Old)
            })
        };
        let mut others = self.setup.group.iter().filter(|id| **id != self.setup.me);
        self.is_member(self.setup.me) && others.all(|id| !self.is_member(*id) || says(id))
    }

    fn final_key(&self) -> Key {
        if matches!(self.phase, Some(Phase::Confirmed)) { Key::New } else { Key::Old }
    }

    /// Ends the rotation by installing the key that matches the outcome. A host with the other key
    /// installed it while isolated, so its corosync has to reload too.
    pub(super) fn keep_key(&mut self) {
        self.unlock();
        let key = self.final_key();
        let Some(exchange) = &mut self.exchange else { return };
        // corosync read the new key with the stage's write, and no later write made it read the old
        // one.
        exchange.late |= key == Key::Old && self.setup.in_force == WhichConfig::New;
        if exchange.lies != Some(key) {
            exchange.late = true;
            exchange.installing = true;
        }
        self.out.push(Effect::KeepKey(key));
    }
}
