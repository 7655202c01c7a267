//! Decides when each trial runs. A login leaves about fifty lines in the other node's journal, so a
//! login that works is repeated only when something has changed, and once an hour.

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;
use std::time::Duration;

use super::{Failure, Function, Outcome, Trial};

const PROXY_INTERVAL: Duration = Duration::from_secs(180);
/// A daemon that restarts refuses connections for a moment.
const LASTED_AFTER: Duration = Duration::from_secs(8);
const SOON: Duration = Duration::from_secs(2);
/// The pause after a failure that leaves no trace on the other node.
const AGAIN: Duration = Duration::from_secs(10);
const HOUR_SECS: u32 = 3_600;
/// Since OpenSSH 9.8, sshd drops the connections from an address for up to this long after failed logins.
const LONGEST_PENALTY: Duration = Duration::from_mins(10);
/// After a change, a node logs in to this many others. That is every pair of up to four nodes, and
/// keeps a large cluster below sshd's limit of concurrent logins.
const NEIGHBOURS: usize = 3;

/// A node that is ready to be tried.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Node {
    pub name: String,
    /// Its management address.
    pub address: IpAddr,
    /// Changes with every file that its SSH and its certificate depend on.
    pub inputs: String,
}

#[derive(Debug, Default)]
struct Entry {
    next: Option<Duration>,
    /// Something has changed since the last result that counts.
    is_owed: bool,
    has_passed: bool,
    failure: Option<Failing>,
}

#[derive(Debug)]
struct Failing {
    failure: Failure,
    since: Duration,
    has_lasted: bool,
}

impl Entry {
    const fn owe(&mut self) {
        (self.next, self.is_owed, self.has_passed) = (Some(Duration::ZERO), true, false);
    }
}

/// The trials of one node. Times are on any monotonic clock.
#[derive(Debug, Default)]
pub struct Schedule {
    /// The nodes as they were when they were last ready.
    known: BTreeMap<String, Node>,
    /// The nodes that are ready: this one, and then the others in the order of the ring of names.
    ready: Vec<String>,
    entries: BTreeMap<Trial, Entry>,
    hour: Option<i64>,
    /// The last error of a trial that has named a reason, and its time. It outlasts the trial's entry.
    reasons: BTreeMap<Trial, (String, Duration)>,
}

impl Schedule {
    /// Follows the nodes. `ready` is empty unless it has `own`. `listed` has all nodes of the cluster.
    pub fn follow(&mut self, own: &str, mut ready: Vec<Node>, listed: &BTreeSet<&str>) {
        self.known.retain(|name, _| listed.contains(name.as_str()));
        self.entries.retain(|trial, _| listed.contains(trial.node.as_str()));
        ready.sort_by(|a, b| (*a.name < *own, &a.name).cmp(&(*b.name < *own, &b.name)));
        let has_changed = |node: &Node| self.known.get(&node.name) != Some(node);
        let changed: Vec<bool> = ready.iter().map(has_changed).collect();
        for (place, node) in ready.iter().enumerate() {
            if changed[place] || changed[0] {
                self.begin_anew(node, place);
            } else if !self.ready.contains(&node.name) {
                self.doubt(|trial| trial.node == node.name);
            }
        }
        self.ready = ready.iter().map(|node| node.name.clone()).collect();
        self.known.extend(ready.into_iter().map(|node| (node.name.clone(), node)));
    }

    fn begin_anew(&mut self, node: &Node, place: usize) {
        let is_its = |trial: &Trial| trial.node == node.name;
        let has_failed =
            self.entries.iter().any(|(it, entry)| is_its(it) && entry.failure.is_some());
        self.entries.retain(|trial, _| !is_its(trial));
        let trial = |function| Trial { node: node.name.clone(), function, address: node.address };
        let login = self.entries.entry(trial(Function::Login)).or_default();
        if place <= NEIGHBOURS || has_failed {
            login.owe();
        }
        self.entries.entry(trial(Function::Proxy)).or_default().owe();
    }

    /// Forgets the failures, because their cause may have ended, and repeats those trials and the
    /// handshakes.
    pub fn doubt(&mut self, is_meant: impl Fn(&Trial) -> bool) {
        for (trial, entry) in self.entries.iter_mut().filter(|(trial, _)| is_meant(trial)) {
            if entry.failure.take().is_some() || trial.function == Function::Proxy {
                entry.owe();
            }
        }
    }

    /// Makes every trial due.
    pub fn request_all(&mut self) {
        self.entries.values_mut().for_each(Entry::owe);
    }

    /// Returns the trials to run now. Each needs a call of [`Self::record`].
    pub fn take_due(&mut self, now: Duration, now_secs: i64) -> Vec<Trial> {
        let hour = now_secs.div_euclid(HOUR_SECS.into());
        if self.hour.replace(hour).is_some_and(|known| known != hour) {
            self.plan_login_of(hour);
        }
        let mut due = Vec::new();
        // Each node begins with another peer, so that no sshd gets all logins at once.
        for name in &self.ready {
            for (trial, entry) in self.entries.iter_mut().filter(|(it, _)| it.node == *name) {
                due.extend(entry.next.take_if(|next| *next <= now).map(|_| trial.clone()));
            }
        }
        due
    }

