//! What the rules know of every stage that was planned, and what the hosts' ledgers said of it.

use std::cmp::Ordering;
use std::collections::{BTreeMap, BTreeSet};

use memchr::memmem;
use pvecm_agent::ports::DiskFile;
use pvecm_core::change::Risk;
use pvecm_core::ids::{Digest, NodeId};
use pvecm_core::protocol::{Attempt, Phase, Record};
use serde::Deserialize as _;
use serde::de::DeserializeOwned;
use serde_json::Value;

use crate::removed_nodes::RemovedNode;
use crate::votes::Votes;
use crate::world::World;

/// A change and a stage of it, counted from 1.
pub type StageKey = (u64, u32);

/// One planned stage.
#[derive(Debug, Clone)]
pub struct KnownStage {
    /// Places of those who vote.
    pub group: BTreeSet<usize>,
    /// Places of those who join.
    pub joining: BTreeSet<usize>,
    /// Its text's version.
    pub version: u64,
    /// It writes its text.
    pub writes: bool,
    /// Its text.
    pub digest: Option<Digest>,
    /// The text that undoes it.
    pub back: Option<Digest>,
    /// Its declared risk.
    risk: Option<Risk>,
    /// Links that must be connected at the end.
    pub links: Vec<u8>,
    /// Whom its text takes off the list.
    pub buries: Vec<RemovedNode>,
    /// It was released.
    released: bool,
    votes: Votes,
    phases: BTreeMap<usize, Phase>,
    held: BTreeSet<usize>,
    writer: Option<usize>,
}

/// All planned stages.
#[derive(Debug, Default)]
pub struct Stages {
    known: BTreeMap<StageKey, KnownStage>,
    /// Stages of changes that were lost with the API server's store. Their hosts go on, while another change has
    /// the same number.
    lost: Vec<(StageKey, KnownStage)>,
}

/// The digest of a text in a plan.
#[must_use]
pub fn digest_of(text: &Value) -> Option<Digest> {
    text["digest"].as_str().and_then(|hex| hex.parse().ok())
}

fn buried(tombstone: &Value) -> Option<RemovedNode> {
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
        let mut buries: Vec<RemovedNode> =
            actions.filter_map(|action| buried(&action["bury"])).collect();
        buries.dedup();
        let link = |probe: &Value| u8::try_from(probe["linkConnected"]["link"].as_u64()?).ok();
        let group = places(&stage["group"]);
        Self {
            votes: Votes::new(group.len()),
            group,
            joining: places(&stage["joining"]),
            version: stage["config"]["version"].as_u64().unwrap_or(0),
            writes: stage["course"] == "Write",
            digest: digest_of(&stage["config"]),
            back: digest_of(&stage["back"]),
            risk: Risk::deserialize(&stage["risk"]).ok(),
            links: stage["probes"].as_array().into_iter().flatten().filter_map(link).collect(),
            buries,
            released: false,
            phases: BTreeMap::new(),
            held: BTreeSet::new(),
            writer: None,
        }
    }

    fn others(&self, at: usize) -> impl Iterator<Item = usize> + '_ {
        self.group.iter().chain(&self.joining).copied().filter(move |other| *other != at)
    }
}

impl Stages {
    /// A change was planned; false: that was known. A number is given once more when the first change
    /// that had it was lost.
    pub fn planned(&mut self, change: u64, stages: &[Value]) -> bool {
        let known = (1..).map_while(|number| self.known.get(&(change, number)));
        if known
            .map(|stage| stage.digest)
            .eq(stages.iter().map(|stage| digest_of(&stage["config"])))
        {
            return false;
        }
        self.lost.extend(self.known.extract_if((change, 0)..=(change, u32::MAX), |_, _| true));
        let read = |(number, stage)| ((change, number), KnownStage::read(stage));
        self.known.extend((1..).zip(stages).map(read));
        true
    }

    /// The latest first.
    fn all(&mut self) -> impl Iterator<Item = (StageKey, &mut KnownStage)> {
        let lost = self.lost.iter_mut().rev().map(|(key, stage)| (*key, stage));
        self.known.iter_mut().rev().map(|(key, stage)| (*key, stage)).chain(lost)
    }

