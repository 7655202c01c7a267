//! `kubectl pvecm history`: lists the changes of a cluster.

use std::cmp::Reverse;

use jiff::Timestamp;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::FieldsV1;
use kube::api::ListParams;
use kube::{Api, Client, ResourceExt as _};
use pvecm_crds::change::Outcome;
use pvecm_crds::{PveChange, PveCluster};

use crate::commands::cluster_arg::ClusterArg;
use crate::commands::spec::manual_edit;
use crate::connection::{Connection, completion};
use crate::dialogue::approval::APPROVED_BY;
use crate::exit::Verdict;
use crate::input::object_name;
use crate::output::render::diff::unified;
use crate::output::render::{affected, problems};
use crate::output::{Listing, Text, Tone, age, print_listing, select_columns, terms};
use crate::source::live::{self, ClusterSnapshot};

const CLUSTER_HELP: &str = "The cluster [default: the only one], or the name or \
    number of a change to show in full";

/// The arguments of `history`.
#[derive(Debug, clap::Args)]
#[command(mut_arg("cluster_argument", |it| it.help(CLUSTER_HELP).add(completion::clusters_and_changes())))]
pub struct Args {
    #[command(flatten)]
    cluster: ClusterArg,
    /// List the changes of all clusters in every namespace.
    #[arg(short = 'A', long, conflicts_with = "cluster")]
    all_namespaces: bool,
    /// The output format.
    #[arg(short, long, value_enum, default_value_t)]
    output: Listing,
}

/// Prints the changes, newest first.
pub async fn run(args: &Args, connection: &Connection) -> anyhow::Result<Verdict> {
    let (client, namespace) = connection.connect().await?;
    let given = args.cluster.name();
    if let Some(change) = named_change(&client, &namespace, given).await? {
        print_listing(args.output, std::slice::from_ref(&change), |_| details(&change))?;
        return Ok(Verdict::Fine);
    }
    let given = given.map(object_name::parse::<PveCluster>).transpose()?;
    let mut manual = Text::default();
    let (cluster, changes) = if args.all_namespaces {
        let mut changes =
            live::list::<PveChange>(&Api::all(client), &ListParams::default()).await?;
        changes.sort_by_key(|change| Reverse((change.creation_timestamp(), change.spec.number)));
        (None, changes)
    } else {
        let name = live::cluster_name(&client, &namespace, given.as_deref()).await?;
        let cluster = live::cluster(&client, &namespace, &name).await?;
        // The list is also for a user who cannot read the hosts, or one of the changes.
        if let Ok(snapshot) = live::snapshot_of(&client, &namespace, cluster).await {
            manual = by_hand(&snapshot);
        }
        let mut changes = live::changes_or_partial(&client, &namespace, &name).await?;
        changes.reverse();
        (Some(name), changes)
    };
    let changes = live::readable(changes);
    let now = Timestamp::now();
    print_listing(args.output, &changes, |wide| {
        let mut all = text(cluster.as_deref(), &changes, wide, now);
        all.append(manual.clone());
        all
    })?;
    Ok(Verdict::Fine)
}

/// The manual edits of corosync.conf.
fn by_hand(snapshot: &ClusterSnapshot) -> Text {
    let mut text = Text::default();
    let edits = snapshot.edit_report().manual_edits();
    if !edits.is_empty() {
        text.blank();
        text.styled(Tone::Heading, "Manual edits");
    }
    for edit in edits {
        text.line(format!("At {}, {edit}.", problems::clock(&edit.time, &problems::now())));
    }
    if let Some(why) = manual_edit::obstacle(snapshot) {
        text.line(format!("No command takes the last one back: {why}."));
    } else if snapshot.edit_report().config_before_manual_edit().is_some() {
        text.line("To take the last one back, run `kubectl pvecm manual-edit revert`.");
    }
    text
}

