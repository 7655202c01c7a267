//! Reads the ports for the health checks. It may take seconds, but waits for no source that hangs.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::net::IpAddr;

use ipnet::IpNet;
use pvecm_core::conf::{Config, Node};
use pvecm_core::health::PathTest;
use pvecm_core::health::host::{Inspection, Program, Route, Unreadable};
use pvecm_core::ids::{LinkNumber, NodeId};
use pvecm_core::net::host_files::{INTERFACES, MissingCard, NetworkFiles, RENAMING, renaming};
use pvecm_core::net::link_quality::{Limits, Measured};
use pvecm_core::node::conf_file::ConfFile;
use pvecm_core::node::inventory::Inventory;
use pvecm_core::node::state::{HostState, QDEVICE_MODEL};
use pvecm_core::plan::Symptoms;
use pvecm_core::pve::guest_config::GuestConfig;
use pvecm_core::pve::guest_import::files::ImportFile;
use pvecm_core::pve::ha::{Unreached, unreached};
use pvecm_core::pve::outside_copy::hold::GUESTS_HELD;
use pvecm_core::pve::references::ReferenceKind;

use crate::host::observe::may_have_authkey;
use crate::host::outside_copy::settings;
use crate::host::paths::{PathError, PathRequest, asks, measured};
use crate::ports::{
    CommandError, Host, HostError, InterfaceAddress, NetworkPath, Reach, Source, Unit,
};

/// The results of path tests, by link and peer.
pub type PathTests = BTreeMap<(LinkNumber, NodeId), PathTest>;

/// With more loss than this, in thousandths, large packets may have been lost by chance.
const MOST_LOSS_FOR_SIZES: u32 = 10;
/// Small packets that take longer than this have waited in a queue.
const LONGEST_TRIP_FOR_SIZES_US: u32 = 5_000;

/// One inspection, with the counters that only a series of them can judge.
#[derive(Debug, Default)]
pub struct Reading {
    /// `has_left_group`, `is_ha_stalled`, `stray_guests`, `unreached_resources` and `unreadable`
    /// say only what is true at this moment.
    pub inspection: Inspection,
    pub retransmits: Option<u64>,
    pub status_rounds: Option<u64>,
    /// See [`crate::ports::Trials::trial_inputs`].
    pub trial_inputs: Option<String>,
    pub has_booted: bool,
    /// The guests that are known to run here.
    pub running_guests: BTreeSet<u32>,
}

