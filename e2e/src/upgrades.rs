//! A package source on each host, with a package that stands in for a new kernel.

use anyhow::Result;

use crate::hosts::Host;

/// The package's name.
pub const PACKAGE: &str = "lab-update";
/// Its configuration file, whose content is its version.
pub const CONFIGURATION: &str = "/etc/lab-update.conf";
/// A `postinst` that asks for a reboot, as Debian's packages do.
pub const ASKS_FOR_REBOOT: &str = "touch /run/reboot-required";

/// Installs version 1, and makes the host's own directory the only source of apt.
pub fn install(host: &Host<'_>) -> Result<()> {
    offer(host, 1, "")?;
    let script = format!(
        "echo 'deb [trusted=yes] copy:/srv/updates ./' > /etc/apt/sources.list
         dpkg --install /srv/updates/{PACKAGE}.deb"
    );
    host.sh(&script).map(drop)
}

/// Puts a version with this `postinst` into the source.
pub fn offer(host: &Host<'_>, version: u32, postinst: &str) -> Result<()> {
    let tree = "/srv/updates/tree";
    let control = format!(
        "Package: {PACKAGE}\nVersion: {version}\nArchitecture: all\nInstalled-Size: 1\n\
         Maintainer: pvecm-operator\nDescription: the lab's stand-in for an update\n"
    );
    for (path, text, mode) in [
        ("/DEBIAN/control", control, 0o644),
        ("/DEBIAN/conffiles", format!("{CONFIGURATION}\n"), 0o644),
        ("/DEBIAN/postinst", format!("#!/bin/sh -e\n{postinst}\n"), 0o755),
        (CONFIGURATION, format!("{version}\n"), 0o644),
    ] {
        host.write_file(&format!("{tree}{path}"), text.as_bytes(), mode)?;
    }
    let script = format!(
        "cd /srv/updates; chmod 755 tree/DEBIAN; dpkg-deb --build -Znone tree {PACKAGE}.deb
         {{ cat tree/DEBIAN/control; echo Filename: ./{PACKAGE}.deb; stat -c 'Size: %s' {PACKAGE}.deb
            echo SHA256: $(sha256sum {PACKAGE}.deb | cut -c-64); }} > Packages"
    );
    host.sh(&script).map(drop)
}
