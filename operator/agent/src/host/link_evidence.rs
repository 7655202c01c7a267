//! Watches this host's end of a link while it is tested. The counters of its interfaces show which
//! direction fails.

use std::collections::{BTreeMap, BTreeSet};

use pvecm_core::health::PathTest;
use pvecm_core::health::evidence::quote;
use pvecm_core::ids::{LinkNumber, NodeId};
use pvecm_crds::host::{HostLinkFault, LinkClass};

use crate::host::inspect::{PathTests, test_paths};
use crate::host::paths::PathRequest;
use crate::ports::{Host, InterfaceAddress};

/// What this host has noticed at its own end of the paths on which nothing answers.
#[derive(Debug, Default)]
pub struct LinkEvidence(BTreeMap<(LinkNumber, NodeId), String>);

impl LinkEvidence {
    pub const fn by_path(&self) -> &BTreeMap<(LinkNumber, NodeId), String> {
        &self.0
    }

    /// Makes the evidence the message of each such path that is down.
    pub fn add_to(&self, faults: &mut [HostLinkFault]) {
        for ((link, node), evidence) in &self.0 {
            let at = (LinkClass::Broken, i32::from(link.get()), i64::from(node.get()));
            for fault in faults.iter_mut().filter(|it| (it.class, it.link, it.node_id) == at) {
                fault.message = Some(evidence.clone());
            }
        }
    }
}

/// Interfaces that carry a link together, with their counters before the test.
struct Layer {
    names: BTreeSet<String>,
    before: [u64; 2],
}

impl Layer {
    fn count(host: &Host, names: &BTreeSet<String>) -> Option<[u64; 2]> {
        let mut sum = [0, 0];
        for name in names {
            let [sent, received] = host.inspector.packets(name)?;
            sum = [sum[0] + sent, sum[1] + received];
        }
        Some(sum)
    }

    /// The physical interfaces below an interface, and then that interface itself. A bridge also
    /// counts the packets that its port drops.
    fn all_of(host: &Host, interface: &str) -> Vec<Self> {
        let cards = host.inspector.interface(interface).map(|it| it.cards).unwrap_or_default();
        let layers = [cards, [interface.to_owned()].into()].into_iter().filter(|it| !it.is_empty());
        layers
            .filter_map(|names| Some(Self { before: Self::count(host, &names)?, names }))
            .collect()
    }

    fn evidence(&self, host: &Host) -> Option<String> {
        let [sent, received] = Self::count(host, &self.names)?;
        let names = self.names.iter().map(String::as_str).collect::<Vec<_>>().join(" or ");
        if sent != self.before[0] {
            return (received == self.before[1]).then(|| format!("no packet arrives on {names}"));
        }
        let warnings = host.inspector.kernel_warnings();
        let is_about_it = |line: &&String| line.split([' ', ':']).any(|it| self.names.contains(it));
        let warning = warnings.iter().rfind(is_about_it);
        let warning = warning.map(|line| format!(". Its kernel logged: {}", quote(line)));
        Some(format!("no packet leaves {names}{}", warning.unwrap_or_default()))
    }
}

/// Like [`test_paths`], with the evidence.
pub fn test_and_watch(
    host: &Host,
    paths: &[PathRequest],
    addresses: &[InterfaceAddress],
) -> (PathTests, LinkEvidence) {
    let mut layers = BTreeMap::new();
    for path in paths {
        if let Some(address) = path.nic(addresses) {
            layers.entry(path.link).or_insert_with(|| Layer::all_of(host, &address.interface));
        }
    }
    let tests = test_paths(host, paths, addresses);
    let mut evidence = LinkEvidence::default();
    for (link, layers) in layers {
        let silent = tests.iter().filter(|(at, test)| at.0 == link && **test == PathTest::Silent);
        let silent: Vec<_> = silent.map(|(at, _)| *at).collect();
        if !silent.is_empty()
            && let Some(found) = layers.iter().find_map(|layer| layer.evidence(host))
        {
            evidence.0.extend(silent.into_iter().map(|at| (at, found.clone())));
        }
    }
    (tests, evidence)
}