/// A cluster's name takes precedence.
async fn named_change(
    client: &Client,
    namespace: &str,
    given: Option<&str>,
) -> anyhow::Result<Option<PveChange>> {
    let Some(Ok(name)) = given.map(object_name::parse::<PveChange>) else { return Ok(None) };
    let is_cluster = live::get::<PveCluster>(&Api::namespaced(client.clone(), namespace), &name)
        .await?
        .is_some();
    if is_cluster {
        return Ok(None);
    }
    let name = match name.parse::<u64>() {
        Ok(number) => format!("{}-{number}", live::cluster_name(client, namespace, None).await?),
        Err(_) => name,
    };
    live::get(&Api::namespaced(client.clone(), namespace), &name).await
}

/// Who has approved a change: the login that the plugin has recorded, or else the program that did it.
fn approver(change: &PveChange) -> String {
    let recorded = change.annotations().get(APPROVED_BY).cloned();
    let approves = |fields: &FieldsV1| fields.0.pointer("/f:spec/f:approved").is_some();
    let program = || {
        change
            .managed_fields()
            .iter()
            .find(|it| it.fields_v1.as_ref().is_some_and(approves))?
            .manager
            .clone()
    };
    if change.spec.approved {
        recorded.or_else(program).unwrap_or_else(|| "yes".to_owned())
    } else {
        "-".to_owned()
    }
}

/// One change with its stages, and the old and new lines of corosync.conf.
pub(super) fn details(change: &PveChange) -> Text {
    let mut text = Text::default();
    let plan = &change.spec.plan;
    let [_, name, outcome, risk, _, age, _, _, approver, summary] = row(change, Timestamp::now());
    text.verdict(name, verdict(Some(change)).0, summary);
    let mut facts =
        vec![("Outcome", outcome), ("Risk", risk), ("Age", age), ("Approved by", approver)];
    let summaries = (0..plan.stages.len()).filter_map(|at| affected::stage_summary(change, at));
    let stages = (1..).zip(summaries).map(|(number, summary)| {
        (if number == 1 { "Stages" } else { "" }, format!("{number}. {summary}"))
    });
    facts.extend(stages);
    text.facts(&facts);
    if let Some((first, last)) = plan.stages.first().zip(plan.stages.last()) {
        // A change stores only the file of its rollback, which is the old one with a later version.
        let back = first.back.as_ref().unwrap_or(&first.config);
        let line = |version| format!("config_version: {version}\n");
        let before = plan.parent.as_ref().map_or_else(String::new, |parent| {
            back.text.replace(&line(back.version), &line(parent.config_version))
        });
        if before != last.config.text {
            text.blank();
            text.file(&unified(
                ("corosync.conf (old)", &before),
                ("corosync.conf (new)", &last.config.text),
            ));
        }
    }
    text
}

const COLUMNS: [&str; 10] = [
    "NAMESPACE",
    "NAME",
    "OUTCOME",
    "RISK",
    "STAGES",
    "AGE",
    "NUMBER",
    "GENERATION",
    "APPROVED",
    "SUMMARY",
];

/// `cluster` is `None` for a list of all namespaces.
fn text(cluster: Option<&str>, changes: &[PveChange], wide: bool, now: Timestamp) -> Text {
    let is_shown = |column: &str| match column {
        "NAMESPACE" => cluster.is_none(),
        "NUMBER" | "GENERATION" | "APPROVED" => wide,
        _ => true,
    };
    let rows = changes.iter().map(|change| row(change, now));
    let (header, rows) = select_columns(COLUMNS, rows, is_shown);
    let mut text = Text::default();
    if wide {
        text.wide_table(header, &rows);
        return text;
    }
    if let Some(cluster) = cluster {
        let (tone, verdict) = verdict(changes.first());
        text.verdict(cluster, tone, verdict);
        if changes.is_empty() {
            return text;
        }
        text.blank();
    }
    text.table(header, &rows);
    text
}

