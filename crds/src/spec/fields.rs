//! One row for each field of the spec: where its value lives, its default, and how it is reset.
//!
//! A field is named by its path, with the keys of lists in brackets: `spec.links[1].priority`.

use pvecm_core::conf::UnsetKey;
use pvecm_core::ids::LinkNumber;

use self::Home::{Corosync, Datacenter, Hosts, Nodelist, Policy, Request, SpecFirst};
use crate::cluster::{Cipher, Crypto};

/// How a setting gets its earlier value back.
#[derive(Debug, Clone, Copy)]
pub(crate) enum Reset {
    /// The operator plans as if the spec stated that value. corosync cannot drop these keys at a
    /// reload, or the spec has a word for "not set".
    Value,
    /// Likewise, but a key that was not set is removed.
    ValueOrKey(UnsetKey),
    /// Like `ValueOrKey`, for this key of a link.
    ValueOrLinkKey(&'static str),
    /// Only an administrator knows whether the earlier addresses still work, and what uses the new ones.
    Manual,
}

/// Where the value of a field lives.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Home {
    /// A setting in corosync.conf.
    Corosync,
    /// Who the nodes of corosync.conf are, and their addresses. A spec can say that in several ways.
    Nodelist,
    /// corosync.conf has it, but the spec knows it better: the file does not say whose witness votes.
    SpecFirst,
    /// A line of datacenter.cfg.
    Datacenter,
    /// The own files of the hosts.
    Hosts,
    /// Only the spec has it.
    Policy,
    /// A request about one moment of one cluster.
    Request,
}

/// What the hosts use while they have no value for a setting.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Unset {
    /// This default of corosync.
    Default(&'static str),
    /// corosync derives the value from the token timeout. No spec can say that, so only `Revert`
    /// leads back, by removing the key.
    Derived,
    /// The hosts always report a value.
    Never,
}

/// A row of the table.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Field {
    pub path: &'static str,
    pub home: Home,
    pub unset: Unset,
    /// `None` if nothing stays on the hosts when the field leaves the spec, or if it is part of a
    /// setting that has its own row.
    pub reset: Option<Reset>,
}

const fn plain(path: &'static str, home: Home) -> Field {
    Field { path, home, unset: Unset::Never, reset: None }
}

const fn setting(path: &'static str, home: Home, reset: Reset) -> Field {
    Field { path, home, unset: Unset::Never, reset: Some(reset) }
}

/// A setting that corosync.conf may lack.
const fn key(path: &'static str, unset: Unset, key: UnsetKey) -> Field {
    Field { path, home: Corosync, unset, reset: Some(Reset::ValueOrKey(key)) }
}

const fn link_key(path: &'static str, unset: Unset, key: &'static str) -> Field {
    Field { path, home: Corosync, unset, reset: Some(Reset::ValueOrLinkKey(key)) }
}

pub(crate) const LINK: &str = "spec.links[]";
pub(crate) const NETWORK: &str = "spec.networks[]";
pub(crate) const DEVICE: &str = "spec.quorum.device";

