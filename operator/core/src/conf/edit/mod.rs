//! Edits of a corosync.conf. Each changes only the lines that it must, and fails if its target is
//! missing or already exists.
//!
//! Every function returns a new document. Edits of nodes and links first read the document as a
//! [`Config`], and fail if that fails.
//! No edit increments the version: call [`bump`] or [`set_version`] once per new file.

mod links;
mod qdevice;
mod transport;

pub(super) use links::unset_link_option;
pub use links::{
    add_link, remove_link, set_addresses, set_link_options, set_priority, unset_ping_interval,
};
pub use qdevice::{count_nodes_alone, remove_device, set_device};
pub(crate) use qdevice::{discard_device, suspend_device};
pub use transport::set_transport;

use super::config::{Config, Node};
use super::convert::ConvertError;
use super::create::{NodeEntry, address_key};
use super::document::{Document, SectionPath, SectionView};
use super::duplicate_addresses::{taken, twice};
use super::logging::{self, LoggingOptions};
use super::options::TotemOptions;
use super::patch::Patch;
use super::values::{ConfError, bad_value, check_writable, plain_number};
use crate::ids::{ConfigVersion, LinkNumber, NodeId, NodeName};

/// The reason why an edit failed. The document is unchanged.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum EditError {
    /// The document is invalid or unsupported, or would be after the edit.
    #[error(transparent)]
    Conf(#[from] ConfError),
    /// There is no section at this path.
    #[error("there is no section `{0}`")]
    NoSection(SectionPath),
    /// The section has no such key.
    #[error("section `{0}` has no key `{1}`")]
    NoKey(SectionPath, String),
    /// corosync cannot store a key with this name.
    #[error("invalid key `{0}`: use only letters, digits, `.`, `_`, `/` and `-`")]
    BadKey(String),
    /// No node has this ID.
    #[error("there is no node {0}")]
    NoNode(NodeId),
    /// A node already has this ID or name.
    #[error("there is already a node {id} named {name}")]
    NodeExists {
        /// The ID of the existing node.
        id: NodeId,
        name: String,
    },
    /// A reload accepts an empty nodelist, which breaks the cluster (corosync.md 5.1).
    #[error("cannot remove node {0}: it is the only node")]
    LastNode(NodeId),
    /// The file cannot be converted to knet.
    #[error(transparent)]
    Convert(#[from] ConvertError),
    /// No node has an address on this link.
    #[error("there is no link {0}")]
    NoLink(LinkNumber),
    /// The link already exists.
    #[error("there is already a link {0}")]
    LinkExists(LinkNumber),
    /// Without a link, every node is isolated (corosync.md 5.1).
    #[error("cannot remove link {0}: it is the only link")]
    LastLink(LinkNumber),
    /// The link has no `knet_link_priority` to remove.
    #[error("link {0} has no priority set")]
    NoPriority(LinkNumber),
    /// corosync rejects a file in which the nodes have different links (corosync.md 5.2).
    #[error("node {node} needs an address on link {link}")]
    AddressMissing { node: NodeId, link: LinkNumber },
    /// corosync accepts such a file and isolates one of the two nodes (corosync.md 9.1).
    #[error("address {address} is already used by node {node}")]
    AddressInUse { address: String, node: NodeId },
}

/// Sets `totem.config_version`. Fails if the key is missing, or if pmxcfs would read a different
/// version, for example from an earlier comment (pve.md 3.3).
pub fn set_version(document: &Document, version: ConfigVersion) -> Result<Document, EditError> {
    let totem = top(document, "totem")?;
    let place = totem.place(VERSION).ok_or_else(no_version)?;
    let mut splices = Patch::of(document);
    splices.replace_value(place, &version.to_string());
    let edited = applied(splices)?;
    check_agreed(&edited, version)?;
    Ok(edited)
}

/// Whether two files differ in nothing but `totem.config_version`.
pub fn same_apart_from_version(one: &[u8], other: &[u8]) -> bool {
    let renumbered = |bytes| set_version(&Document::parse(bytes), ConfigVersion(1)).ok();
    let both = renumbered(one).zip(renumbered(other));
    both.is_some_and(|(one, other)| one.as_bytes() == other.as_bytes())
}

/// Increments `totem.config_version`. Fails as [`set_version`] does, and also if pmxcfs already
/// reads a different version, or if the value is not a plain number or would overflow.
pub fn bump(document: &Document) -> Result<Document, EditError> {
    let value = top(document, "totem")?.value(VERSION).ok_or_else(no_version)?;
    let bad = || bad_value(VERSION, value, "a decimal number below 2^64 - 1");
    let version = plain_number(value.bytes).ok_or_else(bad)?;
    let next = version.checked_add(1).ok_or_else(bad)?;
    // Otherwise the new version could equal the one that pmxcfs already sees. The file would look
    // correct, but pmxcfs would not distribute it.
    check_agreed(document, ConfigVersion(version))?;
    set_version(document, ConfigVersion(next))
}

const VERSION: &str = "config_version";

fn no_version() -> EditError {
    EditError::NoKey(SectionPath::top("totem"), VERSION.to_owned())
}

/// Checks that both corosync and pmxcfs read `version` from the document.
fn check_agreed(document: &Document, version: ConfigVersion) -> Result<(), EditError> {
    if document.version() == Some(version) {
        return Ok(());
    }
    let pmxcfs = super::first_version_for_pmxcfs(document.as_bytes());
    let pmxcfs = pmxcfs.map_or_else(|| "nothing".to_owned(), |other| other.to_string());
    Err(ConfError::VersionsDisagree { corosync: version, pmxcfs }.into())
}

/// Sets a key in the section at `path`. Replaces the key's last value, or adds a line after the
/// section's last key.
pub fn set(
    document: &Document,
    path: &SectionPath,
    key: &str,
    value: &str,
) -> Result<Document, EditError> {
    check_key(key)?;
    check_writable(key, value).map_err(EditError::from)?;
    let view = section(document, path)?;
    let mut splices = Patch::of(document);
    match view.place(key) {
        Some(place) => splices.replace_value(place, value),
        None => splices.insert_keys(&view, &[(key, value)]),
    }
    applied(splices)
}

/// Removes every occurrence of a key from the section at `path`.
pub fn unset(document: &Document, path: &SectionPath, key: &str) -> Result<Document, EditError> {
    let view = section(document, path)?;
    let mut splices = Patch::of(document);
    if remove_key(&mut splices, &view, key) {
        return applied(splices);
    }
    Err(EditError::NoKey(path.clone(), key.to_owned()))
}

/// Adds a child section to the section at `path`, after any children with the same name.
pub fn append_section(
    document: &Document,
    path: &SectionPath,
    name: &str,
    keys: &[(&str, &str)],
) -> Result<Document, EditError> {
    check_key(name)?;
    for (key, value) in keys {
        check_key(key)?;
        check_writable(key, value).map_err(EditError::from)?;
    }
    let mut splices = Patch::of(document);
    splices.append_sections(&section(document, path)?, name, &[keys.to_vec()]);
    applied(splices)
}

/// Removes the section at `path` and its contents.
pub fn remove_section(document: &Document, path: &SectionPath) -> Result<Document, EditError> {
    let view = section(document, path)?;
    let mut splices = Patch::of(document);
    splices.remove_section(&view);
    applied(splices)
}

pub fn set_name(document: &Document, id: NodeId, name: &NodeName) -> Result<Document, EditError> {
    let config = Config::borrow(document)?;
    let (_, view) = node_view(document, &config, id)?;
    let mut splices = Patch::of(document);
    match view.place("name") {
        Some(place) => splices.replace_value(place, name.as_str()),
        None => splices.insert_keys(&view, &[("name", name.as_str())]),
    }
    applied(splices)
}

pub fn set_votes(document: &Document, id: NodeId, votes: u32) -> Result<Document, EditError> {
    let config = Config::borrow(document)?;
    let (_, view) = node_view(document, &config, id)?;
    let mut splices = Patch::of(document);
    let value = votes.to_string();
    let pairs = [("quorum_votes", value.as_str())];
    match (view.place("quorum_votes"), view.place("nodeid")) {
        (Some(place), _) => splices.replace_value(place, &value),
        (None, Some(id)) => splices.insert_behind(id, &pairs),
        (None, None) => splices.insert_keys(&view, &pairs),
    }
    applied(splices)
}

/// Sets the given `totem` options and keeps the others.
pub fn set_totem(document: &Document, options: &TotemOptions) -> Result<Document, EditError> {
    let totem = SectionPath::top("totem");
    options.pairs().into_iter().try_fold(document.clone(), |edited, (key, value)| match value {
        Some(value) => set(&edited, &totem, key, &value),
        None if edited.value(&totem, key).is_some() => unset(&edited, &totem, key),
        None => Ok(edited),
    })
}

/// Sets the given `logging` options, and creates the section if needed. Fails if there are two
/// sections, which corosync merges but Proxmox VE rejects.
pub fn set_logging(document: &Document, options: &LoggingOptions) -> Result<Document, EditError> {
    let pairs = options.pairs();
    let mut sections = document.root().sections(logging::SECTION);
    let first = sections.next();
    let second = sections.next();
    if let Some(second) = second {
        let line = second.line();
        let section = logging::SECTION.to_owned();
        return Err(ConfError::RepeatedSection { line, section }.into());
    }
    if first.is_none() && !pairs.is_empty() {
        let pairs: Vec<_> = pairs.iter().map(|(key, value)| (*key, value.as_str())).collect();
        return append_section(document, &SectionPath::root(), logging::SECTION, &pairs);
    }
    let section = SectionPath::top(logging::SECTION);
    pairs
        .iter()
        .try_fold(document.clone(), |edited, (key, value)| set(&edited, &section, key, value))
}

/// Copies the nodes' votes from `like`, a configuration with the same nodes.
pub fn with_votes(document: &Document, like: &Config) -> Result<Document, EditError> {
    let now = Config::borrow(document)?;
    let moved = like
        .nodes
        .iter()
        .filter(|node| now.node(node.id).is_some_and(|before| before.votes() != node.votes()));
    moved
        .into_iter()
        .try_fold(document.clone(), |edited, node| set_votes(&edited, node.id, node.votes()))
}

/// Sets `totem.token` so that the effective token timeout is `millis`.
///
/// This subtracts the per-node `token_coefficient`, which only applies while link 0 exists
/// (corosync.md 6.2). If that leaves no valid value for `token`, the document is returned
/// unchanged.
pub fn hold_token(document: &Document, millis: u32) -> Result<Document, EditError> {
    /// The smallest `token` that corosync accepts (pve.md 2.5).
    const SHORTEST_MILLIS: u32 = 30;
    let config = Config::borrow(document)?;
    let base = millis.saturating_sub(config.token_growth_millis());
    if config.token_in_force_millis() == millis || base < SHORTEST_MILLIS {
        return Ok(document.clone());
    }
    set_totem(document, &TotemOptions { token_millis: Some(base), ..TotemOptions::default() })
}

/// Appends a node, which must have addresses on exactly the existing links.
pub fn add_node(document: &Document, entry: &NodeEntry) -> Result<Document, EditError> {
    let config = Config::borrow(document)?;
    let same = |node: &&Node<_>| node.id == entry.id || node.name == entry.name;
    if let Some(Node { id, name, .. }) = config.nodes.iter().find(same) {
        return Err(EditError::NodeExists { id: *id, name: name.to_string() });
    }
    let links = config.links();
    if let Some(link) = links.iter().find(|link| !entry.addresses.contains_key(link)) {
        return Err(EditError::AddressMissing { node: entry.id, link: *link });
    }
    for (link, address) in &entry.addresses {
        if !links.contains(link) {
            return Err(EditError::NoLink(*link));
        }
        check_writable(address_key(*link), address).map_err(EditError::from)?;
    }
    check_free(&config, entry.addresses.values().map(|address| (address.as_str(), entry.id)))?;
    if let Some(address) = twice(entry.addresses.values().map(String::as_str)) {
        return Err(EditError::AddressInUse { address: address.to_owned(), node: entry.id });
    }
    let mut splices = Patch::of(document);
    splices.append_sections(&top(document, "nodelist")?, "node", &[entry.pairs()]);
    applied(splices)
}

/// Removes a node. Fails for the last node.
pub fn remove_node(document: &Document, id: NodeId) -> Result<Document, EditError> {
    let config = Config::borrow(document)?;
    let (_, view) = node_view(document, &config, id)?;
    if config.nodes.len() == 1 {
        return Err(EditError::LastNode(id));
    }
    let mut splices = Patch::of(document);
    splices.remove_section(&view);
    applied(splices)
}

/// Removes nodes from a running cluster's nodelist.
///
/// Fewer nodes shorten the token timeout and the ping timeout derived from it. If a link's ping
/// interval would then reach its timeout, the current token timeout is kept.
pub fn shorten_list(
    document: &Document,
    ids: impl IntoIterator<Item = NodeId>,
) -> Result<Document, EditError> {
    let token = Config::borrow(document)?.token_in_force_millis();
    let edited =
        ids.into_iter().try_fold(document.clone(), |edited, id| remove_node(&edited, id))?;
    let config = Config::borrow(&edited)?;
    let would_flap = config.links().into_iter().any(|link| config.is_pinged_too_rarely(link));
    if would_flap { hold_token(&edited, token) } else { Ok(edited) }
}

/// Applies the patch. Fails if corosync could not parse the result, for example an overlong line.
fn applied(splices: Patch<'_>) -> Result<Document, EditError> {
    let edited = splices.apply();
    check_readable(&edited)?;
    Ok(edited)
}

/// Returns the section at `path`, after checking the document's syntax.
fn section<'a>(document: &'a Document, path: &SectionPath) -> Result<SectionView<'a>, EditError> {
    check_readable(document)?;
    document.section(path).ok_or_else(|| EditError::NoSection(path.clone()))
}

