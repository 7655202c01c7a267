//! The course of one path's measurement, without I/O: find a request that the peer answers, count
//! the replies to small packets, and then try large ones.

use std::time::{Duration, Instant};

use pvecm_core::net::link_quality::{Large, Limits, Loss, Measured};

use super::pace::Pace;
use crate::ports::Reach;

/// The interval between the packets that measure loss.
const INTERVAL: Duration = Duration::from_millis(1);
/// The interval between the attempts to get a first reply, and their number. They outlast the
/// second after which the kernel repeats a lost ARP request.
const ATTEMPT_INTERVAL: Duration = Duration::from_millis(100);
const ATTEMPTS: u32 = 14;
/// The number of attempts with ping alone.
const PING_ONLY: u32 = 3;
/// How long to wait for the last reply to small packets and for the reply to a large one, in
/// addition to twice the longest round trip.
const SMALL_TIMEOUT: Duration = Duration::from_millis(200);
const LARGE_TIMEOUT: Duration = Duration::from_millis(100);
/// TCP repeats a lost reply after a second, which would hide the loss.
const TCP_REPEATS_AFTER: Duration = Duration::from_millis(900);
/// How often a packet of the route's MTU is tried.
const MTU_TRIES: usize = 5;
/// Common MTUs in bytes. Each is tried twice if packets of the route's MTU are lost.
const COMMON_MTUS: [u32; 6] = [4000, 1500, 1492, 1450, 1400, 1280];

/// A kind of request, in the order of preference.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Method {
    Ping,
    Tcp,
    Neighbour,
}

/// A request to send.
#[derive(Debug, Clone, Copy)]
pub(super) struct Request {
    pub method: Method,
    pub number: u16,
    /// The size of a large packet.
    pub bytes: Option<u32>,
}

#[derive(Debug)]
struct Sent {
    request: Request,
    at: Instant,
    round_trip: Option<Duration>,
}

#[derive(Debug)]
enum Phase {
    /// The remaining attempts and their times, the next one last.
    Finding(Vec<(Instant, Method)>),
    /// `first` is the number of the first small packet.
    Counting {
        method: Method,
        first: usize,
        remaining: u32,
    },
    /// `sizes` has the remaining sizes, the next one last.
    Sizing {
        method: Method,
        small: Measured,
        sizes: Vec<u32>,
    },
    Done(Reach),
}

/// The state of one path's measurement.
#[derive(Debug)]
pub(super) struct Schedule {
    limits: Limits,
    mtu: u32,
    /// Whether the peer is on the same Ethernet segment.
    is_neighbour: bool,
    phase: Phase,
    sent: Vec<Sent>,
    worst: Duration,
    pace: Pace,
    /// All replies that arrived before this time have been recorded.
    received_until: Instant,
}

impl Schedule {
    pub fn new(limits: Limits, mtu: u32, is_neighbour: bool, now: Instant) -> Self {
        let attempt = |attempt: u32| {
            let tcp = (attempt >= PING_ONLY).then_some(Method::Tcp);
            // Switches that inspect ARP limit its rate.
            let neighbour = tcp.filter(|_| is_neighbour && attempt.is_multiple_of(3));
            let methods = [Some(Method::Ping), tcp, neighbour.map(|_| Method::Neighbour)];
            methods.into_iter().flatten().map(move |how| (now + ATTEMPT_INTERVAL * attempt, how))
        };
        Self {
            limits,
            mtu,
            is_neighbour,
            phase: Phase::Finding((0..ATTEMPTS).flat_map(attempt).rev().collect()),
            sent: Vec::new(),
            worst: Duration::ZERO,
            pace: Pace::new(INTERVAL, now),
            received_until: now,
        }
    }

    /// The result, once the measurement has ended.
    pub const fn result(&self) -> Option<&Reach> {
        if let Phase::Done(reach) = &self.phase { Some(reach) } else { None }
    }

