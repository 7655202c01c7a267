//! Reports the quality of the links in use.
//!
//! knet pings all links and counts the replies, so normally the agent sends nothing and starts no
//! process. It pings a peer only if a link stays down. If the peer replies, a firewall lets ICMP
//! through but blocks corosync.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use futures::FutureExt;
use pvecm_core::conf::Config;
use pvecm_core::ids::{LinkNumber, NodeId};
use pvecm_core::link_quality::{Limits, LinkClass, LinkWatch};
use pvecm_core::node::state::HostState;
use pvecm_crds::convert::limits_to_core;
use pvecm_crds::host::HostLinkFault;
use pvecm_crds::limited;
use tokio::sync::oneshot::error::TryRecvError;
use tokio::sync::oneshot::{Receiver, channel};
use tokio::time::Instant;

use crate::agent::Agent;
use crate::observe::link_faults;
use crate::paths::{asks, measured};
use crate::ports::{CorosyncView, Host};

/// How often knet's counters are read. A link's quality rating (class) depends on several samples,
/// so one late reply does not change it.
const SAMPLE_INTERVAL: Duration = Duration::from_secs(10);
/// How long a link must be down before the peer is pinged, and the interval after that.
const PATIENCE: Duration = Duration::from_secs(10);
const AGAIN: Duration = Duration::from_secs(60);

/// How often a stage polls for a link to come up. corosync sends no event for that.
const AWAITED: Duration = Duration::from_millis(70);

type At = (NodeId, LinkNumber);

/// The state of link monitoring.
#[derive(Debug, Default)]
pub(crate) struct LinkWork {
    watches: BTreeMap<At, LinkWatch>,
    sampled_at: Option<Instant>,
    down_since: BTreeMap<At, Instant>,
    asked: Option<Instant>,
    answer: Option<Receiver<BTreeMap<At, String>>>,
    /// Why links are down, if known.
    why: BTreeMap<At, String>,
}

/// Completes when the link states differ from `seen`. Never completes unless a link to a member was
/// down.
pub(crate) async fn changed(host: &Host, seen: &HostState) {
    let lacks_one = |corosync: &&CorosyncView| {
        corosync.links.iter().any(|((node, _), up)| !up && corosync.members.contains(node))
    };
    let Some(corosync) = seen.corosync.as_ref().filter(lacks_one) else {
        return std::future::pending().await;
    };
    loop {
        tokio::time::sleep(AWAITED).await;
        if host.corosync.links().as_ref() != Some(&corosync.links) {
            return;
        }
    }
}

impl Agent {
    /// Updates the quality rating of each link, and diagnoses links that stay down.
    pub(crate) fn monitor_links(&mut self) {
        if self.observed.corosync.is_none() {
            self.links = None;
            return;
        }
        if self.links.is_none() {
            let Some(host) = &self.pve_host else { return };
            let faults = host.status.iter().flat_map(|status| &status.link_faults);
            let watches = faults.filter_map(|fault| Some((at(fault)?, resume_watch(fault))));
            self.links = Some(LinkWork { watches: watches.collect(), ..LinkWork::default() });
        }
        self.watch_links();
        self.collect_diagnosis();
        let due = self.unexplained();
        if !due.is_empty() {
            self.diagnose(&due);
        }
    }

    fn watch_links(&mut self) {
        let limits = self.limits();
        let Some((work, corosync)) = self.links.as_mut().zip(self.observed.corosync.as_ref())
        else {
            return;
        };
        let is_up = |at: &At| corosync.links.get(at) == Some(&true);
        work.watches.retain(|at, _| corosync.links.contains_key(at));
        work.why.retain(|at, _| !is_up(at));
        work.down_since.retain(|at, _| !is_up(at));
        let is_due = work.sampled_at.is_none_or(|at| at.elapsed() >= SAMPLE_INTERVAL);
        let pings = if is_due { self.host.corosync.pings() } else { BTreeMap::new() };
        if is_due {
            work.sampled_at = Some(Instant::now());
        }
        for (at, connected) in &corosync.links {
            let watch = work.watches.entry(*at).or_default();
            if !connected {
                watch.interrupted();
                work.down_since.entry(*at).or_insert_with(Instant::now);
            } else if let Some(pings) = pings.get(at) {
                watch.look(*pings, limits.get(&at.1).copied().unwrap_or_default());
            }
        }
    }

