//! Tracks the agents' heartbeats and clock offsets. Liveness depends only on the operator's own
//! clock.
//!
//! A host is connected if its Lease's `renewTime` was seen to change within the lease duration. A
//! Lease seen for the first time may be days old, so the host is `Unknown` until the Lease changes
//! or its duration has passed.
//!
//! A `renewTime` that goes back shows that the API server was restored from a backup. The host's
//! status is then from the backup too, until the agent has published it again.

use std::collections::HashMap;
use std::time::Duration;

use k8s_openapi::api::coordination::v1::Lease;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::MicroTime;
use k8s_openapi::jiff::Timestamp;
use parking_lot::Mutex;
use tokio::time::Instant;

use crate::object_key::HostKey;

/// For a Lease that names no duration: the agents' default heartbeat of 30 s, missed three times.
const USUAL_DURATION: Duration = Duration::from_secs(90);
/// Four times the longest heartbeat that enrolment allows. A host that is off must not stay
/// connected because its Lease names a longer duration.
const MAX_DURATION: Duration = Duration::from_secs(4 * 600);
/// An agent detects a restore with its next renewal, and verifies its status 15 s later. This adds
/// time for the requests.
const REPUBLISHED_WITHIN: Duration = Duration::from_secs(20);

/// A heartbeat that is off by this much shows that the host's clock was set.
const CLOCK_STEP: Duration = Duration::from_secs(20);

/// The state of an agent's heartbeat.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Liveness {
    /// The Lease was renewed within its duration.
    Fresh,
    /// The Lease has expired or does not exist.
    Silent,
    /// The Lease has not been observed for long enough.
    Unknown,
}

/// The progress of a host after a restore of the API server.
#[derive(Debug, Clone, Copy)]
enum Restore {
    /// The agent has not renewed its Lease since.
    Unnoticed,
    /// The agent first renewed its Lease at this time.
    Noticed(Instant),
}

#[derive(Debug, Clone, Copy)]
struct Beat {
    renewed: Timestamp,
    since: Instant,
    moved: bool,
    /// The renewal came from a watch event and not from a list, so its time shows the host's
    /// current clock.
    prompt: bool,
    duration: Duration,
}

impl Beat {
    fn heard(&self, now: Instant) -> Liveness {
        if now.duration_since(self.since) > self.duration {
            Liveness::Silent
        } else if self.moved {
            Liveness::Fresh
        } else {
            Liveness::Unknown
        }
    }

    /// The time on the host's clock. The last heartbeat of an unreachable host is not used: it may
    /// have been delayed, and no later one corrects it.
    fn clock(&self, now: Instant) -> Option<Timestamp> {
        let is_current = self.prompt && self.heard(now) == Liveness::Fresh;
        self.renewed.checked_add(now.duration_since(self.since)).ok().filter(|_| is_current)
    }
}

#[derive(Debug, Default)]
struct Host {
    beat: Option<Beat>,
    restore: Option<Restore>,
    /// The liveness that was last reported.
    reported: Option<Liveness>,
    /// The clock has become known or was set, and that has not been reported.
    has_new_clock: bool,
}

impl Host {
    fn heard(&self, now: Instant) -> Liveness {
        self.beat.map_or(Liveness::Silent, |beat| beat.heard(now))
    }

    fn has_restored_status(&self, now: Instant) -> bool {
        let is_outdated = |restore| match restore {
            Restore::Unnoticed => true,
            Restore::Noticed(at) => now.duration_since(at) < REPUBLISHED_WITHIN,
        };
        self.restore.is_some_and(is_outdated) && self.heard(now) != Liveness::Silent
    }

    fn has_flipped(&self, now: Instant) -> bool {
        self.has_new_clock || self.reported != Some(self.heard(now))
    }
}

/// The last heartbeat of every host.
#[derive(Debug, Default)]
pub struct Heartbeats(Mutex<HashMap<HostKey, Host>>);

