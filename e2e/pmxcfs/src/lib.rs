//! A stand-in for Proxmox's pmxcfs, for the lab only. It is not Proxmox's pmxcfs and shares no code
//! with it.
//!
//! `tree`, `status`, `merge`, `wire`, `cluster_id` and `confsync` contain the rules. `cfs` is the
//! shared state behind the mount, and `cluster` replicates it in a corosync process group. `mount`,
//! `store` and `group` are the adapters for the kernel, the disk and corosync. `daemon` starts and
//! stops the process.

pub mod cfs;
pub mod cluster;
pub mod cluster_id;
pub mod confsync;
pub mod daemon;
pub mod group;
mod inodes;
pub mod merge;
pub mod mount;
pub mod status;
pub mod store;
pub mod tree;
pub mod wire;
