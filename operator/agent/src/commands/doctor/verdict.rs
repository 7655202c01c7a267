//! The lines that `doctor` shares with `status`: the table of trials, and what is accepted.

use pvecm_crds::trials::TrialTable;

use super::facts::Facts;
use super::line::{Grade, Line};

pub(super) fn lines(facts: &Facts) -> Vec<Line> {
    let own = TrialTable(&facts.trials);
    let mut lines: Vec<_> =
        own.failures().into_iter().map(|it| Line::wrong("trials", it)).collect();
    if let Some(summary) = own.summary().filter(|_| lines.is_empty()) {
        let grade = if own.has_unknown() { Grade::Note } else { Grade::Fine };
        lines.push(Line { grade, what: "trials", sentence: format!("from this node: {summary}") });
    }
    let Some(Ok(reached)) = &facts.reach else { return lines };
    let Some(claim) = reached.host.status.as_ref().and_then(|it| it.cluster.as_ref()) else {
        return lines;
    };
    let namespace = reached.host.metadata.namespace.as_deref().unwrap_or_default();
    // Only another node can try to reach this one.
    for failure in TrialTable(&claim.failed_trials).failures() {
        let again = format!("`pvecmctl check -n {namespace}` tries again");
        lines.push(Line::wrong("trials", format!("{failure}, as last reported; {again}")));
    }
    for accepted in claim.accepted.iter().filter(|it| !it.has_expired(facts.now)) {
        let command = accepted.withdrawal(&claim.name, namespace);
        let text = format!("{accepted}; to list it again, run `pvecmctl {command}`");
        lines.push(Line::note("accepted", text));
    }
    lines
}
