//! Nodes with guests, whose agents carry out each order within one second.

use std::collections::BTreeMap;

use super::Case;
use crate::pve::guest_config::GuestConfig;
use crate::pve::guest_needs::{self, GuestReport, Placement, PlacementFiles};
use crate::pve::references::ReferenceKind;
use crate::rollout::maintenance::comeback::NodeGuests;
use crate::rollout::maintenance::orders::{
    Action, Capacity, Findings, GuestMemory, Order, OrderResult, OrderState, WorkReport,
};
use crate::rollout::maintenance::run::{Run, RunKind, RunRequest, RunState};
use crate::rollout::maintenance::{NodeFacts, Options};
use crate::situation::guest_table::GuestTable;

pub const NODES: [&str; 3] = ["n1", "n2", "n3"];

pub struct Guest {
    pub node: String,
    pub config: &'static str,
    pub runs: bool,
}

pub struct Site {
    pub case: Case,
    /// Those from 200 on are containers. Each uses 1 GiB.
    pub guests: BTreeMap<u32, Guest>,
    pub files: PlacementFiles,
    /// What the checks and the upgrades find.
    pub findings: Findings,
    /// The orders whose description begins with this fail.
    pub failing: Option<&'static str>,
    /// The descriptions of the orders that have changed something.
    pub log: Vec<String>,
}

