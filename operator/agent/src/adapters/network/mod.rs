//! Measures network paths with raw sockets, all in one loop on the calling thread (ADR 14).

mod duplicate;
mod pace;
mod probe;
mod schedule;

use std::net::{IpAddr, SocketAddr, TcpStream};
use std::time::{Duration, Instant};
use std::{io, thread};

use futures::FutureExt;
use futures::future::BoxFuture;
use nix::net::if_::if_indextoname;
use pvecm_core::net::link_quality::{Large, Measured};

use self::duplicate::DuplicateCheck;
use self::pace::Pace;
use self::probe::{Probe, Reply, ethernet};
use self::schedule::{Method, Schedule};
use super::netlink::{self, Route};
use crate::ports::{HostError, Network, NetworkPath, PathReport, PathSurvey, Reach};

/// The interval between any two requests: 4000 per second, whatever the number of paths.
const INTERVAL: Duration = Duration::from_micros(250);
/// The pause between two passes of the loop. The kernel records when a reply arrives, so reading it
/// later changes no result, and saves a wake-up per packet.
const TICK: Duration = Duration::from_millis(2);
/// The number of paths that are measured at once. Each needs up to three file descriptors.
const CONCURRENT_PATHS: usize = 64;

/// How long to wait for the one answer that shows where a link's packets arrive.
const ARRIVAL_TIMEOUT: Duration = Duration::from_millis(200);
/// The TCP connect timeout. It allows for a retransmitted packet.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(3);

/// This host's network interfaces.
#[derive(Debug, Clone, Copy, Default)]
pub struct Interfaces;

impl Network for Interfaces {
    fn survey(&self, ways: &[NetworkPath<'_>], own: &[NetworkPath<'_>]) -> PathSurvey {
        let mut checks: Vec<_> = own.iter().map(DuplicateCheck::start).collect();
        let mut running: Vec<_> = checks.iter_mut().flatten().flatten().collect();
        let mut reports = Vec::new();
        for some in ways.chunks(CONCURRENT_PATHS) {
            let mut meters: Vec<_> = some.iter().map(Meter::start).collect();
            run(meters.iter_mut().flatten().collect(), &mut running);
            reports.extend(meters.into_iter().map(|meter| meter.map(Meter::report)));
        }
        run(Vec::new(), &mut running);
        let claimed = checks.into_iter().map(|check| Ok(check?.and_then(|check| check.other())));
        PathSurvey { ways: reports, claimed: claimed.collect() }
    }

    fn arrival(&self, path: &NetworkPath<'_>) -> Option<String> {
        let probes = [Probe::echo, Probe::syn]
            .map(|open| open(path.from, path.address).and_then(Probe::noting_interfaces).ok());
        for probe in probes.iter().flatten() {
            probe.send(0, None).ok();
        }
        let end = Instant::now() + ARRIVAL_TIMEOUT;
        while Instant::now() < end {
            thread::sleep(TICK);
            if let Some(index) = probes.iter().flatten().find_map(Probe::arrival) {
                return Some(if_indextoname(index).ok()?.to_string_lossy().into_owned());
            }
        }
        None
    }

    fn answers(&self, at: SocketAddr) -> BoxFuture<'_, Result<(), HostError>> {
        async move {
            let connected = TcpStream::connect_timeout(&at, CONNECT_TIMEOUT);
            connected.map(drop).map_err(HostError::Io)
        }
        .boxed()
    }
}

/// Sends and receives until all measurements and checks have ended.
fn run(mut meters: Vec<&mut Meter>, checks: &mut Vec<&mut DuplicateCheck>) {
    let mut pace = Pace::new(INTERVAL, Instant::now());
    while !meters.is_empty() || !checks.is_empty() {
        // The paths take turns, until none has a request or the rate is used up.
        let mut idle = 0;
        while idle < meters.len() && pace.is_due(Instant::now()) {
            idle += 1;
            if meters[0].send() {
                pace.count(Instant::now());
                idle = 0;
            }
            meters.rotate_left(1);
        }
        thread::sleep(TICK);
        meters.retain_mut(|meter| meter.receive());
        checks.retain_mut(|check| check.step());
    }
}

