//! Leader election with a `Lease`, as in client-go. Only the leader may write.
//!
//! Only local monotonic time is used: a lease expires when this process has seen no change to it
//! for its duration. Leadership is not fencing, because a suspended process still believes that it
//! leads when it resumes. The agents stop a stale leader: each records the highest change number in
//! its state file (ledger), and refuses older changes.

use std::sync::Arc;
use std::time::Duration;

use jiff::Timestamp;
use k8s_openapi::api::coordination::v1::{Lease, LeaseSpec};
use k8s_openapi::apimachinery::pkg::apis::meta::v1::MicroTime;
use kube::api::{ObjectMeta, PostParams};
use kube::{Api, Client};
use pvecm_crds::decode::Decoded;
use pvecm_crds::restore_detection::Revision;
use tokio::sync::watch;
use tokio::time::{Instant, sleep, timeout};

use crate::heartbeat::Heartbeats;

/// The name of the lease. The chart's Role refers to it.
pub const LEASE: &str = pvecm_crds::LEADER_LEASE;

/// A lease expires just after its duration, not exactly at it.
const INSTANT: Duration = Duration::from_millis(1);

/// The highest `--lease-duration`. A longer duration in the Lease is not waited for.
pub const MAX_LEASE_SECONDS: u32 = 600;

/// The timings of leader election.
#[derive(Debug, Clone, Copy)]
pub struct LeaseTimes {
    /// The time without a renewal after which the lease expires.
    pub duration: Duration,
    /// The time without a renewal after which the leader stops writing.
    pub renew_deadline: Duration,
    /// The interval between attempts.
    pub retry_period: Duration,
}

/// This process's hold on the lease.
#[derive(Debug, Clone, Copy, Default)]
struct LeaseState {
    /// The deadline for writes.
    until: Option<Instant>,
    /// Incremented whenever this process becomes the leader, also after its own lease expired.
    term: u64,
}

impl LeaseState {
    fn holds(&self) -> bool {
        self.until.is_some_and(|until| Instant::now() < until)
    }
}

/// Whether this process may write, asked before every write.
#[derive(Debug, Clone)]
pub struct Leadership {
    held: watch::Receiver<LeaseState>,
    /// The last term that [`Leadership::gained`] reported.
    reported: u64,
}

impl Leadership {
    const fn new(held: watch::Receiver<LeaseState>) -> Self {
        Self { held, reported: 0 }
    }

    /// Whether this process holds the lease at this moment.
    pub fn holds(&self) -> bool {
        self.held.borrow().holds()
    }

    /// Resolves when this process becomes the leader. A lease that expired briefly and was renewed
    /// counts too, because triggers in that gap were dropped.
    pub async fn gained(&mut self) -> Option<()> {
        let reported = self.reported;
        let held = self.held.wait_for(|held| held.term != reported && held.until.is_some()).await;
        self.reported = held.ok()?.term;
        Some(())
    }

    /// Returns a handle that counts as the leader for a day, without an election.
    #[cfg(test)]
    pub fn always() -> Self {
        let until = Some(Instant::now() + Duration::from_hours(24));
        Self::new(watch::channel(LeaseState { until, term: 1 }).1)
    }

    /// Returns the handle of a standby replica, which is not the leader.
    #[cfg(test)]
    pub fn never() -> Self {
        Self::new(watch::channel(LeaseState::default()).1)
    }
}

/// The last observed lease record, and when it was first seen.
#[derive(Debug, Clone)]
struct ObservedLease {
    spec: LeaseSpec,
    version: Option<String>,
    at: Instant,
}

/// What to do with the lease now.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Move {
    Create,
    Renew,
    TakeOver,
    Release,
    Wait,
}

/// Acquires and renews the lease for this process.
#[derive(Debug)]
pub struct Claim {
    api: Api<Lease>,
    identity: String,
    times: LeaseTimes,
    seen: Option<ObservedLease>,
    held: watch::Sender<LeaseState>,
    revision: Revision,
    restores: watch::Sender<u64>,
    /// The lease is polled constantly, so it shows first when the API server fails and returns.
    outage_began: Option<Instant>,
    beats: Arc<Heartbeats>,
}

