//! A frequently used connection to corosync that is reopened periodically.
//!
//! corosync gives each connection 1 MiB ring buffers for requests and responses. Every page that a
//! request touches counts towards the agent's resident memory, which then grows for hours and looks
//! like a leak. Reopening saves the host no memory, because corosync allocates the buffers in full.

use std::cell::{Cell, RefCell};

/// Requests per connection. They touch about 150 KiB, and take a few minutes in a three-node
/// cluster.
const MAX_REQUESTS: u32 = 500;

/// A connection that keeps no state between requests, so it can be replaced at any time.
pub struct RecycledConnection<T, E> {
    open: fn() -> Result<T, E>,
    connection: RefCell<T>,
    asked: Cell<u32>,
}

impl<T, E> RecycledConnection<T, E> {
    /// Connects for the first time.
    pub fn open(open: fn() -> Result<T, E>) -> Result<Self, E> {
        Ok(Self { open, connection: RefCell::new(open()?), asked: Cell::new(0) })
    }

    /// Sends one request. If reopening fails, the old connection is used for another round.
    pub fn ask<A>(&self, request: impl FnOnce(&T) -> A) -> A {
        self.asked.set((self.asked.get() + 1) % MAX_REQUESTS);
        if self.asked.get() == 0
            && let Ok(new) = (self.open)()
        {
            self.connection.replace(new);
        }
        request(&self.connection.borrow())
    }
}

#[cfg(test)]
mod tests {
    use std::sync::atomic::{AtomicU32, Ordering};

    use super::*;

    #[test]
    fn reopens_periodically_and_keeps_the_old_connection_on_failure() {
        static TRIES: AtomicU32 = AtomicU32::new(0);
        let all_but_the_third =
            || Some(TRIES.fetch_add(1, Ordering::Relaxed) + 1).filter(|n| *n != 3).ok_or(());
        let renewed = RecycledConnection::open(all_but_the_third).unwrap();
        let mut asked: Vec<u32> =
            (0..3 * MAX_REQUESTS).map(|_| renewed.ask(|which| *which)).collect();
        asked.dedup();
        assert_eq!(asked, [1, 2, 4]);
    }
}
