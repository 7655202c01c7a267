//! Plans that change the links of a running cluster.

mod add_remove;
mod migrate;
pub mod shared_nic;

pub use self::add_remove::{Goal, Planned, additions, detour, goal, list, plan, wanted_links};