    /// All nodes step equally far along the ring, so each also receives one login.
    fn plan_login_of(&mut self, hour: i64) -> Option<()> {
        let hour = usize::try_from(hour).ok()?;
        let peers = self.ready.get(1..)?;
        let peer = &peers[hour.checked_rem(peers.len())?];
        let is_login = |trial: &Trial| trial.node == *peer && trial.function != Function::Proxy;
        let mut logins: Vec<_> = self.entries.iter_mut().filter(|(it, _)| is_login(it)).collect();
        let turn = (hour / peers.len()).checked_rem(logins.len())?;
        logins[turn].1.next = Some(Duration::ZERO);
        Some(())
    }

    /// Takes the result of a trial, unless something has made it due again since it began.
    pub fn record(&mut self, trial: &Trial, outcome: Outcome, now: Duration) {
        let outcome = self.with_earlier_reason(trial, outcome, now);
        let Some(entry) = self.entries.get_mut(trial).filter(|entry| entry.next.is_none()) else {
            return;
        };
        let was_reported = entry.failure.as_ref().is_some_and(|it| it.has_lasted);
        let has_lasted = match outcome {
            Ok(addresses) => {
                let next = (trial.function == Function::Proxy).then_some(now + PROXY_INTERVAL);
                *entry = Entry { next, is_owed: false, has_passed: true, failure: None };
                self.learn_transfers(trial, &addresses);
                false
            }
            Err(failure) => {
                let since = entry.failure.as_ref().map_or(now, |it| it.since);
                let is_logged = trial.function != Function::Proxy && failure.has_reached_daemon();
                let age = now.saturating_sub(since);
                let is_first_timeout = entry.failure.is_none() && failure.has_timed_out();
                let has_lasted = is_logged && !is_first_timeout || age >= LASTED_AFTER;
                let pause = match (is_logged, has_lasted) {
                    (true, true) => age.clamp(2 * AGAIN, Duration::from_secs(HOUR_SECS.into())),
                    (false, true) => AGAIN,
                    (_, false) => SOON,
                };
                let failure = Some(Failing { failure, since, has_lasted });
                let next = Some(now + pause);
                *entry = Entry { next, is_owed: !has_lasted, has_passed: false, failure };
                has_lasted
            }
        };
        // What breaks or heals one port often does the same to the other.
        if trial.function == Function::Proxy && has_lasted != was_reported {
            let is_login = |it: &Trial| it.node == trial.node && it.function == Function::Login;
            self.entries.iter_mut().filter(|(it, _)| is_login(it)).for_each(|(_, it)| it.owe());
        }
    }

    /// The penalty for a failed login must not hide why it has failed.
    fn with_earlier_reason(
        &mut self,
        trial: &Trial,
        mut outcome: Outcome,
        now: Duration,
    ) -> Outcome {
        self.reasons.retain(|_, (_, at)| now.saturating_sub(*at) <= LONGEST_PENALTY);
        match &mut outcome {
            Ok(_) => _ = self.reasons.remove(trial),
            Err(failure) if failure.is_dropped() => {
                if let Some((reason, _)) = self.reasons.get(trial) {
                    failure.error =
                        format!("{}. Before that, it failed with: {reason}", failure.error);
                }
            }
            Err(failure) if failure.has_reached_daemon() => {
                self.reasons.insert(trial.clone(), (failure.error.clone(), now));
            }
            Err(_) => {}
        }
        outcome
    }

    fn learn_transfers(&mut self, login: &Trial, addresses: &[IpAddr]) {
        if login.function != Function::Login || self.ready.first() == Some(&login.node) {
            return;
        }
        for address in addresses.iter().copied().filter(|address| *address != login.address) {
            let trial = Trial { node: login.node.clone(), function: Function::Transfer, address };
            if !self.entries.contains_key(&trial) {
                self.entries.entry(trial).or_default().owe();
            }
        }
    }

    fn current(&self) -> impl Iterator<Item = (&Trial, &Entry)> {
        self.entries.iter().filter(|(trial, _)| self.ready.contains(&trial.node))
    }

    /// Whether every trial that something has made due has its result.
    pub fn is_settled(&self) -> bool {
        self.current().all(|(_, entry)| !entry.is_owed)
    }

    /// The trials with the nodes that are ready, and whether each has passed.
    pub fn has_passed(&self) -> BTreeMap<Trial, bool> {
        self.current().map(|(trial, entry)| (trial.clone(), entry.has_passed)).collect()
    }

    /// The failures that have lasted, with the nodes that are ready.
    pub fn failures(&self) -> BTreeMap<Trial, Failure> {
        let lasted = |(trial, entry): (&Trial, &Entry)| {
            let failing = entry.failure.as_ref().filter(|it| it.has_lasted)?;
            Some((trial.clone(), failing.failure.clone()))
        };
        self.current().filter_map(lasted).collect()
    }
}
