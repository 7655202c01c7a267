//! Test hosts in separate namespaces, connected by real corosync.
//!
//! A host exits when its standard input closes, so a killed test leaves nothing behind.

use std::fs;
use std::path::PathBuf;
use std::process::{Child, Command, Output, Stdio};
use std::thread::sleep;
use std::time::{Duration, Instant};

use pvecm_e2e::binaries;
use tempfile::TempDir;

/// A set of namespaces whose PID 1 waits for its standard input to close.
#[derive(Debug)]
struct Namespaces {
    child: Child,
    /// The PID of the namespace's first process, as seen from outside.
    inside: u32,
}

impl Namespaces {
    fn start(script: &str) -> Self {
        let mut child = Command::new("unshare")
            .args(["-n", "-m", "-u", "-i", "-p", "--fork", "--kill-child", "--mount-proc"])
            .args(["bash", "-c", &format!("set -e; mount --make-rprivate /; {script}; exec cat")])
            .stdin(Stdio::piped())
            .stdout(Stdio::null())
            .spawn()
            .unwrap();
        let parent = child.id();
        let inside = within(10, "the first process of a namespace", || {
            assert!(child.try_wait().unwrap().is_none(), "the set-up failed: {script}");
            let path = format!("/proc/{parent}/task/{parent}/children");
            let inside: u32 = fs::read_to_string(path).ok()?.trim().parse().ok()?;
            let name = fs::read_to_string(format!("/proc/{inside}/comm")).ok()?;
            (name.trim() == "cat").then_some(inside)
        });
        Self { child, inside }
    }

    fn command(&self, script: &str) -> Command {
        let mut command = Command::new("nsenter");
        command
            .args(["-t", &self.inside.to_string(), "-n", "-m", "-u", "-i", "-p"])
            .args(["bash", "-c", script])
            .stdin(Stdio::null());
        command
    }
}

impl Drop for Namespaces {
    fn drop(&mut self) {
        drop(self.child.stdin.take());
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}

/// Polls until `done` returns a value, and panics after `seconds`.
pub fn within<T>(seconds: u64, what: &str, mut done: impl FnMut() -> Option<T>) -> T {
    let end = Instant::now() + Duration::from_secs(seconds);
    loop {
        if let Some(result) = done() {
            return result;
        }
        assert!(Instant::now() < end, "not within {seconds} s: {what}");
        sleep(Duration::from_millis(50));
    }
}

/// One host. Its file system is at `/run/pve`.
#[derive(Debug)]
pub struct Host {
    namespaces: Namespaces,
    dir: PathBuf,
}

impl Host {
    fn start(name: &str, dir: PathBuf) -> Self {
        let mut script = format!(
            "hostname {name}; ip link set lo up; mount -t tmpfs t /run; mount -t tmpfs t /dev/shm"
        );
        for part in ["etc/corosync", "var/lib/corosync", "var/log/corosync"] {
            let own = dir.join(part);
            fs::create_dir_all(&own).unwrap();
            script = format!("{script}; mount --bind {} /{part}", own.display());
        }
        // Not the address of a corosync link, so that tests can tell the two apart.
        let hosts = dir.join("hosts");
        fs::write(&hosts, format!("10.88.0.{} {name}\n", name.trim_start_matches('n'))).unwrap();
        let namespaces =
            Namespaces::start(&format!("{script}; mount --bind {} /etc/hosts", hosts.display()));
        Self { namespaces, dir }
    }

    /// A host with no network but its own loopback.
    pub fn alone(dir: &TempDir) -> Self {
        Self::start("n1", dir.path().join("n1"))
    }

    pub fn run(&self, script: &str) -> Output {
        self.namespaces.command(script).output().unwrap()
    }

    /// Runs a script that must succeed, and returns its output.
    pub fn ok(&self, script: &str) -> String {
        let output = self.run(script);
        let text = String::from_utf8_lossy(&output.stdout).into_owned();
        assert!(output.status.success(), "{script}: {text}{}", self.diagnostics(&output));
        text.trim_end().to_owned()
    }

    /// Runs a script that must fail, and returns its error output.
    pub fn fails(&self, script: &str) -> String {
        let output = self.run(script);
        assert!(!output.status.success(), "{script} succeeded");
        String::from_utf8_lossy(&output.stderr).into_owned()
    }

    fn diagnostics(&self, output: &Output) -> String {
        format!("{}\n--- log\n{}", String::from_utf8_lossy(&output.stderr), self.log())
    }

    /// Waits until a script succeeds.
    pub fn until(&self, seconds: u64, script: &str) {
        let end = Instant::now() + Duration::from_secs(seconds);
        while !self.run(script).status.success() {
            assert!(Instant::now() < end, "not within {seconds} s: {script}\n{}", self.log());
            sleep(Duration::from_millis(50));
        }
    }

    pub fn log(&self) -> String {
        fs::read_to_string(self.dir.join("log")).unwrap_or_default()
    }

