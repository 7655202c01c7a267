//! Checks the quality of the network paths that a stage adds.
//!
//! corosync silently accepts an unreachable address. A link that never connects is rolled back only
//! at the stage's deadline, and an unreachable node has cost votes by then
//! (facts/corosync.md 5.2, 9.1). A lossy or slow path connects, but stalls the cluster under load.

use std::fmt;

use pvecm_core::change::Stage;
use pvecm_core::conf::{Config, Node};
use pvecm_core::ids::{LinkNumber, NodeId};
use pvecm_core::node::excluded_nodes;
use pvecm_core::node::failure::CheckFailure;
use pvecm_core::node::state::HostState;

use crate::host::paths::{PathError, PathRequest, asks, own_new};
use crate::ports::{Host, HostError, NetworkPath, PathReport, PathSurvey, Reach};

/// Why a new network path is unusable.
#[derive(Debug, thiserror::Error)]
pub enum PathFault {
    /// It cannot be measured.
    #[error(transparent)]
    Unmeasurable(#[from] PathError),
    /// Traffic to this host's new address would reach either machine at random.
    #[error(
        "link {link}: this host's address {own} is unusable for corosync: it is also used by another \
         machine (MAC {mac})"
    )]
    Duplicate {
        link: LinkNumber,
        /// The address.
        own: String,
        /// The other machine's MAC address.
        mac: String,
    },
    /// The check for a duplicate address failed.
    #[error("link {link}: this host's address {own} cannot be checked for duplicates: {source}")]
    DuplicateUnknown {
        link: LinkNumber,
        /// The address.
        own: String,
        /// The cause.
        source: Box<HostError>,
    },
    /// Nothing could be sent.
    #[error("link {}: cannot measure the path to {peer}: {source}", peer.link)]
    Unsent {
        /// The other end.
        peer: Box<Peer>,
        /// The cause.
        source: HostError,
    },
    /// The peer does not reply. Unlike an unfit path, this often ends by itself.
    #[error(
        "link {}: {peer} is unreachable, it answers neither ping nor address resolution; check \
         the cable, the VLAN and the address",
        peer.link
    )]
    Silent {
        /// The other end.
        peer: Box<Peer>,
    },
    /// The only link is about to stall the ring, so the stage could neither finish nor roll back.
    #[error(
        "link {}, the only one, fails on the way to {peer}: {figures}; add a link under a new \
         number, and approve the rescue that pvecm-operator then plans",
        peer.link
    )]
    OnlyLinkFails {
        /// The other end.
        peer: Box<Peer>,
        /// The measured loss.
        figures: String,
    },
    /// The path is too lossy or too slow, or drops large packets.
    #[error("link {}: the path to {peer} is unusable for corosync: {excess}", peer.link)]
    ExceedsLimits {
        /// The other end.
        peer: Box<Peer>,
        /// The measurements that exceed a limit.
        excess: String,
    },
}

impl PathFault {
    /// Whether a measurement had a clear result, so that another attempt would add nothing.
    pub const fn is_conclusive(&self) -> bool {
        matches!(self, Self::Duplicate { .. } | Self::ExceedsLimits { .. })
    }
}

/// The other end of a network path.
#[derive(Debug)]
pub struct Peer {
    link: LinkNumber,
    name: String,
    address: String,
    interface: String,
}

impl fmt::Display for Peer {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} ({} via {})", self.name, self.address, self.interface)
    }
}

/// Measures every network path, on any link, that is in the stage's configuration but not in the
/// previous one.
pub fn check_new_paths(
    host: &Host,
    stage: &Stage,
    parent: Option<&str>,
    me: NodeId,
) -> Result<(), PathFault> {
    // Other checks reject a configuration that cannot be parsed.
    let read = |text: &str| Config::parse(text).ok();
    let Some(new) = read(&stage.config.text) else { return Ok(()) };
    let old = parent.and_then(read);
    // The stage excludes nodes that were declared powered off, and they cannot answer.
    let left_out = excluded_nodes::left_out(stage, parent);
    let reachable = |mut asks: Vec<PathRequest>| {
        asks.retain(|request| !left_out.contains(&request.node));
        asks
    };
    // An ordinary change would leave the traffic on a lossy link. Only a rescue moves it.
    let gains_second_link = |old: &&Config| old.links().len() == 1 && new.links().len() > 1;
    let only_link = old.as_ref().filter(gains_second_link).map(|old| asks(old, None, me));
    let only_link = reachable(only_link.unwrap_or_default());
    let asks = reachable(asks(&new, old.as_ref(), me));
    check_paths(host, stage, &asks, &only_link, old.as_ref().and_then(|old| old.node(me)))
}

