//! The managed `logging` options: verbosity, and whether corosync logs to the journal.
//!
//! Log files and facilities are not managed. A path in a Kubernetes object would let its author
//! choose where root writes on every host.

use std::fmt;

use super::document::Document;
use super::options::{if_changed, words};

/// The `logging` keys that a reload applies at once (corosync.md 5.6).
///
/// In a file, `None` means that the key is unset or invalid. In a spec, it means unmanaged.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct LoggingOptions {
    /// `debug`: off by default.
    pub debug: Option<Debugging>,
    /// `syslog_priority`: info by default.
    pub syslog_priority: Option<Priority>,
    /// `to_syslog`: yes by default.
    pub to_syslog: Option<Switch>,
}

impl LoggingOptions {
    /// Reads the options. An invalid value only affects logging, so it is ignored here and reported
    /// by `lint`. With several sections, the last value wins, as in corosync (pve.md 2.1, 2.2).
    pub(super) fn read(document: &Document) -> Self {
        let value = |key: &str| {
            let mut sections = document.root().sections(SECTION).rev();
            sections.find_map(|section| section.value(key)).map(|value| value.bytes)
        };
        Self {
            debug: known(value("debug"), &Debugging::ALL),
            syslog_priority: known(value("syslog_priority"), &Priority::ALL),
            to_syslog: known(value("to_syslog"), &Switch::ALL),
        }
    }

    /// Returns the desired options that differ from `written`. Synonyms such as `yes` and `on` are
    /// equal.
    pub fn beyond(self, written: Self) -> Self {
        let same_switch = self.to_syslog.map(Switch::is_on) == written.to_syslog.map(Switch::is_on);
        let [priority, before] =
            [self, written].map(|options| options.syslog_priority.map(Priority::canonical));
        Self {
            debug: if_changed(self.debug, written.debug),
            syslog_priority: self.syslog_priority.filter(|_| priority != before),
            to_syslog: self.to_syslog.filter(|_| !same_switch),
        }
    }

    /// The keys to write, in Proxmox VE's order (bytewise).
    pub(crate) fn pairs(self) -> Vec<(&'static str, String)> {
        let keys = [
            ("debug", self.debug.map(|v| v.to_string())),
            ("syslog_priority", self.syslog_priority.map(|v| v.to_string())),
            ("to_syslog", self.to_syslog.map(|v| v.to_string())),
        ];
        keys.into_iter().filter_map(|(key, value)| Some((key, value?))).collect()
    }
}

/// The section, at the top of the file.
pub(super) const SECTION: &str = "logging";

fn known<T: Copy + fmt::Display>(value: Option<&[u8]>, all: &[T]) -> Option<T> {
    let value = value?;
    all.iter().find(|word| word.to_string().as_bytes() == value).copied()
}

impl fmt::Display for LoggingOptions {
    /// The keys as they are written.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let words = self.pairs().into_iter().map(|(key, value)| format!("{key} {value}"));
        f.write_str(&words.collect::<Vec<_>>().join(", "))
    }
}

words! {
    /// `logging.debug`.
    Debugging {
        /// No debug messages.
        Off = "off",
        /// Debug messages.
        On = "on",
        /// Debug messages and call tracing.
        Trace = "trace",
    }
}

words! {
    /// `logging.syslog_priority`: the lowest severity that is logged.
    Priority {
        /// The system is unusable.
        Emerg = "emerg",
        /// Immediate action is required.
        Alert = "alert",
        /// A critical condition.
        Crit = "crit",
        /// An error.
        Err = "err",
        /// A synonym of `err`.
        Error = "error",
        /// A warning.
        Warning = "warning",
        /// Normal but significant.
        Notice = "notice",
        /// An informational message.
        Info = "info",
        /// Everything.
        Debug = "debug",
    }
}

impl Priority {
    /// Maps a synonym to its canonical value.
    const fn canonical(self) -> Self {
        match self {
            Self::Error => Self::Err,
            Self::Emerg
            | Self::Alert
            | Self::Crit
            | Self::Err
            | Self::Warning
            | Self::Notice
            | Self::Info
            | Self::Debug => self,
        }
    }
}

words! {
    /// `logging.to_syslog`. Proxmox VE writes `yes` or `no`, and corosync accepts all four values.
    Switch {
        /// On.
        Yes = "yes",
        /// Off.
        No = "no",
        /// On.
        On = "on",
        /// Off.
        Off = "off",
    }
}

impl Switch {
    const fn is_on(self) -> bool {
        matches!(self, Self::Yes | Self::On)
    }
}
