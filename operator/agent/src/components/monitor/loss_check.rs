//! Finds heavy packet loss within seconds.
//!
//! knet pings once a second, so its counters need a minute to prove a loss, and a stalled corosync
//! does not give them out. A lost ping or a silent corosync is therefore a reason to measure.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use pvecm_core::ids::{LinkNumber, NodeId};
use pvecm_core::net::link_quality::{Limits, Pings};
use pvecm_crds::host::{HostLinkFault, LinkClass};
use tokio::time::Instant;

use crate::components::env::Env;
use crate::host::job::Job;
use crate::host::paths::{PathRequest, asks, measured};
use crate::ports::{CorosyncView, Host, InterfaceAddress, Source};

/// How often knet's counters are read, and a lossy path is measured again.
const INTERVAL: Duration = Duration::from_secs(8);
/// The pause before a loss is confirmed. A host that freezes or restarts spoils one measurement.
const CONFIRM_AFTER_MS: u64 = 1_000;

type At = (NodeId, LinkNumber);
/// Each lossy path, with its figures.
type Losses = BTreeMap<At, String>;

/// The paths that were measured as lossy, and the running measurement.
#[derive(Debug, Default)]
pub(super) struct LossCheck {
    checked_at: Option<Instant>,
    counters: BTreeMap<At, Pings>,
    job: Job<Losses>,
    lossy: Losses,
}

impl LossCheck {
    /// Collects a measurement, or starts one if there is a reason.
    pub fn update(&mut self, env: &Env) {
        let Some(corosync) = env.state.corosync.as_ref().filter(|it| it.has_links()) else {
            // The loss is kept, because it outlasts a restart of corosync.
            return self.counters.clear();
        };
        if let Some(mut found) = self.job.collect() {
            // The first figures stay, so that the status is written only once.
            self.lossy.retain(|at, _| found.contains_key(at));
            found.append(&mut self.lossy);
            self.lossy = found;
        }
        if !self.job.is_running() && self.checked_at.is_none_or(|at| at.elapsed() >= INTERVAL) {
            self.checked_at = Some(Instant::now());
            let mut suspects = self.suspects(env, corosync);
            suspects.extend(self.lossy.keys());
            if !suspects.is_empty() {
                self.measure(env, &suspects);
            }
        }
    }

    /// The paths that have lost some pings but not all, or every path if corosync does not answer.
    fn suspects(&mut self, env: &Env, corosync: &CorosyncView) -> BTreeSet<At> {
        let Ok(now) = env.host.ask(Source::Corosync, |host| host.corosync.pings()) else {
            return corosync.links.keys().copied().collect();
        };
        let before = std::mem::replace(&mut self.counters, now);
        let has_lost = |(at, now): (&At, &Pings)| {
            let before = before.get(at)?;
            let answered = now.answered.checked_sub(before.answered)?;
            (answered > 0 && answered < now.sent.checked_sub(before.sent)?).then_some(*at)
        };
        self.counters.iter().filter_map(has_lost).collect()
    }

    fn measure(&mut self, env: &Env, suspects: &BTreeSet<At>) {
        let Some((config, me)) = env.config().zip(env.node_id()) else { return };
        let mut paths = asks(config, None, me);
        let (suspected, mut others): (Vec<_>, Vec<_>) =
            paths.iter().cloned().partition(|path| suspects.contains(&(path.node, path.link)));
        let known = self.lossy.clone();
        let host = env.host.clone();
        let nics = env.state.addresses.clone();
        let limits = env.api.link_limits();
        self.job.start(&env.host, async move {
            let mut found = heavy_losses(&host, &suspected, &nics, &limits);
            // The fault may be at this host. One path alone would also blame its peer.
            let links = links_with_new_loss(&found, &known);
            others.retain(|path| links.contains(&path.link));
            if !others.is_empty() {
                found.extend(heavy_losses(&host, &others, &nics, &limits));
            }
            if !found.is_empty() {
                host.clock.sleep_ms(CONFIRM_AFTER_MS).await;
                paths.retain(|path| found.contains_key(&(path.node, path.link)));
                found = heavy_losses(&host, &paths, &nics, &limits);
            }
            found
        });
    }

    /// Adds the lossy paths to the faults that knet's counters show. A link that is down stays so.
    pub fn add_to(
        &self,
        mut faults: Vec<HostLinkFault>,
        corosync: &CorosyncView,
    ) -> Vec<HostLinkFault> {
        let connected = self.lossy.iter().filter(|(at, _)| corosync.links.get(at) == Some(&true));
        for ((node, link), figures) in connected {
            let link = i32::from(link.get());
            let node_id = i64::from(node.get());
            faults.retain(|fault| (fault.link, fault.node_id) != (link, node_id));
            let message = Some(figures.clone());
            faults.push(HostLinkFault {
                link,
                node_id,
                class: LinkClass::Lossy,
                flaps: false,
                message,
            });
        }
        faults.sort_by_key(|fault| (fault.node_id, fault.link));
        faults
    }
}

fn links_with_new_loss(found: &Losses, known: &Losses) -> BTreeSet<LinkNumber> {
    found.keys().filter(|at| !known.contains_key(at)).map(|(_, link)| *link).collect()
}

fn heavy_losses(
    host: &Host,
    paths: &[PathRequest],
    nics: &[InterfaceAddress],
    limits: &BTreeMap<LinkNumber, Limits>,
) -> Losses {
    let results = paths.iter().zip(measured(host, paths, nics, limits));
    let lossy = results.filter_map(|(path, reach)| {
        let figures =
            reach.ok()?.heavy_loss(limits.get(&path.link).copied().unwrap_or_default())?;
        Some(((path.node, path.link), figures))
    });
    lossy.collect()
}