/// Measures these paths, and checks those of `only_link` for heavy loss. `had` is this host's node
/// before the stage.
///
/// Returns the first error. Paths that cannot be measured come first, then duplicates of this
/// host's addresses, then quality problems in the order of links and nodes.
pub fn check_paths(
    host: &Host,
    stage: &Stage,
    asks: &[PathRequest],
    only_link: &[PathRequest],
    had: Option<&Node>,
) -> Result<(), PathFault> {
    if asks.is_empty() {
        return Ok(());
    }
    let interfaces = host.machine.addresses();
    let paths: Result<Vec<_>, PathError> =
        asks.iter().map(|request| request.way(&interfaces, &stage.limits)).collect();
    let paths = paths?;
    let own = own_new(asks, &interfaces, had);
    let in_use =
        only_link.iter().filter_map(|it| Some((it, it.way(&interfaces, &stage.limits).ok()?)));
    let in_use: Vec<_> = in_use.collect();
    let all: Vec<_> = paths.iter().chain(in_use.iter().map(|(_, path)| path)).copied().collect();
    let PathSurvey { ways: measured, claimed } =
        host.network.survey(&all, &own.iter().map(|(_, path)| *path).collect::<Vec<_>>());
    for ((PathRequest { link, own, .. }, _), other) in own.iter().zip(claimed) {
        let link = *link;
        let own = own.clone();
        match other {
            Ok(None) => {}
            Ok(Some(mac)) => {
                return Err(PathFault::Duplicate { link, own, mac });
            }
            Err(why) => {
                return Err(PathFault::DuplicateUnknown { link, own, source: Box::new(why) });
            }
        }
    }
    let mut measured = measured.into_iter();
    let mut results = asks.iter().zip(&paths).zip(&mut measured);
    results.try_for_each(|((request, path), report)| check_path(request, path, report))?;
    for ((request, path), report) in in_use.into_iter().zip(measured) {
        let Ok(PathReport { interface, reach }) = report else { continue };
        if let Some(figures) = reach.heavy_loss(path.limits) {
            let PathRequest { link, name, address, .. } = request.clone();
            let peer = Box::new(Peer { link, name, address, interface });
            return Err(PathFault::OnlyLinkFails { peer, figures });
        }
    }
    Ok(())
}

fn check_path(
    request: &PathRequest,
    path: &NetworkPath<'_>,
    report: Result<PathReport, HostError>,
) -> Result<(), PathFault> {
    let PathRequest { link, name, address, .. } = request.clone();
    let interface = report.as_ref().map_or(path.nic, |report| &report.interface).to_owned();
    let peer = Box::new(Peer { link, name, address, interface });
    let excess = match report.map(|report| report.reach) {
        Err(source) => return Err(PathFault::Unsent { peer, source }),
        Ok(Reach::Absent) => return Err(PathFault::Silent { peer }),
        Ok(Reach::Ping(measured)) => measured.unfit(path.limits),
        Ok(Reach::Tcp(measured)) => measured
            .unfit(path.limits)
            .map(|excess| format!("{excess} (measured on TCP port 22, because ping is dropped)")),
        Ok(Reach::Neighbour(large)) => {
            warn_unmeasured(&peer, "the peer drops ping and SSH, so loss and latency are unknown");
            large.fault()
        }
        // The stage is rolled back unless knet connects the link, and knet sends no traffic over a
        // link before that (ADR 14).
        Ok(Reach::Unknown) => {
            warn_unmeasured(&peer, "the peer answers no probe, so only knet verifies the link");
            None
        }
    };
    excess.map_or(Ok(()), |excess| Err(PathFault::ExceedsLimits { peer, excess }))
}

fn warn_unmeasured(peer: &Peer, cause: &str) {
    tracing::warn!(%peer, "{cause}");
}