fn verdict(newest: Option<&PveChange>) -> (Tone, String) {
    let Some(change) = newest else { return (Tone::Good, "No changes".to_owned()) };
    let stage = change.status.as_ref().map_or(0, |status| status.released_stage);
    let (tone, result) = match change.outcome() {
        None if stage == 0 => (Tone::Progress, "has not started"),
        None => (Tone::Progress, "is in progress"),
        Some(Outcome::Succeeded) => (Tone::Good, "succeeded"),
        Some(Outcome::Superseded) => (Tone::Good, "was replaced"),
        Some(Outcome::RolledBack) => (Tone::Warning, "was rolled back"),
        Some(Outcome::Failed) => (Tone::Bad, "failed"),
    };
    (tone, format!("The latest change, {}, {result}", change.name_any()))
}

fn row(change: &PveChange, now: Timestamp) -> [String; 10] {
    let status = change.status.clone().unwrap_or_default();
    let plan = &change.spec.plan;
    let outcome = match (status.outcome, status.released_stage) {
        (Some(outcome), _) => terms::outcome(outcome),
        (None, 0) => "Waiting".to_owned(),
        (None, _) => "InProgress".to_owned(),
    };
    let created = change.creation_timestamp();
    let why = status.message.filter(|_| status.outcome != Some(Outcome::Succeeded));
    let description = affected::description(change);
    [
        change.namespace().unwrap_or_default(),
        change.name_any(),
        outcome,
        terms::risk(plan.risk),
        format!("{}/{}", status.released_stage, plan.stages.len()),
        age(created.map_or(0, |created| now.as_second() - created.0.as_second())),
        change.spec.number.to_string(),
        plan.generation.to_string(),
        approver(change),
        why.map_or_else(|| description.clone(), |why| format!("{description} ({why})")),
    ]
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::fake;

    #[test]
    fn the_history_gives_the_outcome_of_each_change_and_the_cause_of_a_rollback() {
        let mut changes = [4, 3, 2, 1].map(|number| fake::change(number, "Live"));
        changes[1]["status"] = json!({"releasedStage": 1});
        changes[1]["spec"]["approved"] = json!(true);
        let cause = "n2: packet loss to n3 on link 1 is 5%, above the limit of 1%";
        changes[2]["status"] =
            json!({"releasedStage": 1, "outcome": "RolledBack", "message": cause});
        changes[3]["status"] = json!({"releasedStage": 1, "outcome": "Succeeded", "message": "ok"});
        let now = "2026-01-01T03:00:00Z".parse().unwrap();
        let changes = changes.map(|change| serde_json::from_value(change).unwrap());
        let expected = "\
prod: The latest change, prod-3, is in progress

NAME     OUTCOME      RISK   STAGES   AGE   SUMMARY
prod-3   InProgress   Live   1/1      3h    Add link 1
prod-2   RolledBack   Live   1/1      3h    Add link 1 (n2: packet loss to n3 on link 1 is 5%, above
                                            the limit of 1%)
prod-1   Succeeded    Live   1/1      3h    Add link 1
";
        assert_eq!(text(Some("prod"), &changes[1..], false, now).to_string(), expected);
        let expected = "\
NAMESPACE   NAME     OUTCOME      RISK   STAGES   AGE   NUMBER   GENERATION   APPROVED   SUMMARY
pve         prod-4   Waiting      Live   0/1      3h    4        1            -          Add link 1
pve         prod-3   InProgress   Live   1/1      3h    3        1            yes        Add link 1
";
        assert_eq!(text(None, &changes[..2], true, now).to_string(), expected);
        assert_eq!(text(Some("prod"), &[], false, now).to_string(), "prod: No changes\n");
    }

    #[test]
    fn one_change_shows_its_old_and_new_lines_and_its_approver() {
        let mut change = fake::change(7, "Live");
        change["metadata"]["annotations"] = json!({APPROVED_BY: "admin"});
        change["spec"]["approved"] = json!(true);
        let plan = &mut change["spec"]["plan"];
        plan["parent"] = json!({"configVersion": 7, "digest": ""});
        plan["stages"][0]["back"] = json!({"version": 9, "digest": "", "text": "totem {\n  config_version: 9\n  token: 1\n}\n"});
        let shown = details(&serde_json::from_value(change).unwrap()).to_string();
        assert!(
            shown.contains("Approved by   admin")
                && shown.contains("config_version: 7\n-  token: 1\n"),
            "{shown}"
        );
    }
}
