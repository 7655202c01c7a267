//! `kubectl pvecm manual-edit keep|revert`.

use std::cell::Cell;

use anyhow::{Context as _, ensure};
use kube::ResourceExt as _;
use pvecm_crds::PveClusterSpec;
use pvecm_crds::cluster::Drift;
use pvecm_crds::spec::{Coverage, overlay};

use super::undo::Undo;
use crate::connection::Connection;
use crate::dialogue::editor::Editor;
use crate::dialogue::flags::EditFlags;
use crate::dialogue::{merge, waiting};
use crate::exit::{Verdict, refuse};
use crate::output;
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
            Self::Keep(flags) => Editor::edit(connection, flags, keep(false)).await,
            Self::Revert(flags) => Editor::edit(connection, flags, revert).await,
        }
    }
}

/// The edit that keeps the manual edits, and names them. It fails once those that the user has seen are
/// gone, because another user may revert them during the question.
pub fn keep(
    was_seen: bool,
) -> impl Fn(&mut PveClusterSpec, &ClusterSnapshot) -> anyhow::Result<()> {
    let was_seen = Cell::new(was_seen);
    move |spec, snapshot| {
        let before = spec.clone();
        keep_present(spec, snapshot)?;
        let drift = snapshot.cluster.reported().map_or(&[][..], |status| &status.drift);
        let exists = *spec != before || !drift.is_empty();
        if was_seen.replace(exists) && !exists {
            let name = snapshot.cluster.name_any();
            refuse!(
                "not applied: another user has reverted or kept the manual edit meanwhile; `kubectl pvecm \
                 history {name}` shows which"
            );
        }
        for it in drift {
            output::note(format!(
                "keeping {}: {}",
                it.key,
                it.pmxcfs.as_deref().unwrap_or("unset")
            ));
        }
        Ok(())
    }
}

/// Gives each field that the spec sets its present value. The others stay unmanaged, and an edit of the
/// spec that still waits stays too.
fn keep_present(spec: &mut PveClusterSpec, snapshot: &ClusterSnapshot) -> anyhow::Result<()> {
    let why = "no node with quorum runs a readable corosync.conf; run `kubectl pvecm status`";
    let description = present::of_cluster(&snapshot.observed()).context(why)?;
    let met = snapshot.cluster.met_spec().unwrap_or_else(|| spec.clone());
    let kept = overlay(&met, &description, Coverage::Stated)?;
    Ok(merge::specs(&met, &kept, spec)?)
}

/// If the spec has the edited setting, the operator has planned the correction already. Otherwise the
/// spec gets the value from before the last manual edit.
pub fn revert(spec: &mut PveClusterSpec, snapshot: &ClusterSnapshot) -> anyhow::Result<()> {
    if let Some(undo) = last_edit(snapshot) {
        return undo?.edit(spec);
    }
    let reverts = snapshot.cluster.spec.rollout.drift == Drift::Correct;
    ensure!(
        reverts,
        "the spec only reports manual edits; remove `rollout.drift` with `kubectl pvecm edit`"
    );
    waiting::refuse_more_than_drift(snapshot)
}

/// Why [`revert`] cannot take the last manual edit back, if it cannot.
pub fn obstacle(snapshot: &ClusterSnapshot) -> Option<String> {
    Some(last_edit(snapshot)?.err()?.to_string())
}

/// The way back from the last manual edit, unless the cluster differs from its spec.
fn last_edit(snapshot: &ClusterSnapshot) -> Option<anyhow::Result<Undo>> {
    let observed = snapshot.observed();
    let has_drift = snapshot.cluster.reported().is_some_and(|status| !status.drift.is_empty());
    let before = snapshot.edit_report().config_before_manual_edit().filter(|_| !has_drift)?;
    Some(Undo::between(before, observed.file_in_force()?.text.as_deref()?, &observed.hosts))
}