    /// Returns the request that is due, and records it as sent.
    pub fn next(&mut self, now: Instant) -> Option<Request> {
        let follows_large = self.sent.last().is_some_and(|last| last.request.bytes.is_some());
        if !self.pace.is_due(now) || (follows_large && !self.has_waited(LARGE_TIMEOUT)) {
            return None;
        }
        let (method, bytes) = match &mut self.phase {
            Phase::Finding(attempts) => (attempts.pop_if(|(at, _)| *at <= now)?.1, None),
            Phase::Counting { method, remaining, .. } => {
                *remaining = remaining.checked_sub(1)?;
                (*method, None)
            }
            Phase::Sizing { method, sizes, .. } => (*method, Some(sizes.pop()?)),
            Phase::Done(_) => return None,
        };
        let number = u16::try_from(self.sent.len()).unwrap_or(u16::MAX);
        let request = Request { method, number, bytes };
        self.sent.push(Sent { request, at: now, round_trip: None });
        self.pace.count(now);
        Some(request)
    }

    /// Records a reply. One without a number answers the last request of its kind.
    pub fn reply(&mut self, method: Method, number: Option<u16>, at: Instant) {
        let is_meant = |sent: &&mut Sent| {
            sent.request.method == method && number.is_none_or(|n| n == sent.request.number)
        };
        let Some(sent) = self.sent.iter_mut().rfind(is_meant) else { return };
        let round_trip = at.saturating_duration_since(sent.at);
        if sent.round_trip.is_some() || (method == Method::Tcp && round_trip > TCP_REPEATS_AFTER) {
            return;
        }
        sent.round_trip = Some(round_trip);
        // The first requests wait for ARP.
        if !matches!(self.phase, Phase::Finding(_)) {
            self.worst = self.worst.max(round_trip);
        }
    }

    /// Ends the current phase if it is complete. All replies that arrived before `received_until`
    /// must have been recorded, so that a process that was not scheduled sees no loss.
    pub fn advance(&mut self, received_until: Instant) {
        self.received_until = received_until;
        let next = match &self.phase {
            Phase::Finding(attempts) => self.after_finding(attempts.is_empty()),
            Phase::Counting { method, first, remaining: 0 } => self.after_round(*method, *first),
            Phase::Sizing { method, small, sizes } => self.after_sizing(*method, small, sizes),
            Phase::Counting { .. } | Phase::Done(_) => None,
        };
        if let Some(next) = next {
            self.phase = next;
        }
    }

    fn after_finding(&self, has_tried_all: bool) -> Option<Phase> {
        Some(match self.answered().map(|request| request.method).min() {
            Some(method @ (Method::Ping | Method::Tcp)) => {
                let remaining = Loss::default().packets_needed(self.limits);
                Phase::Counting { method, first: self.sent.len(), remaining }
            }
            Some(Method::Neighbour) | None if !has_tried_all || !self.has_waited(SMALL_TIMEOUT) => {
                return None;
            }
            Some(Method::Neighbour) => self.sizing(Method::Neighbour, Measured::default()),
            None if self.is_neighbour => Phase::Done(Reach::Absent),
            None => Phase::Done(Reach::Unknown),
        })
    }

    fn after_round(&self, method: Method, first: usize) -> Option<Phase> {
        let sent = &self.sent[first..];
        let micros = |time: Duration| u32::try_from(time.as_micros()).unwrap_or(u32::MAX);
        let small = Measured {
            sent: u32::try_from(sent.len()).unwrap_or(u32::MAX),
            round_trips_us: sent.iter().filter_map(|sent| sent.round_trip).map(micros).collect(),
            large: None,
        };
        if small.lost() > 0 && !self.has_waited(SMALL_TIMEOUT) {
            return None;
        }
        Some(match small.loss().packets_needed(self.limits) {
            0 => self.sizing(method, small),
            remaining => Phase::Counting { method, first, remaining },
        })
    }