impl Heartbeats {
    /// Records a Lease from the watch. If `listed`, it comes from a list and its age is unknown.
    /// Otherwise the host has just created or renewed it.
    pub fn saw(&self, key: &HostKey, lease: &Lease, listed: bool) {
        let Some(spec) = &lease.spec else { return };
        // Enrolment created the Lease, and the agent has not renewed it yet.
        let Some(MicroTime(renewed)) = spec.renew_time else { return };
        let duration = spec
            .lease_duration_seconds
            .and_then(|seconds| u64::try_from(seconds).ok())
            .map_or(USUAL_DURATION, Duration::from_secs)
            .min(MAX_DURATION);
        let mut hosts = self.0.lock();
        let host = hosts.entry(key.clone()).or_default();
        match &mut host.beat {
            Some(beat) if beat.renewed == renewed => beat.duration = duration,
            // This is no heartbeat. A clock that was set back looks the same, for one renewal.
            Some(beat) if renewed < beat.renewed => {
                *beat = Beat { renewed, prompt: false, ..*beat };
                host.restore = Some(Restore::Unnoticed);
            }
            known => {
                if matches!(host.restore, Some(Restore::Unnoticed)) {
                    host.restore = Some(Restore::Noticed(Instant::now()));
                }
                let moved = known.is_some() || !listed;
                let prompt = !listed;
                let expected = known.and_then(|beat| beat.clock(Instant::now()));
                let is_as_expected =
                    |at: Timestamp| at.duration_since(renewed).unsigned_abs() < CLOCK_STEP;
                host.has_new_clock |=
                    prompt && known.is_some() && !expected.is_some_and(is_as_expected);
                *known = Some(Beat { renewed, since: Instant::now(), moved, prompt, duration });
            }
        }
    }

    /// Call when the API server answers again. No agent could renew its Lease since `outage_began`,
    /// so each that was connected then and has missed a renewal is `Unknown`, as after a start.
    pub fn excuse(&self, outage_began: Instant) {
        let now = Instant::now();
        for beat in self.0.lock().values_mut().filter_map(|host| host.beat.as_mut()) {
            // A Lease lasts for three renewals.
            let has_missed_one =
                now.duration_since(beat.since.max(outage_began)) > beat.duration / 3;
            if has_missed_one && beat.heard(outage_began) != Liveness::Silent {
                *beat = Beat { since: now, moved: false, prompt: false, ..*beat };
            }
        }
    }

    /// Forgets a host whose Lease is gone.
    pub fn forget(&self, key: &HostKey) {
        self.0.lock().remove(key);
    }

    /// Returns a host's liveness. A host without a Lease is `Silent`.
    pub fn heard(&self, key: &HostKey) -> Liveness {
        self.0.lock().get(key).map_or(Liveness::Silent, |host| host.heard(Instant::now()))
    }

    /// Whether a host's status may be from a backup, and its agent is about to replace it.
    pub fn has_restored_status(&self, key: &HostKey) -> bool {
        self.0.lock().get(key).is_some_and(|host| host.has_restored_status(Instant::now()))
    }

    /// The current time on a host's own clock, if its heartbeats show it.
    pub fn clock(&self, key: &HostKey) -> Option<Timestamp> {
        self.0.lock().get(key)?.beat?.clock(Instant::now())
    }

    /// Returns how many whole seconds each host's clock is ahead of the majority. The offset is
    /// unknown if the host's last heartbeat came from a list, which hides its age.
    pub fn clocks_ahead(&self, keys: &[HostKey]) -> Vec<Option<i64>> {
        let hosts = self.0.lock();
        let now = Instant::now();
        let clock = |key: &HostKey| Some(hosts.get(key)?.beat?.clock(now)?.as_millisecond());
        let clocks: Vec<_> = keys.iter().map(clock).collect();
        let mut known: Vec<_> = clocks.iter().flatten().copied().collect();
        known.sort_unstable();
        let usual = known.get(known.len().saturating_sub(1) / 2).copied();
        let ahead = |clock: Option<i64>| Some((clock? - usual?) / 1000);
        clocks.into_iter().map(ahead).collect()
    }

