//! Checks that a daemon's program can start.

use std::collections::BTreeMap;
use std::fs;
use std::os::unix::fs::PermissionsExt as _;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::{Mutex, PoisonError};
use std::time::SystemTime;

use pvecm_core::health::host::{Program, ProgramFault};

use crate::adapters::command::output_within;
use crate::ports::Source;

/// The search path of systemd's services.
const DIRECTORIES: [&str; 4] = ["/usr/local/sbin", "/usr/local/bin", "/usr/sbin", "/usr/bin"];
/// ldconfig rewrites it whenever a package of a library is installed or removed.
const LIBRARY_CACHE: &str = "/etc/ld.so.cache";

/// The time of the library cache when each program was last found complete. An idle agent starts no
/// process, so the libraries of a running daemon are listed again only after that has changed.
#[derive(Debug, Default)]
pub(super) struct Programs(Mutex<BTreeMap<Program, Option<SystemTime>>>);

impl Programs {
    pub fn fault(&self, program: Program, is_running: bool) -> Option<ProgramFault> {
        let mut paths = DIRECTORIES.iter().map(|it| Path::new(it).join(program.name()));
        let with_mode =
            |path: PathBuf| Some((fs::metadata(&path).ok()?.permissions().mode(), path));
        let Some((mode, path)) = paths.find_map(with_mode) else {
            return Some(ProgramFault::Missing);
        };
        if mode & 0o111 == 0 {
            return Some(ProgramFault::NotExecutable(path.display().to_string()));
        }
        let libraries = fs::metadata(LIBRARY_CACHE).and_then(|file| file.modified()).ok();
        let mut complete = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        if is_running && complete.get(&program) == Some(&libraries) {
            return None;
        }
        let mut command = Command::new("ldd");
        command.arg(path);
        let listed = output_within(command, Source::DEADLINE).unwrap_or_default();
        if let Some(library) = listed.lines().find_map(|line| line.strip_suffix(" => not found")) {
            complete.remove(&program);
            return Some(ProgramFault::LacksLibrary(library.trim().to_owned()));
        }
        complete.insert(program, libraries);
        None
    }
}
