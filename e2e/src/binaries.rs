//! Finds the workspace's binaries in Cargo's target directory, next to the running one.

use std::ffi::OsString;
use std::path::{Path, PathBuf};
use std::{env, iter};

use anyhow::{Context, Result, ensure};

/// This machine's architecture, as Debian and images name it.
pub(crate) const ARCHITECTURE: &str = if cfg!(target_arch = "aarch64") { "arm64" } else { "amd64" };

/// Returns the path of `pvecm-lab`.
pub fn own() -> Result<PathBuf> {
    find("pvecm-lab")
}

/// Returns the path of a workspace binary.
pub fn find(name: &str) -> Result<PathBuf> {
    let path = directory()?.join(name);
    ensure!(path.is_file(), "{} is not built (cargo build --workspace)", path.display());
    Ok(path)
}

/// Returns the path of the agent's Debian package, which `cargo xtask package` builds.
pub fn package() -> Result<PathBuf> {
    debian_package("pvecm-agent")
}

/// Returns the path of the standalone server's Debian package.
pub fn server_package() -> Result<PathBuf> {
    debian_package("pvecm-server")
}

fn debian_package(name: &str) -> Result<PathBuf> {
    let name = format!("debian/{name}_{}_{ARCHITECTURE}.deb", env!("CARGO_PKG_VERSION"));
    xtask_output("package", &name)
}

/// Returns the path of the operator's image, which `cargo xtask image` builds.
pub fn image() -> Result<PathBuf> {
    xtask_output("image", &format!("image/{}", image_file_name()))
}

/// Returns the name of the image's archive.
pub fn image_file_name() -> String {
    format!("pvecm-operator_{}_{ARCHITECTURE}.tar", env!("CARGO_PKG_VERSION"))
}

/// Returns the directory with the files of a rehearsed release.
pub fn release() -> Result<PathBuf> {
    xtask_output("release --debug --repository example/pvecm-operator", "dist")
}

/// Returns the path of the operator that a lab runs. `cargo xtask test --release` selects the
/// image's binary.
pub(crate) fn operator() -> Result<PathBuf> {
    let release = env::var_os("PVECM_RELEASE_OPERATOR").is_some();
    if release { shipped_operator() } else { find("pvecm-operator") }
}

/// Returns the path of the binary that goes into the operator's image.
pub fn shipped_operator() -> Result<PathBuf> {
    xtask_output("image", "image/pvecm-operator")
}

fn xtask_output(task: &str, name: &str) -> Result<PathBuf> {
    let directory = directory()?;
    let path = directory.parent().unwrap_or(Path::new("/")).join(name);
    ensure!(path.exists(), "{} is not built (cargo xtask {task})", path.display());
    Ok(path)
}

/// Returns `PATH` with the workspace's binaries first, so that kubectl finds the plugin there.
pub fn path_with_own() -> Result<OsString> {
    let others = env::var_os("PATH").unwrap_or_default();
    let all = iter::once(directory()?).chain(env::split_paths(&others));
    env::join_paths(all).context("cannot build PATH: a directory name contains a colon")
}

/// Returns the directory that contains the workspace's binaries.
pub fn directory() -> Result<PathBuf> {
    let running = env::current_exe().context("cannot find the path of the running binary")?;
    let parent = running.parent().unwrap_or(Path::new("/"));
    // Cargo puts test binaries into the subdirectory `deps`.
    let deps = parent.file_name().is_some_and(|name| name == "deps");
    let directory = if deps { parent.parent().unwrap_or(parent) } else { parent };
    Ok(directory.to_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn workspace_binaries_come_first_in_path() {
        let path = path_with_own().unwrap();
        let directories: Vec<_> = env::split_paths(&path).collect();
        let others = env::var_os("PATH").unwrap();
        assert_eq!(directories[0], directory().unwrap());
        assert_eq!(directories[1..], env::split_paths(&others).collect::<Vec<_>>());
    }
}
