//! `PVECM_HOST_OVERLAY`: a directory that is copied over the root of every host, so that scenarios
//! can use Proxmox VE's own programs instead of the stand-ins.

use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::{Context, Result, ensure};

use crate::command;

const VARIABLE: &str = "PVECM_HOST_OVERLAY";

/// In Debian, these top-level directories are symbolic links into /usr. A real directory of the
/// same name would hide the link, and the host could not boot.
const LINKS_INTO_USR: [&str; 4] = ["bin", "lib", "lib64", "sbin"];

/// A directory whose files replace those of Debian and of the lab.
#[derive(Clone, Debug)]
pub struct Overlay(PathBuf);

impl Overlay {
    /// The directory that the environment names, if it names one.
    pub fn from_environment() -> Result<Option<Self>> {
        let named = std::env::var_os(VARIABLE).filter(|path| !path.is_empty());
        named.map(|path| Self::at(Path::new(&path))).transpose()
    }

    fn at(directory: &Path) -> Result<Self> {
        let directory = std::path::absolute(directory)?;
        let shown = directory.display();
        ensure!(directory.is_dir(), "{VARIABLE} names {shown}, which is not a directory");
        for name in LINKS_INTO_USR {
            let found = directory.join(name).symlink_metadata();
            ensure!(
                !found.is_ok_and(|found| found.is_dir()),
                "{VARIABLE}: {shown}/{name} would hide Debian's link /{name}; move its files to \
                 {shown}/usr/{name}"
            );
        }
        Ok(Self(directory))
    }

    /// Copies the directory into the overlayfs layer that a lab's hosts share. The copies belong to
    /// root, and the source is never modified.
    pub fn write(&self, layer: &Path) -> Result<()> {
        let mut copy = Command::new("cp");
        // Without --remove-destination, cp would write through the link that masks a unit.
        copy.args(["--recursive", "--no-dereference", "--preserve=mode", "--remove-destination"]);
        copy.arg("--no-target-directory").arg(self.0.join(".")).arg(layer);
        command::run(&mut copy).map(drop).with_context(|| format!("could not apply {VARIABLE}"))
    }
}

#[cfg(test)]
mod tests {
    use std::fs;
    use std::os::unix::fs::symlink;

    use super::*;

    #[test]
    fn an_overlay_that_cannot_work_is_refused_with_the_fix() {
        let directory = tempfile::tempdir().unwrap();
        let missing = Overlay::at(&directory.path().join("missing")).unwrap_err().to_string();
        assert!(missing.ends_with("missing, which is not a directory"), "{missing}");
        symlink("usr/bin", directory.path().join("bin")).unwrap();
        Overlay::at(directory.path()).unwrap();
        fs::create_dir(directory.path().join("lib")).unwrap();
        let hiding = Overlay::at(directory.path()).unwrap_err().to_string();
        assert!(hiding.ends_with("/usr/lib"), "{hiding}");
    }

    #[test]
    fn a_file_replaces_a_link_and_not_its_target() {
        let [overlay, layer] = [(); 2].map(|()| tempfile::tempdir().unwrap());
        fs::write(layer.path().join("target"), "lab").unwrap();
        symlink("target", layer.path().join("unit")).unwrap();
        fs::write(overlay.path().join("unit"), "overlay").unwrap();
        Overlay::at(overlay.path()).unwrap().write(layer.path()).unwrap();
        let read = |name| fs::read_to_string(layer.path().join(name)).unwrap();
        assert_eq!([read("unit"), read("target")], ["overlay", "lab"]);
    }
}
