//! The command line of the stand-in for pmxcfs.

use std::net::{IpAddr, ToSocketAddrs};
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context, Result};
use clap::Parser;
use pmxcfs_standin::cfs::{Cfs, Setup, now};
use pmxcfs_standin::store::{self, Store};
use pmxcfs_standin::tree::{Origin, Tree};
use pmxcfs_standin::{cluster, cluster_id, daemon, mount};
use tracing_subscriber::EnvFilter;

/// A stand-in for the lab only, NOT Proxmox's pmxcfs. It uses a different database format, and
/// cannot join a cluster with the real one.
#[derive(Debug, Parser)]
#[command(version, long_version = concat!(
    env!("CARGO_PKG_VERSION"),
    " (stand-in for the lab, not Proxmox's pmxcfs)"
))]
#[expect(clippy::struct_excessive_bools, reason = "each is a flag of the command line")]
struct Options {
    /// Enable debug logging
    #[arg(short = 'd', long)]
    debug: bool,
    /// Stay in the foreground
    #[arg(short = 'f', long)]
    foreground: bool,
    /// Force local mode, which is writable without a cluster even if corosync.conf exists
    #[arg(short = 'l', long)]
    local: bool,
    /// The mount point
    #[arg(long, default_value = "/etc/pve")]
    mount: PathBuf,
    /// The database file
    #[arg(long, default_value = "/var/lib/pve-cluster/config.db")]
    database: PathBuf,
    /// The directory of the host's own corosync.conf
    #[arg(long, default_value = "/etc/corosync")]
    corosync_dir: PathBuf,
    /// The PID file
    #[arg(long, default_value = "/run/pve-cluster.pid")]
    pid_file: PathBuf,
    /// Flush each new database before it replaces the old one. A power cut could otherwise leave zeros
    #[arg(long, env = "PMXCFS_STANDIN_FLUSH")]
    flush: bool,
    /// Keep a new database empty for this long before connecting to corosync, as pmxcfs may
    #[arg(long, env = "PMXCFS_STANDIN_JOIN_DELAY", value_name = "SECONDS", default_value_t = 0)]
    join_delay: u64,
    /// Set by the parent that waits for the mount
    #[arg(long, hide = true)]
    detached: bool,
}

fn main() -> Result<()> {
    let options = Options::parse();
    // Daemonise first, because threads do not survive a fork.
    if !options.foreground && !options.detached {
        return daemon::detach();
    }
    if options.detached {
        daemon::leave_terminal()?;
    }
    let level = if options.debug { "debug" } else { "info" };
    tracing_subscriber::fmt()
        .with_writer(std::io::stderr)
        .with_ansi(false)
        .with_env_filter(EnvFilter::new(level))
        .init();
    tracing::info!("[main] notice: this is a stand-in for the lab, not Proxmox's pmxcfs");
    run(&options)
}

fn run(options: &Options) -> Result<()> {
    let signals = daemon::hold_signals()?;
    let store = Store::lock(&options.database, options.flush)?;
    let host = host_name()?;
    let setup = Setup {
        address: address_of(&host)?,
        host,
        corosync_conf: options.corosync_dir.join("corosync.conf"),
        store,
        is_forced_local: options.local,
    };
    daemon::clear_mount_point(&options.mount)?;
    let (tree, delay) = load_tree(&setup, options)?;
    let clustered = tree.file("corosync.conf").is_some() && !options.local;
    if options.local && tree.file("corosync.conf").is_some() {
        tracing::warn!("[main] notice: forcing local mode (although corosync.conf exists)");
    }
    let cfs = Arc::new(Cfs::new(setup, tree, clustered));
    if clustered {
        cluster::enter(&cfs, delay);
    }
    let session = mount::mount(Arc::clone(&cfs), &options.mount)
        .with_context(|| format!("mounting {}", options.mount.display()))?;
    let pid_file = daemon::PidFile::write(&options.pid_file)?;
    if options.detached {
        daemon::report_ready()?;
    }
    daemon::serve(session, signals, &options.mount, &pid_file, move || cfs.close())
}

/// Returns the tree, and the time to wait before joining the cluster.
fn load_tree(setup: &Setup, options: &Options) -> Result<(Tree, Duration)> {
    let (mut tree, delay) = match setup.store.load()? {
        Some(tree) => (tree, Duration::ZERO),
        None => (first_tree(setup, options.local)?, Duration::from_secs(options.join_delay)),
    };
    if tree.file("corosync.conf").is_none() && cluster_id::is_missing(&tree) {
        add_cluster_id(setup, &mut tree)?;
    }
    Ok((tree, delay))
}

/// Creates the tree for a host without a database. It is saved immediately, so that the imported
/// corosync.conf is kept even if the local file changes.
fn first_tree(setup: &Setup, local: bool) -> Result<Tree> {
    // Forced local mode starts empty. Only a joining host imports its corosync.conf.
    let conf = if local { None } else { std::fs::read(&setup.corosync_conf).ok() };
    let tree = store::fresh(conf);
    setup.store.save(&tree).context("storing the first database")?;
    Ok(tree)
}

/// A standalone host makes its own ID. A member gets that of its cluster, also in forced local mode.
fn add_cluster_id(setup: &Setup, tree: &mut Tree) -> Result<()> {
    let origin = Origin { node: 0, time: now() };
    cluster_id::create(|op| tree.apply(op, origin)).context("creating cluster-id")?;
    setup.store.save(tree).context("storing cluster-id")
}

/// The first address of the node name that is not a loopback address. pmxcfs does not start without
/// one.
fn address_of(host: &str) -> Result<IpAddr> {
    let mut addresses = (host, 0).to_socket_addrs().into_iter().flatten().map(|found| found.ip());
    addresses.find(|address| !address.is_loopback()).with_context(|| {
        format!(
            "the node name {host} resolves to no address other than loopback; add it to /etc/hosts"
        )
    })
}

/// The node name: the host name without its domain, as PVE does it.
fn host_name() -> Result<String> {
    let name =
        std::fs::read_to_string("/proc/sys/kernel/hostname").context("reading the host name")?;
    Ok(name.trim().split('.').next().unwrap_or_default().to_owned())
}
