//! The process lifecycle: daemonising, the mount point, the PID file and shutdown.
//!
//! This is the part that systemd observes. It does not access the tree.

use std::env;
use std::fs;
use std::io::{Read, Write};
use std::os::unix::fs::{MetadataExt, PermissionsExt};
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio, exit};
use std::thread::{self, sleep};
use std::time::Duration;

use anyhow::{Context, Result, bail};
use fuser::Session;
use nix::mount::{MntFlags, umount2};
use nix::sys::signal::{SigSet, Signal};
use nix::unistd::{dup2_stderr, dup2_stdout, setsid};

use crate::mount::Adapter;

/// The line that the child prints once the file system is mounted.
const READY: &[u8] = b"mounted\n";
/// How long open files may delay the exit after the unmount.
const EXIT_DELAY: Duration = Duration::from_secs(2);

/// Starts this binary again as a daemon, and waits until that has mounted the file system.
///
/// Must be called before any thread starts. pmxcfs is `Type=forking`, so the parent exits with 0
/// only after the mount.
pub fn detach() -> Result<()> {
    let program = env::current_exe().context("finding this binary")?;
    let mut child = Command::new(program)
        .args(env::args_os().skip(1))
        .arg("--detached")
        .stdin(Stdio::null())
        .stdout(Stdio::piped())
        .spawn()
        .context("starting the daemon")?;
    let mut printed = Vec::new();
    if let Some(mut output) = child.stdout.take() {
        output.read_to_end(&mut printed).context("waiting for the mount")?;
    }
    if printed == READY {
        return Ok(());
    }
    let status = child.wait().context("waiting for the daemon")?;
    bail!("the file system was not mounted: {status}");
}

/// Starts a new session. The daemon calls this before it starts any thread.
pub fn leave_terminal() -> Result<()> {
    setsid().context("starting a new session").map(|_| ())
}

/// Notifies the parent that the file system is mounted, and closes the inherited output streams.
/// Earlier errors reach the caller, and later ones go to the journal.
pub fn report_ready() -> Result<()> {
    let mut output = std::io::stdout();
    output.write_all(READY)?;
    output.flush()?;
    let null = fs::OpenOptions::new().write(true).open("/dev/null")?;
    if !is_journal("/proc/self/fd/2") {
        // A manual caller may wait for this pipe to close, so the daemon must not keep it open.
        dup2_stderr(&null).context("closing the standard error output")?;
    }
    dup2_stdout(null).context("closing the standard output")
}

/// Whether an output stream is the journal. `JOURNAL_STREAM` alone is not enough, because a
/// service's children inherit it even if their output is redirected.
fn is_journal(output: &str) -> bool {
    let journal = env::var("JOURNAL_STREAM").unwrap_or_default();
    fs::metadata(output).is_ok_and(|meta| format!("{}:{}", meta.dev(), meta.ino()) == journal)
}

/// Prepares the mount point, and forcibly unmounts a stale mount of a killed process.
pub fn clear_mount_point(dir: &Path) -> Result<()> {
    if umount2(dir, MntFlags::MNT_FORCE | MntFlags::MNT_DETACH).is_ok() {
        tracing::warn!("[main] notice: unmounted what an earlier process left behind");
    }
    fs::create_dir_all(dir).with_context(|| format!("creating {}", dir.display()))?;
    // The real pmxcfs uses libfuse 2, which refuses to hide files.
    if fs::read_dir(dir)?.next().is_some() {
        bail!("the mount point {} is not empty", dir.display());
    }
    Ok(())
}

/// The PID file, which is removed at exit.
#[derive(Clone, Debug)]
pub struct PidFile(PathBuf);

impl PidFile {
    /// Writes this process's ID to `file`.
    pub fn write(file: &Path) -> Result<Self> {
        fs::write(file, format!("{}\n", std::process::id()))
            .and_then(|()| fs::set_permissions(file, fs::Permissions::from_mode(0o644)))
            .with_context(|| format!("writing {}", file.display()))?;
        Ok(Self(file.to_owned()))
    }

    fn remove(&self) {
        // The file may already have been removed.
        let _ = fs::remove_file(&self.0);
    }
}

/// Blocks the termination signals so that [`serve`] can wait for them. Must be called before any
/// thread starts, so that all threads inherit the mask.
pub fn hold_signals() -> Result<SigSet> {
    let mut signals = SigSet::empty();
    for signal in [Signal::SIGTERM, Signal::SIGINT, Signal::SIGHUP] {
        signals.add(signal);
    }
    signals.thread_block().context("blocking the termination signals")?;
    Ok(signals)
}

/// Waits for a signal, unmounts the file system and exits.
#[allow(clippy::cognitive_complexity, reason = "the lint counts the branches in tracing's macros")]
fn exit_on_signal(signals: SigSet, dir: &Path, pid_file: &PidFile, end: &dyn Fn()) {
    if let Ok(signal) = signals.wait() {
        tracing::info!("[main] notice: exit proxmox configuration filesystem stand-in ({signal})");
    }
    // Use a lazy unmount, because an open file would make a normal one fail and leave a stale
    // mount.
    if let Err(error) = umount2(dir, MntFlags::MNT_DETACH) {
        tracing::error!("[main] crit: unmount failed: {error}");
    }
    pid_file.remove();
    sleep(EXIT_DELAY);
    end();
    exit(0);
}

/// Serves FUSE requests until the file system is unmounted, after a signal or by another process.
/// Calls `end` last.
pub fn serve(
    session: Session<Adapter>,
    signals: SigSet,
    dir: &Path,
    pid_file: &PidFile,
    end: impl Fn() + Clone + Send + 'static,
) -> Result<()> {
    let pid_file_copy = pid_file.clone();
    let dir = dir.to_owned();
    let end_copy = end.clone();
    thread::spawn(move || exit_on_signal(signals, &dir, &pid_file_copy, &end_copy));
    let result = session.run().context("serving FUSE requests");
    pid_file.remove();
    end();
    result
}
