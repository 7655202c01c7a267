//! Tracks every planned stage and its phase in each agent's state file (ledger), and checks the
//! invariants of the protocol by which agents agree on a stage.

use std::cmp::Ordering;
use std::collections::{BTreeMap, BTreeSet};

use memchr::memmem;
use pvecm_agent::ports::DiskFile;
use pvecm_core::change::{Course, Risk};
use pvecm_core::ids::{Digest, NodeId};
use pvecm_core::protocol::{Attempt, Phase, Record};
use serde::Deserialize as _;
use serde::de::DeserializeOwned;
use serde_json::Value;

use crate::invariants::removed_nodes::RemovedNode;
use crate::invariants::votes::Votes;
use crate::model::{Host, World};

/// A change number and a stage number, counted from 1.
pub type StageKey = (u64, u32);

/// One planned stage.
#[derive(Debug, Clone)]
pub struct KnownStage {
    /// The indexes of the hosts whose agents vote on starting and committing the stage.
    pub group: BTreeSet<usize>,
    /// The indexes of the joining hosts.
    pub joining: BTreeSet<usize>,
    /// The version of its configuration.
    pub version: u64,
    /// How its hosts apply it.
    course: Option<Course>,
    /// The index of the host that restores its configuration in /etc/pve.
    restorer: Option<usize>,
    /// Whether any of its hosts may write its files to /etc/pve, as for a rescue link.
    rescues: bool,
    /// The digest of its configuration.
    pub digest: Option<Digest>,
    /// The digest of its rollback configuration.
    pub back: Option<Digest>,
    /// Its declared risk.
    risk: Option<Risk>,
    /// Links that must be connected at the end.
    pub links: Vec<u8>,
    /// The nodes that it removes from the nodelist.
    pub removes: Vec<RemovedNode>,
    /// The digest of the whole stage. A stage of another plan may write the same file.
    identity: Digest,
    /// Whether it was released.
    released: bool,
    /// The time at which the first host recorded a phase.
    began: Option<u64>,
    /// Whether its change failed while dead hosts kept the others from deciding it.
    is_undecidable: bool,
    votes: Votes,
    phases: BTreeMap<usize, Phase>,
    verified: BTreeSet<usize>,
    writer: Option<usize>,
}

/// All planned stages.
#[derive(Debug, Default)]
pub struct Stages {
    known: BTreeMap<StageKey, KnownStage>,
    /// The stages of changes that were lost in an etcd restore. The hosts keep running them, while
    /// a new change reuses the number.
    lost: Vec<(StageKey, KnownStage)>,
}

/// The digest of a configuration in a plan.
pub fn digest_of(text: &Value) -> Option<Digest> {
    text["digest"].as_str().and_then(|hex| hex.parse().ok())
}

fn identity(stage: &Value) -> Digest {
    Digest::of(stage.to_string().as_bytes())
}

fn removed_node(tombstone: &Value) -> Option<RemovedNode> {
    let place: usize = tombstone["name"].as_str()?.strip_prefix('n')?.parse().ok()?;
    let id = u32::try_from(tombstone["nodeId"].as_u64()?).ok()?;
    let dead = !tombstone["keepsKey"].is_null();
    Some(RemovedNode { at: place.checked_sub(1)?, id: NodeId::try_from(id).ok()?, dead })
}

impl KnownStage {
    fn read(stage: &Value) -> Self {
        let place = |member: &Value| {
            let number: usize = member["host"].as_str()?.strip_prefix('n')?.parse().ok()?;
            number.checked_sub(1)
        };
        let places = |list: &Value| -> BTreeSet<usize> {
            list.as_array().into_iter().flatten().filter_map(place).collect()
        };
        let actions = stage["actions"].as_array().into_iter().flatten();
        let actions = actions.filter_map(|host| host["actions"].as_array()).flatten();
        let mut removes: Vec<RemovedNode> =
            actions.filter_map(|action| removed_node(&action["bury"])).collect();
        removes.dedup();
        let link = |probe: &Value| u8::try_from(probe["linkConnected"]["link"].as_u64()?).ok();
        let writes_file = |host: &&Value| host["actions"][0]["restoreClusterConfig"].is_object();
        let restorer = stage["actions"].as_array().into_iter().flatten().find(writes_file);
        let group = places(&stage["group"]);
        Self {
            votes: Votes::new(group.len()),
            group,
            joining: places(&stage["joining"]),
            version: stage["config"]["version"].as_u64().unwrap_or(0),
            course: Course::deserialize(&stage["course"]).ok(),
            restorer: restorer.and_then(place),
            rescues: stage["actions"][0]["actions"][0]["addRescueLink"].is_object(),
            digest: digest_of(&stage["config"]),
            back: digest_of(&stage["back"]),
            risk: Risk::deserialize(&stage["risk"]).ok(),
            links: stage["probes"].as_array().into_iter().flatten().filter_map(link).collect(),
            removes,
            identity: identity(stage),
            released: false,
            began: None,
            is_undecidable: false,
            phases: BTreeMap::new(),
            verified: BTreeSet::new(),
            writer: None,
        }
    }