pub(super) const FIELDS: &[Field] = &[
    plain("spec.clusterName", SpecFirst),
    plain("spec.nodes[].name", Nodelist),
    plain("spec.nodes[].hostRef.name", Nodelist),
    plain("spec.nodes[].nodeId", Nodelist),
    setting("spec.nodes[].votes", Corosync, Reset::Value),
    plain("spec.nodes[].addresses[].link", Nodelist),
    setting("spec.nodes[].addresses[].address", Nodelist, Reset::Manual),
    setting("spec.nodes[].managementAddress", Hosts, Reset::Manual),
    plain("spec.nodes[].interfaces[].network", Hosts),
    plain("spec.nodes[].interfaces[].name", Hosts),
    plain("spec.nodes[].interfaces[].address", Hosts),
    plain("spec.nodes[].previousName", Request),
    setting(LINK, Nodelist, Reset::Manual),
    plain("spec.links[].number", Nodelist),
    setting("spec.links[].network", Nodelist, Reset::Manual),
    link_key("spec.links[].priority", Unset::Default("1"), "knet_link_priority"),
    link_key("spec.links[].pingIntervalMillis", Unset::Derived, "knet_ping_interval"),
    link_key("spec.links[].pingTimeoutMillis", Unset::Derived, "knet_ping_timeout"),
    link_key("spec.links[].pingPrecision", Unset::Default("2048"), "knet_ping_precision"),
    link_key("spec.links[].pongCount", Unset::Default("2"), "knet_pong_count"),
    setting("spec.links[].port", Corosync, Reset::Value),
    plain("spec.links[].limits.roundTripMillis", Policy),
    plain("spec.links[].limits.lossPercent", Policy),
    setting(NETWORK, Hosts, Reset::Manual),
    plain("spec.networks[].network", Hosts),
    plain("spec.networks[].interface", Hosts),
    setting("spec.networks[].mtuBytes", Hosts, Reset::Manual),
    setting("spec.management.network", Hosts, Reset::Manual),
    setting("spec.management.gateway", Hosts, Reset::Manual),
    key("spec.totem.tokenMillis", Unset::Default("3000"), UnsetKey::Token),
    key("spec.totem.tokenCoefficientMillis", Unset::Default("650"), UnsetKey::TokenCoefficient),
    key("spec.totem.consensusMillis", Unset::Derived, UnsetKey::Consensus),
    key("spec.totem.mtuBytes", Unset::Default("0"), UnsetKey::Totem("knet_mtu")),
    setting("spec.totem.compression.model", Corosync, Reset::Value),
    key(
        "spec.totem.compression.thresholdBytes",
        Unset::Default("100"),
        UnsetKey::Totem("knet_compression_threshold"),
    ),
    key(
        "spec.totem.compression.level",
        Unset::Default("0"),
        UnsetKey::Totem("knet_compression_level"),
    ),
    setting("spec.totem.transport", Corosync, Reset::Value),
    setting("spec.totem.linkMode", Corosync, Reset::Value),
    setting("spec.totem.ipVersion", Corosync, Reset::Value),
    setting("spec.totem.crypto", Corosync, Reset::Value),
    plain("spec.totem.crypto.cipher", Corosync),
    plain("spec.totem.crypto.hash", Corosync),
    plain("spec.totem.keyGeneration", Request),
    plain("spec.totem.obsoleteKeys", Policy),
    key("spec.logging.debug", Unset::Default("Disabled"), UnsetKey::Logging("debug")),
    key("spec.logging.toSyslog", Unset::Default("true"), UnsetKey::Logging("to_syslog")),
    key(
        "spec.logging.syslogPriority",
        Unset::Default("Info"),
        UnsetKey::Logging("syslog_priority"),
    ),
    setting(DEVICE, SpecFirst, Reset::Value),
    plain("spec.quorum.device.type", SpecFirst),
    plain("spec.quorum.device.hostRef.name", SpecFirst),
    plain("spec.quorum.device.address", SpecFirst),
    plain("spec.quorum.device.certificatesSecretRef.name", SpecFirst),
    plain("spec.quorum.device.algorithm", SpecFirst),
    plain("spec.quorum.device.certificateGeneration", Request),
    setting("spec.migration.type", Datacenter, Reset::Value),
    setting("spec.migration.network", Datacenter, Reset::Value),
    plain("spec.migration.unencryptedTraffic", Datacenter),
    setting("spec.replication.type", Datacenter, Reset::Value),
    setting("spec.replication.network", Datacenter, Reset::Value),
    plain("spec.replication.unencryptedTraffic", Datacenter),
    plain("spec.rollout.approval", Policy),
    plain("spec.rollout.maxRisk", Policy),
    plain("spec.rollout.highAvailability", Policy),
    plain("spec.rollout.confirmTimeoutSeconds", Policy),
    plain("spec.rollout.drift", Policy),
    plain("spec.rollout.removal", Policy),
    plain("spec.rollout.removedSettings", Policy),
    plain("spec.rollout.paused", Request),
    plain("spec.deletionPolicy", Policy),
    plain("spec.notifications.enabled", Policy),
    plain("spec.notifications.delaySeconds", Policy),
    plain("spec.repairs.enabled", Policy),
    plain("spec.repairs.chosenConfig", Request),
    plain("spec.repairs.keepLost", Request),
    plain("spec.repairs.keepCurrent", Request),
    plain("spec.repairs.restoreGuests", Request),
    plain("spec.repairs.reissueAuthority", Request),
    plain("spec.acceptedRisks", Policy),
    plain("spec.acceptedProblems[].code", Policy),
    plain("spec.acceptedProblems[].node", Policy),
    plain("spec.acceptedProblems[].at", Policy),
    plain("spec.acceptedUses", Request),
    plain("spec.maintenanceRun.generation", Request),
    plain("spec.maintenanceRun.kind", Request),
    plain("spec.maintenanceRun.nodes", Request),
    plain("spec.maintenanceRun.options.allowQuorumLoss", Request),
    plain("spec.maintenanceRun.options.allowRestart", Request),
    plain("spec.maintenanceRun.options.allowShutdown", Request),
    plain("spec.maintenanceRun.options.ignoreCeph", Request),
    plain("spec.maintenanceRun.options.noHa", Request),
    plain("spec.maintenanceRun.options.noMigration", Request),
    plain("spec.maintenanceRun.options.noNoout", Request),
    plain("spec.maintenanceRun.options.withLocalDisks", Request),
    plain("spec.maintenanceRun.timeoutSeconds", Request),
    plain("spec.fileHistory.enabled", Policy),
    plain("spec.fileHistory.maxAgeDays", Policy),
    plain("spec.fileHistory.maxSizeMiB", Policy),
    plain("spec.outsideCopy.enabled", Policy),
    plain("spec.outsideCopy.storage", Policy),
    plain("spec.outsideCopy.recipient", Policy),
    plain("spec.outsideCopy.keepDaily", Policy),
];

