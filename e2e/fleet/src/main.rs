//! `pvecm-fleet`, behind `cargo xtask bench fleet`: what operator and agent take of memory and time, with one cluster
//! and with a thousand.
//!
//! The operator is the real one on a real API server. Of the hosts in the fleet there is only what their agents write;
//! the production agents wrote it once, in the simulation ([`objects`]). Prints what was seen beside what is wanted, and
//! fails for no figure.

mod fleet;
mod idle_load;
mod objects;
mod process;
mod release_operator;
mod single_cluster;

use anyhow::{Result, ensure};
use clap::Parser;

/// Measures operator and agent.
#[derive(Debug, Clone, Parser)]
pub struct Args {
    /// Clusters in the fleet, each in a namespace of its own.
    #[arg(long, default_value_t = 1000, value_parser = clap::value_parser!(u16).range(1..))]
    clusters: u16,
    /// Hosts of each cluster.
    #[arg(long, default_value_t = 16, value_parser = clap::value_parser!(u8).range(1..=64))]
    hosts: u8,
    /// Changes that each cluster has gone through.
    #[arg(long, default_value_t = 2, value_parser = clap::value_parser!(u8).range(1..=20))]
    changes: u8,
    /// Seconds between two heartbeats of a host.
    #[arg(long, default_value_t = 60, value_parser = clap::value_parser!(u32).range(2..))]
    heartbeat: u32,
    /// For how many seconds somebody at rest is watched. After ten minutes Kubernetes itself writes once, to the
    /// Deployment of the operator: a lab has no nodes for its pods.
    #[arg(long, default_value_t = 60, value_parser = clap::value_parser!(u64).range(5..))]
    rest: u64,
    /// Leave out the one cluster of real hosts with their agents.
    #[arg(long)]
    fleet_only: bool,
}

fn main() -> Result<()> {
    let args = Args::parse();
    let provider = rustls::crypto::ring::default_provider().install_default();
    ensure!(provider.is_ok(), "a TLS provider is installed already");
    row("what", "wanted", "seen");
    if !args.fleet_only {
        single_cluster::measure(&args)?;
    }
    fleet::measure(&args)
}

/// A line of the table.
fn row(what: &str, wanted: &str, seen: &str) {
    println!("{what:<58} {wanted:>10}  {seen}");
}
