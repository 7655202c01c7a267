//! Measures the network paths to all members once, each time that `spec.measure` is incremented.

use std::collections::BTreeMap;

use futures::FutureExt;
use pvecm_core::conf::Config;
use pvecm_core::ids::LinkNumber;
use pvecm_core::link_quality::{Limits, LinkClass, Measured};
use pvecm_crds::host::{DuplicateAddress, HostMeasured, MeasuredWay};
use pvecm_crds::limited;
use tokio::sync::oneshot::error::TryRecvError;
use tokio::sync::oneshot::{Receiver, channel};

use crate::agent::Agent;
use crate::paths::{PathRequest, asks, measured, own_new};
use crate::ports::{CorosyncView, Host, InterfaceAddress};

/// The last measurement and the running one.
#[derive(Debug, Default)]
pub(crate) struct MeasureWork {
    report: Option<HostMeasured>,
    answer: Option<Receiver<HostMeasured>>,
}

/// The input of a measurement.
struct Task {
    request: i64,
    config: Option<Config>,
    asks: Vec<PathRequest>,
    nics: Vec<InterfaceAddress>,
    corosync: Option<CorosyncView>,
    limits: BTreeMap<LinkNumber, Limits>,
}

impl Agent {
    /// Starts a requested measurement, or collects its result.
    pub(crate) fn measure_if_requested(&mut self) {
        let Some(host) = &self.pve_host else { return };
        let request = host.spec.measure;
        let before = host.status.as_ref().and_then(|status| status.measured.as_ref());
        if let Some(answer) = &mut self.measuring.answer {
            match answer.try_recv() {
                Ok(found) => self.measuring = MeasureWork { report: Some(found), answer: None },
                Err(TryRecvError::Empty) => return,
                Err(TryRecvError::Closed) => self.measuring.answer = None,
            }
        }
        let report =
            self.measuring.report.get_or_insert_with(|| before.cloned().unwrap_or_default());
        if report.request == request {
            return;
        }
        let config = self.config();
        let all = config.as_ref().zip(self.me()).map(|(config, me)| asks(config, None, me));
        let task = Task {
            request,
            config,
            asks: all.unwrap_or_default(),
            nics: self.observed.addresses.clone(),
            corosync: self.observed.corosync.clone(),
            limits: self.limits(),
        };
        let (sender, answer) = channel();
        self.measuring.answer = Some(answer);
        let host = self.host.clone();
        let job = async move {
            // The receiver is gone only during shutdown.
            let _ = sender.send(task.measure(&host));
        };
        self.host.workers.spawn(job.boxed());
    }

    /// Returns the last measurement for the status.
    pub(crate) fn measured(&self) -> Option<HostMeasured> {
        self.measuring.report.clone().filter(|report| report.request > 0)
    }
}

impl Task {
    fn measure(self, host: &Host) -> HostMeasured {
        let found = measured(host, &self.asks, &self.nics);
        let own = own_new(&self.asks, &self.nics, None);
        let ways: Vec<_> = own.iter().map(|(_, way)| *way).collect();
        let claimed = host.network.survey(&[], &ways).claimed;
        let duplicates = own.iter().zip(claimed).filter_map(|((ask, _), claimed)| {
            let message = match claimed {
                Ok(None) => return None,
                Ok(Some(mac)) => format!("also in use by another machine (MAC address {mac})"),
                Err(why) => format!("cannot check for a duplicate address: {why}"),
            };
            let (link, address) = (i32::from(ask.link.get()), ask.own.clone());
            Some(DuplicateAddress { link, address, message: limited(&message) })
        });
        HostMeasured {
            request: self.request,
            ways: self
                .asks
                .iter()
                .zip(found)
                .take(512)
                .map(|(ask, way)| self.report(ask, way))
                .collect(),
            duplicates: duplicates.take(8).collect(),
        }
    }

