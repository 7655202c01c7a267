//! The operator: it watches the custom resources, plans changes, releases their stages to the hosts
//! one by one, and reports the status.
//!
//! This crate connects the Kubernetes API to `pvecm_core`, which makes the decisions. It never
//! connects to a host: the agents read released stages and apply them. Start with
//! [`cluster_controller`] for one reconcile of a cluster, and [`run`] for the wiring. It is a
//! library so that the simulation can assemble the same parts.

pub mod backoff;
pub mod cache;
pub mod client;
pub mod cluster_controller;
pub mod context;
pub mod flags;
pub mod heartbeat;
pub mod host_controller;
mod http;
pub mod leader;
pub mod margins;
pub mod metrics;
pub mod object_key;
mod problem_timers;
pub mod queue;
pub mod recorder;
pub mod run;

/// An error with all its causes, for one log line.
fn chain(error: &(dyn std::error::Error + 'static)) -> String {
    let mut messages = Vec::new();
    for cause in std::iter::successors(Some(error), |error| error.source()) {
        let boxed = cause.downcast_ref::<Box<kube::Error>>().map(AsRef::as_ref);
        // kube displays a response of the API server as a debug dump, and repeats it as the cause.
        if let Some(kube::Error::Api(status)) = boxed.or_else(|| cause.downcast_ref()) {
            messages.push(status.message.clone());
            break;
        }
        messages.push(cause.to_string());
    }
    messages.join(": ")
}
