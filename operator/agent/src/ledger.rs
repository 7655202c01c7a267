//! The agent's state file (ledger). It keeps state across crashes, such as the highest accepted
//! change number, the unfinished stage and the last result. It protects against a stale operator
//! leader, a control plane restored from a backup, and a change whose plan was edited.
//!
//! Only [`LedgerFile`] does I/O. It keeps the file equal to the copy in memory.

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;
use std::sync::Arc;

use pvecm_core::change::{Action, Course, Parent, Stage, StageResult, Tombstone};
use pvecm_core::ids::{ChangeNumber, Digest, HostName};
use pvecm_core::protocol::{Attempt, AuthkeyState, Key, Keys, Message, Phase, Record};
use serde::{Deserialize, Serialize};

use crate::claim::ClaimFacts;
use crate::ports::{Arrival, BootTime, LedgerStore};

/// The number of stage outcomes that are kept for members that were offline.
pub(crate) const KEPT_ANSWERS: usize = 32;

/// The agent's persistent state.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct Ledger {
    /// The highest change number that this host has ever accepted.
    pub highest: ChangeNumber,
    /// Digest of that change's plan.
    pub digest: Option<Digest>,
    /// The spec that requested that change.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub asked_by: Option<AskedBy>,
    /// The stage that was begun and has no outcome.
    pub pending: Option<Pending>,
    /// The last stage that the members finished together. Hosts that were offline ask for its
    /// outcome.
    pub ended: Option<Pending>,
    /// This host's outcome messages for earlier stages, kept only if a member may have missed them.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub answers: Vec<Message>,
    /// The outcome of the last stage.
    pub last: Option<Last>,
    /// High availability was disarmed for a change and is to be armed again.
    pub disarmed: Option<Disarmed>,
    /// The expected votes are lowered for a change.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub lowered: Option<Lowered>,
    /// The other hosts' public encryption keys, pinned at first use.
    pub pinned: BTreeMap<HostName, String>,
    /// The corosync process that was observed last.
    pub started: Option<Started>,
    /// The generation of the authkey that a change gave this host last.
    pub key_generation: u32,
    /// The change for which a new authkey is staged next to the active one.
    pub laid: Option<ChangeNumber>,
    /// The change for which this host received the authkey of the cluster that it is to join.
    pub received: Option<ChangeNumber>,
    /// How this host became a member, while the cluster does not have its SSH keys yet.
    pub unshared: Option<Arrival>,
    /// Why the last attempt to give the cluster those keys failed.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub sharing_error: Option<String>,
    /// The addresses that the other nodes' own names resolve to, by node name.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub node_addresses: BTreeMap<String, IpAddr>,
    /// The nodes that were removed from this host's cluster.
    pub tombstones: BTreeSet<Tombstone>,
    /// On a witness (QNetd host): the certificates that it issued, by the digest of the request, as
    /// long as they are asked for.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub issued: BTreeMap<Digest, String>,
    /// On a witness: the digests of revoked certificates.
    #[serde(skip_serializing_if = "BTreeSet::is_empty")]
    pub refused: BTreeSet<Digest>,
    /// Secrets that were encrypted for other hosts in the newest change, by receiver.
    pub sealed: BTreeMap<HostName, String>,
    /// The last value of `spec.paused` that the agent saw.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub paused: bool,
}

/// The spec that asked for a change.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct AskedBy {
    /// UID of the `PveCluster`.
    pub cluster_uid: String,
    /// Generation of its spec.
    pub generation: i64,
}

/// Records that HA is disarmed, or is about to be, until it is observed armed again.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Disarmed {
    /// For this change.
    pub change: ChangeNumber,
    /// When the last stage of that change began or ended here.
    pub since: BootTime,
    /// HA was observed disarmed or disarming.
    pub seen: bool,
    /// The change has stopped, so HA is re-armed without waiting for another stage.
    pub overdue: bool,
}

/// Records that the expected votes are lowered, or are about to be, until they match the nodelist
/// again.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Lowered {
    /// For this change.
    pub change: ChangeNumber,
    /// When the last stage of that change began or ended here.
    pub since: BootTime,
    /// The change has stopped, so the expected votes are restored without waiting for another
    /// stage.
    pub overdue: bool,
}

