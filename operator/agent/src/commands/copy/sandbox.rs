//! `copy rehearse`: restores the files from its input on a second pmxcfs, and reads them back.
//!
//! That pmxcfs has its own namespaces, and everything that it or the restore writes is in a ramfs. So the
//! real /etc/pve and corosync notice nothing, and no secret reaches a disk or the swap.

use std::fs::{self, File};
use std::os::unix::fs::MetadataExt as _;
use std::path::Path;
use std::process::{self, Command, Stdio};
use std::time::Duration;
use std::{io, thread};

use anyhow::{Context as _, Result, bail, ensure};
use nix::mount::{MntFlags, MsFlags, mount, umount2};
use nix::sched::{CloneFlags, unshare};
use nix::unistd::sethostname;
use pvecm_core::pve::outside_copy::hold::HELD_FILES;
use pvecm_core::pve::outside_copy::restore::is_restored_as_is;

use super::archive::unpack;
use super::contents::{Contents, PVE};
use super::restore::{keep_for_rebuild, summary, write_cluster_files};
use crate::STATE_FOLDER;
use crate::adapters::hostname;
use crate::host::outside_copy::RESTORED;
use crate::host::outside_copy::hold::{read_hold, write_all};
use crate::ports::{Content, Host};

pub const PMXCFS: &str = "/usr/bin/pmxcfs";
const MOUNT_POINT: &str = "/etc/pve";
/// pmxcfs would join the cluster if it found /etc/corosync/corosync.conf.
const HIDDEN: [&str; 6] = ["/dev/shm", "/etc/corosync", "/run", "/tmp", "/var/lib", "/var/log"];
const NEEDED: [&str; 4] = ["/run/lock", "/var/lib/pve-cluster", "/var/lib/rrdcached", STATE_FOLDER];
const LOG: &str = "/run/pmxcfs.log";
const NONE: Option<&str> = None;

/// The namespaces are those of this thread, so nothing here may use another one.
pub fn rehearse(host: &Host, cluster: &str) -> Result<()> {
    ensure!(process::id() == 2, "only the agent runs this; use `pvecmctl copy write` instead");
    let copy = unpack(io::stdin().lock())?;
    let mut nodes = copy.nodes(cluster)?;
    let node = nodes.take(&hostname()).or(nodes.pop_first()).context("the copy has no node")?;
    isolate(&node).context("cannot set up the namespaces for a second pmxcfs")?;
    start_pmxcfs(host)?;
    let unwritten = write_cluster_files(host, cluster, &copy)?;
    ensure!(unwritten.is_empty(), summary(&unwritten));
    keep_for_rebuild(&copy, &[], Path::new(RESTORED))?;
    compare(host, &copy)?;
    release(host, &copy).context("the release of the guests has failed")
}

fn isolate(node: &str) -> Result<()> {
    let own = CloneFlags::CLONE_NEWNS | CloneFlags::CLONE_NEWUTS;
    unshare(own | CloneFlags::CLONE_NEWNET | CloneFlags::CLONE_NEWIPC)?;
    mount(NONE, "/", NONE, MsFlags::MS_REC | MsFlags::MS_PRIVATE, NONE)?;
    // A starting pmxcfs forces an unmount, which would cut off the real one in all namespaces.
    (0..16).take_while(|_| umount2(MOUNT_POINT, MntFlags::MNT_DETACH).is_ok()).for_each(drop);
    let device = |path| fs::metadata(path).map(|directory| directory.dev());
    ensure!(device(MOUNT_POINT)? == device("/etc")?, "the real {MOUNT_POINT} stays mounted");
    for directory in HIDDEN.into_iter().filter(|path| Path::new(path).is_dir()) {
        mount(Some("ramfs"), directory, Some("ramfs"), MsFlags::empty(), NONE)
            .with_context(|| format!("cannot hide {directory}"))?;
    }
    NEEDED.into_iter().try_for_each(fs::create_dir_all)?;
    if hostname() != node {
        sethostname(node)?;
    }
    // pmxcfs starts only if its name has an address, and no name server can be reached here.
    fs::write("/run/hosts", format!("192.0.2.1 {node}\n"))?;
    Ok(mount(Some("/run/hosts"), "/etc/hosts", NONE, MsFlags::MS_BIND, NONE)?)
}

/// It ends with the PID namespace.
fn start_pmxcfs(host: &Host) -> Result<()> {
    let mut command = Command::new(PMXCFS);
    command.arg("-f").stdin(Stdio::null()).stdout(Stdio::null()).stderr(File::create(LOG)?);
    let mut pmxcfs = command.spawn().with_context(|| format!("cannot start {PMXCFS}"))?;
    for _ in 0..6_000 {
        if host.pmxcfs.writable() {
            return Ok(());
        }
        if let Some(status) = pmxcfs.try_wait()? {
            let log = fs::read_to_string(LOG).unwrap_or_default();
            let cause = log.lines().find(|line| line.contains("crit")).or(log.lines().last());
            bail!("a second pmxcfs has ended with {status}: {}", cause.unwrap_or("no message"));
        }
        thread::sleep(Duration::from_millis(10));
    }
    bail!("a second pmxcfs has not mounted within a minute")
}

fn ensure_same(host: &Host, path: &str, expected: &[u8]) -> Result<()> {
    let found = host.guest_files.read_path(path)?.unwrap_or_default();
    ensure!(found == expected, "/etc/pve/{path} differs from the copy");
    Ok(())
}

/// Reads through the mount, as Proxmox VE does.
fn compare(host: &Host, copy: &Contents) -> Result<()> {
    for (path, content) in copy.below(PVE).filter(|(path, _)| is_restored_as_is(path)) {
        if let Content::File(bytes) = content {
            ensure_same(host, path, bytes)?;
        }
    }
    let listed = host.node_files.guests()?;
    match copy.guests().find(|(id, _)| !listed.contains_key(id)) {
        Some((_, path)) => bail!("pmxcfs does not list /etc/pve/{path} as a guest"),
        None => Ok(()),
    }
}

/// The files return as they were, unless the release drops an entry of a guest that no longer exists.
fn release(host: &Host, copy: &Contents) -> Result<()> {
    let hold = read_hold(host)?;
    let release = hold.release(&hold.held_ids())?;
    write_all(host, release.writes)?;
    ensure!(!read_hold(host)?.is_active(), "they stay held");
    for file in HELD_FILES.iter().filter(|_| release.remarks.is_empty()) {
        ensure_same(host, file.path, copy.pve_file(file.path).unwrap_or_default())?;
    }
    Ok(())
}
