//! Starts and stops a lab, and gives scenarios and the command line handles on its parts.

mod options;

use std::fs;
use std::path::{Path, PathBuf};
use std::sync::{Mutex, PoisonError};
use std::thread;

use anyhow::{Context, Result, anyhow, bail, ensure};
use pvecm_lab_tools::debian;

pub use self::options::{Level, Lifetime, Options};
use crate::controlplane::ControlPlane;
use crate::etcd::Etcd;
use crate::hosts::disk::Layers;
use crate::hosts::overlay::Overlay;
use crate::hosts::root::Programs;
use crate::hosts::{Host, Machine, hosts_file};
use crate::operator::Operator;
use crate::previous_release::Previous;
use crate::state::{self, StateDir};
use crate::supervisor::{Life, Supervisor};
use crate::{agents, binaries, network, verdict};

/// The maximum number of hosts: a cluster of sixteen, and one that joins it. With many more,
/// corosync misses its timeouts on two cores.
const MAX_HOSTS: u8 = 17;

/// The sources of the hosts' disks.
struct Disk {
    layers: Layers,
    programs: Option<Programs>,
    overlay: Option<Overlay>,
}

/// A running lab.
#[derive(Debug)]
pub struct Lab {
    options: Options,
    state: StateDir,
    supervisor: Supervisor,
    machines: Vec<Machine>,
    /// The codes of the critical problems that the scenario may end with.
    expected_problems: Mutex<Vec<&'static str>>,
}

impl Lab {
    /// Removes the leftovers of killed runs and starts a lab. Calls `progress` for each step.
    pub fn up(options: Options, progress: &mut dyn FnMut(&str)) -> Result<Self> {
        ensure!(nix::unistd::geteuid().is_root(), "the lab needs root, for namespaces and mounts");
        ensure!(
            (1..=MAX_HOSTS).contains(&options.hosts),
            "a lab has 1 to {MAX_HOSTS} hosts, not {}",
            options.hosts
        );
        let state = StateDir::of(&options.name)?;
        // Check the prerequisites first, so that a missing one gives a clear error and leaves
        // nothing behind.
        // Some sandboxes hide the limit.
        if let Ok(limit) = fs::read_to_string("/proc/sys/fs/inotify/max_user_instances") {
            check_inotify_limit(options.hosts, limit.trim().parse()?)?;
        }
        let machines = options.machines()?;
        let release = options.release()?;
        if let Some(why) = release.incompatibility()?.filter(|_| options.level >= Level::Hosts) {
            bail!(why);
        }
        let programs = (options.level >= Level::Hosts).then(Programs::find).transpose()?;
        let overlay = Overlay::from_environment()?;
        if options.level >= Level::Bare {
            pvecm_lab_tools::prepare()?;
        }
        let disk = Disk { layers: Layers::of(&state, debian::roots(release)?), programs, overlay };
        let bound = options.lifetime == Lifetime::Bound;
        let way_out = options.external_kubeconfig().is_some();
        let supervisor = start_supervisor(&state, Life { bound, way_out })?;
        let lab =
            Self { options, state, supervisor, machines, expected_problems: Mutex::default() };
        match lab.bring_up(&disk, progress) {
            Ok(()) => Ok(lab),
            Err(error) => {
                let kept = lab.abandon();
                Err(error.context(format!("the lab failed to start; logs: {}", kept.display())))
            }
        }
    }

    /// Opens a running lab. Dropping the handle does not stop the lab.
    pub fn open(name: &str) -> Result<Self> {
        let state = StateDir::of(name)?;
        let supervisor = Supervisor::find(&state)?;
        let text = fs::read(state.join("lab.json")).context("could not read the lab's options")?;
        let mut options: Options = serde_json::from_slice(&text)?;
        options.lifetime = Lifetime::Detached;
        let machines = options.machines()?;
        Ok(Self { options, state, supervisor, machines, expected_problems: Mutex::default() })
    }

    /// Stops a lab in any state, and deletes everything that it left.
    pub fn down(name: &str) -> Result<()> {
        let state = StateDir::of(name)?;
        if let Ok(lab) = Self::open(name) {
            lab.leave_cluster()?;
        }
        let _lock = state::lock_machine()?;
        if let Ok(supervisor) = Supervisor::find(&state) {
            supervisor.kill()?;
        }
        let _not_kept = fs::remove_file(state.join("kept"));
        state.remove()
    }

    /// Lets the scenario end with a critical problem that has this code. Any other one fails it.
    pub fn expect_critical_problem(&self, code: &'static str) {
        self.expected_problems.lock().unwrap_or_else(PoisonError::into_inner).push(code);
    }

    /// The options that the lab was started with.
    pub fn options(&self) -> &Options {
        &self.options
    }

    /// The lab's directory, with `logs/` in it.
    pub fn state(&self) -> &StateDir {
        &self.state
    }

    /// The lab's supervisor.
    pub fn supervisor(&self) -> &Supervisor {
        &self.supervisor
    }

