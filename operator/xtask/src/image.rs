//! Builds the operator's image: links the binary statically, then packs it without a container
//! runtime.

use std::path::{Path, PathBuf};
use std::process::Command;
use std::{env, fs};

use anyhow::{Context as _, Result, ensure};

use crate::cargo::{self, host};
use crate::notices::{self, Notices};
use crate::step::step;

/// Builds the static operator and its image, and prints the paths of the files.
pub fn build(release: bool) -> Result<()> {
    let program = program(release)?;
    step("packing the image", || {
        let mut notices = Notices::of_crates(&["pvecm-operator"], &host()?)?;
        notices.add_static_libc(&host()?)?;
        let notices_file = directory().join(notices::FILE);
        fs::write(&notices_file, notices.to_string())?;
        let pack = ["run", "--quiet", "--locked", "--package=pvecm-image", "--"];
        let mut pack = cargo::command(&pack);
        pack.arg("--program").arg(&program).arg("--notices").arg(notices_file);
        pack.arg("--out").arg(directory());
        let done = pack.args(["--target", &host()?, "--profile", profile(release)]).status()?;
        ensure!(done.success(), "{pack:?} failed");
        Ok(())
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
    let (root, registry) = (cargo::root(), cargo_home.join("registry/src"));
    Ok(format!(
        "-C target-feature=+crt-static -C link-arg=-Wl,-z,pack-relative-relocs \
         --remap-path-prefix={}=/src --remap-path-prefix={}=/crates",
        root.display(),
        registry.display()
    ))
}
