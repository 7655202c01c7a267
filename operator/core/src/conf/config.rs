//! The typed view of a corosync 3 configuration.
//!
//! Interprets the keys that the operator manages. Anything ambiguous or unsupported is an error
//! that names the line.

use std::collections::{BTreeMap, BTreeSet};

use super::defaults::{PONG_COUNT, TOKEN_MILLIS, default_port, pings_millis, token_growth_millis};
use super::document::{Document, SectionView, Value};
use super::logging::LoggingOptions;
use super::old_transports::{is_knet, refuse_other_transports};
use super::options::{
    Cipher, Crypto, Hash, IpVersion, LinkMode, LinkOptions, TotemOptions, Transport,
};
use super::values::{
    ConfError, bad_value, first_version_for_pmxcfs, from_text, plain, plain_number, text,
};
use crate::conf::quorum::{Votes, expected};
use crate::ids::{ClusterName, ConfigVersion, LinkNumber, NodeId, NodeName};

/// The part of a corosync.conf that the operator manages.
///
/// `A` is the string type for addresses. Edits use `&str` to borrow them from the document.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Config<A = String> {
    /// `totem.cluster_name`.
    pub cluster_name: ClusterName,
    /// `totem.config_version`.
    pub version: ConfigVersion,
    /// The managed options in `totem`.
    pub totem: TotemOptions,
    /// Whether `totem.secauth` is exactly `on`. corosync treats any other value as off.
    pub secauth: bool,
    /// Whether `totem` has a `key` or a custom `keyfile`, so /etc/corosync/authkey is not used.
    pub key_elsewhere: bool,
    /// The `interface` sections of `totem`, by link.
    pub interfaces: BTreeMap<LinkNumber, Interface>,
    /// The nodes in file order, which is cmap's numbering. Never empty.
    pub nodes: Vec<Node<A>>,
    /// The `quorum` section.
    pub quorum: Quorum,
    /// The managed keys of `logging`.
    pub logging: LoggingOptions,
}

/// One `totem.interface` section.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Interface {
    /// The section's first line, counted from 1.
    pub line: usize,
    /// The link options that the section sets.
    pub options: LinkOptions,
}

/// One `nodelist.node` section.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Node<A = String> {
    /// The section's first line, counted from 1.
    pub line: usize,
    /// `name`: the host name. Proxmox VE always requires it, and corosync does with multiple links.
    pub name: NodeName,
    /// `nodeid`, 1 to 65535 with knet.
    pub id: NodeId,
    /// `quorum_votes` as written; see [`Node::votes`].
    pub quorum_votes: Option<u32>,
    /// `ringN_addr`, as written: an address or a host name. Every node has the same links.
    pub addresses: BTreeMap<LinkNumber, A>,
}

impl<A> Node<A> {
    /// Returns the node's votes, which default to 1.
    pub fn votes(&self) -> u32 {
        self.quorum_votes.unwrap_or(1)
    }
}

/// The `quorum` section. Its provider is `corosync_votequorum`.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Quorum {
    /// `expected_votes`: overrides the sum of the nodelist (pve.md 2.5).
    pub expected_votes: Option<u32>,
    /// `two_node`: implies `wait_for_all`.
    pub two_node: bool,
    /// The `device` section.
    pub device: Option<QuorumDevice>,
}

/// The `quorum.device` section.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct QuorumDevice {
    /// `model`; `net` is the only one in use.
    pub model: String,
    /// `votes`. `None` means the sum of the node votes minus 1, which breaks the ffsplit algorithm
    /// (corosync.md 1.7).
    pub votes: Option<u32>,
    /// `net.host`: the address of QNetd.
    pub host: Option<String>,
    /// `net.algorithm`.
    pub algorithm: Option<String>,
    /// `net.tls`.
    pub tls: Option<String>,
}

impl QuorumDevice {
    /// Returns the QDevice's votes: the configured value, or the nodes' total `of_nodes` minus 1.
    pub fn votes_of(&self, of_nodes: u64) -> u64 {
        self.votes.map_or_else(|| of_nodes.saturating_sub(1), u64::from)
    }

    /// Returns the keys and values, named relative to `quorum.device` as in cmap (`net.host`).
    pub fn pairs(&self) -> Vec<(&'static str, String)> {
        let Self { model, votes, host, algorithm, tls } = self;
        let net = [("net.host", host), ("net.algorithm", algorithm), ("net.tls", tls)];
        let net = net.into_iter().filter_map(|(key, value)| Some((key, value.clone()?)));
        let votes = votes.map(|votes| ("votes", votes.to_string()));
        [("model", model.clone())].into_iter().chain(votes).chain(net).collect()
    }
}