    /// All hosts, the witnesses last.
    pub fn hosts(&self) -> Vec<Host<'_>> {
        let handle = |machine| Host::new(&self.state, &self.supervisor, machine);
        self.machines.iter().map(handle).collect()
    }

    /// One host by name.
    pub fn host(&self, name: &str) -> Result<Host<'_>> {
        let known = || self.machines.iter().map(|m| m.name.as_str()).collect::<Vec<_>>().join(", ");
        let found = self.machines.iter().find(|machine| machine.name == name);
        let machine = found
            .with_context(|| format!("this lab has no host `{name}`; its hosts are {}", known()))?;
        Ok(Host::new(&self.state, &self.supervisor, machine))
    }

    /// The control plane.
    pub fn control_plane(&self) -> Result<ControlPlane<'_>> {
        if self.options.level < Level::Bare {
            bail!("this lab has no control plane");
        }
        Ok(ControlPlane::new(&self.state, &self.supervisor, self.options.external_kubeconfig()))
    }

    /// The control plane's etcd.
    pub fn etcd(&self) -> Result<Etcd<'_>> {
        ensure!(
            self.options.external_kubeconfig().is_none(),
            "cannot access the etcd of an external API server"
        );
        self.control_plane().map(|plane| Etcd::new(&self.supervisor, plane.pki()))
    }

    /// The operator.
    pub fn operator(&self) -> Result<Operator<'_>> {
        Ok(Operator::new(&self.state, &self.supervisor, self.control_plane()?))
    }

    fn bring_up(&self, disk: &Disk, progress: &mut dyn FnMut(&str)) -> Result<()> {
        fs::write(self.state.join("lab.json"), serde_json::to_vec_pretty(&self.options)?)?;
        network::create_bridges(&self.supervisor)?;
        progress("powering on the hosts");
        self.power_on_hosts(disk)?;
        if self.options.level >= Level::Bare {
            progress("starting the Kubernetes control plane");
        }
        thread::scope(|scope| {
            let hosts = scope.spawn(|| self.prepare_hosts(disk));
            self.start_kubernetes()?;
            hosts.join().map_err(|_| anyhow!("the preparation of the hosts panicked"))?
        })?;
        if self.options.level == Level::Full {
            progress("enrolling the hosts");
            let control_plane = self.control_plane()?;
            self.on_every_host(|host| agents::connect(&self.supervisor, &control_plane, host))?;
        }
        self.hosts().iter().try_for_each(Host::sync)
    }

    fn power_on_hosts(&self, disk: &Disk) -> Result<()> {
        let Disk { layers, programs, overlay } = disk;
        layers.write(&hosts_file(&self.machines), programs.as_ref(), overlay.as_ref())?;
        for host in self.hosts() {
            host.create(layers)?;
            host.power_on()?;
        }
        // A kernel that boots takes a whole core, and the API server would miss its deadline.
        for host in self.hosts().iter().filter(|host| host.has_own_kernel()) {
            host.wait_until_booted()?;
        }
        Ok(())
    }

    /// Does everything on the hosts that needs no API server.
    fn prepare_hosts(&self, disk: &Disk) -> Result<()> {
        for host in self.hosts() {
            host.wait_until_booted()?;
            if disk.programs.is_some() {
                host.check_first_boot()?;
            }
        }
        if self.options.level < Level::Full {
            return Ok(());
        }
        if self.options.witnesses > 0 {
            self.install_qdevice_packages()?;
        }
        self.on_every_host(|host| agents::put_stopped(host, &binaries::package()?))
    }

    /// Starts the control plane and the operator, as far as the lab's level has them.
    fn start_kubernetes(&self) -> Result<()> {
        if self.options.level >= Level::Bare {
            self.control_plane()?.start()?;
        }
        if self.options.level == Level::Full {
            let operator = self.operator()?;
            operator.install()?;
            operator.start()?;
        }
        Ok(())
    }

    /// Installs corosync-qdevice on the nodes and corosync-qnetd on the witnesses. Neither Proxmox
    /// VE nor Debian has them by default.
    pub fn install_qdevice_packages(&self) -> Result<()> {
        self.on_every_host(|host| host.apt_install(&[qdevice_package(host)]))
    }

    /// Installs and enrols the agents.
    pub fn install_agents(&self) -> Result<()> {
        let control_plane = self.control_plane()?;
        self.on_every_host(|host| agents::install(&self.supervisor, &control_plane, host))
    }

    /// Installs and enrols the agents of the previous release.
    pub fn install_previous_agents(&self, previous: &Previous) -> Result<()> {
        let control_plane = self.control_plane()?;
        self.on_every_host(|host| {
            agents::install_previous(&self.supervisor, &control_plane, host, previous)
        })
    }

    /// Installs an agent package on a host, replacing the installed version.
    pub fn put_agent(&self, name: &str, package: &Path) -> Result<()> {
        agents::put(&self.host(name)?, package)
    }

    /// Runs `install` on all hosts in parallel, because dpkg spends most of its time in fsync.
    pub fn on_every_host(&self, install: impl Fn(&Host<'_>) -> Result<()> + Sync) -> Result<()> {
        let hosts = self.hosts();
        thread::scope(|scope| {
            let install = &install;
            let running: Vec<_> =
                hosts.iter().map(|host| scope.spawn(move || install(host))).collect();
            for installation in running {
                installation.join().map_err(|_| anyhow!("an installation panicked"))??;
            }
            Ok(())
        })
    }

    /// Replaces the disk of a powered-off host with a fresh installation.
    pub fn wipe(&self, name: &str) -> Result<()> {
        self.host(name)?.wipe(&Layers::of(&self.state, debian::roots(self.options.release()?)?))
    }

    /// Like [`Self::wipe`], but keeps the old disk. The next call puts that one back.
    pub fn swap_disk(&self, name: &str) -> Result<()> {
        self.host(name)?
            .swap_disk(&Layers::of(&self.state, debian::roots(self.options.release()?)?))
    }

    /// Reinstalls a powered-off host and enrols it again, as a new machine with the same name.
    pub fn reinstall(&self, name: &str) -> Result<()> {
        let host = self.host(name)?;
        self.wipe(name)?;
        host.boot()?;
        if self.options.witnesses > 0 {
            host.apt_install(&[qdevice_package(&host)])?;
        }
        agents::install(&self.supervisor, &self.control_plane()?, &host)?;
        host.sync()
    }

    /// Runs `kubectl pvecm host enrol` for a host with extra arguments, and returns its output.
    pub fn enrol(&self, name: &str, extra_args: &[&str]) -> Result<String> {
        agents::enrol(&self.supervisor, &self.control_plane()?, &self.host(name)?, extra_args)
    }

    /// Deletes what this lab created in an external cluster.
    fn leave_cluster(&self) -> Result<()> {
        if self.options.external_kubeconfig().is_none() {
            return Ok(());
        }
        if self.supervisor.is_running("operator")? {
            self.operator()?.kill()?;
        }
        self.control_plane()?.give_back()
    }

    /// Kills the lab's processes and keeps its directory, so that the logs can be read.
    fn abandon(&self) -> PathBuf {
        let _best_effort = self.state.keep();
        let _best_effort = self.supervisor.kill();
        let _best_effort = self.state.remove();
        self.state.join("logs")
    }
}

