//! Caches build results outside the source tree: the hosts' Debian root and the control plane's
//! binaries. An entry's name identifies its inputs, so entries never become stale. Unused entries
//! must be deleted manually.

use std::fs::{self, File};
use std::path::{Path, PathBuf};
use std::sync::mpsc::{self, RecvTimeoutError};
use std::thread;
use std::time::{Duration, Instant};

use anyhow::{Context, Result};
use sha2::{Digest, Sha256};

/// A cache directory.
#[derive(Clone, Debug)]
pub struct Cache {
    directory: PathBuf,
}

impl Cache {
    /// Opens the current user's cache, below `XDG_CACHE_HOME` or `~/.cache`.
    pub fn open() -> Result<Self> {
        let chosen = std::env::var_os("XDG_CACHE_HOME").map(PathBuf::from);
        let home = || std::env::var_os("HOME").map(|home| Path::new(&home).join(".cache"));
        let cache = chosen.or_else(home).context("neither XDG_CACHE_HOME nor HOME is set")?;
        Self::at(cache.join("pvecm-lab"))
    }

    /// Opens a cache in this directory, and creates the directory if needed.
    pub fn at(directory: PathBuf) -> Result<Self> {
        fs::create_dir_all(&directory)
            .with_context(|| format!("could not create {}", directory.display()))?;
        Ok(Self { directory })
    }

    /// Returns the directory of an entry, and calls `make` to create it if it is missing.
    /// Concurrent callers wait for the first one. An interrupted or failed build leaves nothing
    /// under the final name.
    pub fn once(&self, name: &str, make: impl FnOnce(&Path) -> Result<()>) -> Result<PathBuf> {
        let path = self.directory.join(name);
        if path.is_dir() {
            return Ok(path);
        }
        let lock = File::create(self.directory.join(format!("{name}.lock")))?;
        lock.lock().context("could not lock the cache")?;
        if path.is_dir() {
            return Ok(path);
        }
        eprintln!("lab: building {name} (cached for later runs)");
        let began = Instant::now();
        let making = self.directory.join(format!("{name}.making"));
        if making.exists() {
            fs::remove_dir_all(&making)
                .with_context(|| format!("could not remove {}", making.display()))?;
        }
        with_progress(name, || make(&making))?;
        fs::rename(&making, &path)
            .with_context(|| format!("could not create {}", path.display()))?;
        eprintln!("lab: built {name} ({:.0} s)", began.elapsed().as_secs_f64());
        Ok(path)
    }
}

/// Reports every minute that a build is still running. Kubernetes compiles for minutes in silence.
fn with_progress(name: &str, build: impl FnOnce() -> Result<()>) -> Result<()> {
    let (running, finished) = mpsc::channel::<()>();
    thread::scope(|scope| {
        scope.spawn(move || {
            let mut minutes = 0;
            while finished.recv_timeout(Duration::from_secs(60)) == Err(RecvTimeoutError::Timeout) {
                minutes += 1;
                eprintln!("lab: still building {name} ({minutes} min)");
            }
        });
        let _running = running;
        build()
    })
}

/// Returns a short hash of `text`, for use in an entry's name.
pub fn tag(text: &str) -> String {
    let digest = Sha256::digest(text.as_bytes());
    digest.iter().take(6).map(|byte| format!("{byte:02x}")).collect::<Vec<_>>().concat()
}

#[cfg(test)]
mod tests {
    use std::sync::atomic::{AtomicUsize, Ordering};

    use anyhow::bail;

    use super::*;

    #[test]
    fn concurrent_callers_build_an_entry_once() {
        let directory = tempfile::tempdir().unwrap();
        let cache = Cache::at(directory.path().to_owned()).unwrap();
        let calls = AtomicUsize::new(0);
        let make = |path: &Path| {
            calls.fetch_add(1, Ordering::SeqCst);
            // Gives the other threads time to reach the lock.
            thread::sleep(Duration::from_millis(100));
            Ok(fs::create_dir(path)?)
        };
        thread::scope(|scope| {
            for _ in 0..4 {
                scope.spawn(|| assert!(cache.once("thing", make).unwrap().is_dir()));
            }
        });
        assert_eq!(calls.into_inner(), 1);
    }

    #[test]
    fn a_failed_build_is_retried() {
        let directory = tempfile::tempdir().unwrap();
        let cache = Cache::at(directory.path().to_owned()).unwrap();
        let interrupted = |path: &Path| {
            fs::create_dir(path)?;
            bail!("interrupted")
        };
        assert!(cache.once("thing", interrupted).is_err());
        assert!(cache.once("thing", |path| Ok(fs::create_dir(path)?)).unwrap().is_dir());
    }
}