    /// A text of ours lands in /etc/pve: votes must have allowed it, and one host alone may write.
    pub fn lands(&mut self, at: usize, digest: Digest) -> Result<(), String> {
        let wrote = |(_, s): &(StageKey, &mut KnownStage)| s.writes && s.digest == Some(digest);
        // The same text comes again in a later change when the first one wrote nothing, or when what undoes the first one
        // was lost with the API server's store. It is that of the stage which the writer is in, else of the latest.
        let is_not_in =
            |(_, s): &(StageKey, &mut KnownStage)| s.phases.get(&at).is_none_or(Phase::is_outcome);
        if let Some((key, stage)) = self.all().filter(wrote).min_by_key(is_not_in) {
            let writer = *stage.writer.get_or_insert(at);
            if !stage.votes.begins() {
                return Err(format!("{key:?} is written before the vote to begin was won"));
            }
            if writer != at {
                return Err(format!("{key:?} has two writers"));
            }
            return Ok(());
        }
        let undone: Vec<_> = self.all().filter(|(_, s)| s.back == Some(digest)).collect();
        let fails = |p: &Phase| matches!(p, Phase::Failed { .. });
        let decided = |s: &KnownStage| s.votes.undone() || s.phases.values().any(fails);
        if !undone.is_empty() && !undone.iter().any(|(_, stage)| decided(stage)) {
            let keys: Vec<_> = undone.iter().map(|(key, _)| key).collect();
            return Err(format!("{keys:?} is written back before that was decided"));
        }
        Ok(())
    }

    /// Whether this text undoes a recovery.
    #[must_use]
    pub fn ends_recovery(&self, digest: Digest) -> bool {
        self.known
            .values()
            .any(|stage| stage.risk == Some(Risk::Recovery) && stage.back == Some(digest))
    }

    /// Whom this text takes off the list.
    #[must_use]
    pub fn buried(&self, digest: Digest) -> Vec<RemovedNode> {
        let stages = self.known.values().filter(|stage| stage.digest == Some(digest));
        stages.flat_map(|stage| stage.buries.clone()).collect()
    }

    /// Whether hosts have one outcome of a stage.
    #[must_use]
    pub fn is_together(&self, key: StageKey) -> bool {
        self.known.get(&key).is_none_or(|stage| !stage.group.is_empty())
    }

    /// Whom the stages of a change take off the list.
    #[must_use]
    pub fn buried_by(&self, change: u64) -> Vec<RemovedNode> {
        let stages = self.known.range((change, 0)..=(change, u32::MAX));
        stages.flat_map(|(_, stage)| stage.buries.clone()).collect()
    }

    /// A stage counts as released; whom it takes off the list, where that is news.
    pub fn released(&mut self, key: StageKey) -> Vec<RemovedNode> {
        let Some(stage) = self.known.get_mut(&key) else { return Vec::new() };
        let is_news = !std::mem::replace(&mut stage.released, true);
        if is_news { stage.buries.clone() } else { Vec::new() }
    }

    /// A host has a change on its disk, and begins no older one: that is its no to each of their stages that it never saw.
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

    /// A stage whose own text this is.
    #[must_use]
    pub fn writing(&self, digest: Digest) -> Option<&KnownStage> {
        self.known.values().rev().find(|stage| stage.writes && stage.digest == Some(digest))
    }
}

/// The value behind a pattern of a ledger's JSON. Inside of strings quotes are escaped, so a pattern
/// with quotes is found in its own place only; reading the whole ledger each time would take longer
/// than all the rest.
fn behind<T: DeserializeOwned>(bytes: &[u8], pattern: &str) -> Option<T> {
    let at = memmem::find(bytes, pattern.as_bytes())?;
    serde_json::Deserializer::from_slice(&bytes[at + pattern.len()..]).into_iter().next()?.ok()
}

