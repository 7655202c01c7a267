//! Measures the network paths to all members once, each time that `spec.measure` is incremented.

use std::collections::BTreeMap;

use pvecm_core::conf::Config;
use pvecm_core::ids::LinkNumber;
use pvecm_core::net::link_quality::{Limits, LinkClass, Measured};
use pvecm_crds::host::{DuplicateAddress, HostMeasured, MeasuredWay};
use pvecm_crds::limited;

use crate::components::env::Env;
use crate::host::job::Job;
use crate::host::paths::{PathError, PathRequest, asks, measured, own_new};
use crate::ports::{CorosyncView, Host, InterfaceAddress, Reach};

/// The last measurement and the running one.
#[derive(Debug, Default)]
pub(super) struct PathProbe {
    report: Option<HostMeasured>,
    job: Job<HostMeasured>,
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
        self.report = self.job.collect().or_else(|| self.report.take());
        let report = self.report.get_or_insert_with(|| before.cloned().unwrap_or_default());
        if report.request >= request || self.job.is_running() {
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
        let host = env.host.clone();
        self.job.start(&env.host, async move { task.measure(&host) });
    }

    /// Returns the last measurement for the status.
    pub fn report(&self) -> Option<HostMeasured> {
        self.report.clone().filter(|report| report.request > 0)
    }
}

impl Task {
    fn measure(self, host: &Host) -> HostMeasured {
        let found = measured(host, &self.asks, &self.nics, &self.limits);
        let own = own_new(&self.asks, &self.nics, None);
        let ways: Vec<_> = own.iter().map(|(_, way)| *way).collect();
        let claimed = host.network.survey(&[], &ways).claimed;
        let duplicates = own.iter().zip(claimed).filter_map(|((ask, _), claimed)| {
            let message = match claimed {
                Ok(None) => return None,
                Ok(Some(mac)) => format!("also in use by another machine (MAC address {mac})"),
                Err(why) => format!("cannot check for a duplicate address: {why}"),
            };
            let link = i32::from(ask.link.get());
            let address = ask.own.clone();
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

    fn report(&self, ask: &PathRequest, found: Result<Reach, PathError>) -> MeasuredWay {
        let limits = self.limits.get(&ask.link).copied().unwrap_or_default();
        let is_up = self.is_connected(ask) == Some(true);
        let unmeasured = || {
            let address = &ask.address;
            format!("loss and latency are unknown: {address} answers neither ping nor TCP port 22")
        };
        let unanswered = |class: LinkClass, message| MeasuredWay {
            class: class.into(),
            message: Some(message),
            ..MeasuredWay::default()
        };
        let mut way = match &found {
            Ok(Reach::Ping(measured) | Reach::Tcp(measured)) => figures(measured, limits),
            Ok(Reach::Neighbour(large)) => MeasuredWay {
                path_mtu_bytes: large.passes.map(saturate),
                ..match large.fault() {
                    Some(fault) => unanswered(LinkClass::Lossy, fault),
                    None => unanswered(LinkClass::Good, unmeasured()),
                }
            },
            Ok(Reach::Unknown) if is_up => unanswered(LinkClass::Good, unmeasured()),
            Ok(Reach::Absent | Reach::Unknown) => MeasuredWay {
                loss_per_mille: Some(1000),
                ..unanswered(LinkClass::Broken, format!("no reply from {}", ask.address))
            },
            Err(why) => MeasuredWay { message: Some(why.to_string()), ..MeasuredWay::default() },
        };
        if let Some(hint) = self.blocked(ask).filter(|_| found.is_ok_and(|r| r.is_answered())) {
            (way.class, way.message) = (LinkClass::Broken.into(), Some(hint));
        }
        let link = i32::from(ask.link.get());
        let node_id = i64::from(ask.node.get());
        MeasuredWay { link, node_id, message: way.message.as_deref().map(limited), ..way }
    }

    fn is_connected(&self, ask: &PathRequest) -> Option<bool> {
        self.corosync.as_ref()?.links.get(&(ask.node, ask.link)).copied()
    }

    /// Returns the firewall hint for a reachable peer if corosync's link is down.
    fn blocked(&self, ask: &PathRequest) -> Option<String> {
        let (corosync, config) = self.corosync.as_ref().zip(self.config.as_ref())?;
        let is_blocked = self.is_connected(ask) == Some(false) && corosync.has_links();
        let is_member = corosync.members.contains(&ask.node);
        is_blocked.then(|| ask.passage(config, &self.nics).blocked(&ask.name, is_member))
    }
}

fn figures(measured: &Measured, limits: Limits) -> MeasuredWay {
    let trips = measured.round_trips();
    MeasuredWay {
        class: measured.class(limits).into(),
        p50_micros: trips.map(|trips| saturate(trips.median_us)),
        p99_micros: trips.map(|trips| saturate(trips.p99_us)),
        worst_micros: trips.map(|trips| saturate(trips.worst_us)),
        loss_per_mille: Some(saturate(measured.lost_per_mille())),
        path_mtu_bytes: measured.large.and_then(|large| large.passes).map(saturate),
        message: measured.unfit(limits),
        ..MeasuredWay::default()
    }
}

fn saturate(value: u32) -> i32 {
    i32::try_from(value).unwrap_or(i32::MAX)
}
