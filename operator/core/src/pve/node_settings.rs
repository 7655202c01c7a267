//! Settings that name a node in the SDN configuration, the resource mappings, multipath.cfg and
//! vzdump.cron.
//!
//! They block a removal as [`crate::pve::references`] do, but the operator never edits them: an SDN
//! change only takes effect when it reloads the network on all nodes. They have their own type
//! because an older operator cannot read a status with a new `ReferenceKind`.

use std::collections::BTreeSet;
use std::fmt;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// A kind of setting that can name a node.
#[derive(
    Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema,
)]
pub enum SettingKind {
    /// An SDN zone that is restricted to some nodes.
    SdnZone,
    /// An EVPN zone that routes its external traffic through the node.
    SdnExitNode,
    /// A BGP or IS-IS controller of the node.
    SdnController,
    /// The node's entry in an SDN fabric.
    SdnFabric,
    /// A PCI device mapping.
    PciMapping,
    /// A USB device mapping.
    UsbMapping,
    /// A directory mapping.
    DirectoryMapping,
    /// A backup job in the legacy cron format.
    CronBackupJob,
    /// A LUN whose multipath map only some nodes assemble.
    MultipathLun,
}

/// One setting that names a node.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct NodeSetting {
    pub kind: SettingKind,
    /// The name of its section. A cron job has none, so this is its line number.
    pub name: String,
}

impl SettingKind {
    /// Every kind.
    pub const ALL: &[Self] = &[
        Self::SdnZone,
        Self::SdnExitNode,
        Self::SdnController,
        Self::SdnFabric,
        Self::PciMapping,
        Self::UsbMapping,
        Self::DirectoryMapping,
        Self::CronBackupJob,
        Self::MultipathLun,
    ];

    /// The file that contains such settings, relative to /etc/pve.
    pub const fn file(self) -> &'static str {
        match self {
            Self::SdnZone | Self::SdnExitNode => "sdn/zones.cfg",
            Self::SdnController => "sdn/controllers.cfg",
            Self::SdnFabric => "sdn/fabrics.cfg",
            Self::PciMapping => "mapping/pci.cfg",
            Self::UsbMapping => "mapping/usb.cfg",
            Self::DirectoryMapping => "mapping/directory.cfg",
            Self::CronBackupJob => "vzdump.cron",
            Self::MultipathLun => "multipath.cfg",
        }
    }

    /// Whether one line of a section names the node. Any key with `node` in its name may list nodes.
    fn names(self, line: &str, node: &str) -> bool {
        let mut words = line.split([' ', '\t', ',', ';']).filter(|word| !word.is_empty());
        let Some(key) = words.next() else { return false };
        let is_for_exit = ["exitnodes", "exitnodes-primary"].contains(&key);
        match self {
            Self::SdnExitNode => is_for_exit && words.any(|word| word == node),
            Self::PciMapping | Self::UsbMapping | Self::DirectoryMapping if key == "map" => {
                words.any(|word| word.strip_prefix("node=") == Some(node))
            }
            Self::SdnZone
            | Self::SdnController
            | Self::PciMapping
            | Self::UsbMapping
            | Self::DirectoryMapping
            | Self::MultipathLun => {
                key.contains("node") && !is_for_exit && words.any(|word| word == node)
            }
            Self::SdnFabric | Self::CronBackupJob => false,
        }
    }
}

impl NodeSetting {
    /// Whether the setting prevents its node from leaving. A node that `separates` keeps its
    /// guests, and they still need their zones and mappings.
    pub const fn blocks_removal(&self, separates: bool) -> bool {
        match self.kind {
            SettingKind::SdnZone
            | SettingKind::PciMapping
            | SettingKind::UsbMapping
            | SettingKind::DirectoryMapping
            | SettingKind::MultipathLun => !separates,
            SettingKind::SdnExitNode
            | SettingKind::SdnController
            | SettingKind::SdnFabric
            | SettingKind::CronBackupJob => true,
        }
    }
}

impl fmt::Display for NodeSetting {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let noun = match self.kind {
            SettingKind::SdnZone => "SDN zone",
            SettingKind::SdnExitNode => "exit nodes of SDN zone",
            SettingKind::SdnController => "SDN controller",
            SettingKind::SdnFabric => "SDN fabric",
            SettingKind::PciMapping => "PCI mapping",
            SettingKind::UsbMapping => "USB mapping",
            SettingKind::DirectoryMapping => "directory mapping",
            SettingKind::CronBackupJob => "backup job in vzdump.cron at line",
            SettingKind::MultipathLun => "multipath LUN",
        };
        write!(f, "{noun} {}", self.name)
    }
}

/// The settings of one type that name a node. `contents` is the file with such settings.
pub fn settings_of(kind: SettingKind, contents: &str, node: &str) -> BTreeSet<NodeSetting> {
    let names = match kind {
        SettingKind::CronBackupJob => cron_jobs(contents, node),
        SettingKind::SdnFabric => fabrics(contents, node),
        SettingKind::SdnZone
        | SettingKind::SdnExitNode
        | SettingKind::SdnController
        | SettingKind::PciMapping
        | SettingKind::UsbMapping
        | SettingKind::DirectoryMapping
        | SettingKind::MultipathLun => sections(kind, contents, node),
    };
    names.into_iter().map(|name| NodeSetting { kind, name }).collect()
}

