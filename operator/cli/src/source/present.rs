//! The spec that describes a cluster as it is now.

use std::net::IpAddr;

use anyhow::Context as _;
use ipnet::IpNet;
use pvecm_core::plan::adopt::adopt_broken;
use pvecm_core::pve::datacenter::{Traffic, Transfer, TransferType};
use pvecm_core::situation::observed::{HostView, ObservedCluster};
use pvecm_crds::convert;
use serde_json::{Value, json};

use super::files;

/// The spec that describes a corosync.conf on these hosts.
pub fn spec_of(text: &str, hosts: &files::Facts) -> anyhow::Result<Value> {
    let desired = files::members(text, hosts).and_then(|members| adopt_broken(&members).desired);
    let desired = desired.context("no spec describes this corosync.conf")?;
    Ok(serde_json::to_value(convert::adopted(desired.name.as_str(), &desired)?.0.spec)?)
}

/// The settings of the corosync.conf in force, and the lines of datacenter.cfg.
pub fn spec(observed: &ObservedCluster) -> Option<Value> {
    let mut spec = spec_of(observed.file_in_force()?.text.as_deref()?, &observed.hosts).ok()?;
    let file =
        observed.hosts.values().find_map(|view| view.datacenter.as_ref().filter(|_| view.quorate));
    for traffic in Traffic::ALL {
        if let Some(Ok(line)) = file.map(|file| file.line(traffic)) {
            spec[traffic.key()] = line.map_or_else(|| json!({"type": "Default"}), transfer);
        }
    }
    Some(spec)
}

/// A line of datacenter.cfg as a section of the spec.
pub fn transfer(Transfer { kind, network }: Transfer) -> Value {
    let network = network.map_or_else(|| "None".to_owned(), |network| network.to_string());
    match kind {
        TransferType::Secure => json!({"type": "Secure", "network": network}),
        TransferType::Insecure => {
            json!({"type": "Insecure", "unencryptedTraffic": "Accepted", "network": network})
        }
    }
}

/// The address that a host's name resolves to, with its prefix length.
pub fn name_address(view: &HostView) -> Option<IpNet> {
    let own = |ip: &IpAddr| view.addresses.iter().find(|net| net.addr() == *ip).copied();
    view.fitness.name_addresses.iter().flatten().find_map(own)
}

/// The item of a list that has this value under this key, or null.
pub fn find<'a>(list: &'a Value, key: &str, value: &Value) -> &'a Value {
    list.as_array().into_iter().flatten().find(|it| it[key] == *value).unwrap_or(&Value::Null)
}

/// What corosync uses if its file lacks a field of `totem`, `logging` or a link. `None` if it derives that.
pub fn default_of(key: &str, link: u8) -> Option<Value> {
    Some(match key {
        "transport" => json!("Knet"),
        "tokenMillis" => json!(3000),
        "tokenCoefficientMillis" => json!(650),
        "linkMode" => json!("Passive"),
        "ipVersion" => json!("IPv6-4"),
        "mtuBytes" => json!(0),
        "crypto" => json!({"cipher": "None", "hash": "None"}),
        "compression" => json!({"model": "None"}),
        "debug" => json!("Disabled"),
        "toSyslog" => json!(true),
        "syslogPriority" => json!("Info"),
        "priority" => json!(1),
        "pongCount" => json!(2),
        "pingPrecision" => json!(2048),
        "port" => json!(5405 + u16::from(link)),
        _ => return None,
    })
}
