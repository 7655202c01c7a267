//! A catalogue of the known corosync.conf keys: valid values, defaults, and how a change takes
//! effect.
//!
//! The data is static. Iterate it with [`sections`], or look up a [`Key`] with [`find`]. The limits
//! that corosync enforces (integer widths, bounds and enum values) were measured with
//! `corosync -t` 3.1.7, and are kept separate from the recommended ranges.
//!
//! The tables are in `totem`, `nodes`, `quorum` and `daemon`.

mod daemon;
mod nodes;
mod number;
mod quorum;
mod totem;

#[cfg(test)]
mod tests;

pub use number::{Bounds, Number, Unit, Width};

use std::fmt;

use serde::Serialize;

/// The known keys of one section.
#[derive(Debug)]
pub struct Section {
    /// The dotted path, such as `totem.interface`. A `*` matches any name.
    pub path: &'static str,
    /// Its keys.
    pub keys: &'static [Key],
}

/// One key.
#[derive(Debug, PartialEq, Eq)]
pub struct Key {
    /// The name. `X` in `ringX_addr` matches a link number, and a trailing `*` matches any suffix.
    pub name: &'static str,
    /// The valid values.
    pub kind: Kind,
    /// A readable description of the default.
    pub default: &'static str,
    /// How a change takes effect in a running cluster.
    pub change: Change,
    /// The corosync version that introduced the key, if relevant, such as `3.1.10`.
    pub since: Option<&'static str>,
    /// Whether the key is current or obsolete.
    pub standing: Standing,
}

/// The values that corosync 3.1.7 accepts for a key.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Kind {
    /// A number.
    Number(Number),
    /// One of these values. Any other makes corosync reject the whole file.
    OneOf(&'static [&'static str]),
    /// One of these values, although corosync also accepts a file with any other.
    Words {
        /// The recognised values.
        known: &'static [&'static str],
        /// A description of how other values are treated.
        otherwise: &'static str,
    },
    /// An address, or a host name that corosync resolves.
    Address,
    /// Any string, with a description of its meaning.
    Text(&'static str),
}

impl Kind {
    /// Returns the recognised values, if the key is an enumeration.
    #[must_use]
    pub const fn words(&self) -> Option<&'static [&'static str]> {
        match self {
            Self::OneOf(words) | Self::Words { known: words, .. } => Some(words),
            Self::Number(_) | Self::Address | Self::Text(_) => None,
        }
    }
}

impl fmt::Display for Kind {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Number(number) => number.fmt(f),
            Self::OneOf(words) | Self::Words { known: words, .. } => f.write_str(&words.join(", ")),
            Self::Address => f.write_str("an address or a host name"),
            Self::Text(what) => f.write_str(what),
        }
    }
}

/// How a change of a key takes effect, and the source for that.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Change {
    /// The effect.
    pub takes_effect: TakesEffect,
    /// The section in `operator/docs/facts` that documents it, such as `corosync.md 5.3`.
    pub source: &'static str,
}

/// How a change takes effect in a running cluster, ordered from least to most disruptive.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum TakesEffect {
    /// corosync 3 ignores the key.
    Never,
    /// At the next reload.
    Live,
    /// At the next reload, but the derived knet ping timers only change at the reload after that.
    LiveAfterSecondReload,
    /// When corosync-qdevice restarts on each node.
    QdeviceRestart,
    /// When corosync restarts on each node. A reload logs that the key cannot be changed, keeps the
    /// old value, applies the rest of the file and reports success.
    RestartLogged,
    /// When corosync restarts on each node. A reload logs nothing, and cmap shows the new value.
    RestartSilent,
    /// Every node rejects the whole file at a reload.
    RefusesFile,
    /// Nodes with different values cannot communicate, so all must be stopped first.
    FullStop,
}

impl TakesEffect {
    /// All variants, from least to most disruptive.
    pub const ALL: [Self; 8] = [
        Self::Never,
        Self::Live,
        Self::LiveAfterSecondReload,
        Self::QdeviceRestart,
        Self::RestartLogged,
        Self::RestartSilent,
        Self::RefusesFile,
        Self::FullStop,
    ];

