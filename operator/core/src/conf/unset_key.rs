//! A key that is to leave corosync.conf, so that corosync's default applies again.

use std::fmt;

use super::config::Config;
use super::defaults::{TOKEN_MILLIS, token_growth_millis};
use super::document::{Document, SectionPath};
use super::edit::{self, EditError};
use super::logging;
use crate::ids::LinkNumber;

/// A key that a reload resets when the file lacks it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum UnsetKey {
    /// `totem.token`.
    Token,
    /// `totem.token_coefficient`.
    TokenCoefficient,
    /// `totem.consensus`.
    Consensus,
    /// Another key of `totem`.
    Totem(&'static str),
    /// A key of `logging`.
    Logging(&'static str),
    /// A key of a link's `interface` section.
    Link(LinkNumber, &'static str),
}

impl UnsetKey {
    const fn name(self) -> &'static str {
        match self {
            Self::Token => "token",
            Self::TokenCoefficient => "token_coefficient",
            Self::Consensus => "consensus",
            Self::Totem(name) | Self::Logging(name) | Self::Link(_, name) => name,
        }
    }

    /// The key with the path of its section.
    pub(crate) fn path(self) -> String {
        let name = self.name();
        match self {
            Self::Token | Self::TokenCoefficient | Self::Consensus | Self::Totem(_) => {
                format!("totem.{name}")
            }
            Self::Logging(_) => format!("{}.{name}", logging::SECTION),
            Self::Link(link, _) => format!("totem.interface[{link}].{name}"),
        }
    }

    /// Whether a file overrides corosync's default with this key.
    pub(crate) fn is_set_in(self, config: &Config) -> bool {
        let name = self.name();
        match self {
            Self::Token => config.base_token_millis().is_some(),
            Self::TokenCoefficient | Self::Consensus | Self::Totem(_) => {
                config.totem.pairs().iter().any(|(key, _)| *key == name)
            }
            Self::Logging(_) => config.logging.pairs().iter().any(|(key, _)| *key == name),
            Self::Link(link, _) => {
                config.link_options(link).pairs().iter().any(|(key, _)| *key == name)
            }
        }
    }

    /// Removes the key from a file that has it.
    pub(crate) fn remove_from(self, document: &Document) -> Result<Document, EditError> {
        let section = match self {
            Self::Token | Self::TokenCoefficient | Self::Consensus | Self::Totem(_) => "totem",
            Self::Logging(_) => logging::SECTION,
            Self::Link(link, name) => return edit::unset_link_option(document, link, name),
        };
        edit::unset(document, &SectionPath::top(section), self.name())
    }
}

impl fmt::Display for UnsetKey {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name())?;
        if let Self::Link(link, _) = self {
            write!(f, " of link {link}")?;
        }
        Ok(())
    }
}

impl Config {
    /// The token timeout as a spec states it, which is that of two nodes. `None` for corosync's default.
    ///
    /// Without link 0, corosync adds nothing for further nodes (corosync.md 6.2). The file then has the
    /// total, even if that is the default.
    pub fn base_token_millis(&self) -> Option<u32> {
        let written = self.totem.token_millis?;
        if self.has_link(LinkNumber::ZERO) {
            return Some(written);
        }
        Some(written.saturating_sub(self.growth_with_link_zero()))
            .filter(|base| *base != TOKEN_MILLIS)
    }

    /// The token timeout that corosync derives for these nodes if they have link 0 and no `token`.
    pub(crate) fn default_token_millis(&self) -> u32 {
        TOKEN_MILLIS.saturating_add(self.growth_with_link_zero())
    }

    fn growth_with_link_zero(&self) -> u32 {
        token_growth_millis(self.totem.token_coefficient_millis, self.nodes.len())
    }
}
