//! The agent's persistent state (ledger), such as the highest accepted change number, the
//! unfinished stage and the last result. It protects against a stale operator leader, a control
//! plane restored from a backup, and a change whose plan was edited.
//!
//! A stage moves the ledger through two transitions: [`Ledger::begin_stage`] and
//! [`Ledger::end_stage`]. The serialized form is `ledger.json`, which every later agent must read.

mod entries;
pub(crate) mod notifications;
#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;

use serde::{Deserialize, Serialize};

use self::notifications::{Journal, Settings};
use crate::change::{Action, RepairAction, StageResult, Tombstone};
use crate::ids::{ChangeNumber, Digest, HostName, NodeId};
use crate::protocol::{Attempt, Message, Phase};
pub use entries::{
    Arrival, AskedBy, BootTime, ClaimFacts, Disarmed, Last, Lowered, Pending, ResultCode, Started,
};

/// The number of stage outcomes that are kept for members that were offline.
pub const KEPT_ANSWERS: usize = 32;

/// The agent's persistent state.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
#[expect(clippy::struct_excessive_bools, reason = "independent facts about one host")]
pub struct Ledger {
    /// It replaces a damaged file, so it may lack a stage that has begun, and a pause.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub is_incomplete: bool,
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
    /// The corosync.conf that corosync ran when the disk last had another one. A bad manual edit
    /// can replace every other copy of it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub running_config: Option<String>,
    /// The generation of the authkey that a change gave this host last.
    pub key_generation: u32,
    /// The change for which a new authkey is staged next to the active one.
    pub laid: Option<ChangeNumber>,
    /// The change for which this host received or created the authkey of a cluster that it is not
    /// a member of yet.
    pub received: Option<ChangeNumber>,
    /// How this host became a member, while the cluster does not have its SSH keys yet.
    pub unshared: Option<Arrival>,
    /// Why the last attempt to give the cluster those keys failed.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub sharing_error: Option<String>,
    /// The addresses that the other nodes' own names resolve to, by node name.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub node_addresses: BTreeMap<String, IpAddr>,
    /// All addresses that this host had when it last had those of its links. Empty if the agent has
    /// never seen that.
    #[serde(skip_serializing_if = "BTreeSet::is_empty")]
    pub own_addresses: BTreeSet<IpAddr>,
    /// This host became standalone without quorum, so the other nodes still list it.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub detached: bool,
    /// This host gave up its database when it last left a cluster, so it needs none of that cluster's
    /// secrets.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub was_emptied: bool,
    /// Why this host's removal or separation from its cluster is unfinished.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub separation_error: Option<String>,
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
    /// The settings for notifications, for a start without the API server. `None` sends none.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub notifications: Option<Settings>,
    /// The notifications that this node or another one has sent.
    #[serde(skip_serializing_if = "Journal::is_empty")]
    pub notified: Journal,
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

/// The input of [`Ledger::begin_stage`].
#[derive(Debug, Clone)]
pub struct StageStart {
    /// The stage, and the state of the host before it.
    pub pending: Pending,
    /// Digest of the change's plan.
    pub digest: Digest,
    /// The spec that requested the change.
    pub asked_by: AskedBy,
    /// High availability is disarmed for this stage, or by it.
    pub disarmed: bool,
    /// Every host of the last group stage has confirmed that it knows that stage's outcome.
    pub all_know_last_outcome: bool,
}

/// The input of [`Ledger::end_stage`].
#[derive(Debug, Clone)]
pub struct StageEnd {
    /// The result.
    pub last: Last,
    /// When the stage ended.
    pub at: BootTime,
    /// /etc/pve has the stage's new corosync.conf.
    pub new_config_is_installed: bool,
    /// Secrets that the stage encrypted for other hosts, by receiver.
    pub sealed: BTreeMap<HostName, String>,
}

impl Ledger {
    /// Decides whether a change may be worked on, from its number and the digest of its plan.
    pub fn admit(&self, number: ChangeNumber, digest: Digest) -> Admission {
        match number.cmp(&self.highest) {
            std::cmp::Ordering::Greater => Admission::New,
            std::cmp::Ordering::Less => Admission::Older,
            std::cmp::Ordering::Equal if self.digest == Some(digest) => Admission::Known,
            std::cmp::Ordering::Equal => Admission::Rewritten,
        }
    }

    /// The UID of the cluster whose change this host accepted last.
    pub fn cluster_uid(&self) -> Option<&str> {
        self.asked_by.as_ref().map(|asked_by| asked_by.cluster_uid.as_str())
    }

