//! The `logging` section of the spec.
//!
//! No enum value is On, Off, Yes or No, because kubectl's YAML parser turns those into booleans.

use kube::KubeSchema;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// corosync's logging. Unset fields are not managed. Changes take effect with a reload.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
pub struct Logging {
    /// Debug messages. The CRD takes this field's description from [`DebugMessages`].
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub debug: Option<DebugMessages>,
    /// Whether to log to syslog, and so to the journal. Not managed if unset; a new cluster gets
    /// true.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub to_syslog: Option<bool>,
    /// The lowest severity for syslog. The CRD takes this field's description from
    /// [`SyslogPriority`].
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub syslog_priority: Option<SyslogPriority>,
}

/// Debug messages in corosync's log. `Disabled`: none. `Enabled`: debug messages. `Trace`: also
/// every function call, which is very verbose. Not managed if unset; a new cluster gets `Disabled`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub enum DebugMessages {
    /// No debug messages.
    Disabled,
    /// Debug messages.
    Enabled,
    /// Debug messages and a trace of every function call.
    Trace,
}

/// The lowest severity that is logged to syslog. Not managed if unset; corosync's default is
/// `Info`, or all messages while `debug` is enabled.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub enum SyslogPriority {
    /// The system is unusable.
    Emerg,
    /// Immediate action is needed.
    Alert,
    /// A critical condition.
    Crit,
    /// An error.
    Err,
    /// A warning.
    Warning,
    /// Normal but significant.
    Notice,
    /// Informational messages.
    Info,
    /// All messages.
    Debug,
}
