//! Reads this host's files into its document.

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;
use std::time::SystemTime;

use ipnet::IpNet;
use pvecm_core::net::host_files::INTERFACES;

use super::cards;
use super::document::{
    Document, FORMAT, MAX_BYTES, Peer, RESTORED, Texts, USUAL_MODE, is_plain, is_restored,
};
use super::store::{self, FORMER};
use crate::host::host_edit;
use crate::ports::{Host, HostError};

/// These depend on the disks, the packages or the release of an installation, so they are only shown.
const SHOWN: [&str; 18] = [
    "/etc/aliases",
    "/etc/default/grub",
    "/etc/exports",
    "/etc/frr/daemons",
    "/etc/frr/frr.conf",
    "/etc/frr/frr.conf.local",
    "/etc/fstab",
    "/etc/iscsi/initiatorname.iscsi",
    "/etc/iscsi/iscsid.conf",
    "/etc/kernel/cmdline",
    "/etc/modules",
    "/etc/multipath.conf",
    "/etc/multipath/wwids",
    "/etc/passwd",
    "/etc/postfix/main.cf",
    "/etc/subgid",
    "/etc/subuid",
    "/etc/sysctl.conf",
];
/// So are the files with these endings in these directories.
const SHOWN_IN: [(&str, &str); 8] = [
    ("/var/lib/vz/snippets/", ""),
    ("/etc/multipath/conf.d/", ".conf"),
    ("/usr/local/lib/systemd/network/", ".link"),
    ("/etc/systemd/network/", ".link"),
    ("/etc/systemd/system/", ".mount"),
    ("/etc/modprobe.d/", ".conf"),
    ("/etc/modules-load.d/", ".conf"),
    ("/etc/sysctl.d/", ".conf"),
];
const PACKAGES: &str = "/var/lib/dpkg/status";
const MOST_PACKAGES: usize = 3000;

/// The other nodes, or `None` on a host without a cluster.
pub(crate) type Peers = Option<BTreeMap<String, Peer>>;

/// Remembers the packages, because dpkg's database has megabytes.
#[derive(Debug, Default)]
pub(crate) struct Capture {
    packages: BTreeSet<String>,
    packages_changed: Option<SystemTime>,
}

impl Capture {
    /// Stores this host's document if it has changed. That of a former installation stays until it
    /// has been offered, or until a restore would change nothing.
    pub fn update(&mut self, host: &Host, peers: Peers) -> Result<(), HostError> {
        let Some(mut new) = self.read(host, peers) else { return Ok(()) };
        // The files of an open edit may still be rolled back.
        if host_edit::is_open(host)? {
            return Ok(());
        }
        let path = store::path(new.node.as_str());
        let saved = store::load(host, &path);
        if let Some((saved, text)) = saved.as_ref().filter(|_| store::awaits_offer(host)) {
            if saved.restored_files() != new.restored_files() {
                return Ok(());
            }
            host_edit::write(host, FORMER, text)?;
        }
        for (earlier, _) in saved.iter().chain(&store::load(host, FORMER)) {
            let step = u32::from(earlier.machine_id != new.machine_id);
            new.installation = new.installation.max(earlier.installation.saturating_add(step));
        }
        if let Some((saved, _)) = saved.filter(|(saved, _)| saved.machine_id == new.machine_id) {
            carry_over(&mut new, &saved);
            if (Document { changed_secs: saved.changed_secs, ..new.clone() }) == saved {
                return Ok(());
            }
        }
        new.serial = new.serial.saturating_add(1);
        host_edit::write(host, &path, &new.text())
    }