    /// Collects the result of the running diagnosis.
    fn collect_diagnosis(&mut self) {
        let Some(work) = &mut self.links else { return };
        let Some(answer) = &mut work.answer else { return };
        match answer.try_recv() {
            Ok(why) => {
                work.why = why;
                work.why.retain(|at, _| work.down_since.contains_key(at));
                work.answer = None;
            }
            Err(TryRecvError::Empty) => {}
            Err(TryRecvError::Closed) => work.answer = None,
        }
    }

    /// Returns the links that have been down for a while, if a diagnosis is due.
    fn unexplained(&self) -> BTreeSet<At> {
        let has_links = self.observed.corosync.as_ref().is_some_and(CorosyncView::has_links);
        let Some(work) = self.links.as_ref().filter(|_| has_links) else { return BTreeSet::new() };
        if work.answer.is_some() || work.asked.is_some_and(|at| at.elapsed() < AGAIN) {
            return BTreeSet::new();
        }
        let down = work.down_since.iter().filter(|(_, since)| since.elapsed() >= PATIENCE);
        down.map(|(at, _)| *at).collect()
    }

    /// Pings the peers of these links in the background.
    fn diagnose(&mut self, due: &BTreeSet<At>) {
        let Some((config, me)) = self.config().zip(self.me()) else { return };
        let Some((work, corosync)) = self.links.as_mut().zip(self.observed.corosync.as_ref())
        else {
            return;
        };
        work.asked = Some(Instant::now());
        let mut asks = asks(&config, None, me);
        asks.retain(|ask| due.contains(&(ask.node, ask.link)));
        let (sender, answer) = channel();
        work.answer = Some(answer);
        let (host, nics) = (self.host.clone(), self.observed.addresses.clone());
        let members = corosync.members.clone();
        let job = async move {
            let found = measured(&host, &asks, &nics);
            let answers = asks
                .iter()
                .zip(found)
                .filter(|(_, found)| found.as_ref().is_ok_and(|measured| !measured.is_silent()));
            let why = answers.map(|(ask, _)| {
                let passage = ask.passage(&config, &nics);
                let hint = passage.blocked(&ask.name, members.contains(&ask.node));
                ((ask.node, ask.link), hint)
            });
            // The receiver is gone if corosync stopped meanwhile.
            let _ = sender.send(why.collect());
        };
        self.host.workers.spawn(job.boxed());
    }

