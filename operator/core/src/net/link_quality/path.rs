//! Checks ping results for a network path against the limits for corosync (duties.md G10, G11).
//!
//! The agent sends the pings. This module evaluates the results and formats the messages.

use super::class::LinkClass;
use super::limits::Limits;
use super::loss::Loss;

/// The results of pinging one address from one interface.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Measured {
    /// The number of small pings that were sent.
    pub sent: u32,
    /// The round-trip time of each reply in microseconds, in order of arrival.
    pub round_trips_us: Vec<u32>,
    /// The result of MTU-sized pings with fragmentation forbidden, if any were sent.
    pub large: Option<Large>,
}

/// The result of pings that fill the route's MTU.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Large {
    /// The route's MTU in bytes.
    pub mtu: u32,
    /// The largest packet size in bytes that got a reply, or `None` if no tested size did.
    pub passes: Option<u32>,
}

impl Large {
    /// Describes a path MTU below the route's MTU. Such a path stalls large messages, and looks
    /// healthy in every other check.
    pub fn fault(self) -> Option<String> {
        let Self { mtu, passes } = self;
        let passing = match passes {
            Some(passes) if passes >= mtu => return None,
            Some(passes) => format!("{passes} bytes get through"),
            None => "only small ones get through".to_owned(),
        };
        Some(format!("packets of {mtu} bytes (the route's MTU) are lost, and {passing}"))
    }
}

/// Round-trip times in microseconds.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct RoundTrips {
    pub median_us: u32,
    /// The 99th percentile.
    pub p99_us: u32,
    /// The maximum.
    pub worst_us: u32,
}

impl Measured {
    /// Whether no ping got a reply.
    pub const fn is_silent(&self) -> bool {
        self.round_trips_us.is_empty()
    }

    /// The round-trip times, or `None` if no ping got a reply.
    pub fn round_trips(&self) -> Option<RoundTrips> {
        let mut sorted = self.round_trips_us.clone();
        sorted.sort_unstable();
        let at = |percent: usize| sorted.get(sorted.len().saturating_sub(1) * percent / 100);
        Some(RoundTrips { median_us: *at(50)?, p99_us: *at(99)?, worst_us: *sorted.last()? })
    }

    /// The number of small pings without a reply.
    pub fn lost(&self) -> u32 {
        let answered = u32::try_from(self.round_trips_us.len()).unwrap_or(u32::MAX);
        self.sent.saturating_sub(answered)
    }

    /// The count from which loss is judged.
    pub fn loss(&self) -> Loss {
        Loss { lost: self.lost(), sent: self.sent }
    }

    /// The packet loss in thousandths.
    pub fn lost_per_mille(&self) -> u32 {
        let lost = u64::from(self.lost()) * 1000 / u64::from(self.sent.max(1));
        u32::try_from(lost).unwrap_or(u32::MAX)
    }

    /// Classifies the path.
    pub fn class(&self, limits: Limits) -> LinkClass {
        let Some(RoundTrips { median_us, .. }) = self.round_trips() else {
            return LinkClass::Broken;
        };
        if self.loses(limits).is_some() || self.mtu_fault().is_some() {
            LinkClass::Lossy
        } else if u64::from(median_us) > limits.slow_us() {
            LinkClass::Slow
        } else {
            LinkClass::Good
        }
    }

    /// Describes every limit that the path exceeds, or returns `None` if it is within all limits.
    pub fn unfit(&self, limits: Limits) -> Option<String> {
        let faults = [self.loses(limits), self.is_slow(limits), self.mtu_fault()];
        let faults: Vec<String> = faults.into_iter().flatten().collect();
        (!faults.is_empty()).then(|| faults.join("; "))
    }

    /// Describes a loss that is far above the limit, on a path that still answers.
    pub fn heavy_loss(&self, limits: Limits) -> Option<String> {
        self.loses(limits).filter(|_| !self.is_silent() && self.loss().is_heavy(limits))
    }

