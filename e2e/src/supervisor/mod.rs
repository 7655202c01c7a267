//! The supervisor is PID 1 in a lab's PID namespace, and the parent of all its processes.
//!
//! It starts and signals named processes on requests from its socket, and reaps those that exit.
//! [`crate::lab`] decides what to start and when.

mod client;
mod server;

use std::collections::BTreeMap;
use std::path::PathBuf;

use serde::{Deserialize, Serialize};

pub use client::Supervisor;
pub(crate) use client::children;
pub use server::serve;

/// One process to start.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Process {
    /// The name used for signals and for the log. It can be reused after the process has exited.
    pub name: String,
    /// Program and arguments.
    pub argv: Vec<String>,
    /// The complete environment, except for `PATH` and `HOME`, which the supervisor sets.
    pub env: BTreeMap<String, String>,
    /// File to which both output streams are appended.
    pub log: PathBuf,
    /// Whether the process inherits the machine's network namespace as the file descriptor in
    /// [`OUTSIDE_VARIABLE`]. Requires [`Life::way_out`].
    pub outside: bool,
}

/// The environment variable with the file descriptor of the machine's network namespace.
pub const OUTSIDE_VARIABLE: &str = "PVECM_LAB_OUTSIDE";

/// The options of a supervisor.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Life {
    /// Exit when standard input closes, so that the lab stops with the process that started it.
    pub bound: bool,
    /// Keep the machine's network namespace open, for the relay to an external API server.
    pub way_out: bool,
}

/// A request from a client.
#[derive(Clone, Debug, Serialize, Deserialize)]
enum Request {
    Start(Process),
    Signal { name: String, signal: i32 },
    State,
}

/// The state of a process that the supervisor started.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct ProcessState {
    /// The PID in the lab's PID namespace.
    pub pid: i32,
    /// The exit code or signal, or `None` while the process runs.
    pub ended: Option<String>,
}

type Reply = Result<BTreeMap<String, ProcessState>, String>;
