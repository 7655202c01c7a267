//! Maps `spec.logging` to corosync.conf values.

use pvecm_core::conf::{LoggingOptions, Priority, Switch};

use crate::cluster::{Logging, SyslogPriority};

/// Where corosync accepts two spellings of a value, this uses the one that Proxmox VE writes.
pub(super) fn options(logging: Logging) -> LoggingOptions {
    let Logging { debug, to_syslog, syslog_priority } = logging;
    LoggingOptions {
        debug: debug.map(Into::into),
        syslog_priority: syslog_priority.map(priority_value),
        to_syslog: to_syslog.map(|on| if on { Switch::Yes } else { Switch::No }),
    }
}

const fn priority_value(priority: SyslogPriority) -> Priority {
    match priority {
        SyslogPriority::Emerg => Priority::Emerg,
        SyslogPriority::Alert => Priority::Alert,
        SyslogPriority::Crit => Priority::Crit,
        SyslogPriority::Err => Priority::Err,
        SyslogPriority::Warning => Priority::Warning,
        SyslogPriority::Notice => Priority::Notice,
        SyslogPriority::Info => Priority::Info,
        SyslogPriority::Debug => Priority::Debug,
    }
}
