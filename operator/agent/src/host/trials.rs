//! Runs trials: in the background for the agent, and all at once for `doctor`.

use std::collections::BTreeSet;
use std::net::IpAddr;
use std::thread;

use ipnet::IpNet;
use pvecm_core::health::host::HostFacts;
use pvecm_core::health::trials::{Function, Outcome, Report, Trial};
use pvecm_core::node::state::HostState;
use pvecm_core::pve::datacenter::{Document, Traffic};
use pvecm_crds::trials::TrialRow;

use crate::ports::Host;

/// A node that does not answer takes seconds for each trial, so some run side by side.
const AT_ONCE: usize = 4;

/// The networks for migration and replication.
pub(crate) fn transfer_networks(state: &HostState) -> Vec<IpNet> {
    let document = Document::parse(state.datacenter.as_deref().unwrap_or_default());
    let networks = Traffic::ALL.into_iter().filter_map(|it| document.in_force(it).network);
    networks.map(|network| network.trunc()).collect::<BTreeSet<_>>().into_iter().collect()
}

/// Runs these trials. The nodes in `tolerant` are known to ban nobody.
pub(crate) fn run_all(
    host: &Host,
    trials: Vec<Trial>,
    networks: &[IpNet],
    tolerant: &BTreeSet<String>,
) -> Vec<(Trial, Outcome)> {
    let run =
        |trial: &Trial| host.trials.run_trial(trial, networks, !tolerant.contains(&trial.node));
    // The trials of one node run in turn, so that its failed logins are counted before the next one.
    let by_node: Vec<&[Trial]> = trials.chunk_by(|a, b| a.node == b.node).collect();
    let mut outcomes = Vec::new();
    for some in by_node.chunks(AT_ONCE) {
        thread::scope(|scope| {
            let start = |of_node: &&'_ [Trial]| {
                let of_node = of_node.to_vec();
                scope.spawn(move || of_node.iter().map(run).collect::<Vec<_>>())
            };
            let running: Vec<_> = some.iter().map(start).collect();
            for thread in running {
                outcomes.extend(thread.join().unwrap_or_else(|it| std::panic::resume_unwind(it)));
            }
        });
    }
    trials.into_iter().zip(outcomes).collect()
}

/// Tries this node and every other member once. `None` if this host is in no state for that.
pub(crate) fn try_members(host: &Host, facts: &HostFacts<'_>) -> Option<Report> {
    let state = facts.state;
    let config = state.disk_conf.as_ref()?.config()?;
    let corosync = state.corosync.as_ref()?;
    if !host.trials.can_try() || !facts.has_current_files() || config.nodes.len() < 2 {
        return None;
    }
    let trial =
        |node: &str, function, address: IpAddr| Trial { node: node.to_owned(), function, address };
    let own = facts.inspection.announced_address?;
    let functions = [Function::Proxy, Function::Login];
    let mut first = Vec::from(functions.map(|function| trial(&state.hostname, function, own)));
    for node in config.nodes.iter().filter(|node| corosync.members.contains(&node.id)) {
        let address = state.others.get(node.name.as_str());
        for function in functions {
            first.extend(address.map(|address| trial(node.name.as_str(), function, *address)));
        }
    }
    let mut results = run_all(host, first, &transfer_networks(state), &BTreeSet::new());
    let mut transfers = Vec::new();
    for (login, outcome) in results.iter().filter(|(it, _)| it.node != state.hostname) {
        let others = outcome.iter().flatten().filter(|address| **address != login.address);
        transfers.extend(others.map(|address| trial(&login.node, Function::Transfer, *address)));
    }
    results.extend(run_all(host, transfers, &[], &BTreeSet::new()));
    let has_passed = results.iter().map(|(trial, it)| (trial.clone(), it.is_ok())).collect();
    let failures = results.into_iter().filter_map(|(trial, it)| Some((trial, it.err()?)));
    Some(Report { failures: failures.collect(), has_passed, is_behind: None })
}

/// This node's rows of the table of trials.
pub(crate) fn table_rows(state: &HostState, report: Option<&Report>) -> Vec<TrialRow> {
    let config = state.disk_conf.as_ref().and_then(|file| file.config());
    let rows = |(config, report)| TrialRow::of_node(&state.hostname, config, report);
    config.zip(report).map(rows).unwrap_or_default()
}
