//! What an edit of a spec does to the protections that need no change of the hosts.

use pvecm_core::pve::outside_copy::sheet::key_name;

use crate::PveClusterSpec;
use crate::outside_copy::OutsideCopy;

fn written_copy(spec: &PveClusterSpec) -> Option<&OutsideCopy> {
    spec.outside_copy.as_ref().filter(|copy| !copy.is_ended())
}

/// Each protection, and whether a spec leaves it on.
fn switches(spec: &PveClusterSpec) -> [(&'static str, bool); 4] {
    [
        ("the notifications", spec.notification_delay_seconds().is_some()),
        ("the proposal of repairs", spec.plans_repairs()),
        ("the history of /etc/pve", spec.file_history.is_none_or(|it| it.enabled != Some(false))),
        ("the outside copy", !spec.outside_copy.as_ref().is_some_and(OutsideCopy::is_ended)),
    ]
}

/// The protections that end, each as a noun.
pub fn ended(before: &PveClusterSpec, after: &PveClusterSpec) -> Vec<String> {
    let mut ended = Vec::new();
    for ((name, was_on), (_, is_on)) in switches(before).into_iter().zip(switches(after)) {
        if was_on && !is_on {
            ended.push(name.to_owned());
        }
    }
    if let Some((old, new)) = replaced_key(before, after) {
        ended.push(format!(
            "the outside copy with the key {old}; later copies need the sheet of the key {new}"
        ));
    }
    ended
}

/// The names of the old and the new key, if later copies get another one.
pub fn replaced_key(before: &PveClusterSpec, after: &PveClusterSpec) -> Option<(String, String)> {
    let old = &before.outside_copy.as_ref()?.recipient;
    let new = &written_copy(after)?.recipient;
    (old != new).then(|| (key_name(old), key_name(new)))
}

/// Says that the outside copy goes on, if the edit only leaves it out.
pub fn kept(before: &PveClusterSpec, after: &PveClusterSpec) -> Option<String> {
    let storage = &written_copy(before).filter(|_| after.outside_copy.is_none())?.storage;
    Some(format!(
        "the outside copy on {storage} goes on; only `outsideCopy.enabled: false` ends it"
    ))
}
