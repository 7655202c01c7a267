//! `kubectl pvecm plan`: the changes that a spec leads to, for a live cluster or from files.

use k8s_openapi::apimachinery::pkg::apis::meta::v1::Condition;
use kube::ResourceExt as _;
use pvecm_core::approval::need_of_past;
use pvecm_core::change::Stage;
use pvecm_core::desired::DesiredCluster;
use pvecm_core::observed::ObservedCluster;
use pvecm_crds::condition::{kind, reason};
use pvecm_crds::{PveChange, PveCluster, convert};

use super::approve;
use crate::connection::{Connection, online};
use crate::exit::Verdict;
use crate::input::{Input, Manifests};
use crate::output::{Format, print};
use crate::render::later_changes::RemainingWork;
use crate::render::plan_output::{PAUSE, PlanOutput, PlanSource, PlanView, plan_spec, with_secret};
use crate::render::plan_text::render;
use crate::source::live::{self, ClusterSnapshot};
use crate::source::preview::Target;
use crate::source::{files, liveness};
use crate::{completion, object_name};

/// The arguments of `plan`.
#[derive(Debug, clap::Args)]
pub struct Args {
    /// The PveCluster [default: the only one in the namespace, or offline with --file].
    #[arg(add = completion::clusters(), value_parser = object_name::parse::<PveCluster>)]
    cluster: Option<String>,
    /// Plan the spec in this file: against the live hosts if CLUSTER is given, otherwise offline.
    #[arg(short, long, value_name = "SPEC")]
    file: Option<Input>,
    /// Offline: the current corosync.conf. Without it, a new cluster is planned.
    #[arg(long, value_name = "FILE", requires = "file", conflicts_with = "cluster")]
    conf: Option<Input>,
    /// Offline: the current datacenter.cfg. Without it, that file is assumed to be empty.
    #[arg(long, value_name = "FILE", requires = "conf", conflicts_with = "cluster")]
    datacenter: Option<Input>,
    /// Offline: the output of `kubectl get pvehosts -o yaml`, including the witness.
    #[arg(long, value_name = "FILE", requires = "file", conflicts_with = "cluster")]
    hosts: Option<Input>,
    /// Show the lines that each stage changes in corosync.conf or datacenter.cfg.
    #[arg(long)]
    diff: bool,
    /// The output format. JSON and YAML always include the diffs.
    #[arg(short, long, value_enum, default_value_t)]
    output: Format,
}

/// Prints the plan. The exit code is 1 if the plan is blocked.
pub fn run(args: &Args, connection: &Connection) -> anyhow::Result<Verdict> {
    let answer = match (&args.cluster, &args.file) {
        (name, None) => of_cluster(&online(async {
            let (client, namespace) = connection.connect().await?;
            let name = live::cluster_name(&client, &namespace, name.as_deref()).await?;
            liveness::checked_snapshot(&client, &namespace, &name, args.output).await
        })?)?,
        (Some(name), Some(file)) => {
            let manifests = Manifests::read(file)?;
            let file = manifests.cluster(Some(name.as_str()))?;
            online(async {
                let target = Target::connect(connection, file).await?;
                let preview = target.preview().await?;
                let outage = liveness::outage_if_known(&target.client, preview.live.as_ref()).await;
                liveness::warn(outage.as_deref(), args.output == Format::Text)?;
                Ok(preview.answer)
            })?
        }
        (None, Some(file)) => {
            let (conf, datacenter) = (args.conf.as_ref(), args.datacenter.as_ref());
            let files = files::Files { spec: file, conf, datacenter };
            PlanOutput { is_offline: true, ..files::answer(files, args.hosts.as_ref())? }
        }
    };
    print(args.output, &answer, || render(&answer, args.diff))?;
    Ok(Verdict::when(!answer.stopped))
}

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
    let observed = snapshot.observed();
    match snapshot.open() {
        Some(change) => open(change, &desired, &observed),
        None => Ok(held_back(plan_spec(&desired, &observed), &snapshot.cluster)),
    }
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
            ..answer
        },
        None => answer,
    }
}

/// The number of the last stage that the operator has allowed the hosts to start; 0 before the
/// change starts.
pub fn released(change: &PveChange) -> i32 {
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
    let found = PlanSource {
        summary: &change.spec.plan.summary,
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
    let gone = "this change is for an older spec; it will be superseded without starting";
    let rest = &stages[usize::try_from(released)?.saturating_sub(1).min(stages.len())..];
    let outlook =
        RemainingWork::after(rest, desired, &with_secret(desired, observed)).filter(|_| !outdated);
    let is_paused = desired.rollout.paused;
    let pause = is_paused.then(|| PAUSE.to_owned());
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
        is_offline: false,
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
    use crate::fake;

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