impl Config {
    /// The priority by which knet chooses a link. The default and 0 both count as 1.
    pub(crate) fn link_priority(&self, link: LinkNumber) -> u8 {
        self.link_options(link).priority.unwrap_or_default().max(1)
    }

    /// The link that carries the traffic in passive mode, if all of these are connected.
    pub fn preferred_link(&self, links: &BTreeSet<LinkNumber>) -> Option<LinkNumber> {
        links
            .iter()
            .copied()
            .max_by_key(|link| (self.link_priority(*link), std::cmp::Reverse(*link)))
    }

    /// Reads a document, and fails at the first invalid or unsupported setting.
    pub fn read(document: &Document) -> Result<Self, ConfError> {
        Self::read_as(document)
    }

    /// Parses the contents of a corosync.conf, and reads them like [`Self::read`].
    pub fn parse(file: &(impl AsRef<[u8]> + ?Sized)) -> Result<Self, ConfError> {
        Self::read(&Document::parse(file.as_ref()))
    }
}

impl<'d> Config<&'d str> {
    /// Reads a document for an edit of nodes or links, borrowing its addresses.
    ///
    /// Rejects udp and udpu: they have one link and no link status, so the edit could not be
    /// verified.
    pub(super) fn borrow(document: &'d Document) -> Result<Self, ConfError> {
        let config = Self::read_as(document)?;
        refuse_other_transports(&single(document, "totem")?)?;
        Ok(config)
    }
}

impl<'d, A: From<&'d str>> Config<A> {
    fn read_as(document: &'d Document) -> Result<Self, ConfError> {
        if let Some(problem) = document.problems().first() {
            return Err(problem.clone().into());
        }
        let totem = single(document, "totem")?;
        check_format(&totem)?;
        let version = read_version(document, &totem)?;
        let config = Self {
            cluster_name: cluster_name(&totem)?,
            version,
            totem: TotemOptions::read(&totem)?,
            secauth: totem.value("secauth").is_some_and(|value| value.bytes == b"on"),
            key_elsewhere: has_key_elsewhere(&totem),
            interfaces: read_interfaces(&totem)?,
            nodes: read_nodes(&single(document, "nodelist")?)?,
            quorum: read_quorum(&single(document, "quorum")?)?,
            logging: LoggingOptions::read(document),
        };
        refuse_knet_only_settings(&config, &totem)?;
        Ok(config)
    }
}

impl<A> Config<A> {
    pub fn node(&self, id: NodeId) -> Option<&Node<A>> {
        self.nodes.iter().find(|node| node.id == id)
    }

    /// Returns the options that are set for a link.
    pub fn link_options(&self, link: LinkNumber) -> LinkOptions {
        self.interfaces.get(&link).map(|interface| interface.options).unwrap_or_default()
    }

    /// Returns a link's ping interval and ping timeout in milliseconds. Unset values are derived
    /// from the token timeout (pve.md 2.5).
    pub fn pings_millis(&self, link: LinkNumber) -> (u32, u32) {
        let options = self.link_options(link);
        let pongs = options.pong_count.filter(|count| *count > 0).unwrap_or(PONG_COUNT);
        let (interval, timeout) = pings_millis(self.token_in_force_millis(), pongs);
        let interval = options.ping_interval_millis.unwrap_or(interval);
        (interval, options.ping_timeout_millis.unwrap_or(timeout))
    }

    /// Returns whether a link's ping interval is at least its ping timeout. Such a link flaps
    /// indefinitely (corosync.md 5.3).
    pub fn is_pinged_too_rarely(&self, link: LinkNumber) -> bool {
        let (interval, timeout) = self.pings_millis(link);
        interval >= timeout
    }

    /// Returns a link's UDP port, by default 5405 plus the link number (pve.md 2.5).
    pub fn port(&self, link: LinkNumber) -> u16 {
        self.link_options(link).port.unwrap_or(default_port(link))
    }

    /// Returns the effective cipher and hash. Only a default build of corosync 3.2 differs: it
    /// encrypts if the file has no settings (corosync.md 14).
    pub fn crypto(&self) -> Crypto {
        Crypto::in_force(self.secauth, &self.totem)
    }

    /// Returns the effective token timeout in milliseconds.
    pub fn token_in_force_millis(&self) -> u32 {
        let base = self.totem.token_millis.unwrap_or(TOKEN_MILLIS);
        base.saturating_add(self.token_growth_millis())
    }