/// A section starts with `type: name`, or only with its name in a mapping file. Its properties are
/// indented.
fn sections(kind: SettingKind, contents: &str, node: &str) -> Vec<String> {
    let mut found = Vec::new();
    let mut section = None;
    for line in contents.lines().filter(|line| !line.starts_with('#')) {
        if !line.starts_with(char::is_whitespace) {
            let name = line.split_once(':').map_or(line, |(_, name)| name).trim();
            section = Some(name).filter(|name| !name.is_empty());
        } else if kind.names(line, node) {
            found.extend(section.map(str::to_owned));
        }
    }
    found
}

/// Each node of a fabric has a section `PROTOCOL_node: FABRIC_NODE`. Neither name can contain an
/// underscore.
fn fabrics(contents: &str, node: &str) -> Vec<String> {
    let fabric = |line: &str| {
        let (fabric, member) = line.split_once("_node:")?.1.trim().split_once('_')?;
        (member == node).then(|| fabric.to_owned())
    };
    let headers = contents.lines().filter(|line| line.starts_with(char::is_alphabetic));
    headers.filter_map(fabric).collect()
}

/// A disabled job has `#vzdump` as its command. It counts, because it can be enabled again.
fn cron_jobs(contents: &str, node: &str) -> Vec<String> {
    let names_node = |line: &str| {
        let words = line.split([' ', '\t', '=']).filter(|word| !word.is_empty());
        let mut option = words.skip_while(|word| !["--node", "-node"].contains(word));
        !line.starts_with('#') && option.nth(1).map(|v| v.trim_matches(['\'', '"'])) == Some(node)
    };
    let jobs = contents.lines().enumerate().filter(|(_, line)| names_node(line));
    jobs.map(|(index, _)| (index + 1).to_string()).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn names(kind: SettingKind, contents: &str) -> Vec<String> {
        settings_of(kind, contents, "n4").into_iter().map(|setting| setting.name).collect()
    }

    #[test]
    fn zones_exit_nodes_and_controllers_are_found() {
        let zones = "vlan: lan\n\tbridge n4\n\tnodes n1,n4\n\nsimple: far\n\tnodes n40\n\nevpn: \
                     wan\n\texitnodes n4,n2\n\nevpn: dmz\n\texitnodes-primary n4\n";
        assert_eq!(names(SettingKind::SdnZone, zones), ["lan"]);
        assert_eq!(names(SettingKind::SdnExitNode, zones), ["dmz", "wan"]);
        let controllers = "bgp: bgpn4\n\tasn 65000\n\tnode n4\n\nisis: isisn1\n\tnode n1\n";
        assert_eq!(names(SettingKind::SdnController, controllers), ["bgpn4"]);
    }

    #[test]
    fn a_fabric_names_its_nodes_in_section_headers() {
        let fabrics = "ospf_fabric: n4\n\tarea 0\n\nospf_node: n4_n1\n\tip \
                       10.9.0.1\n\nopenfabric_node: mesh_n4\n\tip 10.8.0.4\n\n# ospf_node: \
                       old_n4\n";
        assert_eq!(names(SettingKind::SdnFabric, fabrics), ["mesh"]);
    }

    #[test]
    fn a_mapping_has_one_line_for_each_node() {
        let mappings = "gpu\n\tmap id=10de:2231,node=n1,path=0000:01:00.0\n\tmap \
                        id=10de:2231,node=n4,path=0000:02:00.0\n\nnic\n\tdescription \
                        node=n4\n\tmap node=n40,path=0000:03:00.0\n";
        assert_eq!(names(SettingKind::PciMapping, mappings), ["gpu"]);
    }

    #[test]
    fn enabled_and_disabled_cron_jobs_are_found() {
        let cron = "# vzdump --node n4\nPATH=\"/usr/sbin:/usr/bin\"\n\n0 2 * * 6  root vzdump \
                    --all 1 --node n4 --quiet 1\n0 3 * * *  root #vzdump 100 --node 'n4'\n0 4 * * \
                    *  root vzdump --node n40\n";
        assert_eq!(names(SettingKind::CronBackupJob, cron), ["4", "5"]);
    }

    fn described(file: &str, contents: &str) -> Vec<String> {
        let kinds = SettingKind::ALL.iter().filter(|kind| kind.file() == file);
        kinds.flat_map(|kind| settings_of(*kind, contents, "n4")).map(|it| it.to_string()).collect()
    }

    #[test]
    fn a_multipath_lun_is_restricted_to_nodes() {
        let luns = "wwid: eui:36001\n\tnodes n1,n4\n\nwwid: 36002\n\talias n4\n";
        assert_eq!(described("multipath.cfg", luns), ["multipath LUN eui:36001"]);
    }

    #[test]
    fn an_unknown_key_for_nodes_names_them_too() {
        let zones = "future: lan\n\tspare-nodes n1,n4\n";
        assert_eq!(described("sdn/zones.cfg", zones), ["SDN zone lan"]);
        let mappings = "gpu\n\tmap future=x,node=n4\n\nnic\n\tspare-node n4\n";
        assert_eq!(described("mapping/pci.cfg", mappings), ["PCI mapping gpu", "PCI mapping nic"]);
    }
}
