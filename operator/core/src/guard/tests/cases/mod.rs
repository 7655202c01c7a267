//! Shows that every guard refuses some plan. Several guards share a kind of refusal, and an earlier
//! guard can hide a later one, so each case names its guard and runs it alone too.

mod common;
mod host_edits;
mod members;
mod repairs;
mod settings;

use std::collections::BTreeSet;

use super::{proposed, rewrite};
use crate::change::{Kind, Plan, Proposed, Stage};
use crate::guard::Refusal;
use crate::guard::prove::{guards_at, guards_for, prove};
use crate::kinds::common::guard::input::GuardInput;
use crate::kinds::definition::Guard;
use crate::plan::tests::world::World;
use crate::plan::tests::{advice, causes};
use crate::plan::{Symptoms, propose};
use crate::reason::Cause;
use crate::situation::Situation;
use crate::situation::host_setup::HostSetup;

/// Stands for a guard's name in the case of a plan that is refused before any guard runs.
const BEFORE_GUARDS: &str = "GuardInput::read";

/// A plan with the cluster that it is for.
pub(crate) struct Proposal {
    pub world: World,
    setup: HostSetup,
    symptoms: Option<Symptoms>,
    plan: Plan<Proposed>,
}

impl From<World> for Proposal {
    fn from(world: World) -> Self {
        Self { plan: proposed(&world), world, setup: HostSetup::default(), symptoms: None }
    }
}

impl Proposal {
    pub fn situation(&self) -> Situation<'_> {
        let Self { setup, symptoms, .. } = self;
        Situation { setup, symptoms: symptoms.as_ref(), ..self.world.situation() }
    }

    fn run_all_guards(&self) -> Result<(), Refusal> {
        prove(self.plan.clone(), self.situation()).map(drop)
    }

    /// Returns the refusal of one guard, or else why there is none.
    fn refusal_of(&self, name: &str) -> Result<Refusal, String> {
        let target = self.situation().target();
        let situation = self.situation().with_spec(&target);
        let leaving = situation.leaving();
        let input = match GuardInput::read(&self.plan, situation, &leaving) {
            Ok(input) => input,
            Err(refusal) if name == BEFORE_GUARDS => return Ok(refusal),
            Err(refusal) => return Err(format!("refused before any guard runs: {refusal:?}")),
        };
        let named = guards_for(&self.plan.stages).find(|guard| guard.name() == name);
        let named = named.ok_or("no such guard applies to the plan")?;
        (named.check)(&input).err().ok_or_else(|| "the guard accepts the plan".to_owned())
    }
}

/// Breaks a plan, or changes the cluster after the planning.
type Fault = fn(&mut World, &mut Vec<Stage>);

/// A plan that all guards accept, and a fault for which one guard must refuse it.
struct Case {
    guard: &'static str,
    /// A part of the veto's debug output, such as its cause or the variant of its refusal.
    refusal: &'static str,
    proposal: Proposal,
    fault: Fault,
}

fn case(
    guard: &'static str,
    refusal: &'static str,
    valid: impl Into<Proposal>,
    fault: Fault,
) -> Case {
    Case { guard, refusal, proposal: valid.into(), fault }
}

impl Case {
    fn run(self) -> Result<Refusal, String> {
        let mut proposal = self.proposal;
        if let Err(refusal) = proposal.run_all_guards() {
            return Err(format!("the plan is refused even without the fault: {refusal:?}"));
        }
        (self.fault)(&mut proposal.world, &mut proposal.plan.stages);
        let veto = proposal.refusal_of(self.guard)?;
        let refusal = format!("{veto:?}");
        if !refusal.contains(self.refusal) {
            return Err(format!("the guard refuses with {refusal}"));
        }
        if proposal.run_all_guards().is_ok() {
            return Err("the guard refuses, but the plan is accepted".to_owned());
        }
        Ok(veto)
    }
}

/// Lists the cases of one subject.
type Table = fn() -> Vec<Case>;

fn all_cases() -> impl Iterator<Item = Case> {
    let files =
        [common::TABLES, members::TABLES, settings::TABLES, repairs::TABLES, host_edits::TABLES];
    files.into_iter().flatten().flat_map(|table| table())
}

/// The clusters of all cases without their faults. Several cases share one, which is returned once.
pub(crate) fn valid_proposals() -> impl Iterator<Item = Proposal> {
    let mut seen = BTreeSet::new();
    let is_new = move |it: &Proposal| seen.insert((it.plan.summary.clone(), it.plan.stages.len()));
    // A few cases have a handmade plan for a spec that the planner refuses.
    let is_planned = |it: &Proposal| propose(it.situation()).plan.is_some();
    all_cases().map(|case| case.proposal).filter(is_planned).filter(is_new)
}

fn all_guard_names() -> impl Iterator<Item = &'static str> {
    Kind::ALL.iter().copied().flat_map(guards_at).map(Guard::name)
}

/// Replaces a text in the corosync.conf of every stage.
fn replace(stages: &mut [Stage], old: &str, new: &str) {
    for stage in stages {
        rewrite(&mut stage.config, |text| text.replace(old, new));
    }
}

#[test]
fn each_case_is_refused_by_its_guard() {
    let mut failures = Vec::new();
    for case in all_cases() {
        let title = format!("{} ({})", case.guard, case.refusal);
        if let Err(why) = case.run() {
            failures.push(format!("{title}: {why}"));
        }
    }
    assert!(failures.is_empty(), "{}", failures.join("\n"));
}

#[test]
fn every_guard_has_a_case() {
    let covered: BTreeSet<_> = all_cases().map(|case| case.guard).collect();
    let missing: Vec<_> = all_guard_names().filter(|name| !covered.contains(name)).collect();
    assert!(missing.is_empty(), "add a case for {missing:?} beside {}", file!());
}

/// A reason that no state triggers is not known to work.
#[test]
fn every_blocker_refusal_and_cause_is_triggered_by_a_case() {
    let mut triggered = advice::triggered_pages();
    triggered.extend(all_cases().filter_map(|case| case.run().ok()).map(|it| it.cause().page()));
    let obstacles = causes::STATES.iter().filter_map(|(_, state)| state());
    triggered.extend(obstacles.map(|obstacle| obstacle.cause.page()));
    triggered.extend(causes::OF_THE_OPERATOR.map(Cause::page));

    let pages = Cause::all().map(Cause::page);
    let missing: Vec<_> =
        pages.filter(|page| !triggered.contains(page)).map(|page| page.reason).collect();
    assert!(missing.is_empty(), "add a case here or a state in plan/tests/causes.rs: {missing:?}");
}

/// Cases and waivers identify a guard by its name.
#[test]
fn no_two_guards_have_the_same_name() {
    let mut seen = BTreeSet::new();
    for name in all_guard_names() {
        assert!(seen.insert(name), "two guards are named {name}");
    }
}
