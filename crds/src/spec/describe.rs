//! Describes a running cluster, or one corosync.conf, in the fields of the spec.

use std::collections::BTreeMap;
use std::net::IpAddr;

use ipnet::IpNet;
use pvecm_core::conf::{self, LoggingOptions, TotemOptions};
use pvecm_core::ids::HostName;
use pvecm_core::pve::datacenter::{self, Traffic, TransferWish};
use pvecm_core::situation::desired::{DesiredCluster, DesiredLink, DesiredNode};
use pvecm_core::situation::observed::HostView;
use pvecm_core::situation::qdevice::{DesiredDevice, DeviceWish, Voter};

use crate::cluster::{
    Compression, Crypto, Device, DeviceType, Link, LinkAddress, Logging, Node, PveClusterSpec,
    Quorum, SyslogPriority, Totem, Transfer, TransferType,
};
use crate::reference::{HostRef, SecretRef};

/// What is known about a cluster. It says nothing about the fields that it does not know.
#[derive(Debug, Clone)]
pub struct Description {
    /// The spec that adopts the cluster.
    pub(super) spec: PveClusterSpec,
    /// The lines of datacenter.cfg that are known. The type `Default` says that there is none.
    pub(super) lines: BTreeMap<Traffic, Transfer>,
    /// The management addresses that are known, by node name.
    pub(super) addresses: BTreeMap<String, IpNet>,
}

impl Description {
    /// The description of one corosync.conf, from the spec that adopts it.
    pub const fn of_file(spec: PveClusterSpec) -> Self {
        Self { spec, lines: BTreeMap::new(), addresses: BTreeMap::new() }
    }

    /// Adds what the hosts report about datacenter.cfg.
    pub fn with_lines(mut self, hosts: &BTreeMap<HostName, HostView>) -> Self {
        let file =
            hosts.values().find_map(|view| view.datacenter.as_ref().filter(|_| view.quorate));
        for traffic in Traffic::ALL {
            if let Some(Ok(line)) = file.map(|file| file.line(traffic)) {
                let wish = line.map_or(TransferWish::NoLine, TransferWish::Line);
                self.lines.insert(traffic, transfer(wish));
            }
        }
        self
    }

    /// Adds the management addresses that the hosts report.
    pub fn with_addresses(mut self, hosts: &BTreeMap<HostName, HostView>) -> Self {
        for view in hosts.values() {
            self.addresses.extend(name_address(view).map(|own| (view.hostname.clone(), own)));
        }
        self
    }

    /// The spec that adopts the cluster.
    pub const fn spec(&self) -> &PveClusterSpec {
        &self.spec
    }
}

/// The address that a host's name resolves to, with its prefix length.
pub fn name_address(view: &HostView) -> Option<IpNet> {
    let own = |ip: &IpAddr| view.addresses.iter().find(|net| net.addr() == *ip).copied();
    view.fitness.name_addresses.iter().flatten().find_map(own)
}

/// The spec of a `PveCluster` with this name and desired state.
pub(crate) fn spec_of(name: &str, desired: &DesiredCluster) -> PveClusterSpec {
    let nodes = desired.nodes.iter().map(node).collect();
    let links = desired.links.iter().map(link).collect();
    let line = |traffic| desired.datacenter.get(&traffic).copied().map(transfer);
    PveClusterSpec {
        cluster_name: Some(desired.name.to_string()).filter(|real| real != name),
        totem: Some(totem(&desired.totem)).filter(|totem| *totem != Totem::default()),
        logging: Some(logging(desired.logging)).filter(|logging| *logging != Logging::default()),
        quorum: desired.device.as_ref().map(|wish| Quorum { device: Some(device(wish)) }),
        migration: line(Traffic::Migration),
        replication: line(Traffic::Replication),
        ..PveClusterSpec::of_nodes(nodes, links)
    }
}

/// Converts a line of an existing cluster's datacenter.cfg to its spec form.
pub fn transfer(desired: TransferWish) -> Transfer {
    match desired {
        TransferWish::NoLine => Transfer::of_type(TransferType::Default, None),
        TransferWish::Type(kind) => Transfer::of_type(kind.into(), None),
        TransferWish::Line(datacenter::Transfer { kind, network }) => {
            let none = || Transfer::NO_NETWORK.to_owned();
            let network = network.map_or_else(none, |network| network.to_string());
            Transfer::of_type(kind.into(), Some(network))
        }
    }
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
    let none = Device::of_type(DeviceType::None);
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