    fn read(&mut self, host: &Host, peers: Peers) -> Option<Document> {
        let changed = host.machine.packages_changed();
        if changed != self.packages_changed {
            (self.packages, self.packages_changed) = (packages(host), changed);
        }
        let now = host.clock.time().as_second();
        let (files, left_out) = files(host);
        let mut document = Document {
            format: FORMAT,
            node: host.machine.hostname().parse().ok()?,
            machine_id: host.machine.machine_id()?,
            installation: 0,
            member_since_secs: peers.is_some().then_some(now),
            serial: 0,
            changed_secs: now,
            modes: modes(host, &files),
            files,
            left_out,
            cards: cards::present(host),
            addresses: addresses(host),
            peers: peers.unwrap_or_default(),
            packages: self.packages.clone(),
        };
        let network = document.network_text();
        let configured = option_addresses(&network, "address");
        document.cards.retain(|name, _| cards::is_named(&network, name));
        document.addresses.retain(|address| configured.contains(&address.addr()));
        shrink(&mut document);
        Some(document)
    }
}

/// Keeps the facts that a failed card or an offline node hides.
fn carry_over(new: &mut Document, saved: &Document) {
    new.serial = saved.serial;
    new.member_since_secs = new.member_since_secs.map(|now| saved.member_since_secs.unwrap_or(now));
    for (name, peer) in &mut new.peers {
        peer.management = peer.management.or_else(|| saved.peers.get(name)?.management);
    }
    let network = new.network_text();
    for (name, mac) in saved.cards.iter().filter(|(name, _)| cards::is_named(&network, name)) {
        new.cards.entry(name.clone()).or_insert_with(|| mac.clone());
    }
    if network == saved.network_text() {
        let is_hidden = |old: &&IpNet| new.addresses.iter().all(|it| it.addr() != old.addr());
        let hidden: Vec<_> = saved.addresses.iter().filter(is_hidden).collect();
        new.addresses.extend(hidden);
    }
}

/// The addresses in the kernel.
pub(crate) fn addresses(host: &Host) -> BTreeSet<IpNet> {
    host.machine.addresses().iter().filter_map(|address| address.cidr.parse().ok()).collect()
}

/// The values of an option such as `gateway`, in all stanzas.
pub(crate) fn option_addresses(network: &str, option: &str) -> BTreeSet<IpAddr> {
    let values = network.lines().filter_map(|line| line.trim().strip_prefix(option));
    values.filter_map(|value| value.trim().split(['/', ' ']).next()?.parse().ok()).collect()
}

/// Also returns the paths of the files that cannot be saved.
fn files(host: &Host) -> (Texts, BTreeSet<String>) {
    let mut paths: BTreeSet<_> = RESTORED.into_iter().chain(SHOWN).map(str::to_owned).collect();
    let sourced = host.settings.read_files(&[INTERFACES]).unwrap_or_default();
    paths.extend(sourced.into_keys().map(str::to_owned));
    for (directory, ending) in SHOWN_IN {
        let names = host.settings.list_directory(directory).into_iter();
        paths.extend(names.filter(|it| it.ends_with(ending)).map(|it| format!("{directory}{it}")));
    }
    let (mut files, mut left_out) = (Texts::new(), BTreeSet::new());
    for path in paths {
        // A snippet may be any file, also one that does not fit into the agent's memory.
        if host.settings.metadata(&path).is_some_and(|file| file.bytes > MAX_BYTES as u64) {
            left_out.insert(path);
            continue;
        }
        match host.settings.read_text(&path) {
            Ok(None) => {}
            Ok(Some(text)) if text.is_empty() => {}
            Ok(Some(text)) if is_plain(&path) && text.len() <= MAX_BYTES / 2 => {
                files.insert(path, text);
            }
            Ok(Some(_)) | Err(_) => _ = left_out.insert(path),
        }
    }
    (files, left_out)
}

fn modes(host: &Host, files: &Texts) -> BTreeMap<String, u32> {
    let all =
        files.keys().filter_map(|path| Some((path.clone(), host.settings.metadata(path)?.mode)));
    all.filter(|(_, mode)| *mode != USUAL_MODE).collect()
}

fn packages(host: &Host) -> BTreeSet<String> {
    let text = host.settings.read_text(PACKAGES).ok().flatten().unwrap_or_default();
    let installed = text.split("\n\n").filter(|entry| entry.contains(" ok installed\n"));
    let names = installed.filter_map(|entry| entry.lines().next()?.strip_prefix("Package: "));
    names.take(MOST_PACKAGES).map(str::to_owned).collect()
}