impl Claim {
    /// Creates a candidate that does not hold the lease yet, and its [`Leadership`] handle.
    pub fn new(
        client: Client,
        namespace: &str,
        identity: String,
        times: LeaseTimes,
    ) -> (Self, Leadership) {
        let (held, leadership) = watch::channel(LeaseState::default());
        let api = Api::namespaced(client, namespace);
        let revision = Revision::default();
        let restores = watch::Sender::new(0);
        let seen = None;
        let outage_began = None;
        let beats = Arc::default();
        let claim =
            Self { api, identity, times, seen, held, revision, restores, outage_began, beats };
        (claim, Leadership::new(leadership))
    }

    /// Returns the agents' heartbeats, which are not blamed for an outage of the API server.
    pub fn heartbeats(&self) -> Arc<Heartbeats> {
        self.beats.clone()
    }

    /// Returns a counter of detected restores of etcd from a backup. They show as a lower
    /// `resourceVersion` of the lease, which is polled constantly.
    pub fn restores(&self) -> watch::Receiver<u64> {
        self.restores.subscribe()
    }

    /// Acquires and renews the lease until `stop` resolves. Does not release it.
    pub async fn keep(&mut self, stop: impl Future<Output = ()>) {
        tokio::pin!(stop);
        loop {
            self.attempt().await;
            let leads = self.held.borrow().until.is_some();
            let pause = if leads {
                crate::backoff::spread(self.times.retry_period)
            } else {
                pause(self.seen.as_ref(), self.times.retry_period, Instant::now())
            };
            tokio::select! {
                () = sleep(pause) => {}
                () = &mut stop => return,
            }
        }
    }

    /// Releases the lease, so that a successor need not wait for it to expire.
    pub async fn release(mut self) {
        let until = self.held.borrow().until;
        self.hold(None);
        if until.is_none() {
            return;
        }
        let released = timeout(self.times.retry_period, self.write(Move::Release)).await;
        let ok = released.is_ok_and(|released| released.is_ok());
        tracing::info!(ok, "lease released");
    }

    /// Tries once to acquire or renew the lease. The deadline counts from before the request,
    /// because the server may have applied it at any time since.
    async fn attempt(&mut self) {
        let started = Instant::now();
        let deadline = started + self.times.renew_deadline;
        let tried = timeout(self.times.renew_deadline / 2, self.try_once()).await;
        let had = self.held.borrow().until;
        let tried = tried.map_err(|_| "no answer".to_owned());
        let tried = tried.and_then(|tried| tried.map_err(|error| crate::chain(&error)));
        if tried.is_err() {
            self.outage_began.get_or_insert(started);
        } else if let Some(began) = self.outage_began.take() {
            self.beats.excuse(began);
        }
        let now = match tried {
            Ok(true) => Some(deadline),
            Ok(false) => None,
            Err(why) => {
                tracing::warn!(why, "lease not renewed");
                had.filter(|until| Instant::now() < *until)
            }
        };
        self.hold(now);
    }

    fn hold(&self, until: Option<Instant>) {
        let mut changed = false;
        self.held.send_modify(|held| {
            changed = held.holds() != until.is_some();
            held.term += u64::from(changed && until.is_some());
            held.until = until;
        });
        if changed {
            tracing::info!(
                leader = until.is_some(),
                identity = self.identity,
                "leadership changed"
            );
        }
    }

    /// Whether this process holds the lease after this try.
    async fn try_once(&mut self) -> Result<bool, kube::Error> {
        // A Lease with fields that cannot be decoded can still be taken over, which replaces them.
        let client = self.api.clone().into_client();
        let api: Api<Decoded<Lease>> =
            Api::namespaced(client, self.api.namespace().unwrap_or_default());
        let lease = api.get_opt(LEASE).await?.map(Decoded::or_partial);
        self.count_restores(lease.as_ref());
        self.look_at(lease, Instant::now());
        let step = decide(self.seen.as_ref(), &self.identity, Instant::now());
        if step == Move::Wait {
            return Ok(false);
        }
        match self.write(step).await {
            Ok(()) => Ok(true),
            // Another replica was first. The next read shows which.
            Err(kube::Error::Api(status)) if status.is_conflict() || status.is_already_exists() => {
                Ok(false)
            }
            Err(error) => Err(error),
        }
    }

