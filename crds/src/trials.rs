//! The table of trials: what works between each pair of nodes (ADR 30).
//!
//! A problem may explain a failed trial, or be accepted. The entry stays failed until the trial passes.

use std::collections::BTreeMap;

use kube::KubeSchema;
use pvecm_core::conf::Config;
use pvecm_core::health::trials::{Function, Report};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// The results of one function from one node to the others.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
pub struct TrialRow {
    /// `Proxy`: the web interface's TLS handshake with port 8006. `Login`: root's SSH login at the
    /// management address. `Transfer`: that login on the network for migration or replication.
    pub function: TrialFunction,
    /// The node that has tried the others.
    #[schemars(length(min = 1, max = 64))]
    pub from: String,
    /// The number of nodes at which the trial has passed.
    #[schemars(range(min = 0, max = 64))]
    pub passed: i32,
    /// The nodes at which it has failed.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 64), inner(length(min = 1, max = 64)))]
    pub failed: Vec<String>,
    /// The nodes without a current result.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 64), inner(length(min = 1, max = 64)))]
    pub unknown: Vec<String>,
}

/// Something that one node does with another.
#[derive(
    Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema,
)]
pub enum TrialFunction {
    /// The web interface's TLS handshake with port 8006.
    Proxy,
    /// Root's SSH login at the management address.
    Login,
    /// That login on the network for migration or replication.
    Transfer,
}

impl TrialRow {
    /// The rows of a node. With an empty report, every result is unknown.
    pub fn of_node(own: &str, config: &Config, report: &Report) -> Vec<Self> {
        let mut rows = Vec::new();
        for (tried, function) in [
            (Function::Proxy, TrialFunction::Proxy),
            (Function::Login, TrialFunction::Login),
            (Function::Transfer, TrialFunction::Transfer),
        ] {
            let mut passed = 0;
            let mut failed = Vec::new();
            let mut unknown = Vec::new();
            for peer in config.nodes.iter().map(|it| it.name.as_str()).filter(|it| *it != own) {
                let mut results = report
                    .has_passed
                    .iter()
                    .filter(|(it, _)| it.node == peer && it.function == tried)
                    .peekable();
                let is_known = results.peek().is_some();
                if report.stop(peer, tried).is_some() {
                    failed.push(peer.to_owned());
                } else if is_known && results.all(|(_, has_passed)| *has_passed) {
                    passed += 1;
                // Only a login tells whether a node has another address for transfers.
                } else if is_known || tried != Function::Transfer {
                    unknown.push(peer.to_owned());
                }
            }
            if passed > 0 || !failed.is_empty() || !unknown.is_empty() {
                rows.push(Self { function, from: own.to_owned(), passed, failed, unknown });
            }
        }
        rows
    }

    /// The row with only its failure at this node, if it has that.
    pub(crate) fn failure_at(&self, node: &str) -> Option<Self> {
        let failed = vec![self.failed.iter().find(|it| *it == node)?.clone()];
        Some(Self { passed: 0, failed, unknown: Vec::new(), ..self.clone() })
    }
}

/// Rows in the words that every screen uses.
#[derive(Debug, Clone, Copy)]
pub struct TrialTable<'a>(pub &'a [TrialRow]);

impl TrialTable<'_> {
    /// Whether an entry has no current result.
    pub fn has_unknown(self) -> bool {
        self.0.iter().any(|row| !row.unknown.is_empty())
    }

    /// Such as `10 passed, 2 failed`. `None` if no node runs trials.
    pub fn summary(self) -> Option<String> {
        self.0.first()?;
        let mut summary = format!("{} passed", self.0.iter().map(|row| row.passed).sum::<i32>());
        let failed: usize = self.0.iter().map(|row| row.failed.len()).sum();
        let unknown: usize = self.0.iter().map(|row| row.unknown.len()).sum();
        for (count, state) in [(failed, "failed"), (unknown, "not yet known")] {
            if count > 0 {
                summary += &format!(", {count} {state}");
            }
        }
        Some(summary)
    }

    /// One line for each function and set of nodes at which it fails.
    pub fn failures(self) -> Vec<String> {
        let mut origins: BTreeMap<(TrialFunction, &[String]), Vec<&str>> = BTreeMap::new();
        for row in self.0.iter().filter(|row| !row.failed.is_empty()) {
            origins.entry((row.function, row.failed.as_slice())).or_default().push(&row.from);
        }
        let mut lines = Vec::new();
        for ((function, targets), origins) in origins {
            let what = match function {
                TrialFunction::Proxy => "the web interface",
                TrialFunction::Login => "SSH for migrations and consoles",
                TrialFunction::Transfer => "SSH on the network for migration or replication",
            };
            lines.push(format!(
                "{what} fails from {} to {}",
                origins.join(", "),
                targets.join(", ")
            ));
        }
        lines
    }
}

#[cfg(test)]
mod tests {
    use pvecm_core::health::trials::{Failure, Trial};

    use super::*;

    fn rows_of(own: &str, results: &[(&str, Function, Option<bool>)]) -> Vec<TrialRow> {
        let node = |n| format!("node {{\nname: n{n}\nnodeid: {n}\nring0_addr: 10.0.0.{n}\n}}\n");
        let text = format!(
            "nodelist {{\n{}}}\nquorum {{\nprovider: corosync_votequorum\n}}\n\
             totem {{\ncluster_name: prod\nconfig_version: 7\nversion: 2\n}}\n",
            [1, 2, 3].map(node).concat()
        );
        let mut report = Report::default();
        for &(node, function, result) in results {
            let trial = Trial { node: node.to_owned(), function, address: [10, 0, 0, 9].into() };
            report.has_passed.insert(trial.clone(), result == Some(true));
            report.failures.extend((result == Some(false)).then(|| (trial, Failure::other("no"))));
        }
        TrialRow::of_node(own, &Config::parse(&text).unwrap(), &report)
    }

    #[test]
    fn each_pair_has_passed_has_failed_or_is_unknown() {
        use Function::{Login, Proxy, Transfer};
        let of_n1 = [
            ("n1", Login, Some(false)),
            ("n2", Proxy, Some(true)),
            ("n2", Login, Some(false)),
            ("n3", Login, Some(true)),
            ("n3", Transfer, None),
        ];
        let rows = [rows_of("n1", &of_n1), rows_of("n3", &[("n2", Login, Some(false))])].concat();
        let table = TrialTable(&rows);
        assert_eq!(table.summary().unwrap(), "2 passed, 2 failed, 5 not yet known");
        assert_eq!(table.failures(), ["SSH for migrations and consoles fails from n1, n3 to n2"]);
        assert_eq!(rows.iter().filter_map(|row| row.failure_at("n2")).count(), 2);
        assert_eq!(TrialTable(&[]).summary(), None);
    }
}
