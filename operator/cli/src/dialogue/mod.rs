//! The conversation about a change, which the commands and the web page share.
//!
//! An [`editor`] computes a spec, and [`preview`] plans it. [`proposal`] shows the plan and asks the
//! [`user`], whose [`consent`] covers only what was shown. [`rollout`] then approves the changes, and
//! the [`follower`] reads the cluster until they have ended. Anything shorter uses [`wait`].

pub mod approval;
mod consent;
pub mod earlier;
pub mod editor;
pub mod flags;
pub mod follower;
pub mod measure;
pub mod merge;
pub mod ownership;
pub mod preview;
pub mod proposal;
pub mod protections;
mod rehearsal;
pub mod rollout;
mod short;
#[cfg(test)]
mod tests;
pub mod user;
pub mod wait;
pub mod waiting;
mod write;
