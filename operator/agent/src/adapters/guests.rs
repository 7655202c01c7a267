//! Finds the running guests by the same signs as `qm` and `pct`, takes their locks, and calls these programs.

use std::collections::{BTreeMap, BTreeSet};
use std::fs::{self, File};
use std::io::{self, BufRead as _, BufReader};
use std::net::IpAddr;
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::{Mutex, PoisonError};
use std::time::Instant;

use nix::fcntl::Flock;
use pvecm_core::pve::history::paths::configured_guest;

use super::archive::entries;
use super::atomic_file::read_optional;
use super::command::{self, in_own_unit};
use super::lock_directory::{create_if_missing, with_path};
use super::pmxcfs::lock_file;
use super::trials::login::ssh;
use crate::ports::{CommandError, ConfLock, Guests, SetCommand};

/// Proxmox VE's lists of this node's tasks, with the older ones first.
const TASK_LISTS: [&str; 3] =
    ["var/log/pve/tasks/index.1", "var/log/pve/tasks/index", "var/log/pve/tasks/active"];
/// The tasks that stay open for hours, and lock no guest.
const CONSOLES: [&str; 5] = ["vncproxy", "vncshell", "spiceproxy", "spiceshell", "termproxy"];
/// The answer to a restore goes through corosync, so it stays short.
const MOST_DESTROYED: usize = 64;

/// Implements [`Guests`] for one machine.
#[derive(Debug)]
pub(super) struct RealGuests {
    root: PathBuf,
    /// The processes that the last search found, by guest. To ask whether one still exists costs a
    /// tenth of finding it again, which matters on a node with a thousand guests.
    found: Mutex<BTreeMap<u32, Process>>,
}

/// A process of QEMU. A later process with its PID has a directory with another inode in /proc.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
struct Process {
    pid: u32,
    inode: u64,
}

impl RealGuests {
    pub fn new(root: PathBuf) -> Self {
        Self { root, found: Mutex::default() }
    }

    /// Runs a script on this node, or over SSH on the node with this address.
    fn shell(&self, node: &str, address: Option<IpAddr>, script: &str) -> Command {
        if let Some(address) = address {
            let known_hosts = self.root.join(format!("etc/pve/nodes/{node}/ssh_known_hosts"));
            let known_hosts = Some(known_hosts.as_path()).filter(|path| path.is_file());
            return ssh(node, address, known_hosts, None, script);
        }
        let mut shell = in_own_unit(Path::new("/bin/sh"));
        // systemd would replace the variables in a value.
        shell.args(["-c", &script.replace('$', "$$")]);
        shell
    }

    fn virtual_machines(&self) -> io::Result<BTreeSet<u32>> {
        // A search can hang on a process's memory, so it does not hold the lock.
        let earlier = self.found.lock().unwrap_or_else(PoisonError::into_inner).clone();
        let mut found = BTreeMap::new();
        for entry in entries(&self.root.join("run/qemu-server"))? {
            let name = entry.file_name();
            let id = name.to_str().and_then(|name| name.strip_suffix(".pid")?.parse().ok());
            let Some(id) = id else { continue };
            let process = match earlier.get(&id) {
                Some(known) if self.process(known.pid)? == Some(*known) => Some(*known),
                _ => self.process_of_guest(id, &entry.path())?,
            };
            found.extend(process.map(|process| (id, process)));
        }
        let running = found.keys().copied().collect();
        *self.found.lock().unwrap_or_else(PoisonError::into_inner) = found;
        Ok(running)
    }

    fn process(&self, pid: u32) -> io::Result<Option<Process>> {
        match fs::metadata(self.root.join(format!("proc/{pid}"))) {
            Ok(directory) => Ok(Some(Process { pid, inode: directory.ino() })),
            Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(None),
            Err(error) => Err(error),
        }
    }