    fn count_restores(&mut self, lease: Option<&Lease>) {
        if self.revision.went_back(lease) {
            tracing::warn!("the API server was restored from a backup; listing all objects again");
            self.restores.send_modify(|restores| *restores += 1);
        }
    }

    /// Remembers a record that differs from the last one, with the moment it was seen.
    fn look_at(&mut self, lease: Option<Lease>, now: Instant) {
        let Some(Lease { metadata, spec }) = lease else {
            self.seen = None;
            return;
        };
        let spec = spec.unwrap_or_default();
        let version = metadata.resource_version;
        match &mut self.seen {
            Some(seen) if seen.spec == spec => seen.version = version,
            _ => self.seen = Some(ObservedLease { spec, version, at: now }),
        }
    }

    /// Writes the record for a step, conditional on the last observed version.
    async fn write(&mut self, step: Move) -> Result<(), kube::Error> {
        let seen = self.seen.as_ref();
        let old = seen.map(|seen| &seen.spec);
        let version = (pvecm_crds::VERSION_ANNOTATION.into(), env!("CARGO_PKG_VERSION").into());
        let metadata = ObjectMeta {
            name: Some(LEASE.to_owned()),
            annotations: Some([version].into()),
            resource_version: seen.and_then(|seen| seen.version.clone()),
            ..ObjectMeta::default()
        };
        let spec = Some(record(step, old, &self.identity, self.times.duration));
        let lease = Lease { metadata, spec };
        let written = if step == Move::Create {
            self.api.create(&PostParams::default(), &lease).await?
        } else {
            self.api.replace(LEASE, &PostParams::default(), &lease).await?
        };
        self.look_at(Some(written), Instant::now());
        Ok(())
    }
}

/// Returns the polling delay of a standby replica. It polls twice per renewal, because a renewal
/// that is seen late delays the takeover, and also at the moment of expiry.
fn pause(seen: Option<&ObservedLease>, retry_period: Duration, now: Instant) -> Duration {
    let end = seen.map(|ObservedLease { spec, version: _, at }| *at + duration(spec) + INSTANT);
    let left = end.map(|end| end.duration_since(now)).filter(|left| !left.is_zero());
    (retry_period / 2).min(left.unwrap_or(Duration::MAX))
}

/// Returns how long the holder may go without renewing.
fn duration(spec: &LeaseSpec) -> Duration {
    let seconds = u32::try_from(spec.lease_duration_seconds.unwrap_or(0)).unwrap_or(0);
    Duration::from_secs(seconds.min(MAX_LEASE_SECONDS).into())
}

/// Decides whether to renew this process's lease, take over a free or expired one, or wait.
fn decide(seen: Option<&ObservedLease>, identity: &str, now: Instant) -> Move {
    let Some(ObservedLease { spec, version: _, at }) = seen else { return Move::Create };
    let holder = spec.holder_identity.as_deref().unwrap_or_default();
    if holder == identity {
        Move::Renew
    } else if holder.is_empty() || now.duration_since(*at) > duration(spec) {
        Move::TakeOver
    } else {
        Move::Wait
    }
}

