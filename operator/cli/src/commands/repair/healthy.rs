//! `repair` calls a cluster healthy only after its trials have passed.

use kube::ResourceExt as _;
use pvecm_crds::PveCluster;
use pvecm_crds::condition::kind;

use crate::commands::check::trials::try_cluster;
use crate::dialogue::editor::Editor;
use crate::exit::failure::describe;
use crate::exit::refuse;
use crate::output::render::verdict::{accepted, add_accepted, trial_facts, trials};
use crate::output::{self, Text, Tone};
use crate::source::live::condition;

/// Whether the status shows a healthy cluster. `Healthy` stays true until a problem has lasted, and after
/// a start of the operator, so the quorum counts too.
pub fn is_reported(cluster: &PveCluster) -> bool {
    let has = |kind, status| condition(cluster, kind, status).is_some();
    has(kind::HEALTHY, "True") && !has(kind::QUORATE, "False") && !has(kind::QUORATE, "Unknown")
}

/// Has the nodes try each other now. If they cannot be asked, their last results count.
pub async fn run_trials(editor: &Editor, cluster: &PveCluster) -> anyhow::Result<()> {
    match Box::pin(try_cluster(&editor.client, &editor.namespace, cluster.clone())).await {
        Ok(tried) if tried.late.is_empty() => {}
        Ok(tried) => {
            let late = tried.late.join(", ");
            refuse!("the trials of {late} have no result; run `pvecm-agent doctor` there");
        }
        Err(error) => output::note(format!("the trials are not repeated: {}", describe(&error))),
    }
    Ok(())
}

/// The verdict on a cluster that lists no problem. `None` if a trial fails although nothing is accepted.
pub fn verdict(cluster: &PveCluster) -> Option<Text> {
    let table = trials(cluster);
    let (tone, verdict) = match (table.failures().is_empty(), table.has_unknown()) {
        (false, _) if accepted(cluster).is_empty() => return None,
        (false, _) => (Tone::Warning, "Healthy, apart from what is accepted"),
        (true, true) => (Tone::Warning, "Healthy, as far as it could be tried"),
        (true, false) => (Tone::Good, "Healthy"),
    };
    let mut text = Text::default();
    text.verdict(cluster.name_any(), tone, verdict);
    text.facts(&trial_facts(cluster));
    add_accepted(&mut text, cluster);
    Some(text)
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    #[test]
    fn a_cluster_is_healthy_without_a_reservation_only_if_every_trial_has_passed() {
        let first_line = |cluster: &Value| {
            let text = verdict(&serde_json::from_value(cluster.clone()).unwrap())?.to_string();
            text.lines().next().map(str::to_owned)
        };
        let mut cluster = crate::fake::with_accepted_failure();
        assert_eq!(first_line(&cluster).unwrap(), "prod: Healthy, apart from what is accepted");
        cluster["spec"]["acceptedProblems"] = json!([]);
        assert_eq!(first_line(&cluster), None);
        cluster["status"]["trials"][0]["failed"] = json!([]);
        assert_eq!(first_line(&cluster).unwrap(), "prod: Healthy");
        cluster["status"]["trials"][0]["unknown"] = json!(["n2"]);
        assert_eq!(first_line(&cluster).unwrap(), "prod: Healthy, as far as it could be tried");
    }
}
