//! Builds the `PveCluster` that describes an existing cluster. This is the inverse of `desired`.
//!
//! An existing corosync.conf may have numbers that the API server would refuse. They are checked
//! against the CRD schema and omitted from the spec.

use std::fmt;

use kube::CustomResourceExt as _;
use pvecm_core::conf::{self, LoggingOptions, TotemOptions};
use pvecm_core::pve::datacenter::Traffic;
use pvecm_core::situation::desired::{DesiredCluster, DesiredLink, DesiredNode};
use pvecm_core::situation::qdevice::{DesiredDevice, DeviceWish, Voter};
use serde_json::Value;

use super::ConvertError;
use crate::cluster::{
    Compression, Crypto, DeletionPolicy, Device, DeviceType, Link, LinkAddress, Logging, Node,
    PveCluster, PveClusterSpec, Quorum, Rollout, SyslogPriority, Totem,
};
use crate::reference::{HostRef, SecretRef};

/// A number from corosync.conf that is outside the spec's bounds.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct LeftOut {
    /// The spec field for that setting.
    pub field: String,
    /// The number.
    pub value: String,
}

impl fmt::Display for LeftOut {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { field, value } = self;
        write!(f, "`{field}` does not accept {value}, so the spec omits it")
    }
}

/// Builds a `PveCluster` with this name and desired state. Also returns the numbers that it omits.
pub fn adopted(
    name: &str,
    desired: &DesiredCluster,
) -> Result<(PveCluster, Vec<LeftOut>), ConvertError> {
    let transfer =
        |traffic| desired.datacenter.get(&traffic).copied().map(super::migration::adopted);
    let spec = PveClusterSpec {
        notifications: None,
        file_history: None,
        outside_copy: None,
        networks: Vec::new(),
        management: None,
        repairs: None,
        accepted_risks: Vec::new(),
        accepted_problems: Vec::new(),
        accepted_uses: Vec::new(),
        cluster_name: Some(desired.name.to_string()).filter(|real| real != name),
        nodes: desired.nodes.iter().map(node).collect(),
        links: desired.links.iter().map(link).collect(),
        totem: Some(totem(&desired.totem)).filter(|totem| *totem != Totem::default()),
        logging: Some(logging(desired.logging)).filter(|logging| *logging != Logging::default()),
        quorum: desired.device.as_ref().map(|wish| Quorum { device: Some(device(wish)) }),
        migration: transfer(Traffic::Migration),
        replication: transfer(Traffic::Replication),
        rollout: Rollout::default(),
        deletion_policy: DeletionPolicy::default(),
    };
    let not_written = |_| ConvertError::Number("spec");
    let mut value = serde_json::to_value(&spec).map_err(not_written)?;
    let schema = serde_json::to_value(PveCluster::crd()).map_err(not_written)?;
    let schema = &schema["spec"]["versions"][0]["schema"]["openAPIV3Schema"]["properties"]["spec"];
    let mut left = Vec::new();
    fit(&mut value, schema, "spec", &mut left);
    let spec = serde_json::from_value(value).map_err(not_written)?;
    Ok((PveCluster::new(name, spec), left))
}

/// Removes the numbers that are outside the schema's bounds.
fn fit(value: &mut Value, schema: &Value, field: &str, left: &mut Vec<LeftOut>) {
    match value {
        Value::Object(fields) => fields.retain(|key, inner| {
            let (schema, field) = (&schema["properties"][key.as_str()], format!("{field}.{key}"));
            fit(inner, schema, &field, left);
            let fits = is_within(inner, schema);
            if !fits {
                left.push(LeftOut { field, value: inner.to_string() });
            }
            fits
        }),
        Value::Array(items) => {
            for (at, item) in items.iter_mut().enumerate() {
                let key = [&item["name"], &item["number"]].into_iter().find(|key| !key.is_null());
                let key = key.map_or(at.to_string(), |key| key.to_string().replace('"', ""));
                fit(item, &schema["items"], &format!("{field}[{key}]"), left);
            }
        }
        Value::Null | Value::Bool(_) | Value::Number(_) | Value::String(_) => {}
    }
}

fn is_within(value: &Value, schema: &Value) -> bool {
    let Some(number) = value.as_f64() else { return true };
    schema["minimum"].as_f64().is_none_or(|least| number >= least)
        && schema["maximum"].as_f64().is_none_or(|most| number <= most)
}

