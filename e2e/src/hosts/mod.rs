//! The hosts: Debian roots that boot a real systemd in systemd-nspawn or on their [`own_kernel`].
//!
//! A container's disk is the upper directory of its overlay, and survives a crash or power-off. Its
//! NICs are in a separate network namespace ([`crate::network`]).

mod container;
mod daemons;
pub mod disk;
pub mod interfaces;
mod machine;
pub mod overlay;
pub mod own_kernel;
pub mod root;
mod shell;
mod ssh;

use std::fs;
use std::os::unix::fs::PermissionsExt;
use std::path::PathBuf;
use std::process::Command;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, bail, ensure};
use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;

use self::disk::Layers;
pub use self::interfaces::Layout;
pub use self::machine::{Machine, WITNESS_NUMBER, hosts_file, machines};
pub use self::shell::Shell;
pub use self::ssh::SshHost;
use crate::command::{self, Output};
use crate::network::{self, Network};
use crate::state::StateDir;
use crate::supervisor::{Process, Supervisor, children};
use crate::wait::wait_until;

/// The stand-ins do not wait for quorum, and have usually started by then.
const USUAL_BOOT: Duration = Duration::from_secs(20);
/// Succeeds if /etc/pve is read-only, and the only units that are starting wait for quorum.
const AWAITS_QUORUM: &str = r"stat -c %A /etc/pve/local | grep '^l.-'
    systemctl list-jobs --no-legend | awk '/running$/ && $2 !~ /^(pveproxy|pve-guests)\./ { exit 1 }'";

/// Gives host `$1` its own host keys and its own key for root, as Proxmox VE's installer does. The
/// RSA keys are shorter than the real ones, which take seconds to generate.
const MAKE_SSH_KEYS: &str = r#"rm -f /etc/ssh/ssh_host_*; mkdir -p -m 700 /root/.ssh
    ssh-keygen -q -t rsa -b 2048 -N '' -C "root@$1" -f /root/.ssh/id_rsa
    ssh-keygen -q -t rsa -b 2048 -N '' -C "root@$1" -f /etc/ssh/ssh_host_rsa_key
    ssh-keygen -A"#;

/// A host of a running lab.
#[derive(Clone, Copy, Debug)]
pub struct Host<'lab> {
    lab: &'lab StateDir,
    supervisor: &'lab Supervisor,
    machine: &'lab Machine,
}

impl<'lab> Host<'lab> {
    /// Creates a handle without starting anything.
    pub fn new(lab: &'lab StateDir, supervisor: &'lab Supervisor, machine: &'lab Machine) -> Self {
        Self { lab, supervisor, machine }
    }

