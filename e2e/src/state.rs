//! Creates, finds and removes what a lab leaves on the machine: one state directory, and one cgroup
//! directory per hierarchy. All are named after the lab. This module starts no processes.

use std::fs::{self, File};
use std::os::fd::OwnedFd;
use std::path::{Path, PathBuf};
use std::time::Duration;

use anyhow::{Context, Result, bail, ensure};
use nix::fcntl::{Flock, FlockArg};

use crate::wait::wait_until;

/// The parent of all state directories. It is not below /tmp or a cache, because it contains the
/// upper directories of the hosts' overlays, which must not be on an overlay themselves.
pub const STATE_ROOT: &str = "/var/lib/pvecm-lab";

const CGROUP_PARENT: &str = "pvecm-lab";
const CGROUP_ROOT: &str = "/sys/fs/cgroup";

/// The file in a state directory that lists the cgroups below its creator's.
const RESERVED_CGROUPS: &str = "cgroups";

/// The directory of one lab.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct StateDir {
    name: String,
    path: PathBuf,
}

impl AsRef<Path> for StateDir {
    fn as_ref(&self) -> &Path {
        &self.path
    }
}

impl StateDir {
    /// Validates a lab's name and returns its directory, which need not exist.
    pub fn of(name: &str) -> Result<Self> {
        let fits = !name.is_empty() && name.len() <= 24;
        let plain = name.bytes().all(|b| b.is_ascii_lowercase() || b.is_ascii_digit() || b == b'-');
        ensure!(
            fits && plain,
            "invalid lab name `{name}`: use 1 to 24 lower-case letters, digits and dashes"
        );
        Ok(Self { name: name.to_owned(), path: Path::new(STATE_ROOT).join(name) })
    }

    /// The lab's name.
    pub fn name(&self) -> &str {
        &self.name
    }

    /// The directory itself.
    pub fn path(&self) -> PathBuf {
        self.path.clone()
    }

    /// The path of a file or directory in the lab's state directory.
    pub fn join(&self, below: impl AsRef<Path>) -> PathBuf {
        self.path().join(below)
    }

    /// The log file of one of the lab's processes.
    pub fn log(&self, process: &str) -> PathBuf {
        self.join("logs").join(format!("{process}.log"))
    }

    /// Takes the lock that the supervisor holds while it runs. The kernel releases it on exit, so
    /// it distinguishes a running lab from leftovers without relying on a PID.
    pub fn lock_alive(&self) -> Result<Flock<File>> {
        let file = File::create(self.join("alive")).context("could not create the lab's lock")?;
        Flock::lock(file, FlockArg::LockExclusiveNonblock)
            .map_err(|_| anyhow::anyhow!("lab `{}` is already up", self.name))
    }

    /// Whether a supervisor runs this lab.
    pub fn is_alive(&self) -> bool {
        let Ok(file) = File::open(self.join("alive")) else { return false };
        Flock::lock(file, FlockArg::LockExclusiveNonblock).is_err()
    }

    /// Excludes the directory from cleanup, so that its logs can be inspected.
    pub fn keep(&self) -> Result<()> {
        fs::write(self.join("kept"), "").context("could not mark the lab's directory as kept")
    }

    /// Whether [`Self::keep`] has marked the directory.
    pub fn is_kept(&self) -> bool {
        self.join("kept").exists()
    }

    /// The cgroup of one host in every hierarchy that systemd uses.
    pub fn host_cgroups(&self, host: &str) -> Vec<PathBuf> {
        self.cgroups().into_iter().map(|dir| dir.join(host)).collect()
    }

    /// Names a cgroup for every resource controller, as a kubelet needs. The caller creates them,
    /// and [`Self::remove`] deletes them. With cgroup v1 they are children of this process's
    /// cgroups, whose limits therefore still apply.
    pub fn reserve_resource_cgroups(&self) -> Result<Vec<PathBuf>> {
        if Path::new(CGROUP_ROOT).join("cgroup.controllers").exists() {
            return Ok(self.host_cgroups("node"));
        }
        let own = fs::read_to_string("/proc/self/cgroup").context("cannot list the cgroups")?;
        let child = |line: &str| {
            let (controllers, path) = line.split_once(':')?.1.split_once(':')?;
            let hierarchy = controllers.trim_start_matches("name=");
            let parent = format!("{CGROUP_ROOT}/{hierarchy}{}", path.trim_end_matches('/'));
            (!hierarchy.is_empty() && Path::new(&parent).is_dir())
                .then(|| format!("{parent}/{CGROUP_PARENT}-{}", self.name))
        };
        let cgroups: Vec<String> = own.lines().filter_map(child).collect();
        fs::write(self.join(RESERVED_CGROUPS), cgroups.join("\n"))?;
        Ok(cgroups.into_iter().map(PathBuf::from).collect())
    }

