//! Reads what apt plans and what dpkg has done, and judges an upgrade.

use std::collections::BTreeSet;

/// A node stops working without one of these. apt removes them if a source lacks a dependency.
const ESSENTIAL: [&str; 16] = [
    "ceph-mds",
    "ceph-mgr",
    "ceph-mon",
    "ceph-osd",
    "corosync",
    "corosync-qdevice",
    "ifupdown2",
    "proxmox-ve",
    "pve-cluster",
    "pve-container",
    "pve-ha-manager",
    "pve-manager",
    "pve-qemu-kvm",
    "pvecm-agent",
    "pvecm-server",
    "qemu-server",
];
/// Their major versions are the releases of Debian, Ceph and Proxmox VE, which have guides of their own.
const RELEASES: [&str; 4] = ["base-files", "ceph-base", "proxmox-ve", "pve-manager"];

/// What `apt-get --simulate dist-upgrade` would do.
#[derive(Debug, Default, PartialEq, Eq)]
pub struct Upgrade<'a> {
    /// The packages that it installs, or whose interrupted installation it completes.
    pub installed: BTreeSet<&'a str>,
    removed: BTreeSet<&'a str>,
    /// Each package that gets a new major release, with both versions.
    releases: Vec<String>,
}

impl<'a> Upgrade<'a> {
    /// Reads lines such as `Inst NAME [OLD] (NEW SOURCE)`, `Conf NAME (NEW SOURCE)` and `Remv NAME [OLD]`.
    pub fn parse(simulation: &'a str) -> Self {
        let mut upgrade = Self::default();
        for line in simulation.lines() {
            match line.split(' ').collect::<Vec<_>>()[..] {
                ["Inst", name, old, new, ..]
                    if RELEASES.contains(&name) && old.starts_with('[') =>
                {
                    let old = old.trim_matches(['[', ']']);
                    let new = new.trim_start_matches('(');
                    upgrade.installed.insert(name);
                    if major(old) != major(new) {
                        upgrade.releases.push(format!("{name} from {old} to {new}"));
                    }
                }
                ["Inst" | "Conf", name, ..] => _ = upgrade.installed.insert(name),
                ["Remv" | "Purg", name, ..] => _ = upgrade.removed.insert(name),
                _ => {}
            }
        }
        upgrade
    }

    /// Why it must not run unattended.
    pub fn obstacle(&self) -> Option<String> {
        let lost: Vec<&str> =
            ESSENTIAL.into_iter().filter(|it| self.removed.contains(it)).collect();
        if !lost.is_empty() {
            return Some(format!(
                "apt would remove {}; correct its package sources",
                lost.join(", ")
            ));
        }
        (!self.releases.is_empty()).then(|| {
            format!(
                "apt would upgrade {}; a new major release needs Proxmox's own guide",
                self.releases.join(", ")
            )
        })
    }
}

fn major(version: &str) -> &str {
    let upstream = version.split_once(':').map_or(version, |(_epoch, rest)| rest);
    upstream.split(|it: char| !it.is_ascii_digit()).next().unwrap_or_default()
}

/// The edited configuration files that dpkg has kept, from its output.
pub fn kept_files(log: &str) -> Vec<String> {
    let mut kept = Vec::new();
    let mut file = None;
    for line in log.lines().map(str::trim) {
        if let Some(rest) = line.strip_prefix("Configuration file '") {
            file = rest.split('\'').next();
        } else if line.starts_with("==> Keeping old config file")
            || line.starts_with("==> Using current old file")
        {
            kept.extend(file.take().map(str::to_owned));
        }
    }
    kept
}

/// The bytes that the packages in the output of `apt-cache show` need as archives and unpacked. dpkg
/// unpacks a package beside its old version.
pub fn needed_bytes(records: &str) -> u64 {
    let bytes = |line: &str| match line.split_once(": ")? {
        ("Size", bytes) => bytes.parse().ok(),
        ("Installed-Size", kibibytes) => Some(kibibytes.parse::<u64>().ok()? * 1024),
        _ => None,
    };
    records.lines().filter_map(bytes).sum()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_upgrade_within_a_release_may_remove_an_old_kernel() {
        let upgrade = Upgrade::parse(
            "Reading package lists...\nRemv proxmox-kernel-6.8.12-4-pve-signed [6.8.12-4]\n\
             Inst pve-manager [9.2.11] (9.3.1 Proxmox:stable [all])\n\
             Inst base-files [13.8+deb13u1] (13.8+deb13u2 Debian:13.2/stable [amd64])\n\
             Inst proxmox-kernel-7.0 (7.0.2-1 Proxmox:stable [all])\n\
             Conf pve-manager (9.3.1 Proxmox:stable [all])\nConf unfinished (1 now [all])\n",
        );
        assert_eq!((upgrade.installed.len(), upgrade.obstacle()), (4, None));
    }

    #[test]
    fn a_removal_of_proxmox_and_a_new_release_are_refused() {
        let refusal = |line| Upgrade::parse(line).obstacle().unwrap();
        assert!(refusal("Remv proxmox-ve [9.0.0]").contains("would remove proxmox-ve;"));
        let release = refusal("Inst pve-manager [8.4.1] (9.0.3 Proxmox:stable [all])");
        assert!(release.contains("pve-manager from 8.4.1 to 9.0.3"), "{release}");
        assert!(refusal("Inst ceph-base [1:18.2.7] (1:19.2.3 x [all])").contains("ceph-base"));
    }

    #[test]
    fn only_a_file_that_dpkg_has_kept_is_listed() {
        let log = "Configuration file '/etc/a b.conf'\r\n ==> Modified (by you or by a script) since \
            installation.\r\n ==> Keeping old config file as default.\r\n\
            Configuration file '/etc/new', does not exist on system.\nInstalling new config file\n";
        assert_eq!(kept_files(log), ["/etc/a b.conf"]);
    }

    #[test]
    fn a_package_needs_room_for_its_archive_and_its_files() {
        assert_eq!(needed_bytes("Package: a\nInstalled-Size: 2\nSize: 100\nSHA256: 7\n"), 2148);
    }
}
