//! Runs the passes: one at a time per object, many objects at once, and each object comes back at its
//! own time.
//!
//! Built on kube's scheduler instead of its `Controller`: passes are started by name, so an object that
//! has vanished gets one too, a relist never runs a pass with an old object, and a panic ends one pass
//! and not the stream.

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

/// How long an object rests after its pass. Hosts report what they all see at the same time, and one look at
/// their words together is worth as much as one look at each.
pub const REST: Duration = Duration::from_millis(50);

/// How long an object rests after a pass that panicked: a bug will still be there at once.
const AFTER_PANIC: Duration = Duration::from_mins(1);

/// Where passes are asked for.
#[derive(Debug)]
pub struct Triggers<K>(UnboundedSender<ScheduleRequest<K>>);

impl<K> Clone for Triggers<K> {
    fn clone(&self) -> Self {
        Self(self.0.clone())
    }
}

impl<K> Triggers<K> {
    /// Asks for a pass now. A queue that has ended takes no more, which is right at the end.
    pub fn now(&self, key: K) {
        self.at(key, Instant::now());
    }

    /// Asks for a pass at a moment, or earlier if somebody else does.
    pub fn at(&self, message: K, run_at: Instant) {
        let _ = self.0.send(ScheduleRequest { message, run_at });
    }
}

/// What waits for its pass.
#[derive(Debug)]
pub struct Queue<K> {
    triggers: Triggers<K>,
    requests: UnboundedReceiver<ScheduleRequest<K>>,
}

impl<K: Hash + Eq + Clone + Display + Send + Unpin + 'static> Queue<K> {
    /// An empty queue, and where passes are asked for.
    #[must_use]
    pub fn new() -> (Self, Triggers<K>) {
        let (sender, requests) = unbounded_channel();
        let triggers = Triggers(sender);
        (Self { triggers: triggers.clone(), requests }, triggers)
    }

    /// The next pass that was asked for, and its moment: for whoever runs passes in an order of its
    /// own.
    pub async fn asked(&mut self) -> Option<(K, Instant)> {
        self.requests.recv().await.map(|request| (request.message, request.run_at))
    }

    /// Runs passes, `concurrency` of them at once and no two of an object within [`REST`], until `stop`
    /// resolves; waits for those begun.
    /// A pass says when its object comes back without being asked for.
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
                    // Cannot fail: the pass catches its panics, and nobody aborts one.
                    if let Ok((key, back)) = done {
                        if let Some(wait) = back {
                            triggers.at(key.clone(), Instant::now() + wait);
                        }
                        line.rest(key);
                    }
                }
            }
        }
        while passes.join_next().await.is_some() {}
    }
}

/// Objects whose time has come, each once, in the order in which it did. The scheduler would hold them in the order of
/// their hashes, where a few restless objects keep the others waiting for ever.
struct Line<K> {
    order: VecDeque<K>,
    standing: HashSet<K>,
    /// Those that have a pass, or rest from it.
    busy: HashSet<K>,
    /// Until when, in the order in which they had their passes.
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

    /// Takes out the first one that may have a pass.
    fn call(&mut self) -> Option<K> {
        let first = self.order.iter().position(|key| !self.busy.contains(key))?;
        let key = self.order.remove(first)?;
        self.busy.extend(self.standing.take(&key));
        Some(key)
    }

    fn rest(&mut self, key: K) {
        self.resting.push_back((Instant::now() + REST, key));
    }

    async fn one_has_rested(&mut self) {
        let Some((until, key)) = self.resting.front().cloned() else { return pending().await };
        tokio::time::sleep_until(until).await;
        self.resting.pop_front();
        self.busy.remove(&key);
    }
}

/// Runs one pass; a panic becomes a long wait.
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
    async fn a_panic_ends_one_pass_and_the_object_comes_back() {
        let (queue, triggers) = Queue::new();
        let count = Arc::new(AtomicUsize::new(0));
        let counted = count.clone();
        triggers.now("a".to_owned());
        let stop = tokio::time::sleep(AFTER_PANIC * 3);
        queue
            .run(2, stop, move |_| {
                let counted = counted.clone();
                async move {
                    assert!(counted.fetch_add(1, Ordering::SeqCst) > 0, "the first pass panics");
                    None
                }
            })
            .await;
        assert_eq!(count.load(Ordering::SeqCst), 2);
    }

    #[tokio::test(start_paused = true)]
    async fn one_object_never_has_two_passes_at_once_and_no_trigger_is_lost() {
        let (queue, triggers) = Queue::new();
        let running = Arc::new(AtomicUsize::new(0));
        let count = Arc::new(AtomicUsize::new(0));
        let (again, inside, total) = (triggers.clone(), running.clone(), count.clone());
        triggers.now("a".to_owned());
        queue
            .run(8, tokio::time::sleep(Duration::from_mins(1)), move |key| {
                let (again, inside, total) = (again.clone(), inside.clone(), total.clone());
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

    /// The outage: in a fleet some clusters have news all the time, and a change of another one is never carried on.
    #[tokio::test(start_paused = true)]
    async fn nobody_has_a_second_pass_while_another_waits_for_its_first() {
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
    async fn news_at_the_same_time_are_looked_at_together_and_the_first_at_once() {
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
}