/// Reads everything that starts no process on a healthy host and sends no packet.
pub fn inspect(host: &Host, state: &HostState) -> Reading {
    let mut reading = Reading::default();
    let found = &mut reading.inspection;
    let interfaces = link_addresses(state).map(|(address, _)| &address.interface);
    found.interfaces = interfaces
        .filter_map(|name| Some((name.clone(), host.inspector.interface(name)?)))
        .collect();
    if link_addresses(state).any(|(_, ip)| ip.is_ipv6()) {
        found.rejected_addresses = host.inspector.rejected_addresses();
    }
    found.missing_cards = missing_cards(host, state);
    found.routes = routes(host, state);
    let names = listed_addresses(state)
        .filter(|text| text.parse::<IpAddr>().is_err())
        .chain([&state.hostname]);
    found.resolved =
        names.filter_map(|name| Some((name.clone(), host.machine.resolve(name)?))).collect();
    found.renaming = renaming(&host.settings.read_files(&[RENAMING]).unwrap_or_default());
    found.disk = host.inspector.database_disk();
    found.stopped_daemons = host.inspector.stopped_daemons();
    found.disabled_daemons = host.inspector.disabled_daemons();
    found.overload = host.inspector.overload();
    found.kernels = host.inspector.kernels();
    inspect_outside_copy(host, found);
    found.now_secs = host.clock.time().as_second();
    let ended = |unit| host.inspector.ended_unit(unit);
    if state.corosync.is_none() && (state.disk_conf.is_some() || state.pmxcfs_conf.is_some()) {
        found.corosync_unit = ended(Unit::Corosync);
    }
    inspect_daemons(host, state, found);
    // Guests keep running without /etc/pve.
    match host.guests.running_guests() {
        Some(running) => reading.running_guests = running,
        None => _ = found.unreadable.insert(Unreadable::Processes),
    }
    if state.mounted {
        let name = state.hostname.clone();
        let files = host.ask(Source::Pmxcfs, move |host| {
            (
                host.inspector.trust_files(),
                host.node_files.node_addresses().remove(&name),
                host.inspector.status_rounds(),
                matches!(host.guest_files.read_path(GUESTS_HELD), Ok(Some(_))),
            )
        });
        (found.trust, found.announced_address, reading.status_rounds, found.are_guests_held) =
            files.unwrap_or_default();
        let trials = host
            .ask(Source::Pmxcfs, |host| (host.trials.trial_inputs(), host.ha.files().is_stalled()));
        found.is_ha_stalled = trials.as_ref().is_ok_and(|(_, is_stalled)| *is_stalled);
        reading.trial_inputs = trials.ok().map(|(inputs, _)| inputs);
        found.unstarted_guests = unstarted_guests(host, state);
        inspect_guests(host, state, &reading.running_guests, found);
        found.is_in_local_mode = is_in_local_mode(host, state);
        found.is_log_deleted = is_log_deleted(host);
        found.newest_guests = newest_guests(host, state);
    } else {
        found.pmxcfs_unit = ended(Unit::PveCluster);
        found.has_files_below_mount =
            found.pmxcfs_unit.is_some() && host.inspector.has_files_below_mount();
    }
    if let Some(me) = state.corosync.as_ref().and_then(|corosync| corosync.local) {
        let asked = host.ask(Source::Corosync, |host| {
            (host.corosync.pmxcfs_members(), host.corosync.retransmits())
        });
        let (members, retransmits) = asked.unwrap_or_default();
        let is_outside = !state.writable || members.is_some_and(|members| !members.contains(&me));
        found.has_left_group = is_outside && state.quorate() && state.pmxcfs_conf.is_some();
        reading.retransmits = retransmits;
    }
    reading
}

fn inspect_outside_copy(host: &Host, found: &mut Inspection) {
    found.copy_failure = settings::failure(host);
    let attempt = settings::present_attempt(host).unwrap_or_default();
    found.copy_weakness = attempt.weakness;
    found.rehearsal_failure = attempt.status.rehearsal_failure;
    found.sheets = host.inspector.recovery_sheets();
}

/// Reads the daemons' preconditions, and the evidence of those that do not run.
fn inspect_daemons(host: &Host, state: &HostState, found: &mut Inspection) {
    found.is_authkey_unreadable = state.authkey.is_none() && may_have_authkey(host);
    let mut programs = vec![(Program::Pmxcfs, state.mounted)];
    if state.disk_conf.is_some() || state.pmxcfs_conf.is_some() {
        programs.push((Program::Corosync, state.corosync.is_some()));
    }
    // Without /etc/pve they all fail, and none of them is reported.
    let mut ended = if state.writable { found.stopped_daemons.clone() } else { Vec::new() };
    if state.lacks_ssh {
        programs.push((Program::Sshd, false));
        ended.push(Program::Sshd.unit().to_owned());
    }
    if let Some(corosync) = &state.corosync
        && corosync.values.contains_key(QDEVICE_MODEL)
    {
        programs.push((Program::Qdevice, corosync.device.alive));
        if !corosync.device.alive {
            ended.push(Program::Qdevice.unit().to_owned());
        }
    }
    for (program, is_running) in programs {
        let fault = host.inspector.program_fault(program, is_running);
        found.program_faults.extend(fault.map(|fault| (program, fault)));
    }
    for daemon in ended {
        let ending = host.inspector.ended_daemon(&daemon);
        found.ended_daemons.extend(ending.map(|ending| (daemon, ending)));
    }
    match host.inspector.is_disk_read_only() {
        Some(is_read_only) => found.is_disk_read_only = is_read_only,
        None => found.is_mount_unknown = true,
    }
    found.is_disk_shared = host.inspector.is_disk_shared();
}

