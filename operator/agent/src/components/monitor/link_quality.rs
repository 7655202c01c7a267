//! Reports the quality of the links in use.
//!
//! knet pings all links and counts the replies, so the agent sends nothing.

use std::collections::BTreeMap;
use std::time::Duration;

use pvecm_core::ids::{LinkNumber, NodeId};
use pvecm_core::net::link_quality::{LinkClass, LinkWatch};
use pvecm_core::node::state::CorosyncView;
use pvecm_crds::PveHost;
use pvecm_crds::host::HostLinkFault;
use tokio::time::Instant;

use crate::components::env::Env;
use crate::ports::Source;

/// How often knet's counters are read. A link's quality rating (class) depends on several samples,
/// so one late reply does not change it.
const SAMPLE_INTERVAL: Duration = Duration::from_secs(10);

type At = (NodeId, LinkNumber);

/// The state of link monitoring.
#[derive(Debug, Default)]
pub(super) struct LinkMonitor {
    watches: BTreeMap<At, LinkWatch>,
    sampled_at: Option<Instant>,
}

impl LinkMonitor {
    /// Starts with the ratings in the published status.
    pub fn resume(host: &PveHost) -> Self {
        let faults = host.status.iter().flat_map(|status| &status.link_faults);
        let watches = faults.filter_map(|fault| Some((at(fault)?, resume_watch(fault))));
        Self { watches: watches.collect(), ..Self::default() }
    }

    /// Updates the quality rating of each link.
    pub fn update(&mut self, env: &Env, corosync: &CorosyncView) {
        let limits = env.api.link_limits();
        self.watches.retain(|at, _| corosync.links.contains_key(at));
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
            } else if let Some(pings) = pings.get(at) {
                watch.look(*pings, limits.get(&at.1).copied().unwrap_or_default());
            }
        }
    }

    /// Returns the links that are down or degraded.
    pub fn faults(&self, corosync: &CorosyncView) -> Vec<HostLinkFault> {
        let mut faults = broken_links(corosync);
        let degraded = self.watches.iter().filter(|(at, watch)| {
            watch.told() != LinkClass::Good && corosync.links.get(at) == Some(&true)
        });
        faults.extend(degraded.map(|((node, link), watch)| HostLinkFault {
            link: i32::from(link.get()),
            node_id: i64::from(node.get()),
            class: watch.told().into(),
            flaps: watch.flaps(),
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
            flaps: false,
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
        class => LinkWatch::of(class, fault.message.clone(), fault.flaps),
    }
}