    /// A PID file outlives a killed QEMU, and another process may get its PID. So the process has to
    /// name that file in its arguments.
    fn process_of_guest(&self, id: u32, pid_file: &Path) -> io::Result<Option<Process>> {
        let text = read_optional(pid_file)?.unwrap_or_default();
        let Ok(pid) = String::from_utf8_lossy(&text).trim().parse::<u32>() else {
            return Ok(None);
        };
        let process = self.process(pid)?;
        let arguments = read_optional(&self.root.join(format!("proc/{pid}/cmdline")))?;
        let own = format!("/run/qemu-server/{id}.pid\0");
        let is_own = String::from_utf8_lossy(&arguments.unwrap_or_default()).contains(&own);
        Ok(process.filter(|_| is_own))
    }

    /// The types of the running tasks that may lock a guest, each with its guest.
    fn tasks(&self) -> io::Result<Vec<(String, Option<u32>)>> {
        let active = read_optional(&self.root.join(TASK_LISTS[2]))?.unwrap_or_default();
        let active = String::from_utf8_lossy(&active);
        // The line of a killed task stays until another task begins.
        let unfinished = active.lines().filter_map(unfinished_task);
        let running = unfinished.filter(|(pid, ..)| !matches!(self.process(*pid), Ok(None)));
        Ok(running.map(|(_, kind, guest)| (kind.to_owned(), guest)).collect())
    }

    /// The monitor of each running container listens on an abstract socket that is named after it.
    fn containers(&self) -> io::Result<BTreeSet<u32>> {
        let mut running = BTreeSet::new();
        for line in BufReader::new(File::open(self.root.join("proc/net/unix"))?).split(b'\n') {
            running.extend(container_of(&String::from_utf8_lossy(&line?)));
        }
        Ok(running)
    }
}

fn container_of(socket: &str) -> Option<u32> {
    let (_columns, name) = socket.split_once(" @/var/lib/lxc/")?;
    name.strip_suffix("/command")?.parse().ok()
}

/// The guest and the start time of a destruction that has succeeded. The line of a task begins with
/// `UPID:node:pid:pstart:starttime:type:id:user:`, and ends with its result.
fn destruction(line: &str) -> Option<(u32, i64)> {
    let fields: Vec<&str> = line.splitn(8, ':').collect();
    let [_, _, _, _, started, "qmdestroy" | "vzdestroy", id, rest] = fields[..] else {
        return None;
    };
    let has_succeeded = rest.ends_with(" OK") || rest.contains(" WARNINGS: ");
    Some((id.parse().ok()?, i64::from_str_radix(started, 16).ok()?)).filter(|_| has_succeeded)
}

/// The process, the type and the guest of a task that may lock a guest, unless the line has the task's end.
fn unfinished_task(line: &str) -> Option<(u32, &str, Option<u32>)> {
    let fields: Vec<&str> = line.splitn(8, ':').collect();
    let [_, _, pid, _, _, kind, id, rest] = fields[..] else { return None };
    let is_open = rest.split_whitespace().count() <= 2 && !CONSOLES.contains(&kind);
    Some((u32::from_str_radix(pid, 16).ok()?, kind, id.parse().ok())).filter(|_| is_open)
}

/// The names one level below `blockstat:` in the output of `qm status --verbose`. They come from QEMU.
fn drives_in(status: &str) -> BTreeSet<String> {
    let below = status.lines().skip_while(|line| *line != "blockstat:").skip(1);
    let names = below.map_while(|line| line.strip_prefix('\t')).filter(|it| !it.starts_with('\t'));
    names.filter_map(|name| name.strip_suffix(':')).map(str::to_owned).collect()
}

/// `qm` names the cause between a general first line and its usage.
fn refusal(error: CommandError) -> io::Error {
    let CommandError::Failed { stderr: Some(_), output, .. } = error else {
        return io::Error::other(error);
    };
    let causes = output.lines().filter(|line| !line.is_empty() && !line.contains("[OPTIONS]"));
    io::Error::other(causes.take(4).collect::<Vec<_>>().join(" "))
}

impl Guests for RealGuests {
    fn running_guests(&self) -> Option<BTreeSet<u32>> {
        Some(&self.virtual_machines().ok()? | &self.containers().ok()?)
    }