impl Site {
    pub fn new(guests: &[(u32, &str, &'static str)]) -> Self {
        let mut case = Case::of(3);
        for node in NODES {
            let capacity = Some(Capacity { free_mebibytes: 8192, ..Capacity::default() });
            let work = Some(WorkReport { capacity, ..WorkReport::default() });
            let facts = NodeFacts { work, boot_id: Some("boot".into()), ..NodeFacts::default() };
            case.maintenance.nodes.insert(node.to_owned(), facts);
        }
        let guest = |(id, node, config): &(u32, &str, &'static str)| {
            (*id, Guest { node: (*node).to_owned(), config, runs: true })
        };
        let storages = [(ReferenceKind::Storage, "dir: nas\n\tshared 1\n".to_owned())];
        Self {
            case,
            guests: guests.iter().map(guest).collect(),
            files: PlacementFiles { references: storages.into(), ..PlacementFiles::default() },
            findings: Findings { packages: 2, needs_reboot: true, ..Findings::default() },
            failing: None,
            log: Vec::new(),
        }
    }

    pub fn facts(&mut self, node: &str) -> &mut NodeFacts {
        self.case.maintenance.nodes.get_mut(node).unwrap()
    }

    pub fn work(&mut self, node: &str) -> &mut WorkReport {
        self.facts(node).work.as_mut().unwrap()
    }

    pub fn capacity(&mut self, node: &str) -> &mut Capacity {
        self.work(node).capacity.as_mut().unwrap()
    }

    pub fn run(&self) -> &Run {
        self.case.maintenance.run.as_ref().unwrap()
    }

    /// Requests an upgrade, and returns its plan or its obstacles.
    pub fn request(&mut self, options: Options) -> String {
        let generation = self.case.now_secs + 1;
        let kind = RunKind::Upgrade;
        let nodes = Vec::new();
        let request = RunRequest { generation, kind, nodes, options, timeout_seconds: None };
        self.case.maintenance.inputs.of_annotation = Some(request);
        self.settle();
        self.run().report.join("\n")
    }

    /// Approves or resumes the run.
    pub fn resume(&mut self) -> &mut Self {
        self.case.maintenance.inputs.resume = Some(self.run().token);
        self
    }

    pub fn abort(&mut self) -> &mut Self {
        self.case.maintenance.inputs.abort = Some(self.run().token);
        self
    }

    /// Lets time pass until the run has ended or waits for the administrator.
    pub fn settle(&mut self) -> RunState {
        self.second();
        self.until(|run| !run.is_active());
        self.run().state
    }

    pub fn until(&mut self, is_so: impl Fn(&Run) -> bool) {
        for _ in 0..3000 {
            if is_so(self.run()) {
                return;
            }
            self.second();
        }
        panic!("it did not happen: {:?}", self.run());
    }

    pub fn second(&mut self) {
        self.report_guests();
        let stored = &mut self.case.maintenance;
        stored.requested = stored.run.as_ref().and_then(Run::requested_node).map(str::to_owned);
        stored.options = stored.run.as_ref().map(|run| run.request.options).unwrap_or_default();
        stored.retries = stored.run.as_ref().map_or(0, |run| run.token);
        self.case.now_secs += 1;
        let run = self.case.judge().next_run();
        self.case.step();
        self.case.maintenance.run = run;
        self.carry_out_orders();
    }

    /// Lets a minute pass, in which this node is requested with these options.
    pub fn minute_with(&mut self, node: Option<&str>, options: Options) {
        self.case.maintenance.requested = node.map(str::to_owned);
        self.case.maintenance.options = options;
        for _ in 0..60 {
            self.report_guests();
            self.case.now_secs += 1;
            self.case.step();
            self.carry_out_orders();
        }
    }

    fn carry_out_orders(&mut self) {
        let held = self.case.maintenance.permission.iter().flat_map(|it| &it.guests.orders);
        let of_run = self.case.maintenance.run.iter().flat_map(|run| &run.orders);
        let orders: Vec<Order> = held.chain(of_run).cloned().collect();
        for order in orders {
            if self.work(&order.node).result(&order).is_none() {
                let result = self.perform(&order);
                self.work(&order.node).results.push(result);
            }
        }
    }

    fn perform(&mut self, order: &Order) -> OrderResult {
        if self.failing.is_some_and(|it| order.description().starts_with(it)) {
            return order.failure("no route");
        }
        match order.action {
            Action::Reboot if order.boot_id != self.facts(&order.node).boot_id => {
                return OrderResult::new(order, OrderState::Done, "");
            }
            Action::Reboot => {
                self.facts(&order.node).boot_id = Some(order.id.clone());
                let own = self.guests.values_mut().filter(|it| it.node == order.node);
                own.for_each(|guest| guest.runs = false);
            }
            Action::Migrate | Action::MigrateWithDisks | Action::Start => {
                let guest = self.guests.get_mut(&order.guests[0]).unwrap();
                guest.runs |= order.action == Action::Start;
                guest.node = order.target.clone().unwrap_or_else(|| order.node.clone());
            }
            Action::Check
            | Action::CheckPackages
            | Action::Download
            | Action::Install
            | Action::LeaveRules
            | Action::LeaveSettings => {}
        }
        if !matches!(order.action, Action::Check | Action::CheckPackages | Action::Download) {
            self.log.push(order.description());
        }
        let findings = Some(self.findings.clone());
        OrderResult { findings, ..OrderResult::new(order, OrderState::Done, "") }
    }

    fn report_guests(&mut self) {
        for (number, node) in (1..).zip(NODES) {
            let mut listed = guest_needs::NodeGuests::default();
            let placement = Placement::new(&self.files);
            let own = self.guests.iter().filter(|(_, guest)| guest.node == node);
            for (id, guest) in own.clone() {
                placement.add(
                    &mut listed,
                    *id,
                    *id >= 200,
                    &GuestConfig::new(guest.config.as_bytes()),
                );
            }
            let running = Some(own.filter(|(_, guest)| guest.runs).map(|(id, _)| *id).collect());
            let now = NodeGuests { running, configured: Some(listed.guests.clone()) };
            let sizes =
                now.running.iter().flatten().map(|id| GuestMemory { guest: *id, mebibytes: 1024 });
            self.capacity(node).guests = sizes.collect();
            let health = &mut self.case.world.host(number).health;
            health.running_guests.clone_from(&now.running);
            let nodes = [(node.to_owned(), listed)].into();
            health.guests = Some(GuestReport { nodes, ..GuestReport::default() });
            self.case.maintenance.comeback.nodes.insert(node.to_owned(), now);
        }
        self.case.maintenance.comeback.table = GuestTable::new(&self.case.world.observed);
    }

    /// Each running guest with its node.
    pub fn places(&self) -> String {
        let running = self.guests.iter().filter(|(_, guest)| guest.runs);
        running.map(|(id, guest)| format!("{id}@{}", guest.node)).collect::<Vec<_>>().join(" ")
    }
}
