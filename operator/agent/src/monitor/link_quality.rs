//! Reports the quality of the links in use.
//!
//! knet pings all links and counts the replies, so normally the agent sends nothing. It probes a
//! peer only if a link stays down. If the peer replies, a firewall blocks corosync.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use futures::FutureExt;
use pvecm_core::ids::{LinkNumber, NodeId};
use pvecm_core::link_quality::{LinkClass, LinkWatch};
use pvecm_core::node::state::CorosyncView;
use pvecm_crds::host::HostLinkFault;
use pvecm_crds::{PveHost, limited};
use tokio::sync::oneshot::error::TryRecvError;
use tokio::sync::oneshot::{Receiver, channel};
use tokio::time::Instant;

use crate::env::Env;
use crate::paths::{asks, measured};
use crate::ports::{Reach, Source};

/// How often knet's counters are read. A link's quality rating (class) depends on several samples,
/// so one late reply does not change it.
const SAMPLE_INTERVAL: Duration = Duration::from_secs(10);
/// How long a link must be down before the peer is pinged, and the interval after that.
const PATIENCE: Duration = Duration::from_secs(10);
const AGAIN: Duration = Duration::from_secs(60);

type At = (NodeId, LinkNumber);

/// The state of link monitoring.
#[derive(Debug, Default)]
pub(super) struct LinkMonitor {
    watches: BTreeMap<At, LinkWatch>,
    sampled_at: Option<Instant>,
    down_since: BTreeMap<At, Instant>,
    asked: Option<Instant>,
    answer: Option<Receiver<BTreeMap<At, String>>>,
    /// Why links are down, if known.
    why: BTreeMap<At, String>,
}

impl LinkMonitor {
    /// Starts with the ratings in the published status.
    pub fn resume(host: &PveHost) -> Self {
        let faults = host.status.iter().flat_map(|status| &status.link_faults);
        let watches = faults.filter_map(|fault| Some((at(fault)?, resume_watch(fault))));
        Self { watches: watches.collect(), ..Self::default() }
    }

    /// Updates the quality rating of each link, and diagnoses links that stay down.
    pub fn update(&mut self, env: &Env, corosync: &CorosyncView) {
        self.rate(env, corosync);
        self.collect_diagnosis();
        let due = self.unexplained();
        if corosync.has_links() && !due.is_empty() {
            self.diagnose(env, corosync, &due);
        }
    }

    fn rate(&mut self, env: &Env, corosync: &CorosyncView) {
        let limits = env.api.link_limits();
        let is_up = |at: &At| corosync.links.get(at) == Some(&true);
        self.watches.retain(|at, _| corosync.links.contains_key(at));
        self.why.retain(|at, _| !is_up(at));
        self.down_since.retain(|at, _| !is_up(at));
        let is_due = self.sampled_at.is_none_or(|at| at.elapsed() >= SAMPLE_INTERVAL);
        let read = || env.host.ask(Source::Corosync, |host| host.corosync.pings()).ok();
        let pings = is_due.then(read).flatten().unwrap_or_default();
        if is_due {
            self.sampled_at = Some(Instant::now());
        }
        for (at, connected) in &corosync.links {
            let watch = self.watches.entry(*at).or_default();
            if !connected {
                watch.interrupted();
                self.down_since.entry(*at).or_insert_with(Instant::now);
            } else if let Some(pings) = pings.get(at) {
                watch.look(*pings, limits.get(&at.1).copied().unwrap_or_default());
            }
        }
    }

    /// Collects the result of the running diagnosis.
    fn collect_diagnosis(&mut self) {
        let Some(answer) = &mut self.answer else { return };
        match answer.try_recv() {
            Ok(why) => {
                self.why = why;
                self.why.retain(|at, _| self.down_since.contains_key(at));
                self.answer = None;
            }
            Err(TryRecvError::Empty) => {}
            Err(TryRecvError::Closed) => self.answer = None,
        }
    }

    /// Returns the links that have been down for a while, if a diagnosis is due.
    fn unexplained(&self) -> BTreeSet<At> {
        if self.answer.is_some() || self.asked.is_some_and(|at| at.elapsed() < AGAIN) {
            return BTreeSet::new();
        }
        let down = self.down_since.iter().filter(|(_, since)| since.elapsed() >= PATIENCE);
        down.map(|(at, _)| *at).collect()
    }

    /// Pings the peers of these links in the background.
    fn diagnose(&mut self, env: &Env, corosync: &CorosyncView, due: &BTreeSet<At>) {
        let Some((config, me)) = env.config().cloned().zip(env.node_id()) else { return };
        self.asked = Some(Instant::now());
        let mut asks = asks(&config, None, me);
        asks.retain(|ask| due.contains(&(ask.node, ask.link)));
        let (sender, answer) = channel();
        self.answer = Some(answer);
        let (host, nics) = (env.host.clone(), env.state.addresses.clone());
        let (members, limits) = (corosync.members.clone(), env.api.link_limits());
        let job = async move {
            let found = measured(&host, &asks, &nics, &limits);
            let answers = asks
                .iter()
                .zip(found)
                .filter(|(_, found)| found.as_ref().is_ok_and(Reach::is_answered));
            let why = answers.map(|(ask, _)| {
                let passage = ask.passage(&config, &nics);
                let hint = passage.blocked(&ask.name, members.contains(&ask.node));
                ((ask.node, ask.link), hint)
            });
            // The receiver is gone if corosync stopped meanwhile.
            let _ = sender.send(why.collect());
        };
        env.host.workers.spawn(job.boxed());
    }

    /// Returns the links that are down or degraded.
    pub fn faults(&self, corosync: &CorosyncView) -> Vec<HostLinkFault> {
        let mut faults = broken_links(corosync);
        for fault in &mut faults {
            let why = at(fault).and_then(|at| self.why.get(&at));
            fault.message = why.map(|why| limited(why));
        }
        let degraded = self.watches.iter().filter(|(at, watch)| {
            watch.told() != LinkClass::Good && corosync.links.get(at) == Some(&true)
        });
        faults.extend(degraded.map(|((node, link), watch)| HostLinkFault {
            link: i32::from(link.get()),
            node_id: i64::from(node.get()),
            class: watch.told().into(),
            message: watch.because().map(str::to_owned),
        }));
        faults.sort_by_key(|fault| (fault.node_id, fault.link));
        faults
    }
}

/// The links that are configured and not connected.
pub(crate) fn broken_links(corosync: &CorosyncView) -> Vec<HostLinkFault> {
    let faulty = corosync.links.iter().filter(|(_, connected)| !**connected);
    faulty
        .map(|((node, link), _)| HostLinkFault {
            link: i32::from(link.get()),
            node_id: i64::from(node.get()),
            class: LinkClass::Broken.into(),
            message: None,
        })
        .collect()
}

fn at(fault: &HostLinkFault) -> Option<At> {
    let node = NodeId::try_from(u32::try_from(fault.node_id).ok()?).ok()?;
    Some((node, LinkNumber::try_from(u32::try_from(fault.link).ok()?).ok()?))
}

/// Restores a link's rating from the published status after an agent restart. `Broken` is dropped,
/// because it says nothing about a link that is connected again.
fn resume_watch(fault: &HostLinkFault) -> LinkWatch {
    match fault.class.into() {
        LinkClass::Broken => LinkWatch::default(),
        class => LinkWatch::of(class, fault.message.clone()),
    }
}
