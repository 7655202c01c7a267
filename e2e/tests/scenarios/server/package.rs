//! Upgrading, removing and reinstalling the package, and installing it beside other software.

use anyhow::{Result, ensure};
use pvecm_e2e::network::Network;
use pvecm_e2e::{Host, Level, server};

use super::{Site, refuses};

/// Turns the uploaded package into a newer one, whose CRDs have an additional short name.
const MAKE_NEWER: &str = r"dpkg-deb --raw-extract pvecm-server_*.deb newer
    sed -i 's/^Version: .*/&+1/' newer/DEBIAN/control
    sed -i '/^    plural: pvehosts$/,/^    singular/s/^    shortNames:$/&\n    - upgraded/' \
        newer/usr/share/pvecm-server/manifests.yaml
    rm pvecm-server_*.deb
    dpkg-deb --build -Znone newer pvecm-server_newer.deb
    rm -r newer";

/// Builds a stand-in for a distribution's kubectl package.
const MAKE_KUBECTL: &str = r"mkdir -p other/DEBIAN other/usr/bin
    printf 'Package: kubectl\nVersion: 1\nArchitecture: all\nMaintainer: -\nDescription: -\n' \
        > other/DEBIAN/control
    printf '#!/bin/sh\necho other\n' > other/usr/bin/kubectl
    chmod +x other/usr/bin/kubectl
    dpkg-deb --build other other.deb";

const INSTALL: &str = "apt install --yes ./pvecm-server_*.deb";

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn survives_an_upgrade_and_removal_and_reinstallation() -> Result<()> {
    let site = Site::up("server-package", 1, Level::Hosts)?;
    let server = site.server()?;
    server.sh(MAKE_NEWER)?;
    server.sh("cd /var/backups; mv pvecm-server kept; touch pvecm-server")?;
    refuses(&server, INSTALL, "The upgrade needs a backup")?;
    server.sh("cd /var/backups; rm pvecm-server; mv kept pvecm-server")?;

    server.sh("systemctl start pvecm-server-backup-hosts")?;
    let before = backups(&server)?;
    let operator = server.sh("pidof pvecm-operator")?;
    site.types(INSTALL)?;
    ensure!(backups(&server)? == before + 1, "the upgrade took no backup");
    ensure!(server.sh("pidof pvecm-operator")? != operator, "the operator was not restarted");
    server.sh("kubectl get upgraded n1")?;
    let time = |unit: &str, event: &str| -> Result<u64> {
        let show = format!("systemctl show --value -p ExecMain{event}TimestampMonotonic {unit}");
        Ok(server.sh(&show)?.trim().parse()?)
    };
    let applied = time("pvecm-server-manifests", "Exit")?;
    ensure!(0 < applied && applied <= time("pvecm-server-operator", "Start")?, "CRDs came last");
    site.assert_manages(2)?;

    site.types("apt remove --yes pvecm-server")?;
    let left = server.exec(&["pidof", "etcd", "kube-apiserver", "pvecm-operator"])?;
    ensure!(!left.success(), "still running: {}", left.stdout);
    server.sh("test ! -L /usr/bin/kubectl; test ! -L /usr/bin/pvecmctl")?;
    site.types(INSTALL)?;
    site.assert_manages(3)?;

    let before = backups(&server)?;
    site.types("apt purge --yes pvecm-server")?;
    server.sh("test ! -e /var/lib/pvecm-server; test ! -e /etc/pvecm-server")?;
    ensure!(backups(&server)? == before + 1, "the purge did not keep the backups and add one");
    site.assert_quorum_was_kept()
}

fn backups(server: &Host<'_>) -> Result<usize> {
    Ok(server.sh("ls /var/backups/pvecm-server")?.lines().count())
}

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn leaves_other_software_alone() -> Result<()> {
    let site = Site::up("server-beside", 1, Level::Hosts)?;
    let server = site.server()?;
    let member = site.lab.host("n1")?;
    server.sh("apt-get install --yes /usr/share/pvecm-server/pvecm-agent.deb")?;
    server.sh(MAKE_KUBECTL)?;
    ensure!(server.sh("dpkg -i other.deb >&2; kubectl")? == "other\n", "ours hides the other");
    server.sh("dpkg --remove kubectl; kubectl pvecm hosts")?;
    follows_its_settings(&site)?;

    let kubeconfig = "# Another cluster.\ncurrent-context: other\n";
    member.write_file("/root/.kube/config", kubeconfig.as_bytes(), 0o600)?;
    member.sh(&format!("{MAKE_KUBECTL}; dpkg -i other.deb"))?;
    let output = server::install(&member)?;
    println!("{output}");
    ensure!(member.sh("cat .kube/config")? == kubeconfig, "the kubeconfig was changed");
    ensure!(member.sh("kubectl")? == "other\n", "kubectl was replaced");
    let export = "export KUBECONFIG=/etc/pvecm-server/admin.kubeconfig";
    ensure!(output.contains(export), "the output does not say how to use the server");
    member.sh(&format!("{export}; kubectl-pvecm hosts")).map(drop)
}

/// Root's kubeconfig follows a new address, and enrolled hosts still use the old one.
fn follows_its_settings(site: &Site) -> Result<()> {
    let server = site.server()?;
    // Notepad saves the file in this way.
    let set = |address: &str| {
        format!(
            r"printf 'address:  {address}\r\n' | iconv -t UTF-16 > /etc/pvecm-server/config.yaml"
        )
    };
    refuses(&server, &format!("{}; pvecm-server init", set("localhost")), "hosts cannot reach")?;
    let address = server.address(Network::Net1);
    server.sh(&set(&address))?;
    site.types("systemctl restart pvecm-server")?;
    site.assert_manages(2)?;
    let kubeconfig = server.sh("cat .kube/config")?;
    ensure!(kubeconfig.contains(&format!("https://{address}:6443")), "{kubeconfig}");
    Ok(())
}