    /// Returns the stand-in's command line, with this host's paths.
    pub fn program(&self) -> String {
        let database = self.dir.join("db/config.db");
        format!(
            "{} --mount /run/pve --pid-file /run/pve.pid --database {}",
            binaries::find("pmxcfs-standin").unwrap().display(),
            database.display()
        )
    }

    /// Starts the stand-in in the background with a log file, and waits for the mount.
    pub fn mount(&self) {
        let log = self.dir.join("log");
        self.ok(&format!("setsid {} -f >>{} 2>&1 </dev/null &", self.program(), log.display()));
        self.until(10, "mountpoint -q /run/pve && test -s /run/pve.pid");
    }

    pub fn corosync(&self) {
        self.ok("setsid corosync -f >/dev/null 2>&1 </dev/null &");
    }

    /// Writes this host's own corosync.conf.
    pub fn conf(&self, text: &str) {
        fs::write(self.dir.join("etc/corosync/corosync.conf"), text).unwrap();
    }

    pub fn disk_conf(&self) -> String {
        fs::read_to_string(self.dir.join("etc/corosync/corosync.conf")).unwrap_or_default()
    }

    /// `config_version` of the running corosync.
    pub fn running(&self) -> String {
        self.ok("corosync-cmapctl -g totem.config_version | sed 's/.* = //'")
    }

    /// Replaces corosync.conf as Proxmox VE's tools do: with a temporary file and a rename.
    pub fn publish(&self, text: &str) {
        let source = self.dir.join("new.conf");
        fs::write(&source, text).unwrap();
        self.ok(&format!(
            "cp {} /run/pve/corosync.conf.new && mv /run/pve/corosync.conf.new \
             /run/pve/corosync.conf",
            source.display()
        ));
    }
}

/// Several hosts on one network.
#[derive(Debug)]
pub struct Lab {
    pub hosts: Vec<Host>,
    switch: Namespaces,
    _dir: TempDir,
}

/// A corosync.conf that lists `nodes`.
///
/// The PMTUD interval is short, because knet may skip the MTU measurement of a reconnected link and
/// sends nothing over it until the next one. With the default, a reconnected host stays isolated
/// for 30 s.
pub fn conf(version: u32, nodes: &[usize]) -> String {
    let node = |id: &usize| {
        format!(
            "  node {{\n    name: n{id}\n    nodeid: {id}\n    quorum_votes: 1\n    ring0_addr: \
             10.77.0.{id}\n  }}\n"
        )
    };
    let list: String = nodes.iter().map(node).collect();
    format!(
        "logging {{\n  to_syslog: no\n}}\nnodelist {{\n{list}}}\nquorum {{\n  provider: \
         corosync_votequorum\n}}\ntotem {{\n  cluster_name: standin\n  config_version: \
         {version}\n  version: 2\n  token: 1000\n  secauth: off\n  knet_pmtud_interval: 2\n  \
         interface {{\n    linknumber: 0\n  }}\n}}\n"
    )
}

impl Lab {
    /// Hosts with addresses, and nothing running on them yet.
    pub fn bare(count: usize) -> Self {
        let dir = tempfile::tempdir().unwrap();
        let switch = Namespaces::start("ip link add br0 type bridge; ip link set br0 up");
        let hosts: Vec<Host> = (1..=count)
            .map(|id| Host::start(&format!("n{id}"), dir.path().join(format!("n{id}"))))
            .collect();
        for (id, host) in (1..).zip(&hosts) {
            let plug = format!(
                "ip link add p{id} type veth peer name eth0 netns /proc/{}/ns/net && ip link set \
                 p{id} master br0 up",
                host.namespaces.inside
            );
            // The host's PID is only valid in the outer PID namespace.
            let status = Command::new("nsenter")
                .args(["-t", &switch.inside.to_string(), "-n", "bash", "-c", &plug])
                .status()
                .unwrap();
            assert!(status.success(), "plugging n{id} in");
            host.ok(&format!("ip addr add 10.77.0.{id}/24 dev eth0 && ip link set eth0 up"));
        }
        Self { hosts, switch, _dir: dir }
    }

    /// Starts a cluster in which every host is quorate and writable, with version 1 of
    /// corosync.conf.
    pub fn formed(count: usize) -> Self {
        let lab = Self::bare(count);
        let nodes: Vec<usize> = (1..=count).collect();
        for host in &lab.hosts {
            host.conf(&conf(1, &nodes));
            host.corosync();
            host.mount();
        }
        lab.all_writable();
        lab.hosts[0].ok("mkdir -p /run/pve/priv/lock");
        lab
    }

    pub fn all_writable(&self) {
        for (id, host) in (1..).zip(&self.hosts) {
            host.until(
                20,
                &format!("mkdir -p /run/pve/nodes/n{id}/tried && rmdir /run/pve/nodes/n{id}/tried"),
            );
        }
    }

    /// Connects or disconnects a host's cable.
    pub fn cable(&self, id: usize, connected: bool) {
        let state = if connected { "up" } else { "down" };
        let output = self.switch.command(&format!("ip link set p{id} {state}")).output().unwrap();
        assert!(output.status.success());
    }
}
