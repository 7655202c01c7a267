//! Every decision of the operator: the models of a cluster, the planner, the safety checks of a
//! plan (guards), and the protocol by which hosts agree on each step (stage) of a plan.
//!
//! Pure by rule: no I/O, no clock, no randomness, no async runtime. The controller, the agent and
//! the kubectl plugin read the state of the world, pass it in as plain values, and carry out the
//! result.
//!
//! Where to read next:
//! - current and desired state: [`desired`], [`observed`], [`freshness`], [`conf`] (corosync.conf),
//!   [`datacenter`] (datacenter.cfg), [`qdevice`] (the QDevice), [`ha`], [`watchdog`], [`quorum`];
//! - a change: [`plan`](mod@plan) creates it, [`change`] defines its types, [`guard`](mod@guard)
//!   checks it, [`rollout`] decides when each stage starts, and the hosts agree on each stage with
//!   [`protocol`]; [`feature`] lists the parts that older agents lack. Each kind of change has
//!   its planner, guards and checks in one folder of the private module `kinds`;
//! - members that join and leave: [`join_requirements`], [`link_quality`], [`inventory`],
//!   [`removed_nodes`], [`references`], [`node_settings`], [`root_keys`], [`guest_access`],
//!   [`guest_import`], [`catalog`], [`separation`];
//! - the decisions of one host, before, during and between stages: [`node`];
//! - reports for administrators: [`adopt`](mod@adopt), [`health`], [`drift`], [`whatif`],
//!   [`reason`].

mod absence;
pub mod adopt;
pub mod catalog;
pub mod change;
mod compat;
pub mod conf;
pub mod counters;
pub mod datacenter;
pub mod desired;
pub mod diagnosis;
pub mod drift;
pub mod encoding;
pub mod feature;
pub mod freshness;
pub mod guard;
mod guarding;
pub mod guest_access;
pub mod guest_import;
pub mod ha;
pub mod health;
mod host_drift;
#[doc(hidden)]
pub mod host_files;
#[doc(hidden)]
pub mod host_setup;
pub mod ids;
pub mod inventory;
pub mod join_requirements;
mod kinds;
pub mod link_quality;
pub mod node;
pub mod node_settings;
pub mod observed;
pub mod plan;
mod planning;
pub mod protocol;
pub mod qdevice;
pub mod quorum;
pub mod reason;
pub mod references;
pub mod removed_nodes;
pub mod rollout;
pub mod root_keys;
mod sections;
pub mod separation;
mod text;
pub mod watchdog;
pub mod whatif;

#[allow(deprecated, reason = "keeps the paths of the first release")]
pub use compat::{approval, device, explain, fitness, gate, leaving};
