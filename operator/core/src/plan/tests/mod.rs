//! The planner against a simulated cluster.

mod advice;
mod away_nodes;
mod blockers;
pub(crate) mod datacenter;
mod dead_nodes;
mod drift;
mod forecast;
pub(crate) mod formation;
mod goldens;
mod ha;
mod ha_removal;
mod inventory;
mod join_requirements;
mod obsolete_keys;
mod properties;
pub(crate) mod qdevice;
pub(crate) mod quorum_options;
pub(crate) mod recovery;
mod rejoin;
mod removal;
mod rescue;
mod restore;
mod separation;
mod timing;
pub(crate) mod transport;
mod watchdog;
pub(crate) mod world;