    /// This host's answer to a message about an earlier stage. `None` if the message may be about a
    /// stage that is still to come, or if the outcome is unknown.
    pub fn answer_to(
        &self,
        asked: &Message,
        me: &HostName,
        node: Option<NodeId>,
    ) -> Option<Message> {
        let attempt = asked.attempt;
        if let Some(answer) = self.answers.iter().find(|answer| answer.attempt == attempt) {
            return Some(answer.clone());
        }
        // An agent may be in a stage that this host never saw and will not start, because it has
        // accepted a newer change. This happens when the API server is restored from a backup just
        // after the operator released the stage. No member has written anything, since that needs
        // every member's vote. The sender cannot know that and would wait forever.
        let never_began = asked.may_be_alone()
            && self.highest > attempt.change
            && !self.may_have_forgotten(attempt);
        let node = node.filter(|_| never_began)?;
        let sentence = format!("{me} never saw this stage, and there is a newer change");
        Some(Message::bare(attempt, node, Phase::Unwritten { sentence }))
    }

    /// Whether the stored outcome of this attempt at a stage may have been evicted by newer ones.
    fn may_have_forgotten(&self, attempt: Attempt) -> bool {
        let oldest = self.answers.first().filter(|_| self.answers.len() >= KEPT_ANSWERS);
        oldest.is_some_and(|oldest| attempt.change <= oldest.attempt.change)
    }

    /// Accepts a change. This host starts no stage of an older one afterwards.
    pub fn accept(&mut self, change: ChangeNumber, digest: Digest, asked_by: AskedBy) {
        if self.admit(change, digest) == Admission::New {
            self.sealed.clear();
        }
        self.highest = change;
        self.digest = Some(digest);
        self.asked_by = Some(asked_by);
    }

    /// Records that a stage begins on the host `me`. The ledger must be on disk before the stage
    /// changes anything.
    pub fn begin_stage(&mut self, me: &HostName, start: StageStart) {
        let StageStart { pending, digest, asked_by, disarmed, all_know_last_outcome } = start;
        let change = pending.attempt.change;
        self.accept(change, digest, asked_by);
        if disarmed {
            self.disarm_for(change, pending.recorded_at.clone());
        }
        self.record_staged_key(me, change, &pending);
        self.note_lowering(me, change, &pending);
        if !pending.stage.is_local() {
            self.archive_ended(me, all_know_last_outcome);
        }
        self.pending = Some(pending);
    }

    /// Records that the pending stage has ended on the host `me`.
    pub fn end_stage(&mut self, me: &HostName, end: StageEnd) {
        let StageEnd { last, at, new_config_is_installed, sealed } = end;
        let result = last.result;
        self.note_keys(me, result);
        let stays = result == StageResult::Failed && new_config_is_installed;
        self.note_arrival(me, result, stays);
        self.note_departures(me, result, stays);
        self.note_separation(me, &last);
        self.sealed.extend(sealed);
        self.note_end(result, at);
        self.last = Some(last);
    }

    /// Records the start of a stage that runs with HA disarmed, and restarts the delay before HA is
    /// re-armed.
    fn disarm_for(&mut self, change: ChangeNumber, now: BootTime) {
        let before = self.disarmed.take().filter(|note| note.change == change);
        let seen = before.is_some_and(|note| note.seen);
        self.disarmed = Some(Disarmed { change, since: now, seen, overdue: false });
    }

    /// Records, before the stage starts, that it stages a new authkey, receives one for a join or
    /// creates one for a new cluster. An unused key is then removed after the change, even if the
    /// agent crashes in between.
    fn record_staged_key(&mut self, me: &HostName, change: ChangeNumber, pending: &Pending) {
        let stage = &pending.stage;
        let stages_key =
            |action: &Action| matches!(action, Action::MakeAuthkey { .. } | Action::LayAuthkey {});
        let receives = |action: &Action| matches!(action, Action::ReceiveAuthkey { .. });
        let own = stage.actions.get(me).map(Vec::as_slice).unwrap_or_default();
        if own.iter().any(stages_key) {
            self.laid = Some(change);
        }
        let keeps_own_key = pending.had_authkey && self.received.is_none();
        let creates = stage.prepares_formation() && !own.is_empty() && !keeps_own_key;
        if creates || own.iter().any(receives) {
            self.received = Some(change);
        }
    }

    /// Records, before the stage starts, that it lowers the expected votes. They are then restored
    /// if the change stops, even if the agent crashes in between.
    fn note_lowering(&mut self, me: &HostName, change: ChangeNumber, pending: &Pending) {
        let lowers = |action: &Action| matches!(action, Action::SetExpectedVotes { .. });
        let mut own = pending.stage.actions.get(me).into_iter().flatten();
        if own.any(lowers) {
            let since = pending.recorded_at.clone();
            self.lowered = Some(Lowered { change, since, overdue: false });
        }
    }

