//! Repeats an edit in a spec that another user has edited too.

use std::collections::BTreeSet;

use pvecm_crds::PveClusterSpec;
use serde_json::{Value, json};

/// Makes in `target` the changes that lead from `before` to `after`.
pub fn specs(
    before: &PveClusterSpec,
    after: &PveClusterSpec,
    target: &mut PveClusterSpec,
) -> serde_json::Result<()> {
    let mut edited = json!(target);
    carry_over(&json!(before), &json!(after), &mut edited);
    *target = serde_json::from_value(edited)?;
    Ok(())
}

fn carry_over(before: &Value, after: &Value, target: &mut Value) {
    if before == after {
        return;
    }
    match (before, after, target) {
        (Value::Object(before), Value::Object(after), Value::Object(target)) => {
            for name in before.keys().chain(after.keys()).collect::<BTreeSet<_>>() {
                let [old, new] = [before, after].map(|it| it.get(name).unwrap_or(&Value::Null));
                carry_over(old, new, target.entry(name).or_insert(Value::Null));
            }
            target.retain(|_, value| !value.is_null());
        }
        // An element stays in its place, unless the waiting edit has changed it too.
        (Value::Array(before), Value::Array(after), Value::Array(target))
            if before.len() == after.len() =>
        {
            for (old, new) in before.iter().zip(after) {
                if let Some(element) = target.iter_mut().find(|it| *it == old) {
                    element.clone_from(new);
                }
            }
        }
        (Value::Array(before), Value::Array(after), Value::Array(target)) => {
            target.retain(|it| after.contains(it) || !before.contains(it));
            for new in after.iter().filter(|it| !before.contains(it)) {
                if !target.contains(new) {
                    target.push(new.clone());
                }
            }
        }
        (_, after, target) => target.clone_from(after),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn keeping_a_manual_edit_leaves_the_edits_that_wait() {
        let met =
            json!({"logging": {"debug": "Off", "toSyslog": true}, "links": [{"priority": 1}]});
        let kept =
            json!({"logging": {"debug": "On", "toSyslog": true}, "links": [{"priority": 5}]});
        let spec = |debug, priority| {
            json!({"logging": {"debug": debug, "toSyslog": false}, "migration": {"type": "Secure"},
                "links": [{"priority": priority}, {"number": 2}]})
        };
        let mut waiting = spec("Off", 1);
        carry_over(&met, &kept, &mut waiting);
        assert_eq!(waiting, spec("On", 5));
    }

    #[test]
    fn a_link_is_taken_back_and_a_later_one_stays() {
        let links = |numbers: &[u8]| json!({"links": numbers});
        let mut present = links(&[0, 1, 2]);
        carry_over(&links(&[0, 1]), &links(&[0]), &mut present);
        assert_eq!(present, links(&[0, 2]));
    }
}
