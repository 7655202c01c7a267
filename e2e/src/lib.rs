//! The lab: a real Kubernetes control plane and hosts that boot a real systemd, for demos and
//! end-to-end scenarios.
//!
//! Each lab is one [`supervisor`] process with its own PID, mount and network namespaces. The
//! hosts, etcd, the API server and the operator are its children. When the supervisor exits for any
//! reason, the kernel removes the lab's processes, mounts and networks. Only the cgroup directories
//! and the state directory remain, and both are named after the lab ([`state`]).
//!
//! Start reading at [`lab::Lab`], which scenarios use. This crate uses no address in the machine's
//! own network, except that of an external API server if one is configured ([`relay`]), and the hosts
//! that an [`acceptance`] run is given.

pub mod acceptance;
pub mod agents;
pub mod binaries;
pub mod chart;
pub mod controlplane;
pub mod etcd;
pub mod ha;
pub mod hosts;
pub mod image;
pub mod judge;
pub mod kubernetes_node;
pub mod lab;
pub mod network;
pub mod operator;
pub mod previous_release;
pub mod prometheus;
pub mod record;
pub mod relay;
pub mod server;
pub mod state;
pub mod steps;
pub mod supervisor;
pub mod upgrades;
mod verdict;
pub mod wait;

pub use hosts::Host;
pub use lab::{Lab, Level, Lifetime, Options};
pub use pvecm_lab_tools::debian::Release;
pub use pvecm_lab_tools::{cache, command};
pub use wait::wait_until;
