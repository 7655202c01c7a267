//! One state with a blocker or a guard, and the ways out of it.

use crate::change::{ConfText, Plan, Proposed};
use crate::conf::{Document, edit};
use crate::guard::prove;
use crate::ids::{ChangeNumber, ConfigVersion, Digest};
use crate::plan::projection;
use crate::plan::tests::goldens::proven;
use crate::plan::tests::world::{World, host, id};
use crate::reason::{Cause, Obstacle, Page};
use crate::rollout::{Effect, Ending, ManagedCluster, NextStep, OpenChange, Status};
use crate::situation::observed::FileView;

/// An edit of the spec, or something that happens on the hosts.
pub(super) type Event = fn(&mut World);

/// More changes than any case needs.
const MOST_CHANGES: usize = 10;

pub(super) struct Case {
    page: &'static Page,
    world: World,
    /// A change that was planned before the event, and has not started.
    waiting: Option<Plan<Proposed>>,
    fixes: Vec<(&'static str, Event)>,
}

/// The event keeps the planner from planning.
pub(super) fn blocked(cause: Cause, mut world: World, event: Event) -> Case {
    event(&mut world);
    Case { page: cause.page(), world, waiting: None, fixes: Vec::new() }
}

/// After the event, a guard refuses every new plan.
pub(super) fn refused(reason: &str, mut world: World, event: Event) -> Case {
    event(&mut world);
    let page = Cause::named(reason).unwrap().page();
    Case { page, world, waiting: None, fixes: Vec::new() }
}

/// The event happens while a change waits for approval, and a guard then refuses that change.
pub(super) fn outdated(reason: &str, world: World, event: Event) -> Case {
    let waiting = Some(proven(&world));
    Case { waiting, ..refused(reason, world, event) }
}

impl Case {
    /// Adds a way out: words of the help text, and what they tell the administrator to do.
    pub fn fix(mut self, advice: &'static str, follow: Event) -> Self {
        self.fixes.push((advice, follow));
        self
    }

    /// Adds a way out that needs no action.
    pub fn wait(self, advice: &'static str) -> Self {
        self.fix(advice, |_| ())
    }

    pub fn covers(&self, page: &Page) -> bool {
        self.page == page && !self.fixes.is_empty()
    }

    /// Describes each claim of the case that is not true.
    pub fn faults(&self) -> Vec<String> {
        let reason = self.page.reason;
        let (page, message) = self.found();
        if page != Some(self.page) {
            let found = page.map(|page| page.reason);
            return vec![format!("{reason}: the state has the reason {found:?}: {message}")];
        }
        let fault = |&(advice, follow): &(&str, Event)| {
            if !self.page.act.contains(advice) {
                return Some(format!("{reason}: the help text does not say \"{advice}\""));
            }
            let status = self.follow(follow).err()?;
            Some(format!("{reason}: after \"{advice}\": {}: {status}", status.reason()))
        };
        self.fixes.iter().filter_map(fault).collect()
    }

    fn found(&self) -> (Option<&'static Page>, String) {
        let Some(obstacle) = self.obstacle() else { return (None, "nothing".to_owned()) };
        (Some(obstacle.cause.page()), obstacle.message)
    }

    pub fn obstacle(&self) -> Option<Obstacle> {
        match self.waiting.clone() {
            Some(plan) => prove(plan, self.world.situation()).as_ref().err().map(Obstacle::from),
            None => state(&self.world).decide().obstacle,
        }
    }

