//! The networks, addresses and running guests that a change affects.
//!
//! They are derived from its stages. The stored summaries lack them, and are a part of the plan's digest.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Display;
use std::net::IpAddr;

use ipnet::IpNet;
use pvecm_core::change::{HostEdit, Stage};
use pvecm_core::conf::Config;
use pvecm_core::ids::{HostName, LinkNumber};
use pvecm_core::situation::observed::ObservedCluster;
use pvecm_crds::{PveChange, PveCluster, convert};

use crate::output::terms;

/// A longer list would bury the question.
const MOST_LISTED: usize = 16;

/// The guests that run on each host. `None` if the host does not say.
pub type RunningGuests = BTreeMap<HostName, Option<Vec<i32>>>;

/// corosync.conf before and after some stages.
struct Files {
    /// `None` for a new cluster.
    old: Option<Config>,
    new: Config,
}

impl Files {
    /// The file of a rollback is the old one with a later version.
    fn of(stages: &[Stage]) -> Option<Self> {
        let (first, last) = stages.first().zip(stages.last())?;
        let old = Config::parse(&first.back.as_ref().unwrap_or(&first.config).text).ok();
        Some(Self { old, new: Config::parse(&last.config.text).ok()? })
    }

    fn links(&self, observed: &ObservedCluster) -> Vec<String> {
        let old = self.old.as_ref();
        let mut lines = Vec::new();
        let mut numbers = self.new.links();
        numbers.extend(old.map(Config::links).unwrap_or_default());
        for link in numbers {
            let before = ends(old, link);
            let after = ends(Some(&self.new), link);
            let gained = only_in(&after, &before);
            let has_new_options =
                old.is_some_and(|old| old.link_options(link) != self.new.link_options(link));
            let is_only_tuned = has_new_options && gained.is_empty();
            let kept = if is_only_tuned { after.clone() } else { Vec::new() };
            let lost = only_in(&before, &after);
            for (verb, ends) in [("gets", gained), ("keeps", kept), ("loses", lost)] {
                if !ends.is_empty() {
                    lines.push(format!("link {link} {verb} {}", located(&ends, observed)));
                }
            }
        }
        lines
    }

    /// The address of the QDevice, if the stages add, alter or remove it and no node.
    fn changed_qdevice(&self) -> Option<&str> {
        let old = self.old.as_ref().filter(|old| old.nodes.len() == self.new.nodes.len())?;
        let before = old.quorum.device.as_ref();
        let after = self.new.quorum.device.as_ref();
        let [was, is] = [before, after].map(|it| it.map(|it| (&it.host, &it.algorithm)));
        after.or(before).filter(|_| was != is)?.host.as_deref()
    }
}

/// A node's name, and its address on a link.
type End<'a> = (&'a str, &'a str);

fn ends(config: Option<&Config>, link: LinkNumber) -> Vec<End<'_>> {
    let nodes = config.into_iter().flat_map(|config| &config.nodes);
    nodes.filter_map(|it| Some((it.name.as_str(), it.addresses.get(&link)?.as_str()))).collect()
}

