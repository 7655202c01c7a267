//! Diagnoses a cluster from the nodes that could be logged in to, before any has an agent.

use std::collections::BTreeMap;

use pvecm_core::conf::{Config, Node};
use pvecm_core::diagnosis::{NodeDirectories, Problem};
use pvecm_core::ids::NodeName;

use crate::ssh::Facts;

/// Returns the problems that these nodes show.
pub fn problems(config: &Config, hosts: &[&Facts]) -> Vec<Problem> {
    let members: Vec<_> = hosts.iter().filter(|host| host.sees(&host.hostname)).collect();
    // A host without quorum may have old files.
    let Some(newest) = members.iter().min_by_key(|host| !host.is_quorate()) else {
        return Vec::new();
    };
    let is_online = |node: &&Node| members.iter().any(|host| host.sees(node.name.as_str()));
    let (online, offline): (Vec<_>, Vec<_>) = config.nodes.iter().partition(is_online);
    let listed = config.nodes.iter().map(|node| (node.name.clone(), is_online(&node))).collect();
    let directories = directories(newest, &listed);

    let mut problems: Vec<_> = offline.iter().map(|node| directories.absent(&node.name)).collect();
    let has_qdevice = config.quorum.device.is_some();
    // Lowering the expected votes in one of several partitions could cause a split brain.
    let is_one_partition = online.iter().all(|node| newest.sees(node.name.as_str()));
    if !newest.is_quorate() && is_one_partition && !offline.is_empty() {
        let votes = online.iter().map(|node| node.votes()).fold(0, u32::saturating_add);
        problems.push(Problem::NoQuorum { votes, has_qdevice });
    }
    let devices = members.iter().map(|host| (host.hostname.as_str(), &host.device));
    problems.extend(Problem::of_qdevice(has_qdevice, devices));
    problems.extend(directories.leftovers());
    problems
}

fn directories(host: &Facts, listed: &BTreeMap<NodeName, bool>) -> NodeDirectories {
    let names = host.directories.keys();
    let guests = names.map(|name| (name.clone(), host.guests_of(name.as_str()))).collect();
    NodeDirectories::compare(&guests, listed, |name| host.directories.get(name) == Some(&true))
}

#[cfg(test)]
mod tests {
    use pvecm_core::conf::Document;
    use pvecm_core::diagnosis::QdeviceFault;
    use serde_json::json;

    use super::*;

    fn config() -> Config {
        let text = include_bytes!("../../../tests/offline/samples/corosync.conf");
        Config::read(&Document::parse(text)).unwrap()
    }

    /// A node that sees only itself.
    fn alone(name: &str) -> Facts {
        let members = json!({"cluster": {"quorate": 0}, "nodelist": {name: {"online": 1}}});
        let directories = [("n1", true), ("n2", true), ("n3", false)];
        let directories = directories.map(|(name, has)| (name.parse().unwrap(), has)).into();
        Facts { hostname: name.to_owned(), members, directories, ..Facts::default() }
    }

    #[test]
    fn one_node_shows_every_problem() {
        let mut n1 = alone("n1");
        n1.directories.insert("old".parse().unwrap(), true);
        n1.guests = json!({"ids": {"100": {"node": "old"}, "101": {"node": "n1"}}});
        n1.device.enabled = true;
        let expected = [
            Problem::Offline("n2".parse().unwrap()),
            Problem::NeverJoined("n3".parse().unwrap()),
            Problem::NoQuorum { votes: 1, has_qdevice: false },
            Problem::Qdevice { fault: QdeviceFault::DaemonLeft, hosts: vec!["n1".to_owned()] },
            Problem::LeftoverDirectory { node: "old".parse().unwrap(), guests: 1 },
        ];
        assert_eq!(problems(&config(), &[&n1]), expected);
    }

    #[test]
    fn separate_partitions_get_no_advice_to_lower_the_expected_votes() {
        let found = problems(&config(), &[&alone("n1"), &alone("n2")]);
        assert_eq!(found, [Problem::NeverJoined("n3".parse().unwrap())]);
    }
}
