//! The plan of a short command: what changes, what is interrupted, what is lost, and how long it takes.

use pvecm_core::change::Risk;

use super::affected;
use super::plan_output::{PlanOutput, PlanView, StageView};
use super::plan_text::without_change;
use crate::output::{Text, Tone, label, terms};

/// `known` has the remarks that hold without this edit too, and are left out.
pub fn render(answer: &PlanOutput, known: &[String]) -> Text {
    let mut text = Text::default();
    let mut facts = Vec::new();
    match answer.changes().count() {
        0 => {
            let (tone, verdict) = without_change(answer);
            text.verdict(&answer.cluster, tone, verdict);
        }
        count => {
            let changes =
                if count == 1 { "1 change".to_owned() } else { format!("{count} changes") };
            text.verdict(
                &answer.cluster,
                Tone::Progress,
                format!("{changes}, {}", duration(answer)),
            );
            add(&mut facts, "Changes", answer.changes().map(|change| change.summary.clone()));
            add(&mut facts, "Addresses", answer.changes().flat_map(|it| it.addresses.clone()));
            let interrupting = answer.changes().filter(|change| change.risk > Risk::Live);
            if !add(
                &mut facts,
                "Interrupts",
                interrupting.map(|change| change.interruption.to_string()),
            ) {
                facts.push(("Interrupts", "nothing".to_owned()));
            }
        }
    }
    let interrupted = answer.changes().flat_map(|it| it.interruption.hosts.clone()).collect();
    add(&mut facts, "Guests", affected::guests(&answer.running_guests, &interrupted).into_iter());
    facts.extend(warnings(answer, known));
    facts.extend(
        answer.plan.as_ref().map(|_| (label::STAGES, "are listed with --verbose".to_owned())),
    );
    text.facts(&facts);
    text
}

/// The losses, and what else the user should know before agreeing.
pub fn warnings(answer: &PlanOutput, known: &[String]) -> Vec<(&'static str, String)> {
    let mut facts = Vec::new();
    add(&mut facts, "Ends", answer.ends.iter().cloned());
    add(&mut facts, "Loses", answer.changes().filter_map(losses));
    let remarks = answer.changes().flat_map(|change| &change.remarks);
    let warnings = remarks.filter(|remark| !remark.is_loss());
    add(&mut facts, label::WARNING, warnings.map(|remark| remark.text.clone()));
    let keys =
        stages(answer).flat_map(|stage| &stage.sealing_keys).filter(|_| terms::are_technical());
    add(&mut facts, "Trusts", keys.map(|(host, key)| format!("the sealing key {key} of {host}")));
    let unplanned = answer.outlook.iter().filter_map(|outlook| outlook.blocked_by.clone());
    add(&mut facts, "Then waits", unplanned);
    add(&mut facts, "Note", answer.unplanned().filter(|entry| !known.contains(entry)).cloned());
    add(&mut facts, "Not known", answer.not_known.iter().cloned());
    facts
}

/// Adds each value once, with the label before the first. Returns whether there was one.
fn add(
    facts: &mut Vec<(&'static str, String)>,
    label: &'static str,
    values: impl Iterator<Item = String>,
) -> bool {
    let before = facts.len();
    for value in values {
        if facts[before..].iter().all(|(_, known)| *known != value) {
            facts.push((if facts.len() == before { label } else { "" }, value));
        }
    }
    facts.len() > before
}

/// The losses of a change continue each other, so they share a line.
fn losses(change: &PlanView) -> Option<String> {
    let losses = change.remarks.iter().filter(|remark| remark.is_loss());
    let texts: Vec<&str> = losses.map(|loss| loss.text.as_str()).collect();
    (!texts.is_empty()).then(|| texts.join("; "))
}

fn stages(answer: &PlanOutput) -> impl Iterator<Item = &StageView> {
    answer.changes().flat_map(|change| &change.stages)
}

/// A rough estimate from the lab's times for three nodes.
pub fn duration(answer: &PlanOutput) -> String {
    let secs: u32 = stages(answer).map(|stage| if stage.risk == Risk::Live { 3 } else { 12 }).sum();
    match secs {
        ..=90 => format!("about {} s", secs.next_multiple_of(10)),
        _ => format!("about {} min", secs.div_ceil(60)),
    }
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;
    use crate::fake;
    use crate::source::{live, plan};

    fn host(name: &str, definitions: &[&str]) -> Value {
        let definitions: Vec<_> = definitions.iter().map(|name| json!({"name": name})).collect();
        json!({"apiVersion": "pvecm.io/v1alpha1", "kind": "PveHost",
               "metadata": {"name": name, "namespace": "pve"}, "spec": {},
               "status": {"hostname": name, "protocolLevel": 1, "pmxcfs": {"mounted": true, "writable": true},
                          "catalog": {"complete": true, "definitions": definitions}}})
    }

    /// The plan by which n2 joins n1.
    async fn join(definitions: &[&str], summary: &str) -> String {
        render(&plan_of_join(definitions, summary).await, &[]).to_string()
    }

    async fn plan_of_join(definitions: &[&str], summary: &str) -> PlanOutput {
        let mut change = fake::change(7, "Live");
        let stage = &mut change["spec"]["plan"]["stages"][0];
        stage["summary"] = summary.into();
        stage["group"] = json!([{"nodeId": 1, "host": "n1"}]);
        stage["actions"] = json!([{"host": "n2", "actions": [{"join": {}}]}]);
        let objects = [fake::cluster(), change, host("n1", &[]), host("n2", definitions)];
        let client = fake::client(&fake::server(&objects));
        let snapshot = live::snapshot(&client, "pve", "prod").await.unwrap();
        plan::of_cluster(&snapshot).unwrap()
    }

    #[tokio::test]
    async fn a_join_that_loses_nothing_shows_its_warnings() {
        let summary = "Start n2; n2 keeps its backup encryption keys (pbs) in a directory";
        let shown = join(&["listing/all-files", "storage-key/pbs"], summary).await;
        assert!(shown.contains("Warning") && shown.contains("(pbs)"), "{shown}");
        assert!(!shown.contains("Loses"), "{shown}");
    }

    #[tokio::test]
    async fn a_loss_is_shown_whatever_the_summary_says() {
        let shown = join(&["alias/web"], "other words").await;
        assert!(shown.contains("Loses") && shown.contains("(web)"), "{shown}");
    }

    #[tokio::test]
    async fn only_a_join_that_loses_something_needs_approval() {
        let lossless = plan_of_join(&["listing/all-files"], "").await;
        assert_eq!(lossless.plan.unwrap().waits, None);
        let losing = plan_of_join(&["listing/all-files", "alias/web"], "").await;
        assert!(losing.plan.unwrap().waits.is_some());
    }
}
