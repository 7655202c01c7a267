//! `kubectl pvecm manual-edit keep|revert`.

use std::collections::BTreeSet;

use anyhow::{Context as _, ensure};
use pvecm_crds::PveClusterSpec;
use pvecm_crds::cluster::Drift;
use pvecm_crds::spec::{Coverage, overlay};
use serde_json::{Value, json};

use super::undo::Undo;
use crate::connection::Connection;
use crate::dialogue::editor::Editor;
use crate::dialogue::flags::EditFlags;
use crate::exit::Verdict;
use crate::source::live::ClusterSnapshot;
use crate::source::present;

/// The `manual-edit` commands.
#[derive(Debug, clap::Subcommand)]
pub enum Command {
    /// Copy what corosync.conf and datacenter.cfg have now into the spec.
    Keep(EditFlags),
    /// Write what the spec says back into those files, or take back the last edit of a setting that it lacks.
    Revert(EditFlags),
}

impl Command {
    pub async fn run(self, connection: &Connection) -> anyhow::Result<Verdict> {
        match &self {
            Self::Keep(flags) => Editor::edit(connection, flags, keep_present).await,
            Self::Revert(flags) => Editor::edit(connection, flags, revert).await,
        }
    }
}

/// Gives each field that the spec sets its present value. The others stay unmanaged, and an edit of the
/// spec that still waits stays too.
pub fn keep_present(spec: &mut PveClusterSpec, snapshot: &ClusterSnapshot) -> anyhow::Result<()> {
    let why = "no node with quorum runs a readable corosync.conf; run `kubectl pvecm status`";
    let description = present::of_cluster(&snapshot.observed()).context(why)?;
    let met = snapshot.cluster.met_spec().unwrap_or_else(|| spec.clone());
    let kept = overlay(&met, &description, Coverage::Stated)?;
    let mut edited = json!(spec);
    carry_over(&json!(met), &json!(kept), &mut edited);
    *spec = serde_json::from_value(edited)?;
    Ok(())
}

/// Makes in `target` the changes that lead from `before` to `after`.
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
        (_, after, target) => target.clone_from(after),
    }
}

/// If the spec has the edited setting, the operator has planned the correction already. Otherwise the
/// spec gets the value from before the last manual edit.
pub fn revert(spec: &mut PveClusterSpec, snapshot: &ClusterSnapshot) -> anyhow::Result<()> {
    let observed = snapshot.observed();
    let has_drift = snapshot.cluster.reported().is_some_and(|status| !status.drift.is_empty());
    let present = observed.file_in_force().and_then(|file| file.text.as_deref());
    if let Some((before, after)) = snapshot.edit_report().config_before_manual_edit().zip(present)
        && !has_drift
    {
        return Undo::between(before, after, &observed.hosts)?.edit(spec);
    }
    let reverts = snapshot.cluster.spec.rollout.drift == Drift::Correct;
    ensure!(
        reverts,
        "the spec only reports manual edits; remove `rollout.drift` with `kubectl pvecm edit`"
    );
    Ok(())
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
}
