//! Runs the trials in the background, and answers the requests for them (ADR 30).

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use pvecm_core::health::host::HostFacts;
use pvecm_core::health::trials::{Function, Node, Outcome, Report, Schedule, Trial};
use pvecm_core::ids::{Digest, LinkNumber, NodeId};
use pvecm_core::node::ledger::Ledger;
use pvecm_crds::host::HostTrials;
use serde::{Deserialize, Serialize};
use tokio::time::Instant;

use super::database_versions::DatabaseVersions;
use super::inspection::Inspections;
use crate::components::env::Env;
use crate::components::exchange::{Exchange, Topic};
use crate::host::job::Job;
use crate::host::trials::{run_all, transfer_networks};

/// How long an answer waits for nodes that are about to be ready.
const PATIENCE: Duration = Duration::from_secs(60);

/// Whether a node can be tried.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
enum Readiness {
    /// It can, with this digest of the files that the trials depend on.
    Ready(String),
    /// It is booting, in a stage or setting up its keys.
    Settling,
    /// It lacks quorum or /etc/pve, which is a problem of its own.
    Unfit,
}

/// What an agent tells the others.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct Announcement {
    readiness: Readiness,
    may_ban: bool,
    database_version: Option<u64>,
    /// The node has joined, and has yet to add its keys to /etc/pve.
    #[serde(default)]
    adds_keys: bool,
}

impl Topic for Announcement {
    const KEY: &'static str = "trials";
}

/// The schedule, and the answer for the operator.
#[derive(Debug)]
pub(crate) struct TrialMonitor {
    pub exchange: Exchange<Announcement>,
    schedule: Schedule,
    job: Job<Vec<(Trial, Outcome)>>,
    versions: DatabaseVersions,
    created: Instant,
    links: BTreeMap<(NodeId, LinkNumber), bool>,
    /// `None` on a host that cannot run trials.
    report: Option<Report>,
    answer: Option<HostTrials>,
    /// The request and the change that await their answer, and since when.
    asked: Option<((i64, i64), Instant)>,
    /// The failures that no change has caused, and those that one has.
    unrelated: BTreeSet<(String, Function)>,
    caused: BTreeSet<(String, Function)>,
}

impl Default for TrialMonitor {
    fn default() -> Self {
        Self {
            exchange: Exchange::default(),
            schedule: Schedule::default(),
            job: Job::default(),
            versions: DatabaseVersions::default(),
            created: Instant::now(),
            links: BTreeMap::new(),
            report: None,
            answer: None,
            asked: None,
            unrelated: BTreeSet::new(),
            caused: BTreeSet::new(),
        }
    }
}

impl TrialMonitor {
    pub const fn report(&self) -> Option<&Report> {
        self.report.as_ref()
    }

    pub const fn answer(&self) -> Option<HostTrials> {
        self.answer
    }

    pub async fn ended(&self) {
        tokio::select! {
            biased;
            () = self.job.ended() => {}
            () = self.versions.ended() => {}
        }
    }

    /// Collects the results, and starts the trials that are due. None starts while the members change.
    pub(super) fn update(&mut self, env: &Env, facts: &HostFacts<'_>, inspections: &Inspections) {
        if !env.host.trials.can_try() {
            return;
        }
        let now = self.created.elapsed();
        for (trial, outcome) in self.job.collect().unwrap_or_default() {
            self.schedule.record(&trial, outcome, now);
        }
        self.take_question(env);
        let readiness = readiness(env, facts, inspections);
        let is_ready = matches!(readiness, Readiness::Ready(_));
        self.compare_databases(env, is_ready);
        let may_ban = env.host.trials.may_ban();
        let database_version = self.versions.announced();
        let adds_keys = adds_keys(facts.ledger);
        let own =
            Announcement { readiness: readiness.clone(), may_ban, database_version, adds_keys };
        self.exchange.tell(env, own);
        self.follow_nodes(env, facts, &readiness);
        let must_wait = env.api.is_changing_members() || self.awaits_peers(env);
        if is_ready && !self.job.is_running() && !must_wait {
            self.start(env, now);
        }
        let is_member = env.config().is_some_and(|config| config.nodes.len() > 1);
        let failures = self.schedule.failures();
        let is_behind = self.versions.is_behind().cloned();
        let mut has_passed = self.schedule.has_passed();
        // A change may break what has passed. The status then also stays the same from stage to stage.
        if env.api.has_running_change() {
            has_passed.clear();
        }
        self.report = is_member.then_some(Report { failures, has_passed, is_behind });
        self.answer_question(env, &readiness);
    }

    /// Whether another node is about to change the keys on which the trials of all nodes depend.
    pub fn is_peer_adding_keys(&self, env: &Env) -> bool {
        self.peers(env).any(|(_, peer)| peer.adds_keys)
    }

