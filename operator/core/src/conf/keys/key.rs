//! One key of the catalogue, and how a change of it takes effect.

use std::fmt;

use serde::Serialize;

use super::kind::Kind;

/// The known keys of one section.
#[derive(Debug)]
pub struct Section {
    /// The dotted path, such as `totem.interface`. A `*` matches any name.
    pub path: &'static str,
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

/// How a change of a key takes effect, and the source for that.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Change {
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

/// Parses the link number of a `ringX_addr` key. Like corosync, it accepts leading zeros.
pub fn address_link(name: &str) -> Option<u32> {
    let digits = name.strip_prefix("ring")?.strip_suffix("_addr")?;
    let is_number = !digits.is_empty() && digits.bytes().all(|byte| byte.is_ascii_digit());
    is_number.then(|| digits.parse().ok())?
}

impl Key {
    /// Creates a current key without a minimum corosync version.
    pub(super) const fn new(
        name: &'static str,
        kind: Kind,
        default: &'static str,
        change: Change,
    ) -> Self {
        Self { name, kind, default, change, since: None, standing: Standing::InUse }
    }

    pub(super) const fn since(mut self, version: &'static str) -> Self {
        self.since = Some(version);
        self
    }

    pub(super) const fn standing(mut self, standing: Standing) -> Self {
        self.standing = standing;
        self
    }

    /// Whether `name`, as written in a file, matches this key.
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

pub(super) const fn live(source: &'static str) -> Change {
    Change { takes_effect: TakesEffect::Live, source }
}

pub(super) const fn never(source: &'static str) -> Change {
    Change { takes_effect: TakesEffect::Never, source }
}

pub(super) const fn second_reload(source: &'static str) -> Change {
    Change { takes_effect: TakesEffect::LiveAfterSecondReload, source }
}

pub(super) const fn qdevice(source: &'static str) -> Change {
    Change { takes_effect: TakesEffect::QdeviceRestart, source }
}

pub(super) const fn logged(source: &'static str) -> Change {
    Change { takes_effect: TakesEffect::RestartLogged, source }
}

pub(super) const fn silent(source: &'static str) -> Change {
    Change { takes_effect: TakesEffect::RestartSilent, source }
}

pub(super) const fn refused(source: &'static str) -> Change {
    Change { takes_effect: TakesEffect::RefusesFile, source }
}

pub(super) const fn full_stop(source: &'static str) -> Change {
    Change { takes_effect: TakesEffect::FullStop, source }
}
