//! CEL validation rules, which the API server checks without knowing the hosts.
//!
//! No rule detects two nodes with the same address, because a pairwise comparison exceeds the API
//! server's cost limit for a full-size object. [`crate::convert::desired`] checks that instead.

use kube::core::cel::Rule;

/// The name of the `PveHost` of node `$n`.
macro_rules! host_of {
    ($n:literal) => {
        concat!("(has(", $n, ".hostRef) ? ", $n, ".hostRef.name : ", $n, ".name.lowerAscii())")
    };
}

/// A running cluster cannot be renamed: corosync keeps its name, and certificates contain it. The
/// rule compares the effective names, so it also applies when `clusterName` is first set. A name that the
/// hosts do not have can be corrected, as after the object was renamed in Git.
pub(super) fn name_stays() -> Rule {
    Rule::new(
        "(has(self.spec.clusterName) ? self.spec.clusterName : self.metadata.name) == \
         (has(oldSelf.spec.clusterName) ? oldSelf.spec.clusterName : oldSelf.metadata.name) || \
         has(oldSelf.status) && has(oldSelf.status.conditions) && \
         oldSelf.status.conditions.exists(c, c.reason == 'ForeignCluster')",
    )
    .message("the cluster's name (`spec.clusterName`, else `metadata.name`) is immutable, unless its hosts have another one")
}

/// Without `clusterName` the object's name is used, which may be too long or contain dots. The
/// object's name is also a label value on every change, which limits it to 63 characters.
pub(super) fn own_name_fits() -> Rule {
    Rule::new(
        "self.metadata.name.size() <= 63 && (has(self.spec.clusterName) || \
         (self.metadata.name.size() <= 15 && !self.metadata.name.contains('.')))",
    )
    .message(
        "`spec.clusterName` is needed where `metadata.name` has dots or more than 15 characters; \
         `metadata.name` must not have more than 63 characters",
    )
}

/// Two nodes with the same ID would push each other out of the membership.
pub(super) fn node_ids_differ() -> Rule {
    Rule::new(
        "self.nodes.all(n, !has(n.nodeId) || self.nodes.exists_one(m, has(m.nodeId) && m.nodeId \
         == n.nodeId))",
    )
    .message("every `nodeId` must be given to one node only")
}

/// One machine cannot be two nodes.
pub(super) fn hosts_differ() -> Rule {
    Rule::new(concat!(
        "self.nodes.all(n, self.nodes.exists_one(m, ",
        host_of!("m"),
        " == ",
        host_of!("n"),
        "))"
    ))
    .message("every node needs a `PveHost` of its own: `hostRef`, else its name in lower case")
}

/// An address on a link that no other node has would never connect.
pub(super) fn addresses_have_links() -> Rule {
    Rule::new(
        "!has(self.links) || self.links.size() == 0 || self.nodes.all(n, !has(n.addresses) || \
         n.addresses.all(a, self.links.exists(l, l.number == a.link)))",
    )
    .message("`addresses` must name links that are listed in `links`")
}

/// corosync refuses a file in which the nodes have different numbers of links.
pub(super) fn links_have_addresses() -> Rule {
    Rule::new(
        "!has(self.links) || self.links.all(l, has(l.network) || self.nodes.all(n, \
         has(n.addresses) && n.addresses.exists(a, a.link == l.number)))",
    )
    .message("a link without `network` needs an address in every node's `addresses`")
}

/// corosync refuses more than one link on the udp and udpu transports.
pub(super) fn old_transports_have_one_link() -> Rule {
    Rule::new(
        "!has(self.totem) || !has(self.totem.transport) || self.totem.transport == 'Knet' || \
         ((!has(self.links) || self.links.size() <= 1) && self.nodes.all(n, !has(n.addresses) || \
         n.addresses.size() <= 1))",
    )
    .message("the transports Udp and Udpu have one link only")
}

/// corosync refuses a link priority on the udp and udpu transports.
pub(super) fn old_transports_have_no_priority() -> Rule {
    Rule::new(
        "!has(self.totem) || !has(self.totem.transport) || self.totem.transport == 'Knet' || \
         !has(self.links) || self.links.all(l, !has(l.priority))",
    )
    .message("`priority` needs the transport Knet")
}