/// A member's pmxcfs also reports no cluster until it has reached corosync, but is read-only then.
pub fn is_in_local_mode(host: &Host, state: &HostState) -> bool {
    let is_local = |host: &Host| host.inspector.is_in_local_mode() && host.pmxcfs.writable();
    state.pmxcfs_conf.is_some() && state.writable && host.ask(Source::Pmxcfs, is_local) == Ok(true)
}

/// pmxcfs has a write-ahead log for as long as it is mounted, unless another program has deleted that.
fn is_log_deleted(host: &Host) -> bool {
    host.history.activity_without_log().is_some()
        && host.ask(Source::Pmxcfs, |host| host.pmxcfs.mounted()) == Ok(true)
}

/// The guests with `onboot: 1`, if pve-guests has failed.
fn unstarted_guests(host: &Host, state: &HostState) -> Vec<u32> {
    let has_guests =
        |it: &&Inventory| !it.guests.is_empty() && host.inspector.has_guest_start_failed();
    let Some(inventory) = state.inventory.as_ref().filter(has_guests) else { return Vec::new() };
    let guests = inventory.guests.clone();
    let name = state.hostname.clone();
    let read = move |host: &Host| {
        let starts_at_boot = |id: &u32| {
            let read = |kind| host.guest_files.read_path(&format!("nodes/{name}/{kind}/{id}.conf"));
            let config = ["qemu-server", "lxc"].into_iter().find_map(|kind| read(kind).ok()?);
            let config = String::from_utf8_lossy(&config.unwrap_or_default()).into_owned();
            config.lines().take_while(|line| !line.starts_with('[')).any(|line| line == "onboot: 1")
        };
        guests.into_iter().filter(starts_at_boot).collect()
    };
    host.ask(Source::Pmxcfs, read).unwrap_or_default()
}

/// Reads the facts for the three checks on guests.
/// An /etc/pve that does not answer is not noted as unreadable, because it is a problem of its own.
fn inspect_guests(host: &Host, state: &HostState, running: &BTreeSet<u32>, found: &mut Inspection) {
    match host.ask(Source::Pmxcfs, unreached_resources) {
        Ok(Ok(unreached)) => found.unreached_resources = unreached,
        Ok(Err(_)) => _ = found.unreadable.insert(Unreadable::HaResources),
        Err(_hangs) => {}
    }
    if !running.is_empty() {
        let ids = running.clone();
        let name = state.hostname.clone();
        match host.ask(Source::Pmxcfs, move |host| stray_guests(host, &name, ids)) {
            Ok(Ok(strays)) => found.stray_guests = strays,
            Ok(Err(_)) => _ = found.unreadable.insert(Unreadable::GuestList),
            Err(_hangs) => {}
        }
    }
}

/// The running guests whose configuration this node lacks, each with the node that has it. The import
/// reports its own guests, and a restore would bypass its checks.
fn stray_guests(
    host: &Host,
    name: &str,
    running: BTreeSet<u32>,
) -> io::Result<BTreeMap<u32, Option<String>>> {
    let staged = host.guest_files.staged().unwrap_or_default();
    let staged: BTreeSet<u32> = staged.into_iter().filter_map(ImportFile::guest).collect();
    let mut owners = host.node_files.guests()?;
    let mut strays = BTreeMap::new();
    for id in running.into_iter().filter(|id| !staged.contains(id)) {
        match owners.remove(&id) {
            Some(owner) if owner == name || may_migrate(host, &owner, id) => {}
            owner => _ = strays.insert(id, owner),
        }
    }
    Ok(strays)
}

