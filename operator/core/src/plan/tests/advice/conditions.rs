//! The reasons that depend on the rollout settings and on earlier changes.

use std::time::Duration;

use super::case::{converge, is_dropped, open_change, state};
use super::members::adding_link;
use crate::change::{PlanIdentity, StageResult};
use crate::conf::LinkMode;
use crate::ids::Digest;
use crate::plan::projection;
use crate::plan::tests::drift::{edit_disk, managed};
use crate::plan::tests::goldens::proven;
use crate::plan::tests::rescue;
use crate::plan::tests::restore::{ADDRESS, cluster, edited};
use crate::plan::tests::world::World;
use crate::pve::ha::HaState;
use crate::reason::Reason;
use crate::rollout::{ChangeRecord, Effect, ManagedCluster, OpenChange, Outcome};
use crate::situation::desired::Drift;
use crate::situation::observed::AppliedStage;

fn reason(state: &ManagedCluster) -> Reason {
    state.decide().status.reason()
}

/// Three nodes whose spec needs a rolling restart, which is above `rollout.maxRisk`.
fn restarting() -> World {
    let mut world = cluster();
    world.desired.totem.link_mode = Some(LinkMode::Active);
    world
}

#[test]
fn a_waiting_change_starts_when_approved_and_is_dropped_with_its_spec() {
    let mut world = restarting();
    let plan = proven(&restarting());
    let with = |world: &World, approved| ManagedCluster {
        open: Some(OpenChange { approved, ..open_change(&plan) }),
        ..state(world)
    };
    assert_eq!(reason(&with(&world, false)), Reason::WaitingForApproval);
    assert_eq!(with(&world, true).decide().effect, Some(Effect::Release(1)));

    (world.desired.totem.link_mode, world.desired.generation) = (None, 2);
    assert!(is_dropped(&with(&world, false).decide()));
    assert_eq!(reason(&state(&world)), Reason::AsWanted);
}

#[test]
fn a_paused_cluster_continues_when_it_is_resumed() {
    let mut world = adding_link();
    world.desired.rollout.paused = true;
    assert_eq!(reason(&state(&world)), Reason::Paused);
    world.desired.rollout.paused = false;
    converge(&mut world).unwrap();
    assert_eq!(world.text().links().len(), 2);
}

/// The rolling restart after all hosts have confirmed its first stage.
fn between_stages() -> (World, OpenChange) {
    let mut world = restarting();
    let change = OpenChange { released: 1, ..open_change(&proven(&world)) };
    projection::apply(&mut world.observed, &change.stages[..1]);
    for view in world.observed.hosts.values_mut() {
        let digest = change.digest;
        let result = StageResult::Confirmed;
        let message = String::new();
        view.applied = Some(AppliedStage {
            change: change.number,
            digest,
            stage: 1,
            result,
            message,
            unusable_path: false,
        });
    }
    (world, change)
}

#[test]
fn a_stage_that_waits_starts_without_its_cause_or_ends_with_its_change() {
    let causes: [fn(&mut World, bool); 3] = [
        |world, is_so| world.desired.rollout.paused = is_so,
        |world, is_so| world.host(2).ha = if is_so { HaState::Active } else { HaState::Idle },
        |world, is_so| world.host(2).applied.as_mut().unwrap().stage = u32::from(!is_so),
    ];
    for (number, set_cause) in causes.into_iter().enumerate() {
        let (mut world, change) = between_stages();
        let with = |world: &World, is_deleted| ManagedCluster {
            open: Some(OpenChange { is_deleted, ..change.clone() }),
            ..state(world)
        };
        set_cause(&mut world, true);
        let status = with(&world, false).decide().status;
        assert_eq!(status.reason(), Reason::WaitingForHost, "cause {number}: {status}");
        // A deletion never interrupts a stage that has started.
        let has_not_started = status.to_string().starts_with("stage 2 waits");
        assert_eq!(has_not_started, number < 2, "{status}");
        assert_eq!(is_dropped(&with(&world, true).decide()), has_not_started, "{status}");

        set_cause(&mut world, false);
        assert_eq!(with(&world, false).decide().effect, Some(Effect::Release(2)), "cause {number}");
        converge(&mut world).unwrap();
    }
}

