//! Decides whether a node may go down, where its guests go meanwhile, and when it is back. A run does
//! that for one node after the other.

pub mod comeback;
pub mod harm;
mod migrations;
pub mod moves;
mod options;
pub mod orders;
pub mod outlook;
mod permission;
pub(super) mod permit;
pub mod placement;
mod preflight;
mod request;
pub mod run;
mod run_steps;
mod standing;
#[cfg(test)]
mod tests;

pub use options::Options;
pub use permission::{Answer, MaintenanceState, Permission};
pub use placement::NodeFacts;
pub use request::Maintenance;
pub use standing::{Member, Standing, Votes};