    fn sizing(&self, method: Method, small: Measured) -> Phase {
        let smaller = COMMON_MTUS.into_iter().filter(|bytes| *bytes < self.mtu);
        let sizes = [self.mtu; MTU_TRIES].into_iter().chain(smaller.flat_map(|bytes| [bytes; 2]));
        Phase::Sizing { method, small, sizes: sizes.rev().collect() }
    }

    fn after_sizing(&self, method: Method, small: &Measured, sizes: &[u32]) -> Option<Phase> {
        let passes = self.answered().filter_map(|request| request.bytes).max();
        if passes.is_none() && !(sizes.is_empty() && self.has_waited(LARGE_TIMEOUT)) {
            return None;
        }
        let large = Large { mtu: self.mtu, passes };
        let measured = Measured { large: Some(large), ..small.clone() };
        Some(Phase::Done(match method {
            Method::Ping => Reach::Ping(measured),
            Method::Tcp => Reach::Tcp(measured),
            Method::Neighbour => Reach::Neighbour(large),
        }))
    }

    fn answered(&self) -> impl Iterator<Item = Request> {
        self.sent.iter().filter(|sent| sent.round_trip.is_some()).map(|sent| sent.request)
    }

    /// Whether the reply to the last request is overdue.
    fn has_waited(&self, timeout: Duration) -> bool {
        let overdue = |last: &Sent| self.received_until >= last.at + timeout + 2 * self.worst;
        self.sent.last().is_none_or(overdue)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Measures a path with an MTU of 9000, and returns the result and its time in milliseconds.
    fn measure(is_neighbour: bool, answers: impl Fn(Request) -> bool) -> (Reach, u64) {
        let start = Instant::now();
        let mut schedule = Schedule::new(Limits::default(), 9000, is_neighbour, start);
        let result = (0..10_000).find_map(|millis| {
            let now = start + Duration::from_millis(millis);
            schedule.advance(now);
            if let Some(request) = schedule.next(now).filter(|request| answers(*request)) {
                let number = (request.method != Method::Neighbour).then_some(request.number);
                schedule.reply(request.method, number, now + Duration::from_micros(100));
            }
            Some((schedule.result()?.clone(), millis))
        });
        result.expect("every measurement ends")
    }

    fn counted(sent: u32, answered: usize, passes: Option<u32>) -> Measured {
        let large = Some(Large { mtu: 9000, passes });
        Measured { sent, round_trips_us: vec![100; answered], large }
    }

    #[test]
    fn a_sound_path_needs_one_round_and_no_timeout() {
        assert_eq!(measure(true, |_| true), (Reach::Ping(counted(140, 140, Some(9000))), 142));
    }

    #[test]
    fn an_unclear_loss_gets_another_round() {
        let (reach, _) = measure(true, |request| !(10..13).contains(&request.number));
        assert_eq!(reach, Reach::Ping(counted(280, 277, Some(9000))));
    }

    #[test]
    fn finds_the_largest_common_size_that_passes() {
        let below = |limit| measure(true, |request| request.bytes.is_none_or(|b| b <= limit)).0;
        assert_eq!(below(1496), Reach::Ping(counted(140, 140, Some(1492))));
        assert_eq!(below(1000), Reach::Ping(counted(140, 140, None)));
    }

    #[test]
    fn a_peer_that_drops_ping_is_measured_by_what_it_answers() {
        let from = |best| measure(true, |request| request.method >= best).0;
        assert_eq!(from(Method::Tcp), Reach::Tcp(counted(140, 140, Some(9000))));
        let large = Large { mtu: 9000, passes: Some(9000) };
        assert_eq!(from(Method::Neighbour), Reach::Neighbour(large));
    }

    #[test]
    fn silence_proves_absence_only_on_the_same_segment() {
        assert_eq!(measure(true, |_| false).0, Reach::Absent);
        assert_eq!(measure(false, |_| false).0, Reach::Unknown);
    }
}
