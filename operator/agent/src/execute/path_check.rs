//! Checks the quality of the network paths that a stage adds.
//!
//! corosync silently accepts an unreachable address. A link that never connects is rolled back only
//! at the stage's deadline, and an unreachable node has cost votes by then
//! (facts/corosync.md 5.2, 9.1). A lossy or slow path connects, but stalls the cluster under load.
//! Measuring the paths before the write takes one second.

use pvecm_core::change::Stage;
use pvecm_core::conf::{Config, Document};
use pvecm_core::ids::NodeId;
use pvecm_core::link_quality::{Limits, Measured};

use crate::execute::excluded_nodes;
use crate::paths::{PathRequest, asks, own_new};
use crate::ports::{Host, NetworkPath, PathSurvey};

/// Measures every network path, on any link, that is in the stage's configuration but not in the
/// previous one.
///
/// Returns the first error. Paths that cannot be measured come first, then duplicates of this
/// host's addresses, then quality problems in the order of links and nodes.
pub fn check_new_paths(
    host: &Host,
    stage: &Stage,
    parent: Option<&str>,
    me: NodeId,
) -> Result<(), String> {
    // Other checks reject a configuration that cannot be parsed.
    let read = |text: &str| Config::read(&Document::parse(text.as_bytes())).ok();
    let Some(new) = read(&stage.config.text) else { return Ok(()) };
    let old = parent.and_then(read);
    // The stage excludes nodes that were declared powered off, and they cannot answer.
    let left_out = excluded_nodes::left_out(stage, parent);
    let mut asks = asks(&new, old.as_ref(), me);
    asks.retain(|request| !left_out.contains(&request.node));
    if asks.is_empty() {
        return Ok(());
    }
    let interfaces = host.machine.addresses();
    let paths: Result<Vec<_>, String> =
        asks.iter().map(|request| request.way(&interfaces)).collect();
    let paths = paths?;
    let had = old.as_ref().and_then(|old| old.node(me));
    let own = own_new(&asks, &interfaces, had);
    let PathSurvey { ways: measured, claimed } =
        host.network.survey(&paths, &own.iter().map(|(_, path)| *path).collect::<Vec<_>>());
    for ((PathRequest { link, own, .. }, _), other) in own.iter().zip(claimed) {
        let address = format!("link {link}: this host's address {own}");
        // Traffic to a duplicate address reaches either machine at random.
        match other {
            Ok(None) => {}
            Ok(Some(mac)) => {
                return Err(format!("{address} is also used by another machine (MAC {mac})"));
            }
            Err(why) => {
                return Err(format!("{address} cannot be checked for duplicates: {why}"));
            }
        }
    }
    let mut results = asks.iter().zip(&paths).zip(measured);
    results.try_for_each(|((request, path), measured)| {
        let limits = stage.limits.get(&request.link).copied().unwrap_or_default();
        check_path(request, path, measured, limits)
    })
}

