//! The directory tree from which `dpkg-deb` builds a package.

use std::fs::{self, Permissions};
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::{Context, Result};

use super::{Build, Package, architecture, run};

/// The directory of systemd's units.
pub const UNITS: &str = "usr/lib/systemd/system";

pub struct Staging {
    package: Package,
    root: PathBuf,
    bytes: u64,
}

impl Staging {
    /// Starts a tree with the maintainer scripts and the documentation that every package has.
    pub fn new(package: Package) -> Result<Self> {
        let mut staging = Self { package, root: package.staging(), bytes: 0 };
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
        self.finish(&path, 0o755)
    }

    /// Writes the control file and builds the package.
    pub fn pack(mut self, build: Build) -> Result<()> {
        let control = self.filled("control")?;
        self.write("DEBIAN/control", control.as_bytes(), 0o644)?;
        // Write to a temporary name, because a lab may be installing the previous package.
        let package = self.package.path().with_added_extension("new");
        let compression: &[&str] = match build {
            Build::Debug => &["-Zgzip", "-z1"],
            Build::Release => &["-Zxz"],
        };
        let mut command = Command::new("dpkg-deb");
        command.args(["--build", "--root-owner-group"]).args(compression);
        run(command.arg(&self.root).arg(&package))?;
        Ok(fs::rename(package, self.package.path())?)
    }

    /// Reads a template and fills in the version, the architecture and the size so far.
    fn filled(&self, template: &str) -> Result<String> {
        let text = fs::read_to_string(self.package.sources().join(template))?;
        let text = text.replace("@VERSION@", env!("CARGO_PKG_VERSION"));
        let text = text.replace("@ARCHITECTURE@", architecture());
        Ok(text.replace("@KIBIBYTES@", &self.bytes.div_ceil(1024).to_string()))
    }

    /// Adds a reproducibly gzipped file, as Debian requires for documentation.
    fn write_gzipped(&mut self, to: &str, bytes: &[u8]) -> Result<()> {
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