    fn loses(&self, limits: Limits) -> Option<String> {
        self.loss().exceeds(limits).then(|| limits.lost(self.lost().into(), self.sent.into()))
    }

    fn is_slow(&self, limits: Limits) -> Option<String> {
        let RoundTrips { median_us, p99_us, worst_us } = self.round_trips()?;
        (u64::from(median_us) > u64::from(limits.round_trip_millis) * 1000).then(|| {
            format!(
                "median latency is {}, above the limit of {} ms (p99 {}, worst {})",
                millis(median_us),
                limits.round_trip_millis,
                millis(p99_us),
                millis(worst_us)
            )
        })
    }

    fn mtu_fault(&self) -> Option<String> {
        self.large?.fault()
    }
}

pub(super) fn millis(micros: impl Into<u64>) -> String {
    let micros = micros.into();
    format!("{}.{} ms", micros / 1000, micros % 1000 / 100)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The result of 200 pings from an interface with an MTU of 1500 bytes.
    fn measured(lost: usize, round_trip_us: u32) -> Measured {
        Measured {
            sent: 200,
            round_trips_us: vec![round_trip_us; 200 - lost],
            large: Some(Large { mtu: 1500, passes: Some(1500) }),
        }
    }

    #[test]
    fn one_packet_in_a_hundred_may_be_lost() {
        assert_eq!(measured(2, 100).unfit(Limits::default()), None);
        let message = measured(3, 100).unfit(Limits::default()).unwrap();
        assert_eq!(message, "packet loss is 1.5% (3 of 200), above the limit of 1%");
        let generous = Limits { loss_percent: 2, ..Limits::default() };
        assert_eq!(measured(3, 100).unfit(generous), None);
        assert!(measured(200, 0).is_silent() && !measured(199, 0).is_silent());
    }

    #[test]
    fn the_latency_limit_applies_to_the_median() {
        assert_eq!(measured(0, 10_000).unfit(Limits::default()), None);
        let mut slow = measured(0, 10_001);
        slow.round_trips_us[0] = 55_555;
        let message =
            "median latency is 10.0 ms, above the limit of 10 ms (p99 10.0 ms, worst 55.5 ms)";
        assert_eq!(slow.unfit(Limits::default()).unwrap(), message);
        let far = Limits { round_trip_millis: 11, ..Limits::default() };
        assert_eq!(slow.unfit(far), None);
        let mut single = measured(0, 100);
        single.round_trips_us[7] = 900_000;
        assert_eq!(single.unfit(Limits::default()), None, "one late reply does not count");
    }

    #[test]
    fn the_worst_fault_determines_the_class() {
        let class = |measured: Measured| measured.class(Limits::default());
        assert_eq!(class(measured(2, 5_000)), LinkClass::Good);
        assert_eq!(class(measured(2, 5_001)), LinkClass::Slow);
        assert_eq!(class(measured(3, 9_000)), LinkClass::Lossy);
        let large = Some(Large { mtu: 1500, passes: Some(1400) });
        assert_eq!(class(Measured { large, ..measured(0, 100) }), LinkClass::Lossy);
        assert_eq!(class(measured(200, 0)), LinkClass::Broken);
    }

    #[test]
    fn reports_a_low_path_mtu_together_with_other_faults() {
        let with =
            |passes| Measured { large: Some(Large { mtu: 9000, passes }), ..measured(9, 100) };
        let message = |passes| with(passes).unfit(Limits::default()).unwrap();
        assert!(!message(Some(9000)).contains("MTU"));
        let loss = "packet loss is 4.5% (9 of 200), above the limit of 1%; packets of 9000 bytes \
                    (the route's MTU) are lost, and";
        assert_eq!(message(Some(1500)), format!("{loss} 1500 bytes get through"));
        assert_eq!(message(None), format!("{loss} only small ones get through"));
    }
}
