//! Installs the standalone server's package on a host. A witness of a lab without a control plane
//! serves as the bare Debian machine.

use std::fs;
use std::path::Path;

use anyhow::{Context, Result};

use crate::binaries;
use crate::hosts::Host;
use crate::network::Network;

/// Copies the package into /root under its own name, and returns its path there.
pub fn upload(host: &Host<'_>) -> Result<String> {
    upload_package(host, &binaries::server_package()?)
}

fn upload_package(host: &Host<'_>, package: &Path) -> Result<String> {
    let bytes = fs::read(package).with_context(|| format!("cannot read {}", package.display()))?;
    let path = format!("/root/{}", package.file_name().unwrap_or_default().display());
    host.write_file(&path, &bytes, 0o644)?;
    Ok(path)
}

/// Copies and installs the package, and returns all of apt's output. The server is then ready.
pub fn install(host: &Host<'_>) -> Result<String> {
    install_package(host, &binaries::server_package()?)
}

/// Like [`install`], for any package of the server. It replaces an installed one, even if both have
/// the same version.
pub fn install_package(host: &Host<'_>, package: &Path) -> Result<String> {
    let path = upload_package(host, package)?;
    let output = host.sh(&format!("apt-get install --yes --reinstall {path} 2>&1"))?;
    // The package does not fail if the server does not start.
    host.run(&["pvecm-server", "status"]).with_context(|| {
        let journal = host.sh("journalctl --unit='pvecm-server*' --lines=60");
        format!("{output}{}", journal.unwrap_or_default())
    })?;
    Ok(output)
}

/// A key stands in for root's password on a machine outside the cluster.
pub fn allow_login(from: &Host<'_>, to: &Host<'_>) -> Result<()> {
    let key = from.sh("cat .ssh/id_rsa.pub")?;
    to.sh(&format!("echo '{}' >> .ssh/authorized_keys2", key.trim()))?;
    let name = to.name();
    let address = to.address(Network::Mgmt);
    from.sh(&format!("ssh-keyscan {name} {address} >> .ssh/known_hosts")).map(drop)
}
