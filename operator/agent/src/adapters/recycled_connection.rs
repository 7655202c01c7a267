//! A connection to corosync that is asked all the time, and made anew now and then.
//!
//! corosync gives each connection rings of 1 MiB for questions and for answers. Every page that a question has passed counts as
//! the agent's resident memory from then on, which so grows for hours and looks like a leak. The host saves nothing by this:
//! corosync allocates the rings whole.

use std::cell::{Cell, RefCell};

/// About 150 KiB of the rings: some minutes on a host of three.
const QUESTIONS: u32 = 500;

/// A connection that keeps nothing from one question to the next.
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

    /// Asks one question. Where no new connection is to be had, the old one serves another round.
    pub fn ask<A>(&self, question: impl FnOnce(&T) -> A) -> A {
        self.asked.set((self.asked.get() + 1) % QUESTIONS);
        if self.asked.get() == 0
            && let Ok(new) = (self.open)()
        {
            self.connection.replace(new);
        }
        question(&self.connection.borrow())
    }
}

#[cfg(test)]
mod tests {
    use std::sync::atomic::{AtomicU32, Ordering};

    use super::*;

    #[test]
    fn a_connection_is_given_up_for_a_new_one_and_never_for_none() {
        static TRIES: AtomicU32 = AtomicU32::new(0);
        let all_but_the_third =
            || Some(TRIES.fetch_add(1, Ordering::Relaxed) + 1).filter(|n| *n != 3).ok_or(());
        let renewed = RecycledConnection::open(all_but_the_third).unwrap();
        let mut asked: Vec<u32> = (0..3 * QUESTIONS).map(|_| renewed.ask(|which| *which)).collect();
        asked.dedup();
        assert_eq!(asked, [1, 2, 4]);
    }
}
