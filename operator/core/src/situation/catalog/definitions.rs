//! The CPU models, resource mappings and SDN networks in a catalog.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::Value;

use super::firewall::Firewall;
use crate::pve::guest_config::options;
use crate::pve::sections::sections;
use crate::situation::host_catalog::{
    Catalog, Files, RESTRICTED, Settings, digest, list_items, node_key, restrict, setting, text,
};

pub(super) const CPU_MODELS: &str = "virtual-guest/cpu-models.conf";
/// The SDN configuration that was last applied. Guests do not see the pending one.
pub(super) const SDN: &str = "sdn/.running-config";

/// The keys of an SDN network and of its zone that decide where a guest's packets go.
const VNET_KEYS: [&str; 3] = ["isolate-ports", "tag", "vlanaware"];
const ZONE_KEYS: [&str; 11] = [
    "bridge",
    "controller",
    "dedicated-vrf",
    "dhcp",
    "mtu",
    "route",
    "tag",
    "type",
    "vlan-protocol",
    "vrf-vxlan",
    "vxlan-port",
];

/// The other known keys of SDN, which the two sides may set differently.
const OTHER_VNET_KEYS: &str = "alias digest type zone";
const OTHER_ZONE_KEYS: &str = "advertise-subnets bridge-disable-mac-learning ct-zone digest \
    disable-arp-nd-suppression dns dnszone dp-id exitnodes exitnodes-local-routing exitnodes-primary \
    fabric ipam mac nodes peers reversedns rt-import secondary-controllers";
const SUBNET_KEYS: [&str; 2] = ["gateway", "snat"];
const OTHER_SUBNET_KEYS: &str =
    "cidr dhcp-dns-server dhcp-range digest dnszoneprefix id mask network type vnet zone";

const MAPPING_KEYS: [&str; 4] = ["description", "live-migration-capable", "map", "mdev"];

pub(super) fn define_cpu_models(catalog: &mut Catalog, files: &Files) {
    for model in sections(text(files, CPU_MODELS)) {
        let settings = model.properties().map(|(key, value, _)| setting(key, value));
        catalog.define("cpu-model", model.name, settings.collect());
    }
}

/// A mapping is available on the nodes for which it lists a device.
pub(super) fn define_mappings(catalog: &mut Catalog, files: &Files) {
    for kind in ["pci", "usb", "directory"] {
        // The headers of these files have no type.
        let typed = |line: &str| {
            let is_header = line.starts_with(|c: char| c.is_ascii_alphanumeric());
            format!("{}{line}\n", if is_header { "mapping: " } else { "" })
        };
        let file: String = text(files, &format!("mapping/{kind}.cfg")).lines().map(typed).collect();
        for mapping in sections(&file) {
            let mut settings = Settings::from([setting(RESTRICTED, "")]);
            settings.extend(mapping.flag("mdev").then(|| setting("mdev", "1")));
            let maps = mapping.properties().filter(|(key, ..)| *key == "map");
            settings.extend(devices(maps.map(|(_, map, _)| map)));
            let unknown = mapping.properties().filter(|(key, ..)| !MAPPING_KEYS.contains(key));
            settings.extend(unknown.map(|(key, value, _)| setting(key, &digest(value))));
            catalog.define(&format!("{kind}-mapping"), mapping.name, settings);
        }
    }
}

fn devices<'a>(maps: impl Iterator<Item = &'a str>) -> Settings {
    let mut by_node: BTreeMap<&str, BTreeSet<String>> = BTreeMap::new();
    for map in maps {
        let mut device: BTreeMap<_, _> = options(map).collect();
        device.remove("description");
        let node = device.remove("node").unwrap_or_default();
        let device: Vec<_> = device.iter().map(|(key, value)| format!("{key}={value}")).collect();
        by_node.entry(node).or_default().insert(device.join(","));
    }
    let joined = |(node, all)| setting(&node_key(node), &Vec::from_iter(all).join(";"));
    by_node.into_iter().map(joined).collect()
}

pub(super) fn define_vnets(catalog: &mut Catalog, files: &Files) {
    // Proxmox VE has no VNets either if it cannot parse the file.
    let sdn: Value = serde_json::from_str(text(files, SDN)).unwrap_or_default();
    let all = |kind: &str| sdn[kind]["ids"].as_object().into_iter().flatten();
    for (name, vnet) in all("vnets") {
        let zone = &sdn["zones"]["ids"][vnet["zone"].as_str().unwrap_or_default()];
        let mut settings = Settings::new();
        settings.extend(VNET_KEYS.iter().filter_map(|key| scalar(key, &vnet[key])));
        settings
            .extend(ZONE_KEYS.iter().filter_map(|key| scalar(&format!("zone-{key}"), &zone[key])));
        settings.extend(unknown_keys(vnet, "", &VNET_KEYS, OTHER_VNET_KEYS));
        settings.extend(unknown_keys(zone, "zone-", &ZONE_KEYS, OTHER_ZONE_KEYS));
        let subnets = all("subnets").filter(|(_, subnet)| subnet["vnet"] == **name);
        let subnets: BTreeSet<_> =
            subnets.map(|(id, subnet)| describe_subnet(id, subnet)).collect();
        if !subnets.is_empty() {
            settings.extend([setting("subnets", &digest(&format!("{subnets:?}")))]);
        }
        let rules = vnet_firewall(files, name);
        settings.extend(rules.is_enabled().then(|| setting("firewall", &rules.digest())));
        let nodes = zone["nodes"].as_object().into_iter().flatten().map(|(node, _)| node.as_str());
        restrict(&mut settings, nodes.chain(list_items(zone["nodes"].as_str().unwrap_or(""))));
        catalog.define("vnet", name, settings);
    }
}

pub(super) fn vnet_firewall(files: &Files, vnet: &str) -> Firewall {
    Firewall::parse(text(files, &format!("sdn/firewall/{vnet}.fw")))
}

/// A subnet's ID is the name of its zone, then its network.
fn describe_subnet(id: &str, subnet: &Value) -> String {
    let network = id.split_once('-').map_or(id, |(_, network)| network);
    let known = format!("{network} {:?}", SUBNET_KEYS.map(|key| scalar(key, &subnet[key])));
    let unknown = unknown_keys(subnet, "", &SUBNET_KEYS, OTHER_SUBNET_KEYS);
    if unknown.is_empty() { known } else { format!("{known} {unknown:?}") }
}

/// An unknown key may decide where packets go, and its value may be a secret.
fn unknown_keys(entry: &Value, prefix: &str, compared: &[&str], others: &str) -> Settings {
    let mut unknown = Settings::new();
    for (key, value) in entry.as_object().into_iter().flatten() {
        let is_known = compared.contains(&key.as_str()) || others.split(' ').any(|it| it == key);
        if !is_known && let Some((_, value)) = scalar(key, value) {
            unknown.extend([setting(&format!("{prefix}{key}"), &digest(&value))]);
        }
    }
    unknown
}

/// Perl writes a number with or without quotes. Zero is the default of every flag.
fn scalar(key: &str, value: &Value) -> Option<(String, String)> {
    let text = value.as_str().map_or_else(|| value.to_string(), str::to_owned);
    (!value.is_null() && text != "0").then(|| setting(key, &text))
}