    /// Returns the milliseconds that `token_coefficient` adds to the token timeout. corosync counts
    /// only nodes with a `ring0_addr`, so this is 0 without link 0 (corosync.md 6.2).
    pub fn token_growth_millis(&self) -> u32 {
        let counted = if self.has_link(LinkNumber::ZERO) { self.nodes.len() } else { 0 };
        token_growth_millis(self.totem.token_coefficient_millis, counted)
    }

    /// Returns the transport that corosync uses when started with this configuration.
    pub fn transport(&self) -> Transport {
        self.totem.transport.unwrap_or(Transport::Knet)
    }

    /// Returns the IP version used to resolve host names when corosync starts with this
    /// configuration.
    pub fn ip_version(&self) -> IpVersion {
        let default = match self.transport() {
            Transport::Knet | Transport::Udpu => IpVersion::Ipv6Then4,
            Transport::Udp => IpVersion::Ipv4,
        };
        self.totem.ip_version.unwrap_or(default)
    }

    /// Returns the knet link mode that corosync uses when started with this configuration.
    pub fn link_mode(&self) -> LinkMode {
        self.totem.link_mode.unwrap_or(LinkMode::Passive)
    }

    /// Whether the nodes have addresses on this link.
    pub fn has_link(&self, link: LinkNumber) -> bool {
        self.nodes.first().is_some_and(|node| node.addresses.contains_key(&link))
    }

    /// Returns the configured links, which are the same for every node.
    pub fn links(&self) -> BTreeSet<LinkNumber> {
        self.nodes.first().into_iter().flat_map(|node| node.addresses.keys().copied()).collect()
    }
}

/// Returns the top-level section with this name, which must occur exactly once.
pub(super) fn single<'a>(
    document: &'a Document,
    name: &'static str,
) -> Result<SectionView<'a>, ConfError> {
    only(&document.root(), name)?.ok_or(ConfError::NoSection(name))
}

/// Returns the child section with this name, or an error if there are several.
fn only<'a>(parent: &SectionView<'a>, name: &str) -> Result<Option<SectionView<'a>>, ConfError> {
    let mut sections = parent.sections(name);
    let first = sections.next();
    match sections.next() {
        Some(second) => {
            Err(ConfError::RepeatedSection { line: second.line(), section: name.to_owned() })
        }
        None => Ok(first),
    }
}

pub(super) fn cluster_name(totem: &SectionView<'_>) -> Result<ClusterName, ConfError> {
    let expected = "1 to 15 letters, digits or inner hyphens";
    totem.required("cluster_name", totem.parsed("cluster_name", expected, from_text))
}

fn has_key_elsewhere(totem: &SectionView<'_>) -> bool {
    let file = totem.value("keyfile").map(|value| value.bytes);
    file.is_some_and(|file| file != b"/etc/corosync/authkey") || totem.value("key").is_some()
}

pub(super) fn check_format(totem: &SectionView<'_>) -> Result<(), ConfError> {
    let is_two = |bytes: &[u8]| (bytes == b"2").then_some(());
    totem.required("version", totem.parsed("version", "2", is_two))
}

pub(super) fn read_version(
    document: &Document,
    totem: &SectionView<'_>,
) -> Result<ConfigVersion, ConfError> {
    let number = totem.number("config_version");
    let corosync = ConfigVersion(totem.required("config_version", number)?);
    let pmxcfs = first_version_for_pmxcfs(document.as_bytes());
    if pmxcfs == Some(corosync) {
        return Ok(corosync);
    }
    let pmxcfs = pmxcfs.map_or_else(|| "nothing".to_owned(), |version| version.to_string());
    Err(ConfError::VersionsDisagree { corosync, pmxcfs })
}

fn read_interfaces(totem: &SectionView<'_>) -> Result<BTreeMap<LinkNumber, Interface>, ConfError> {
    let mut interfaces = BTreeMap::new();
    let is_knet = is_knet(totem);
    for section in totem.sections("interface") {
        let (link, interface) = read_interface(&section, is_knet)?;
        if interfaces.insert(link, interface).is_some() {
            let what = format!("linknumber {link}");
            return Err(ConfError::Twice { line: section.line(), what });
        }
    }
    Ok(interfaces)
}

