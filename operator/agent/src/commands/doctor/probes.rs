//! Gets at once the facts that the operator has from other nodes, or the agent from earlier probes.
//! Without them, `doctor` would name another cause than the status.

use std::collections::{BTreeMap, BTreeSet};

use pvecm_core::health::host::failed_trial;
use pvecm_core::health::trials::{Function, Report};
use pvecm_core::health::{PathTest, Problem};
use pvecm_core::ids::{LinkNumber, NodeId};
use pvecm_core::node::ledger::Ledger;
use pvecm_core::node::state::HostState;
use pvecm_crds::host::HostDevice;

use crate::components::status::build;
use crate::host::inspect::{PathTests, test_paths};
use crate::host::link_evidence::{LinkEvidence, test_and_watch};
use crate::host::paths::{PathRequest, asks, measured};
use crate::host::server_log::server_log;
use crate::ports::{Host, Reach};

fn all_paths(state: &HostState) -> Option<Vec<PathRequest>> {
    let config = state.disk_conf.as_ref()?.config()?;
    let me = config.nodes.iter().find(|node| node.name.as_str() == state.hostname)?;
    Some(asks(config, None, me.id))
}

pub(super) fn test_all_paths(host: &Host, state: &HostState) -> (PathTests, LinkEvidence) {
    test_and_watch(host, &all_paths(state).unwrap_or_default(), &state.addresses)
}

/// The nodes that are silent on every link, but answer at their management address.
pub(super) fn answering_peers(
    host: &Host,
    state: &HostState,
    ledger: &Ledger,
    tests: &PathTests,
) -> BTreeSet<String> {
    let Some(from) = host.machine.resolve(&state.hostname).and_then(|mut own| own.pop_first())
    else {
        return BTreeSet::new();
    };
    let links = all_paths(state).unwrap_or_default();
    let mut paths = Vec::new();
    for (name, address) in &ledger.node_addresses {
        let address = address.to_string();
        let mut own = links.iter().filter(|path| path.name == *name).peekable();
        let Some(first) = own.peek().copied() else { continue };
        let is_silent = |path: &PathRequest| {
            path.address != address && tests.get(&(path.link, path.node)) == Some(&PathTest::Silent)
        };
        if own.all(is_silent) {
            paths.push(PathRequest { own: from.to_string(), address, ..first.clone() });
        }
    }
    let results = test_paths(host, &paths, &state.addresses);
    paths.retain(|path| results.get(&(path.link, path.node)) == Some(&PathTest::Answers));
    paths.into_iter().map(|path| path.name).collect()
}

/// The paths that are down for corosync, and whose test was answered only by ARP. Any other answer proves
/// that both directions work.
pub(super) fn paths_with_only_arp(
    host: &Host,
    state: &HostState,
    tests: &PathTests,
) -> BTreeSet<(LinkNumber, NodeId)> {
    let Some(corosync) = &state.corosync else { return BTreeSet::new() };
    let mut paths = all_paths(state).unwrap_or_default();
    paths.retain(|path| {
        corosync.links.get(&(path.node, path.link)) == Some(&false)
            && tests.get(&(path.link, path.node)) == Some(&PathTest::Answers)
    });
    let mut found = BTreeSet::new();
    for (path, reach) in
        paths.iter().zip(measured(host, &paths, &state.addresses, &BTreeMap::new()))
    {
        if matches!(reach, Ok(Reach::Neighbour(_))) {
            found.insert((path.link, path.node));
        }
    }
    found
}

/// The agent's probe of QNetd runs in the background, and has no result yet.
pub(super) async fn qdevice(host: &Host, state: &HostState) -> Option<HostDevice> {
    let mut device = build::qdevice(state, &*host.machine)?;
    if let Some(address) = state.corosync.as_ref().and_then(build::qnetd_address) {
        device.unreachable = host.network.answers(address).await.is_err();
    }
    Some(device)
}