    fn follow(&self, advice: Event) -> Result<(), Box<Status>> {
        let mut world = self.world.clone();
        // The operator sees the state before the administrator acts.
        let waiting = self.waiting.as_ref().filter(|plan| !is_dropped(&with_open(&world, plan)));
        advice(&mut world);
        if world.desired != self.world.desired {
            world.desired.generation += 1;
        }
        if let Some(plan) = waiting {
            match with_open(&world, plan) {
                NextStep { effect: Some(Effect::Release(1)), .. } => {
                    projection::apply(&mut world.observed, &plan.stages);
                }
                decision if is_dropped(&decision) => {}
                NextStep { status, .. } => return Err(Box::new(status)),
            }
        }
        converge(&mut world)
    }
}

pub(super) fn state(world: &World) -> ManagedCluster {
    ManagedCluster::for_preview(world.situation())
}

/// An approved change that has not started.
pub(crate) fn open_change(plan: &Plan<Proposed>) -> OpenChange {
    OpenChange {
        name: "prod-1".to_owned(),
        number: ChangeNumber(1),
        digest: Digest::of(b"plan"),
        summary: plan.summary.clone(),
        parent: plan.parent,
        generation: plan.generation,
        approved: true,
        stages: plan.stages.clone(),
        released: 0,
        is_deleted: false,
        overtaken: false,
        secrets: Vec::new(),
        certificates: Vec::new(),
        shows_rollback: false,
    }
}

fn with_open(world: &World, plan: &Plan<Proposed>) -> NextStep {
    ManagedCluster { open: Some(open_change(plan)), ..state(world) }.decide()
}

pub(super) const fn is_dropped(decision: &NextStep) -> bool {
    matches!(decision.effect, Some(Effect::Finish(Ending::Superseded(_))))
}

/// Approves and applies each change that the operator creates, until the cluster matches its spec.
pub(super) fn converge(world: &mut World) -> Result<(), Box<Status>> {
    for _ in 0..MOST_CHANGES {
        match state(world).decide() {
            NextStep { effect: Some(Effect::Create(plan)), .. } => {
                projection::apply(&mut world.observed, &plan.stages);
            }
            NextStep { status: Status::UpToDate(_), .. } => return Ok(()),
            NextStep { status, .. } => return Err(Box::new(status)),
        }
    }
    Err(Box::new(state(world).decide().status))
}

impl World {
    /// Applies a method that consumes the world.
    pub(super) fn update(&mut self, change: impl FnOnce(Self) -> Self) {
        *self = change(self.clone());
    }

    /// Deletes a node from the spec.
    pub(super) fn unlist(&mut self, number: u32) {
        self.desired.nodes.retain(|node| node.host != host(number));
    }

    /// Adds a node to the spec.
    pub(super) fn list(&mut self, number: u32) {
        self.desired.nodes.extend(Self::new(number).desired.nodes.pop());
    }

    /// Enrols a new machine under this name.
    pub(super) fn enrol(&mut self, number: u32) {
        self.observed.hosts.insert(host(number), Self::new(number).host(number).clone());
    }

    /// Makes every host report what it does in this healthy cluster.
    pub(super) fn heal(&mut self, nodes: u32) {
        self.observed.hosts.extend(Self::running(nodes, &[0]).observed.hosts);
    }

    pub(super) fn repair_links(&mut self) {
        self.observed.hosts.values_mut().for_each(|view| view.link_faults.clear());
    }

    /// Writes a file to /etc/pve/corosync.conf with a higher version. The connected members load
    /// it.
    pub(super) fn write_by_hand(&mut self, document: &Document) {
        let version = self.observed.highest_version().max(ConfigVersion(8)).next();
        let text = edit::set_version(document, version).unwrap().to_bytes();
        let file = FileView::from(&ConfText::new(version, String::from_utf8(text).unwrap()));
        for view in self.observed.hosts.values_mut().filter(|it| it.connected && it.quorate) {
            (view.pmxcfs_file, view.disk_file) = (Some(file.clone()), Some(file.clone()));
            (view.running_version, view.running_file) = (Some(version), None);
        }
    }

    /// The corosync.conf of n1.
    pub(super) fn document(&mut self) -> Document {
        Document::parse(self.host(1).pmxcfs_file.clone().unwrap().text.unwrap().as_bytes())
    }

    /// Runs `pvecm expected` on the connected members.
    pub(super) fn force_quorum(&mut self) {
        for view in self.observed.hosts.values_mut().filter(|view| view.connected) {
            (view.quorate, view.pmxcfs_writable) = (true, true);
        }
    }

    /// Runs `pvecm delnode` for a node that is off.
    pub(super) fn delnode(&mut self, number: u32) {
        let text = String::from_utf8(self.document().to_bytes()).unwrap();
        let (head, rest) = text.split_once(&format!("  node {{\n    name: n{number}\n")).unwrap();
        let (_, tail) = rest.split_once("  }\n").unwrap();
        self.write_by_hand(&Document::parse(format!("{head}{tail}").as_bytes()));
        for view in self.observed.hosts.values_mut() {
            view.link_faults.retain(|(_, to)| *to != id(number));
        }
    }
}
