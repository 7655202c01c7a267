//! `kubectl pvecm history`: lists the changes of a cluster.

use std::cmp::Reverse;

use jiff::Timestamp;
use kube::api::ListParams;
use kube::{Api, ResourceExt as _};
use pvecm_crds::PveChange;
use pvecm_crds::change::Outcome;

use super::cluster_arg::ClusterArg;
use crate::connection::Connection;
use crate::exit::Verdict;
use crate::output::{Listing, Text, Tone, age, print_listing, select_columns};
use crate::source::live;

/// The arguments of `history`.
#[derive(Debug, clap::Args)]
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
    let (cluster, changes) = if args.all_namespaces {
        let mut changes =
            live::list::<PveChange>(&Api::all(client), &ListParams::default()).await?;
        changes.sort_by_key(|change| Reverse((change.creation_timestamp(), change.spec.number)));
        (None, changes)
    } else {
        let name = live::cluster_name(&client, &namespace, args.cluster.name()).await?;
        live::cluster(&client, &namespace, &name).await?;
        let mut changes = live::changes_or_partial(&client, &namespace, &name).await?;
        changes.reverse();
        (Some(name), changes)
    };
    let (changes, now) = (live::readable(changes), Timestamp::now());
    print_listing(args.output, &changes, |wide| text(cluster.as_deref(), &changes, wide, now))?;
    Ok(Verdict::Fine)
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
        Some(Outcome::Superseded) => (Tone::Good, "was superseded"),
        Some(Outcome::RolledBack) => (Tone::Warning, "was rolled back"),
        Some(Outcome::Failed) => (Tone::Bad, "failed"),
    };
    (tone, format!("The latest change, {}, {result}", change.name_any()))
}

fn row(change: &PveChange, now: Timestamp) -> [String; 10] {
    let status = change.status.clone().unwrap_or_default();
    let plan = &change.spec.plan;
    let outcome = match (status.outcome, status.released_stage) {
        (Some(outcome), _) => format!("{outcome:?}"),
        (None, 0) => "Waiting".to_owned(),
        (None, _) => "InProgress".to_owned(),
    };
    let created = change.creation_timestamp();
    let why = status.message.filter(|_| status.outcome != Some(Outcome::Succeeded));
    [
        change.namespace().unwrap_or_default(),
        change.name_any(),
        outcome,
        format!("{:?}", plan.risk),
        format!("{}/{}", status.released_stage, plan.stages.len()),
        age(created.map_or(0, |created| now.as_second() - created.0.as_second())),
        change.spec.number.to_string(),
        plan.generation.to_string(),
        if change.spec.approved { "yes" } else { "-" }.to_owned(),
        why.map_or_else(|| plan.summary.clone(), |why| format!("{} ({why})", plan.summary)),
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
}
