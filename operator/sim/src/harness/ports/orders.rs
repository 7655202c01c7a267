//! The orders of a maintenance, as an agent sees them.

use std::collections::BTreeSet;
use std::io;

use pvecm_agent::ports::Orders;
use pvecm_core::rollout::maintenance::orders::{Capacity, Order, OrderResult};

use super::Port;

impl Orders for Port {
    fn start_order(&self, order: &Order) -> io::Result<()> {
        self.effect(|world| world.start_order(self.at, order));
        Ok(())
    }
    fn started_orders(&self) -> io::Result<Vec<(Order, OrderResult)>> {
        Ok(self.inspect(|world| world.hosts[self.at].orders.clone()))
    }
    fn forget_order(&self, order: &Order) -> io::Result<()> {
        self.shared.with(|world| world.hosts[self.at].orders.retain(|(it, _)| it.id != order.id));
        Ok(())
    }
    /// A simulated guest needs no memory.
    fn capacity(&self, _: &BTreeSet<u32>) -> io::Result<Capacity> {
        Ok(Capacity::default())
    }
    fn is_installing(&self) -> bool {
        self.inspect(|world| world.is_installing(self.at))
    }
    fn has_pending_network(&self) -> bool {
        false
    }
}
