//! Decides whether the node in the annotation `pvecm.io/maintenance` may go down, and when it is back.

pub mod comeback;
pub mod harm;
pub mod outlook;
pub(super) mod permit;
mod request;
mod standing;
#[cfg(test)]
mod tests;

pub use request::{Answer, Maintenance, MaintenanceState, Permission};
pub use standing::{Member, Standing, Votes};