    fn lock_guest(&self, configuration: &str) -> io::Result<Box<dyn ConfLock>> {
        let id = configured_guest(configuration).ok_or(io::ErrorKind::InvalidInput)?;
        let (directory, name) = if configuration.ends_with(&format!("/lxc/{id}.conf")) {
            ("run/lock/lxc", format!("pve-config-{id}.lock"))
        } else {
            ("run/lock/qemu-server", format!("lock-{id}.conf"))
        };
        create_if_missing(&self.root.join(directory))?;
        let path = self.root.join(directory).join(name);
        match lock_file(&path.to_string_lossy(), Instant::now()) {
            Ok(lock) => Ok(Box::new(lock)),
            Err(error) => Err(with_path(&path, &error)),
        }
    }

    fn destroyed_guests(&self) -> BTreeMap<u32, i64> {
        let mut destroyed = Vec::new();
        for list in TASK_LISTS {
            let bytes = read_optional(&self.root.join(list)).ok().flatten().unwrap_or_default();
            destroyed.extend(String::from_utf8_lossy(&bytes).lines().filter_map(destruction));
        }
        destroyed.sort_by_key(|(_, time_secs)| *time_secs);
        destroyed.split_off(destroyed.len().saturating_sub(MOST_DESTROYED)).into_iter().collect()
    }

    fn may_run_task(&self) -> bool {
        !self.tasks().is_ok_and(|tasks| tasks.is_empty())
    }

    fn running_tasks(&self) -> Vec<String> {
        // A list that cannot be read may have a task, so it must hold back a reboot.
        let unknown = |_| vec![("unknown".to_owned(), None)];
        self.tasks().unwrap_or_else(unknown).into_iter().map(|(kind, _)| kind).collect()
    }

    fn runs_task_for(&self, guest: u32) -> bool {
        !self.tasks().is_ok_and(|tasks| tasks.iter().all(|(_, id)| *id != Some(guest)))
    }

    fn run_on_node(&self, line: &str, node: &str, address: Option<IpAddr>) -> io::Result<String> {
        command::long_output(self.shell(node, address, line)).map_err(refusal)
    }

    fn set_guest(&self, set: &SetCommand, address: Option<IpAddr>) -> io::Result<()> {
        let script = format!("{} --digest={}", set.line(), set.digest);
        command::run(self.shell(&set.node, address, &script)).map_err(refusal)
    }

    fn drives_of_process(
        &self,
        guest: u32,
        node: &str,
        address: Option<IpAddr>,
    ) -> io::Result<BTreeSet<String>> {
        Ok(drives_in(&self.run_on_node(&format!("qm status {guest} --verbose"), node, address)?))
    }

    fn list_volumes(
        &self,
        storage: &str,
        node: &str,
        address: Option<IpAddr>,
    ) -> io::Result<String> {
        let storage = shlex::try_quote(storage).map_err(io::Error::other)?;
        let script = format!("timeout --verbose --signal=KILL 30 pvesm list {storage}");
        command::long_output(self.shell(node, address, &script)).map_err(refusal)
    }
}

