//! Small tools that use no port: certificates, and the life of the process.

pub mod certificate;
pub(crate) mod detached;
pub(crate) mod memory;
pub(crate) mod systemd;
pub(crate) mod watchdog;
