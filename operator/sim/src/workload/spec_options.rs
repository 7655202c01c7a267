//! The parts of the spec that belong to optional features, and the check that a misspelled node
//! name removes no member.

use pvecm_core::conf::Config;
use serde_json::{Value, json};

use crate::invariants::removed_nodes::RemovedNode;
use crate::model::api::Kind;
use crate::model::{World, qnetd_network_address};
use crate::setup::CLUSTER;
use crate::workload::spec_edits::DesiredSpec;

/// The spec's `quorum.device.algorithm`, or `type: None`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum DeviceMode {
    /// No QDevice.
    Off,
    /// `ffsplit` with an even number of nodes, otherwise no QDevice.
    Auto,
    /// `lms` with two or more nodes.
    Lms,
}

/// The spec's `quorum.device`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct DeviceSpec {
    /// The index of the witness.
    pub witness: usize,
    /// Whether and how it votes.
    pub mode: DeviceMode,
    /// `certificateGeneration`.
    pub generation: u32,
}

/// What optional features add to the spec.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct SpecOptions {
    /// `rollout.highAvailability` is `Disarm`.
    pub disarm: bool,
    /// `None`: the spec does not mention a QDevice.
    pub device: Option<DeviceSpec>,
    /// The index of a member whose name is mistyped, as `m3` for `n3`.
    pub typo: Option<usize>,
    /// `repairs.enabled`.
    pub repairs: bool,
    /// The network in which the hosts get an address on a free interface.
    pub assigned: Option<u8>,
    /// The management network, and the last byte of its gateway.
    pub management: Option<(u8, u8)>,
    /// The index of a member that is renamed, as from `n3` to `r3`.
    pub renamed: Option<usize>,
    /// That member is to get its first name again.
    pub takes_rename_back: bool,
}

impl SpecOptions {
    /// Adds the options to a spec.
    pub fn apply(&self, spec: &mut Value) {
        spec["repairs"] = json!({"enabled": self.repairs});
        // The workload expects the hosts to keep a setting that it no longer states.
        spec["rollout"]["removedSettings"] = json!("Keep");
        if let Some(network) = self.assigned {
            spec["networks"] = json!([{"network": format!("10.0.{network}.0/24"), "interface": format!("eth{network}")}]);
        }
        if let Some((network, gateway)) = self.management {
            spec["management"] = json!({"network": format!("10.0.{network}.0/24"), "gateway": format!("10.0.{network}.{gateway}")});
        }
        spec["rollout"]["highAvailability"] =
            json!(if self.disarm { "Disarm" } else { "RequireIdle" });
        for node in spec["nodes"].as_array_mut().into_iter().flatten() {
            if let Some(at) = self.typo.filter(|at| node["name"] == format!("n{}", at + 1)) {
                node["name"] = json!(format!("m{}", at + 1));
            }
            if let Some(at) = self.renamed.filter(|at| node["name"] == format!("n{}", at + 1)) {
                node["hostRef"] = json!({"name": node["name"]});
                let old = node["name"].take();
                let new = json!(format!("r{}", at + 1));
                (node["previousName"], node["name"]) =
                    if self.takes_rename_back { (new, old) } else { (old, new) };
            }
            if self.device.is_some() {
                node["votes"] = json!(1);
            }
        }
        let Some(DeviceSpec { witness, mode, generation }) = self.device else { return };
        let managed = |algorithm: &str| {
            json!({"type": "Managed", "hostRef": {"name": format!("n{}", witness + 1)},
                "address": qnetd_network_address(witness), "algorithm": algorithm,
                "certificateGeneration": generation})
        };
        spec["quorum"]["device"] = match mode {
            DeviceMode::Off => json!({"type": "None"}),
            DeviceMode::Auto => managed("Auto"),
            DeviceMode::Lms => managed("LMS"),
        };
    }

    /// Checks that a configuration has the specified QDevice.
    pub fn check(&self, config: &Config) -> Result<(), String> {
        let nodes = config.nodes.len();
        let desired = self.device.and_then(|device| match device.mode {
            DeviceMode::Off => None,
            DeviceMode::Auto => nodes.is_multiple_of(2).then_some("ffsplit"),
            DeviceMode::Lms => (nodes > 1).then_some("lms"),
        });
        let found = config.quorum.device.as_ref().and_then(|device| device.algorithm.as_deref());
        if found == desired {
            return Ok(());
        }
        Err(format!("the QDevice algorithm is {found:?}, not {desired:?}"))
    }
}

impl World {
    /// Remembers the generation of a spec that was just written, if it has a misspelled node name.
    pub(crate) fn watch_spec(&mut self, desired: &DesiredSpec) {
        if desired.options.typo.is_some_and(|at| desired.nodes.contains_key(&at)) {
            let cluster = self.api.get(Kind::Cluster, CLUSTER);
            let generation = cluster.and_then(|c| c.value["metadata"]["generation"].as_i64());
            self.checks.unreachable_specs.extend(generation);
        }
    }

    /// Invariant: a spec with a misspelled node name removes no member. A node that is declared
    /// dead is removed whatever the spec says. `removed` are the nodes removed by the stage that
    /// the operator has just released to the hosts.
    pub(crate) fn check_unreachable_spec(&mut self, plan: &Value, removed: &[RemovedNode]) {
        let generation = plan["generation"].as_i64().unwrap_or(0);
        let member = removed.iter().find(|node| !node.dead);
        if let Some(node) = member.filter(|_| self.checks.unreachable_specs.contains(&generation)) {
            let name = &self.hosts[node.at].name;
            self.broken(format!(
                "{name} is removed for a spec that names a node without a PveHost"
            ));
        }
    }
}
