//! The guest, file or directory that a command names.

use std::fmt;
use std::str::FromStr;

use pvecm_core::ids::text::{escape, shell};
use pvecm_core::pve::history::paths::{Item, configured_guest, is_below};

use crate::adapters::hostname;

/// A guest, or a file or directory by its path below /etc/pve.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Target {
    /// A guest's ID.
    Guest(u32),
    /// The empty path is all of /etc/pve.
    Path(String),
}

/// An argument that is not in /etc/pve.
#[derive(Debug, thiserror::Error)]
#[error("give a guest's ID, or a path in /etc/pve such as /etc/pve/storage.cfg")]
pub struct InvalidTarget;

impl FromStr for Target {
    type Err = InvalidTarget;

    fn from_str(text: &str) -> Result<Self, InvalidTarget> {
        if let Ok(id) = text.parse() {
            return Ok(Self::Guest(id));
        }
        let mut names: Vec<&str> =
            text.split('/').filter(|name| !["", "."].contains(name)).collect();
        if names.contains(&"..")
            || text.is_empty()
            || text.starts_with('/') && !names.starts_with(&["etc", "pve"])
        {
            return Err(InvalidTarget);
        }
        if text.starts_with('/') {
            names.drain(..2);
        }
        // pmxcfs generates these links, so they are not in its database.
        let own = format!("nodes/{}", hostname());
        match names.first() {
            Some(&"local") => names[0] = &own,
            Some(&("qemu-server" | "lxc")) => names.insert(0, &own),
            Some(_) | None => {}
        }
        Ok(Self::Path(names.join("/")))
    }
}

impl fmt::Display for Target {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Guest(id) => Item::Guest(*id).fmt(f),
            Self::Path(path) => write!(f, "/etc/pve/{}", escape::line(path)),
        }
    }
}

impl Target {
    /// The path of a guest's configuration stands for that configuration on every node.
    pub(super) fn contains(&self, path: &str) -> bool {
        match (self, self.guest()) {
            (Self::Guest(id), _) => Item::of(path) == Item::Guest(*id),
            (Self::Path(_), Some(id)) => configured_guest(path) == Some(id),
            (Self::Path(own), None) => is_below(path, own),
        }
    }

    /// The guest whose ID or configuration it is.
    pub(super) fn guest(&self) -> Option<u32> {
        match self {
            Self::Guest(id) => Some(*id),
            Self::Path(path) => configured_guest(path),
        }
    }

    /// Whether it is this item itself, and not a directory above it.
    pub(super) fn names(&self, item: &Item) -> bool {
        *self == Self::from(item)
    }

    /// A subcommand for this target.
    pub(super) fn command(&self, name: &str) -> String {
        match self {
            Self::Guest(id) => format!("pvecmctl files {name} {id}"),
            Self::Path(path) => {
                shell::line(["pvecmctl", "files", name, &format!("/etc/pve/{path}")])
            }
        }
    }
}

impl From<&Item> for Target {
    fn from(item: &Item) -> Self {
        match item {
            Item::Guest(id) => Self::Guest(*id),
            Item::File(path) => Self::Path(path.clone()),
        }
    }
}

/// A subcommand for one guest or file.
pub(super) fn command(name: &str, item: &Item) -> String {
    Target::from(item).command(name)
}