#[test]
fn a_change_is_retried_after_its_deletion_or_an_edit_of_the_spec() {
    for (expected, outcome, message, times) in [
        (Reason::RolledBack, Outcome::RolledBack, "no answer", 3),
        (Reason::RolledBack, Outcome::RolledBack, "lossy", 1),
        (Reason::Failed, Outcome::Failed, "another file", 1),
    ] {
        let ended = ChangeRecord {
            is_own: true,
            generation: 1,
            outcome: Some(outcome),
            message: message.to_owned(),
            ..ChangeRecord::default()
        };
        let after = |world: &World, times| ManagedCluster {
            changes: vec![ended.clone(); times],
            outcome_age: Duration::from_secs(60),
            ..state(world)
        };
        let retries =
            |state: ManagedCluster| matches!(state.decide().effect, Some(Effect::Create(_)));
        let mut world = adding_link();
        world.host(2).applied = Some(AppliedStage {
            change: ended.number,
            digest: Digest::of(b"plan"),
            stage: 1,
            result: StageResult::Refused,
            message: String::new(),
            unusable_path: message == "lossy",
        });
        assert_eq!(reason(&after(&world, times)), expected);
        assert!(!retries(after(&world, times)), "{message}");
        assert!(retries(after(&world, times - 1)), "{message}");
        world.desired.generation += 1;
        assert!(retries(after(&world, times)), "{message}");
    }
}

#[test]
fn a_repair_after_each_rollback_does_not_renew_the_retries() {
    let world = adding_link();
    let identity = PlanIdentity::of(&proven(&world).stages);
    let ended = |name: &str, outcome| ChangeRecord {
        is_own: true,
        generation: 1,
        name: name.to_owned(),
        outcome: Some(outcome),
        ..ChangeRecord::default()
    };
    let round = [ended("attempt", Outcome::RolledBack), ended("a repair", Outcome::Succeeded)];
    let after = |rounds: usize| ManagedCluster {
        changes: round.iter().cycle().take(2 * rounds).cloned().collect(),
        plan_identities: [("attempt".to_owned(), identity.clone())].into(),
        ..state(&world)
    };
    assert!(matches!(after(2).decide().effect, Some(Effect::Create(_))));
    assert_eq!(reason(&after(3)), Reason::RolledBack);
}

#[test]
fn reported_drift_ends_when_it_is_reverted_corrected_or_added_to_the_spec() {
    let mut loaded = managed();
    let mut on_disk = cluster();
    loaded.rewrite(|text| text.replace("token_coefficient: 125", "token_coefficient: 300"));
    edit_disk(&mut on_disk, 3);
    for mut world in [loaded.clone(), on_disk, edited(ADDRESS)] {
        world.desired.rollout.drift = Drift::Report;
        assert_eq!(reason(&state(&world)), Reason::DriftReported);

        let mut reverted = world.clone();
        reverted.heal(3);
        assert_eq!(reason(&state(&reverted)), Reason::AsWanted);

        world.desired.rollout.drift = Drift::Correct;
        converge(&mut world).unwrap();
    }
    loaded.desired.rollout.drift = Drift::Report;
    loaded.desired.totem.token_coefficient_millis = Some(300);
    assert_eq!(reason(&state(&loaded)), Reason::AsWanted);
}

#[test]
fn a_rescue_waits_only_while_the_old_link_fails() {
    let failing = rescue::cut(rescue::adding());
    let mut unknown = rescue::adding();
    unknown.host(3).connected = false;
    let plan = proven(&failing);
    for (world, ends) in [(failing, false), (unknown, false), (rescue::adding(), true)] {
        let open = OpenChange { approved: false, ..open_change(&plan) };
        let decision = ManagedCluster { open: Some(open), ..state(&world) }.decide();
        assert_eq!(is_dropped(&decision), ends, "{decision:?}");
    }
}