    /// The host's name.
    pub fn name(&self) -> &'lab str {
        &self.machine.name
    }

    /// Whether the host is a witness: a plain Debian machine outside the cluster.
    pub fn is_witness(&self) -> bool {
        self.machine.number >= WITNESS_NUMBER
    }

    /// Whether the host runs its own kernel, and is no container.
    pub fn has_own_kernel(&self) -> bool {
        self.machine.own_kernel.is_some()
    }

    /// The host's address in a network.
    pub fn address(&self, network: Network) -> String {
        network.address(self.machine.number)
    }

    /// Creates the host's disk and NICs without powering it on.
    pub fn create(&self, layers: &Layers) -> Result<()> {
        self.make_disk(layers)?;
        network::create_nics(self.supervisor, self.name(), self.machine.number)?;
        if self.has_own_kernel() {
            network::create_taps(
                self.supervisor,
                self.name(),
                own_kernel::control::CLIENT_ADDRESS,
            )?;
        }
        Ok(())
    }

    /// Replaces the disk with an empty one, as a reinstallation does. The host must be off.
    pub(crate) fn wipe(&self, layers: &Layers) -> Result<()> {
        self.unmount_disk()?;
        fs::remove_dir_all(self.disk("upper"))?;
        self.make_disk(layers)
    }

    /// Exchanges the disk with the spare one, which is a fresh installation at first.
    pub(crate) fn swap_disk(&self, layers: &Layers) -> Result<()> {
        ensure!(!self.has_own_kernel(), "only a container has a spare disk");
        self.unmount_disk()?;
        let [upper, spare, taken] = ["upper", "spare", "taken"].map(|dir| self.disk(dir));
        fs::rename(&upper, &taken)?;
        if spare.exists() {
            fs::rename(&spare, upper)?;
            self.mount_disk(layers)?;
        } else {
            self.make_disk(layers)?;
        }
        Ok(fs::rename(taken, spare)?)
    }

    fn unmount_disk(&self) -> Result<()> {
        ensure!(!self.is_on()?, "cannot replace the disk of {}: power it off first", self.name());
        command::run(self.supervisor.enter("umount").arg(self.disk("root")))?;
        Ok(fs::remove_dir_all(self.disk("work"))?)
    }

    fn mount_disk(&self, layers: &Layers) -> Result<()> {
        let [upper, work, merged] = ["upper", "work", "root"].map(|dir| self.disk(dir));
        for dir in [&upper, &work, &merged] {
            fs::create_dir_all(dir)?;
        }
        // The overlay takes the mode of / from its top directory.
        fs::set_permissions(&upper, fs::Permissions::from_mode(0o755))?;
        fs::create_dir_all(upper.join("etc"))?;
        fs::write(upper.join("etc/hostname"), format!("{}\n", self.name()))?;
        if self.has_own_kernel() {
            own_kernel::write_files(self, &upper)?;
        }
        let [layer, base] = layers.below(self)?;
        let options = format!(
            "lowerdir={}:{},upperdir={},workdir={}",
            layer.display(),
            base.display(),
            upper.display(),
            work.display()
        );
        let mut mount = self.supervisor.enter("mount");
        mount.args(["-t", "overlay", "overlay", "-o", &options]).arg(&merged);
        command::run(&mut mount).map(drop)
    }

    fn make_disk(&self, layers: &Layers) -> Result<()> {
        self.mount_disk(layers)?;
        let mut keys = self.supervisor.enter("chroot");
        keys.arg(self.disk("root")).args(["sh", "-ec", MAKE_SSH_KEYS, "sh", self.name()]);
        command::run(keys.env("PATH", command::PATH))
            .with_context(|| format!("could not generate the SSH keys of {}", self.name()))?;
        if self.has_own_kernel() {
            let [_, base] = layers.below(self)?;
            own_kernel::make_image(self, &base)?;
        }
        Ok(())
    }

    /// Powers the host on and waits until its systemd has started everything.
    pub fn boot(&self) -> Result<()> {
        self.power_on()?;
        self.wait_until_booted()
    }

    /// Powers the host on.
    pub fn power_on(&self) -> Result<()> {
        let name = self.name();
        ensure!(!self.is_on()?, "{name} is already on");
        let argv = if self.has_own_kernel() {
            own_kernel::prepare_boot(self)?
        } else {
            container::prepare_boot(self)?
        };
        self.supervisor
            .start(&Process {
                name: name.to_owned(),
                argv,
                env: std::iter::empty().collect(),
                log: self.lab.log(name),
                outside: false,
            })
            .with_context(|| format!("could not power on {name}"))
    }

    /// Waits until the host's systemd has started everything (failed units count as started). Proxmox
    /// VE's real programs end a boot only with quorum, so a boot that waits for nothing else counts too.
    pub fn wait_until_booted(&self) -> Result<()> {
        let began = Instant::now();
        wait_until(self.boot_deadline(), &format!("{} to boot", self.name()), || {
            let output =
                self.exec(&["systemctl", "is-system-running"]).map_err(|e| format!("{e:#}"))?;
            match output.stdout.trim() {
                "running" | "degraded" => Ok(()),
                "starting" if began.elapsed() > USUAL_BOOT && self.sh(AWAITS_QUORUM).is_ok() => {
                    Ok(())
                }
                state => Err(format!("{state} {}", output.stderr.trim())),
            }
        })
    }

    /// How long a boot or a shutdown may take. Proxmox VE's real LRM alone waits a minute for a guest.
    fn boot_deadline(&self) -> Duration {
        Duration::from_secs(if self.has_own_kernel() { 300 } else { 120 })
    }

    /// Fails with the units' log unless the first boot has mounted and filled /etc/pve.
    pub fn check_first_boot(&self) -> Result<()> {
        if self.is_witness()
            || self.exec(&["test", "-f", "/etc/pve/local/ssh_known_hosts"])?.success()
        {
            return Ok(());
        }
        let log = self.sh("journalctl -u pve-cluster -u pveproxy -o cat -n 30")?;
        bail!("pmxcfs or `pvecm updatecerts` failed at the first boot of {}:\n{log}", self.name())
    }

    /// Shuts the host down cleanly and waits until it is off.
    pub fn power_off(&self) -> Result<()> {
        if self.has_own_kernel() {
            // The host may be off before it has answered.
            self.exec(&[
                "systemctl",
                "start",
                "--no-block",
                "--job-mode=replace-irreversibly",
                "poweroff.target",
            ])?;
        } else {
            container::request_power_off(self)?;
        }
        self.supervisor.wait_for_end(self.name(), self.boot_deadline())
    }

    /// Cuts the host's power. All its processes are killed at once, and the disk is kept. A host
    /// with its own kernel loses what it has not synced.
    pub fn crash(&self) -> Result<()> {
        kill(Pid::from_raw(self.leader()?), Signal::SIGKILL).context("could not kill the host")?;
        self.supervisor.wait_for_end(self.name(), Duration::from_secs(30))
    }

    /// Makes everything that was written so far survive a [`Self::crash`].
    pub fn sync(&self) -> Result<()> {
        if self.has_own_kernel() {
            self.run(&["sync"])?;
        }
        Ok(())
    }

    /// Whether the host has power.
    pub fn is_on(&self) -> Result<bool> {
        self.supervisor.is_running(self.name())
    }

    /// See [`Shell::exec`].
    pub fn exec(&self, argv: &[&str]) -> Result<Output> {
        Shell::exec(self, argv)
    }

    /// See [`Shell::run`].
    pub fn run(&self, argv: &[&str]) -> Result<String> {
        Shell::run(self, argv)
    }

    /// See [`Shell::sh`].
    pub fn sh(&self, script: &str) -> Result<String> {
        Shell::sh(self, script)
    }

    /// Builds a command that runs `argv` on the host, for callers that handle its streams
    /// themselves.
    pub fn command(&self, argv: &[&str]) -> Result<Command> {
        let mut command =
            if self.has_own_kernel() { own_kernel::enter(self)? } else { container::enter(self)? };
        command
            .args(argv)
            .env_clear()
            .env("PATH", command::PATH)
            .env("HOME", "/root")
            .env("LANG", "C.UTF-8");
        if let Some(term) = std::env::var_os("TERM") {
            command.env("TERM", term);
        }
        Ok(command)
    }

    /// See [`Shell::write_file`].
    pub fn write_file(&self, path: &str, content: &[u8], mode: u32) -> Result<()> {
        Shell::write_file(self, path, content, mode)
    }

    /// Installs packages or package files with apt, as an administrator would.
    pub fn apt_install(&self, arguments: &[&str]) -> Result<()> {
        let mut apt = self.command(&[&["apt-get", "install", "--yes"], arguments].concat())?;
        command::run(apt.env("DEBIAN_FRONTEND", "noninteractive"))
            .map(drop)
            .with_context(|| format!("on {}", self.name()))
    }

    /// Disconnects the host's cable from a network.
    pub fn cut(&self, network: Network) -> Result<()> {
        self.set_cable(network, false)
    }

    fn set_cable(&self, network: Network, up: bool) -> Result<()> {
        network::set_cable(self.supervisor, self.name(), network, up)?;
        if self.has_own_kernel() && self.is_on()? {
            own_kernel::update_carrier(self, network)?;
        }
        Ok(())
    }

    /// Makes the switch drop packets to this host that are larger than `bytes`. The host's own MTU
    /// does not change.
    pub fn switch_takes(&self, bytes: u32, network: Network) -> Result<()> {
        network::set_switch_mtu(self.supervisor, self.name(), network, bytes)
    }

    /// Reconnects the cable, and removes all firewall blocks on that network's NIC.
    pub fn heal(&self, network: Network) -> Result<()> {
        self.set_cable(network, true)?;
        if self.has_own_kernel() && !self.is_on()? {
            return Ok(());
        }
        self.iptables(&["-F", &chain(network)]).map(|_| ())
    }

    /// Drops what a peer sends to this host on a network; the other direction keeps working.
    pub fn block_from(&self, peer: &Host<'_>, network: Network) -> Result<()> {
        self.block(network, &["-s", &peer.address(network)])
    }

    /// Drops all incoming UDP packets on a network, like a forgotten firewall rule. Ping still
    /// works.
    pub fn block_udp(&self, network: Network) -> Result<()> {
        self.block(network, &["-p", "udp"])
    }

    fn block(&self, network: Network, what: &[&str]) -> Result<()> {
        let chain = chain(network);
        let nic = network.name();
        self.iptables(&["-N", &chain])?;
        if !self.iptables(&["-C", "INPUT", "-i", nic, "-j", &chain])?.success() {
            self.iptables(&["-I", "INPUT", "-i", nic, "-j", &chain])?;
        }
        let done = self.iptables(&[&["-A", &chain], what, &["-j", "DROP"]].concat())?;
        ensure!(done.success(), "could not block {what:?}: {}", done.stderr.trim());
        Ok(())
    }

    /// Returns the PID of the host's init process in the machine's PID namespace. For a host with
    /// its own kernel, it is the kernel's parent, whose /proc shows nothing of the host.
    pub fn leader(&self) -> Result<i32> {
        let off = || format!("{} is off (cargo xtask lab boot {0})", self.name());
        let parent = self.supervisor.outer_pid(self.name()).with_context(off)?;
        children(parent).first().copied().with_context(off)
    }

    /// A container's rules are in its network namespace, so they survive a crash, like the cable
    /// states. A host with its own kernel forgets them.
    fn iptables(&self, arguments: &[&str]) -> Result<Output> {
        if self.has_own_kernel() {
            return self.exec(&[&["iptables", "-w"], arguments].concat());
        }
        let mut ip = self.supervisor.enter("ip");
        ip.args(["netns", "exec", self.name(), "iptables", "-w"]).args(arguments);
        command::output(&mut ip)
    }

    fn disk(&self, part: &str) -> PathBuf {
        self.lab.join("hosts").join(self.name()).join(part)
    }
}

impl Shell for Host<'_> {
    fn name(&self) -> &str {
        Host::name(self)
    }

    fn command(&self, argv: &[&str]) -> Result<Command> {
        Host::command(self, argv)
    }
}

/// Returns the name of a NIC's iptables chain.
fn chain(network: Network) -> String {
    format!("lab-{network}")
}
