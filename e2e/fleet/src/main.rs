//! `pvecm-fleet`, the binary behind `cargo xtask bench`.
//!
//! Each measurement is printed next to its target. Missing a target is not an error.

mod fleet;
mod history;
mod idle;
mod idle_load;
mod live;
mod objects;
mod process;
mod release_operator;
mod sample_cluster;
mod size;
mod upgrade;

use anyhow::{Result, ensure};
use clap::Parser;

/// The benchmarks that run in the lab.
#[derive(Debug, Parser)]
#[command(bin_name = "cargo xtask bench")]
enum Benchmark {
    /// Measures the resource use of the operator with many clusters.
    Fleet(Args),
    /// Times changes of a live cluster, beside a bare script and Proxmox's manual order.
    Live(live::Args),
    /// Times the writes of pmxcfs with and without the history of /etc/pve.
    History(history::Args),
    /// Times the history, the status and the outside copy with many or large files in /etc/pve.
    Size(size::Args),
    /// Measures the idle server and an idle agent, by the number of hosts.
    Idle(idle::Args),
    /// Times an upgrade of three nodes, beside a bare script and the order of Proxmox's guide.
    Upgrade(upgrade::Args),
}

/// The options of `fleet`.
#[derive(Debug, Clone, clap::Args)]
pub struct Args {
    /// Number of clusters in the fleet, each in its own namespace.
    #[arg(long, default_value_t = 100, value_parser = clap::value_parser!(u16).range(1..))]
    clusters: u16,
    /// Number of hosts per cluster.
    #[arg(long, default_value_t = 16, value_parser = clap::value_parser!(u8).range(1..=64))]
    hosts: u8,
    /// Number of completed changes per cluster.
    #[arg(long, default_value_t = 2, value_parser = clap::value_parser!(u8).range(1..=20))]
    changes: u8,
    /// Seconds between two heartbeats of a host.
    #[arg(long, default_value_t = 60, value_parser = clap::value_parser!(u32).range(2..))]
    heartbeat: u32,
    /// Seconds to measure the idle state. After ten minutes, Kubernetes itself writes once to the
    /// operator's Deployment, because a lab has no nodes for its pods.
    #[arg(long, default_value_t = 60, value_parser = clap::value_parser!(u64).range(5..))]
    rest: u64,
}

fn main() -> Result<()> {
    let benchmark = Benchmark::parse();
    let provider = rustls::crypto::ring::default_provider().install_default();
    ensure!(provider.is_ok(), "a TLS provider is already installed");
    match benchmark {
        Benchmark::Fleet(args) => {
            row("metric", "target", "measured");
            fleet::measure(&args)
        }
        Benchmark::Live(args) => live::measure(&args),
        Benchmark::History(args) => history::measure(&args),
        Benchmark::Idle(args) => idle::measure(&args),
        Benchmark::Size(args) => size::measure(&args),
        Benchmark::Upgrade(args) => upgrade::measure(&args),
    }
}

/// Prints one row of the result table.
fn row(metric: &str, target: &str, measured: &str) {
    println!("{metric:<58} {target:>10}  {measured}");
}