impl Drop for Lab {
    fn drop(&mut self) {
        // A lab that failed to start has stopped already, and `down` would delete its logs.
        if self.options.lifetime == Lifetime::Detached || self.state.is_kept() {
            return;
        }
        if thread::panicking() {
            eprintln!("lab: logs and disks are kept in {}", self.abandon().display());
            return;
        }
        // Here no scenario can forget the verdict.
        let expected = self.expected_problems.lock().unwrap_or_else(PoisonError::into_inner);
        let outcome = verdict::check(self, &expected);
        if let Err(error) = Self::down(&self.options.name) {
            eprintln!("lab: {error:#}");
        }
        if let Err(error) = outcome {
            verdict::fail_test(&error);
        }
    }
}

fn qdevice_package(host: &Host<'_>) -> &'static str {
    if host.is_witness() { "corosync-qnetd" } else { "corosync-qdevice" }
}

/// Removes the leftovers of stopped labs, creates the state directory and starts the supervisor.
/// The machine-wide lock stops a concurrent `up` from deleting the incomplete lab as a leftover.
pub(crate) fn start_supervisor(state: &StateDir, life: Life) -> Result<Supervisor> {
    let _lock = state::lock_machine()?;
    ensure!(!state.is_alive(), "lab `{}` is already up (cargo xtask lab down)", state.name());
    let _not_kept = fs::remove_file(state.join("kept"));
    state::sweep()?;
    fs::create_dir_all(state.join("logs"))
        .with_context(|| format!("could not create {}", state.path().display()))?;
    Supervisor::spawn(state, life)
}

/// All hosts share root's limit of inotify instances, and their systemd cannot boot without one. A
/// host uses seven. The rest is for the control plane and for the machine itself.
fn check_inotify_limit(hosts: u8, limit: u32) -> Result<()> {
    let needed = 8 * u32::from(hosts) + 32;
    ensure!(
        limit >= needed,
        "a lab of {hosts} hosts needs {needed} inotify instances, but the limit is {limit}; run \
         `sysctl fs.inotify.max_user_instances=1024`"
    );
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_kernels_default_inotify_limit_is_too_low_only_for_a_large_lab() {
        check_inotify_limit(8, 128).unwrap();
        check_inotify_limit(MAX_HOSTS, 1024).unwrap();
        let error = check_inotify_limit(16, 128).unwrap_err().to_string();
        assert!(error.starts_with("a lab of 16 hosts needs 160 inotify instances"), "{error}");
    }
}