/// Reads one `interface` section.
///
/// Proxmox VE 5 wrote `ringnumber` instead of `linknumber`, and many clusters run corosync 3 with
/// such a file. The two are equivalent for ring 0, and for udp and udpu, which have one link.
/// corosync 3 also applies the section of any other ring to link 0 (corosync.md 11).
pub(super) fn read_interface(
    section: &SectionView<'_>,
    is_knet: bool,
) -> Result<(LinkNumber, Interface), ConfError> {
    let ring = section.value("ringnumber");
    let is_other_ring = ring.is_some_and(|ring| plain_number(ring.bytes) != Some(0));
    if is_knet && is_other_ring && section.value("linknumber").is_none() {
        refuse_key(
            section,
            "ringnumber",
            "corosync 3 applies this section to link 0; use `linknumber`",
        )?;
    }
    refuse_key(section, "knet_transport", "only the default knet transport, udp, can be managed")?;
    let number = |bytes: &[u8]| link_number(plain_number(bytes)?);
    let number = section.parsed("linknumber", "a link number from 0 to 7", number);
    let is_zero = !is_knet || ring.is_some();
    let number = number.map(|link| link.or_else(|| is_zero.then_some(LinkNumber::ZERO)));
    let link = section.required("linknumber", number)?;
    Ok((link, Interface { line: section.line(), options: LinkOptions::read(section)? }))
}

fn refuse_key(section: &SectionView<'_>, key: &str, why: &'static str) -> Result<(), ConfError> {
    let refused = |line| ConfError::NotUnderstood { line, what: key.to_owned(), why };
    section.value(key).map_or(Ok(()), |value| Err(refused(value.line)))
}

fn link_number(number: u64) -> Option<LinkNumber> {
    LinkNumber::try_from(u32::try_from(number).ok()?).ok()
}

pub(super) fn read_nodes<'d, A: From<&'d str>>(
    nodelist: &SectionView<'d>,
) -> Result<Vec<Node<A>>, ConfError> {
    let mut nodes: Vec<Node<A>> = Vec::with_capacity(nodelist.all_sections().count());
    for section in nodelist.sections("node") {
        nodes.push(read_node(&section)?);
    }
    if let Some(Node { line, id, .. }) = repeated(&nodes, |node| node.id) {
        return Err(ConfError::Twice { line: *line, what: format!("nodeid {id}") });
    }
    if let Some(Node { line, name, .. }) = repeated(&nodes, short_first) {
        return Err(ConfError::Twice { line: *line, what: format!("node {name}") });
    }
    if nodes.iter().all(|node| node.addresses.is_empty()) {
        return Err(ConfError::NoNodes);
    }
    match uneven(&nodes) {
        Some((Node { line, id, .. }, link)) => {
            Err(ConfError::UnevenLinks { line: *line, node: *id, link })
        }
        None => Ok(nodes),
    }
}

/// Sort key that puts `n9` before `n10`, so that a typical nodelist is already sorted.
fn short_first<A>(node: &Node<A>) -> (usize, &str) {
    (node.name.as_str().len(), node.name.as_str())
}

/// Finds the first node that lacks a link that another node has, and returns both.
fn uneven<A>(nodes: &[Node<A>]) -> Option<(&Node<A>, LinkNumber)> {
    let is_same = |pair: &[Node<A>]| pair[0].addresses.keys().eq(pair[1].addresses.keys());
    if nodes.windows(2).all(is_same) {
        return None;
    }
    let all: BTreeSet<_> = nodes.iter().flat_map(|node| node.addresses.keys().copied()).collect();
    let lacks =
        |node: &Node<A>| all.iter().copied().find(|link| !node.addresses.contains_key(link));
    nodes.iter().find_map(|node| Some((node, lacks(node)?)))
}

/// Finds the first node whose key, as returned by `of`, duplicates that of an earlier node.
fn repeated<'a, A, T: Ord>(
    nodes: &'a [Node<A>],
    of: impl Fn(&'a Node<A>) -> T,
) -> Option<&'a Node<A>> {
    if nodes.iter().map(&of).is_sorted_by(T::lt) {
        return None;
    }
    let mut all: Vec<(T, usize)> = nodes.iter().map(of).zip(0..).collect();
    all.sort_unstable();
    let twice = all.windows(2).filter(|pair| pair[0].0 == pair[1].0).map(|pair| pair[1].1);
    twice.min().map(|at| &nodes[at])
}

