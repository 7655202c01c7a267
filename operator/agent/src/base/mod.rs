//! Small tools that know nothing of the cluster: timers, jobs, encryption, and the life of the process.

pub(crate) mod backoff;
pub mod certificate;
pub(crate) mod detached;
pub mod encryption;
pub(crate) mod job;
pub(crate) mod memory;
pub(crate) mod systemd;
pub(crate) mod watchdog;