/// A corosync process and the values that it started with. cmap cannot provide them: for some keys
/// it shows a reloaded value that corosync ignores (facts/corosync.md 5.3).
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Started {
    /// The kernel's boot id.
    pub boot_id: String,
    /// When corosync was started, in clock ticks since boot.
    pub ticks: u64,
    /// The values of the keys that no reload changes.
    pub values: BTreeMap<String, String>,
}

/// A stage in progress.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Pending {
    /// Which attempt.
    pub attempt: Attempt,
    /// A copy of the stage with its configurations, so that it can finish or roll back without the
    /// API server.
    pub stage: Stage,
    /// The configuration that the plan expects before the stage; `None` if the host must not be in
    /// a cluster.
    pub expects: Option<Parent>,
    /// /etc/pve/corosync.conf as it was found before the stage; `None`: there was none.
    pub parent: Option<String>,
    /// /etc/pve/datacenter.cfg as it was found before a stage that changes it. It may hold any
    /// bytes.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub datacenter: Option<Vec<u8>>,
    /// The corosync process that ran before the stage, identified by [`Started::ticks`].
    #[serde(default)]
    pub daemon: Option<u64>,
    /// Whether an authkey existed before the stage. A rollback removes one that the stage created.
    pub had_authkey: bool,
    /// The two authkeys at the start of a stage that exchanges them.
    #[serde(default)]
    pub keys: Option<Keys>,
    /// The values that the stage needs from this host's PveHost, as they were at its start.
    #[serde(default, skip_serializing_if = "ClaimFacts::is_empty")]
    pub claim: ClaimFacts,
    /// This host's progress in the stage, with the time that was left when it was saved.
    pub record: Option<Record>,
    /// When the remaining time was recorded.
    pub recorded_at: BootTime,
}

impl Pending {
    /// Returns the saved progress with the time that remains now. No time remains after a reboot.
    #[must_use]
    pub fn record_at(&self, now: &BootTime) -> Option<Record> {
        let record = self.record.clone()?;
        let same_boot = now.boot_id == self.recorded_at.boot_id;
        let elapsed = now.millis.saturating_sub(self.recorded_at.millis);
        let left = |millis: u64| if same_boot { millis.saturating_sub(elapsed) } else { 0 };
        Some(Record { remaining_ms: record.remaining_ms.map(left), ..record })
    }

    /// Returns this host's outcome message, once the stage has an outcome.
    fn answer(&self, me: &HostName) -> Option<Message> {
        let Self { attempt, stage, keys, record, .. } = self;
        let phase = record.as_ref()?.phase.clone();
        let mut hosts = stage.group.iter().chain(&stage.joining);
        let (&from, _) = hosts.find(|(_, host)| *host == me)?;
        let lies = Some(if phase == Phase::Confirmed { Key::New } else { Key::Old });
        let key = keys.map(|Keys { old, new, .. }| AuthkeyState { old, new, lies, asks: None });
        let answer = Message { key, ..Message::bare(*attempt, from, phase) };
        Some(answer).filter(|answer| answer.phase.is_outcome())
    }
}

/// The result of the last stage.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Last {
    /// The change.
    pub change: ChangeNumber,
    /// Digest of its plan.
    pub digest: Digest,
    /// The stage, counted from 1.
    pub stage: u32,
    /// Its result.
    pub result: StageResult,
    /// A short explanation, which may be empty.
    pub message: String,
}

/// Whether a change may be worked on.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Admission {
    /// Newer than all before.
    New,
    /// The newest one, unchanged.
    Known,
    /// The newest change's number with a different plan.
    Rewritten,
    /// Older than the newest change.
    Older,
}

impl Ledger {
    /// Decides whether a change may be worked on, from its number and the digest of its plan.
    #[must_use]
    pub fn admit(&self, number: ChangeNumber, digest: Digest) -> Admission {
        match number.cmp(&self.highest) {
            std::cmp::Ordering::Greater => Admission::New,
            std::cmp::Ordering::Less => Admission::Older,
            std::cmp::Ordering::Equal if self.digest == Some(digest) => Admission::Known,
            std::cmp::Ordering::Equal => Admission::Rewritten,
        }
    }

