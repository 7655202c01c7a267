//! `kubectl pvecm plan`: what the operator does next, on a cluster or on files.

use clap::ArgGroup;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::Condition;
use kube::ResourceExt as _;
use pvecm_core::approval::need_of_past;
use pvecm_core::change::Stage;
use pvecm_core::desired::DesiredCluster;
use pvecm_core::observed::ObservedCluster;
use pvecm_crds::condition::{kind, reason};
use pvecm_crds::{PveChange, PveCluster, convert};

use super::later_changes::RemainingWork;
use super::plan_output::{Found, PlanOutput, PlanView, ask, shown, with_secret};
use super::read::ClusterSnapshot;
use super::{approve, offline};
use crate::completion;
use crate::connection::{Connection, online};
use crate::exit::Verdict;
use crate::input::Input;
use crate::output::{Format, print};

/// What `plan` is told.
#[derive(Debug, clap::Args)]
#[command(group = ArgGroup::new("of").required(true).args(["cluster", "file"]))]
pub struct Args {
    /// The `PveCluster`.
    #[arg(add = completion::clusters())]
    cluster: Option<String>,
    /// Work offline: a file with the `PveCluster` that is wanted.
    #[arg(short, long, value_name = "SPEC")]
    file: Option<Input>,
    /// Offline: the corosync.conf in force; without it there is no cluster yet.
    #[arg(long, value_name = "FILE", requires = "file")]
    conf: Option<Input>,
    /// Offline: the datacenter.cfg in force; without it none is taken to be there.
    #[arg(long, value_name = "FILE", requires = "conf")]
    datacenter: Option<Input>,
    /// Offline: what is known of the hosts, the witness among them, as `kubectl get pvehosts -o yaml` prints it.
    #[arg(long, value_name = "FILE", requires = "file")]
    hosts: Option<Input>,
    /// Show what each stage changes in corosync.conf, or in datacenter.cfg.
    #[arg(long)]
    diff: bool,
    /// Print data instead of text; differences are always in it.
    #[arg(short, long, value_enum, default_value_t)]
    output: Format,
}

/// Plans and prints. Not fine when something stops the operator.
pub fn run(args: &Args, connection: &Connection) -> anyhow::Result<Verdict> {
    let answer = match (&args.cluster, &args.file) {
        (Some(cluster), _) => of_cluster(&online(async {
            let (client, namespace) = connection.connect().await?;
            super::liveness::checked_snapshot(&client, &namespace, cluster, args.output).await
        })?)?,
        (None, Some(file)) => {
            let (conf, datacenter) = (args.conf.as_ref(), args.datacenter.as_ref());
            let files = offline::Files { spec: file, conf, datacenter };
            offline::answer(files, args.hosts.as_ref())?
        }
        (None, None) => anyhow::bail!("name a cluster, or a file"),
    };
    print(args.output, &answer, || shown(&answer, args.diff).into_bytes())?;
    Ok(Verdict::when(!answer.stopped))
}

/// The open change if there is one, else what the planner says.
pub(super) fn of_cluster(snapshot: &ClusterSnapshot) -> anyhow::Result<PlanOutput> {
    let desired = match convert::desired(&snapshot.cluster) {
        Ok(desired) => desired,
        Err(why) => {
            let mut answer = PlanOutput::invalid(snapshot.cluster.name_any(), &why);
            let begun = snapshot.open().filter(|change| released(change) > 0);
            let goes_on = |change: &PveChange| {
                format!("{} to end, which had begun before", change.name_any())
            };
            answer.waiting_for.extend(begun.map(goes_on));
            return Ok(answer);
        }
    };
    let observed = snapshot.observed();
    match snapshot.open() {
        Some(change) => open(change, &desired, &observed),
        None => Ok(held_back(ask(&desired, &observed), &snapshot.cluster)),
    }
}

/// The operator remembers what failed before and sees other clusters: where it has stopped, no plan begins.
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
            ..answer
        },
        None => answer,
    }
}

fn released(change: &PveChange) -> i32 {
    change.status.as_ref().map_or(0, |status| status.released_stage)
}

