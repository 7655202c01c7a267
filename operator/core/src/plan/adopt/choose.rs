//! Selects the hosts to inspect when a cluster is adopted.

use std::collections::{BTreeMap, BTreeSet};

use super::hosts::files;
use crate::conf::{Document, Overview};
use crate::ids::{Digest, HostName};
use crate::situation::observed::HostView;

/// Returns the hosts whose corosync.conf has this cluster name. If none has, returns all hosts with
/// a corosync.conf.
///
/// The result also includes hosts whose file content is unknown, and hosts that are in a selected
/// nodelist but have no corosync.conf themselves. Leaving them out would hide a problem.
pub fn choose(hosts: BTreeMap<HostName, HostView>, name: &str) -> BTreeMap<HostName, HostView> {
    let all = || hosts.values().flat_map(files);
    let configs: BTreeMap<Digest, Overview> = all()
        .filter_map(|file| Some((file.digest, file.text.as_deref()?)))
        .map(|(digest, text)| (digest, Overview::of(&Document::parse(text.as_bytes()))))
        .collect();
    // Kubernetes object names are lower case, but cluster names need not be.
    let has_name = |view: &Overview| {
        view.cluster_name.as_deref().is_some_and(|own| own.eq_ignore_ascii_case(name))
    };
    let has_match = configs.values().any(has_name);
    let ours: BTreeMap<&Digest, &Overview> =
        configs.iter().filter(|(_, view)| !has_match || has_name(view)).collect();
    let nodes = ours.values().flat_map(|view| &view.nodes);
    let names: BTreeSet<String> = nodes.filter_map(|node| node.name.clone()).collect();
    let is_relevant = |view: &HostView| {
        names.contains(&view.hostname)
            || view.unreadable.is_some() && configs.is_empty()
            || files(view).any(|file| ours.contains_key(&file.digest))
            || files(view).next().is_some() && !files(view).any(|f| configs.contains_key(&f.digest))
    };
    let chosen: BTreeSet<HostName> =
        hosts.iter().filter(|(_, view)| is_relevant(view)).map(|(host, _)| host.clone()).collect();
    hosts.into_iter().filter(|(host, _)| chosen.contains(host)).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::ids::Digest;
    use crate::plan::tests::world::{World, host};

    /// n1 to n3 form `prod`, n4 and n5 form another cluster, and n6 is standalone.
    fn hosts() -> BTreeMap<HostName, HostView> {
        let mut all = World::running(3, &[0]).observed.hosts;
        let mut other = World::running(2, &[0]);
        other.rewrite(|text| text.replace(": prod", ": test").replace("name: n", "name: m"));
        let others = other.observed.hosts.into_values();
        all.extend(
            others
                .zip(4..)
                .map(|(view, n)| (host(n), HostView { hostname: format!("m{}", n - 3), ..view })),
        );
        let empty = World::new(6).observed.hosts.remove(&host(6)).unwrap();
        all.insert(host(6), empty);
        all
    }

    fn chosen(hosts: BTreeMap<HostName, HostView>, name: &str) -> String {
        choose(hosts, name).keys().map(HostName::as_str).collect::<Vec<_>>().join(" ")
    }

    #[test]
    fn chooses_the_named_cluster_or_else_all_hosts_with_a_file() {
        assert_eq!(chosen(hosts(), "prod"), "n1 n2 n3");
        assert_eq!(chosen(hosts(), "test"), "n4 n5");
        assert_eq!(chosen(hosts(), "Prod"), "n1 n2 n3");
        assert_eq!(chosen(hosts(), "another"), "n1 n2 n3 n4 n5");
    }

    #[test]
    fn includes_members_without_files_and_hosts_with_unknown_content() {
        let mut all = hosts();
        all.insert(host(2), World::new(2).observed.hosts.remove(&host(2)).unwrap());
        assert_eq!(chosen(all, "prod"), "n1 n2 n3");
        let mut all = hosts();
        let view = all.get_mut(&host(5)).unwrap();
        for file in view.pmxcfs_file.iter_mut().chain(&mut view.disk_file) {
            (file.text, file.digest) = (None, Digest::of(b"unknown"));
        }
        assert_eq!(chosen(all, "prod"), "n1 n2 n3 n5");
    }
}