/// The measurement of one path, with its sockets.
struct Meter {
    from: IpAddr,
    to: IpAddr,
    route: Route,
    probes: Vec<(Method, Probe)>,
    schedule: Schedule,
}

impl Meter {
    fn start(path: &NetworkPath<'_>) -> Result<Self, HostError> {
        let from = path.from;
        let to = path.address;
        let route =
            netlink::route(from, to).map_err(|source| HostError::NoRoute { from, source })?;
        let probes = probes(from, to, &route).map_err(|error| {
            let mut own = netlink::addresses().unwrap_or_default().into_iter();
            let is_rejected = own.any(|address| address.ip == from && address.is_rejected);
            if is_rejected { HostError::AddressRejected(from) } else { HostError::RawSocket(error) }
        })?;
        let is_neighbour = probes.iter().any(|(method, _)| *method == Method::Neighbour);
        let schedule = Schedule::new(path.limits, route.mtu, is_neighbour, Instant::now());
        Ok(Self { from, to, route, probes, schedule })
    }

    /// Sends the request that is due. Returns whether there was one.
    fn send(&mut self) -> bool {
        let Some(request) = self.schedule.next(Instant::now()) else { return false };
        if let Some((_, probe)) = self.probes.iter().find(|(method, _)| *method == request.method) {
            // A packet that the local firewall or a full queue drops is lost like any other.
            let _ = probe.send(request.number, request.bytes);
        }
        true
    }

    /// Reads the replies. Returns whether the measurement goes on.
    fn receive(&mut self) -> bool {
        let now = Instant::now();
        for (method, probe) in &self.probes {
            for (reply, at) in probe.receive() {
                let number = if let Reply::Numbered(number) = reply { Some(number) } else { None };
                self.schedule.reply(*method, number, at);
            }
        }
        self.schedule.advance(now);
        self.schedule.result().is_none()
    }

    fn report(self) -> PathReport {
        let mut reach = self.schedule.result().cloned().unwrap_or(Reach::Unknown);
        // A reply that found this host's own socket full has crossed the network.
        let counted = match &mut reach {
            Reach::Ping(measured) => Some((Method::Ping, measured)),
            Reach::Tcp(measured) => Some((Method::Tcp, measured)),
            Reach::Neighbour(_) | Reach::Absent | Reach::Unknown => None,
        };
        if let Some((used, measured)) = counted.filter(|(_, measured)| measured.lost() > 0) {
            let probe = self.probes.iter().find(|(method, _)| *method == used);
            measured.sent -= probe.map_or(0, |(_, probe)| probe.overflows()).min(measured.lost());
        }
        // If a router has announced a lower MTU meanwhile, the kernel fragmented the large packet
        // that passed. knet follows such an announcement too.
        if let Reach::Ping(Measured { large: Some(large), .. })
        | Reach::Tcp(Measured { large: Some(large), .. }) = &mut reach
            && let Ok(Route { mtu, .. }) = netlink::route(self.from, self.to)
            && mtu < large.mtu
        {
            *large = Large { mtu, passes: large.passes.min(Some(mtu)) };
        }
        PathReport { interface: self.route.interface, reach }
    }
}

fn probes(from: IpAddr, to: IpAddr, route: &Route) -> io::Result<Vec<(Method, Probe)>> {
    let mut probes =
        vec![(Method::Ping, Probe::echo(from, to)?), (Method::Tcp, Probe::syn(from, to)?)];
    if let Some(link) = ethernet(&route.interface)?.filter(|_| !route.has_gateway) {
        probes.push((Method::Neighbour, Probe::neighbour(&link, from, to)?));
    }
    Ok(probes)
}
