//! Reads this host's files into its document.

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;
use std::time::SystemTime;

use ipnet::IpNet;
use pvecm_core::net::host_files::INTERFACES;

use super::cards;
use super::document::{
    Document, FORMAT, MAX_BYTES, Peer, RESTORED, Texts, USUAL_MODE, is_network, is_plain,
    is_restored,
};
use super::store::{self, FORMER};
use crate::host::host_edit;
use crate::host::small_file::{self, Stored};
use crate::ports::{Host, HostError};

/// These depend on the disks, the packages or the release of an installation, so they are only shown.
const SHOWN: [&str; 20] = [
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
    "/etc/nvme/hostid",
    "/etc/nvme/hostnqn",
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
        let path = store::path(&host.machine.hostname());
        let saved = store::load(host, &path).or_replace_damaged()?;
        let own = saved.as_ref().map(|(saved, _)| saved);
        let own = own.filter(|saved| host.machine.machine_id().as_ref() == Some(&saved.machine_id));
        let Some(mut new) = self.read(host, peers, own) else { return Ok(()) };
        // The files of an open edit may still be rolled back.
        if host_edit::is_open(host)? {
            return Ok(());
        }
        if let Some((saved, text)) = &saved
            && store::awaits_offer(host)?
        {
            if saved.restored_files() != new.restored_files() {
                return Ok(());
            }
            host_edit::write(host, FORMER, text)?;
        }
        let former = store::load(host, FORMER).or_replace_damaged()?;
        for (earlier, _) in saved.iter().chain(&former) {
            let step = u32::from(earlier.machine_id != new.machine_id);
            new.installation = new.installation.max(earlier.installation.saturating_add(step));
        }
        if let Some(saved) = own {
            carry_over(&mut new, saved);
            if (Document { changed_secs: saved.changed_secs, ..new.clone() }) == *saved {
                return Ok(());
            }
        }
        new.serial = new.serial.saturating_add(1);
        host_edit::write(host, &path, &new.text())
    }

    /// What cannot be read now is taken from `saved`, the earlier document of this installation.
    fn read(&mut self, host: &Host, peers: Peers, saved: Option<&Document>) -> Option<Document> {
        let changed = host.machine.packages_changed();
        if changed != self.packages_changed {
            match small_file::read(host, PACKAGES).or_fail() {
                Ok(status) => {
                    self.packages = packages(&String::from_utf8_lossy(&status.unwrap_or_default()));
                    self.packages_changed = changed;
                }
                Err(_) => self.packages = saved.map(|it| it.packages.clone()).unwrap_or_default(),
            }
        }
        let now = host.clock.time().as_second();
        let (files, left_out) = files(host, saved.map_or(&Texts::new(), |saved| &saved.files));
        let mut document = Document {
            format: FORMAT,
            node: host.machine.hostname().parse().ok()?,
            machine_id: host.machine.machine_id()?,
            installation: 0,
            member_since_secs: peers.is_some().then_some(now),
            serial: 0,
            changed_secs: now,
            modes: modes(host, &files, saved),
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
fn files(host: &Host, saved: &Texts) -> (Texts, BTreeSet<String>) {
    let mut paths: BTreeSet<_> = RESTORED.into_iter().chain(SHOWN).map(str::to_owned).collect();
    let sourced = host.settings.read_files(&[INTERFACES]).unwrap_or_default();
    paths.extend(sourced.into_keys().map(str::to_owned));
    // A network file is dropped once it is known not to be sourced, and any other once it is gone.
    let is_unknown = |path: &str| small_file::read(host, path).is_unknown();
    let may_stay = |path: &&String| !is_network(path) || is_unknown(path) || is_unknown(INTERFACES);
    paths.extend(saved.keys().filter(may_stay).cloned());
    for (directory, ending) in SHOWN_IN {
        let names = host.settings.list_directory(directory).into_iter();
        paths.extend(names.filter(|it| it.ends_with(ending)).map(|it| format!("{directory}{it}")));
    }
    let mut files = Texts::new();
    let mut left_out = BTreeSet::new();
    for path in paths {
        // A snippet may be any file, also one that does not fit into the agent's memory.
        if host.settings.metadata(&path).is_some_and(|file| file.bytes > MAX_BYTES as u64) {
            left_out.insert(path);
            continue;
        }
        let text = match small_file::read_with(host, path.as_str(), String::from_utf8) {
            Stored::Found(text) => Some(text),
            Stored::Missing => continue,
            Stored::Unreadable(_) | Stored::Damaged(_) => saved.get(&path).cloned(),
        };
        match text {
            Some(text) if text.is_empty() => {}
            Some(text) if is_plain(&path) && text.len() <= MAX_BYTES / 2 => {
                files.insert(path, text);
            }
            Some(_) | None => _ = left_out.insert(path),
        }
    }
    (files, left_out)
}

fn modes(host: &Host, files: &Texts, saved: Option<&Document>) -> BTreeMap<String, u32> {
    let mode = |path: &String| match host.settings.metadata(path) {
        Some(file) => Some(file.mode),
        None => saved?.modes.get(path).copied(),
    };
    let all = files.keys().filter_map(|path| Some((path.clone(), mode(path)?)));
    all.filter(|(_, mode)| *mode != USUAL_MODE).collect()
}

/// The installed packages in the text of dpkg's database.
fn packages(text: &str) -> BTreeSet<String> {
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
    use crate::testing::Fault;
    use crate::testing::host_files::{Installation, saved, saved_text};

    fn captured(machine: &Installation) -> (Document, String) {
        Capture::default().update(&machine.host(), Some(saved().peers)).unwrap();
        let text = machine.get(&store::path("n1"));
        (Document::parse(text.as_bytes()).unwrap(), text)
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
        let machine = Installation::fresh();
        let former = saved().rank(&saved_text());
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
            "/etc/nvme/hostnqn",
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

    #[test]
    fn a_file_that_cannot_be_read_keeps_its_saved_text() {
        const SOURCED: &str = "/etc/network/interfaces.d/sdn";
        for path in [INTERFACES, SOURCED, HOSTS, PACKAGES] {
            let machine = Installation::fresh();
            machine.put(SOURCED, "auto vnet\n");
            machine.put(PACKAGES, "Package: a\nStatus: install ok installed\n");
            machine.host().settings.set_mode(path, 0o600).unwrap();
            let (_, text) = captured(&machine);
            machine.fake.world().inject(Fault::PathUnreadable(path));
            assert_eq!(captured(&machine).1, text, "{path}");
        }
    }

    #[test]
    fn a_document_that_cannot_be_read_is_not_replaced() {
        const OWN: &str = "/var/lib/pvecm-agent/host-files/n1.json";
        let machine = Installation::fresh();
        machine.put(OWN, &saved_text());
        machine.fake.world().inject(Fault::PathUnreadable(OWN));
        let result = Capture::default().update(&machine.host(), None);
        assert_eq!(machine.fake.world().own_files[OWN], saved_text());
        assert!(result.unwrap_err().to_string().contains(OWN));
    }
}
