//! The work queue. It reconciles many objects concurrently, but each object only once at a time.
//!
//! It uses kube's scheduler instead of its `Controller`. Reconciles are triggered by name, so a
//! deleted object gets one too and a relist never supplies a stale object. A panic ends only one
//! reconcile.

use std::collections::{HashSet, VecDeque};
use std::fmt::Display;
use std::future::pending;
use std::hash::Hash;
use std::iter;
use std::panic::AssertUnwindSafe;
use std::pin::pin;
use std::time::Duration;

use futures::{FutureExt, StreamExt, stream};
use kube::runtime::scheduler::{ScheduleRequest, scheduler};
use tokio::sync::mpsc::{UnboundedReceiver, UnboundedSender, unbounded_channel};
use tokio::task::JoinSet;
use tokio::time::Instant;

/// The minimum gap between two reconciles of an object. Hosts often report at the same time, and
/// one reconcile can handle all their updates.
pub const REST: Duration = Duration::from_millis(50);

/// A reconcile that asks for the next one within this time expects to continue at any moment. No
/// gap follows it.
pub const IMMINENT: Duration = Duration::from_millis(300);

/// The delay after a panic. An immediate retry would hit the same bug.
const AFTER_PANIC: Duration = Duration::from_mins(1);

/// A handle for triggering reconciles.
#[derive(Debug)]
pub struct Triggers<K>(UnboundedSender<ScheduleRequest<K>>);

impl<K> Clone for Triggers<K> {
    fn clone(&self) -> Self {
        Self(self.0.clone())
    }
}

impl<K> Triggers<K> {
    /// Triggers a reconcile now. Does nothing after the queue has shut down.
    pub fn now(&self, key: K) {
        self.at(key, Instant::now());
    }

    /// Schedules a reconcile. An earlier trigger takes precedence.
    pub fn at(&self, message: K, run_at: Instant) {
        let _ = self.0.send(ScheduleRequest { message, run_at });
    }
}

/// The queue of pending reconciles.
#[derive(Debug)]
pub struct Queue<K> {
    triggers: Triggers<K>,
    requests: UnboundedReceiver<ScheduleRequest<K>>,
}

impl<K: Hash + Eq + Clone + Display + Send + Unpin + 'static> Queue<K> {
    /// Creates an empty queue and its trigger handle.
    pub fn new() -> (Self, Triggers<K>) {
        let (sender, requests) = unbounded_channel();
        let triggers = Triggers(sender);
        (Self { triggers: triggers.clone(), requests }, triggers)
    }

    /// Returns the next trigger and its time, for callers that do their own scheduling.
    pub async fn asked(&mut self) -> Option<(K, Instant)> {
        self.requests.recv().await.map(|request| (request.message, request.run_at))
    }

    /// Runs up to `concurrency` reconciles at once until `stop` resolves, and then waits for the
    /// running ones. `work` returns the delay until the object's next resync. Reconciles of one
    /// object are at least [`REST`] apart, unless that delay is [`IMMINENT`].
    pub async fn run<W, F>(self, concurrency: usize, stop: impl Future<Output = ()>, work: W)
    where
        W: Fn(K) -> F,
        F: Future<Output = Option<Duration>> + Send + 'static,
    {
        let Self { triggers, requests } = self;
        let mut stop = pin!(stop);
        let mut waiting = pin!(scheduler(stream::unfold(requests, async |mut requests| {
            requests.recv().await.map(|request| (request, requests))
        })));
        let mut line = Line::<K>::new();
        let mut passes = JoinSet::new();
        loop {
            for key in iter::from_fn(|| line.call()).take(concurrency - passes.len()) {
                passes.spawn(contained(key.clone(), work(key)));
            }
            tokio::select! {
                () = &mut stop => break,
                () = line.one_has_rested() => {}
                Some(key) = waiting.next() => line.join(key),
                Some(done) = passes.join_next() => {
                    // This cannot fail, because the task catches panics and is never aborted.
                    if let Ok((key, back)) = done {
                        if let Some(wait) = back {
                            triggers.at(key.clone(), Instant::now() + wait);
                        }
                        line.end(key, back);
                    }
                }
            }
        }
        while passes.join_next().await.is_some() {}
    }
}

/// A FIFO of ready objects without duplicates. The scheduler would keep them in hash order, where a
/// few busy objects can starve the others.
struct Line<K> {
    order: VecDeque<K>,
    standing: HashSet<K>,
    /// The objects that are being reconciled or are in the gap after that.
    busy: HashSet<K>,
    /// The end of each object's gap, in order.
    resting: VecDeque<(Instant, K)>,
}

impl<K: Hash + Eq + Clone> Line<K> {
    fn new() -> Self {
        Self {
            order: VecDeque::new(),
            standing: HashSet::new(),
            busy: HashSet::new(),
            resting: VecDeque::new(),
        }
    }

    fn join(&mut self, key: K) {
        if self.standing.insert(key.clone()) {
            self.order.push_back(key);
        }
    }

    /// Removes and returns the first object that is not busy.
    fn call(&mut self) -> Option<K> {
        let first = self.order.iter().position(|key| !self.busy.contains(key))?;
        let key = self.order.remove(first)?;
        self.busy.extend(self.standing.take(&key));
        Some(key)
    }

