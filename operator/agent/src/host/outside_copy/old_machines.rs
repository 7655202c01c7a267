//! Looks for the system disks from before a rebuild, and finds out whether this host is one of them.
//! Only the addresses of nodes that are missing from the membership are contacted.

use std::collections::BTreeSet;
use std::net::IpAddr;
use std::thread;

use pvecm_core::conf::Node;
use pvecm_core::node::conf_file::ConfFile;
use pvecm_core::node::root_keys::key_data;
use pvecm_core::node::state::{HostState, InterfaceAddress};
use pvecm_core::pve::outside_copy::old_machines::{OLD_MACHINES, OldMachine, Sightings};

use crate::ports::{Host, Source};

/// A file of /etc/pve. A missing or unreadable one is empty, which leads to no finding.
fn text(host: &Host, path: String) -> String {
    let bytes = host.ask(Source::Pmxcfs, move |host| host.guest_files.read_path(&path));
    let bytes = bytes.ok().and_then(Result::ok).flatten().unwrap_or_default();
    String::from_utf8_lossy(&bytes).into_owned()
}

/// The keys that this host's database has for a node.
fn known_keys(host: &Host, node: &str) -> BTreeSet<String> {
    let own = text(host, format!("nodes/{node}/ssh_known_hosts"));
    host_keys_of(node, &own, &text(host, "priv/known_hosts".to_owned()))
}

/// The keys in a node's own file. Before pve-cluster 8.0.6, all nodes shared one file.
pub(crate) fn host_keys_of(node: &str, own_file: &str, shared_file: &str) -> BTreeSet<String> {
    let shared = shared_file.lines().filter(|line| line.split(' ').next() == Some(node));
    let lines: Vec<&str> =
        if own_file.is_empty() { shared.collect() } else { own_file.lines().collect() };
    lines.into_iter().filter_map(key_data).map(str::to_owned).collect()
}

/// The nodes of corosync.conf that are in this host's membership, and the others.
fn present_and_missing(state: &HostState) -> (Vec<&Node>, Vec<&Node>) {
    let nodes = state.disk_conf.iter().filter_map(ConfFile::config).flat_map(|it| &it.nodes);
    nodes.partition(|node| {
        node.name.as_str() == state.hostname
            || state.corosync.as_ref().is_some_and(|it| it.members.contains(&node.id))
    })
}

fn addresses_of(state: &HostState, node: &Node) -> BTreeSet<IpAddr> {
    let of_links = node.addresses.values().filter_map(|text| text.parse().ok());
    of_links.chain(state.others.get(node.name.as_str()).copied()).collect()
}

/// Tries all addresses at once, because each silent one takes seconds.
pub(crate) fn first_answering(
    addresses: &BTreeSet<IpAddr>,
    answers: impl Fn(IpAddr) -> bool + Sync,
) -> Option<IpAddr> {
    thread::scope(|scope| {
        let answers = &answers;
        let probes: Vec<_> =
            addresses.iter().map(|at| (*at, scope.spawn(move || answers(*at)))).collect();
        probes.into_iter().find_map(|(address, probe)| probe.join().ok()?.then_some(address))
    })
}

/// May take some seconds for each missing node.
pub(crate) fn search(host: &Host, state: &HostState) -> Sightings {
    let mut sightings = Sightings::default();
    if !state.mounted || !host.trials.can_try() {
        return sightings;
    }
    let (present, missing) = present_and_missing(state);
    let mut in_use: BTreeSet<IpAddr> =
        state.addresses.iter().filter_map(InterfaceAddress::ip).collect();
    in_use.extend(present.iter().flat_map(|node| addresses_of(state, node)));
    let machines: Vec<OldMachine> =
        serde_json::from_str(&text(host, OLD_MACHINES.to_owned())).unwrap_or_default();
    let own_id = host.machine.machine_id();
    for OldMachine { node, machine_id, host_keys, addresses } in machines {
        sightings.machine_ids.extend(machine_id.filter(|id| Some(id) != own_id.as_ref()));
        let is_named = |other: &&Node| other.name.as_str() == node;
        if node == state.hostname || present.iter().any(is_named) {
            continue;
        }
        let old_keys = &host_keys - &known_keys(host, &node);
        let has_old_key = |address| !host.trials.host_keys(address).is_disjoint(&old_keys);
        if let Some(address) = first_answering(&(&addresses - &in_use), has_old_key) {
            sightings.old_disks.insert(node, address);
        } else if !present.is_empty() && !missing.iter().any(is_named) && awaits_node(host, &node) {
            sightings.left_out.insert(node);
        }
    }
    for node in missing {
        if !sightings.old_disks.contains_key(node.name.as_str()) && is_rebuilt(host, state, node) {
            sightings.rebuilt_peers.insert(node.name.to_string());
        }
    }
    sightings.left_out.retain(|node| !sightings.old_disks.contains_key(node));
    sightings
}