/// A renamed node keeps its address, so only addresses are compared.
fn only_in<'a>(these: &[End<'a>], others: &[End<'_>]) -> Vec<End<'a>> {
    these.iter().filter(|(_, own)| others.iter().all(|(_, other)| other != own)).copied().collect()
}

/// The addresses, and the networks that the hosts have them in.
fn located(ends: &[End<'_>], observed: &ObservedCluster) -> String {
    let places = listed(ends.iter().map(|(node, address)| format!("{address} on {node}")));
    let addresses: Vec<IpAddr> = ends.iter().filter_map(|(_, it)| it.parse().ok()).collect();
    let configured = observed.hosts.values().flat_map(|view| &view.addresses);
    let networks: BTreeSet<IpNet> =
        configured.filter(|it| addresses.contains(&it.addr())).map(IpNet::trunc).collect();
    if networks.is_empty() { places } else { format!("{places}, in {}", listed(networks)) }
}

/// What the hosts' own interfaces get and lose.
fn host_edits(stages: &[Stage], observed: &ObservedCluster) -> Option<String> {
    let mut edits = BTreeSet::new();
    for (host, action) in stages.iter().flat_map(Stage::host_actions) {
        let name = observed.hosts.get(host).map_or(host.as_str(), |view| view.hostname.as_str());
        edits.extend(match &action.edit {
            HostEdit::AddAddress { interface, address, .. } => {
                Some(format!("{name} gets {address} on {interface}"))
            }
            HostEdit::UseAddress { node, gateway, .. } => {
                gateway.map(|gateway| format!("{node} gets the gateway {gateway}"))
            }
            HostEdit::RemoveAddresses { addresses } => {
                Some(format!("{name} loses {}", listed(addresses)))
            }
            HostEdit::Rename { .. } => None,
        });
    }
    (!edits.is_empty()).then(|| listed(edits))
}

/// One line for each link whose addresses or options change, for the interfaces, and for the QDevice.
pub fn addresses(
    stages: &[Stage],
    is_new_cluster: bool,
    observed: &ObservedCluster,
) -> Vec<String> {
    let mut lines: Vec<String> = host_edits(stages, observed).into_iter().collect();
    if let Some(mut files) = Files::of(stages) {
        files.old.take_if(|_| is_new_cluster);
        lines.extend(files.links(observed));
        lines.extend(files.changed_qdevice().map(|host| format!("the QDevice's host is {host}")));
    }
    lines
}

/// The summary of these stages. That of a new QDevice names corosync's algorithm.
pub fn summary(stored: &str, stages: &[Stage]) -> String {
    let files = Files::of(stages).filter(|_| !terms::are_technical());
    match files.filter(|it| it.new.quorum.device.is_some() && it.changed_qdevice().is_some()) {
        Some(Files { new, .. }) => {
            format!("Add the QDevice (on {})", listed(new.nodes.iter().map(|node| &node.name)))
        }
        None => stored.to_owned(),
    }
}

/// The stages of a stored change. A newer release may have written some that cannot be read.
pub fn stages(change: &PveChange) -> Vec<Stage> {
    convert::plan_stages(&change.spec.plan).map(|(_, stages)| stages).unwrap_or_default()
}

/// The summary of a stage of a stored change, counted from 0.
pub fn stage_summary(change: &PveChange, index: usize) -> Option<String> {
    let stored = &change.spec.plan.stages.get(index)?.summary;
    Some(summary(stored, stages(change).get(index..=index).unwrap_or_default()))
}

/// The summary of a stored change, with its addresses.
pub fn description(change: &PveChange) -> String {
    let plan = &change.spec.plan;
    let stages = stages(change);
    let mut parts = vec![summary(&plan.summary, &stages)];
    parts.extend(addresses(&stages, plan.parent.is_none(), &ObservedCluster::default()));
    parts.join("; ")
}

/// The guests that run on one host.
pub fn guests_on(running: &RunningGuests, host: &str) -> String {
    let found = running.iter().find(|(name, _)| name.as_str() == host);
    match found.and_then(|(_, guests)| guests.as_deref()) {
        None => "unknown".to_owned(),
        Some([]) => "none".to_owned(),
        Some(guests) => listed(guests),
    }
}

/// The guests that run on these hosts. `None` without a host, and for a plan from files.
pub fn guests(running: &RunningGuests, hosts: &BTreeSet<HostName>) -> Option<String> {
    let each = hosts.iter().map(|host| format!("{} on {host}", guests_on(running, host.as_str())));
    let each: Vec<String> = each.collect();
    (!each.is_empty() && !running.is_empty()).then(|| format!("running: {}", each.join("; ")))
}

/// The networks in which every host has an address.
pub fn shared_networks(observed: &ObservedCluster) -> BTreeSet<IpNet> {
    let each = observed
        .hosts
        .values()
        .filter(|view| view.connected)
        .map(|view| view.addresses.iter().map(IpNet::trunc).collect::<BTreeSet<IpNet>>());
    let mut shared = each.reduce(|all, own| &all & &own).unwrap_or_default();
    shared.retain(|network| match network {
        IpNet::V4(it) => !it.addr().is_loopback() && !it.addr().is_link_local(),
        IpNet::V6(it) => !it.addr().is_loopback() && !it.addr().is_unicast_link_local(),
    });
    shared
}

/// The link that runs in this network.
pub fn link_in(cluster: &PveCluster, network: &IpNet) -> Option<i32> {
    let mut used = cluster.reported()?.nodes.iter().flat_map(|node| &node.addresses);
    let is_inside = |it: &str| it.parse().is_ok_and(|ip: IpAddr| network.contains(&ip));
    used.find(|it| is_inside(&it.address)).map(|it| it.link)
}

fn listed(items: impl IntoIterator<Item = impl Display>) -> String {
    let mut all: Vec<String> = items.into_iter().map(|item| item.to_string()).collect();
    if all.len() > MOST_LISTED {
        let more = all.split_off(MOST_LISTED).len();
        all.push(format!("and {more} more"));
    }
    all.join(", ")
}

#[cfg(test)]
mod tests {
    use super::*;

    const CONF: &str = include_str!("../../../tests/offline/samples/corosync.conf");

    #[test]
    fn a_moved_address_is_named_with_the_old_one_and_a_new_cluster_has_all() {
        let new = Config::parse(&CONF.replace("10.0.0.3", "10.9.0.3")).unwrap();
        let mut files = Files { old: Config::parse(CONF).ok(), new };
        let lines = files.links(&ObservedCluster::default());
        assert_eq!(lines, ["link 0 gets 10.9.0.3 on n3", "link 0 loses 10.0.0.3 on n3"]);
        files.old = None;
        let lines = files.links(&ObservedCluster::default());
        assert_eq!(lines[0], "link 0 gets 10.0.0.1 on n1, 10.0.0.2 on n2, 10.9.0.3 on n3");
    }

    #[test]
    fn a_host_that_does_not_say_is_not_taken_for_empty() {
        let reported = [("n1", Some((100..120).collect())), ("n2", Some(Vec::new())), ("n3", None)];
        let running: RunningGuests =
            reported.map(|(host, ids)| (host.parse().unwrap(), ids)).into();
        let line = guests(&running, &running.keys().cloned().collect()).unwrap();
        assert!(line.ends_with("115, and 4 more on n1; none on n2; unknown on n3"), "{line}");
        assert_eq!(guests(&running, &BTreeSet::new()), None);
    }
}
