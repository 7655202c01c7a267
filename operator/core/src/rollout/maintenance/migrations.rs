//! Takes a node's guests to their targets and home again.
//!
//! An order follows from where its guest is now, so it lasts until the hosts report its effect.

use std::collections::BTreeSet;

use super::moves::{Method, Move};
use super::orders::{Action, MOST_ORDERS, Order, OrderState};
use super::permission::Permission;
use super::request::Maintenance;

/// Why orders have not had their effect yet.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum Delay {
    Pending(String),
    Failed(String),
}

impl Maintenance {
    /// The migrations of the guests that have yet to leave the node.
    pub(super) fn outward_orders(&self, held: &Permission) -> Vec<Order> {
        let running = self.guests_to_move(&held.node);
        let series = self.series(held, "out");
        let order = |Move { guest, method, target }: &Move| {
            let target =
                target.as_deref().filter(|_| running.is_some_and(|it| it.contains(guest)))?;
            Some(
                Order::new(&series, &held.node, method.migration()).for_guest(*guest, Some(target)),
            )
        };
        // A leaving node keeps the order for its rules beside these.
        held.guests.moves.iter().filter_map(order).take(MOST_ORDERS - 1).collect()
    }

    /// The running guests of a node, or all guests of one that leaves. `None` if they are unknown.
    pub(super) fn guests_to_move(&self, node: &str) -> Option<&BTreeSet<u32>> {
        let guests = self.comeback.nodes.get(node)?;
        if self.options.is_leaving { guests.configured.as_ref() } else { guests.running.as_ref() }
    }

    /// Orders a chore of a leaving node, and fails until it is done.
    pub(super) fn order_chore(&self, held: &mut Permission, action: Action) -> Result<(), Delay> {
        if !self.options.is_leaving {
            return Ok(());
        }
        let order = Order::new(&self.series(held, "out"), &held.node, action);
        let progress = match self.work_of(&held.node).and_then(|work| work.result(&order)) {
            Some(it) if it.state == OrderState::Done => Ok(()),
            Some(it) if it.state == OrderState::Failed => Err(Delay::Failed(it.message.clone())),
            Some(_) | None => Err(Delay::Pending(order.description())),
        };
        held.guests.orders.push(order);
        progress
    }

    /// The migrations of the guests that are elsewhere, and the starts of those that we have stopped. A
    /// guest that has migrated live is never started, because its owner may have shut it down.
    pub(super) fn homeward_orders(&self, held: &Permission) -> Vec<Order> {
        let home = held.node.as_str();
        let series = self.series(held, "home");
        let running = self.comeback.running();
        let are_all_known = self.comeback.nodes.values().all(|it| it.running.is_some());
        let order = |it: &Move| {
            let owner = self.comeback.owner(it.guest)?;
            let is_off = are_all_known && !running.contains(&it.guest);
            match it.method {
                Method::ShutdownByHa => None,
                method if owner != home => {
                    let order = Order::new(&series, owner, method.migration());
                    Some(order.for_guest(it.guest, Some(home)))
                }
                Method::Shutdown | Method::Restart if is_off => {
                    Some(Order::new(&series, home, Action::Start).for_guest(it.guest, None))
                }
                Method::Live
                | Method::LiveWithDisks
                | Method::Offline
                | Method::Shutdown
                | Method::Restart => None,
            }
        };
        let awaited = held.guests.moves.iter().filter(|it| !self.comeback.is_waived(it.guest));
        awaited.filter_map(order).take(MOST_ORDERS).collect()
    }

    fn series(&self, held: &Permission, direction: &str) -> String {
        format!("{}-{}-{direction}", held.since_secs, self.retries)
    }

    /// A failure counts once no other order can still succeed. `None` without orders.
    pub(super) fn delay(&self, orders: &[Order]) -> Option<Delay> {
        let mut failure = None;
        let mut pending: Vec<&Order> = Vec::new();
        for order in orders {
            match self.work_of(&order.node).and_then(|work| work.result(order)) {
                Some(it) if it.state == OrderState::Failed => {
                    failure.get_or_insert_with(|| Delay::Failed(it.message.clone()));
                }
                Some(it) if it.state == OrderState::Waiting && !it.message.is_empty() => {
                    return Some(Delay::Pending(it.message.clone()));
                }
                Some(_) | None => pending.push(order),
            }
        }
        let Some(first) = pending.first() else { return failure };
        let alike = pending.iter().filter(|it| it.target.is_some() == first.target.is_some());
        let guests = self.comeback.table.named(&alike.flat_map(|it| &it.guests).copied().collect());
        let doing = if first.target.is_some() { "migrating" } else { "starting" };
        Some(Delay::Pending(format!("{doing} {guests}")))
    }
}
