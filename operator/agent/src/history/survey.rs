//! Asks all nodes which guests they run, and has them hold the locks of the guests that are to change.
//!
//! Proxmox VE locks a guest with a file on its node, so only that node can take the lock. A restore may
//! run in a process of its own. It leaves its question in a note, and this host's agent passes that to
//! the other agents and brings back their answers (`monitor/guests.rs`).

use std::collections::{BTreeMap, BTreeSet};

use pvecm_core::pve::history::guest::Whereabouts;
use pvecm_core::pve::history::paths::{configured_guest, node_of};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

use super::coverage::Coverage;
use super::store::Store;
use super::surroundings::Surroundings;
use crate::host::observe::observe_without_files;
use crate::host::small_file::{self, Stored};
use crate::ports::{ConfLock, Host, Note};

/// A question ends by itself, so that a restore that was killed leaves no guest locked.
pub(crate) const QUESTION_LASTS_MS: u64 = 30_000;
/// The agent waits this long for the others.
pub(crate) const ANSWERED_WITHIN_MS: u64 = 5_000;
/// The agent may take a turn of its loop to find the question, and one to note the answers.
const GATHERED_WITHIN_MS: u64 = ANSWERED_WITHIN_MS + 5_000;
const POLL_MS: u64 = 100;

/// What a restore asks all nodes.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub(crate) struct Question {
    /// Its end on the clock of the asking host. That also identifies it.
    pub until_ms: u64,
    /// The paths of the configurations that their nodes are to lock.
    pub configurations: BTreeSet<String>,
}

/// What one node answers.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct Answer {
    /// `None` if the node cannot tell.
    running: Option<BTreeSet<u32>>,
    /// The guests whose lock it did not get.
    busy: BTreeSet<u32>,
    history: Option<Coverage>,
    /// When its tasks have destroyed guests.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    destroyed: BTreeMap<u32, i64>,
}

/// The answers to one question, by node.
#[derive(Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct Answers {
    pub question: u64,
    pub nodes: BTreeMap<String, Answer>,
}

/// The locks that a node holds for a question.
#[derive(Default)]
pub(crate) struct GuestLocks(Vec<Box<dyn ConfLock>>);

impl std::fmt::Debug for GuestLocks {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "GuestLocks({})", self.0.len())
    }
}

/// A note that cannot be used is as safe as a missing one: the nodes count as unknown, and their locks
/// as lost.
fn read<T: DeserializeOwned>(host: &Host, note: Note) -> Option<T> {
    match small_file::read_json(host, note) {
        Stored::Found(value) => Some(value),
        Stored::Missing | Stored::Unreadable(_) | Stored::Damaged(_) => None,
    }
}

impl Question {
    /// The question that a restore on this host is asking.
    pub fn open(host: &Host) -> Option<Self> {
        read::<Self>(host, Note::Question).filter(|it| host.clock.now().millis < it.until_ms)
    }

    /// Takes the locks first, so that no locked guest can start after the look at the processes.
    pub fn answer(&self, host: &Host, node: &str) -> (Answer, GuestLocks) {
        let mut answer = Answer::default();
        let mut locks = GuestLocks::default();
        for path in self.configurations.iter().filter(|path| node_of(path) == Some(node)) {
            match host.guests.lock_guest(path) {
                Ok(lock) => locks.0.push(lock),
                Err(_) => answer.busy.extend(configured_guest(path)),
            }
        }
        answer.running = host.guests.running_guests();
        answer.destroyed = host.guests.destroyed_guests();
        let state = Store::open_existing(host).and_then(|store| store.ok()?.state().ok());
        let is_on = super::settings::bounds(host).is_ok();
        answer.history = state.filter(|_| is_on).map(|state| state.coverage());
        (answer, locks)
    }
}

/// The answers of all nodes. Dropping it releases the locks.
#[derive(Debug)]
pub(crate) struct Survey {
    pub whereabouts: Whereabouts,
    /// What the histories of the other nodes cover.
    pub histories: BTreeMap<String, Coverage>,
    /// When a guest with each ID was last destroyed, as far as the nodes still know.
    pub destroyed: BTreeMap<u32, i64>,
    host: Host,
    /// The question, if other nodes have got it.
    asked: Option<Question>,
    _own_locks: GuestLocks,
}

impl Survey {
    /// Asks the nodes, and has them lock these configurations. A node that does not answer is unknown.
    pub async fn take(host: &Host, configurations: BTreeSet<String>) -> Self {
        let state = observe_without_files(host);
        let surroundings = Surroundings::of(&state);
        let until_ms = host.clock.now().millis + QUESTION_LASTS_MS;
        let question = Question { until_ms, configurations };
        // Only the agent's process follows corosync's membership, so this goes by the nodelist.
        let has_peers = state.corosync.is_some() && surroundings.names.len() > 1;
        let mut answers = if has_peers { gather(host, &question).await } else { BTreeMap::new() };
        let histories = answers
            .iter()
            .filter_map(|(node, answer)| Some((node.clone(), answer.history.clone()?)))
            .collect();
        let (own, locks) = question.answer(host, &surroundings.hostname);
        answers.insert(surroundings.hostname, own);
        let mut whereabouts = Whereabouts::default();
        whereabouts.running.extend(surroundings.names.into_values().map(|node| (node, None)));
        let mut destroyed = BTreeMap::new();
        for (node, answer) in answers {
            for (guest, time_secs) in answer.destroyed {
                let last = destroyed.entry(guest).or_insert(time_secs);
                *last = time_secs.max(*last);
            }
            whereabouts.running.insert(node, answer.running);
            whereabouts.busy.extend(answer.busy);
        }
        let asked = has_peers.then_some(question);
        Self { whereabouts, histories, destroyed, host: host.clone(), asked, _own_locks: locks }
    }

    /// Whether the other nodes still hold their locks. A second restore on this host ends that too.
    pub fn is_current(&self) -> bool {
        let is_needed = self.asked.as_ref().is_some_and(|it| !it.configurations.is_empty());
        !is_needed || Question::open(&self.host) == self.asked
    }
}

impl Drop for Survey {
    fn drop(&mut self) {
        if self.asked.is_some() && Question::open(&self.host) == self.asked {
            let _ends_by_itself = self.host.notes.write_note(Note::Question, b"");
        }
    }
}

async fn gather(host: &Host, question: &Question) -> BTreeMap<String, Answer> {
    let deadline_ms = host.clock.now().millis + GATHERED_WITHIN_MS;
    let bytes = serde_json::to_vec(question).unwrap_or_default();
    let is_asked = host.notes.write_note(Note::Question, &bytes).is_ok();
    while is_asked && host.clock.now().millis < deadline_ms {
        match read::<Answers>(host, Note::Answers) {
            Some(answers) if answers.question == question.until_ms => return answers.nodes,
            Some(_) | None => host.clock.sleep_ms(POLL_MS).await,
        }
    }
    BTreeMap::new()
}
