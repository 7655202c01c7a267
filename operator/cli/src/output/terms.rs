//! Chooses between the terms of Kubernetes and those of a Proxmox VE administrator.

use std::sync::OnceLock;
use std::sync::atomic::{AtomicBool, Ordering};

use pvecm_core::change::Risk;
use pvecm_core::reason::Program;
use pvecm_core::reason::program::{finding_for_reader, for_reader, without_namespace};
use pvecm_crds::change::Outcome;

use crate::output::program;

static IS_VERBOSE: AtomicBool = AtomicBool::new(false);
static DEFAULT_NAMESPACE: OnceLock<String> = OnceLock::new();

/// Passes on a command's `--verbose`.
pub fn set_verbose(is_verbose: bool) {
    IS_VERBOSE.store(is_verbose, Ordering::Relaxed);
}

/// Notes the namespace of a command without `--namespace`.
pub fn set_default_namespace(namespace: &str) {
    DEFAULT_NAMESPACE.get_or_init(|| namespace.to_owned());
}

/// Whether the reader gets Kubernetes' terms, digests and the names of the API.
pub fn are_technical() -> bool {
    program::current() != Program::Front || IS_VERBOSE.load(Ordering::Relaxed)
}

/// One of two wordings.
pub fn choose<T>(technical: T, plain: T) -> T {
    if are_technical() { technical } else { plain }
}

/// The name of the machine that has the cluster's settings.
pub fn server() -> &'static str {
    choose("API server", "server")
}

/// The name of the program that plans the changes.
pub fn operator() -> &'static str {
    choose("operator", "server")
}

/// A kind of object, such as `PveHost`.
pub fn kind(kind: &str) -> String {
    choose(kind.to_owned(), kind.trim_start_matches("Pve").to_lowercase())
}

/// A cluster, without an article.
pub fn cluster(namespace: &str, name: &str) -> String {
    choose(format!("PveCluster {namespace}/{name}"), format!("cluster {name}"))
}

/// The statement that no change can be planned, and no status be written.
pub fn no_operator() -> &'static str {
    choose("no operator is running", "pvecm-operator is not running")
}

/// A message of ours, with the commands between its backticks as the reader types them.
pub fn with_readers_commands(message: &str) -> String {
    let message = match DEFAULT_NAMESPACE.get().filter(|_| !are_technical()) {
        Some(namespace) => &without_namespace(namespace, message),
        None => message,
    };
    for_reader(program::current(), message)
}

/// One command without backticks, as the reader types it.
pub fn readers_command(command: &str) -> String {
    with_readers_commands(&format!("`{command}"))[1..].to_owned()
}

/// A finding about a corosync.conf, with its advice for the reader and its quotes as they are.
pub fn readers_finding(message: &str) -> String {
    finding_for_reader(program::current(), message)
}

/// The name of a risk. An administrator would take `NodeRestart` for a reboot.
pub fn risk(risk: Risk) -> String {
    let plain = match risk {
        Risk::Live => "none",
        Risk::NodeRestart => "daemon restart",
        Risk::Outage => "outage",
        Risk::Recovery => "recovery",
        Risk::Dissolution => "dissolution",
    };
    choose(format!("{risk:?}"), plain.to_owned())
}

/// The name of a change's outcome.
pub fn outcome(outcome: Outcome) -> String {
    let is_renamed = outcome == Outcome::Superseded && !are_technical();
    if is_renamed { "Replaced".to_owned() } else { format!("{outcome:?}") }
}
