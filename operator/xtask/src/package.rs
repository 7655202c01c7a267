//! Builds the agent's Debian package.

use std::fs::{self, Permissions};
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use anyhow::{Context, ensure};

use crate::step::step;
use crate::{cargo, packages};

/// The units of the package.
const UNITS: [&str; 2] = ["pvecm-agent.service", "pvecm-agent-gate.service"];

/// The environment file of the units.
const SETTINGS: &str = "etc/default/pvecm-agent";

/// Builds the agent and its package, for release or for labs, and prints the package's path.
pub fn package(release: bool) -> anyhow::Result<()> {
    if release { build_shipped() } else { cargo::build_what_hosts_run() }?;
    println!("{}", path().display());
    Ok(())
}

/// Builds the release agent and its package.
pub fn build_shipped() -> anyhow::Result<()> {
    step("building the agent", || {
        cargo::run(&["build", "--quiet", "--locked", "--package=pvecm-agent", "--profile=agent"])?;
        pack("agent")
    })
}

/// Packs the agent binary from this subdirectory of cargo's target directory.
pub fn pack(directory: &str) -> anyhow::Result<()> {
    let target = cargo::target();
    let out = target.join("debian");
    fs::create_dir_all(&out)?;
    let staging = out.join("staging");
    if staging.exists() {
        fs::remove_dir_all(&staging)?;
    }
    stage(&cargo::root(), &target.join(directory).join("pvecm-agent"), &staging)?;
    // Write to a temporary name, because a lab may be installing the previous package.
    let package = path().with_added_extension("new");
    let mut command = Command::new("dpkg-deb");
    // The lab installs it at once, so fast compression matters more than size.
    command.args(["--build", "--root-owner-group", "-Zgzip", "-z1"]).arg(&staging).arg(&package);
    run(command)?;
    Ok(fs::rename(package, path())?)
}

/// The path of the built package.
fn path() -> PathBuf {
    let name = format!("debian/pvecm-agent_{}_{}.deb", env!("CARGO_PKG_VERSION"), architecture());
    cargo::target().join(name)
}

/// The highest exposure that `systemd-analyze security` may report for a unit, in tenths.
const MOST_EXPOSED: &str = "--threshold=30";

/// Checks the package with lintian, and its units with `systemd-analyze`.
pub fn lint() -> anyhow::Result<()> {
    packages::install(&["lintian"])?;
    step("linting the agent's package", || {
        let mut command = Command::new("lintian");
        command.args(["--fail-on", "error,warning", "--allow-root"]).arg(path());
        run(command)?;
        UNITS.iter().try_for_each(|unit| check_exposure(unit))
    })
}

fn check_exposure(unit: &str) -> anyhow::Result<()> {
    let unit = cargo::root().join("operator/agent/debian").join(unit);
    let mut command = Command::new("systemd-analyze");
    command.args(["security", "--offline=true", "--no-pager", MOST_EXPOSED]).arg(&unit);
    let output = command.output().context("cannot start systemd-analyze")?;
    let table = String::from_utf8_lossy(&output.stdout);
    ensure!(output.status.success(), "{} exceeds the allowed exposure:\n{table}", unit.display());
    Ok(())
}

/// Debian's name for the architecture of this machine.
const fn architecture() -> &'static str {
    if cfg!(target_arch = "aarch64") { "arm64" } else { "amd64" }
}

fn stage(root: &Path, binary: &Path, staging: &Path) -> anyhow::Result<()> {
    let debian = root.join("operator/agent/debian");
    let strip = |to: &Path| {
        let mut command = Command::new("strip");
        command.arg("-o").arg(to).arg(binary);
        run(command)
    };
    let installed = staging.join("usr/bin/pvecm-agent");
    create_parent(&installed)?;
    strip(&installed)?;
    fs::set_permissions(&installed, Permissions::from_mode(0o755))?;
    let units = staging.join("usr/lib/systemd/system");
    for (from, to) in [
        (UNITS[0], UNITS[0]),
        (UNITS[1], UNITS[1]),
        ("corosync-held.conf", "corosync.service.d/pvecm-agent.conf"),
    ] {
        put(&units.join(to), &fs::read(debian.join(from))?, 0o644)?;
    }
    put(&staging.join(SETTINGS), &fs::read(debian.join("default"))?, 0o644)?;
    // A conffile keeps the administrator's edits across upgrades.
    let settings = format!("/{SETTINGS}\n");
    put(&staging.join("DEBIAN/conffiles"), settings.as_bytes(), 0o644)?;
    let share = staging.join("usr/share");
    // The other files add little to the installed size.
    let kibibytes = fs::metadata(&installed)?.len().div_ceil(1024);
    let changelog = filled(&debian.join("changelog"), kibibytes)?;
    put_packed(&share.join("doc/pvecm-agent/changelog"), changelog.as_bytes())?;
    for page in fs::read_dir(debian.join("man8"))? {
        let page = page?;
        put_packed(&share.join("man/man8").join(page.file_name()), &fs::read(page.path())?)?;
    }
    for (from, to) in [
        ("copyright", "doc/pvecm-agent/copyright"),
        ("lintian-overrides", "lintian/overrides/pvecm-agent"),
        ("completions/pvecm-agent.bash", "bash-completion/completions/pvecm-agent"),
        ("completions/_pvecm-agent", "zsh/vendor-completions/_pvecm-agent"),
        ("completions/pvecm-agent.fish", "fish/vendor_completions.d/pvecm-agent.fish"),
    ] {
        put(&share.join(to), &fs::read(debian.join(from))?, 0o644)?;
    }
    let control = filled(&debian.join("control"), kibibytes)?;
    put(&staging.join("DEBIAN/control"), control.as_bytes(), 0o644)?;
    for script in ["postinst", "prerm", "postrm"] {
        put(&staging.join("DEBIAN").join(script), &fs::read(debian.join(script))?, 0o755)?;
    }
    Ok(())
}

/// Reads a template and fills in the version, architecture and size.
fn filled(path: &Path, kibibytes: u64) -> anyhow::Result<String> {
    let text = fs::read_to_string(path)?.replace("@VERSION@", env!("CARGO_PKG_VERSION"));
    let text = text.replace("@ARCHITECTURE@", architecture());
    Ok(text.replace("@KIBIBYTES@", &kibibytes.to_string()))
}

/// Writes a reproducibly gzipped file, as Debian requires for documentation.
fn put_packed(path: &Path, bytes: &[u8]) -> anyhow::Result<()> {
    put(path, bytes, 0o644)?;
    let mut gzip = Command::new("gzip");
    gzip.args(["-9", "--no-name", "--force"]).arg(path);
    run(gzip)
}

fn put(path: &Path, bytes: &[u8], mode: u32) -> anyhow::Result<()> {
    create_parent(path)?;
    fs::write(path, bytes).with_context(|| format!("cannot write {}", path.display()))?;
    Ok(fs::set_permissions(path, Permissions::from_mode(mode))?)
}

/// Creates a file's parent directories. The innermost is made world-readable regardless of the
/// umask.
fn create_parent(path: &Path) -> anyhow::Result<()> {
    let directory = path.parent().context("the path has no parent directory")?;
    fs::create_dir_all(directory)?;
    Ok(fs::set_permissions(directory, Permissions::from_mode(0o755))?)
}

fn run(mut command: Command) -> anyhow::Result<()> {
    // Only the package's path belongs on stdout.
    command.stdout(Stdio::from(std::io::stderr()));
    let status = command.status().with_context(|| format!("cannot run {command:?}"))?;
    ensure!(status.success(), "{command:?}: {status}");
    Ok(())
}
