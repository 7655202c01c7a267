//! The directory tree from which `dpkg-deb` builds a package.

use std::fs::{self, Permissions};
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::{Context, Result};
use pvecm_lab_tools::command;

use super::{Build, Package, architecture, run};
use crate::notices::{self, Notices};

/// The directory of systemd's units.
pub const UNITS: &str = "usr/lib/systemd/system";

/// Debian 12, and so Proxmox VE 8, has glibc 2.36.
const GLIBC_OF_DEBIAN_12: u32 = 36;

pub struct Staging {
    package: Package,
    root: PathBuf,
    bytes: u64,
    /// The minor version of the oldest glibc 2 on which all binaries run.
    glibc: u32,
}

impl Staging {
    /// Starts a tree with the maintainer scripts and the documentation that every package has.
    pub fn new(package: Package) -> Result<Self> {
        let mut staging =
            Self { package, root: package.staging(), bytes: 0, glibc: GLIBC_OF_DEBIAN_12 };
        if staging.root.exists() {
            fs::remove_dir_all(&staging.root)?;
        }
        for script in ["postinst", "prerm", "postrm"] {
            staging.copy(script, &format!("DEBIAN/{script}"), 0o755)?;
        }
        let name = package.name();
        staging.copy("copyright", &format!("usr/share/doc/{name}/copyright"), 0o644)?;
        staging.copy("lintian-overrides", &format!("usr/share/lintian/overrides/{name}"), 0o644)?;
        let changelog = staging.filled("changelog")?;
        staging.write_gzipped(&format!("usr/share/doc/{name}/changelog"), changelog.as_bytes())?;
        for page in package.sources().join("man8").read_dir()? {
            let page = page?;
            let path = format!("usr/share/man/man8/{}", page.file_name().display());
            staging.write_gzipped(&path, &fs::read(page.path())?)?;
        }
        Ok(staging)
    }

    /// Adds a file. A relative `from` is in the package's `debian` directory.
    pub fn copy(&mut self, from: impl AsRef<Path>, to: &str, mode: u32) -> Result<()> {
        let from = self.package.sources().join(from);
        let bytes = fs::read(&from).with_context(|| format!("cannot read {}", from.display()))?;
        self.write(to, &bytes, mode)
    }

    pub fn write(&mut self, to: &str, bytes: &[u8], mode: u32) -> Result<()> {
        let path = self.place(to)?;
        fs::write(&path, bytes).with_context(|| format!("cannot write {}", path.display()))?;
        self.finish(&path, mode)
    }

    /// Adds a binary without its symbols.
    pub fn binary(&mut self, from: &Path, to: &str) -> Result<()> {
        let path = self.place(to)?;
        run(Command::new("strip").arg("-o").arg(&path).arg(from))?;
        let versions = command::run(Command::new("readelf").arg("--version-info").arg(&path))?;
        self.glibc = self.glibc.max(newest_glibc(&versions));
        self.finish(&path, 0o755)
    }

    /// Adds the licence notices of the linked components.
    pub fn notices(&mut self, notices: &Notices) -> Result<()> {
        let path = format!("usr/share/doc/{}/{}", self.package.name(), notices::FILE);
        self.write_gzipped(&path, notices.to_string().as_bytes())
    }

    /// Writes the control file and builds the package.
    pub fn pack(mut self, build: Build) -> Result<()> {
        if build == Build::Release && self.glibc > GLIBC_OF_DEBIAN_12 {
            eprintln!(
                "warning: {} needs glibc 2.{}; for Proxmox VE 8 or Debian 12, build it on Debian 12",
                self.package.name(),
                self.glibc
            );
        }
        let control = self.filled("control")?;
        self.write("DEBIAN/control", control.as_bytes(), 0o644)?;
        // Write to a temporary name, because a lab may be installing the previous package.
        let package = self.package.path().with_added_extension("new");
        let compression: &[&str] = match build {
            Build::Debug => &["-Zgzip", "-z1"],
            // The default level needs minutes for Kubernetes.
            Build::Release if self.package == Package::Server => &["-Zxz", "-z1"],
            Build::Release => &["-Zxz"],
        };
        let mut command = Command::new("dpkg-deb");
        command.args(["--build", "--root-owner-group"]).args(compression);
        run(command.arg(&self.root).arg(&package))?;
        Ok(fs::rename(package, self.package.path())?)
    }

    /// Reads a template and fills in the version, the architecture, and the glibc and size so far.
    fn filled(&self, template: &str) -> Result<String> {
        let text = fs::read_to_string(self.package.sources().join(template))?;
        let text = text.replace("@VERSION@", env!("CARGO_PKG_VERSION"));
        let text = text.replace("@ARCHITECTURE@", architecture());
        let text = text.replace("@GLIBC@", &format!("2.{}", self.glibc));
        Ok(text.replace("@KIBIBYTES@", &self.bytes.div_ceil(1024).to_string()))
    }

    /// Adds a reproducibly gzipped file, as Debian requires for documentation.
    pub fn write_gzipped(&mut self, to: &str, bytes: &[u8]) -> Result<()> {
        self.write(to, bytes, 0o644)?;
        run(Command::new("gzip").args(["-9", "--no-name", "--force"]).arg(self.root.join(to)))
    }

    /// Creates a file's parent directories, world-readable regardless of the umask.
    fn place(&self, to: &str) -> Result<PathBuf> {
        let path = self.root.join(to);
        fs::create_dir_all(path.parent().unwrap_or(&self.root))?;
        for directory in path.ancestors().skip(1).take_while(|it| it.starts_with(&self.root)) {
            fs::set_permissions(directory, Permissions::from_mode(0o755))?;
        }
        Ok(path)
    }

    fn finish(&mut self, path: &Path, mode: u32) -> Result<()> {
        self.bytes += path.metadata()?.len();
        Ok(fs::set_permissions(path, Permissions::from_mode(mode))?)
    }
}

/// Returns the highest minor version among the `GLIBC_2.x` in readelf's output.
fn newest_glibc(versions: &str) -> u32 {
    let minor = |rest: &str| rest.split(|it: char| !it.is_ascii_digit()).next()?.parse().ok();
    versions.split("GLIBC_2.").skip(1).filter_map(minor).max().unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn glibc_versions_are_compared_as_numbers() {
        let versions = "Name: GLIBC_2.2.5  Flags\nName: GLIBC_2.39  Flags\n4 (GLIBC_2.9) GCC_3.0";
        assert_eq!(newest_glibc(versions), 39);
    }
}