    /// Records the end of a reconcile that returned this resync delay.
    fn end(&mut self, key: K, delay: Option<Duration>) {
        if delay.is_some_and(|delay| delay <= IMMINENT) {
            self.busy.remove(&key);
        } else {
            self.resting.push_back((Instant::now() + REST, key));
        }
    }

    async fn one_has_rested(&mut self) {
        let Some((until, key)) = self.resting.front().cloned() else { return pending().await };
        tokio::time::sleep_until(until).await;
        self.resting.pop_front();
        self.busy.remove(&key);
    }
}

/// Runs one reconcile, and turns a panic into a long delay.
async fn contained<K: Display>(
    key: K,
    pass: impl Future<Output = Option<Duration>>,
) -> (K, Option<Duration>) {
    let back = AssertUnwindSafe(pass).catch_unwind().await.unwrap_or_else(|_| {
        tracing::error!(object = %key, "pass panicked");
        Some(AFTER_PANIC)
    });
    (key, back)
}

#[cfg(test)]
mod tests {
    use std::sync::atomic::{AtomicUsize, Ordering};
    use std::sync::{Arc, Mutex};

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn a_panic_ends_one_reconcile_and_the_object_is_retried() {
        let (queue, triggers) = Queue::new();
        let count = Arc::new(AtomicUsize::new(0));
        let counted = count.clone();
        triggers.now("a".to_owned());
        let stop = tokio::time::sleep(AFTER_PANIC * 3);
        queue
            .run(2, stop, move |_| {
                let counted = counted.clone();
                async move {
                    assert!(
                        counted.fetch_add(1, Ordering::SeqCst) > 0,
                        "the first reconcile panics"
                    );
                    None
                }
            })
            .await;
        assert_eq!(count.load(Ordering::SeqCst), 2);
    }

    #[tokio::test(start_paused = true)]
    async fn never_reconciles_an_object_concurrently_or_loses_a_trigger() {
        let (queue, triggers) = Queue::new();
        let running = Arc::new(AtomicUsize::new(0));
        let count = Arc::new(AtomicUsize::new(0));
        let again = triggers.clone();
        let inside = running.clone();
        let total = count.clone();
        triggers.now("a".to_owned());
        queue
            .run(8, tokio::time::sleep(Duration::from_mins(1)), move |key| {
                let again = again.clone();
                let inside = inside.clone();
                let total = total.clone();
                async move {
                    assert_eq!(inside.fetch_add(1, Ordering::SeqCst), 0, "two at once");
                    if total.fetch_add(1, Ordering::SeqCst) == 0 {
                        again.now(key);
                    }
                    tokio::time::sleep(Duration::from_secs(1)).await;
                    inside.fetch_sub(1, Ordering::SeqCst);
                    None
                }
            })
            .await;
        assert_eq!(count.load(Ordering::SeqCst), 2);
    }

    /// Otherwise clusters with constant updates would starve the change of another cluster.
    #[tokio::test(start_paused = true)]
    async fn no_object_runs_twice_while_another_waits() {
        let (queue, triggers) = Queue::new();
        (0..100).for_each(|key| triggers.now(key));
        let looks = Mutex::new(Vec::new());
        let passes = queue.run(2, tokio::time::sleep(Duration::from_secs(60)), |key: u32| {
            looks.lock().unwrap().push(key);
            tokio::time::sleep(Duration::from_secs(1)).map(|()| Some(Duration::ZERO))
        });
        passes.await;
        let first: HashSet<_> = looks.lock().unwrap()[..100].iter().copied().collect();
        assert_eq!(first.len(), 100);
    }

    #[tokio::test(start_paused = true)]
    async fn runs_the_first_trigger_at_once_and_batches_the_rest() {
        let (queue, triggers) = Queue::new();
        let begun = Instant::now();
        let looks = Arc::new(Mutex::new(Vec::new()));
        let news = async {
            for millis in [0, 1, 2, 10, 49] {
                tokio::time::sleep_until(begun + Duration::from_millis(millis)).await;
                triggers.now("a".to_owned());
            }
        };
        let seen = looks.clone();
        let passes = queue.run(8, tokio::time::sleep(Duration::from_secs(1)), move |_| {
            seen.lock().unwrap().push(begun.elapsed());
            async { None }
        });
        tokio::join!(passes, news);
        let looks = looks.lock().unwrap().clone();
        assert_eq!(looks.len(), 2, "{looks:?}");
        assert!(looks[0] < REST && looks[1] >= looks[0] + REST, "{looks:?}");
    }

    #[tokio::test(start_paused = true)]
    async fn no_gap_follows_a_reconcile_that_expects_to_continue() {
        let (queue, triggers) = Queue::new();
        let begun = Instant::now();
        let looks = Mutex::new(Vec::new());
        triggers.now("a".to_owned());
        let report = tokio::time::sleep(REST / 5).map(|()| triggers.now("a".to_owned()));
        let passes = queue.run(8, tokio::time::sleep(Duration::from_secs(1)), |_| {
            let mut looks = looks.lock().unwrap();
            looks.push(begun.elapsed());
            std::future::ready((looks.len() == 1).then_some(IMMINENT))
        });
        tokio::join!(passes, report);
        let looks = looks.into_inner().unwrap();
        assert!(looks.len() == 2 && looks[1] < REST, "{looks:?}");
    }
}