    fn cgroups(&self) -> Vec<PathBuf> {
        hierarchies().into_iter().map(|dir| dir.join(CGROUP_PARENT).join(&self.name)).collect()
    }

    /// Removes a stopped lab's cgroup directories, and its state directory unless that is marked as
    /// kept.
    pub fn remove(&self) -> Result<()> {
        self.remove_cgroups()?;
        let path = self.path();
        if path.exists() && !self.is_kept() {
            fs::remove_dir_all(&path)
                .with_context(|| format!("could not remove {}", path.display()))?;
        }
        // This only succeeds for the last lab.
        let _not_empty = fs::remove_dir(STATE_ROOT);
        Ok(())
    }

    fn remove_cgroups(&self) -> Result<()> {
        let reserved = fs::read_to_string(self.join(RESERVED_CGROUPS)).unwrap_or_default();
        reserved.lines().map(Path::new).try_for_each(remove_cgroup)?;
        for dir in self.cgroups() {
            remove_cgroup(&dir)?;
            if let Some(parent) = dir.parent() {
                let _not_empty = fs::remove_dir(parent);
            }
        }
        Ok(())
    }
}

/// Takes the machine-wide lock that serialises the creation and removal of labs.
pub fn lock_machine() -> Result<Flock<OwnedFd>> {
    let dir = Path::new("/run/lock");
    let path = if dir.is_dir() { dir } else { Path::new("/run") }.join("pvecm-lab");
    let file = File::create(&path).with_context(|| format!("could not open {}", path.display()))?;
    Flock::lock(OwnedFd::from(file), FlockArg::LockExclusive)
        .map_err(|(_, errno)| anyhow::anyhow!("could not lock {}: {errno}", path.display()))
}

/// Removes the leftovers of every lab whose supervisor has exited, except directories marked as
/// kept.
pub fn sweep() -> Result<()> {
    for lab in all()? {
        if !lab.is_alive() {
            lab.remove()?;
        }
    }
    Ok(())
}

/// Lists all labs that have a state directory, whether they are running or not.
pub fn all() -> Result<Vec<StateDir>> {
    let entries = match fs::read_dir(STATE_ROOT) {
        Ok(entries) => entries,
        Err(e) if e.kind() == std::io::ErrorKind::NotFound => return Ok(Vec::new()),
        Err(e) => bail!("could not read {STATE_ROOT}: {e}"),
    };
    let mut labs = Vec::new();
    for entry in entries {
        if let Ok(lab) = StateDir::of(&entry?.file_name().to_string_lossy()) {
            labs.push(lab);
        }
    }
    labs.sort_by(|a, b| a.name.cmp(&b.name));
    Ok(labs)
}

/// Returns the cgroup hierarchies that systemd uses: `name=systemd` and `unified` on a hybrid
/// machine, or the single one with cgroup v2.
fn hierarchies() -> Vec<PathBuf> {
    let root = Path::new(CGROUP_ROOT);
    let hybrid: Vec<PathBuf> =
        ["systemd", "unified"].iter().map(|h| root.join(h)).filter(|h| h.is_dir()).collect();
    if hybrid.is_empty() { vec![root.to_owned()] } else { hybrid }
}

fn remove_cgroup(dir: &Path) -> Result<()> {
    // A cgroup becomes empty shortly after its last process has exited.
    wait_until(Duration::from_secs(10), "the lab's cgroups to become empty", || {
        remove_tree_of_directories(dir).map_err(|e| e.to_string())
    })
}

fn remove_tree_of_directories(dir: &Path) -> std::io::Result<()> {
    let entries = match fs::read_dir(dir) {
        Ok(entries) => entries,
        Err(e) if e.kind() == std::io::ErrorKind::NotFound => return Ok(()),
        Err(e) => return Err(e),
    };
    for entry in entries {
        let entry = entry?;
        if entry.file_type()?.is_dir() {
            remove_tree_of_directories(&entry.path())?;
        }
    }
    fs::remove_dir(dir)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn rejects_names_that_could_escape_the_state_root() {
        for name in ["", "..", "a/b", "A", "a b", "0123456789012345678901234"] {
            assert!(StateDir::of(name).is_err(), "{name}");
        }
        assert_eq!(StateDir::of("lab-1").unwrap().path(), Path::new("/var/lib/pvecm-lab/lab-1"));
    }
}
