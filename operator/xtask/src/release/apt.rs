//! A flat apt repository, because the files of a GitHub release cannot be in directories.
//!
//! It is unsigned, because a new GitHub repository has no key. apt still checks each package
//! against the index.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::{Context as _, Result};
use pvecm_lab_tools::command;

use super::{copy, sha256};

/// Copies the packages into the directory, and writes their index.
pub fn write(packages: &[PathBuf], directory: &Path) -> Result<()> {
    let mut index = String::new();
    for package in packages {
        let name = package.file_name().context("a package has no file name")?;
        copy(package, &directory.join(name))?;
        index += &command::run(Command::new("dpkg-deb").arg("--field").arg(package))?;
        let name = name.display();
        let size = package.metadata()?.len();
        let sum = sha256(package)?;
        index += &format!("Filename: {name}\nSize: {size}\nSHA256: {sum}\n\n");
    }
    let index_file = directory.join("Packages");
    fs::write(&index_file, &index)?;

    let date = command::run(Command::new("date").args(["--utc", "--rfc-email"]))?;
    let date = date.trim();
    let sum = sha256(&index_file)?;
    let size = index.len();
    let release =
        format!("Origin: pvecm-operator\nDate: {date}\nSHA256:\n {sum} {size} Packages\n");
    Ok(fs::write(directory.join("Release"), release)?)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Builds two empty packages, and configures an apt that knows only `repository`.
    const PREPARE: &str = r#"set -e
        mkdir -p repository etc/apt/apt.conf.d etc/apt/preferences.d var/lib/apt/lists var/cache/apt
        echo "deb [trusted=yes] copy:$PWD/repository ./" > etc/apt/sources.list
        echo "Dir \"$PWD\"; Dir::State::status \"/dev/null\"; APT::Sandbox::User \"\";" > apt.conf
        for name in one two; do
            mkdir -p $name/DEBIAN
            chmod 755 $name/DEBIAN
            printf 'Package: %s\nVersion: 1\nArchitecture: all\nMaintainer: -\nDescription: a\n b\n' \
                $name > $name/DEBIAN/control
            dpkg-deb --build $name
        done"#;

    #[test]
    fn apt_downloads_each_package_without_a_warning_and_refuses_a_changed_one() {
        let root = tempfile::tempdir().unwrap();
        let root = root.path();
        let shell = |script: &str| {
            let mut shell = Command::new("sh");
            shell.current_dir(root).env("APT_CONFIG", root.join("apt.conf")).env("LC_ALL", "C");
            command::output(shell.args(["-c", script])).unwrap()
        };
        assert!(shell(PREPARE).success());
        write(&[root.join("one.deb"), root.join("two.deb")], &root.join("repository")).unwrap();

        let download = shell("apt-get update && apt-get download one two");
        assert!(download.success() && download.stderr.is_empty(), "{download:?}");
        assert!(shell("cmp one.deb one_1_all.deb && cmp two.deb two_1_all.deb").success());

        let changed =
            shell("rm one_1_all.deb; cp two.deb repository/one.deb; apt-get download one");
        assert!(!changed.success() && changed.stderr.contains("Hash Sum mismatch"), "{changed:?}");
    }
}