    /// Records the start of a stage that runs with HA disarmed, and restarts the delay before HA is
    /// re-armed.
    pub fn disarm_for(&mut self, change: ChangeNumber, now: BootTime) {
        let before = self.disarmed.take().filter(|note| note.change == change);
        let seen = before.is_some_and(|note| note.seen);
        self.disarmed = Some(Disarmed { change, since: now, seen, overdue: false });
    }

    /// Records, before the stage starts, that it stages a new authkey or receives one for a join.
    /// An unused key is then removed after the change, even if the agent crashes in between.
    pub fn record_staged_key(&mut self, me: &HostName, change: ChangeNumber, stage: &Stage) {
        let stages_key =
            |action: &Action| matches!(action, Action::MakeAuthkey { .. } | Action::LayAuthkey {});
        let receives = |action: &Action| matches!(action, Action::ReceiveAuthkey { .. });
        let own = stage.actions.get(me).map(Vec::as_slice).unwrap_or_default();
        if own.iter().any(stages_key) {
            self.laid = Some(change);
        }
        if own.iter().any(receives) {
            self.received = Some(change);
        }
    }

    /// Records, before the stage starts, that it lowers the expected votes. They are then restored
    /// if the change stops, even if the agent crashes in between.
    pub fn note_lowering(&mut self, me: &HostName, change: ChangeNumber, pending: &Pending) {
        let lowers = |action: &Action| matches!(action, Action::SetExpectedVotes { .. });
        let mut own = pending.stage.actions.get(me).into_iter().flatten();
        if own.any(lowers) {
            let since = pending.recorded_at.clone();
            self.lowered = Some(Lowered { change, since, overdue: false });
        }
    }

    /// Records the key changes of the pending stage, which ended with `result`: the receivers of
    /// encrypted secrets, and the generation of the active authkey.
    pub fn note_keys(&mut self, me: &HostName, result: StageResult) {
        let Some(Pending { stage, .. }) = &self.pending else { return };
        for action in stage.actions.values().flatten() {
            // A joining host may have been reinstalled since an earlier join was rolled back.
            let comes =
                matches!(action, Action::SealAuthkey { .. }) && result == StageResult::Confirmed;
            for (to, recipient) in action.receivers() {
                let pinned = self.pinned.entry(to.clone()).or_insert_with(|| recipient.clone());
                if comes {
                    pinned.clone_from(recipient);
                }
            }
        }
        let own = stage.actions.get(me).filter(|_| result == StageResult::Confirmed);
        for action in own.into_iter().flatten() {
            if let Action::ReceiveAuthkey { generation } | Action::ExchangeAuthkey { generation } =
                action
            {
                self.key_generation = *generation;
            }
        }
    }

    /// Records that this host joined or left a cluster in the pending stage, which ended with
    /// `result`.
    pub fn note_arrival(&mut self, me: &HostName, result: StageResult) {
        let pending = self.pending.as_ref().filter(|_| result == StageResult::Confirmed);
        for action in
            pending.and_then(|pending| pending.stage.actions.get(me)).into_iter().flatten()
        {
            match action {
                Action::FormCluster {} => self.unshared = Some(Arrival::Formed),
                Action::Join { .. } => self.unshared = Some(Arrival::Joined),
                Action::LeaveCluster {} | Action::Separate { .. } => {
                    (self.unshared, self.sharing_error) = (None, None);
                    self.node_addresses.clear();
                }
                _other => {}
            }
        }
    }

