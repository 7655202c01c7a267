//! Runs each order as `pvecm-agent order` in a transient unit. Its files are in /run, so a boot
//! forgets them.

use std::collections::BTreeSet;
use std::fs::{self, DirBuilder, File};
use std::io;
use std::os::unix::fs::DirBuilderExt as _;
use std::path::{Path, PathBuf};
use std::process::Command;

use nix::fcntl::{FcntlArg, fcntl};
use nix::libc;
use pvecm_core::rollout::maintenance::orders::{Capacity, Order, OrderResult, OrderState};

use super::archive::entries;
use super::atomic_file::{read_optional, replace_file};
use super::inspector::is_active;
use super::{capacity, command};
use crate::ports::Orders;

const DIRECTORY: &str = "/run/pvecm-agent/orders";
/// Why an order has no result.
pub const KILLED: &str = "its process was killed";
/// apt holds the first throughout, and dpkg the second while it runs.
const DPKG_LOCKS: [&str; 2] = ["/var/lib/dpkg/lock-frontend", "/var/lib/dpkg/lock"];

/// The files of one order.
#[derive(Debug)]
pub struct OrderFiles {
    /// The order, which the agent writes.
    pub order: PathBuf,
    /// The output of its programs. It exists once the order has begun.
    pub log: PathBuf,
    /// Its result.
    pub result: PathBuf,
    /// It exists once a second process cleans up after a migration whose first one was killed.
    pub cleanup: PathBuf,
}

impl OrderFiles {
    /// Fails for an ID that is no plain name.
    pub fn new(id: &str) -> io::Result<Self> {
        if id.is_empty() || !id.chars().all(|it| it.is_ascii_alphanumeric() || it == '-') {
            return Err(io::Error::other(format!("{id:?} is no ID of an order")));
        }
        let path = |ending: &str| Path::new(DIRECTORY).join(format!("{id}.{ending}"));
        Ok(Self {
            order: path("order"),
            log: path("log"),
            result: path("result"),
            cleanup: path("cleanup"),
        })
    }
}

fn unit(order: &Order) -> String {
    format!("pvecm-order-{}", order.id)
}

/// `None` if the order has to be started: its unit never began, or its migration was killed.
fn result_of(order: &Order) -> io::Result<Option<OrderResult>> {
    let files = OrderFiles::new(&order.id)?;
    // The unit ends after it has written its result.
    if is_active(&unit(order)) {
        return Ok(Some(OrderResult::new(order, OrderState::Running, "")));
    }
    if let Some(bytes) = read_optional(&files.result)? {
        return Ok(Some(serde_json::from_slice(&bytes)?));
    }
    let last_sign = if order.target.is_some() { files.cleanup } else { files.log };
    Ok(last_sign.exists().then(|| order.failure(KILLED)))
}

fn is_locked(path: &str) -> io::Result<bool> {
    let kind = |constant: libc::c_int| libc::c_short::try_from(constant).unwrap_or_default();
    let mut lock =
        libc::flock { l_type: kind(libc::F_WRLCK), l_whence: 0, l_start: 0, l_len: 0, l_pid: 0 };
    fcntl(File::open(path)?, FcntlArg::F_GETLK(&mut lock))?;
    Ok(lock.l_type != kind(libc::F_UNLCK))
}

/// Implements [`Orders`] for the local machine.
#[derive(Debug)]
pub(super) struct RealOrders;

impl Orders for RealOrders {
    fn start_order(&self, order: &Order) -> io::Result<()> {
        DirBuilder::new().recursive(true).mode(0o700).create(DIRECTORY)?;
        replace_file(&OrderFiles::new(&order.id)?.order, &serde_json::to_vec(order)?, 0o600)?;
        let mut start = Command::new("systemd-run");
        start.args(["--quiet", "--collect", "--service-type=exec", "--unit", &unit(order)]);
        // dpkg and a migration must not be cut short together with their caller.
        start.args(["--property=KillMode=process", "/usr/bin/pvecm-agent", "order", &order.id]);
        command::run(start).map_err(io::Error::other)
    }

    fn started_orders(&self) -> io::Result<Vec<(Order, OrderResult)>> {
        let mut started = Vec::new();
        for path in entries(Path::new(DIRECTORY))?.iter().map(fs::DirEntry::path) {
            if path.extension().is_some_and(|ending| ending == "order") {
                let order: Order = serde_json::from_slice(&fs::read(path)?)?;
                started.extend(result_of(&order)?.map(|result| (order, result)));
            }
        }
        Ok(started)
    }

    fn forget_order(&self, order: &Order) -> io::Result<()> {
        let OrderFiles { order, log, result, cleanup } = OrderFiles::new(&order.id)?;
        [order, log, result, cleanup]
            .iter()
            .filter(|path| path.exists())
            .try_for_each(fs::remove_file)
    }

    fn capacity(&self, guests: &BTreeSet<u32>) -> io::Result<Capacity> {
        capacity::read(Path::new("/"), guests)
    }

    fn is_installing(&self) -> bool {
        // A lock that cannot be tested may be held.
        let may_be_held = |error: io::Error| error.kind() != io::ErrorKind::NotFound;
        DPKG_LOCKS.into_iter().any(|path| is_locked(path).unwrap_or_else(may_be_held))
    }

    fn has_pending_network(&self) -> bool {
        Path::new("/etc/network/interfaces.new").exists()
    }
}