    /// Whether it writes its configuration to /etc/pve.
    fn writes(&self) -> bool {
        self.course == Some(Course::Write)
    }

    /// The hosts that have recorded it as confirmed.
    pub fn confirmed_by(&self) -> Vec<usize> {
        let confirmed = self.phases.iter().filter(|(_, phase)| **phase == Phase::Confirmed);
        confirmed.map(|(at, _)| *at).collect()
    }

    fn others(&self, at: usize) -> impl Iterator<Item = usize> + '_ {
        self.group.iter().chain(&self.joining).copied().filter(move |other| *other != at)
    }
}

impl Stages {
    /// Records a planned change. Returns `false` if it was already known. The number of a lost
    /// change is used again.
    pub fn planned(&mut self, change: u64, stages: &[Value]) -> bool {
        let known = (1..).map_while(|number| self.known.get(&(change, number)));
        if known.map(|stage| stage.identity).eq(stages.iter().map(identity)) {
            return false;
        }
        self.lost.extend(self.known.extract_if((change, 0)..=(change, u32::MAX), |_, _| true));
        let read = |(number, stage)| ((change, number), KnownStage::read(stage));
        self.known.extend((1..).zip(stages).map(read));
        true
    }

    /// All stages, newest first.
    fn all(&mut self) -> impl Iterator<Item = (StageKey, &mut KnownStage)> {
        let lost = self.lost.iter_mut().rev().map(|(key, stage)| (*key, stage));
        self.known.iter_mut().rev().map(|(key, stage)| (*key, stage)).chain(lost)
    }

    /// Whether this host writes this file for a repair. After an etcd restore, a repair can have the
    /// bytes of a file that a lost stage never wrote.
    pub fn is_restore(&self, at: usize, digest: Digest) -> bool {
        let mut all = self.known.values().chain(self.lost.iter().map(|(_, stage)| stage));
        all.any(|stage| {
            stage.released && stage.restorer == Some(at) && stage.digest == Some(digest)
        })
    }

    /// The change in which this host is joining with this file. A change that resumes a join has
    /// the file of the interrupted one.
    pub fn joins_with(&self, at: usize, digest: Digest) -> Option<u64> {
        let is_joining = |stage: &KnownStage| {
            stage.joining.contains(&at) && stage.phases.get(&at) == Some(&Phase::Going)
        };
        let mut stages = self.known.iter().rev();
        stages.find(|(_, it)| it.digest == Some(digest) && is_joining(it)).map(|(key, _)| key.0)
    }

    /// Checks an agent's write to /etc/pve. The agents must have agreed to it, and only one host
    /// may write for a stage.
    pub fn lands(&mut self, at: usize, digest: Digest) -> Result<(), String> {
        if self.is_restore(at, digest) {
            return Ok(());
        }
        let wrote = |(_, s): &(StageKey, &mut KnownStage)| s.writes() && s.digest == Some(digest);
        // A later change repeats a configuration if the first one wrote nothing, or if its rollback
        // was lost in an etcd restore. Prefer the stage that the writer is in, and otherwise the
        // newest.
        let is_not_in =
            |(_, s): &(StageKey, &mut KnownStage)| s.phases.get(&at).is_none_or(Phase::is_outcome);
        if let Some((key, stage)) = self.all().filter(wrote).min_by_key(is_not_in) {
            let writer = *stage.writer.get_or_insert(at);
            if !stage.votes.begins() {
                return Err(format!("stage {key:?} is written before the vote to start was won"));
            }
            if writer != at {
                return Err(format!("stage {key:?} has two writers"));
            }
            return Ok(());
        }
        if self.all().any(|(_, s)| s.released && s.rescues && s.back == Some(digest)) {
            return Ok(());
        }
        let reverted: Vec<_> = self.all().filter(|(_, s)| s.back == Some(digest)).collect();
        let fails = |p: &Phase| matches!(p, Phase::Failed { .. });
        let decided = |s: &KnownStage| s.votes.rolls_back() || s.phases.values().any(fails);
        if !reverted.is_empty() && !reverted.iter().any(|(_, stage)| decided(stage)) {
            let keys: Vec<_> = reverted.iter().map(|(key, _)| key).collect();
            return Err(format!("stages {keys:?} are rolled back before the vote was decided"));
        }
        Ok(())
    }