/// During a live migration, a guest has a process on both nodes. Its file may move while it is read.
fn may_migrate(host: &Host, owner: &str, id: u32) -> bool {
    let read = |kind| host.guest_files.read_path(&format!("nodes/{owner}/{kind}/{id}.conf"));
    let config = ["qemu-server", "lxc"].into_iter().find_map(|kind| read(kind).ok()?);
    config.is_none_or(|bytes| GuestConfig::new(&bytes).lock() == Some("migrate"))
}

fn unreached_resources(host: &Host) -> io::Result<Vec<Unreached>> {
    let files = host.ha.files();
    if files.manager_status.is_none() {
        return Ok(Vec::new());
    }
    let read = |kind| {
        let bytes = host.node_files.read_references(kind)?.unwrap_or_default();
        io::Result::Ok(String::from_utf8_lossy(&bytes).into_owned())
    };
    Ok(unreached(&files, &read(ReferenceKind::HaResource)?, &read(ReferenceKind::HaRule)?))
}

/// Only a host that misses other nodes can have a database that differs from theirs.
fn newest_guests(host: &Host, state: &HostState) -> Option<BTreeMap<u32, i64>> {
    let members = state.corosync.as_ref().map_or(1, |corosync| corosync.members.len());
    config(state).filter(|config| config.nodes.len() > members)?;
    let all = host.ask(Source::Pmxcfs, |host| host.inspector.guests_written()).ok()??;
    let mut all = Vec::from_iter(all);
    all.sort_by_key(|(_, written)| std::cmp::Reverse(*written));
    Some(all.into_iter().take(Symptoms::MOST_GUESTS).collect())
}

fn config(state: &HostState) -> Option<&Config> {
    state.disk_conf.as_ref().and_then(ConfFile::config)
}

/// The values of all `ringX_addr`.
pub fn listed_addresses(state: &HostState) -> impl Iterator<Item = &String> {
    let nodes = config(state).into_iter().flat_map(|it| &it.nodes);
    nodes.flat_map(|node: &Node| node.addresses.values())
}

/// Follows each listed address down through the files, also one that the kernel has not got.
fn missing_cards(host: &Host, state: &HostState) -> BTreeMap<IpAddr, MissingCard> {
    let files = NetworkFiles::read(&host.settings.read_files(&[INTERFACES]).unwrap_or_default());
    let exists = |name: &str| host.inspector.interface(name).is_some();
    let listed = listed_addresses(state).filter_map(|text| text.parse().ok());
    listed.filter_map(|address| Some((address, files.missing_card(address, exists)?))).collect()
}

/// Asks for the routes to the neighbours only while a link is down.
fn routes(host: &Host, state: &HostState) -> BTreeMap<IpAddr, Route> {
    let mut routes = BTreeMap::new();
    if state.corosync.iter().flat_map(|it| it.links.values()).all(|is_up| *is_up) {
        return routes;
    }
    for (address, from) in link_addresses(state) {
        let Ok(network) = address.cidr.parse::<IpNet>() else { continue };
        let listed = listed_addresses(state).filter_map(|text| text.parse::<IpAddr>().ok());
        let neighbours = listed.filter(|to| *to != from && network.contains(to));
        routes.extend(neighbours.filter_map(|to| Some((to, host.inspector.route(from, to)?))));
    }
    routes
}

/// The host's addresses that corosync.conf lists. With a name in the nodelist, any may be listed.
pub fn link_addresses(state: &HostState) -> impl Iterator<Item = (&InterfaceAddress, IpAddr)> {
    let listed: BTreeSet<Option<IpAddr>> =
        listed_addresses(state).map(|text| text.parse().ok()).collect();
    let own = state.addresses.iter().filter_map(|address| Some((address, address.ip()?)));
    own.filter(move |(_, ip)| listed.contains(&Some(*ip)) || listed.contains(&None))
}