    /// Whether a host's liveness has changed since it was last reported.
    pub fn has_flipped(&self, key: &HostKey) -> bool {
        self.0.lock().get(key).is_none_or(|host| host.has_flipped(Instant::now()))
    }

    /// Returns the hosts whose liveness has changed since it was last reported. An expiry causes no
    /// watch event, so it must be polled.
    pub fn flips(&self) -> Vec<HostKey> {
        let hosts = self.0.lock();
        let now = Instant::now();
        hosts.iter().filter(|(_, host)| host.has_flipped(now)).map(|(key, _)| key.clone()).collect()
    }

    /// Like [`Heartbeats::has_flipped`], but also marks the change as reported.
    pub fn report_flip(&self, key: &HostKey) -> bool {
        let mut hosts = self.0.lock();
        let host = hosts.entry(key.clone()).or_default();
        let heard = host.heard(Instant::now());
        std::mem::take(&mut host.has_new_clock) | (host.reported.replace(heard) != Some(heard))
    }
}

#[cfg(test)]
mod tests {
    use k8s_openapi::api::coordination::v1::LeaseSpec;

    use super::*;

    fn lease(second: i64) -> Lease {
        let spec = LeaseSpec {
            renew_time: Some(MicroTime(Timestamp::from_second(second).unwrap())),
            lease_duration_seconds: Some(6),
            ..LeaseSpec::default()
        };
        Lease { spec: Some(spec), ..Lease::default() }
    }

    fn n1() -> HostKey {
        HostKey::new("pve", "n1")
    }

    #[tokio::test(start_paused = true)]
    async fn a_host_is_connected_only_after_its_lease_changes() {
        let beats = Heartbeats::default();
        assert_eq!(beats.heard(&n1()), Liveness::Silent);
        beats.saw(&n1(), &lease(1), true);
        assert_eq!(beats.heard(&n1()), Liveness::Unknown);
        beats.saw(&n1(), &lease(3), false);
        assert_eq!(beats.heard(&n1()), Liveness::Fresh);
        tokio::time::advance(Duration::from_secs(7)).await;
        assert_eq!(beats.heard(&n1()), Liveness::Silent);
    }

    #[tokio::test(start_paused = true)]
    async fn an_outage_of_the_api_server_is_not_blamed_on_an_agent() {
        let beats = Heartbeats::default();
        let n2 = HostKey::new("pve", "n2");
        beats.saw(&n2, &lease(1), false);
        tokio::time::advance(Duration::from_secs(7)).await;
        beats.saw(&n1(), &lease(8), false);
        let outage_began = Instant::now();
        tokio::time::advance(Duration::from_secs(1)).await;
        beats.excuse(outage_began);
        assert_eq!(beats.heard(&n1()), Liveness::Fresh, "it has missed no renewal");
        tokio::time::advance(Duration::from_secs(600)).await;
        beats.excuse(outage_began);
        assert_eq!([beats.heard(&n1()), beats.heard(&n2)], [Liveness::Unknown, Liveness::Silent]);
        tokio::time::advance(Duration::from_secs(7)).await;
        assert_eq!(beats.heard(&n1()), Liveness::Silent, "it has not come back");
    }

    #[tokio::test(start_paused = true)]
    async fn a_lease_that_enrolment_made_is_no_heartbeat() {
        let beats = Heartbeats::default();
        beats.saw(&n1(), &Lease::default(), false);
        assert_eq!(beats.heard(&n1()), Liveness::Silent);
    }