    /// Whether this is the rollback configuration of a quorum recovery.
    pub fn ends_recovery(&self, digest: Digest) -> bool {
        let mut stages = self.known.values().filter(|stage| !stage.rescues);
        stages.any(|stage| stage.risk == Some(Risk::Recovery) && stage.back == Some(digest))
    }

    /// The nodes that this configuration removes from the nodelist.
    pub fn removed_nodes(&self, digest: Digest) -> Vec<RemovedNode> {
        let stages = self.known.values().filter(|stage| stage.digest == Some(digest));
        stages.flat_map(|stage| stage.removes.clone()).collect()
    }

    /// Whether all hosts must reach the same outcome of a stage.
    pub fn is_together(&self, key: StageKey) -> bool {
        self.known.get(&key).is_none_or(|stage| !stage.group.is_empty())
    }

    /// The nodes that a change removes from the nodelist.
    pub fn removed_by(&self, change: u64) -> Vec<RemovedNode> {
        let stages = self.known.range((change, 0)..=(change, u32::MAX));
        stages.flat_map(|(_, stage)| stage.removes.clone()).collect()
    }

    /// Records that the operator has released a stage to the hosts. The first call returns the
    /// nodes that the stage removes.
    pub fn released(&mut self, key: StageKey) -> Vec<RemovedNode> {
        let Some(stage) = self.known.get_mut(&key) else { return Vec::new() };
        let is_news = !std::mem::replace(&mut stage.released, true);
        if is_news { stage.removes.clone() } else { Vec::new() }
    }

    /// Records that a host has accepted a change. Its agent never starts an older change, so it
    /// counts as rejecting each older stage that it has not seen.
    fn passed(&mut self, at: usize, change: u64) -> Result<(), String> {
        let no = Phase::Unwritten { sentence: String::new() };
        for (key, stage) in self.all().filter(|((of, _), _)| *of < change) {
            if stage.group.contains(&at) && !stage.phases.contains_key(&at) {
                stage.phases.insert(at, no.clone());
                let cast = stage.votes.cast(at, None, &no);
                cast.map_err(|why| format!("{key:?} without n{}: {why}", at + 1))?;
            }
        }
        Ok(())
    }

    /// Whether dead hosts have kept the others from deciding some stage.
    pub fn has_undecidable(&self) -> bool {
        self.known.values().any(|stage| stage.is_undecidable)
    }

    /// The stage that writes this configuration.
    pub fn writing(&self, digest: Digest) -> Option<&KnownStage> {
        self.known.values().rev().find(|stage| stage.writes() && stage.digest == Some(digest))
    }
}

/// Parses the value that follows a pattern in a ledger's JSON. Parsing the whole ledger each time
/// would dominate the run time. A pattern with quotes cannot match inside a string, where quotes
/// are escaped.
fn value_after<T: DeserializeOwned>(bytes: &[u8], pattern: &str) -> Option<T> {
    let at = memmem::find(bytes, pattern.as_bytes())?;
    serde_json::Deserializer::from_slice(&bytes[at + pattern.len()..]).into_iter().next()?.ok()
}

impl World {
    /// Checks a write of an agent's state file (ledger).
    pub fn watch_ledger(&mut self, at: usize, before: Option<&[u8]>, now: &[u8]) {
        let highest = |bytes: &[u8]| value_after::<u64>(bytes, "{\"highest\":").unwrap_or(0);
        let fenced = match before.map_or(0, highest).cmp(&highest(now)) {
            Ordering::Greater => {
                Err(format!("the highest accepted change in the ledger of n{} decreased", at + 1))
            }
            Ordering::Less => self.stages.passed(at, highest(now)),
            Ordering::Equal => Ok(()),
        };
        if let Err(why) = fenced {
            self.broken(why);
        }
        let Some(attempt) = value_after::<Attempt>(now, "\"pending\":{\"attempt\":") else {
            return;
        };
        let Some(Record { phase, .. }) = value_after::<Record>(now, "\"record\":").filter(|_| {
            // The agent has no progress record yet for a stage that it has just accepted.
            memmem::find(now, b"\"record\":null").is_none()
        }) else {
            return;
        };
        let stage = (attempt.change.0, attempt.stage);
        let text =
            memmem::find(now, b"\"config\":").and_then(|at| value_after(&now[at..], "\"digest\":"));
        if let Err(why) = self.check_phase(at, stage, text, &phase) {
            self.broken(format!("{stage:?} on n{}: {why}", at + 1));
        }
    }

