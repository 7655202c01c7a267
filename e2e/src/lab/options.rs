//! What a lab consists of, and how long it runs.

use std::path::{Path, PathBuf};

use anyhow::{Result, bail};
use pvecm_lab_tools::debian::Release;
use serde::{Deserialize, Serialize};

use crate::hosts::{Layout, Machine, machines};

/// How much of a lab to bring up.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum Level {
    /// Hosts with nothing but Debian's own packages, and networks.
    Debian,
    /// Networks, and hosts with pmxcfs and the recorder, which logs quorum and membership.
    Hosts,
    /// Hosts and a control plane, without the operator and the agents.
    Bare,
    /// A complete lab, with the operator running and the agents enrolled.
    Full,
}

/// When a lab stops.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Lifetime {
    /// The lab runs until `down`, even after the process that started it has exited.
    Detached,
    /// The lab stops when the process that started it exits or is killed.
    Bound,
}

/// The options of a lab.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Options {
    /// The name, which distinguishes labs on the same machine.
    pub name: String,
    /// Number of hosts `n1`, `n2`, ...
    pub hosts: u8,
    /// Number of additional hosts `w1`, `w2`, ... with plain Debian (witnesses).
    pub witnesses: u8,
    /// The nodes that run their own kernel. Each gets its layout from
    /// [`crate::hosts::interfaces::install`].
    #[serde(default)]
    pub own_kernel: Vec<(String, Layout)>,
    /// Further Debian packages of the nodes, such as Ceph's.
    #[serde(default)]
    pub packages: Vec<String>,
    /// The hosts' Debian release. `None`: the one that `PVECM_DEBIAN` names, or else Debian 13.
    #[serde(skip)]
    pub debian: Option<Release>,
    /// How much to bring up.
    pub level: Level,
    /// When the lab stops.
    pub lifetime: Lifetime,
    /// The kubeconfig of an external cluster to use instead of the lab's own control plane.
    pub use_cluster: Option<PathBuf>,
}

/// The variable that sets [`Options::use_cluster`] for all scenarios.
const USE_CLUSTER_VARIABLE: &str = "PVECM_USE_CLUSTER";

impl Options {
    /// Returns the options for a complete lab of three hosts for one scenario. `PVECM_LAB` is
    /// prefixed to the name, so that two test runs can share a machine.
    pub fn scenario(name: &str) -> Self {
        let run = std::env::var("PVECM_LAB").ok().filter(|run| !run.is_empty());
        Self {
            name: run.map_or_else(|| name.to_owned(), |run| format!("{run}-{name}")),
            hosts: 3,
            witnesses: 0,
            own_kernel: Vec::new(),
            packages: Vec::new(),
            debian: None,
            level: Level::Full,
            lifetime: Lifetime::Bound,
            use_cluster: std::env::var_os(USE_CLUSTER_VARIABLE).map(PathBuf::from),
        }
    }

    pub(super) fn machines(&self) -> Result<Vec<Machine>> {
        let mut machines = machines(self.hosts, self.witnesses);
        for node in machines.iter_mut().take(self.hosts.into()) {
            node.packages.clone_from(&self.packages);
        }
        for (name, layout) in &self.own_kernel {
            let mut nodes = machines.iter_mut().take(self.hosts.into());
            let Some(node) = nodes.find(|node| node.name == *name) else {
                bail!(
                    "`{name}` cannot have its own kernel; name a node from n1 to n{}",
                    self.hosts
                );
            };
            node.own_kernel = Some(*layout);
        }
        Ok(machines)
    }

    pub(super) fn release(&self) -> Result<Release> {
        self.debian.map_or_else(Release::from_environment, Ok)
    }

    /// Returns the external cluster's kubeconfig, if one is set and this lab needs a control plane.
    pub(super) fn external_kubeconfig(&self) -> Option<&Path> {
        self.use_cluster.as_deref().filter(|_| self.level >= Level::Bare)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_node_of_the_lab_can_have_its_own_kernel() {
        for name in ["n4", "w1"] {
            let own_kernel = vec![(name.to_owned(), Layout::Bond)];
            let options = Options { own_kernel, witnesses: 1, ..Options::scenario("test") };
            let error = options.machines().unwrap_err().to_string();
            assert!(error.ends_with("name a node from n1 to n3"), "{error}");
        }
    }
}