/// The row of a field.
pub(crate) fn row(field: &str) -> Option<&'static Field> {
    let shape = shape(field);
    FIELDS.iter().find(|row| row.path == shape)
}

/// The homes of all fields in a section or a list.
pub(super) fn homes_in(section: &str) -> impl Iterator<Item = Home> {
    let is_inside = move |row: &&Field| {
        let rest = row.path.strip_prefix(section);
        rest.is_some_and(|rest| rest.is_empty() || rest.starts_with(['.', '[']))
    };
    FIELDS.iter().filter(is_inside).map(|row| row.home)
}

/// How a field is reset. `None` if it is no setting that stays on the hosts.
pub(crate) fn reset_of(field: &str) -> Option<Reset> {
    row(field)?.reset
}

/// The key to remove from corosync.conf if this setting is to be unset.
pub(crate) fn unset_key(field: &str) -> Option<UnsetKey> {
    match reset_of(field)? {
        Reset::ValueOrKey(key) => Some(key),
        Reset::ValueOrLinkKey(name) => {
            let number: u32 = list_keys(field).next()?.parse().ok()?;
            Some(UnsetKey::Link(LinkNumber::try_from(number).ok()?, name))
        }
        Reset::Value | Reset::Manual => None,
    }
}

/// A path without the keys of its lists.
pub(crate) fn shape(field: &str) -> String {
    field.split(['[', ']']).step_by(2).collect::<Vec<_>>().join("[]")
}

/// The keys of the lists in a path.
pub(crate) fn list_keys(field: &str) -> impl Iterator<Item = &str> {
    field.split(['[', ']']).skip(1).step_by(2)
}

/// Whether a value of a setting lets traffic between the nodes pass unencrypted.
pub(crate) fn is_unencrypted(field: &str, value: Option<&str>) -> bool {
    match (field, value) {
        ("spec.migration.type" | "spec.replication.type", Some("Insecure"))
        | ("spec.totem.transport", Some("Udp" | "Udpu")) => true,
        ("spec.totem.crypto", Some(crypto)) => {
            serde_json::from_str(crypto).is_ok_and(|crypto: Crypto| crypto.cipher == Cipher::None)
        }
        _other => false,
    }
}
