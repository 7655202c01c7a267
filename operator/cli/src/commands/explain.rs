//! `kubectl pvecm explain`: explains what blocks a cluster, and what to do about it.

use kube::{Client, ResourceExt as _};
use pvecm_core::health::Code;
use pvecm_core::reason::Cause;
use pvecm_core::reason::Page;
use pvecm_crds::PveCluster;
use pvecm_crds::condition::{kind, reason};
use pvecm_crds::problem::Problem;
use serde::Serialize;

use super::cluster_arg::ClusterArg;
use super::status::health::{is_symptom, stale};
use crate::connection::{Connection, online};
use crate::exit::{Verdict, refuse};
use crate::output::render::{absence, problems};
use crate::output::{Format, Text, Tone, print};
use crate::source::{live, liveness};

/// The arguments of `explain`.
#[derive(Debug, clap::Args)]
pub struct Args {
    #[command(flatten)]
    cluster: ClusterArg,
    /// Explain this reason of a condition or this code of a problem, without reading a cluster.
    #[arg(long, conflicts_with = "cluster")]
    reason: Option<String>,
    /// The output format.
    #[arg(short, long, value_enum, default_value_t)]
    output: Format,
}

/// The reasons for a cluster's state.
#[derive(Debug, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct Explanation {
    pub cluster: String,
    /// What the health checks have found, the most urgent first.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub problems: Vec<Problem>,
    /// The conditions that need an explanation, the most important first.
    pub matters: Vec<Matter>,
    /// The hosts that an administrator declared away or dead.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub absences: Vec<String>,
    /// The preconditions of the next change, and the changes after it.
    pub waiting_for: Vec<String>,
    /// The reason why the conditions may be outdated.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub stale: Option<String>,
    /// The operator's decision for a spec that the conditions do not describe yet.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub expected: Option<Expected>,
}

/// The state that the operator is expected to report next.
#[derive(Debug, Serialize)]
pub struct Expected {
    pub reason: &'static str,
    /// The message for that reason.
    pub sentence: String,
    pub page: &'static Page,
}

/// A condition that needs an explanation.
#[derive(Debug, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct Matter {
    /// The type of the condition.
    pub condition: &'static str,
    pub reason: String,
    /// The message of the condition.
    pub sentence: String,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub page: Option<&'static Page>,
    /// It only repeats a listed problem, so the text leaves it out.
    #[serde(skip)]
    is_symptom: bool,
}

impl Explanation {
    /// The conditions that say more than the problems do.
    pub fn own_matters(&self) -> impl Iterator<Item = &Matter> {
        self.matters.iter().filter(|matter| !matter.is_symptom)
    }

    /// The problems other than risks.
    pub fn faults(&self) -> impl Iterator<Item = &Problem> {
        self.problems.iter().filter(|problem| problem.is_fault())
    }

    /// Whether nothing needs attention.
    pub fn is_fine(&self) -> bool {
        self.matters.is_empty() && self.faults().next().is_none()
    }
}

/// Each condition with the statuses that need an explanation, the most important first.
const MATTERS: [(&str, &[&str]); 8] = [
    (kind::STALLED, &["True"]),
    (kind::PAUSED, &["True"]),
    (kind::RECONCILING, &["True"]),
    (kind::QUORATE, &["False", "Unknown"]),
    (kind::HOSTS_CONNECTED, &["False", "Unknown"]),
    (kind::DRIFTED, &["True"]),
    (kind::READY, &["False", "Unknown"]),
    (kind::LINKS_HEALTHY, &["False"]),
];

/// Explains a cluster, or a reason.
pub fn run(args: &Args, connection: &Connection) -> anyhow::Result<Verdict> {
    if let Some(reason) = &args.reason {
        let Some(page) = page(reason) else {
            refuse!("`{reason}` is not a known reason; copy it from `kubectl pvecm status`");
        };
        let mut text = Text::default();
        text.styled(Tone::Heading, page.reason);
        text.facts(&help(page));
        print(args.output, page, || text)?;
        return Ok(Verdict::Fine);
    }
    let explanation = online(async {
        let (client, namespace) = connection.connect().await?;
        let name = live::cluster_name(&client, &namespace, args.cluster.name()).await?;
        let cluster = live::cluster(&client, &namespace, &name).await?;
        let outage = liveness::outage_if_known(&client, Some(&cluster)).await;
        let explanation = explain_during(&cluster, outage);
        Ok(Explanation {
            expected: Box::pin(expected(&client, &namespace, cluster)).await,
            ..explanation
        })
    })?;
    print(args.output, &explanation, || shown(&explanation))?;
    Ok(Verdict::Fine)
}

