//! The orders of the in-memory host. A started one runs until the test ends it.

use std::collections::BTreeSet;
use std::io;

use pvecm_core::rollout::maintenance::orders::{
    Capacity, GuestMemory, Order, OrderResult, OrderState,
};

use super::FakeHost;
use crate::ports::Orders;

impl Orders for FakeHost {
    fn start_order(&self, order: &Order) -> io::Result<()> {
        let result = OrderResult::new(order, OrderState::Running, "");
        self.world().processes.orders.push((order.clone(), result));
        Ok(())
    }
    fn started_orders(&self) -> io::Result<Vec<(Order, OrderResult)>> {
        Ok(self.world().processes.orders.clone())
    }
    fn forget_order(&self, order: &Order) -> io::Result<()> {
        self.world().processes.orders.retain(|(known, _)| known.id != order.id);
        Ok(())
    }
    fn capacity(&self, guests: &BTreeSet<u32>) -> io::Result<Capacity> {
        let unmeasured = |id: &u32| GuestMemory { guest: *id, mebibytes: 0 };
        Ok(Capacity { guests: guests.iter().map(unmeasured).collect(), ..Capacity::default() })
    }
    fn is_installing(&self) -> bool {
        self.world().processes.is_installing
    }
    fn has_pending_network(&self) -> bool {
        self.world().processes.has_pending_network
    }
}
