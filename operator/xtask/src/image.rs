//! Builds the operator's image: links the binary statically, then packs it without a container
//! runtime.

use std::path::{Path, PathBuf};
use std::process::Command;
use std::{env, fs};

use anyhow::{Context as _, Result, ensure};
use pvecm_lab_tools::command;

use crate::cargo::{self, host};
use crate::notices::{self, Notices};
use crate::step::step;

/// The kubelet expands the default image of the repository's chart to this name.
const LOCAL_NAME: &str = "docker.io/library/pvecm-operator";

/// Builds the static operator and its image, and prints the paths of the files.
pub fn build(release: bool) -> Result<()> {
    print!("{}", write(release, LOCAL_NAME, &directory())?);
    Ok(())
}

/// Like [`build`], with a chosen name and directory. Returns the paths of the files, one per line.
pub fn write(release: bool, name: &str, out: &Path) -> Result<String> {
    let program = program(release)?;
    step("packing the image", || {
        let mut notices = Notices::of_crates(&["pvecm-operator"], &host()?)?;
        notices.add_static_libc(&host()?)?;
        let notices_file = directory().join(notices::FILE);
        fs::write(&notices_file, notices.to_string())?;
        let pack = ["run", "--quiet", "--locked", "--package=pvecm-image", "--"];
        let mut pack = cargo::command(&pack);
        pack.arg("--program").arg(&program).arg("--notices").arg(notices_file);
        pack.args(["--name", name]).arg("--out").arg(out);
        command::run(pack.args(["--target", &host()?, "--profile", profile(release)]))
    })
}

/// Builds the static binary, which is the only program in the image.
pub fn program(release: bool) -> Result<PathBuf> {
    let host = host()?;
    step("building the operator, statically linked", || {
        let build = ["build", "--quiet", "--locked", "--package=pvecm-operator", "--target", &host];
        let release = release.then_some("--release");
        let mut cargo = cargo::command(&build);
        let done = cargo.args(release).env("RUSTFLAGS", flags()?).status()?;
        ensure!(done.success(), "{cargo:?} failed");
        Ok(())
    })?;
    let built = cargo::target().join(&host).join(profile(release)).join("pvecm-operator");
    fs::create_dir_all(directory())?;
    let program = directory().join("pvecm-operator");
    let stripped = Command::new("strip").arg("-o").arg(&program).arg(&built).status();
    ensure!(stripped.context("cannot start strip")?.success(), "strip failed");
    Ok(program)
}

fn directory() -> PathBuf {
    cargo::target().join("image")
}

const fn profile(release: bool) -> &'static str {
    if release { "release" } else { "debug" }
}

/// The flags for a static, reproducible build without this machine's paths. They replace the flags
/// in `.cargo/config.toml`.
fn flags() -> Result<String> {
    let cargo_home = env::var_os("CARGO_HOME").map(PathBuf::from);
    let home = || env::var_os("HOME").map(|home| Path::new(&home).join(".cargo"));
    let cargo_home = cargo_home.or_else(home).context("neither CARGO_HOME nor HOME is set")?;
    let root = cargo::root();
    let registry = cargo_home.join("registry/src");
    Ok(format!(
        "-C target-feature=+crt-static -C link-arg=-Wl,-z,pack-relative-relocs \
         --remap-path-prefix={}=/src --remap-path-prefix={}=/crates",
        root.display(),
        registry.display()
    ))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_image_has_the_name_that_the_chart_uses() {
        let values = fs::read_to_string(crate::chart::directory().join("values.yaml")).unwrap();
        let repository = values.lines().find_map(|line| line.strip_prefix("  repository: "));
        assert_eq!(LOCAL_NAME, format!("docker.io/library/{}", repository.unwrap()));
    }
}
