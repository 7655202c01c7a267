//! `kubectl pvecm host ...` and `kubectl pvecm hosts`

pub mod absence;
pub mod enrol;
pub mod list;
pub mod remove;
pub mod replace;
pub mod revoke;
pub mod upgrade;
