//! A rescue takes the place of an ordinary change that cannot finish over the failing ring.

use super::goldens::proven;
use super::rescue::{adding, cut, lossy};
use super::world::{World, id};
use crate::change::{ConfText, Stage, StageResult};
use crate::ids::{ChangeNumber, Digest};
use crate::rollout::{
    ChangeRecord, Effect, Ending, ManagedCluster, OpenChange, Outcome, SupersededBy,
};
use crate::situation::observed::AppliedStage;

/// The change that added the link before the fault was known. All hosts have this result in its
/// first stage, or it has not started.
fn during_addition(mut world: World, result: Option<StageResult>) -> ManagedCluster {
    let plan = proven(&adding());
    let number = ChangeNumber(9);
    let digest = Digest::of(b"plan");
    world.observed.reserved_version = plan.stages[0].back.as_ref().unwrap().version;
    for view in world.observed.hosts.values_mut() {
        view.applied = result.map(|result| AppliedStage {
            change: number,
            digest,
            stage: 1,
            result,
            message: String::new(),
            unusable_path: false,
        });
    }
    let open = OpenChange {
        name: "prod-9".to_owned(),
        number,
        digest,
        summary: plan.summary.clone(),
        parent: plan.parent,
        generation: world.desired.generation,
        approved: false,
        stages: plan.stages.clone(),
        released: result.is_some().into(),
        is_deleted: false,
        overtaken: false,
        secrets: Vec::new(),
        certificates: Vec::new(),
        shows_rollback: false,
    };
    ManagedCluster { open: Some(open), ..ManagedCluster::for_preview(world.situation()) }
}

fn is_superseded(state: &ManagedCluster) -> bool {
    state.decide().effect == Some(Effect::Finish(Ending::Superseded(SupersededBy::QuorumLost)))
}

#[test]
fn an_ordinary_change_ends_once_a_rescue_is_needed() {
    for result in [None, Some(StageResult::Prepared), Some(StageResult::Acting)] {
        assert!(is_superseded(&during_addition(lossy(), result)), "{result:?}");
        assert!(is_superseded(&during_addition(cut(adding()), result)), "{result:?}");
        assert!(!is_superseded(&during_addition(adding(), result)), "{result:?}");
    }
}

/// The links of a host that has just booted are down too.
#[test]
fn a_stage_continues_while_a_quorate_ring_works_on_it() {
    let mut world = cut(adding());
    for number in [2, 3] {
        let view = world.host(number);
        (view.quorate, view.members, view.ring) = (true, [id(2), id(3)].into(), Some("2.9".into()));
        view.link_faults.retain(|(_, peer)| *peer == id(1));
    }
    let mut state = during_addition(world, Some(StageResult::Acting));
    assert!(!is_superseded(&state));
    for view in state.observed.hosts.values_mut().filter(|view| view.quorate) {
        view.applied.as_mut().unwrap().result = StageResult::RolledBack;
    }
    state.proposal.take();
    assert!(matches!(state.decide().effect, Some(Effect::Finish(_))));
}

#[test]
fn a_stage_that_changes_more_than_links_ends_only_before_a_host_has_acted() {
    for (result, ends) in [(StageResult::Prepared, true), (StageResult::Acting, false)] {
        let mut state = during_addition(lossy(), Some(result));
        let config = &mut state.open.as_mut().unwrap().stages[0].config;
        let text = config.text.replace("totem {", "totem {\n  max_messages: 5");
        *config = ConfText::new(config.version, text);
        assert_eq!(is_superseded(&state), ends, "{result:?}");
    }
}

/// After a restore of the API server, the versions that the hosts' stage has reserved are unknown.
#[test]
fn the_rescue_is_planned_over_the_hosts_stage_only_if_its_change_is_known() {
    for (number, is_known) in [(9, true), (19, false)] {
        let ended = ChangeRecord {
            number: ChangeNumber(number),
            is_own: true,
            outcome: Some(Outcome::Superseded),
            ..ChangeRecord::default()
        };
        let state = during_addition(lossy(), Some(StageResult::Prepared));
        let effect = ManagedCluster { open: None, changes: vec![ended], ..state }.decide().effect;
        let rescues =
            matches!(&effect, Some(Effect::Create(plan)) if plan.stages.iter().any(Stage::rescues));
        assert_eq!(rescues, is_known, "{effect:?}");
    }
}