fn check_path(
    request: &PathRequest,
    path: &NetworkPath<'_>,
    measured: Result<Measured, String>,
    limits: Limits,
) -> Result<(), String> {
    let PathRequest { link, name, address, .. } = request;
    let peer = format!("{name} ({address} via {})", path.nic);
    let measured = measured.map_err(|why| format!("link {link}: cannot ping {peer}: {why}"))?;
    if measured.is_silent() {
        return Err(format!(
            "link {link}: {peer} is unreachable, none of {} pings was answered; if the Proxmox VE \
             firewall is on there, add the rule `IN Ping(ACCEPT)`",
            measured.sent
        ));
    }
    match measured.unfit(limits) {
        Some(why) => Err(format!("link {link}: the path to {peer} exceeds the limits: {why}")),
        None => Ok(()),
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;
    use std::net::IpAddr;

    use pvecm_core::change::{ConfText, Course, Risk};
    use pvecm_core::ids::{ConfigVersion, LinkNumber};

    use super::*;
    use crate::ports::InterfaceAddress;
    use crate::testing::FakeHost;

    fn text(version: u64, links: &[(u8, &str)]) -> String {
        let addresses = |id: u32| {
            let line = |(link, net): &(u8, &str)| format!("    ring{link}_addr: {net}.{id}\n");
            links.iter().map(line).collect::<String>()
        };
        let node = |id: u32| {
            format!("  node {{\n    name: n{id}\n    nodeid: {id}\n{}  }}\n", addresses(id))
        };
        format!(
            "totem {{\n  version: 2\n  cluster_name: prod\n  config_version: \
             {version}\n}}\nquorum {{\n  provider: corosync_votequorum\n}}\nnodelist {{\n{}}}\n",
            [1, 2, 3].map(node).concat()
        )
    }

    fn stage(links: &[(u8, &str)]) -> Stage {
        Stage {
            summary: "a stage".to_owned(),
            risk: Risk::Live,
            course: Course::Write,
            group: [1, 2, 3]
                .map(|id| (NodeId::try_from(id).unwrap(), format!("n{id}").parse().unwrap()))
                .into(),
            joining: BTreeMap::new(),
            config: ConfText::new(ConfigVersion(2), text(2, links)),
            back: None,
            actions: BTreeMap::new(),
            probes: Vec::new(),
            limits: BTreeMap::new(),
            confirm_timeout_secs: 5,
        }
    }

    fn me() -> NodeId {
        NodeId::try_from(1).unwrap()
    }

    /// n1 with one interface in each of the networks 10.0.0 and 10.1.0.
    fn n1() -> FakeHost {
        let fake = FakeHost::fresh();
        let interface = |(name, address): (&str, &str)| InterfaceAddress {
            interface: name.to_owned(),
            cidr: format!("{address}/24"),
        };
        fake.world().nics = [("net0", "10.0.0.1"), ("net1", "10.1.0.1")].map(interface).to_vec();
        fake
    }

    #[test]
    fn unreachable_peer_is_reported_with_its_address_and_link() {
        let fake = n1();
        let old = text(1, &[(0, "10.0.0")]);
        let stage = stage(&[(0, "10.0.0"), (1, "10.1.0")]);
        assert_eq!(check_new_paths(&fake.host(), &stage, Some(&old), me()), Ok(()));
        fake.world().silent.insert("10.1.0.3".parse().unwrap());
        let refused = check_new_paths(&fake.host(), &stage, Some(&old), me()).unwrap_err();
        let expected = "link 1: n3 (10.1.0.3 via net1) is unreachable";
        assert!(
            refused.starts_with(expected) && refused.contains("`IN Ping(ACCEPT)`"),
            "{refused}"
        );
    }

    #[test]
    fn peers_are_pinged_from_the_interface_of_the_link() {
        let fake = n1();
        let old = text(1, &[(0, "10.0.0")]);
        let stage = stage(&[(0, "10.0.0"), (1, "10.1.0")]);
        check_new_paths(&fake.host(), &stage, Some(&old), me()).unwrap();
        let mut asked = fake.world().asked.clone();
        asked.sort();
        let by = |peer: &str| ("net1".to_owned(), peer.parse::<IpAddr>().unwrap());
        assert_eq!(asked, [by("10.1.0.2"), by("10.1.0.3")]);
    }

    #[test]
    fn new_node_must_be_reachable_on_existing_links() {
        let fake = n1();
        fake.world().silent.insert("10.0.0.3".parse().unwrap());
        let two = text(1, &[(0, "10.0.0")]);
        let two = &two[..two.find("  node {\n    name: n3").unwrap()];
        let two = format!("{two}}}\n");
        let stage = stage(&[(0, "10.0.0")]);
        let refused = check_new_paths(&fake.host(), &stage, Some(&two), me()).unwrap_err();
        assert!(refused.starts_with("link 0: n3 (10.0.0.3 via net0) is unreachable"), "{refused}");
    }

    #[test]
    fn refuses_an_own_address_that_no_interface_has() {
        let old = text(1, &[(0, "10.0.0")]);
        let stage = stage(&[(0, "10.0.0"), (2, "10.2.0")]);
        let refused = check_new_paths(&n1().host(), &stage, Some(&old), me()).unwrap_err();
        assert!(refused.starts_with("10.2.0.1, the address of this host on link 2"), "{refused}");
    }

    /// The node is powered off, so its link can only be checked when it is back.
    #[test]
    fn excluded_node_is_not_pinged() {
        let fake = n1();
        fake.world().silent.insert("10.1.0.3".parse().unwrap());
        let old = text(1, &[(0, "10.0.0")]);
        let mut stage = stage(&[(0, "10.0.0"), (1, "10.1.0")]);
        stage.group.remove(&NodeId::try_from(3).unwrap());
        assert_eq!(check_new_paths(&fake.host(), &stage, Some(&old), me()), Ok(()));
    }

    #[test]
    fn existing_paths_are_not_measured_again() {
        let fake = n1();
        fake.world().silent.insert("10.0.0.2".parse().unwrap());
        let old = text(1, &[(0, "10.0.0")]);
        assert_eq!(
            check_new_paths(&fake.host(), &stage(&[(0, "10.0.0")]), Some(&old), me()),
            Ok(())
        );
    }

    #[test]
    fn refuses_packet_loss_above_the_links_limit() {
        let fake = n1();
        let lossy = Measured { sent: 200, round_trips_us: vec![100; 190], large: None };
        fake.world().measured.insert("10.1.0.3".parse().unwrap(), lossy);
        let old = text(1, &[(0, "10.0.0")]);
        let mut stage = stage(&[(0, "10.0.0"), (1, "10.1.0")]);
        let refused = check_new_paths(&fake.host(), &stage, Some(&old), me()).unwrap_err();
        assert_eq!(
            refused,
            "link 1: the path to n3 (10.1.0.3 via net1) exceeds the limits: packet loss is 5% \
             (10 of 200), above the limit of 1%"
        );
        let limits = Limits { loss_percent: 5, ..Limits::default() };
        stage.limits.insert(LinkNumber::try_from(1).unwrap(), limits);
        assert_eq!(check_new_paths(&fake.host(), &stage, Some(&old), me()), Ok(()));
    }

    #[test]
    fn refuses_a_new_address_that_another_machine_uses() {
        let fake = n1();
        let found = |found| fake.world().claimed.insert("10.1.0.1".parse().unwrap(), found);
        found(Ok(Some("02:00:00:00:00:07".to_owned())));
        let old = text(1, &[(0, "10.0.0")]);
        let stage = stage(&[(0, "10.0.0"), (1, "10.1.0")]);
        let refused = check_new_paths(&fake.host(), &stage, Some(&old), me()).unwrap_err();
        let expected = "link 1: this host's address 10.1.0.1 is also used by another machine (MAC \
                        02:00:00:00:00:07)";
        assert_eq!(refused, expected);
        found(Err("cannot run arping".to_owned()));
        let refused = check_new_paths(&fake.host(), &stage, Some(&old), me()).unwrap_err();
        let expected = "link 1: this host's address 10.1.0.1 cannot be checked for duplicates: \
                        cannot run arping";
        assert_eq!(refused, expected, "a failed check must not count as a pass");
        found(Ok(None));
        assert_eq!(check_new_paths(&fake.host(), &stage, Some(&old), me()), Ok(()));
    }

    /// Link 0 moves to the network of link 1, as in the last stage of a link migration.
    #[test]
    fn active_path_is_not_measured_again_under_another_link_number() {
        let fake = n1();
        fake.world().silent.insert("10.1.0.3".parse().unwrap());
        let (old, stage) = (text(1, &[(1, "10.1.0")]), stage(&[(0, "10.1.0"), (1, "10.1.0")]));
        assert_eq!(check_new_paths(&fake.host(), &stage, Some(&old), me()), Ok(()));
    }
}
