//! Entries of a spec that are probably mistaken. Clusters of earlier releases run with them, so
//! neither the API server nor the operator may refuse them.

use pvecm_core::health::{Code, Severity};
use pvecm_core::situation::desired::InvalidSpec;

use super::{Link, PveClusterSpec};
use crate::problem::AcceptedProblem;

impl PveClusterSpec {
    /// The entries that are valid but probably mistaken. Each field's path has list indexes, as in
    /// the API server's errors.
    pub fn warnings(&self) -> Vec<InvalidSpec> {
        let mut warnings = Vec::new();
        let mut warn = |field: String, message: Option<String>| {
            warnings.extend(message.map(|message| InvalidSpec::new(field, message)));
        };
        for (index, link) in self.links.iter().enumerate() {
            warn(format!("spec.links[{index}]"), unpaired_ping_option(link));
        }
        for (index, accepted) in self.accepted_problems.iter().enumerate() {
            let field = format!("spec.acceptedProblems[{index}]");
            warn(format!("{field}.code"), ignored_code(&accepted.code, Severity::Warning));
            warn(format!("{field}.at"), unfitting_time(accepted));
            let node = accepted.node.as_deref();
            warn(format!("{field}.node"), node.and_then(|node| self.unknown_node(node)));
        }
        for (index, code) in self.accepted_risks.iter().enumerate() {
            warn(format!("spec.acceptedRisks[{index}]"), ignored_code(code, Severity::Risk));
        }
        warnings
    }

    /// The entries of `acceptedProblems` and `acceptedRisks` that can hide something.
    /// [`Self::warnings`] names the others.
    pub fn accepted(&self) -> Vec<AcceptedProblem> {
        let risks = self.accepted_risks.iter();
        let risks = risks.filter(|code| Code::named(code).severity() == Severity::Risk);
        let risks = risks.map(|code| AcceptedProblem { code: code.clone(), node: None, at: None });
        let has_effect = |it: &AcceptedProblem| {
            let code = Code::named(&it.code);
            code.name() == it.code && code.can_be_accepted() && (it.at.is_none() || code.is_event())
        };
        self.accepted_problems.iter().cloned().chain(risks).filter(has_effect).collect()
    }

    fn unknown_node(&self, name: &str) -> Option<String> {
        let is_listed = self.nodes.iter().any(|node| node.name == name);
        (!is_listed).then(|| format!("`{name}` is not in spec.nodes; correct or remove this entry"))
    }
}

fn unpaired_ping_option(link: &Link) -> Option<String> {
    let (given, missing) = match (link.ping_interval_millis, link.ping_timeout_millis) {
        (Some(_), None) => ("pingIntervalMillis", "pingTimeoutMillis"),
        (None, Some(_)) => ("pingTimeoutMillis", "pingIntervalMillis"),
        (Some(_), Some(_)) | (None, None) => return None,
    };
    Some(format!(
        "link {} has `{given}` without `{missing}`; set both, because corosync derives a missing \
         value from the token timeout",
        link.number
    ))
}

fn unfitting_time(AcceptedProblem { code, at, .. }: &AcceptedProblem) -> Option<String> {
    match (Code::named(code).is_event(), at) {
        (true, None) => Some(format!(
            "without a time, this entry also hides every later `{code}`; remove it, or copy the \
             `since` of one reboot from status.problemHistory"
        )),
        (false, Some(_)) => {
            Some(format!("`{code}` is no reboot, so this entry has no effect; remove the time"))
        }
        (true, Some(_)) | (false, None) => None,
    }
}

