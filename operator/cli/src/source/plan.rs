//! Asks the operator's decision function what a spec leads to.

use std::net::IpAddr;

use k8s_openapi::apimachinery::pkg::apis::meta::v1::Condition;
use kube::ResourceExt as _;
use pvecm_core::change::{Action, Stage};
use pvecm_core::conf::Config;
use pvecm_core::guard::Refusal;
use pvecm_core::ids::Digest;
use pvecm_core::plan::{later_obstacle, name_warnings, remarks_on};
use pvecm_core::pve::ha::HaState;
use pvecm_core::reason::{Cure, Means, Obstacle, Reason, Step};
use pvecm_core::rollout::approval::{Need, need_of_change, need_of_plan};
use pvecm_core::rollout::maintenance::Maintenance;
use pvecm_core::rollout::{Effect, ManagedCluster, NextStep, OpenChange};
use pvecm_core::situation::Situation;
use pvecm_core::situation::desired::{DesiredCluster, HighAvailability};
use pvecm_core::situation::observed::{HostView, ObservedCluster};
use pvecm_core::situation::qdevice::{Authority, DesiredDevice, DeviceWish, SecretView, Voter};
use pvecm_crds::condition::kind;
use pvecm_crds::{PveChange, PveCluster, convert};

use super::live::{ClusterSnapshot, released};
use crate::output::render::affected::RunningGuests;
use crate::output::render::plan_output::{PAUSE, PlanOutput, PlanSource, PlanView, RemainingWork};

/// The plan that starts with the unfinished `PveChange`, or a new plan if there is none.
pub fn of_cluster(snapshot: &ClusterSnapshot) -> anyhow::Result<PlanOutput> {
    let desired = match convert::desired(&snapshot.cluster) {
        Ok(desired) => desired,
        Err(why) => {
            let mut answer = PlanOutput::invalid(snapshot.cluster.name_any(), &why);
            let begun = snapshot.open().filter(|change| released(change) > 0);
            let goes_on = |change: &PveChange| {
                format!("{} has already started and continues", change.name_any())
            };
            answer.waiting_for.extend(begun.map(goes_on));
            return Ok(answer);
        }
    };
    let state = snapshot.state()?;
    // The state's spec also has the earlier values of the settings that are reverted.
    let situation = state.situation_of_hosts().with_spec(state.desired().unwrap_or(&desired));
    let inherited = state.inherited_need();
    let mut answer = if let Some((change, object)) = state.open.as_ref().zip(snapshot.open()) {
        of_change(change, approve_command(object), situation, inherited)
    } else {
        held_back(of_spec(situation, state.maintenance.clone(), inherited), &snapshot.cluster)
    };
    let open = state.open.as_ref();
    if open.is_none_or(|change| change.released == 0 && !change.approved) {
        answer.waiting_for.extend(state.inherited_hold_note());
    }
    Ok(PlanOutput { running_guests: snapshot.running_guests(), ..answer })
}