    /// Records the nodes that left the cluster in the pending stage, which ended with `result`, or
    /// before this host joined. A host that leaves forgets its records of removed nodes
    /// (tombstones) and the outcomes that it kept for offline members.
    ///
    /// A stage fails if no members remain to decide it, but its nodelist may still be active
    /// (`stays`). Nodes that are missing from that nodelist have then left.
    pub fn note_departures(&mut self, me: &HostName, result: StageResult, stays: bool) {
        let succeeded = result == StageResult::Confirmed;
        let Some(Pending { stage, .. }) = &self.pending else { return };
        let is_so = |action: &&Action| succeeded || stays && matches!(action, Action::Bury(_));
        for action in stage.actions.get(me).into_iter().flatten().filter(is_so) {
            match action {
                Action::Bury(tombstone) => {
                    // A node ID may have been reused out of band. Its last owner counts.
                    self.tombstones.retain(|other| other.node_id != tombstone.node_id);
                    self.tombstones.insert(tombstone.clone());
                    // A later host with the same name may be another machine with its own key.
                    let staying: BTreeSet<_> = stage.group.values().collect();
                    self.pinned.retain(|host, _| staying.contains(host));
                }
                Action::Join { tombstones } => self.tombstones.clone_from(tombstones),
                Action::LeaveCluster {} | Action::Separate { .. } => {
                    self.tombstones.clear();
                    self.ended = None;
                    self.answers.clear();
                }
                _other => {}
            }
        }
    }

    /// Archives this host's outcome message for the last stage that the members ran together, when
    /// the next one starts. A member that has been offline since then would otherwise wait for that
    /// outcome forever.
    pub fn archive_ended(&mut self, me: &HostName, all_know: bool) {
        let Some(ended) = self.ended.take().filter(|_| !all_know) else { return };
        self.answers.extend(ended.answer(me));
        let too_many = self.answers.len().saturating_sub(KEPT_ANSWERS);
        self.answers.drain(..too_many);
    }

    /// Whether the stored outcome of this attempt at a stage may have been evicted by newer ones.
    #[must_use]
    pub fn may_have_forgotten(&self, attempt: Attempt) -> bool {
        let oldest = self.answers.first().filter(|_| self.answers.len() >= KEPT_ANSWERS);
        oldest.is_some_and(|oldest| attempt.change <= oldest.attempt.change)
    }

    /// Records that the pending stage ended with `result`. Any result but `Confirmed` stops the
    /// change.
    pub fn note_end(&mut self, result: StageResult, now: BootTime) {
        let ended = self.pending.take();
        self.ended = ended.filter(|p| p.stage.course != Course::Local).or(self.ended.take());
        let overdue = result != StageResult::Confirmed;
        if let Some(note) = &mut self.lowered {
            (note.since, note.overdue) = (now.clone(), overdue);
        }
        if let Some(note) = &mut self.disarmed {
            (note.since, note.overdue) = (now, overdue);
        }
    }
}

/// Why the ledger cannot be read or written.
#[derive(Debug, thiserror::Error)]
pub enum LedgerError {
    /// The disk failed.
    #[error("cannot read or write the agent's state file (ledger.json)")]
    Disk(#[source] std::io::Error),
    /// The file cannot be parsed. Continuing without it could repeat an old change.
    #[error("the ledger is damaged; the agent changes nothing on this host until it is restored")]
    Damaged(#[source] serde_json::Error),
}

/// The ledger and its storage.
pub struct LedgerFile {
    store: Arc<dyn LedgerStore>,
    ledger: Ledger,
}

impl std::fmt::Debug for LedgerFile {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        self.ledger.fmt(f)
    }
}

impl LedgerFile {
    /// Reads the ledger. A missing file gives an empty ledger.
    pub fn open(store: Arc<dyn LedgerStore>) -> Result<Self, LedgerError> {
        let bytes = store.load().map_err(LedgerError::Disk)?;
        let parse = |bytes: Vec<u8>| serde_json::from_slice(&bytes).map_err(LedgerError::Damaged);
        let ledger = bytes.map(parse).transpose()?.unwrap_or_default();
        Ok(Self { store, ledger })
    }

    /// Returns the ledger.
    #[must_use]
    pub fn ledger(&self) -> &Ledger {
        &self.ledger
    }

