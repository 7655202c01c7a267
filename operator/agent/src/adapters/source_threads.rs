//! Gives each source its own thread, so that a source that hangs holds up only that thread.

use std::collections::BTreeMap;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::mpsc::{self, Sender};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use crate::ports::{NoAnswer, Request, Source, Sources};

/// The threads of the sources that have been asked.
#[derive(Debug)]
pub struct SourceThreads {
    deadline: Duration,
    threads: Mutex<BTreeMap<Source, SourceThread>>,
}

#[derive(Debug, Clone)]
struct SourceThread {
    /// Each request comes with the channel on which its end is reported.
    requests: Sender<(Request, Sender<()>)>,
    busy_since: Arc<Mutex<Option<Instant>>>,
}

impl Default for SourceThreads {
    fn default() -> Self {
        Self { deadline: Source::DEADLINE, threads: Mutex::default() }
    }
}

impl Sources for SourceThreads {
    fn run(&self, source: Source, request: Request) -> Result<(), NoAnswer> {
        let thread = lock(&self.threads).entry(source).or_insert_with(SourceThread::start).clone();
        if lock(&thread.busy_since).is_some_and(|since| since.elapsed() >= self.deadline) {
            return Err(NoAnswer(source));
        }
        let (sender, ended) = mpsc::channel();
        thread.requests.send((request, sender)).map_err(|_| NoAnswer(source))?;
        ended.recv_timeout(self.deadline).map_err(|_| NoAnswer(source))
    }
}

impl SourceThread {
    fn start() -> Self {
        let (requests, received) = mpsc::channel::<(Request, Sender<()>)>();
        let busy_since = Arc::new(Mutex::new(None));
        let shared = Arc::clone(&busy_since);
        std::thread::spawn(move || {
            for (request, ended) in received {
                *lock(&shared) = Some(Instant::now());
                // A panic is logged, and its request has no answer. The next one is still served.
                let _ = catch_unwind(AssertUnwindSafe(request));
                *lock(&shared) = None;
                let _ = ended.send(());
            }
        });
        Self { requests, busy_since }
    }
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_source_that_hangs_holds_up_no_other_and_answers_again_afterwards() {
        let threads = SourceThreads { deadline: Duration::from_millis(20), ..Default::default() };
        let answers_soon = |source| {
            (0..500).any(|_| {
                std::thread::sleep(Duration::from_millis(2));
                threads.run(source, Box::new(|| ())).is_ok()
            })
        };
        let (release, released) = mpsc::channel::<()>();
        let hangs = threads.run(Source::Pmxcfs, Box::new(move || _ = released.recv()));
        assert_eq!(hangs, Err(NoAnswer(Source::Pmxcfs)));
        assert!(answers_soon(Source::Corosync));
        assert_eq!(threads.run(Source::Pmxcfs, Box::new(|| ())), hangs);
        drop(release);
        assert!(answers_soon(Source::Pmxcfs));
    }
}