/// Saturates, because a value above `i32::MAX` is above every bound too.
fn number<T: TryInto<i32>>(value: T) -> i32 {
    value.try_into().unwrap_or(i32::MAX)
}

fn node(node: &DesiredNode) -> Node {
    let DesiredNode { name, host, node_id, votes, addresses } = node;
    let by_name = name.as_str().to_ascii_lowercase() == host.as_str();
    let address = |(link, address): (&pvecm_core::ids::LinkNumber, &String)| LinkAddress {
        link: number(u32::from(*link)),
        address: address.clone(),
    };
    Node {
        name: name.to_string(),
        management_address: None,
        interfaces: Vec::new(),
        previous_name: None,
        host_ref: (!by_name).then(|| HostRef { name: host.to_string() }),
        node_id: node_id.map(|id| number(u32::from(id))),
        votes: votes.map(number),
        addresses: addresses.iter().map(address).collect(),
    }
}

fn link(link: &DesiredLink) -> Link {
    let DesiredLink { number: link, network, options, limits: _ } = link;
    Link {
        number: number(u32::from(*link)),
        network: network.map(|network| network.to_string()),
        priority: options.priority.map(number),
        ping_interval_millis: options.ping_interval_millis.map(number),
        ping_timeout_millis: options.ping_timeout_millis.map(number),
        ping_precision: options.ping_precision.map(number),
        pong_count: options.pong_count.map(number),
        port: options.port.map(number),
        limits: None,
    }
}

fn device(wish: &DeviceWish) -> Device {
    let none = Device {
        kind: DeviceType::None,
        host_ref: None,
        address: None,
        certificates_secret_ref: None,
        algorithm: None,
        certificate_generation: None,
    };
    let DeviceWish::Present(DesiredDevice { voter, algorithm, generation }) = wish else {
        return none;
    };
    let common = Device {
        algorithm: Some((*algorithm).into()),
        certificate_generation: (*generation > 0).then(|| number(*generation)),
        ..none
    };
    match voter {
        Voter::Managed { witness, address } => Device {
            kind: DeviceType::Managed,
            host_ref: Some(HostRef { name: witness.to_string() }),
            address: address.map(|address| address.to_string()),
            ..common
        },
        Voter::External { address, secret } => Device {
            kind: DeviceType::External,
            address: Some(address.to_string()),
            certificates_secret_ref: Some(SecretRef { name: secret.clone() }),
            ..common
        },
    }
}

fn totem(options: &TotemOptions) -> Totem {
    let crypto = options.cipher.zip(options.hash);
    let crypto = crypto.map(|(cipher, hash)| Crypto { cipher: cipher.into(), hash: hash.into() });
    Totem {
        transport: options.transport.map(Into::into),
        token_millis: options.token_millis.map(number),
        token_coefficient_millis: options.token_coefficient_millis.map(number),
        consensus_millis: options.consensus_millis.map(number),
        link_mode: options.link_mode.map(Into::into),
        ip_version: options.ip_version.map(Into::into),
        mtu_bytes: options.mtu_bytes.map(number),
        crypto,
        compression: options.compression.map(|model| Compression {
            model: model.into(),
            threshold_bytes: options.compression_threshold_bytes.map(number),
            level: options.compression_level,
        }),
        key_generation: None,
        obsolete_keys: None,
    }
}

pub(super) fn logging(options: LoggingOptions) -> Logging {
    let LoggingOptions { debug, syslog_priority, to_syslog } = options;
    Logging {
        debug: debug.map(Into::into),
        to_syslog: to_syslog.map(|switch| match switch {
            conf::Switch::Yes | conf::Switch::On => true,
            conf::Switch::No | conf::Switch::Off => false,
        }),
        syslog_priority: syslog_priority.map(priority),
    }
}

const fn priority(priority: conf::Priority) -> SyslogPriority {
    match priority {
        conf::Priority::Emerg => SyslogPriority::Emerg,
        conf::Priority::Alert => SyslogPriority::Alert,
        conf::Priority::Crit => SyslogPriority::Crit,
        conf::Priority::Err | conf::Priority::Error => SyslogPriority::Err,
        conf::Priority::Warning => SyslogPriority::Warning,
        conf::Priority::Notice => SyslogPriority::Notice,
        conf::Priority::Info => SyslogPriority::Info,
        conf::Priority::Debug => SyslogPriority::Debug,
    }
}
