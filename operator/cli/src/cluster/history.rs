//! `kubectl pvecm history`: the changes of a cluster.

use jiff::Timestamp;
use kube::ResourceExt as _;
use pvecm_crds::PveChange;
use pvecm_crds::change::Outcome;

use super::read;
use crate::cli::Connection;
use crate::exit::Verdict;
use crate::output::{Listing, age, print_listing, table, table_of};

/// Prints the changes, the newest first.
pub async fn run(name: &str, output: Listing, connection: &Connection) -> anyhow::Result<Verdict> {
    let (client, namespace) = connection.connect().await?;
    read::cluster(&client, &namespace, name).await?;
    let mut changes = read::changes(&client, &namespace, name).await?;
    changes.reverse();
    print_listing(output, &changes, |wide| shown(&changes, wide, Timestamp::now()))?;
    Ok(Verdict::Fine)
}

const COLUMNS: [&str; 9] =
    ["NUMBER", "OUTCOME", "RISK", "STAGES", "AGE", "NAME", "GENERATION", "APPROVED", "SUMMARY"];

/// The columns that are always shown.
const NARROW: [usize; 6] = [0, 1, 2, 3, 4, 8];

fn shown(changes: &[PveChange], wide: bool, now: Timestamp) -> String {
    let rows: Vec<_> = changes.iter().map(|change| row(change, now)).collect();
    if wide { table(COLUMNS, &rows) } else { table_of(NARROW, COLUMNS, &rows) }
}

fn row(change: &PveChange, now: Timestamp) -> [String; 9] {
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
        change.spec.number.to_string(),
        outcome,
        format!("{:?}", plan.risk),
        format!("{}/{}", status.released_stage, plan.stages.len()),
        age(created.map_or(0, |created| now.as_second() - created.0.as_second())),
        change.name_any(),
        plan.generation.to_string(),
        if change.spec.approved { "yes" } else { "-" }.to_owned(),
        why.map_or_else(|| plan.summary.clone(), |why| format!("{} ({why})", plan.summary)),
    ]
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::cluster::fake;

    #[test]
    fn a_history_says_how_each_change_ended_and_why() {
        let mut changes = [1, 2, 3, 4].map(|number| fake::change(number, "Live"));
        changes[0]["status"] = json!({"releasedStage": 1, "outcome": "Succeeded", "message": "ok"});
        changes[1]["status"] =
            json!({"releasedStage": 1, "outcome": "RolledBack", "message": "n2: link 1 is down"});
        changes[2]["status"] = json!({"releasedStage": 1});
        changes[2]["spec"]["approved"] = json!(true);
        let now = "2026-01-01T03:00:00Z".parse().unwrap();
        let changes = changes.map(|change| serde_json::from_value(change).unwrap());
        let wanted = "\
NUMBER   OUTCOME      RISK   STAGES   AGE   SUMMARY
1        Succeeded    Live   1/1      3h    Add link 1
2        RolledBack   Live   1/1      3h    Add link 1 (n2: link 1 is down)
3        InProgress   Live   1/1      3h    Add link 1
4        Waiting      Live   0/1      3h    Add link 1
";
        assert_eq!(shown(&changes, false, now), wanted);
        let wanted = "\
NUMBER   OUTCOME      RISK   STAGES   AGE   NAME     GENERATION   APPROVED   SUMMARY
3        InProgress   Live   1/1      3h    prod-3   1            yes        Add link 1
4        Waiting      Live   0/1      3h    prod-4   1            -          Add link 1
";
        assert_eq!(shown(&changes[2..], true, now), wanted);
    }
}