/// Formats a failed check after a stage. For a disconnected link it adds the rule that a firewall
/// needs. A firewall is the likely cause, because a dead path is usually refused earlier.
pub fn with_firewall_hint(failure: &CheckFailure, me: NodeId, observed: &HostState) -> String {
    let hint = || {
        let CheckFailure::LinkDown { link, node } = *failure else { return None };
        let config = observed.disk_conf.as_ref()?.config()?;
        let mut requests = asks(config, None, me).into_iter();
        let request = requests.find(|request| request.link == link && request.node == node)?;
        let passage = request.passage(config, &observed.addresses);
        Some(format!("; if {} is reachable at {}, {passage}", request.name, request.address))
    };
    format!("{failure}{}", hint().unwrap_or_default())
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;
    use std::net::IpAddr;

    use pvecm_core::change::{ConfText, Course, Risk};
    use pvecm_core::ids::ConfigVersion;
    use pvecm_core::net::link_quality::{Large, Limits, Measured};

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
        check_new_paths(&fake.host(), &stage, Some(&old), me()).unwrap();
        fake.world().silent.insert("10.1.0.3".parse().unwrap());
        let refused =
            check_new_paths(&fake.host(), &stage, Some(&old), me()).unwrap_err().to_string();
        let expected = "link 1: n3 (10.1.0.3 via net1) is unreachable";
        assert!(refused.starts_with(expected) && !refused.contains("unusable"), "{refused}");
    }

    #[test]
    fn a_second_link_is_left_to_a_rescue_if_the_first_one_loses_many_packets() {
        let check = |answered| {
            let fake = n1();
            let measured = Measured { sent: 200, round_trips_us: vec![100; answered], large: None };
            fake.world().measured.insert("10.0.0.3".parse().unwrap(), Reach::Ping(measured));
            let old = text(1, &[(0, "10.0.0")]);
            let stage = stage(&[(0, "10.0.0"), (1, "10.1.0")]);
            check_new_paths(&fake.host(), &stage, Some(&old), me()).map_err(|why| why.to_string())
        };
        assert_eq!(check(194), Ok(()));
        let refused = check(170).unwrap_err();
        assert!(refused.starts_with("link 0, the only one, fails on the way to n3"), "{refused}");
    }

    #[test]
    fn a_peer_that_drops_ping_is_refused_only_for_what_was_measured() {
        let check = |reach| {
            let fake = n1();
            fake.world().measured.insert("10.1.0.3".parse().unwrap(), reach);
            let old = text(1, &[(0, "10.0.0")]);
            let stage = stage(&[(0, "10.0.0"), (1, "10.1.0")]);
            check_new_paths(&fake.host(), &stage, Some(&old), me()).map_err(|why| why.to_string())
        };
        let tcp = |answered| {
            Reach::Tcp(Measured { sent: 200, round_trips_us: vec![100; answered], large: None })
        };
        let arp = |passes| Reach::Neighbour(Large { mtu: 1500, passes: Some(passes) });
        assert_eq!([tcp(200), arp(1500), Reach::Unknown].map(check), [Ok(()), Ok(()), Ok(())]);
        assert!(check(tcp(190)).unwrap_err().contains("of 1% (measured on TCP port 22"));
        assert!(check(arp(1400)).unwrap_err().ends_with("1400 bytes get through"));
    }

    /// The administrator sees this message when the stage is rolled back.
    #[test]
    fn disconnected_link_error_includes_a_firewall_hint() {
        let disk_conf = Some(text(5, &[(1, "10.1.0")]).into_bytes().into());
        let observed = HostState { disk_conf, ..HostState::default() };
        let message = |link: u32| {
            let link = link.try_into().unwrap();
            let node = NodeId::try_from(2).unwrap();
            with_firewall_hint(&CheckFailure::LinkDown { link, node }, me(), &observed)
        };
        let expected = "link 1 to node 2 is not connected; if n2 is reachable at 10.1.0.2, UDP \
                        port 5406 is blocked between 10.1.0.1 and 10.1.0.2;";
        assert!(message(1).starts_with(expected), "{}", message(1));
        assert_eq!(message(0), "link 0 to node 2 is not connected", "link 0 is not in the file");
    }

    #[test]
    fn peers_are_pinged_from_the_interface_of_the_link() {
        let fake = n1();
        let old = text(1, &[(0, "10.0.0")]);
        let stage = stage(&[(0, "10.0.0"), (1, "10.1.0")]);
        check_new_paths(&fake.host(), &stage, Some(&old), me()).unwrap();
        let mut asked = fake.world().asked.clone();
        asked.sort();
        let by = |nic: &str, peer: &str| (nic.to_owned(), peer.parse::<IpAddr>().unwrap());
        let only_link = [by("net0", "10.0.0.2"), by("net0", "10.0.0.3")];
        assert_eq!(asked, [only_link, [by("net1", "10.1.0.2"), by("net1", "10.1.0.3")]].concat());
    }

    #[test]
    fn new_node_must_be_reachable_on_existing_links() {
        let fake = n1();
        fake.world().silent.insert("10.0.0.3".parse().unwrap());
        let two = text(1, &[(0, "10.0.0")]);
        let two = &two[..two.find("  node {\n    name: n3").unwrap()];
        let two = format!("{two}}}\n");
        let stage = stage(&[(0, "10.0.0")]);
        let refused =
            check_new_paths(&fake.host(), &stage, Some(&two), me()).unwrap_err().to_string();
        assert!(refused.starts_with("link 0: n3 (10.0.0.3 via net0) is unreachable"), "{refused}");
    }

    #[test]
    fn refuses_an_own_address_that_no_interface_has() {
        let old = text(1, &[(0, "10.0.0")]);
        let stage = stage(&[(0, "10.0.0"), (2, "10.2.0")]);
        let refused =
            check_new_paths(&n1().host(), &stage, Some(&old), me()).unwrap_err().to_string();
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
        check_new_paths(&fake.host(), &stage, Some(&old), me()).unwrap();
    }

    #[test]
    fn existing_paths_are_not_measured_again() {
        let fake = n1();
        fake.world().silent.insert("10.0.0.2".parse().unwrap());
        let old = text(1, &[(0, "10.0.0")]);
        check_new_paths(&fake.host(), &stage(&[(0, "10.0.0")]), Some(&old), me()).unwrap();
    }

    #[test]
    fn refuses_packet_loss_above_the_links_limit() {
        let fake = n1();
        let lossy = Measured { sent: 200, round_trips_us: vec![100; 190], large: None };
        fake.world().measured.insert("10.1.0.3".parse().unwrap(), Reach::Ping(lossy));
        let old = text(1, &[(0, "10.0.0")]);
        let mut stage = stage(&[(0, "10.0.0"), (1, "10.1.0")]);
        let refused =
            check_new_paths(&fake.host(), &stage, Some(&old), me()).unwrap_err().to_string();
        assert_eq!(
            refused,
            "link 1: the path to n3 (10.1.0.3 via net1) is unusable for corosync: packet loss is \
             5% (10 of 200), above the limit of 1%"
        );
        let limits = Limits { loss_percent: 5, ..Limits::default() };
        stage.limits.insert(LinkNumber::try_from(1).unwrap(), limits);
        check_new_paths(&fake.host(), &stage, Some(&old), me()).unwrap();
    }

    #[test]
    fn refuses_a_new_address_that_another_machine_uses() {
        let fake = n1();
        let found = |found| fake.world().claimed.insert("10.1.0.1".parse().unwrap(), found);
        found(Ok(Some("02:00:00:00:00:07".to_owned())));
        let old = text(1, &[(0, "10.0.0")]);
        let stage = stage(&[(0, "10.0.0"), (1, "10.1.0")]);
        let refused =
            check_new_paths(&fake.host(), &stage, Some(&old), me()).unwrap_err().to_string();
        let expected = "link 1: this host's address 10.1.0.1 is unusable for corosync: it is also \
                        used by another machine (MAC 02:00:00:00:00:07)";
        assert_eq!(refused, expected);
        found(Err("Network is down".to_owned()));
        let refused =
            check_new_paths(&fake.host(), &stage, Some(&old), me()).unwrap_err().to_string();
        let expected = "link 1: this host's address 10.1.0.1 cannot be checked for duplicates: \
                        Network is down";
        assert_eq!(refused, expected, "a failed check must not count as a pass");
        found(Ok(None));
        check_new_paths(&fake.host(), &stage, Some(&old), me()).unwrap();
    }

    /// Link 0 moves to the network of link 1, as in the last stage of a link migration.
    #[test]
    fn active_path_is_not_measured_again_under_another_link_number() {
        let fake = n1();
        fake.world().silent.insert("10.1.0.3".parse().unwrap());
        let old = text(1, &[(1, "10.1.0")]);
        let stage = stage(&[(0, "10.1.0"), (1, "10.1.0")]);
        check_new_paths(&fake.host(), &stage, Some(&old), me()).unwrap();
    }
}