    fn report(
        &self,
        ask: &PathRequest,
        found: Result<Measured, crate::paths::PathError>,
    ) -> MeasuredWay {
        let limits = self.limits.get(&ask.link).copied().unwrap_or_default();
        let (link, node_id) = (i32::from(ask.link.get()), i64::from(ask.node.get()));
        let at = MeasuredWay { link, node_id, ..MeasuredWay::default() };
        let measured = match found {
            Ok(measured) => measured,
            Err(why) => return MeasuredWay { message: Some(limited(&why.to_string())), ..at },
        };
        let blocked = self.blocked(ask, &measured);
        let class = if blocked.is_some() { LinkClass::Broken } else { measured.class(limits) };
        let saturate = |value: u32| i32::try_from(value).unwrap_or(i32::MAX);
        let trips = measured.round_trips();
        let message = match blocked {
            None if measured.is_silent() => Some(format!("no reply from {}", ask.address)),
            None => measured.unfit(limits),
            blocked => blocked,
        };
        MeasuredWay {
            class: class.into(),
            p50_micros: trips.map(|trips| saturate(trips.median_us)),
            p99_micros: trips.map(|trips| saturate(trips.p99_us)),
            worst_micros: trips.map(|trips| saturate(trips.worst_us)),
            loss_per_mille: Some(saturate(measured.lost_per_mille())),
            path_mtu_bytes: measured.large.and_then(|large| large.passes).map(saturate),
            message: message.as_deref().map(limited),
            ..at
        }
    }