/// The change that the operator would create for this spec, also during a pause. The plugin does
/// not read Secrets, so a Secret in the spec is assumed to be usable. `inherited` is the need for
/// approval that an earlier `PveCluster` has left.
pub fn of_spec(
    situation: Situation<'_>,
    maintenance: Maintenance,
    inherited: Option<Need>,
) -> PlanOutput {
    let desired = situation.desired;
    let mut resumed = desired.clone();
    resumed.rollout.paused = false;
    let observed = with_secret(desired, situation.observed, &[]);
    let mut situation = situation.with_spec(&resumed);
    situation.observed = &observed;
    let mut state = ManagedCluster::for_preview(situation);
    let unsearched = skip_awaited_searches(&mut state, situation);
    state.maintenance = maintenance;
    let step = state.decide();
    let reason = step.reason().reason.to_owned();
    let NextStep { status, obstacle, pending, remarks, effect, .. } = step;
    let secret = external(desired).map(|(secret, address)| {
        format!("whether the Secret {secret} has the certificates for the QNetd at {address}")
    });
    let mut answer = PlanOutput {
        cluster: desired.name.to_string(),
        reason,
        sentence: status.to_string(),
        stopped: status.is_blocked(),
        later_obstacle: None,
        may_end: obstacle.as_ref().is_some_and(|it| {
            let needs_edit = it.cures.iter().any(|cure| !matches!(cure, Cure::Run { .. }));
            it.cause.is_temporary() && !needs_edit
        }),
        cures: obstacle.as_ref().map(|it| it.cures.clone()).unwrap_or_default(),
        steps: obstacle
            .map_or_else(|| vec![Step::new(status.to_string(), Means::Manual)], |it| it.steps),
        plan: None,
        outlook: None,
        later_work: pending[..pending.len() - remarks.len()].to_vec(),
        waiting_for: pending,
        not_known: secret.into_iter().chain(unsearched).collect(),
        ends: Vec::new(),
        spec_diff: String::new(),
        is_offline: false,
        running_guests: RunningGuests::new(),
    };
    add_armed_ha(&mut answer, situation);
    let Some(Effect::Create(plan)) = effect else { return answer };
    let source = PlanSource {
        summary: &plan.summary,
        change: None,
        waits: need_of_plan(&plan.stages, situation).or(inherited),
        parent: plan.parent,
        parent_text: None,
        stages: &plan.stages,
        remarks: &remarks_on(&plan.stages, situation),
    };
    answer.plan = Some(PlanView::of(&source, &observed));
    answer.outlook = RemainingWork::after(&plan.stages, situation);
    // The planner has ruled out every lasting obstacle of a move or a rename, except armed HA.
    let for_ha = situation.intent().and_then(|_| later_obstacle(situation, &plan.stages));
    answer
        .waiting_for
        .extend(for_ha.iter().map(|it| format!("a later change will wait: {}", it.message)));
    answer.later_obstacle = for_ha;
    if desired.rollout.paused {
        answer.reason = Reason::Paused.to_string();
        answer.waiting_for.insert(0, PAUSE.to_owned());
    }
    answer
}

/// Names armed HA too, if the change has stopped for another lasting reason.
fn add_armed_ha(answer: &mut PlanOutput, situation: Situation<'_>) {
    if answer.stopped
        && !answer.may_end
        && let Some(of_ha) = armed_ha(situation)
        && !of_ha.cures.iter().any(|cure| answer.cures.contains(cure))
    {
        answer.sentence.extend(["; ", &of_ha.message]);
        answer.cures.extend(of_ha.cures);
        answer.steps.push(Step::new("; ", Means::Manual));
        answer.steps.extend(of_ha.steps);
    }
}

/// A new address or name restarts pve-cluster, which the guards refuse while HA is armed. They need a
/// plan for that, so any other obstacle would hide this one.
fn armed_ha(situation: Situation<'_>) -> Option<Obstacle> {
    let intent = situation.intent()?;
    let desired = situation.desired;
    let settings = || situation.observed.hosts.values().filter_map(|view| view.settings.as_ref());
    let is_in_use = |address| settings().any(|host| host.name_address == Some(address));
    let restarts =
        !intent.renames.is_empty() || intent.moves.iter().any(|step| !is_in_use(step.to.addr()));
    if !restarts || desired.rollout.high_availability == HighAvailability::Disarm {
        return None;
    }
    let (host, _) = situation.observed.hosts.iter().find(|(_, view)| view.ha == HaState::Active)?;
    Some(Obstacle::from(&Refusal::HaActive { host: host.clone() }))
}

/// The operator waits for the hosts that have not searched yet. A plan is shown without them, with the
/// returned remark.
fn skip_awaited_searches(state: &mut ManagedCluster, situation: Situation<'_>) -> Option<String> {
    let answers = situation.rehearsals(&situation.intent()?);
    let mut awaited = Vec::new();
    for (host, _) in answers.into_iter().filter(|(_, answer)| answer.is_none()) {
        state.observed.hosts.get_mut(host)?.health.rehearsals = None;
        awaited.push(host.as_str());
    }
    awaited.first()?;
    Some(format!("what else uses the former addresses and names on {}", awaited.join(", ")))
}

/// Marks the plan as blocked if the operator is stalled. It knows more than the planner, such as
/// earlier failures and other clusters.
fn held_back(answer: PlanOutput, cluster: &PveCluster) -> PlanOutput {
    let status = cluster.status.as_ref();
    let status = status.filter(|status| status.observed_generation == cluster.metadata.generation);
    let mut conditions = status.into_iter().flat_map(|status| &status.conditions);
    let stalled = conditions.find(|c| c.type_ == kind::STALLED && c.status == "True");
    match stalled.filter(|_| answer.plan.is_some()) {
        Some(Condition { reason, message, .. }) => PlanOutput {
            stopped: true,
            reason: reason.clone(),
            sentence: message.clone(),
            steps: Vec::new(),
            ..answer
        },
        None => answer,
    }
}