    #[tokio::test(start_paused = true)]
    async fn a_relist_that_brings_the_same_time_is_no_heartbeat() {
        let beats = Heartbeats::default();
        beats.saw(&n1(), &lease(1), false);
        tokio::time::advance(Duration::from_secs(4)).await;
        beats.saw(&n1(), &lease(1), true);
        tokio::time::advance(Duration::from_secs(4)).await;
        assert_eq!(beats.heard(&n1()), Liveness::Silent);
    }

    #[tokio::test(start_paused = true)]
    async fn a_restored_status_is_outdated_until_the_agent_has_had_time_to_replace_it() {
        let beats = Heartbeats::default();
        beats.saw(&n1(), &lease(100), false);
        assert!(!beats.has_restored_status(&n1()));
        beats.saw(&n1(), &lease(1), true);
        for renewal in 1..=5 {
            assert!(beats.has_restored_status(&n1()), "before renewal {renewal}");
            tokio::time::advance(Duration::from_secs(5)).await;
            beats.saw(&n1(), &lease(100 + 5 * renewal), false);
        }
        assert!(!beats.has_restored_status(&n1()));
    }

    #[tokio::test(start_paused = true)]
    async fn a_restore_does_not_connect_a_host_that_is_off() {
        let beats = Heartbeats::default();
        beats.saw(&n1(), &lease(100), false);
        tokio::time::advance(Duration::from_secs(7)).await;
        beats.saw(&n1(), &lease(1), true);
        assert_eq!(beats.heard(&n1()), Liveness::Silent);
        assert!(!beats.has_restored_status(&n1()), "no report will come");
    }

    #[tokio::test(start_paused = true)]
    async fn compares_clocks_with_the_majority() {
        let beats = Heartbeats::default();
        let keys = ["n1", "n2", "n3", "n4"].map(|name| HostKey::new("pve", name));
        for (key, second) in keys.iter().zip([100, 102, 141]) {
            beats.saw(key, &lease(second), false);
            tokio::time::advance(Duration::from_secs(2)).await;
        }
        // A listed Lease may be old.
        beats.saw(&keys[3], &lease(7), true);
        assert_eq!(beats.clocks_ahead(&keys), [Some(0), Some(0), Some(37), None]);
        let two = [keys[2].clone(), keys[0].clone()];
        assert_eq!(beats.clocks_ahead(&two), [Some(37), Some(0)]);
        assert_eq!(beats.clocks_ahead(&keys[3..]), [None]);
    }

    #[tokio::test(start_paused = true)]
    async fn the_clock_of_an_unreachable_host_is_unknown() {
        let beats = Heartbeats::default();
        beats.saw(&n1(), &lease(100), false);
        tokio::time::advance(Duration::from_secs(2)).await;
        assert_eq!(beats.clock(&n1()), Timestamp::from_second(102).ok());
        tokio::time::advance(Duration::from_secs(5)).await;
        assert_eq!(beats.clocks_ahead(&[n1()]), [None]);
    }

    #[tokio::test(start_paused = true)]
    async fn reports_each_transition_once() {
        let beats = Heartbeats::default();
        beats.saw(&n1(), &lease(1), false);
        assert_eq!(beats.flips(), [n1()]);
        assert!(beats.report_flip(&n1()));
        assert!(!beats.has_flipped(&n1()) && !beats.report_flip(&n1()));
        beats.saw(&n1(), &lease(3), false);
        assert!(beats.flips().is_empty());
        tokio::time::advance(Duration::from_secs(7)).await;
        assert_eq!(beats.flips(), [n1()]);
        assert!(beats.report_flip(&n1()));
    }

    #[tokio::test(start_paused = true)]
    async fn a_huge_lease_duration_does_not_keep_a_host_connected() {
        let beats = Heartbeats::default();
        let mut lease = lease(1);
        lease.spec.as_mut().unwrap().lease_duration_seconds = Some(i32::MAX);
        beats.saw(&n1(), &lease, false);
        tokio::time::advance(Duration::from_secs(2401)).await;
        assert_eq!(beats.heard(&n1()), Liveness::Silent);
    }
}