/// Leaves out the largest files, first those that are only shown. Room remains for [`carry_over`].
fn shrink(document: &mut Document) {
    while document.text().len() > MAX_BYTES - MAX_BYTES / 16 {
        let largest = document.files.iter().max_by_key(|(path, it)| (!is_restored(path), it.len()));
        let Some(path) = largest.map(|(path, _)| path.clone()) else { return };
        document.files.remove(&path);
        document.modes.remove(&path);
        document.left_out.insert(path);
    }
}

#[cfg(test)]
mod tests {
    use pvecm_core::net::host_files::HOSTS;

    use super::*;
    use crate::testing::host_files::{Installation, saved, saved_text};

    fn captured(machine: &Installation) -> (Document, String) {
        Capture::default().update(&machine.host(), Some(saved().peers)).unwrap();
        store::load(&machine.host(), &store::path("n1")).unwrap()
    }

    #[test]
    fn the_bytes_change_only_with_the_content() {
        let machine = Installation::fresh();
        machine.put("/etc/network/interfaces.d/sdn", "auto vnet\n");
        machine.put("/etc/shadow", "secret");
        machine.put(PACKAGES, "Package: a\nStatus: install ok installed\nSize: 1\n\nPackage: b\n");
        let (first, text) = captured(&machine);
        let paths = first.files.keys().collect::<Vec<_>>();
        assert_eq!(paths, [HOSTS, INTERFACES, "/etc/network/interfaces.d/sdn"]);
        assert_eq!(first.cards.keys().collect::<Vec<_>>(), ["nic0"]);
        assert_eq!(Vec::from_iter(&first.packages), ["a"]);
        machine.fake.world().millis += 60_000;
        machine.fake.world().nics.clear();
        machine.put("/sys/class/net/nic0/type", "");
        assert_eq!(captured(&machine).1, text);
        machine.put("/etc/fstab", "proc /proc\n");
        let (second, new_text) = captured(&machine);
        assert!(second.rank(&new_text) > first.rank(&text));
    }

    #[test]
    fn a_new_installation_replaces_the_saved_files_only_after_the_offer() {
        let (machine, former) = (Installation::fresh(), saved().rank(&saved_text()));
        machine.fake.world().millis = 1_900_000_000_000;
        let (own, text) = captured(&machine);
        assert!(Document { serial: 99, ..own }.rank(&text) < former);
        machine.put(&store::path("n1"), &saved_text());
        assert_eq!(captured(&machine).1, saved_text());
        machine.put(FORMER, &saved_text());
        let (own, text) = captured(&machine);
        assert!(own.machine_id == "new" && own.rank(&text) > former);
    }

    #[test]
    fn the_files_of_other_services_are_saved_with_their_modes() {
        let machine = Installation::fresh();
        let paths = [
            "/etc/frr/frr.conf",
            "/etc/iscsi/initiatorname.iscsi",
            "/etc/subuid",
            "/var/lib/vz/snippets/hook",
        ];
        for path in paths {
            machine.put(path, "text");
        }
        machine.host().settings.set_mode(paths[3], 0o755).unwrap();
        let (document, _) = captured(&machine);
        assert!(paths.iter().all(|path| document.files.contains_key(*path)));
        assert_eq!(document.modes, [(paths[3].to_owned(), 0o755)].into());
    }

    #[test]
    fn large_files_are_left_out_and_named() {
        let machine = Installation::fresh();
        machine.put(HOSTS, &"x".repeat(MAX_BYTES));
        machine.put("/etc/fstab", &"\n".repeat(MAX_BYTES / 2));
        let (document, _) = captured(&machine);
        assert_eq!(Vec::from_iter(document.left_out), ["/etc/fstab", HOSTS]);
        assert!(document.files.contains_key(INTERFACES));
    }
}