    /// Returns the links that are down or degraded.
    pub(crate) fn link_faults(&self) -> Vec<HostLinkFault> {
        let Some(corosync) = &self.observed.corosync else { return Vec::new() };
        let Some(work) = &self.links else { return link_faults(corosync) };
        let mut faults = link_faults(corosync);
        for fault in &mut faults {
            let why = at(fault).and_then(|at| work.why.get(&at));
            fault.message = why.map(|why| limited(why));
        }
        let degraded = work.watches.iter().filter(|(at, watch)| {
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

    /// Returns the link limits that the cluster's spec overrides.
    pub(crate) fn limits(&self) -> BTreeMap<LinkNumber, Limits> {
        let status = self.pve_host.as_ref().and_then(|host| host.status.as_ref());
        let claim = status.and_then(|status| status.cluster.as_ref());
        claim.and_then(|claim| limits_to_core(&claim.limits).ok()).unwrap_or_default()
    }

    /// Returns the configuration on disk, if it can be parsed.
    pub(crate) fn config(&self) -> Option<Config> {
        self.observed.disk_conf.as_ref()?.config().cloned()
    }

    /// Returns this host's node ID.
    pub(crate) fn me(&self) -> Option<NodeId> {
        self.observed.corosync.as_ref()?.local
    }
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

#[cfg(test)]
pub(crate) mod tests {
    use std::sync::Arc;

    use pvecm_core::link_quality::Pings;
    use pvecm_crds::host::{LinkClass as ApiLinkClass, PveHostStatus};
    use pvecm_crds::{PveHost, PveHostSpec};

    use super::*;
    use crate::api::ApiUpdate;
    use crate::encryption::SealingKey;
    use crate::ledger_file::LedgerFile;
    use crate::observe::{Identity, observe};
    use crate::ports::InterfaceAddress;
    use crate::testing::{FakeHost, MemoryStore};

    pub const TEXT: &str = "totem {\n  version: 2\n  cluster_name: prod\n  config_version: \
                            1\n}\nquorum {\n  provider: corosync_votequorum\n}\nnodelist {\nnode \
                            {\n name: n1\n nodeid: 1\n ring0_addr: 10.0.0.1\n ring1_addr: \
                            10.1.0.1\n }\nnode {\n name: n2\n nodeid: 2\n ring0_addr: 10.0.0.2\n \
                            ring1_addr: 10.1.0.2\n }\nnode {\n name: n3\n nodeid: 3\n ring0_addr: \
                            10.0.0.3\n ring1_addr: 10.1.0.3\n }\n}\n";

    pub fn node(id: u32) -> NodeId {
        NodeId::try_from(id).unwrap()
    }

    pub fn link(number: u32) -> LinkNumber {
        LinkNumber::try_from(number).unwrap()
    }

    /// n1 of three, all of whose links are connected.
    pub fn member(text: &str) -> (FakeHost, Agent) {
        let fake = FakeHost::member(text);
        for number in [0, 1] {
            let (interface, cidr) = (format!("net{number}"), format!("10.{number}.0.1/24"));
            fake.world().nics.push(InterfaceAddress { interface, cidr });
            fake.world().links.extend([2, 3].map(|id| ((node(id), link(number)), true)));
        }
        let ledger_file = LedgerFile::open(Arc::new(MemoryStore::default())).unwrap();
        let key = SealingKey::open(&MemoryStore::default()).unwrap();
        let own = (Identity::default(), key);
        let mut agent = Agent::new(fake.host(), "n1".parse().unwrap(), own, ledger_file);
        published_before(&mut agent, Vec::new());
        (fake, agent)
    }

    fn published_before(agent: &mut Agent, link_faults: Vec<HostLinkFault>) {
        let mut host = PveHost::new("n1", PveHostSpec::default());
        host.status = Some(PveHostStatus { link_faults, ..PveHostStatus::default() });
        agent.wanted(ApiUpdate::Host(Box::new(host)));
    }

    async fn look(agent: &mut Agent, later: Duration) -> Vec<HostLinkFault> {
        tokio::time::advance(later).await;
        agent.look().unwrap();
        agent.monitor_links();
        while agent.links.as_ref().is_some_and(|work| work.answer.is_some()) {
            std::thread::sleep(Duration::from_millis(1));
            agent.monitor_links();
        }
        agent.link_faults()
    }

    #[tokio::test(start_paused = true)]
    async fn notices_a_link_coming_up_between_polls() {
        let (fake, _) = member(TEXT);
        let (host, at) = (fake.host(), (node(3), link(1)));
        fake.world().links.insert(at, false);
        let mut seen = observe(&host);
        seen.corosync.as_mut().unwrap().members.insert(node(3));
        let is_noticed =
            async || tokio::time::timeout(AWAITED * 2, changed(&host, &seen)).await.is_ok();
        assert!(!is_noticed().await);
        fake.world().links.insert(at, true);
        assert!(is_noticed().await);
    }

    /// Adds a hundred pings on link 1 to n3, of which `lost` get no reply.
    fn ping(fake: &FakeHost, lost: u64) {
        let mut world = fake.world();
        let pings = world.pings.entry((node(3), link(1))).or_insert(Pings {
            average_us: 100,
            samples: 100,
            ..Pings::default()
        });
        pings.sent += 100;
        pings.answered += 100 - lost;
    }

    fn fault(class: ApiLinkClass) -> HostLinkFault {
        HostLinkFault { link: 1, node_id: 3, class, message: None }
    }

    fn lossy() -> HostLinkFault {
        let message = Some("packet loss is 5% (5 of 100), above the limit of 1%".to_owned());
        HostLinkFault { message, ..fault(ApiLinkClass::Lossy) }
    }

    #[tokio::test(start_paused = true)]
    async fn reports_packet_loss_after_two_samples_and_clears_it_slowly() {
        let (fake, mut agent) = member(TEXT);
        ping(&fake, 0);
        assert_eq!(look(&mut agent, Duration::ZERO).await, []);
        ping(&fake, 5);
        assert_eq!(look(&mut agent, SAMPLE_INTERVAL).await, []);
        ping(&fake, 5);
        assert_eq!(
            look(&mut agent, SAMPLE_INTERVAL / 2).await,
            [],
            "the next sample is not due yet"
        );
        assert_eq!(look(&mut agent, SAMPLE_INTERVAL).await, [lossy()]);
        for _ in 0..4 {
            ping(&fake, 0);
            assert_eq!(look(&mut agent, SAMPLE_INTERVAL).await, [lossy()]);
        }
        ping(&fake, 0);
        assert_eq!(look(&mut agent, SAMPLE_INTERVAL).await, []);
        assert!(fake.world().asked.is_empty(), "no process is started while idle");
    }

    #[tokio::test(start_paused = true)]
    async fn a_restarted_agent_resumes_published_faults_except_broken() {
        let (fake, mut agent) = member(TEXT);
        let broken = HostLinkFault { link: 0, ..fault(ApiLinkClass::Broken) };
        let slow = HostLinkFault {
            message: Some("answers take long".to_owned()),
            ..fault(ApiLinkClass::Slow)
        };
        published_before(&mut agent, vec![slow.clone(), broken]);
        assert_eq!(look(&mut agent, Duration::ZERO).await, [slow]);
        fake.world().links.insert((node(3), link(1)), false);
        assert_eq!(look(&mut agent, Duration::ZERO).await, [fault(ApiLinkClass::Broken)]);
    }

    #[tokio::test(start_paused = true)]
    async fn suggests_a_firewall_rule_while_a_link_to_a_reachable_peer_is_down() {
        let (fake, mut agent) = member(TEXT);
        fake.world().others = [node(2), node(3)].into();
        fake.world().links.insert((node(3), link(1)), false);
        fake.world().links.insert((node(2), link(0)), false);
        fake.world().silent.insert("10.0.0.2".parse().unwrap());
        assert_eq!(look(&mut agent, Duration::ZERO).await[1].message, None);
        assert!(fake.world().asked.is_empty(), "it may be up in a moment");
        let faults = look(&mut agent, PATIENCE).await;
        assert_eq!(faults[0].message, None, "the peer does not reply");
        let message = faults[1].message.clone().unwrap();
        assert!(message.starts_with("n3 replies to ping at 10.1.0.3, but corosync"), "{message}");
        assert!(message.contains("UDP port 5406"), "{message}");
        assert!(!message.contains("not running"), "n3 is a member: {message}");
        assert_eq!(look(&mut agent, PATIENCE).await, faults);
        assert_eq!(fake.world().asked.len(), 2, "asked once");
        fake.world().others = [node(2)].into();
        let message = look(&mut agent, AGAIN).await[1].message.clone().unwrap();
        assert!(message.contains("corosync is not running there, or"), "{message}");
        fake.world().links.insert((node(3), link(1)), true);
        assert_eq!(look(&mut agent, Duration::ZERO).await.len(), 1);
    }
}