/// The record after a step.
fn record(step: Move, old: Option<&LeaseSpec>, identity: &str, duration: Duration) -> LeaseSpec {
    let now = MicroTime(Timestamp::now());
    let transitions = old.and_then(|old| old.lease_transitions).unwrap_or(0);
    let kept = old.and_then(|old| old.acquire_time.clone()).filter(|_| step == Move::Renew);
    let seconds = i32::try_from(duration.as_secs()).unwrap_or(i32::MAX);
    let released = step == Move::Release;
    LeaseSpec {
        holder_identity: Some(if released { String::new() } else { identity.to_owned() }),
        // client-go marks a released lease with an empty holder and the shortest duration.
        lease_duration_seconds: Some(if released { 1 } else { seconds }),
        acquire_time: Some(kept.unwrap_or_else(|| now.clone())),
        renew_time: Some(now),
        lease_transitions: Some(transitions.saturating_add(i32::from(step == Move::TakeOver))),
        ..LeaseSpec::default()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn seen(holder: &str, at: Instant) -> ObservedLease {
        let spec = LeaseSpec {
            holder_identity: Some(holder.to_owned()),
            lease_duration_seconds: Some(15),
            ..LeaseSpec::default()
        };
        ObservedLease { spec, version: None, at }
    }

    #[tokio::test(start_paused = true)]
    async fn a_foreign_lease_is_taken_only_after_its_duration_without_a_change() {
        let start = Instant::now();
        let other = seen("other", start);
        let after = |secs| decide(Some(&other), "me", start + Duration::from_secs(secs));
        assert_eq!(after(15), Move::Wait);
        assert_eq!(after(16), Move::TakeOver);
        assert_eq!(decide(Some(&seen("", start)), "me", start), Move::TakeOver);
        assert_eq!(decide(Some(&seen("me", start)), "me", start), Move::Renew);
        assert_eq!(decide(None, "me", start), Move::Create);
    }

    #[tokio::test(start_paused = true)]
    async fn a_standby_polls_when_the_lease_expires() {
        let start = Instant::now();
        let period = Duration::from_secs(2);
        let other = seen("other", start);
        let after = |millis| pause(Some(&other), period, start + Duration::from_millis(millis));
        assert_eq!(after(0), Duration::from_secs(1));
        let last = after(14_600);
        assert_eq!(last, Duration::from_millis(401));
        let then = start + Duration::from_millis(14_600) + last;
        assert_eq!(decide(Some(&other), "me", then), Move::TakeOver);
        assert_eq!(
            after(20_000),
            Duration::from_secs(1),
            "another replica was first, or the API server does not answer"
        );
    }

    #[tokio::test(start_paused = true)]
    async fn a_claim_ends_by_itself_at_its_deadline() {
        let until = Some(Instant::now() + Duration::from_secs(10));
        let (sender, receiver) = watch::channel(LeaseState { until, term: 1 });
        let leadership = Leadership::new(receiver);
        assert!(leadership.holds());
        tokio::time::advance(Duration::from_secs(11)).await;
        assert!(!leadership.holds());
        drop(sender);
    }

    #[tokio::test(start_paused = true)]
    async fn a_claim_that_ran_out_and_was_renewed_counts_as_gained_again() {
        let service = tower::service_fn(|_: http::Request<kube::client::Body>| async {
            Ok::<_, std::convert::Infallible>(http::Response::new(kube::client::Body::empty()))
        });
        let times = LeaseTimes {
            duration: Duration::from_secs(15),
            renew_deadline: Duration::from_secs(10),
            retry_period: Duration::from_secs(2),
        };
        let client = Client::new(service, "pve");
        let (claim, mut leadership) = Claim::new(client, "pve", "me".to_owned(), times);
        let in_ten = || Some(Instant::now() + Duration::from_secs(10));
        claim.hold(in_ten());
        assert_eq!(leadership.gained().await, Some(()));
        tokio::time::advance(Duration::from_secs(5)).await;
        claim.hold(in_ten());
        let soon = Duration::from_millis(1);
        assert!(timeout(soon, leadership.gained()).await.is_err(), "it was held all the time");
        tokio::time::advance(Duration::from_secs(11)).await;
        claim.hold(in_ten());
        assert_eq!(timeout(soon, leadership.gained()).await, Ok(Some(())));
    }

    #[test]
    fn a_takeover_counts_a_transition_and_a_renewal_keeps_the_time_of_acquiring() {
        let old = record(Move::Create, None, "me", Duration::from_secs(15));
        let renewed = record(Move::Renew, Some(&old), "me", Duration::from_secs(15));
        assert_eq!(renewed.acquire_time, old.acquire_time);
        assert_eq!(renewed.lease_transitions, Some(0));
        let taken = record(Move::TakeOver, Some(&old), "you", Duration::from_secs(15));
        assert_eq!(taken.lease_transitions, Some(1));
    }

    #[tokio::test(start_paused = true)]
    async fn a_huge_lease_duration_does_not_prevent_a_takeover() {
        let mut record = seen("other", Instant::now());
        record.spec.lease_duration_seconds = Some(i32::MAX);
        let later = Instant::now() + Duration::from_secs(601);
        assert_eq!(decide(Some(&record), "me", later), Move::TakeOver);
    }
}
