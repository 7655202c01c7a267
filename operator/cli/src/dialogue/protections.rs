//! The edits that would end or shorten a protection without saying so.

use kube::ResourceExt as _;
use pvecm_core::ids::text::shell;
use pvecm_crds::PveClusterSpec;
use pvecm_crds::cluster::{DEFAULT_MAX_AGE_DAYS, Node};
use pvecm_crds::host::ReferenceKind;
use pvecm_crds::outside_copy::{DEFAULT_KEEP_DAILY, OutsideCopy};
use pvecm_crds::spec::protections::replaced_key;

use crate::source::live::ClusterSnapshot;

/// The outside copy before and after an edit, if both specs have one.
pub fn copies<'a>(
    stored: &'a PveClusterSpec,
    file: &'a PveClusterSpec,
) -> Option<(&'a OutsideCopy, &'a OutsideCopy)> {
    let copies = stored.outside_copy.as_ref().zip(file.outside_copy.as_ref());
    copies.filter(|(old, new)| !old.is_ended() && !new.is_ended())
}

/// Why a file must not replace the stored spec, with the next step.
pub(super) fn objection(stored: &PveClusterSpec, file: &PveClusterSpec) -> Option<String> {
    if let Some((old, new)) = replaced_key(stored, file) {
        return Some(format!(
            "the file would replace the key {old} of the outside copy with {new}, which may have no \
             sheet; run `kubectl pvecm copy enable {} --new-key` for another key",
            shell::word(&stored.outside_copy.as_ref()?.storage)
        ));
    }
    if let Some((old, new)) = copies(stored, file).filter(|(old, new)| old.storage != new.storage) {
        return Some(format!(
            "the file would end the outside copy on {}; run `kubectl pvecm copy enable {}`, which \
             tests that storage first",
            old.storage,
            shell::word(&new.storage)
        ));
    }
    shortened_retention(stored, file)
}

/// Why a file must state a retention that it leaves out.
pub fn shortened_retention(stored: &PveClusterSpec, file: &PveClusterSpec) -> Option<String> {
    let copies = copies(stored, file);
    let kept_days = copies.map_or((None, None), |(old, new)| (old.keep_daily, new.keep_daily));
    let max_age = |spec: &PveClusterSpec| spec.file_history.and_then(|it| it.max_age_days);
    let retentions = [
        ("outsideCopy.keepDaily", kept_days, DEFAULT_KEEP_DAILY),
        ("fileHistory.maxAgeDays", (max_age(stored), max_age(file)), DEFAULT_MAX_AGE_DAYS),
    ];
    retentions.into_iter().find_map(|(field, (old, new), default)| {
        let old = old.filter(|old| new.is_none() && *old > default)?;
        Some(format!(
            "the file leaves out `{field}: {old}`, so all but {default} days would be deleted; \
             state the value that you want"
        ))
    })
}

/// Why a node must not leave, if it is the only one with the storage of the outside copy.
pub fn leaving_storage(stored: &PveClusterSpec, edited: &ClusterSnapshot) -> Option<String> {
    let spec = &edited.cluster.spec;
    let copy = spec.outside_copy.as_ref().or(stored.outside_copy.as_ref());
    let storage = &copy.filter(|copy| !copy.is_ended())?.storage;
    let has_it_alone = |node: &&Node| {
        let host = edited.hosts.values().find(|host| host.name_any() == node.host());
        let mut references =
            host.into_iter().flat_map(|it| &it.status).flat_map(|it| &it.references);
        references
            .any(|it| it.kind == ReferenceKind::Storage && it.name == *storage && !it.names_others)
    };
    let mut leaving =
        stored.nodes.iter().filter(|node| spec.nodes.iter().all(|it| it.host() != node.host()));
    let name = &leaving.find(has_it_alone)?.name;
    Some(format!(
        "only {name} has {storage}, the storage of the outside copy; choose another with `kubectl \
         pvecm copy enable STORAGE`, or run `kubectl pvecm copy disable`"
    ))
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    #[test]
    fn a_file_neither_moves_the_copy_nor_shortens_a_retention_by_omission() {
        let spec = |storage: &str, copies: Value, history: Value| -> PveClusterSpec {
            let copy = json!({"storage": storage, "recipient": "age1", "keepDaily": copies});
            let spec = json!({"nodes": [], "links": [], "outsideCopy": copy,
                              "fileHistory": {"maxAgeDays": history}});
            serde_json::from_value(spec).unwrap()
        };
        let stored = spec("nas", json!(365), json!(365));
        for (file, cause) in [
            (spec("nsa", json!(365), json!(365)), "copy enable nsa"),
            (spec("nas", json!(null), json!(365)), "keepDaily: 365"),
            (spec("nas", json!(365), json!(null)), "maxAgeDays: 365"),
        ] {
            assert!(objection(&stored, &file).is_some_and(|it| it.contains(cause)), "{cause}");
        }
        assert_eq!(objection(&stored, &spec("nas", json!(7), json!(7))), None);
    }
}