    /// The other agents with the names of their nodes.
    fn peers<'a>(&'a self, env: &'a Env) -> impl Iterator<Item = (&'a str, &'a Announcement)> {
        let heard = self.exchange.heard().iter();
        heard.filter_map(|(id, it)| Some((env.config()?.node(*id)?.name.as_str(), it)))
    }

    fn are_peers_settled(&self, env: &Env) -> bool {
        self.peers(env).all(|(_, peer)| peer.readiness != Readiness::Settling)
    }

    /// Whether a change has just ended, and another node is not ready yet. Each node of a new cluster
    /// that adds its keys would make all earlier trials due again.
    fn awaits_peers(&self, env: &Env) -> bool {
        let Some((((_, change), since), answer)) = self.asked.zip(self.answer) else {
            return false;
        };
        change != answer.change && since.elapsed() < PATIENCE && !self.are_peers_settled(env)
    }

    fn compare_databases(&mut self, env: &Env, is_ready: bool) {
        let versions = self.peers(env).filter_map(|(name, it)| Some((it.database_version?, name)));
        let highest = versions.max().map(|(version, name)| (version, name.to_owned()));
        self.versions.update(env, is_ready, highest, self.asked.is_some());
    }

    fn follow_nodes(&mut self, env: &Env, facts: &HostFacts<'_>, own: &Readiness) {
        let node = |name: &str, address: Option<_>, readiness: &Readiness| {
            let Readiness::Ready(inputs) = readiness else { return None };
            Some(Node { name: name.to_owned(), address: address?, inputs: inputs.clone() })
        };
        let name = &env.state.hostname;
        let mut ready = Vec::from_iter(node(name, facts.inspection.announced_address, own));
        if !ready.is_empty() {
            let address_of = |peer| env.state.others.get(peer).copied();
            let peers = self.peers(env).filter(|(peer, _)| peer != name);
            ready
                .extend(peers.filter_map(|(peer, it)| node(peer, address_of(peer), &it.readiness)));
        }
        let nodes = env.config().into_iter().flat_map(|config| &config.nodes);
        self.schedule.follow(name, ready, &nodes.map(|node| node.name.as_str()).collect());
        // The management network may be the one of a link.
        let links = env.state.corosync.as_ref().map(|it| it.links.clone()).unwrap_or_default();
        if std::mem::replace(&mut self.links, links) != self.links {
            self.schedule.doubt(|_| true);
        }
    }

    fn start(&mut self, env: &Env, now: Duration) {
        let due = self.schedule.take_due(now, env.host.clock.time().as_second());
        if due.is_empty() {
            return;
        }
        let tolerant = self.peers(env).filter(|(_, it)| !it.may_ban);
        let tolerant: BTreeSet<String> = tolerant.map(|(name, _)| name.to_owned()).collect();
        let host = env.host.clone();
        let networks = transfer_networks(&env.state);
        self.job.start(&env.host, async move { run_all(&host, due, &networks, &tolerant) });
    }

    fn take_question(&mut self, env: &Env) {
        let Some(host) = env.api.host() else { return };
        let published = || host.status.as_ref()?.health.as_ref()?.trials;
        self.answer = self.answer.or_else(published);
        if !env.api.knows_changes() {
            return;
        }
        let question = (host.spec.measure, env.api.last_ended_change());
        let answered = *self.answer.get_or_insert_with(|| HostTrials::new(question.0, question.1));
        let known = self.asked.map_or((answered.request, answered.change), |(known, _)| known);
        // A lower counter, as after `kubectl replace`, asks for nothing.
        let question = (question.0.max(known.0), question.1);
        if question != known {
            if question.0 != known.0 {
                self.schedule.request_all();
            }
            self.versions.request();
            self.asked = Some((question, Instant::now()));
        }
    }

    fn answer_question(&mut self, env: &Env, own: &Readiness) {
        let failures = self.schedule.failures().into_keys();
        let of_peers = failures.filter(|trial| trial.node != env.state.hostname);
        let failing: BTreeSet<_> = of_peers.map(|trial| (trial.node, trial.function)).collect();
        let are_settled = *own != Readiness::Settling && self.are_peers_settled(env);
        let is_complete = self.schedule.is_settled() && self.versions.is_settled();
        let is_quiet = is_complete && are_settled && !env.api.has_running_change();
        let Some(answer) = &mut self.answer else { return };
        let is_over = |(_, since): &mut (_, Instant)| {
            is_complete && (are_settled || since.elapsed() >= PATIENCE)
        };
        if let Some(((request, change), _)) = self.asked.take_if(is_over) {
            if change != answer.change {
                self.caused.extend(failing.difference(&self.unrelated).cloned());
            }
            (answer.request, answer.change) = (request, change);
        }
        if is_quiet && self.asked.is_none() {
            self.caused.retain(|trial| failing.contains(trial));
            self.unrelated = &failing - &self.caused;
        }
        answer.is_broken_by_change = !self.caused.is_empty();
        answer.is_running =
            env.api.has_running_change() || !(are_settled && self.schedule.is_settled());
    }
}

const fn adds_keys(ledger: &Ledger) -> bool {
    ledger.unshared.is_some() && ledger.sharing_error.is_none()
}

fn readiness(env: &Env, facts: &HostFacts<'_>, inspections: &Inspections) -> Readiness {
    let state = facts.state;
    let ledger = facts.ledger;
    let is_alone = env.config().is_none_or(|config| config.nodes.len() < 2);
    if ledger.pending.is_some() {
        return Readiness::Settling;
    }
    if is_alone || !state.quorate() || !facts.has_current_files() || env.silence.is_any() {
        return Readiness::Unfit;
    }
    let Some(files) = inspections.trial_inputs().filter(|_| !adds_keys(ledger)) else {
        return Readiness::Settling;
    };
    let networks = transfer_networks(state);
    let own = state.addresses.iter().filter_map(pvecm_core::node::state::InterfaceAddress::ip);
    let own: Vec<_> = own.filter(|ip| networks.iter().any(|it| it.contains(ip))).collect();
    let stopped = &facts.inspection.stopped_daemons;
    let inputs = format!("{files} {networks:?} {own:?} {} {stopped:?}", state.lacks_ssh);
    Readiness::Ready(Digest::of(inputs.as_bytes()).to_string())
}