/// Describes a change that the operator has created already. It does not count as blocked while it
/// waits for a host: `status` and `explain` show that.
fn of_change(
    change: &OpenChange,
    approve_with: String,
    situation: Situation<'_>,
    inherited: Option<Need>,
) -> PlanOutput {
    let desired = situation.desired;
    let observed = with_secret(desired, situation.observed, &change.stages);
    let mut situation = situation.with_spec(desired);
    situation.observed = &observed;
    let is_new = change.released == 0;
    let need = need_of_change(change, Some(situation), &observed).or(inherited);
    let waits = need.filter(|_| is_new && !change.approved);
    let source = PlanSource {
        summary: &change.summary,
        change: Some((change.name.clone(), change.released)),
        waits,
        parent: change.parent,
        parent_text: None,
        stages: &change.stages,
        remarks: &remarks_on(&change.stages, situation),
    };
    let plan = PlanView::of(&source, &observed);
    let is_outdated = is_new && change.generation != desired.generation;
    let outdated = "this change is for an older spec; it will be replaced without starting";
    let is_paused = desired.rollout.paused;
    let remarks = is_outdated.then_some(outdated).into_iter().chain(is_paused.then_some(PAUSE));
    let reason = match (waits, is_paused) {
        (Some(_), _) => Reason::WaitingForApproval,
        (None, true) => Reason::Paused,
        (None, false) => Reason::ChangeInProgress,
    };
    let names = name_warnings(&situation.interim_spec(), &observed);
    let names = names.into_iter().filter(|_| !situation.setup.sets_management());
    let outlook = RemainingWork::after(change.unfinished(), situation);
    PlanOutput {
        cluster: desired.name.to_string(),
        reason: reason.to_string(),
        sentence: match change.stages.len() {
            1 => format!("{}, in one stage", change.summary),
            several => format!("{}, in {several} stages", change.summary),
        },
        stopped: false,
        cures: Vec::new(),
        steps: Vec::new(),
        later_work: Vec::new(),
        may_end: false,
        later_obstacle: later_obstacle(situation, change.unfinished()).filter(|_| !is_new),
        plan: Some(PlanView { approve_with: waits.map(|_| approve_with), ..plan }),
        outlook: outlook.filter(|_| !is_outdated),
        waiting_for: remarks.map(str::to_owned).chain(names).collect(),
        not_known: Vec::new(),
        ends: Vec::new(),
        spec_diff: String::new(),
        is_offline: false,
        running_guests: RunningGuests::new(),
    }
}

/// The command that approves a change, whatever the default namespace is.
pub fn approve_command(change: &PveChange) -> String {
    let namespace = change.namespace().unwrap_or_default();
    format!("kubectl pvecm approve {} -n {namespace}", change.name_any())
}

/// The observed state, assuming that the Secret named in the spec is usable, and has the CA that the
/// operator has put into `stages`.
fn with_secret(
    desired: &DesiredCluster,
    observed: &ObservedCluster,
    stages: &[Stage],
) -> ObservedCluster {
    let mut actions = stages.iter().flat_map(|stage| stage.actions.values().flatten());
    let imported = actions.find_map(|action| match action {
        Action::ImportCertificate { authority, .. } => Some(authority.as_str()),
        _other => None,
    });
    let authority = external(desired).map(|(_, address)| Authority {
        certificate: imported.unwrap_or("(that of the Secret)").to_owned(),
        fingerprint: authority_in_use(address, observed),
    });
    ObservedCluster { secret: authority.map(SecretView::Usable), ..observed.clone() }
}

/// The name of the Secret and the address of an external QNetd, if the spec has one.
fn external(desired: &DesiredCluster) -> Option<(&str, IpAddr)> {
    let DeviceWish::Present(DesiredDevice { voter, .. }) = desired.device.as_ref()? else {
        return None;
    };
    match voter {
        Voter::External { address, secret } => Some((secret, *address)),
        Voter::Managed { .. } => None,
    }
}

