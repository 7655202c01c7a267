//! Starts the operator's orders when this host is ready for them.

use std::collections::BTreeSet;
use std::io;
use std::time::Duration;

use pvecm_core::rollout::maintenance::orders::{Action, Order, OrderResult, OrderState};

use super::{guest, obstacles};
use crate::ports::Host;

/// The most guests that one node migrates or starts at once.
const MOST_AT_ONCE: usize = 4;
/// The operator withdraws a reboot when the cluster can no longer do without the node. An older order
/// may have outlasted the operator.
const REBOOTS_WITHIN: Duration = Duration::from_secs(30);

/// What decides whether an order may start.
#[derive(Debug, Clone, Copy, Default)]
pub struct Readiness {
    pub is_paused: bool,
    pub is_quorate: bool,
    /// The time since the present orders arrived.
    pub age: Duration,
}

/// Starts the orders that are due. Returns the result of each, and whether any order runs.
pub fn carry_out(
    host: &Host,
    orders: &[Order],
    readiness: Readiness,
) -> io::Result<(Vec<OrderResult>, bool)> {
    let started = host.orders.started_orders()?;
    let running = started.iter().filter(|(_, result)| result.state == OrderState::Running);
    let mut running: Vec<&Order> = running.map(|(order, _)| order).collect();
    let mut results = Vec::new();
    for order in orders {
        if let Some((_, result)) = started.iter().find(|(known, _)| known.id == order.id) {
            results.push(result.clone());
        } else if let Some(result) = answer_without_start(host, order, &running, readiness) {
            results.push(result);
        } else if let Err(error) = host.orders.start_order(order) {
            results.push(order.failure(error));
        } else {
            tracing::info!(order.id, order.target, "started an order");
            running.push(order);
            results.push(OrderResult::new(order, OrderState::Running, ""));
        }
    }
    Ok((results, !running.is_empty()))
}

/// Forgets the orders that have ended. Returns whether any is left.
pub fn forget(host: &Host) -> io::Result<bool> {
    let mut is_any_left = false;
    for (order, result) in host.orders.started_orders()? {
        if result.state == OrderState::Running {
            is_any_left = true;
        } else {
            host.orders.forget_order(&order)?;
        }
    }
    Ok(is_any_left)
}

/// An order that outlasts its withdrawal, and that keeps the node from taking its guests back.
pub fn unfinished(host: &Host) -> Option<String> {
    let started = match host.orders.started_orders() {
        Ok(started) => started,
        Err(error) => return Some(format!("the agent cannot read its orders: {error}")),
    };
    let mut running = started.iter().filter(|(_, result)| result.state == OrderState::Running);
    let (order, _) = running.find(|(order, _)| order.action != Action::Start)?;
    Some(format!("{} has not ended", order.description()))
}

/// `None` if the order may start now.
fn answer_without_start(
    host: &Host,
    order: &Order,
    running: &[&Order],
    readiness: Readiness,
) -> Option<OrderResult> {
    let waits = |why: String| OrderResult::new(order, OrderState::Waiting, why);
    if readiness.is_paused {
        return Some(order.failure("the host is paused"));
    }
    let collides = |other: &&Order| {
        !order.action.is_for_guest() || !other.action.is_for_guest() || other.guests == order.guests
    };
    if running.len() >= MOST_AT_ONCE || running.iter().any(collides) {
        return Some(waits(String::new()));
    }
    match order.action {
        Action::Check
        | Action::CheckPackages
        | Action::Download
        | Action::LeaveRules
        | Action::LeaveSettings => None,
        Action::Install => obstacles::busy(host).map(waits),
        Action::Reboot => before_reboot(host, order, readiness),
        Action::Migrate | Action::MigrateWithDisks | Action::Start => {
            before_guest_order(host, order).unwrap_or_else(|error| Some(waits(error.to_string())))
        }
    }
}

fn before_reboot(host: &Host, order: &Order, readiness: Readiness) -> Option<OrderResult> {
    let waits = |why: String| Some(OrderResult::new(order, OrderState::Waiting, why));
    if order.boot_id != Some(host.clock.now().boot_id) {
        return Some(OrderResult::new(order, OrderState::Done, ""));
    }
    if readiness.age >= REBOOTS_WITHIN {
        return Some(order.failure("the order is outdated"));
    }
    if let Some(why) = obstacles::pending_network(host) {
        return Some(order.failure(why));
    }
    let may_stop: BTreeSet<u32> = order.guests.iter().copied().collect();
    match host.guests.running_guests() {
        _ if !readiness.is_quorate => waits(format!("{} has no quorum", order.node)),
        Some(running) if running.is_subset(&may_stop) => obstacles::busy(host).and_then(waits),
        Some(_) | None => waits(format!("{} may run a guest that must not stop", order.node)),
    }
}

/// The operator repeats an order until the reports show its effect, so it may have none left.
fn before_guest_order(host: &Host, order: &Order) -> io::Result<Option<OrderResult>> {
    let answer = |state, why: String| Ok(Some(OrderResult::new(order, state, why)));
    let Some(&id) = order.guests.first() else { return Ok(Some(order.failure("it has no guest"))) };
    let guest = guest::find(host, id)?.filter(|it| it.node == host.machine.hostname());
    let runs = host.guests.running_guests().is_some_and(|running| running.contains(&id));
    let Some(guest) = guest.filter(|_| !(runs && order.action == Action::Start)) else {
        return answer(OrderState::Done, String::new());
    };
    let tasks = host.guests.running_tasks();
    // A backup job lists its guests when it begins, and fails for one that has left.
    if order.action != Action::Start && tasks.iter().any(|kind| kind == "vzdump") {
        return answer(OrderState::Waiting, format!("{} runs a backup", order.node));
    }
    match guest.config.lock().filter(|_| host.guests.runs_task_for(id)) {
        Some(lock) => answer(OrderState::Waiting, format!("guest {id} has the lock `{lock}`")),
        None => Ok(None),
    }
}
