//! The orders of a maintenance, and what they depend on.

use std::collections::BTreeSet;
use std::io;

use pvecm_core::rollout::maintenance::orders::{Capacity, Order, OrderResult};

/// Runs orders outside the agent, so that they outlast its restart.
pub trait Orders: Send + Sync {
    /// Starts an order, and returns at once.
    fn start_order(&self, order: &Order) -> io::Result<()>;
    /// The orders that were started since the boot, with their results so far.
    fn started_orders(&self) -> io::Result<Vec<(Order, OrderResult)>>;
    /// Forgets an order that has ended.
    fn forget_order(&self, order: &Order) -> io::Result<()>;
    /// The free memory, the processor, and the memory of these running guests.
    fn capacity(&self, guests: &BTreeSet<u32>) -> io::Result<Capacity>;
    /// Whether a program holds a lock of dpkg.
    fn is_installing(&self) -> bool;
    /// Whether the next boot would apply /etc/network/interfaces.new.
    fn has_pending_network(&self) -> bool;
}
