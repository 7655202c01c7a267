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

use crate::env::Env;
use crate::paths::{PathError, PathRequest, asks, measured, own_new};
use crate::ports::{CorosyncView, Host, InterfaceAddress};

/// The last measurement and the running one.
#[derive(Debug, Default)]
pub(super) struct PathProbe {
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

impl PathProbe {
    /// Starts a requested measurement, or collects its result.
    pub fn update(&mut self, env: &Env) {
        let Some(host) = env.api.host() else { return };
        let request = host.spec.measure;
        let before = host.status.as_ref().and_then(|status| status.measured.as_ref());
        if let Some(answer) = &mut self.answer {
            match answer.try_recv() {
                Ok(found) => *self = Self { report: Some(found), answer: None },
                Err(TryRecvError::Empty) => return,
                Err(TryRecvError::Closed) => self.answer = None,
            }
        }
        let report = self.report.get_or_insert_with(|| before.cloned().unwrap_or_default());
        if report.request == request {
            return;
        }
        let config = env.config().cloned();
        let all = config.as_ref().zip(env.node_id()).map(|(config, me)| asks(config, None, me));
        let task = Task {
            request,
            config,
            asks: all.unwrap_or_default(),
            nics: env.state.addresses.clone(),
            corosync: env.state.corosync.clone(),
            limits: env.api.link_limits(),
        };
        let (sender, answer) = channel();
        self.answer = Some(answer);
        let host = env.host.clone();
        let job = async move {
            // The receiver is gone only during shutdown.
            let _ = sender.send(task.measure(&host));
        };
        env.host.workers.spawn(job.boxed());
    }

    /// Returns the last measurement for the status.
    pub fn report(&self) -> Option<HostMeasured> {
        self.report.clone().filter(|report| report.request > 0)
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

    fn report(&self, ask: &PathRequest, found: Result<Measured, PathError>) -> MeasuredWay {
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