    /// The name, as in JSON.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Never => "never",
            Self::Live => "live",
            Self::LiveAfterSecondReload => "live-after-second-reload",
            Self::QdeviceRestart => "qdevice-restart",
            Self::RestartLogged => "restart-logged",
            Self::RestartSilent => "restart-silent",
            Self::RefusesFile => "refuses-file",
            Self::FullStop => "full-stop",
        }
    }

    /// Returns a one-sentence explanation.
    #[must_use]
    pub const fn sentence(self) -> &'static str {
        match self {
            Self::Never => "corosync 3 ignores it",
            Self::Live => "takes effect on every node at the reload",
            Self::LiveAfterSecondReload => {
                "takes effect at the reload, but the ping timers that knet derives from it need a \
                 second reload"
            }
            Self::QdeviceRestart => "takes effect when corosync-qdevice is restarted on every node",
            Self::RestartLogged => {
                "takes effect on a node when its corosync is restarted; a reload logs that it \
                 cannot be changed and still reports success"
            }
            Self::RestartSilent => {
                "takes effect on a node when its corosync is restarted; a reload logs nothing, and \
                 cmap shows the new value although it is not active"
            }
            Self::RefusesFile => {
                "every node rejects the reload, so nothing in the file takes effect"
            }
            Self::FullStop => {
                "takes effect only after corosync is stopped on all nodes, because nodes with \
                 different values cannot communicate"
            }
        }
    }
}

impl fmt::Display for TakesEffect {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(self.name())
    }
}

/// Whether a key is current or obsolete.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum Standing {
    /// In use.
    InUse,
    /// The former name of another key. It is undocumented but still works.
    OldName,
    /// Still parsed, but should be removed.
    Deprecated,
    /// Used by the udp transport, which corosync 3 still has. knet ignores it.
    UdpOnly,
    /// Only corosync 2 knows it.
    Corosync2Only,
}

/// Every section with its keys.
pub fn sections() -> impl Iterator<Item = &'static Section> {
    [totem::SECTIONS, nodes::SECTIONS, quorum::SECTIONS, daemon::SECTIONS].into_iter().flatten()
}

/// Looks up a key by section path (dotted, without labels, such as `totem.interface`) and by its
/// name in the file. Returns `None` for an unknown key, which corosync stores but does not use.
#[must_use]
pub fn find(section: &str, name: &str) -> Option<&'static Key> {
    let keys = sections().filter(|known| is_path(known.path, section)).flat_map(|s| s.keys);
    keys.into_iter().find(|key| key.is_named(name))
}

/// Whether a section of this path (as for [`find`]) is known.
#[must_use]
pub fn is_section(section: &str) -> bool {
    let starts = |known: &Section| {
        let depth = section.split('.').count();
        let outer: Vec<&str> = known.path.split('.').take(depth).collect();
        outer.len() == depth && is_path(&outer.join("."), section)
    };
    sections().any(starts)
}

fn is_path(known: &str, path: &str) -> bool {
    if !known.as_bytes().contains(&b'*') {
        return known == path;
    }
    let (mut known, mut steps) = (known.split('.'), path.split('.'));
    loop {
        match (known.next(), steps.next()) {
            (None, None) => return true,
            (Some(one), Some(other)) if one == other || one == "*" => {}
            (_, _) => return false,
        }
    }
}

/// Parses the link number of a `ringX_addr` key. Like corosync, it accepts leading zeros.
#[must_use]
pub fn address_link(name: &str) -> Option<u32> {
    let digits = name.strip_prefix("ring")?.strip_suffix("_addr")?;
    let is_number = !digits.is_empty() && digits.bytes().all(|byte| byte.is_ascii_digit());
    is_number.then(|| digits.parse().ok())?
}

impl Key {
    /// Creates a current key without a minimum corosync version.
    const fn new(name: &'static str, kind: Kind, default: &'static str, change: Change) -> Self {
        Self { name, kind, default, change, since: None, standing: Standing::InUse }
    }

    const fn since(mut self, version: &'static str) -> Self {
        self.since = Some(version);
        self
    }

    const fn standing(mut self, standing: Standing) -> Self {
        self.standing = standing;
        self
    }

    /// Whether `name`, as written in a file, matches this key.
    #[must_use]
    pub fn is_named(&self, name: &str) -> bool {
        if self.name == "ringX_addr" {
            return address_link(name).is_some();
        }
        match self.name.strip_suffix('*') {
            Some(start) => name.starts_with(start),
            None => self.name == name,
        }
    }
}

const fn live(source: &'static str) -> Change {
    Change { takes_effect: TakesEffect::Live, source }
}

const fn never(source: &'static str) -> Change {
    Change { takes_effect: TakesEffect::Never, source }
}

const fn second_reload(source: &'static str) -> Change {
    Change { takes_effect: TakesEffect::LiveAfterSecondReload, source }
}

const fn qdevice(source: &'static str) -> Change {
    Change { takes_effect: TakesEffect::QdeviceRestart, source }
}

const fn logged(source: &'static str) -> Change {
    Change { takes_effect: TakesEffect::RestartLogged, source }
}

const fn silent(source: &'static str) -> Change {
    Change { takes_effect: TakesEffect::RestartSilent, source }
}

const fn refused(source: &'static str) -> Change {
    Change { takes_effect: TakesEffect::RefusesFile, source }
}

const fn full_stop(source: &'static str) -> Change {
    Change { takes_effect: TakesEffect::FullStop, source }
}
