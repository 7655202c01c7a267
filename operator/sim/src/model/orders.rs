//! The orders of a maintenance: migrations, upgrades and reboots. They outlast their agent, but not
//! their host's power.

use pvecm_core::rollout::maintenance::orders::{Action, Findings, Order, OrderResult, OrderState};

use super::World;

impl World {
    /// Starts an order, which ends some seconds later.
    pub fn start_order(&mut self, at: usize, order: &Order) {
        self.note("order starts", at, || order.id.clone());
        let result = OrderResult::new(order, OrderState::Running, "");
        self.hosts[at].orders.push((order.clone(), result));
        // systemctl returns at once, and the shutdown has then begun.
        let wait =
            if order.action == Action::Reboot { 1 } else { self.feature_rng.between(500, 9_000) };
        let boot = self.hosts[at].boot;
        let order = order.clone();
        self.later(wait, move |world| {
            if world.hosts[at].up && world.hosts[at].boot == boot {
                let result = world.perform(at, &order);
                let mut own = world.hosts[at].orders.iter_mut().filter(|(it, _)| it.id == order.id);
                if let Some((_, stored)) = own.next() {
                    *stored = result;
                }
            }
        });
    }

    /// Whether an order holds the lock of dpkg.
    pub fn is_installing(&self, at: usize) -> bool {
        let mut orders = self.hosts[at].orders.iter();
        orders
            .any(|(it, result)| it.action == Action::Install && result.state == OrderState::Running)
    }

    fn perform(&mut self, at: usize, order: &Order) -> OrderResult {
        let mut findings = Findings::default();
        match order.action {
            Action::Reboot => self.reboot_by_order(at),
            _ if self.feature_rng.chance(self.checks.upgrade.failure_rate) => {
                self.record("order failed", at);
                return order.failure("it was killed");
            }
            // Each guest of the model starts as soon as it can.
            Action::Check
            | Action::Download
            | Action::Start
            | Action::LeaveRules
            | Action::LeaveSettings => {}
            Action::CheckPackages => findings.packages = 1,
            Action::Install => (findings.packages, findings.needs_reboot) = (1, true),
            Action::Migrate | Action::MigrateWithDisks => {
                let to =
                    self.hosts.iter().position(|it| Some(&it.hostname) == order.target.as_ref());
                let Some(to) = to.filter(|to| self.can_commit(*to) && self.can_commit(at)) else {
                    return order.failure("the nodes have no connection");
                };
                self.migrate_guest(order.guests[0], at, to);
                self.start_guests();
            }
        }
        OrderResult { findings: Some(findings), ..OrderResult::new(order, OrderState::Done, "") }
    }
}