/// The CA that the Secret is assumed to contain: that of the nodes, unless they use another QNetd.
/// An odd number of nodes has no QDevice, but keeps its certificates for the next join.
fn authority_in_use(address: IpAddr, observed: &ObservedCluster) -> Digest {
    let uses_no_other = |host: &&HostView| {
        let text = host.pmxcfs_file.as_ref().and_then(|file| file.text.as_ref());
        let Some(config) = text.and_then(|text| Config::parse(text).ok()) else { return false };
        config.quorum.device.is_none_or(|device| device.host == Some(address.to_string()))
    };
    let mut members = observed.hosts.values().filter(uses_no_other);
    let held = members.find_map(|host| host.device.certificate);
    held.map_or_else(|| Digest::of(b""), |held| held.authority)
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use serde_json::{Value, json};

    use super::*;
    use crate::fake;
    use crate::output::render::plan_text::render;

    fn snapshot(cluster: Value, changes: Vec<Value>) -> ClusterSnapshot {
        let change = |change| serde_json::from_value(change).unwrap();
        ClusterSnapshot {
            witness: None,
            cluster: serde_json::from_value(cluster).unwrap(),
            hosts: BTreeMap::new(),
            changes: changes.into_iter().map(change).collect(),
        }
    }

    #[test]
    fn a_change_that_waits_is_shown_with_its_risk_and_why_it_waits() {
        let answer = of_cluster(&snapshot(fake::cluster(), vec![fake::change(7, "NodeRestart")]));
        insta::assert_snapshot!(render(&answer.unwrap(), true).to_string());
    }

    #[test]
    fn a_change_for_an_older_spec_is_marked() {
        let mut edited = fake::cluster();
        edited["metadata"]["generation"] = json!(2);
        let answer = of_cluster(&snapshot(edited, vec![fake::change(7, "Live")])).unwrap();
        assert!(answer.waiting_for[0].contains("older spec"), "{:?}", answer.waiting_for);
    }

    #[test]
    fn an_invalid_spec_blocks_the_plan() {
        let mut twice = fake::cluster();
        let address = json!([{"link": 0, "address": "10.0.0.1"}]);
        for n in 0..2 {
            twice["spec"]["nodes"][n]["addresses"] = address.clone();
        }
        let answer = of_cluster(&snapshot(twice.clone(), Vec::new())).unwrap();
        assert_eq!((answer.reason.as_str(), answer.stopped), ("InvalidSpec", true));
        assert!(answer.sentence.contains("10.0.0.1"), "{}", answer.sentence);
        assert!(answer.waiting_for.is_empty());
        let mut begun = fake::change(7, "Live");
        begun["status"] = json!({"releasedStage": 1});
        let answer = of_cluster(&snapshot(twice, vec![begun])).unwrap();
        assert_eq!(answer.waiting_for, ["prod-7 has already started and continues"]);
    }

    #[test]
    fn a_paused_change_does_not_start() {
        let mut paused = fake::cluster();
        paused["spec"]["rollout"] = json!({"paused": true});
        let answer = of_cluster(&snapshot(paused, vec![fake::change(7, "Live")])).unwrap();
        let said = render(&answer, false).to_string();
        assert!(said.contains("when the pause ends"), "{said}");
    }

    #[test]
    fn a_stalled_operator_blocks_the_plan() {
        let plan = |stalled: &str, generation: i64| {
            let mut cluster = fake::cluster();
            cluster["status"] = json!({"observedGeneration": generation, "conditions": [{
                "type": "Stalled", "status": stalled, "reason": "RolledBack", "message": "rolled back 3 times",
                "lastTransitionTime": "2026-01-01T00:00:00Z",
            }]});
            let open = snapshot(fake::cluster(), vec![fake::change(7, "Live")]);
            let planned = of_cluster(&open).unwrap();
            held_back(planned, &serde_json::from_value(cluster).unwrap())
        };
        let stopped = plan("True", 1);
        assert_eq!(
            (stopped.reason.as_str(), stopped.sentence.as_str()),
            ("RolledBack", "rolled back 3 times")
        );
        assert!(render(&stopped, false).to_string().contains("not while the cluster is blocked"));
        assert!(!plan("False", 1).stopped && !plan("True", 0).stopped);
    }

    #[test]
    fn missing_hosts_block_the_plan() {
        let answer = of_cluster(&snapshot(fake::cluster(), Vec::new())).unwrap();
        assert_eq!((answer.reason.as_str(), answer.stopped), ("HostMissing", true));
    }
}