    /// Edits the ledger and writes it to disk, unless it is unchanged. On an error nothing changes.
    pub fn change(&mut self, edit: impl FnOnce(&mut Ledger)) -> Result<(), LedgerError> {
        let mut next = self.ledger.clone();
        edit(&mut next);
        if next == self.ledger {
            return Ok(());
        }
        let bytes = serde_json::to_vec(&next).map_err(LedgerError::Damaged)?;
        self.store.save(&bytes).map_err(LedgerError::Disk)?;
        self.ledger = next;
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::adapters::FileStore;
    use crate::testing::MemoryStore;

    fn ledger_at(number: u64) -> LedgerFile {
        let mut ledger_file = LedgerFile::open(Arc::new(MemoryStore::default())).unwrap();
        ledger_file
            .change(|ledger| {
                ledger.highest = ChangeNumber(number);
                ledger.digest = Some(Digest::of(b"plan"));
            })
            .unwrap();
        ledger_file
    }

    /// A stage that has just begun.
    fn pending(stage: Stage) -> Pending {
        Pending {
            attempt: Attempt { change: ChangeNumber(1), stage: 1, attempt: 1 },
            stage,
            expects: None,
            parent: None,
            datacenter: None,
            daemon: None,
            had_authkey: false,
            claim: ClaimFacts::default(),
            keys: None,
            record: None,
            recorded_at: BootTime { boot_id: "a".to_owned(), millis: 1000 },
        }
    }

    #[test]
    fn a_change_is_judged_by_its_number_and_digest() {
        let ledger_file = ledger_at(5);
        let admit = |number, plan: &[u8]| {
            ledger_file.ledger().admit(ChangeNumber(number), Digest::of(plan))
        };
        assert_eq!(admit(6, b"other"), Admission::New);
        assert_eq!(admit(5, b"plan"), Admission::Known);
        assert_eq!(admit(5, b"other"), Admission::Rewritten);
        assert_eq!(admit(4, b"plan"), Admission::Older);
    }

    /// The host's first join was rolled back, and it was reinstalled before the second.
    #[test]
    fn pins_the_sealing_key_of_the_last_confirmed_join() {
        let mut ledger_file = ledger_at(5);
        let mut seals = |recipient: &str, result| {
            let stage = serde_json::from_value(serde_json::json!({
                "summary": "", "risk": "Live", "course": "Local", "group": {},
                "confirmTimeoutSecs": 30,
                "config": {"version": 1, "digest": Digest::of(b""), "text": ""},
                "actions": {"n1": [{"sealAuthkey": {"to": "n4", "recipient": recipient}}]},
            }));
            ledger_file
                .change(|ledger| {
                    ledger.pending = Some(pending(stage.unwrap()));
                    ledger.note_keys(&"n1".parse().unwrap(), result);
                })
                .unwrap();
            ledger_file.ledger().pinned[&"n4".parse().unwrap()].clone()
        };
        assert_eq!(seals("age1old", StageResult::Confirmed), "age1old");
        assert_eq!(seals("age1other", StageResult::Refused), "age1old");
        assert_eq!(seals("age1new", StageResult::Confirmed), "age1new");
    }

    #[test]
    fn reloads_the_ledger_and_rejects_a_truncated_file() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("ledger.json");
        let store = Arc::new(FileStore(path.clone()));
        let mut ledger_file = LedgerFile::open(store.clone()).unwrap();
        ledger_file.change(|ledger| ledger.highest = ChangeNumber(3)).unwrap();
        assert_eq!(LedgerFile::open(store.clone()).unwrap().ledger().highest, ChangeNumber(3));
        let whole = std::fs::read(&path).unwrap();
        std::fs::write(&path, &whole[..whole.len() / 2]).unwrap();
        assert!(matches!(LedgerFile::open(store), Err(LedgerError::Damaged(_))));
    }

    #[test]
    fn time_goes_on_while_the_agent_is_down_and_none_is_left_after_a_reboot() {
        let at = |boot: &str, millis| BootTime { boot_id: boot.to_owned(), millis };
        let record = Record {
            phase: Phase::Going,
            remaining_ms: Some(10_000),
            writer: None,
            restored: false,
            stopped: false,
        };
        let stage = serde_json::from_value(serde_json::json!({
            "summary": "", "risk": "Live", "course": "Write", "group": {}, "confirmTimeoutSecs": 30,
            "config": {"version": 1, "digest": Digest::of(b""), "text": ""},
        }))
        .unwrap();
        let pending = Pending { record: Some(record), ..pending(stage) };
        let left = |now: BootTime| pending.record_at(&now).unwrap().remaining_ms;
        assert_eq!(left(at("a", 4000)), Some(7000));
        assert_eq!(left(at("b", 2000)), Some(0));
    }
}
