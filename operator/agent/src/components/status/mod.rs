//! The status of this host's PveHost.

pub(crate) mod build;
pub(crate) mod conditions;
pub(crate) mod own_view;
pub(crate) mod publisher;
mod throttle;
