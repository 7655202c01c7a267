//! Lists the corosync.conf keys that differ from the spec, even when nothing can be planned.
//!
//! The differences come from the same goals as the plans, so no key is shown as differing that a
//! plan would leave alone.

use std::collections::{BTreeMap, BTreeSet};

use crate::change::ConfText;
use crate::conf::{Config, Document, LINK_MODE};
use crate::kinds::common::plan::baseline::{Baseline, Member, MemberState};
use crate::kinds::common::plan::context::PlanContext;
use crate::kinds::common::plan::managed_keys::{ManagedKeys, node_key};
use crate::kinds::qdevice;
use crate::kinds::reload::{links, logging, totem, votes};
use crate::kinds::restart::{full_restart, rolling_restart};
use crate::situation::Situation;
use crate::situation::desired::DesiredCluster;
use crate::situation::observed::ObservedCluster;

/// Returns the keys in which a configuration differs from the spec. Empty if it cannot be parsed.
pub fn wishes(
    desired: &DesiredCluster,
    observed: &ObservedCluster,
    text: &ConfText,
) -> ManagedKeys {
    let Some(baseline) = assumed_baseline(desired, observed, text) else {
        return ManagedKeys::new();
    };
    let mut keys = nodes(desired, &baseline);
    let totem = totem::goal(desired, &baseline).pairs().into_iter();
    keys.extend(totem.map(|(key, value)| (format!("totem.{key}"), value)));
    let logging = logging::goal(desired, &baseline).pairs().into_iter();
    keys.extend(logging.map(|(key, value)| (format!("logging.{key}"), Some(value))));
    let mode = rolling_restart::goal(desired, &baseline).and_then(|goal| goal.to_write());
    keys.extend(mode.map(|mode| (LINK_MODE.to_owned(), Some(mode.to_string()))));
    let outage = full_restart::goal(desired, &baseline).map(|goal| goal.to_write().pairs());
    let outage = outage.into_iter().flatten();
    keys.extend(outage.map(|(key, value)| (format!("totem.{key}"), value)));
    // The plan reports errors, such as an address that no interface has.
    if let Ok(goal) = links::goal(desired, &baseline) {
        keys.extend(goal.differing_keys(&baseline));
    }
    if let Ok(votes) = votes::goal(&baseline) {
        let named = votes.into_iter().filter_map(|(id, votes)| {
            let node = baseline.config.node(id)?;
            Some((node_key(node.name.as_str(), "quorum_votes"), Some(votes.to_string())))
        });
        keys.extend(named);
    }
    let context = PlanContext { situation: Situation::new(desired, observed), baseline: &baseline };
    keys.extend(qdevice::plan::differing_keys(context));
    keys
}

/// Returns the nodes that are missing from the nodelist, or that are not in the spec.
fn nodes(desired: &DesiredCluster, baseline: &Baseline<'_>) -> ManagedKeys {
    let listed: BTreeSet<&str> = baseline.config.nodes.iter().map(|n| n.name.as_str()).collect();
    let wanted: BTreeSet<&str> = desired.nodes.iter().map(|node| node.name.as_str()).collect();
    let missing = wanted.difference(&listed).map(|name| (*name, Some((*name).to_owned())));
    let surplus = listed.difference(&wanted).map(|name| (*name, None));
    missing.chain(surplus).map(|(name, value)| (node_key(name, "name"), value)).collect()
}

/// Builds the planner's starting state (baseline) as if this configuration were active, whatever
/// state the hosts are in.
fn assumed_baseline<'a>(
    desired: &'a DesiredCluster,
    observed: &'a ObservedCluster,
    conf: &ConfText,
) -> Option<Baseline<'a>> {
    let document = Document::parse(conf.text.as_bytes());
    let config = Config::read(&document).ok()?;
    let nodes = desired.nodes.iter().filter_map(|node| {
        let listed = config.nodes.iter().find(|listed| listed.name == node.name)?;
        let member = Member { node, view: observed.hosts.get(&node.host)? };
        Some((listed.id, (member, MemberState::Running)))
    });
    let conf = conf.clone();
    let nodes = nodes.collect();
    Some(Baseline { conf, document, config, nodes, gone: Vec::new(), drifted: BTreeMap::new() })
}