    /// Returns a firewall hint if pings succeed but corosync's link is down.
    fn blocked(&self, ask: &PathRequest, measured: &Measured) -> Option<String> {
        let (corosync, config) = self.corosync.as_ref().zip(self.config.as_ref())?;
        let is_down = corosync.links.get(&(ask.node, ask.link)) == Some(&false);
        let is_blocked = is_down && corosync.has_links() && !measured.is_silent();
        let passage = || ask.passage(config, &self.nics);
        let is_member = corosync.members.contains(&ask.node);
        is_blocked.then(|| passage().blocked(&ask.name, is_member))
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;
    use std::time::Duration;

    use pvecm_crds::host::{HostCluster, LinkClass as ApiLinkClass, PveHostStatus};
    use pvecm_crds::{PveHost, PveHostSpec};

    use super::*;
    use crate::api::ApiUpdate;
    use crate::monitor::link_quality::tests::{TEXT, link, member, node};
    use crate::testing::FakeHost;

    /// Requests a measurement and waits for the result.
    fn asked(agent: &mut Agent, measure: i64, status: PveHostStatus) -> Option<HostMeasured> {
        let spec = PveHostSpec { measure, ..PveHostSpec::default() };
        let mut host = PveHost::new("n1", spec);
        host.status = Some(status);
        agent.wanted(ApiUpdate::Host(Box::new(host)));
        agent.look().unwrap();
        agent.measure_if_requested();
        while agent.measuring.answer.is_some() {
            std::thread::sleep(Duration::from_millis(1));
            agent.measure_if_requested();
        }
        agent.measured()
    }

    fn of(found: &HostMeasured, at: (i32, i64)) -> &MeasuredWay {
        found.ways.iter().find(|way| (way.link, way.node_id) == at).unwrap()
    }

    #[test]
    fn each_increment_measures_every_path_once() {
        let (fake, mut agent) = member(TEXT);
        assert_eq!(asked(&mut agent, 0, PveHostStatus::default()), None);
        assert!(fake.world().asked.is_empty(), "no measurement was requested");
        let found = asked(&mut agent, 1, PveHostStatus::default()).unwrap();
        assert_eq!((found.request, found.ways.len()), (1, 4));
        let wanted = MeasuredWay {
            link: 1,
            node_id: 3,
            class: ApiLinkClass::Good,
            p50_micros: Some(100),
            p99_micros: Some(100),
            worst_micros: Some(100),
            loss_per_mille: Some(0),
            path_mtu_bytes: None,
            message: None,
        };
        assert_eq!(of(&found, (1, 3)), &wanted);
        asked(&mut agent, 1, PveHostStatus::default());
        assert_eq!(fake.world().asked.len(), 4);
        assert_eq!(asked(&mut agent, 2, PveHostStatus::default()).unwrap().request, 2);
        assert_eq!(fake.world().asked.len(), 8);
    }

    #[test]
    fn a_restarted_agent_keeps_the_published_measurement() {
        let (fake, mut agent) = member(TEXT);
        let before = HostMeasured { request: 7, ..HostMeasured::default() };
        let status = PveHostStatus { measured: Some(before.clone()), ..PveHostStatus::default() };
        assert_eq!(asked(&mut agent, 7, status), Some(before));
        assert!(fake.world().asked.is_empty());
    }

    #[test]
    fn reports_class_metrics_and_message_for_each_path() {
        let (fake, mut agent) = member(TEXT);
        let lossy = Measured { sent: 200, round_trips_us: vec![100; 190], large: None };
        fake.world().measured.insert("10.1.0.2".parse().unwrap(), lossy);
        fake.world().silent.insert("10.1.0.3".parse().unwrap());
        let two = Ok(Some("02:00:00:00:00:07".to_owned()));
        fake.world().claimed.insert("10.0.0.1".parse().unwrap(), two);
        let found = asked(&mut agent, 1, PveHostStatus::default()).unwrap();
        let way = of(&found, (1, 2));
        assert_eq!((way.class, way.loss_per_mille), (ApiLinkClass::Lossy, Some(50)));
        assert_eq!(
            way.message.as_deref(),
            Some("packet loss is 5% (10 of 200), above the limit of 1%")
        );
        let way = of(&found, (1, 3));
        assert_eq!((way.class, way.p50_micros), (ApiLinkClass::Broken, None));
        assert_eq!(way.message.as_deref(), Some("no reply from 10.1.0.3"));
        let message_text = "also in use by another machine (MAC address 02:00:00:00:00:07)";
        assert_eq!(found.duplicates[0].message, message_text);

        let limits = vec![pvecm_crds::change::StageLimits {
            link: 1,
            round_trip_millis: 10,
            loss_percent: 5,
        }];
        let cluster = Some(HostCluster { limits, ..HostCluster::default() });
        let status = PveHostStatus { cluster, ..PveHostStatus::default() };
        let found = asked(&mut agent, 2, status).unwrap();
        assert_eq!(of(&found, (1, 2)).class, ApiLinkClass::Good, "the limit is 5%");
    }

    #[test]
    fn suggests_firewall_rules_when_only_ping_works() {
        let (fake, mut agent) = member(TEXT);
        fake.world().links.insert((node(3), link(1)), false);
        fake.world().others = [node(2), node(3)].into();
        let found = asked(&mut agent, 1, PveHostStatus::default()).unwrap();
        let way = of(&found, (1, 3));
        assert_eq!((way.class, way.p50_micros), (ApiLinkClass::Broken, Some(100)));
        let message_text = way.message.as_deref().unwrap();
        let rules = "`IN ACCEPT -p udp -dport 5405:5412 -source 10.1.0.0/24` and `OUT ACCEPT -p \
                     udp -dport 5405:5412 -dest 10.1.0.0/24`";
        assert!(
            message_text.contains("10.1.0.1 and 10.1.0.3") && message_text.contains(rules),
            "{message_text}"
        );
    }

    #[test]
    fn a_standalone_host_has_no_paths() {
        let fake = FakeHost::fresh();
        let ledger_file =
            crate::ledger_file::LedgerFile::open(Arc::new(crate::testing::MemoryStore::default()))
                .unwrap();
        let key =
            crate::encryption::SealingKey::open(&crate::testing::MemoryStore::default()).unwrap();
        let own = (crate::observe::Identity::default(), key);
        let mut agent = Agent::new(fake.host(), "n1".parse().unwrap(), own, ledger_file);
        let found = asked(&mut agent, 1, PveHostStatus::default()).unwrap();
        assert_eq!(found, HostMeasured { request: 1, ..HostMeasured::default() });
    }
}