fn open(
    change: &PveChange,
    desired: &DesiredCluster,
    observed: &ObservedCluster,
) -> anyhow::Result<PlanOutput> {
    let (parent, stages) = convert::plan_stages(&change.spec.plan)?;
    let released = released(change);
    let name = change.name_any();
    let found = Found {
        change: Some((name, u32::try_from(released)?)),
        approved: change.spec.approved,
        held: need_of_past(change.spec.plan.generation, observed.obeyed_generation),
        parent,
        parent_text: None,
        stages: &stages,
    };
    let mut plan = PlanView::of(&found, &desired.rollout, observed);
    let waits = plan.waits.is_some();
    plan.approve_with = waits.then(|| approve::command(change));
    let outdated = change.spec.plan.generation != desired.generation && released == 0;
    let gone = "this change is for an older spec: it ends unbegun and another one follows";
    let rest = &stages[usize::try_from(released)?.saturating_sub(1).min(stages.len())..];
    let outlook =
        RemainingWork::after(rest, desired, &with_secret(desired, observed)).filter(|_| !outdated);
    let is_paused = desired.rollout.paused;
    let pause = is_paused.then(|| "`rollout.paused` to end".to_owned());
    Ok(PlanOutput {
        cluster: desired.name.to_string(),
        reason: reason(waits, is_paused).to_owned(),
        sentence: summary(change, &stages),
        stopped: false,
        plan: Some(plan),
        outlook,
        waiting_for: outdated
            .then(|| gone.to_owned())
            .into_iter()
            .chain(pause)
            .chain(pvecm_core::plan::name_warnings(desired, observed))
            .collect(),
        not_known: Vec::new(),
    })
}

const fn reason(waits: bool, is_paused: bool) -> &'static str {
    match (waits, is_paused) {
        (true, _) => reason::WAITING_FOR_APPROVAL,
        (false, true) => reason::PAUSED,
        (false, false) => reason::CHANGE_IN_PROGRESS,
    }
}

fn summary(change: &PveChange, stages: &[Stage]) -> String {
    match stages.len() {
        1 => format!("{}, in one stage", change.spec.plan.summary),
        several => format!("{}, in {several} stages", change.spec.plan.summary),
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use serde_json::{Value, json};

    use super::*;
    use crate::cluster::fake;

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
        insta::assert_snapshot!(shown(&answer.unwrap(), true));
    }

    #[test]
    fn a_change_for_an_older_spec_is_told_from_one_that_is_wanted() {
        let mut edited = fake::cluster();
        edited["metadata"]["generation"] = json!(2);
        let answer = of_cluster(&snapshot(edited, vec![fake::change(7, "Live")])).unwrap();
        assert!(answer.waiting_for[0].contains("older spec"), "{:?}", answer.waiting_for);
    }

    #[test]
    fn a_spec_that_cannot_be_carried_out_is_an_answer_with_its_reason() {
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
        assert_eq!(answer.waiting_for, ["prod-7 to end, which had begun before"]);
    }

    #[test]
    fn a_paused_change_does_not_begin_by_itself() {
        let mut paused = fake::cluster();
        paused["spec"]["rollout"] = json!({"paused": true});
        let answer = of_cluster(&snapshot(paused, vec![fake::change(7, "Live")])).unwrap();
        let said = shown(&answer, false);
        assert!(said.contains("begins when the pause ends"), "{said}");
    }

    #[test]
    fn what_the_operator_has_stopped_for_stops_the_plan() {
        let plan = |stalled: &str, generation: i64| {
            let mut cluster = fake::cluster();
            cluster["status"] = json!({"observedGeneration": generation, "conditions": [{
                "type": "Stalled", "status": stalled, "reason": "RolledBack", "message": "undone 3 times",
                "lastTransitionTime": "2026-01-01T00:00:00Z",
            }]});
            let open = snapshot(fake::cluster(), vec![fake::change(7, "Live")]);
            let planned = of_cluster(&open).unwrap();
            held_back(planned, &serde_json::from_value(cluster).unwrap())
        };
        let stopped = plan("True", 1);
        assert_eq!(
            (stopped.reason.as_str(), stopped.sentence.as_str()),
            ("RolledBack", "undone 3 times")
        );
        assert!(shown(&stopped, false).contains("does not begin"));
        assert!(!plan("False", 1).stopped && !plan("True", 0).stopped);
    }

    #[test]
    fn hosts_that_nobody_hears_stop_the_plan_as_they_stop_the_operator() {
        let answer = of_cluster(&snapshot(fake::cluster(), Vec::new())).unwrap();
        assert_eq!((answer.reason.as_str(), answer.stopped), ("HostMissing", true));
    }
}