/// Predicts the operator's decision if the spec was edited after the last status. There is no
/// prediction if it would depend on a Secret, or if the user may not read the hosts and changes.
async fn expected(client: &Client, namespace: &str, cluster: PveCluster) -> Option<Expected> {
    let reported = cluster.reported()?.observed_generation?;
    if reported >= cluster.metadata.generation? || cluster.spec.secret().is_some() {
        return None;
    }
    let snapshot = live::snapshot_of(client, namespace, cluster).await.ok()?;
    let step = snapshot.state().ok()?.decide();
    let page = step.reason();
    Some(Expected { reason: page.reason, sentence: step.status.to_string(), page })
}

fn page(reason: &str) -> Option<&'static Page> {
    let of_problem = || Code::ALL.iter().map(|code| code.page()).find(|page| page.reason == reason);
    Cause::named(reason).map(Cause::page).or_else(|| reason::page(reason)).or_else(of_problem)
}

/// Explains a cluster. The warning that no operator is running replaces any other doubt about the
/// status.
pub fn explain_during(cluster: &PveCluster, outage: Option<String>) -> Explanation {
    let explanation = explain(cluster);
    Explanation { stale: outage.or(explanation.stale), ..explanation }
}

fn explain(cluster: &PveCluster) -> Explanation {
    let status = cluster.status.clone().unwrap_or_default();
    let mut matters: Vec<Matter> = Vec::new();
    for (condition, bad) in MATTERS {
        let found = status.conditions.iter().find(|c| c.type_ == condition);
        let found = found.filter(|found| {
            bad.contains(&found.status.as_str()) || found.reason == reason::SPLIT_BRAIN
        });
        let Some(found) = found else { continue };
        // `Ready` repeats the reason of the condition that blocks it.
        if matters.iter().any(|matter| matter.reason == found.reason) {
            continue;
        }
        let reason = found.reason.clone();
        let sentence = found.message.clone();
        let is_symptom = is_symptom(cluster, condition, &reason);
        matters.push(Matter { condition, page: page(&reason), reason, sentence, is_symptom });
    }
    let stale = stale(cluster);
    let absences = absence::sentences(&status);
    let waiting_for = status.plan.map(|plan| plan.waiting).unwrap_or_default();
    Explanation {
        cluster: cluster.name_any(),
        problems: status.problems,
        matters,
        absences,
        waiting_for,
        stale,
        expected: None,
    }
}

/// The explanation of a cluster as text.
pub(super) fn text(cluster: &PveCluster, outage: Option<String>) -> Text {
    shown(&explain_during(cluster, outage))
}

fn shown(explanation: &Explanation) -> Text {
    let Explanation { cluster, absences, waiting_for, stale, expected, .. } = explanation;
    let mut text = Text::default();
    if let Some(stale) = stale {
        text.verdict(cluster, Tone::Warning, stale);
    } else if explanation.is_fine() {
        text.verdict(cluster, Tone::Good, "the cluster matches its spec; there is nothing to do");
    }
    for problem in explanation.faults() {
        problems::add(&mut text, [problem], &problems::now());
        text.indented(format!("{}: {}", problem.code, Code::named(&problem.code).page().means));
    }
    for Matter { condition, reason, sentence, page, .. } in explanation.own_matters() {
        text.line(format!("{cluster} {condition}, {reason}: {sentence}"));
        text.facts(&page.map(help).unwrap_or_default());
    }
    if let Some(Expected { reason, sentence, page }) = expected {
        text.line(format!("{cluster} expected for the edited spec, {reason}: {sentence}"));
        text.facts(&help(page));
    }
    for absence in absences {
        text.line(format!("{cluster}: {absence}"));
    }
    for step in waiting_for {
        text.line(format!("Pending: {step}"));
    }
    problems::add_risks(&mut text, &explanation.problems);
    text
}

fn help(page: &Page) -> Vec<(&'static str, String)> {
    let Page { reason: _, means, prevents, act } = page;
    let parts = [("  Meaning", means), ("  Prevents", prevents), ("  Action", act)];
    let parts = parts.into_iter().filter(|(_, part)| !part.is_empty());
    parts.map(|(label, part)| (label, (*part).to_owned())).collect()
}

#[cfg(test)]
mod tests {
    use pvecm_core::guard::Refusal;
    use serde_json::{Value, json};