/// Why a code has no effect in a list that hides problems up to the severity `most_urgent`.
fn ignored_code(name: &str, most_urgent: Severity) -> Option<String> {
    let code = Code::named(name);
    if code.name() != name {
        return Some(format!(
            "no problem has the code `{name}`, so this entry has no effect; copy the code from \
             status.problems"
        ));
    }
    match code.severity() {
        Severity::Critical => {
            Some(format!("`{name}` is critical and cannot be accepted; remove this entry"))
        }
        Severity::Warning if !code.can_be_accepted() => Some(format!(
            "`{name}` means that a node does not work, and cannot be accepted; remove this entry"
        )),
        Severity::Warning if most_urgent == Severity::Risk => Some(format!(
            "`{name}` is a warning, and this list hides only risks; move it to spec.acceptedProblems"
        )),
        Severity::Warning | Severity::Risk => None,
    }
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    fn warnings(mut spec: Value) -> Vec<String> {
        spec["nodes"] = json!([{"name": "n1"}]);
        let spec: PveClusterSpec = serde_json::from_value(spec).unwrap();
        spec.warnings().iter().map(ToString::to_string).collect()
    }

    #[test]
    fn each_mistake_has_one_warning_that_names_its_field() {
        let accepted = |entry: Value| json!({"acceptedProblems": [{"code": "NoMargin"}, entry]});
        for (spec, start) in [
            (
                accepted(json!({"code": "SshStoped"})),
                "spec.acceptedProblems[1].code: no problem has the code `SshStoped`",
            ),
            (
                accepted(json!({"code": "SplitBrain"})),
                "spec.acceptedProblems[1].code: `SplitBrain` is critical",
            ),
            (
                accepted(json!({"code": "SshStopped", "node": "N1"})),
                "spec.acceptedProblems[1].node: `N1` is not in spec.nodes",
            ),
            (
                accepted(json!({"code": "DatabaseDamaged"})),
                "spec.acceptedProblems[1].code: `DatabaseDamaged` means that a node does not work",
            ),
            (
                accepted(json!({"code": "NodeCrashed"})),
                "spec.acceptedProblems[1].at: without a time, this entry also hides every later",
            ),
            (
                accepted(json!({"code": "SshStopped", "at": "2026-01-01T00:00:00Z"})),
                "spec.acceptedProblems[1].at: `SshStopped` is no reboot",
            ),
            (
                json!({"acceptedRisks": ["singlelink"]}),
                "spec.acceptedRisks[0]: no problem has the code `singlelink`",
            ),
            (
                json!({"acceptedRisks": ["SshStopped"]}),
                "spec.acceptedRisks[0]: `SshStopped` is a warning",
            ),
            (
                json!({"links": [{"number": 3, "pingIntervalMillis": 200}]}),
                "spec.links[0]: link 3 has `pingIntervalMillis` without `pingTimeoutMillis`",
            ),
            (
                json!({"links": [{"number": 3, "pingTimeoutMillis": 400}]}),
                "spec.links[0]: link 3 has `pingTimeoutMillis` without `pingIntervalMillis`",
            ),
        ] {
            let found = warnings(spec);
            assert!(matches!(&found[..], [one] if one.starts_with(start)), "{start}: {found:?}");
        }
    }

    #[test]
    fn only_entries_that_can_hide_something_count_as_accepted() {
        let problems = json!([
            {"code": "DatabaseDamaged"}, {"code": "SshStoped"}, {"code": "NodeAway", "node": "n1"},
            {"code": "NodeReset"}, {"code": "NodeCrashed", "at": "2026-01-01T00:00:00Z"},
        ]);
        let risks = ["SingleLink", "SshStopped"];
        let spec = json!({"nodes": [], "acceptedProblems": problems, "acceptedRisks": risks});
        let accepted = serde_json::from_value::<PveClusterSpec>(spec).unwrap().accepted();
        let expected = [
            "NodeAway on n1",
            "NodeReset, every time",
            "NodeCrashed at 2026-01-01T00:00:00Z",
            "SingleLink",
        ];
        assert_eq!(accepted.iter().map(ToString::to_string).collect::<Vec<_>>(), expected);
    }

    #[test]
    fn entries_that_take_effect_have_no_warning() {
        let spec = json!({
            "links": [{"number": 0}, {"number": 1, "pingIntervalMillis": 200, "pingTimeoutMillis": 400}],
            "acceptedProblems": [{"code": "SshStopped", "node": "n1"}, {"code": "Unrecognised"}],
            "acceptedRisks": ["SingleLink"],
        });
        assert_eq!(warnings(spec), [""; 0]);
    }
}
