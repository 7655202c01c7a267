//! The status of this host's PveHost.

pub(crate) mod publisher;
pub(crate) mod throttle;
