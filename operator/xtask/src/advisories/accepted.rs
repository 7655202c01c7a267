//! The advisories without a usable fix that do not stop a release.

use std::collections::{BTreeMap, BTreeSet};
use std::process::Command;

use anyhow::{Context as _, Result, bail, ensure};
use pvecm_lab_tools::command;
use serde_json::Value;

use super::Finding;

/// The list's path in the repository.
pub const FILE: &str = ".github/accepted-advisories.json";

/// The accepted advisories by their IDs.
#[derive(Debug)]
pub struct Accepted(BTreeMap<String, Entry>);

#[derive(Debug)]
struct Entry {
    reason: String,
    /// The first day on which the entry no longer counts, as YYYY-MM-DD.
    expires: String,
    /// A fixed version that cannot be used, such as a library that Kubernetes does not support yet.
    /// It is named, so that a fix which appears later is noticed.
    unusable_fix: Option<String>,
}

impl Accepted {
    pub fn parse(text: &str) -> Result<Self> {
        let listed: BTreeMap<String, Value> = serde_json::from_str(text)?;
        let mut entries = BTreeMap::new();
        for (id, entry) in listed {
            let field = |name: &str| {
                let text = entry[name].as_str().filter(|text| !text.trim().is_empty());
                text.map(str::to_owned).with_context(|| format!("{id} has no `{name}`; add it"))
            };
            let reason = field("reason")?;
            let expires = field("expires")?;
            ensure!(is_date(&expires), "{id} expires on `{expires}`; write a date as YYYY-MM-DD");
            let unusable_fix = field("unusableFix").ok();
            entries.insert(id, Entry { reason, expires, unusable_fix });
        }
        Ok(Self(entries))
    }

    /// Returns why a finding is accepted today. The error says what to do about it.
    pub fn reason_for(&self, finding: &Finding, today: &str) -> Result<&str> {
        let Finding { id, component, fix } = finding;
        let entry = self.0.get(id);
        if let Some(fix) = fix {
            let is_unusable = entry.is_some_and(|entry| entry.unusable_fix.as_ref() == Some(fix));
            ensure!(is_unusable, "{id} in {component} has a fix; upgrade to {fix}");
        }
        let Some(Entry { reason, expires, .. }) = entry else {
            bail!(
                "{id} in {component} has no fix; if it cannot harm users, add it to {FILE} with \
                 `reason` and `expires`"
            );
        };
        ensure!(
            today < expires.as_str(),
            "the acceptance of {id} in {component} expired on {expires}; check its reason in \
             {FILE}, and set a new date"
        );
        Ok(reason)
    }

    /// The IDs that no finding has.
    pub fn unused(&self, findings: &BTreeSet<Finding>) -> Vec<&str> {
        let is_found = |id: &str| findings.iter().any(|finding| finding.id == id);
        self.0.keys().map(String::as_str).filter(|id| !is_found(id)).collect()
    }
}

/// Only dates of this form can be compared as text.
fn is_date(text: &str) -> bool {
    let printed = command::run(Command::new("date").args(["--utc", "--date", text, "+%F"]));
    printed.is_ok_and(|printed| printed.trim() == text)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::cargo;

    fn accepted() -> Accepted {
        Accepted::parse(r#"{"GO-1": {"reason": "No pods run.", "expires": "2030-06-01"}}"#).unwrap()
    }

    fn finding(id: &str, fix: Option<&str>) -> Finding {
        Finding { id: id.to_owned(), component: "m v1".to_owned(), fix: fix.map(str::to_owned) }
    }

    fn refusal(finding: &Finding, today: &str) -> String {
        accepted().reason_for(finding, today).unwrap_err().to_string()
    }

    #[test]
    fn an_advisory_without_a_fix_is_accepted_until_its_date() {
        let finding = finding("GO-1", None);
        assert_eq!(accepted().reason_for(&finding, "2030-05-31").unwrap(), "No pods run.");
        for today in ["2030-06-01", "2031-01-01"] {
            assert!(refusal(&finding, today).contains("GO-1 in m v1 expired on 2030-06-01"));
        }
    }

    #[test]
    fn an_advisory_that_is_not_named_is_refused() {
        assert!(refusal(&finding("GO-10", None), "2030-01-01").contains(FILE));
    }

    #[test]
    fn an_accepted_advisory_is_refused_once_it_has_a_fix() {
        let error = refusal(&finding("GO-1", Some("v2")), "2030-01-01");
        assert_eq!(error, "GO-1 in m v1 has a fix; upgrade to v2");
    }

    #[test]
    fn only_the_named_fix_is_unusable_and_only_until_the_date() {
        let entry = json!({"reason": "Not called.", "expires": "2030-06-01", "unusableFix": "v2"});
        let accepted = Accepted::parse(&json!({"GO-1": entry}).to_string()).unwrap();
        let passes = |fix, today| accepted.reason_for(&finding("GO-1", Some(fix)), today).is_ok();
        assert!(passes("v2", "2030-01-01"));
        assert!(!passes("v1.1", "2030-01-01") && !passes("v2", "2030-06-01"));
    }

    #[test]
    fn an_entry_without_a_finding_is_unused() {
        assert_eq!(accepted().unused(&[finding("GO-2", None)].into()), ["GO-1"]);
        assert!(accepted().unused(&[finding("GO-1", None)].into()).is_empty());
    }

    #[test]
    fn an_entry_needs_a_reason_and_a_date() {
        for (entry, message) in [
            (json!({"expires": "2030-06-01"}), "GO-1 has no `reason`"),
            (json!({"reason": " ", "expires": "2030-06-01"}), "GO-1 has no `reason`"),
            (json!({"reason": "x"}), "GO-1 has no `expires`"),
            (json!({"reason": "x", "expires": "never"}), "YYYY-MM-DD"),
            (json!({"reason": "x", "expires": "tomorrow"}), "YYYY-MM-DD"),
            (json!({"reason": "x", "expires": "2030-6-1"}), "YYYY-MM-DD"),
            (json!({"reason": "x", "expires": "2030-02-30"}), "YYYY-MM-DD"),
        ] {
            let error = Accepted::parse(&json!({"GO-1": entry}).to_string()).unwrap_err();
            assert!(error.to_string().contains(message), "{error}");
        }
    }

    /// Expiry stops only a release, so that an old commit still passes its tests.
    #[test]
    fn the_list_in_the_repository_is_valid() {
        let parsed = Accepted::parse(&std::fs::read_to_string(cargo::root().join(FILE)).unwrap());
        assert!(parsed.is_ok(), "{parsed:?}");
    }
}