    /// Records the key changes of the pending stage, which ended with `result`: the receivers of
    /// encrypted secrets, and the generation of the active authkey.
    fn note_keys(&mut self, me: &HostName, result: StageResult) {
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
            if let Action::ReceiveAuthkey { generation }
            | Action::ExchangeAuthkey { generation }
            | Action::RejoinCluster { generation: Some(generation) } = action
            {
                self.key_generation = *generation;
            } else if *action == (Action::FormCluster {}) && stage.kind().forms() {
                self.key_generation = 0;
            } else if let Action::Repair(RepairAction::TrustMachine { host, recipient }) = action {
                self.pinned.insert(host.clone(), recipient.clone());
            }
        }
    }

    /// Records that this host joined or left a cluster in the pending stage, which ended with
    /// `result`. A host whose join failed is a member too, if the nodelist `stays`.
    fn note_arrival(&mut self, me: &HostName, result: StageResult, stays: bool) {
        let Some(Pending { stage, .. }) = &self.pending else { return };
        let is_so = |action: &&Action| {
            result == StageResult::Confirmed || stays && matches!(action, Action::Join { .. })
        };
        for action in stage.actions.get(me).into_iter().flatten().filter(is_so) {
            match action {
                Action::FormCluster {} => {
                    (self.unshared, self.detached) = (Some(Arrival::Formed), false);
                }
                Action::Join { .. } => {
                    (self.unshared, self.detached) = (Some(Arrival::Joined), false);
                }
                Action::LeaveCluster {}
                | Action::Separate { .. }
                | Action::Repair(RepairAction::Detach { .. }) => {
                    (self.unshared, self.sharing_error) = (None, None);
                    self.node_addresses.clear();
                    self.running_config = None;
                    self.detached = matches!(
                        action,
                        Action::Repair(RepairAction::Detach { with_all: false, .. })
                    );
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
    fn note_departures(&mut self, me: &HostName, result: StageResult, stays: bool) {
        let succeeded = result == StageResult::Confirmed;
        let Some(Pending { stage, .. }) = &self.pending else { return };
        let is_so = |action: &&Action| {
            succeeded || stays && matches!(action, Action::Bury(_) | Action::Join { .. })
        };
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
                Action::LeaveCluster {}
                | Action::Separate { .. }
                | Action::Repair(RepairAction::Detach { .. }) => {
                    self.tombstones.clear();
                    self.ended = None;
                    self.answers.clear();
                }
                _other => {}
            }
        }
    }

    /// Records the error of a removal or a separation. A confirmed one has a message if files of the cluster
    /// have stayed. A node that has failed to detach is still a member.
    fn note_separation(&mut self, me: &HostName, last: &Last) {
        let Some(Pending { stage, .. }) = &self.pending else { return };
        let is_confirmed = last.result == StageResult::Confirmed;
        let separates = |action: &Action| match action {
            Action::LeaveCluster {} | Action::Separate { .. } => {
                last.result != StageResult::Refused
            }
            Action::Repair(RepairAction::Detach { .. }) => is_confirmed,
            _other => false,
        };
        if stage.actions.get(me).into_iter().flatten().any(separates) {
            self.was_emptied = stage.has_action(&Action::LeaveCluster {});
            self.separation_error = Some(last.message.clone()).filter(|it| !it.is_empty());
        }
    }

    /// Archives this host's outcome message for the last stage that the members ran together, when
    /// the next one starts. A member that has been offline since then would otherwise wait for that
    /// outcome forever.
    fn archive_ended(&mut self, me: &HostName, all_know: bool) {
        let Some(ended) = self.ended.take().filter(|_| !all_know) else { return };
        self.answers.extend(ended.answer(me));
        let too_many = self.answers.len().saturating_sub(KEPT_ANSWERS);
        self.answers.drain(..too_many);
    }

    /// Records that the pending stage ended with `result`. Any result but `Confirmed` stops the
    /// change.
    fn note_end(&mut self, result: StageResult, now: BootTime) {
        let ended = self.pending.take();
        self.ended = ended.filter(|p| !p.stage.is_local()).or(self.ended.take());
        let overdue = result != StageResult::Confirmed;
        if let Some(note) = &mut self.lowered {
            (note.since, note.overdue) = (now.clone(), overdue);
        }
        if let Some(note) = &mut self.disarmed {
            (note.since, note.overdue) = (now, overdue);
        }
    }
}