    fn check_phase(
        &mut self,
        at: usize,
        key: StageKey,
        text: Option<Digest>,
        phase: &Phase,
    ) -> Result<(), String> {
        let is_it = |(of, stage): &(StageKey, &mut KnownStage)| *of == key && stage.digest == text;
        let is_exempt = matches!(phase, Phase::Failed { .. }) && self.may_report_failure(at, key);
        let now = self.now();
        let Some((_, stage)) = self.stages.all().find(is_it) else { return Ok(()) };
        stage.began.get_or_insert(now);
        let before = stage.phases.insert(at, phase.clone());
        let prepared = before.is_none() && matches!(phase, Phase::Prepared { .. });
        let starts_from_disk = prepared && stage.writes() && stage.group.contains(&at);
        if stage.group.contains(&at) && !is_exempt {
            stage.votes.cast(at, before.as_ref(), phase)?;
        }
        // Later writes of the agent's state file in the same phase are not checked again.
        let is_verified = matches!(phase, Phase::Holds) && before.as_ref() != Some(phase);
        if is_verified {
            stage.verified.insert(at);
        }
        let all = stage.others(at).chain([at]).all(|other| stage.verified.contains(&other));
        if matches!(phase, Phase::Sealed) && !all {
            return Err("voted to commit before all hosts had verified the stage".to_owned());
        }
        let stage = stage.clone();
        if before.as_ref() != Some(phase) {
            self.note("phase", at, || format!("{key:?} {phase:?}"));
        }
        if starts_from_disk {
            self.check_disk_matches(at)?;
        }
        // Before a quorum recovery no host has quorum, so every watchdog has expired already.
        if prepared && !matches!(stage.risk, Some(Risk::Live | Risk::Recovery)) {
            self.check_not_fenceable(at)?;
        }
        if is_verified { self.check_verified(at, &stage) } else { Ok(()) }
    }

    /// Records that the operator has ended a stage as failed, and whether dead hosts justify that.
    pub(crate) fn watch_failed_stage(&mut self, key: StageKey) {
        let Some(stage) = self.stages.known.get_mut(&key) else { return };
        let hosts = stage.group.iter().map(|at| &self.hosts[*at]);
        let (dead, alive): (Vec<&Host>, Vec<&Host>) = hosts.partition(|host| {
            host.dead_until > 0 || host.declaration.is_some_and(|declaration| declaration.dead)
        });
        let lacks_quorum = alive.iter().any(|host| !host.quorate());
        stage.is_undecidable |= !dead.is_empty() && (dead.len() >= alive.len() || lacks_quorum);
    }

    /// Whether a host may report a stage as failed, whatever the other hosts report.
    ///
    /// A host that was removed meanwhile no longer learns how the stage ended. If too many hosts
    /// died, the survivors cannot know whether those agents agreed to commit the stage.
    pub(crate) fn may_report_failure(&self, at: usize, key: StageKey) -> bool {
        let lost = self.stages.lost.iter().filter(|(of, _)| *of == key).map(|(_, stage)| stage);
        let is_removed_since = |began: u64| {
            let mut tombstones = self.checks.tombstones.iter();
            tombstones.any(|((host, _), since)| *host == at && *since >= began)
        };
        let mut stages = self.stages.known.get(&key).into_iter().chain(lost);
        stages.any(|stage| stage.is_undecidable || stage.began.is_some_and(is_removed_since))
    }

    /// Invariant: when a host is prepared to start a stage, the corosync.conf on its disk matches
    /// /etc/pve. Otherwise the stage would overwrite a manual edit.
    fn check_disk_matches(&self, at: usize) -> Result<(), String> {
        const JUST_NOW_MS: u64 = 50;
        let host = &self.hosts[at];
        let level = host.disk.get(&DiskFile::Conf) == host.db.conf.as_ref();
        if level || self.now() < self.checks.disturbed_at + JUST_NOW_MS {
            return Ok(());
        }
        Err("prepared although its disk differs from /etc/pve".to_owned())
    }

    /// Invariant: when a host reports a stage as verified, its daemon and links match the stage.
    fn check_verified(&self, at: usize, stage: &KnownStage) -> Result<(), String> {
        // The agent reports its last observation, and polls every 200 ms during a stage.
        const JUST_NOW_MS: u64 = 1_000;
        let Some(daemon) = &self.hosts[at].daemon else {
            return Err("verified although corosync is not running".to_owned());
        };
        if daemon.version() != stage.version {
            let runs = daemon.version();
            let version = stage.version;
            return Err(format!("verified although corosync runs version {runs}, not {version}"));
        }
        for link in &stage.links {
            for other in stage.others(at) {
                let just_lost = |lost_at: u64| self.now() < lost_at + JUST_NOW_MS;
                let fits = self
                    .link(at, other, *link)
                    .is_some_and(|state| state.up || state.lost_at.is_some_and(just_lost));
                if !fits {
                    let other = other + 1;
                    return Err(format!(
                        "verified although link {link} to n{other} is not connected"
                    ));
                }
            }
        }
        Ok(())
    }
}
