//! Integration tests of the pmxcfs stand-in, alone and in a cluster with real corosync in
//! namespaces. They need root, FUSE and corosync.

#![expect(
    clippy::unwrap_used,
    reason = "the lab's helpers are test code, so a failure in them should fail the test"
)]

mod agent;
mod cluster;
mod lab;
mod local;
