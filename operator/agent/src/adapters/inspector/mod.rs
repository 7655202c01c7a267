//! Reads the facts for the health checks from sysfs, systemd and the files of Proxmox VE.

mod interfaces;
mod journal;
mod kernel;
mod mounts;
mod programs;
mod sheets;
mod trust;
mod units;

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::net::IpAddr;
use std::os::unix::fs::MetadataExt as _;
use std::path::Path;
use std::process::Command;

use nix::sys::statvfs::statvfs;
use pvecm_core::health::evidence::{LogLine, Server};
use pvecm_core::health::host::{
    DiskSpace, Interface, Program, ProgramFault, Route, TrustFiles, UnitState,
};
use pvecm_core::net::host_files::{INTERFACES, NetworkFiles};

use self::programs::Programs;
use super::command::output_within;
use super::netlink;
use super::pmxcfs::RealPmxcfs;
use super::services::{DAEMONS, has_failed, is_enabled, journalctl, name};
use super::settings::RealSettings;
use crate::ports::{HostSettings as _, Inspector, Source, Unit};

const DATABASE_DIRECTORY: &str = "/var/lib/pve-cluster";
const UNIT_DIRECTORIES: [&str; 2] = ["/lib/systemd/system", "/etc/systemd/system"];
/// A host counts as overloaded from this many waiting processes for each core.
const OVERLOAD_PER_CORE: u32 = 4;

/// Implements [`Inspector`] for the local machine.
#[derive(Debug)]
pub struct RealInspector {
    files: RealPmxcfs,
    programs: Programs,
}

impl RealInspector {
    pub fn new(files: RealPmxcfs) -> Self {
        Self { files, programs: Programs::default() }
    }
}

/// The file system that has a directory.
pub(super) fn disk_space(directory: &Path) -> Option<DiskSpace> {
    let found = statvfs(directory).ok()?;
    let lacks_inodes = found.files() > 0 && found.files_free() == 0;
    let free = if lacks_inodes { 0 } else { found.blocks_free() * found.fragment_size() };
    Some(DiskSpace { size: found.blocks() * found.fragment_size(), free })
}

impl Inspector for RealInspector {
    fn interface(&self, name: &str) -> Option<Interface> {
        let files = RealSettings.read_files(&[INTERFACES]).unwrap_or_default();
        interfaces::read(Path::new("/sys/class/net"), &NetworkFiles::read(&files), name)
    }

    fn interface_names(&self) -> Option<BTreeSet<String>> {
        interfaces::names(Path::new("/sys/class/net"))
    }

    fn interfaces(&self) -> BTreeMap<String, Option<String>> {
        interfaces::list(Path::new("/sys/class/net"))
    }

    fn rejected_addresses(&self) -> BTreeSet<IpAddr> {
        let addresses = netlink::addresses().unwrap_or_default();
        addresses.into_iter().filter(|it| it.is_rejected).map(|it| it.ip).collect()
    }

    fn route(&self, from: IpAddr, to: IpAddr) -> Option<Route> {
        let found = netlink::route(from, to).ok()?;
        let mut route = Route::default();
        (route.interface, route.table) = (found.interface, found.table);
        Some(route)
    }

    fn database_disk(&self) -> Option<DiskSpace> {
        disk_space(Path::new(DATABASE_DIRECTORY))
    }

    fn is_in_local_mode(&self) -> bool {
        self.files.generated(".members").is_some_and(|members| members.get("cluster").is_none())
    }

    fn has_files_below_mount(&self) -> bool {
        fs::read_dir(self.files.root())
            .is_ok_and(|mut entries| entries.next().is_some_and(|it| it.is_ok()))
    }

    fn stopped_daemons(&self) -> Vec<String> {
        let is_stopped =
            |daemon: &&str| is_enabled(&format!("{daemon}.service")) && !is_active(daemon);
        let mut stopped: Vec<&str> = DAEMONS.into_iter().filter(is_stopped).collect();
        if !stopped.is_empty() {
            // At a boot, pvescheduler waits until all guests have started.
            let mut command = Command::new("systemctl");
            command.args(["list-jobs", "--no-legend", "--full"]);
            let jobs = output_within(command, Source::DEADLINE).unwrap_or_default();
            let shuts_down = jobs.split_whitespace().any(|word| word == "shutdown.target");
            stopped.retain(|daemon| !shuts_down && !has_job(&jobs, daemon) && !is_active(daemon));
        }
        stopped.into_iter().map(str::to_owned).collect()
    }

    fn disabled_daemons(&self) -> Vec<String> {
        let is_disabled = |daemon: &&str| {
            let unit = format!("{daemon}.service");
            let is_installed = UNIT_DIRECTORIES.iter().any(|it| Path::new(it).join(&unit).exists());
            is_installed && !is_enabled(&unit) && !is_active(daemon)
        };
        DAEMONS.into_iter().filter(is_disabled).map(str::to_owned).collect()
    }

    fn is_disk_read_only(&self) -> Option<bool> {
        let directory = fs::canonicalize(DATABASE_DIRECTORY).ok()?;
        mounts::is_read_only_on_host(Path::new("/proc"), &directory)
    }

