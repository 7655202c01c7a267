//! The agent of one Proxmox VE host. It observes the host and publishes its status. Together with
//! the other hosts' agents, it runs each stage of a change once the operator releases it. It leaves
//! the host unchanged when the API server is unreachable.
//!
//! Start with [`agent`] (the loop), [`components::execute`] (one stage), [`kinds`] (its actions), [`ports`] (traits for host access),
//! [`host::ledger_file`] (persistent state) and [`commands::boot_check`] (runs before corosync at boot).
//! `pvecm_core::protocol` makes the decisions about a stage.

/// Replaces the standard macro, which panics once a reader such as `head` has closed the pipe. A command
/// that writes to the host must reach its end.
macro_rules! print {
    ($($text:tt)*) => {{
        let _nobody_reads = std::io::Write::write_fmt(&mut std::io::stdout(), format_args!($($text)*));
    }};
}

/// Like `print!` above.
macro_rules! println {
    ($($text:tt)*) => { print!("{}\n", format_args!($($text)*)) };
}

pub mod adapters;
pub mod agent;
pub mod api;
pub mod base;
pub mod commands;
pub mod components;
pub mod history;
pub mod host;
pub mod kinds;
pub mod ports;
pub mod stage;
#[cfg(test)]
mod testing;

/// The directory of the agent's persistent state.
pub const STATE_FOLDER: &str = "/var/lib/pvecm-agent";
/// The namespace that `pvecmctl` uses with a server on a node, so that advice need not name it.
const SERVER_NAMESPACE: &str = "pve";