/// A restore writes a node's directory without its certificate, which only its join adds.
fn awaits_node(host: &Host, node: &str) -> bool {
    let directory = format!("nodes/{node}");
    let names = host.ask(Source::Pmxcfs, move |host| host.guest_files.list_directory(&directory));
    let names = names.ok().and_then(Result::ok).unwrap_or_default();
    !names.is_empty() && names.iter().all(|name| name != "pve-ssl.pem")
}

/// A node that is only reinstalled has an authority of its own until it joins, and is then a member.
fn is_rebuilt(host: &Host, state: &HostState, node: &Node) -> bool {
    let known = known_keys(host, node.name.as_str());
    if known.is_empty() {
        return false;
    }
    let authority = text(host, "pve-root-ca.pem".to_owned());
    let custom = text(host, format!("nodes/{}/pveproxy-ssl.pem", node.name));
    let was_restored = |address| {
        let served = host.trials.host_keys(address);
        !served.is_empty()
            && served.is_disjoint(&known)
            && host.trials.is_certified(address, &authority, &custom)
    };
    first_answering(&addresses_of(state, node), was_restored).is_some()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::ports::Content;
    use crate::testing::FakeHost;

    const CONF: &str = "totem {\ncluster_name: prod\nconfig_version: 1\nversion: 2\n}\n\
        quorum {\nprovider: corosync_votequorum\n}\nnodelist {\n\
        node {\nname: n1\nnodeid: 1\nring0_addr: 192.0.2.1\n}\n\
        node {\nname: n2\nnodeid: 2\nring0_addr: 192.0.2.2\n}\n}\n";

    /// n1 misses n2, whose present key is `AAAAknown`. The machine at an address has a key and an authority.
    fn sightings(files: &[(&str, &str)], address: &str, key: &str, authority: &str) -> Sightings {
        let fake = FakeHost::fresh();
        let own =
            [("nodes/n2/ssh_known_hosts", "n2 ssh-rsa AAAAknown"), ("pve-root-ca.pem", "ours")];
        for (path, text) in own.iter().chain(files) {
            fake.host().history.write_path(path, &Content::File((*text).into())).unwrap();
        }
        fake.world().health.can_try = true;
        fake.world().health.host_keys.insert(address.parse().unwrap(), key.to_owned());
        fake.world().health.authorities.insert(address.parse().unwrap(), authority.to_owned());
        let mut state = HostState::default();
        "n1".clone_into(&mut state.hostname);
        state.mounted = true;
        state.disk_conf = Some(CONF.as_bytes().to_vec().into());
        search(&fake.host(), &state)
    }

    #[test]
    fn only_a_new_installation_with_the_own_authority_proves_a_rebuild() {
        let is_old =
            |key, authority| !sightings(&[], "192.0.2.2", key, authority).rebuilt_peers.is_empty();
        assert!(is_old("AAAAnew", "ours"));
        assert!(!is_old("AAAAknown", "ours"), "the node is only locked out");
        assert!(!is_old("AAAAnew", "its own"), "the node was only reinstalled");
    }

    #[test]
    fn an_old_disk_is_found_by_its_key_whether_or_not_its_node_is_a_member() {
        let list = r#"[{"node": "n2", "machineId": "two", "hostKeys": ["AAAAold"], "addresses": ["192.0.2.2"]},
                       {"node": "n3", "machineId": null, "hostKeys": ["AAAAold"], "addresses": ["192.0.2.3"]}]"#;
        let files = [(OLD_MACHINES, list), ("nodes/n3/config", "")];
        for (node, address) in [("n2", "192.0.2.2"), ("n3", "192.0.2.3")] {
            let found = sightings(&files, address, "AAAAold", "ours");
            assert_eq!(found.old_disks, [(node.to_owned(), address.parse().unwrap())].into());
            assert_eq!(found.left_out.contains("n3"), node == "n2");
            assert!(found.rebuilt_peers.is_empty() && found.machine_ids.contains("two"));
        }
        assert!(sightings(&files, "192.0.2.2", "AAAAknown", "ours").old_disks.is_empty());
    }
}