pub(super) fn read_node<'d, A: From<&'d str>>(
    section: &SectionView<'d>,
) -> Result<Node<A>, ConfError> {
    let mut name = None;
    let mut id = None;
    let mut votes = None;
    let mut addresses = BTreeMap::new();
    for (key, value) in section.keys() {
        match key {
            b"name" => name = Some(value),
            b"nodeid" => id = Some(value),
            b"quorum_votes" => votes = Some(value),
            _ => {
                if let Some((link, address)) = read_address(key, value)? {
                    addresses.insert(link, address.into());
                }
            }
        }
    }
    let knet_id =
        |bytes: &[u8]| NodeId::try_from(u32::from(u16::try_from(plain_number(bytes)?).ok()?)).ok();
    let name = name.map(|v| v.parsed("name", "a valid Proxmox VE node name", from_text));
    let id = id.map(|v| v.parsed("nodeid", "a number from 1 to 65535", knet_id));
    Ok(Node {
        line: section.line(),
        name: section.required("name", name.transpose())?,
        id: section.required("nodeid", id.transpose())?,
        quorum_votes: votes.map(|votes| votes.number("quorum_votes")).transpose()?,
        addresses,
    })
}

/// Returns the link and address if this node key is a `ringN_addr`, and `None` for other keys.
fn read_address<'d>(
    key: &[u8],
    value: Value<'d>,
) -> Result<Option<(LinkNumber, &'d str)>, ConfError> {
    let Some(kind) = key.strip_suffix(b"_addr") else { return Ok(None) };
    let not_understood =
        |why| Err(ConfError::NotUnderstood { line: value.line, what: text(key), why });
    if kind.starts_with(b"link") {
        // PVE matches (ring|link)N_addr, corosync only knows ringN_addr (pve.md 1.1).
        return not_understood("corosync ignores it, but Proxmox VE reads it as an address");
    }
    let Some(number) = kind.strip_prefix(b"ring") else { return Ok(None) };
    let Some(link) = plain_number(number).and_then(link_number) else {
        return not_understood("corosync only supports links 0 to 7");
    };
    match plain(value.bytes) {
        Some(address) => Ok(Some((link, address))),
        None => Err(bad_value(&text(key), value, "an address or a host name")),
    }
}

pub(super) fn read_quorum(quorum: &SectionView<'_>) -> Result<Quorum, ConfError> {
    let expected = "corosync_votequorum";
    let provider = |bytes: &[u8]| (bytes == b"corosync_votequorum").then_some(());
    quorum.required("provider", quorum.parsed("provider", expected, provider))?;
    let flag = |bytes: &[u8]| match bytes {
        b"0" => Some(false),
        b"1" => Some(true),
        _ => None,
    };
    let device = only(quorum, "device")?;
    Ok(Quorum {
        expected_votes: quorum.number("expected_votes")?,
        two_node: quorum.parsed("two_node", "0 or 1", flag)?.unwrap_or(false),
        device: device.map(|device| read_device(&device)).transpose()?,
    })
}

fn read_device(device: &SectionView<'_>) -> Result<QuorumDevice, ConfError> {
    let model = device.text("model");
    let net = only(device, "net")?;
    let text = |key| net.as_ref().map(|net| net.text(key)).transpose().map(Option::flatten);
    Ok(QuorumDevice {
        model: device.required("model", model)?,
        votes: device.number("votes")?,
        host: text("host")?,
        algorithm: text("algorithm")?,
        tls: text("tls")?,
    })
}

impl Config {
    /// The votes of each node.
    pub(crate) fn node_votes(&self) -> Votes {
        self.nodes.iter().map(|node| (node.id, node.votes())).collect()
    }

    /// The QDevice's configured votes, whether or not it provides them now.
    pub(crate) fn qdevice_votes(&self) -> u64 {
        let of_nodes = expected(&self.node_votes());
        self.quorum.device.as_ref().map_or(0, |device| device.votes_of(of_nodes))
    }
}

/// Rejects encryption or extra links with udp and udpu, because corosync does not start with them
/// (corosync.md 11). The running daemons may have started before the setting was added.
fn refuse_knet_only_settings<A>(
    config: &Config<A>,
    totem: &SectionView<'_>,
) -> Result<(), ConfError> {
    let Some(transport) = totem.value("transport").filter(|_| !config.transport().is_knet()) else {
        return Ok(());
    };
    let Crypto { cipher, hash } = config.crypto();
    let why = if (cipher, hash) != (Cipher::None, Hash::None) {
        "corosync cannot start with it and `secauth: on`, `crypto_cipher` or `crypto_hash`"
    } else if config.links() != BTreeSet::from([LinkNumber::ZERO]) {
        "corosync cannot start with it and any link other than link 0"
    } else {
        return Ok(());
    };
    let what = format!("transport: {}", text(transport.bytes));
    Err(ConfError::NotUnderstood { line: transport.line, what, why })
}
