//! Packs a prebuilt operator binary into an OCI archive, and writes its SBOM and provenance.
//!
//! It needs no container runtime and downloads nothing, because the image has one binary and no base
//! image. The output is reproducible. `cargo xtask image` builds the binary.

mod layout;
mod origin;
mod sbom;

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::{Context as _, Result, bail, ensure};
use clap::Parser;

/// The package that is put into the image.
const PACKAGE: &str = "pvecm-operator";

/// Pack a statically linked operator into a container image.
#[derive(Debug, Parser)]
#[command(name = "pvecm-image")]
struct Arguments {
    /// The operator's binary.
    #[arg(long)]
    program: PathBuf,
    /// The licence notices of everything that is linked into it.
    #[arg(long)]
    notices: PathBuf,
    /// The image's name with its registry, and without a tag.
    #[arg(long)]
    name: String,
    /// The Rust target triple that it was built for.
    #[arg(long)]
    target: String,
    /// The cargo profile that it was built with.
    #[arg(long)]
    profile: String,
    /// The directory for the archive, the SBOM and the provenance.
    #[arg(long)]
    out: PathBuf,
}

fn main() -> Result<()> {
    let arguments = Arguments::parse();
    ensure_static(&arguments.program)?;
    let read =
        |path: &Path| fs::read(path).with_context(|| format!("could not read {}", path.display()));
    let program = read(&arguments.program)?;
    let notices = read(&arguments.notices)?;
    let architecture = architecture(&arguments.target)?;
    let tree = origin::Tree::read()?;
    let about = layout::About {
        name: &arguments.name,
        version: env!("CARGO_PKG_VERSION"),
        revision: &tree.revision,
        created: &tree.committed,
        architecture,
    };
    let image = layout::image(&program, &notices, &about)?;
    let statement = origin::statement(&image.digest, &arguments.target, &arguments.profile, &tree);
    let crates = pvecm_lab_tools::licences::linked_crates(PACKAGE, &arguments.target)?;
    let bom = sbom::bom(&crates, &sbom::metadata(&arguments.target)?)?;

    fs::create_dir_all(&arguments.out)?;
    let name = format!("{PACKAGE}_{}_{architecture}", env!("CARGO_PKG_VERSION"));
    for (ending, bytes) in [
        ("cdx.json", bom),
        ("intoto.json", serde_json::to_vec_pretty(&statement)?),
        ("tar", image.archive),
    ] {
        let path = arguments.out.join(format!("{name}.{ending}"));
        fs::write(&path, bytes).with_context(|| format!("could not write {}", path.display()))?;
        println!("{}", path.display());
    }
    Ok(())
}

/// The OCI name of a target's architecture.
fn architecture(target: &str) -> Result<&'static str> {
    match target.split('-').next() {
        Some("x86_64") => Ok("amd64"),
        Some("aarch64") => Ok("arm64"),
        _ => {
            bail!(
                "images can be built for x86_64 and aarch64, not for {target}; add its OCI name \
                 to operator/image/src/main.rs"
            )
        }
    }
}

/// Rejects a dynamically linked binary, because the image has no loader and no libraries.
fn ensure_static(program: &Path) -> Result<()> {
    let headers =
        stdout_of("readelf", &["--program-headers", "--dynamic", &program.to_string_lossy()])?;
    let needs = headers.lines().rfind(|line| line.contains("INTERP") || line.contains("(NEEDED)"));
    if let Some(line) = needs {
        bail!(
            "{} is not statically linked ({}), and the image has no libraries; build it with \
             `cargo xtask image`",
            program.display(),
            line.trim()
        );
    }
    Ok(())
}

/// Runs a command and returns its output without trailing whitespace.
fn stdout_of(program: &str, arguments: &[&str]) -> Result<String> {
    let root = concat!(env!("CARGO_MANIFEST_DIR"), "/../..");
    let done = Command::new(program).args(arguments).current_dir(root).output();
    let done =
        done.with_context(|| format!("cannot start {program}; check that it is installed"))?;
    let errors = String::from_utf8_lossy(&done.stderr);
    ensure!(done.status.success(), "{program} {}: {}", arguments.join(" "), errors.trim());
    Ok(String::from_utf8(done.stdout)?.trim_end().to_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn rejects_a_dynamically_linked_binary() {
        let own = std::env::current_exe().unwrap();
        let error = ensure_static(&own).unwrap_err().to_string();
        assert!(error.contains("is not statically linked"), "{error}");
    }

    #[test]
    fn rejects_an_unknown_architecture() {
        assert_eq!(architecture("aarch64-unknown-linux-gnu").unwrap(), "arm64");
        let error = architecture("riscv64gc-unknown-linux-gnu").unwrap_err().to_string();
        assert!(error.contains("not for riscv64gc"), "{error}");
    }
}
