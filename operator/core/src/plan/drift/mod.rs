//! Detects drift: changes made outside the operator. Each host is compared across four views: the
//! spec, /etc/pve, the host's disk and the running daemon.
//!
//! A difference from the spec is drift only if the configuration left by the last change matched
//! the spec. Otherwise the spec has changed since, and an ordinary change is pending.
//! Keys that the spec does not set are not compared with it, but a host's three copies are always
//! compared with each other. [`plan`](mod@crate::plan) decides what to do about drift.
//!
//! [`of_host`] is the agent's part, `datacenter` covers datacenter.cfg, and [`Difference`] is what
//! the status shows.

mod datacenter;

#[cfg(test)]
mod tests;

use std::collections::BTreeMap;
use std::fmt;

pub use crate::conf::host_drift::{HostDrift, Places, WHOLE_FILE, of_host};
pub use crate::plan::manual_edits::{is_only_edited, only_edited};

use crate::change::ConfText;
use crate::ids::HostName;
use crate::plan::is_managed;
use crate::plan::manual_edits::{Edited, edited};
use crate::situation::desired::DesiredCluster;
use crate::situation::freshness::Freshness;
use crate::situation::observed::{HostView, ObservedCluster};

/// A drifted key, with the hosts that have the same values for it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Difference {
    pub hosts: Vec<HostName>,
    /// The key, such as `totem.interface[1].knet_link_priority`.
    pub key: String,
    /// The value in the spec, or `None` if the spec does not manage the key.
    pub spec: Option<String>,
    /// The value in /etc/pve/corosync.conf, or `None` if the key is absent.
    pub pmxcfs: Option<String>,
    /// The value in /etc/corosync/corosync.conf.
    pub disk: Option<String>,
    /// The value in the running daemon's cmap.
    pub running: Option<String>,
}

impl fmt::Display for Difference {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { hosts, key, spec, pmxcfs, disk, running } = self;
        let hosts: Vec<&str> = hosts.iter().map(HostName::as_str).collect();
        let value = |value: &Option<String>| value.clone().unwrap_or_else(|| "nothing".to_owned());
        write!(f, "{key} on {}: ", hosts.join(", "))?;
        if let Some(spec) = spec {
            write!(f, "the spec has {spec}, ")?;
        }
        write!(f, "/etc/pve has {}", value(pmxcfs))?;
        if key.starts_with(datacenter::PREFIX) {
            return Ok(());
        }
        write!(f, ", the local file has {}, the running daemon has {}", value(disk), value(running))
    }
}

/// All drift, ordered by key. Hosts that show the same difference share one entry.
pub fn differences(desired: &DesiredCluster, observed: &ObservedCluster) -> Vec<Difference> {
    let current = observed.file_in_force();
    let text = current.and_then(|file| Some(ConfText::new(file.version?, file.text.clone()?)));
    let mut edited = text.map(|text| edited(desired, observed, &text)).unwrap_or_default();
    // The spec's QDevice depends on the number of nodes, so it differs after `pvecm delnode` too.
    let listed =
        edited.text.keys().filter(|key| key.starts_with("nodelist.") && key.ends_with(".nodeid"));
    if listed.count() != desired.nodes.len() {
        edited.wanted.retain(|key, _| !key.starts_with("quorum.device."));
    }
    let mut rows: BTreeMap<Row, Vec<HostName>> = BTreeMap::new();
    for node in &desired.nodes {
        let is_current = |view: &&HostView| observed.freshness(view) == Freshness::Current;
        let Some(view) = observed.hosts.get(&node.host).filter(is_current) else { continue };
        let lines = datacenter::of_view(desired, observed, view);
        let lines = lines.map(|(drift, spec)| Row { drift, spec: Some(spec) });
        for row in of_view(desired, view, &edited).into_iter().chain(lines) {
            rows.entry(row).or_default().push(node.host.clone());
        }
    }
    let difference = |(row, hosts): (Row, Vec<HostName>)| {
        let Row { drift: HostDrift { key, pmxcfs, disk, running }, spec } = row;
        Difference { hosts, key, spec, pmxcfs, disk, running }
    };
    rows.into_iter().map(difference).collect()
}

#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Row {
    drift: HostDrift,
    spec: Option<String>,
}

/// Returns a host's drifted keys: differences between its own copies of the configuration, and
/// manual edits that apply to the whole cluster.
fn of_view(desired: &DesiredCluster, view: &HostView, edited: &Edited) -> Vec<Row> {
    let own = view.drift.iter().map(|drift| {
        let spec = match edited.wanted.get(&drift.key) {
            Some(wanted) => Some(wanted.clone().unwrap_or_else(|| "nothing".to_owned())),
            None if is_managed(desired, &drift.key) => drift.pmxcfs.clone(),
            None => None,
        };
        Row { drift: drift.clone(), spec }
    });
    let everywhere = edited.wanted.iter().map(|(key, wanted)| {
        let here = edited.text.get(key).cloned();
        let drift = HostDrift {
            key: key.clone(),
            pmxcfs: here.clone(),
            disk: here.clone(),
            running: here.filter(|_| view.running_version.is_some()),
        };
        Row { drift, spec: Some(wanted.clone().unwrap_or_else(|| "nothing".to_owned())) }
    });
    let named = |row: &Row| view.drift.iter().any(|drift| drift.key == row.drift.key);
    own.chain(everywhere.filter(|row| !named(row))).collect()
}