impl ConfLock for Flock<File> {
    fn is_own(&self) -> bool {
        true
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn machine(files: &[(&str, &str)]) -> (tempfile::TempDir, RealGuests) {
        let root = tempfile::tempdir().unwrap();
        for (path, text) in files {
            let path = root.path().join(path);
            fs::create_dir_all(path.parent().unwrap()).unwrap();
            fs::write(path, text).unwrap();
        }
        let guests = RealGuests::new(root.path().to_owned());
        (root, guests)
    }

    #[test]
    fn the_drives_of_a_process_are_the_names_below_blockstat() {
        let status = "balloon: 1\nblockstat:\n\tide2:\n\t\trd_bytes: 0\n\t\ttimed_stats:\n\tscsi0:\n\
            \t\trd_bytes: 512\ncpus: 1\nnics:\n\ttap100i0:\n\t\tnetin: 0\n";
        assert_eq!(drives_in(status), ["ide2", "scsi0"].map(str::to_owned).into());
        assert!(drives_in("status: stopped\n").is_empty());
    }

    #[test]
    fn a_guest_runs_if_its_own_process_or_socket_exists() {
        let sockets = "Num RefCount Protocol Flags Type St Inode Path\n\
            0000: 00000002 00000000 00010000 0001 01 41 @/var/lib/lxc/200/command\n\
            0000: 00000002 00000000 00010000 0001 01 42 @/var/lib/lxc/build/command\n";
        let (_root, guests) = machine(&[
            ("proc/net/unix", sockets),
            ("run/qemu-server/100.pid", "7\n"),
            ("proc/7/cmdline", "/usr/bin/kvm\0-pidfile\0/var/run/qemu-server/100.pid\0"),
            ("run/qemu-server/101.pid", "7\n"),
            ("run/qemu-server/102.pid", "8\n"),
            ("run/qemu-server/103.pid", ""),
        ]);
        assert_eq!(guests.running_guests(), Some([100, 200].into()));
        assert_eq!(machine(&[("proc/net/unix", "")]).1.running_guests(), Some([].into()));
        assert_eq!(machine(&[]).1.running_guests(), None);
    }

    #[test]
    fn a_found_process_is_not_read_again_until_another_has_its_pid() {
        let (root, guests) = machine(&[
            ("proc/net/unix", ""),
            ("run/qemu-server/100.pid", "7\n"),
            ("proc/7/cmdline", "/usr/bin/kvm\0-pidfile\0/var/run/qemu-server/100.pid\0"),
            ("proc/8/cmdline", "/usr/bin/kvm\0-pidfile\0/var/run/qemu-server/100.pid\0"),
            ("next/cmdline", "/usr/bin/sleep\0"),
        ]);
        let path = |path: &str| root.path().join(path);
        assert_eq!(guests.running_guests(), Some([100].into()));
        fs::remove_file(path("proc/7/cmdline")).unwrap();
        assert_eq!(guests.running_guests(), Some([100].into()));

        fs::rename(path("next"), path("proc/7")).unwrap();
        assert_eq!(guests.running_guests(), Some([].into()), "another program has the PID");
        fs::write(path("run/qemu-server/100.pid"), "8\n").unwrap();
        assert_eq!(guests.running_guests(), Some([100].into()), "the guest has started again");
        fs::remove_dir_all(path("proc/8")).unwrap();
        assert_eq!(guests.running_guests(), Some([].into()), "its process has ended");
    }

    #[test]
    fn only_a_destruction_that_has_succeeded_counts() {
        let task = |kind, id, end| format!("UPID:n1:0A:0B:0000{id}:{kind}:{id}:root@pam: {end}\n");
        let index = task("qmdestroy", 100, "0C OK")
            + &task("qmdestroy", 101, "0C VM 101 is running - destroy failed")
            + &task("qmstart", 102, "0C OK");
        let active = task("vzdestroy", 200, "1 0C WARNINGS: 1") + &task("qmdestroy", 103, "0");
        let (_root, guests) = machine(&[(TASK_LISTS[1], &index), (TASK_LISTS[2], &active)]);
        assert_eq!(guests.destroyed_guests(), [(100, 0x100), (200, 0x200)].into());
    }

    #[test]
    fn a_task_runs_while_its_line_has_no_end_and_its_process_exists() {
        for (pid, kind, end, runs) in [
            ("0A", "vzdump", "0", true),
            ("0B", "vzdump", "0", false),
            ("0A", "vzdump", "1 0C OK", false),
            ("0A", "vncshell", "0", false),
        ] {
            let active = format!("UPID:n1:{pid}:0B:0C:{kind}::root@pam: {end}\n");
            let (_root, guests) = machine(&[(TASK_LISTS[2], &active), ("proc/10/stat", "")]);
            assert_eq!(guests.may_run_task(), runs, "{active}");
        }
    }

    #[test]
    fn a_guests_lock_is_the_file_that_proxmox_locks() {
        let (root, guests) = machine(&[("run/lock/other", "")]);
        for (configuration, file) in [
            ("nodes/n1/qemu-server/100.conf", "qemu-server/lock-100.conf"),
            ("nodes/n1/lxc/200.conf", "lxc/pve-config-200.lock"),
        ] {
            let lock = guests.lock_guest(configuration).unwrap();
            assert!(root.path().join("run/lock").join(file).exists());
            assert!(guests.lock_guest(configuration).is_err());
            drop(lock);
        }
    }
}