/// The file on disk, if corosync does not run it.
pub fn unloaded_file(state: &HostState) -> Option<&ConfFile> {
    state.disk_conf.as_ref().filter(|file| {
        state.corosync.is_none()
            || Some(file.version().unwrap_or_default()) != state.running_version()
    })
}

/// corosync's reason to refuse a file. Runs a program.
pub fn refusal(host: &Host, file: &ConfFile) -> Option<String> {
    match host.corosync.check(&String::from_utf8_lossy(file)) {
        Err(HostError::ConfigRejected(CommandError::Failed { status, stderr, .. })) => {
            Some(stderr.unwrap_or_else(|| status.to_string()))
        }
        Ok(()) | Err(_) => None,
    }
}

/// Asks by ARP whether other machines use the host's link addresses.
pub fn duplicates(host: &Host, state: &HostState) -> BTreeMap<IpAddr, String> {
    let path = |(address, ip): (_, IpAddr)| NetworkPath {
        nic: address,
        from: ip,
        address: ip,
        limits: Limits::default(),
    };
    let own: Vec<_> =
        link_addresses(state).map(|(address, ip)| path((address.interface.as_str(), ip))).collect();
    let claimed = host.network.survey(&[], &own).claimed;
    own.iter().zip(claimed).filter_map(|(path, mac)| Some((path.address, mac.ok()??))).collect()
}

/// Finds the links whose answers arrive on another interface than the one with the link's address. A
/// node with crossed cables causes that on every other node, so only what all peers show counts.
pub fn stray_arrivals(host: &Host, state: &HostState) -> BTreeMap<LinkNumber, String> {
    const PEERS: usize = 2;
    let me = state.corosync.as_ref().and_then(|corosync| corosync.local);
    let Some((config, me)) = config(state).filter(|it| it.links().len() > 1).zip(me) else {
        return BTreeMap::new();
    };
    let all = asks(config, None, me);
    let limits = BTreeMap::new();
    let of_link = |link: LinkNumber| {
        let requests = all.iter().filter(|request| request.link == link).take(PEERS);
        let paths: Vec<_> =
            requests.filter_map(|it| it.way(&state.addresses, &limits).ok()).collect();
        let arrivals: BTreeSet<_> = paths.iter().map(|path| host.network.arrival(path)).collect();
        let only = arrivals.first().filter(|_| arrivals.len() == 1)?.clone()?;
        (only != paths.first()?.nic).then_some((link, only))
    };
    config.links().into_iter().filter_map(of_link).collect()
}

/// A full queue drops large packets first, whatever the MTU is.
fn is_congested(found: &Measured) -> bool {
    found.lost_per_mille() > MOST_LOSS_FOR_SIZES
        || found.round_trips().is_some_and(|trips| trips.median_us > LONGEST_TRIP_FOR_SIZES_US)
}

/// Sends small and large packets on these paths. One that cannot be tested has no result.
pub fn test_paths(host: &Host, paths: &[PathRequest], addresses: &[InterfaceAddress]) -> PathTests {
    let result = |found: Result<Reach, PathError>| {
        let large = match found {
            Ok(Reach::Ping(found) | Reach::Tcp(found)) => {
                found.large.filter(|_| !is_congested(&found))
            }
            Ok(Reach::Neighbour(large)) => Some(large),
            Ok(Reach::Absent | Reach::Unknown) => return Some(PathTest::Silent),
            Err(PathError::Survey(HostError::NoRoute { .. })) => return Some(PathTest::NoRoute),
            Err(_) => return None,
        };
        Some(
            large
                .filter(|large| large.fault().is_some())
                .map_or(PathTest::Answers, PathTest::OnlySmall),
        )
    };
    let found = paths.iter().zip(measured(host, paths, addresses, &BTreeMap::new()));
    found.filter_map(|(path, found)| Some(((path.link, path.node), result(found)?))).collect()
}

#[cfg(test)]
mod tests;