/// Returns the first top-level section with this name, after checking the document's syntax.
fn top<'a>(document: &'a Document, name: &str) -> Result<SectionView<'a>, EditError> {
    check_readable(document)?;
    document.top(name).ok_or_else(|| EditError::NoSection(SectionPath::top(name)))
}

/// Rejects a document with syntax errors. With unbalanced braces, its structure is ambiguous.
fn check_readable(document: &Document) -> Result<(), EditError> {
    match document.problems().first() {
        Some(problem) => Err(ConfError::from(problem.clone()).into()),
        None => Ok(()),
    }
}

/// The nodes with their sections; both are in file order.
fn node_views<'c, 'd>(
    document: &'d Document,
    config: &'c Config<&'d str>,
) -> Result<Vec<(&'c Node<&'d str>, SectionView<'d>)>, EditError> {
    let nodelist = top(document, "nodelist")?;
    Ok(config.nodes.iter().zip(nodelist.sections("node")).collect())
}

fn node_view<'c, 'd>(
    document: &'d Document,
    config: &'c Config<&'d str>,
    id: NodeId,
) -> Result<(&'c Node<&'d str>, SectionView<'d>), EditError> {
    let mut views = node_views(document, config)?.into_iter();
    views.find(|(node, _)| node.id == id).ok_or(EditError::NoNode(id))
}

/// Removes every occurrence of a key, and returns whether there was one.
fn remove_key(splices: &mut Patch<'_>, view: &SectionView<'_>, key: &str) -> bool {
    let bytes = view.document().as_bytes();
    let mut found = false;
    for place in view.places() {
        if place.is_named(key.as_bytes(), bytes) {
            splices.remove(place);
            found = true;
        }
    }
    found
}

fn check_key(key: &str) -> Result<(), EditError> {
    let stored = |c: char| c.is_ascii_alphanumeric() || matches!(c, '.' | '_' | '/' | '-');
    if !key.is_empty() && key.chars().all(stored) {
        return Ok(());
    }
    Err(EditError::BadKey(key.to_owned()))
}

/// Checks that no new address is used by another node, in the file or in `new`.
fn check_free<'a>(
    config: &Config<&'a str>,
    new: impl Iterator<Item = (&'a str, NodeId)>,
) -> Result<(), EditError> {
    match taken(config, new) {
        Some((address, node)) => Err(EditError::AddressInUse { address: address.to_owned(), node }),
        None => Ok(()),
    }
}