impl World {
    /// A host's ledger was written.
    pub fn watch_ledger(&mut self, at: usize, before: Option<&[u8]>, now: &[u8]) {
        let highest = |bytes: &[u8]| behind::<u64>(bytes, "{\"highest\":").unwrap_or(0);
        let fenced = match before.map_or(0, highest).cmp(&highest(now)) {
            Ordering::Greater => {
                Err(format!("n{} forgets the highest change that it accepted", at + 1))
            }
            Ordering::Less => self.stages.passed(at, highest(now)),
            Ordering::Equal => Ok(()),
        };
        if let Err(why) = fenced {
            self.broken(why);
        }
        let Some(attempt) = behind::<Attempt>(now, "\"pending\":{\"attempt\":") else { return };
        let Some(Record { phase, .. }) = behind::<Record>(now, "\"record\":").filter(|_| {
            // A stage that was just admitted has no record.
            memmem::find(now, b"\"record\":null").is_none()
        }) else {
            return;
        };
        let stage = (attempt.change.0, attempt.stage);
        let text =
            memmem::find(now, b"\"config\":").and_then(|at| behind(&now[at..], "\"digest\":"));
        if let Err(why) = self.judge(at, (stage, text), &phase) {
            self.broken(format!("{stage:?} on n{}: {why}", at + 1));
        }
    }

    fn judge(
        &mut self,
        at: usize,
        (key, text): (StageKey, Option<Digest>),
        phase: &Phase,
    ) -> Result<(), String> {
        let is_it = |(of, stage): &(StageKey, &mut KnownStage)| *of == key && stage.digest == text;
        let is_let_go =
            matches!(phase, Phase::Failed { sentence } if self.checks.is_let_go(at, sentence));
        let Some((_, stage)) = self.stages.all().find(is_it) else { return Ok(()) };
        let before = stage.phases.insert(at, phase.clone());
        let prepared = before.is_none() && matches!(phase, Phase::Prepared { .. });
        let starts_from_disk = prepared && stage.writes && stage.group.contains(&at);
        if stage.group.contains(&at) && !is_let_go {
            stage.votes.cast(at, before.as_ref(), phase)?;
        }
        // What else is noted in the ledger later says nothing anew.
        let holds = matches!(phase, Phase::Holds) && before.as_ref() != Some(phase);
        if holds {
            stage.held.insert(at);
        }
        let all = stage.others(at).chain([at]).all(|other| stage.held.contains(&other));
        if matches!(phase, Phase::Sealed) && !all {
            return Err("sealed, and not everybody held".to_owned());
        }
        let stage = stage.clone();
        if starts_from_disk {
            self.disk_is_level(at)?;
        }
        // Before a recovery no host has quorum, so every watchdog has expired already.
        if prepared && !matches!(stage.risk, Some(Risk::Live | Risk::Recovery)) {
            self.check_not_fenceable(at)?;
        }
        if holds { self.in_truth(at, &stage) } else { Ok(()) }
    }

    /// A host that is prepared has looked at its disk: what a person wrote there would be lost.
    fn disk_is_level(&self, at: usize) -> Result<(), String> {
        const JUST_NOW_MS: u64 = 50;
        let host = &self.hosts[at];
        let level = host.disk.get(&DiskFile::Conf) == host.db.conf.as_ref();
        if level || self.now() < self.checks.outside_at + JUST_NOW_MS {
            return Ok(());
        }
        Err("prepared, and its disk differs from /etc/pve".to_owned())
    }

    /// What a host says of the links and of its daemon when it says that all holds.
    fn in_truth(&self, at: usize, stage: &KnownStage) -> Result<(), String> {
        // An agent speaks of its last look, and while a stage runs it looks each 200 ms.
        const JUST_NOW_MS: u64 = 1_000;
        let Some(daemon) = &self.hosts[at].daemon else {
            return Err("holds, and corosync does not run".to_owned());
        };
        if daemon.version() != stage.version {
            let (runs, version) = (daemon.version(), stage.version);
            return Err(format!("holds, and version {runs} runs, not {version}"));
        }
        for link in &stage.links {
            for other in stage.others(at) {
                let just_lost = |lost_at: u64| self.now() < lost_at + JUST_NOW_MS;
                let fits = self
                    .link(at, other, *link)
                    .is_some_and(|state| state.up || state.lost_at.is_some_and(just_lost));
                if !fits {
                    let other = other + 1;
                    return Err(format!("holds, and link {link} to n{other} is not connected"));
                }
            }
        }
        Ok(())
    }
}