/// The trials that fail at this host's own servers, with their logs. A server may admit only the
/// other nodes, so one of those has to confirm the failure.
pub(super) fn failures_here(
    host: &Host,
    state: &HostState,
    trials: Option<&Report>,
) -> Vec<Problem> {
    let Some(Report { failures, .. }) = trials else { return Vec::new() };
    let can_log_in = |peer: &str| {
        !failures.keys().any(|trial| trial.node == peer && trial.function == Function::Login)
    };
    let members = state.corosync.as_ref().map(|corosync| &corosync.members);
    let paths = all_paths(state).unwrap_or_default();
    let can_confirm = |path: &&PathRequest| {
        members.is_some_and(|members| members.contains(&path.node)) && can_log_in(&path.name)
    };
    let peer = paths.iter().find(can_confirm).and_then(|it| state.others.get_key_value(&it.name));
    let Some((peer, address)) = peer else { return Vec::new() };
    let mut found = Vec::new();
    for (trial, failure) in failures.iter().filter(|(trial, _)| trial.node == state.hostname) {
        if host.trials.have_try_back(peer, *address, trial.address).is_err() {
            let log = server_log(host, state, trial.function.server());
            found.push(failed_trial(peer, trial, failure, &log));
        }
    }
    found
}

#[cfg(test)]
mod tests {
    use pvecm_core::net::link_quality::Large;

    use super::*;
    use crate::host::observe::observe;
    use crate::ports::InterfaceAddress;
    use crate::testing::{Device, FakeHost};

    const PAIR: &str = "totem {\nversion: 2\ncluster_name: prod\nconfig_version: 1\n}\n\
        quorum {\nprovider: corosync_votequorum\n}\nnodelist {\n\
        node {\nname: n1\nnodeid: 1\nring0_addr: 10.1.0.1\n}\n\
        node {\nname: n2\nnodeid: 2\nring0_addr: 10.1.0.2\n}\n}\n";

    #[tokio::test]
    async fn a_witness_that_drops_its_port_is_unreachable_at_the_first_look() {
        let fake = FakeHost::member(PAIR);
        fake.world().device = Device::voting();
        fake.world().cmap.extend([("quorum.device.net.host".to_owned(), "192.0.2.9".to_owned())]);
        let host = fake.host();
        let state = observe(&fake.host());
        assert!(!qdevice(&host, &state).await.unwrap().unreachable);
        fake.world().device.refuses = Some([192, 0, 2, 9].into());
        assert!(qdevice(&host, &state).await.unwrap().unreachable);
    }

    #[test]
    fn an_answer_by_arp_alone_is_told_from_a_ping() {
        let fake = FakeHost::member(PAIR);
        let cidr = "10.1.0.1/24".to_owned();
        fake.world().nics = [InterfaceAddress { interface: "a".to_owned(), cidr }].into();
        let host = fake.host();
        let mut state = observe(&fake.host());
        let path = all_paths(&state).unwrap().remove(0);
        state.corosync.as_mut().unwrap().links.insert((path.node, path.link), false);
        let found = || paths_with_only_arp(&host, &state, &test_all_paths(&host, &state).0);
        assert_eq!(found(), [].into());
        let reach = Reach::Neighbour(Large { mtu: 1500, passes: Some(1500) });
        fake.world().measured.insert([10, 1, 0, 2].into(), reach);
        assert_eq!(found(), [(path.link, path.node)].into());
    }

    #[test]
    fn a_peer_that_is_silent_on_its_link_is_asked_at_its_management_address() {
        let fake = FakeHost::member(PAIR);
        let management = [10, 0, 0, 2].into();
        let address =
            |cidr: &str| InterfaceAddress { interface: "a".to_owned(), cidr: cidr.to_owned() };
        fake.world().nics = ["10.0.0.1/24", "10.1.0.1/24"].map(address).into();
        fake.world().resolved.insert("n1".to_owned(), [[10, 0, 0, 1].into()].into());
        let ledger =
            Ledger { node_addresses: [("n2".to_owned(), management)].into(), ..Ledger::default() };
        let answering = |silent| {
            fake.world().silent.insert(silent);
            let host = fake.host();
            let state = observe(&fake.host());
            answering_peers(&host, &state, &ledger, &test_all_paths(&host, &state).0)
        };
        assert_eq!(answering([10, 1, 0, 2].into()), ["n2".to_owned()].into());
        assert_eq!(answering(management), [].into());
    }
}