    use super::*;
    use crate::fake;

    fn with(conditions: &[(&str, &str, &str, &str)]) -> PveCluster {
        let condition = |(kind, status, reason, message): &(&str, &str, &str, &str)| -> Value {
            json!({"type": kind, "status": status, "reason": reason, "message": message,
                   "lastTransitionTime": "2026-01-01T00:00:00Z"})
        };
        let mut cluster = fake::cluster();
        cluster["status"] = json!({
            "observedGeneration": 1,
            "conditions": conditions.iter().map(condition).collect::<Vec<_>>(),
        });
        serde_json::from_value(cluster).unwrap()
    }

    /// The explanation of a cluster that is stalled for this reason.
    fn stalled(reason: &str, sentence: &str) -> String {
        let ready = ("Ready", "False", reason, sentence);
        shown(&explain(&with(&[("Stalled", "True", reason, sentence), ready]))).to_string()
    }

    #[test]
    fn every_blocker_is_explained() {
        let explained = Cause::ROWS.iter().map(|cause| stalled(cause.reason(), "n2 ..."));
        insta::assert_snapshot!(explained.collect::<Vec<_>>().join("\n"));
    }

    #[test]
    fn every_guard_is_explained() {
        let sentence = format!("{}...", Refusal::BEGINS);
        let explained = Cause::of_guards().map(|cause| stalled(cause.reason(), &sentence));
        insta::assert_snapshot!(explained.collect::<Vec<_>>().join("\n"));
    }

    #[test]
    fn every_other_reason_is_explained() {
        let explained = reason::PAGES.iter().map(|page| stalled(page.reason, "..."));
        insta::assert_snapshot!(explained.collect::<Vec<_>>().join("\n"));
    }

    #[test]
    fn each_reason_appears_once_and_the_most_important_first() {
        let explained = explain(&with(&[
            ("Ready", "False", "HostNotConnected", "n2 is disconnected"),
            ("Reconciling", "False", "HostNotConnected", "nothing is being changed"),
            ("Stalled", "True", "HostNotConnected", "n2 is disconnected"),
            ("Quorate", "True", "Quorate", "the cluster has quorum"),
            ("HostsConnected", "False", "HeartbeatStale", "disconnected: n2"),
            ("Paused", "True", "Paused", "nothing new is started"),
        ]));
        let order: Vec<_> = explained.matters.iter().map(|matter| matter.condition).collect();
        assert_eq!(order, ["Stalled", "Paused", "HostsConnected"]);
        assert!(explained.matters.iter().all(|matter| matter.page.is_some()));
    }

    #[test]
    fn a_problem_replaces_the_conditions_that_repeat_it_in_the_text_only() {
        let explained = explain(&serde_json::from_value(fake::with_dead_node()).unwrap());
        let text = shown(&explained).to_string();
        assert!(text.starts_with("n3 is offline since") && !text.contains("Stalled"), "{text}");
        assert_eq!(json!(explained)["matters"][0]["reason"], "HostNotConnected");
        assert!(page("NodeOffline").is_some());
    }

    #[test]
    fn a_healthy_or_unobserved_cluster_has_no_problems() {
        let well = with(&[("Ready", "True", "AsWanted", "all is as wanted")]);
        assert!(shown(&explain(&well)).to_string().contains("nothing to do"));
        let outage = Some("no operator is running".to_owned());
        assert_eq!(text(&well, outage).to_string(), "prod: no operator is running\n");
        let fresh: PveCluster = serde_json::from_value(fake::cluster()).unwrap();
        assert!(shown(&explain(&fresh)).to_string().contains("no status yet"));
        let mut edited = well;
        edited.metadata.generation = Some(2);
        assert!(shown(&explain(&edited)).to_string().contains("generation 1, not 2"));
    }

    #[tokio::test]
    async fn an_edited_spec_is_explained_by_the_operators_decision() {
        let client = fake::client(&fake::server(&[]));
        let mut cluster = with(&[("Ready", "True", "AsWanted", "all is as wanted")]);
        assert!(Box::pin(expected(&client, "pve", cluster.clone())).await.is_none());
        cluster.metadata.generation = Some(2);
        let expected = Box::pin(expected(&client, "pve", cluster.clone())).await;
        let text = shown(&Explanation { expected, ..explain(&cluster) }).to_string();
        assert!(text.contains("prod expected for the edited spec, HostMissing: "), "{text}");
    }
}