/// A QNetd host (witness) that is also a cluster node would fail together with the cluster.
pub(super) fn witness_is_no_member() -> Rule {
    Rule::new(concat!(
        "!has(self.quorum) || !has(self.quorum.device) || !has(self.quorum.device.hostRef) || ",
        "self.nodes.all(n, ",
        host_of!("n"),
        " != self.quorum.device.hostRef.name)"
    ))
    .message("`quorum.device.hostRef` must not be one of the `nodes`")
}

/// corosync never sees a link's network, so nothing else would catch a typo in it.
pub(super) fn is_network() -> Rule {
    Rule::new("isCIDR(self) && cidr(self) == cidr(self).masked()")
        .message("must be a network in CIDR form without host bits, such as 10.0.0.0/24")
}

/// One address of a host would belong to both links. Earlier releases stored such a spec and stalled.
/// The rule is on `links` and not on the spec, because the API server skips the rule of a value that
/// an update leaves unchanged (ratcheting).
pub(super) fn link_networks_are_disjoint() -> Rule {
    Rule::new(
        "self.all(a, !has(a.network) || !isCIDR(a.network) || self.all(b, b.number == a.number || \
         !has(b.network) || !isCIDR(b.network) || !cidr(a.network).containsCIDR(cidr(b.network))))",
    )
    .message("the networks of two links overlap; give each link its own `network`")
}

/// Proxmox VE accepts host bits in a migration network, so an adopted one may have them. It
/// requires a prefix of at least 8 bits.
pub(super) fn is_transfer_network() -> Rule {
    Rule::new("self == 'None' || (isCIDR(self) && cidr(self).prefixLength() >= 8)").message(
        "must be None, or a network in CIDR form with a mask of at least 8 bits, such as \
         10.0.0.0/24",
    )
}

/// `Default` means no line in datacenter.cfg, and then there is no place for a network.
pub(super) fn transfer_network_has_type() -> Rule {
    Rule::new("!has(self.network) || self.type != 'Default'")
        .message("`network` needs `type` Secure or Insecure")
}

/// With `type: Insecure` an eavesdropper could read the guests' memory, so it must not be enabled
/// by accident.
pub(super) fn in_the_clear_is_accepted() -> Rule {
    Rule::new("self.type != 'Insecure' || has(self.unencryptedTraffic)").message(
        "`type` Insecure sends guest memory, including passwords and keys, over the network \
         unencrypted: it needs `unencryptedTraffic: Accepted`",
    )
}

/// corosync refuses a cipher without a hash, and a hash without a cipher is usually a mistake.
pub(super) fn cipher_and_hash() -> Rule {
    Rule::new("(self.cipher == 'None') == (self.hash == 'None')")
        .message("`cipher` and `hash` must both be None or both be given")
}

/// corosync refuses to encrypt on the udp and udpu transports.
pub(super) fn crypto_needs_knet() -> Rule {
    Rule::new(
        "!has(self.transport) || self.transport == 'Knet' || !has(self.crypto) || \
         self.crypto.cipher == 'None'",
    )
    .message("`crypto` needs the transport Knet")
}

/// The fields that belong to `type: Managed`.
pub(super) fn managed_device() -> Rule {
    Rule::new("(self.type == 'Managed') == has(self.hostRef)")
        .message("`hostRef` must be given with `type` Managed and with no other")
}

/// The fields that belong to `type: External`.
pub(super) fn external_device() -> Rule {
    Rule::new(
        "(self.type == 'External') == has(self.certificatesSecretRef) && (self.type != 'External' \
         || has(self.address))",
    )
    .message(
        "`address` and `certificatesSecretRef` must be given with `type` External, the latter \
         with no other",
    )
}

/// `type: None` has no address.
pub(super) fn address_has_device() -> Rule {
    Rule::new("self.type != 'None' || !has(self.address)")
        .message("`address` needs `type` Managed or External")
}

/// `type: None` has no certificates.
pub(super) fn certificates_have_device() -> Rule {
    Rule::new("self.type != 'None' || !has(self.certificateGeneration)")
        .message("`certificateGeneration` needs `type` Managed or External")
}

/// `type: None` has no algorithm.
pub(super) fn algorithm_has_device() -> Rule {
    Rule::new("self.type != 'None' || !has(self.algorithm)")
        .message("`algorithm` needs `type` Managed or External")
}
