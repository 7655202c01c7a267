//! The parts to which the event loop gives a turn. Each owns its state.

pub(crate) mod env;
pub(crate) mod exchange;
pub mod execute;
pub(crate) mod host_files;
pub(crate) mod memory;
pub(crate) mod monitor;
pub(crate) mod notify;
pub(crate) mod qnetd;
pub(crate) mod repair;
pub(crate) mod status;
pub(crate) mod succession;
pub(crate) mod telemetry;
