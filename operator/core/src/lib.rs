//! Every decision of the operator: the models of a cluster, the planner, the safety checks of a
//! plan (guards), and the protocol by which hosts agree on each step (stage) of a plan.
//!
//! Pure by rule: no I/O, no clock, no randomness, no async runtime. The controller, the agent and
//! the kubectl plugin read the state of the world, pass it in as plain values, and carry out the
//! result.
//!
//! Where to read next:
//! - the models: [`ids`] (names and numbers), [`conf`] (corosync.conf), [`pve`] (the other files in
//!   /etc/pve), [`net`] (a host's network), [`change`] (a plan as it is stored);
//! - the input of every decision: [`situation`];
//! - what is wrong, and what would be: [`health`], [`whatif`];
//! - a change: [`plan`](mod@plan) creates it, [`guard`](mod@guard) checks it, and [`rollout`]
//!   decides when each stage starts. Each kind of change has its planner, guards and checks in one
//!   folder of [`kinds`]. [`reason`] names why a change cannot start;
//! - the hosts: they agree on each stage with [`protocol`], and [`node`] has the decisions of one.

pub mod change;
pub mod conf;
pub mod guard;
pub mod health;
pub mod ids;
pub mod kinds;
pub mod net;
pub mod node;
pub mod plan;
pub mod protocol;
pub mod pve;
pub mod reason;
pub mod rollout;
pub mod situation;
pub mod whatif;
