//! Tells apart why a link does not work: nothing passes, only corosync is blocked, or large packets
//! are dropped. On a healthy link with a normal MTU it sends nothing.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use pvecm_core::health::PathTest;
use pvecm_core::health::host::Inspection;
use pvecm_core::ids::{LinkNumber, NodeId};
use pvecm_core::node::repair::Retry;
use pvecm_crds::host::{HostLinkFault, LinkClass};
use pvecm_crds::limited;
use tokio::time::Instant;

use crate::components::env::Env;
use crate::host::backoff::Backoff;
use crate::host::inspect::PathTests;
use crate::host::job::Job;
use crate::host::link_evidence::{LinkEvidence, test_and_watch};
use crate::host::paths::asks;
use crate::ports::{CorosyncView, Source};

/// A link connects within three seconds of a reload or a start.
const PATIENCE: Duration = Duration::from_secs(3);
/// A node that shuts down still answers for some seconds after its corosync has stopped.
const AGAIN: Retry = Retry::doubling(4, 30);
/// A switch that drops jumbo frames goes unnoticed until a node joins.
const JUMBO_INTERVAL: Duration = Duration::from_mins(10);
const USUAL_MTU: u32 = 1500;

type At = (LinkNumber, NodeId);

/// The last results and the running test.
#[derive(Debug)]
pub(super) struct PathTester {
    results: PathTests,
    evidence: LinkEvidence,
    job: Job<(PathTests, LinkEvidence)>,
    down_since: BTreeMap<At, Instant>,
    /// The paths of the current series of tests.
    suspects: BTreeSet<At>,
    retry: Backoff,
    /// The largest MTU of a link at the last test of all paths.
    jumbo: Option<(u32, Instant)>,
}

impl Default for PathTester {
    fn default() -> Self {
        Self {
            results: PathTests::new(),
            evidence: LinkEvidence::default(),
            job: Job::default(),
            down_since: BTreeMap::new(),
            suspects: BTreeSet::new(),
            retry: Backoff::new(AGAIN),
            jumbo: None,
        }
    }
}

impl PathTester {
    pub const fn results(&self) -> &PathTests {
        &self.results
    }

    pub const fn evidence(&self) -> &LinkEvidence {
        &self.evidence
    }

    pub async fn ended(&self) {
        self.job.ended().await;
    }

    /// Collects a result, and starts the next test if one is due. None starts during a stage.
    pub fn update(&mut self, env: &Env, inspection: &Inspection, in_stage: bool) {
        if let Some(results) = self.job.collect() {
            (self.results, self.evidence) = results;
        }
        let links = env.state.corosync.iter().filter(|it| it.has_links()).flat_map(|it| &it.links);
        let links: BTreeMap<At, bool> =
            links.map(|((node, link), up)| ((*link, *node), *up)).collect();
        let since = |at: &At| self.down_since.get(at).copied().unwrap_or_else(Instant::now);
        self.down_since =
            links.iter().filter(|(_, up)| !**up).map(|(at, _)| (*at, since(at))).collect();
        // A corosync that hangs keeps its last link states, and the agent's own test is all there is.
        let is_blind = env.silence.is_silent(Source::Corosync);
        self.results.retain(|at, test| {
            links.get(at).is_some_and(|up| !up || matches!(test, PathTest::OnlySmall(_)))
        });
        if in_stage || self.job.is_running() {
            return;
        }
        let down = self
            .down_since
            .iter()
            .filter(|(_, since)| since.elapsed() >= PATIENCE)
            .map(|(at, _)| at);
        let mut suspects: BTreeSet<At> = down.chain(self.results.keys()).copied().collect();
        if self.is_jumbo_due(inspection, &links) || is_blind {
            suspects.extend(links.keys());
        }
        if !suspects.is_subset(&self.suspects) {
            self.retry.reset();
        }
        self.suspects = suspects;
        if self.suspects.is_empty() {
            self.evidence = LinkEvidence::default();
        }
        if !self.suspects.is_empty() && self.retry.try_now() {
            self.start(env);
        }
    }

    /// Records the test as made.
    fn is_jumbo_due(&mut self, inspection: &Inspection, links: &BTreeMap<At, bool>) -> bool {
        let largest =
            inspection.interfaces.values().map(|it| it.mtu).max().filter(|_| !links.is_empty());
        let Some(mtu) = largest else { return false };
        let is_due =
            self.jumbo.is_none_or(|(known, at)| known != mtu || at.elapsed() >= JUMBO_INTERVAL);
        if is_due {
            self.jumbo = Some((mtu, Instant::now()));
        }
        is_due && mtu > USUAL_MTU
    }

    fn start(&mut self, env: &Env) {
        let Some((config, me)) = env.config().zip(env.node_id()) else { return };
        let mut paths = asks(config, None, me);
        paths.retain(|path| self.suspects.contains(&(path.link, path.node)));
        let host = env.host.clone();
        let addresses = env.state.addresses.clone();
        self.job.start(&env.host, async move { test_and_watch(&host, &paths, &addresses) });
    }

    /// Gives each link that is down the cause that its test shows.
    pub fn explain(&self, faults: &mut [HostLinkFault], env: &Env, corosync: &CorosyncView) {
        let known = env.config().zip(env.node_id()).filter(|_| !self.results.is_empty());
        let Some((config, me)) = known else { return };
        self.evidence.add_to(faults);
        for path in asks(config, None, me) {
            let message = match self.results.get(&(path.link, path.node)) {
                Some(PathTest::Answers) => {
                    let passage = path.passage(config, &env.state.addresses);
                    Some(passage.blocked(&path.name, corosync.members.contains(&path.node)))
                }
                Some(PathTest::OnlySmall(large)) => large.fault(),
                Some(PathTest::Silent | PathTest::NoRoute) | None => continue,
            };
            let at = (LinkClass::Broken, i32::from(path.link.get()), i64::from(path.node.get()));
            if let Some(fault) = faults.iter_mut().find(|it| (it.class, it.link, it.node_id) == at)
            {
                fault.message = message.as_deref().map(limited);
            }
        }
    }
}