    fn is_disk_shared(&self) -> bool {
        let device = |path| fs::metadata(path).ok().map(|directory| directory.dev());
        device(DATABASE_DIRECTORY).is_some_and(|it| device("/var/lib/corosync") == Some(it))
    }

    fn program_fault(&self, program: Program, is_running: bool) -> Option<ProgramFault> {
        // A host with plain corosync has no database.
        if program == Program::Pmxcfs && !Path::new(DATABASE_DIRECTORY).join("config.db").exists() {
            return None;
        }
        self.programs.fault(program, is_running)
    }

    fn has_guest_start_failed(&self) -> bool {
        is_enabled("pve-guests.service") && !is_active("pve-guests") && has_failed("pve-guests")
    }

    fn overload(&self) -> Option<(u32, u32)> {
        let cores = u32::try_from(std::thread::available_parallelism().ok()?.get()).ok()?;
        let averages = fs::read_to_string("/proc/loadavg").ok()?;
        let of_five_minutes: f32 = averages.split(' ').nth(1)?.parse().ok()?;
        let limit = OVERLOAD_PER_CORE * cores;
        (f64::from(of_five_minutes) > f64::from(limit)).then_some((limit, cores))
    }

    fn kernels(&self) -> Option<(String, String)> {
        kernel::differing(Path::new("/"))
    }

    fn recovery_sheets(&self) -> BTreeSet<String> {
        sheets::find(Path::new("/root"))
    }

    fn is_in_transition(&self) -> bool {
        let mut command = Command::new("systemctl");
        command.args(["show", "--value", "--property=SystemState"]);
        let state = output_within(command, Source::DEADLINE).unwrap_or_default();
        // pve-guests starts the guests while the state is still `starting`.
        !["running", "degraded"].contains(&state.trim())
            || Path::new("/run/systemd/shutdown/scheduled").exists()
    }

    fn ended_unit(&self, unit: Unit) -> Option<UnitState> {
        units::ended(name(unit))
    }

    fn ended_daemon(&self, daemon: &str) -> Option<UnitState> {
        units::ended(&format!("{daemon}.service"))
    }

    fn server_log(&self, server: Server) -> Vec<LogLine> {
        // The latest entries may not be on disk yet.
        let _ = journalctl(&["--sync"]);
        match server {
            // A session leaves the unit of sshd. Any user can log under these names.
            Server::Sshd => journal::read(&[
                "--since=-60s",
                "--identifier=sshd",
                "--identifier=sshd-session",
                "--identifier=sshd-auth",
                "_UID=0",
            ]),
            Server::Pveproxy => journal::read(&["--since=-60s", "--unit=pveproxy.service"]),
        }
    }

    fn unit_warnings(&self, unit: Unit, secs: u64) -> Vec<LogLine> {
        let since = format!("--since=-{secs}s");
        // A daemon that runs again has overcome what an earlier run has logged.
        let run = match fs::read_link(format!("/run/systemd/units/invocation:{}", name(unit))) {
            Ok(id) => format!("_SYSTEMD_INVOCATION_ID={}", id.display()),
            Err(_is_stopped) => format!("--unit={}", name(unit)),
        };
        // Most of the lines are routine.
        journal::read(&[&since, "--lines=1000", "--priority=warning", &run])
    }

    fn kernel_warnings(&self) -> Vec<String> {
        let log = journal::read(&["--since=-1h", "--priority=warning", "_TRANSPORT=kernel"]);
        log.into_iter().map(|line| line.text).collect()
    }

    fn packets(&self, interface: &str) -> Option<[u64; 2]> {
        let count = |direction: &str| {
            let path = format!("/sys/class/net/{interface}/statistics/{direction}_packets");
            fs::read_to_string(path).ok()?.trim().parse().ok()
        };
        Some([count("tx")?, count("rx")?])
    }

    fn trust_files(&self) -> Option<TrustFiles> {
        trust::read(&self.files).ok()
    }

    fn guests_written(&self) -> Option<BTreeMap<u32, i64>> {
        let written = |(id, node): (u32, String)| {
            let path = |kind| self.files.root().join(format!("nodes/{node}/{kind}/{id}.conf"));
            let file = ["qemu-server", "lxc"]
                .into_iter()
                .find_map(|kind| fs::metadata(path(kind)).ok())?;
            Some((id, file.mtime()))
        };
        Some(super::vmlist::read(self.files.root()).ok()?.into_iter().filter_map(written).collect())
    }

    fn status_rounds(&self) -> Option<u64> {
        // pvestatd begins each round by publishing the node's task list.
        let versions = is_active("pvestatd").then(|| self.files.generated(".version"))??;
        Some(versions["kvstore"][self.files.hostname()]["tasklist"].as_u64().unwrap_or_default())
    }
}

/// systemd keeps this link for as long as a unit starts, runs or stops.
pub(super) fn is_active(daemon: &str) -> bool {
    Path::new(&format!("/run/systemd/units/invocation:{daemon}.service")).is_symlink()
}

/// Whether the output of `systemctl list-jobs` has a job for a daemon.
fn has_job(jobs: &str, daemon: &str) -> bool {
    jobs.split_whitespace().any(|word| word.strip_suffix(".service") == Some(daemon))
}
