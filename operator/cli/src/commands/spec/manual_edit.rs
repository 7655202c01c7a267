//! `kubectl pvecm manual-edit keep|revert`.

use anyhow::{Context as _, ensure};
use pvecm_crds::cluster::Drift;
use serde_json::Value;

use super::links;
use crate::connection::Connection;
use crate::dialogue::editor::Editor;
use crate::dialogue::flags::EditFlags;
use crate::exit::Verdict;
use crate::source::live::ClusterSnapshot;
use crate::source::present::{self, find};

/// These fields ask for an action, and are no setting of the file.
const ACTIONS: [&str; 2] = ["keyGeneration", "obsoleteKeys"];
/// These fields of a link are not in the file.
const NOT_IN_FILE: [&str; 2] = ["network", "limits"];

/// The `manual-edit` commands.
#[derive(Debug, clap::Subcommand)]
pub enum Command {
    /// Copy what corosync.conf and datacenter.cfg have now into the spec.
    Keep(EditFlags),
    /// Write what the spec says back into those files.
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

pub fn keep_present(spec: &mut Value, snapshot: &ClusterSnapshot) -> anyhow::Result<()> {
    let why = "no node with quorum runs a readable corosync.conf; run `kubectl pvecm status`";
    keep(spec, &present::spec(&snapshot.observed()).context(why)?);
    Ok(())
}

/// The spec stays as it is, because the operator has planned the correction already.
pub fn revert(_: &mut Value, snapshot: &ClusterSnapshot) -> anyhow::Result<()> {
    let reverts = snapshot.cluster.spec.rollout.drift == Drift::Correct;
    ensure!(
        reverts,
        "the spec only reports manual edits; remove `rollout.drift` with `kubectl pvecm edit`"
    );
    Ok(())
}

/// Gives each field that the spec sets its present value. The others stay unmanaged.
pub(super) fn keep(spec: &mut Value, now: &Value) {
    for section in ["totem", "logging"] {
        copy(spec.get_mut(section), &now[section], &ACTIONS);
    }
    for key in ["migration", "replication"] {
        let sets_network = !spec[key]["network"].is_null();
        if !spec[key].is_null() && !now[key].is_null() {
            spec[key] = now[key].clone();
            spec[key].as_object_mut().filter(|_| !sets_network).map(|it| it.remove("network"));
        }
    }
    for number in 0..8 {
        keep_link(spec, now, number);
    }
    for node in
        spec["nodes"].as_array_mut().into_iter().flatten().filter(|it| !it["votes"].is_null())
    {
        node["votes"] =
            find(&now["nodes"], "name", &node["name"])["votes"].as_u64().unwrap_or(1).into();
    }
}

fn keep_link(spec: &mut Value, now: &Value, number: u8) {
    let present = find(&now["links"], "number", &number.into());
    match (links::numbers(spec).contains(&number), present.is_null()) {
        (false, true) => {}
        (true, true) => links::remove(spec, number),
        (true, false) => {
            let mut listed =
                spec.get_mut("links").and_then(Value::as_array_mut).into_iter().flatten();
            copy(listed.find(|link| link["number"] == number), present, &NOT_IN_FILE);
        }
        (false, false) => {
            links::edit_link(spec, number, |link| link.clone_from(present));
            for node in spec["nodes"].as_array_mut().into_iter().flatten() {
                let own = find(
                    &find(&now["nodes"], "name", &node["name"])["addresses"],
                    "link",
                    &number.into(),
                );
                if !own.is_null() {
                    let others = node["addresses"].as_array().into_iter().flatten();
                    node["addresses"] = others.chain([own]).cloned().collect();
                }
            }
        }
    }
}

/// A field that the file no longer has leaves the spec.
fn copy(fields: Option<&mut Value>, now: &Value, kept: &[&str]) {
    let Some(fields) = fields.and_then(Value::as_object_mut) else { return };
    fields.retain(|key, value| {
        if !kept.contains(&key.as_str()) {
            *value = now[key].clone();
        }
        !value.is_null()
    });
}
