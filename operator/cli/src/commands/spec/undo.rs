//! `kubectl pvecm undo`: goes back to the spec before the last edit. An unfinished edit by another tool
//! returns to the last spec that was met. For any other edit, the spec is derived from corosync.conf in the
//! changes.

use std::collections::BTreeSet;

use anyhow::{Context as _, bail, ensure};
use kube::ResourceExt as _;
use pvecm_core::conf::Config;
use pvecm_crds::change::{Action, Outcome};
use pvecm_crds::{PveChange, PveCluster, PveClusterSpec};
use serde_json::{Value, json};

use super::{links, qdevice};
use crate::connection::Connection;
use crate::dialogue::earlier::{Earlier, replace_but_pause};
use crate::dialogue::editor::Editor;
use crate::dialogue::flags::{ApplyFlags, EditFlags, Style};
use crate::exit::{Verdict, refuse};
use crate::output;
use crate::source::files;
use crate::source::live::ClusterSnapshot;
use crate::source::present::{default_of, find, spec_of};

/// The arguments of `undo`.
#[derive(Debug, clap::Args)]
pub struct Args {
    /// The name or number of a change of the edit to undo [default: the last edit].
    change: Option<String>,
    #[command(flatten)]
    flags: EditFlags,
}

pub async fn run(args: &Args, connection: &Connection) -> anyhow::Result<Verdict> {
    let editor = Editor::open(connection, args.flags.cluster_name.as_deref()).await?;
    Box::pin(undo(&editor, args.change.as_deref(), &args.flags.apply)).await
}

/// Takes back the edit that has led to this change, or else the last one.
pub async fn undo(
    editor: &Editor,
    change: Option<&str>,
    flags: &ApplyFlags,
) -> anyhow::Result<Verdict> {
    let snapshot = editor.snapshot().await?;
    if let Some(last) = Earlier::of(&snapshot.cluster).last().filter(|_| change.is_none()) {
        output::note(format!("undoing `{}`", last.command));
        let restore = |spec: &mut Value, now: &ClusterSnapshot| {
            ensure!(
                Earlier::of(&now.cluster).last() == Some(last),
                "the spec was edited meanwhile; run the command again"
            );
            last.restore(spec, now);
            Ok(())
        };
        return editor.propose(&flags.styled(Style::Undo), restore).await;
    }
    if let Some(met) = last_met(&snapshot.cluster).filter(|_| change.is_none()) {
        output::note("undoing all edits since the cluster last matched its spec");
        let restore = |spec: &mut Value, now: &ClusterSnapshot| {
            ensure!(
                now.cluster.spec == snapshot.cluster.spec,
                "the spec was edited meanwhile; run the command again"
            );
            replace_but_pause(spec, &json!(met));
            Ok(())
        };
        return editor.propose(&flags.styled(Style::Undo), restore).await;
    }
    let undo = match Undo::of(&snapshot, change) {
        Ok(undo) => undo,
        Err(why) => refuse!("cannot undo: {why:#}"),
    };
    undo.summaries.iter().for_each(|summary| output::note(format!("undoing {summary}")));
    editor.propose(flags, |spec, _| undo.edit(spec)).await
}

/// The last spec that the cluster has matched, if it was edited since. A pause is no edit.
fn last_met(cluster: &PveCluster) -> Option<PveClusterSpec> {
    let mut met = cluster.met_spec()?;
    met.rollout.paused = cluster.spec.rollout.paused;
    (met != cluster.spec).then_some(met)
}

/// The specs that describe corosync.conf before and after the changes of one edit.
pub(super) struct Undo {
    summaries: Vec<String>,
    before: Value,
    after: Value,
    removes_device: bool,
}

impl Undo {
    fn of(snapshot: &ClusterSnapshot, given: Option<&str>) -> anyhow::Result<Self> {
        let changes = changes_of_edit(snapshot, given)?;
        let stages = || changes.iter().flat_map(|change| &change.spec.plan.stages);
        let (first, last) =
            stages().next().zip(stages().next_back()).context("the change has no stage")?;
        let name = changes[0].name_any();
        if changes[0].spec.plan.parent.is_none() {
            bail!("{name} has created the cluster; see `kubectl pvecm node remove --help`");
        }
        let mut actions = stages().flat_map(|stage| &stage.actions).flat_map(|host| &host.actions);
        if actions.any(|it| matches!(it, Action::WriteDatacenterConfig { .. })) {
            bail!(
                "{name} has changed datacenter.cfg, whose earlier line is not recorded; see \
                 `kubectl pvecm migration set --help`"
            );
        }
        let mut undo = Self::between(
            &first.back.as_ref().unwrap_or(&first.config).text,
            &last.config.text,
            &snapshot.observed().hosts,
        )?;
        undo.summaries = changes
            .iter()
            .map(|it| format!("{}: {}", it.name_any(), it.spec.plan.summary))
            .collect();
        Ok(undo)
    }

    pub(super) fn between(before: &str, after: &str, hosts: &files::Facts) -> anyhow::Result<Self> {
        let (old, new) = (Config::parse(before)?, Config::parse(after)?);
        let names = |config: &Config| {
            config.nodes.iter().map(|it| it.name.to_string()).collect::<BTreeSet<_>>()
        };
        if let Some(node) = names(&old).difference(&names(&new)).next() {
            bail!(
                "{node} was removed, and no longer has the cluster's files; let it join again \
                 with `kubectl pvecm node add root@{node}`"
            );
        }
        if let Some(node) = names(&new).difference(&names(&old)).next() {
            bail!(
                "{node} has joined, which replaced its own configuration; remove it with `kubectl pvecm node remove {node}`"
            );
        }
        if old.quorum.device.is_some() && old.quorum.device != new.quorum.device {
            bail!(
                "the certificates of the earlier QDevice are gone; see `kubectl pvecm qdevice add --help`"
            );
        }
        let undo = Self {
            summaries: Vec::new(),
            before: spec_of(before, hosts)?,
            after: spec_of(after, hosts)?,
            removes_device: old.quorum.device != new.quorum.device,
        };
        if !undo.removes_device && undo.before == undo.after {
            bail!(
                "the last edit has changed no setting of corosync.conf; see `kubectl pvecm history`"
            );
        }
        // Finds a value that cannot be restored before anything is shown.
        undo.edit(&mut undo.after.clone())?;
        Ok(undo)
    }

    /// Sets what the edit has changed to its earlier value, and keeps everything else.
    pub(super) fn edit(&self, spec: &mut Value) -> anyhow::Result<()> {
        if self.removes_device {
            qdevice::set_device(spec, &json!({"type": "None"}));
        }
        for section in ["totem", "logging"] {
            for (key, value) in earlier(&self.before[section], &self.after[section], 0)? {
                spec[section][key] = value;
            }
        }
        for number in 0..8 {
            self.restore_link(spec, number)?;
        }
        for node in spec["nodes"].as_array_mut().into_iter().flatten() {
            let votes = |spec: &Value| find(&spec["nodes"], "name", &node["name"])["votes"].clone();
            if votes(&self.before) != votes(&self.after) {
                node["votes"] = votes(&self.before).as_u64().unwrap_or(1).into();
            }
        }
        Ok(())
    }

    fn restore_link(&self, spec: &mut Value, number: u8) -> anyhow::Result<()> {
        let link = |spec: &Value| find(&spec["links"], "number", &number.into()).clone();
        let address = |spec: &Value, name: &Value| {
            find(&find(&spec["nodes"], "name", name)["addresses"], "link", &number.into()).clone()
        };
        let (mut before, mut after) = (link(&self.before), link(&self.after));
        if before.is_null() {
            if !after.is_null() {
                links::remove(spec, number);
            }
            return Ok(());
        }
        let (network, later) = (before["network"].take(), after["network"].take());
        let mut nodes = self.before["nodes"].as_array().into_iter().flatten();
        let has_moved = network != later
            || nodes
                .any(|it| address(&self.before, &it["name"]) != address(&self.after, &it["name"]));
        if has_moved && let Some(network) = network.as_str() {
            links::set_network(spec, number, network.parse()?);
        } else if has_moved {
            links::edit_link(spec, number, |link| {
                _ = link.as_object_mut().map(|it| it.remove("network"));
            });
            for node in spec["nodes"].as_array_mut().into_iter().flatten() {
                let others = node["addresses"]
                    .as_array()
                    .into_iter()
                    .flatten()
                    .filter(|it| it["link"] != number)
                    .cloned();
                let stated = Some(address(&self.before, &node["name"])).filter(|it| !it.is_null());
                node["addresses"] = others.chain(stated).collect();
            }
        }
        for (key, value) in earlier(&before, &after, number)? {
            links::edit_link(spec, number, |link| link[key] = value);
        }
        Ok(())
    }
}

/// The succeeded changes of the generation of the given change, or of the last one.
fn changes_of_edit<'a>(
    snapshot: &'a ClusterSnapshot,
    given: Option<&str>,
) -> anyhow::Result<Vec<&'a PveChange>> {
    if let Some(open) = snapshot.open().filter(|it| crate::source::live::released(it) > 0) {
        bail!("{} is running; follow it with `kubectl pvecm status --watch`", open.name_any());
    }
    let met = snapshot.cluster.reported().and_then(|status| status.met.as_ref());
    ensure!(
        given.is_some()
            || met.is_some_and(|met| Some(met.generation) == snapshot.cluster.metadata.generation),
        "the last edit has not ended, and the spec before it is not recorded; correct it with `kubectl pvecm edit`"
    );
    let done = || snapshot.changes.iter().filter(|it| it.outcome() == Some(Outcome::Succeeded));
    let is_meant = |it: &&PveChange| {
        given.is_none_or(|given| it.name_any() == given || it.spec.number.to_string() == given)
    };
    let last = done()
        .rfind(is_meant)
        .context("no such change has succeeded; see `kubectl pvecm history`")?;
    Ok(done().filter(|it| it.spec.plan.generation == last.spec.plan.generation).collect())
}

/// The earlier values of the fields that differ. An omitted field is not managed, so one that had no value
/// gets corosync's default.
fn earlier(before: &Value, after: &Value, link: u8) -> anyhow::Result<Vec<(String, Value)>> {
    let keys = [before, after].into_iter().filter_map(Value::as_object).flat_map(|it| it.keys());
    let keys: BTreeSet<&String> = keys.filter(|key| before[key] != after[key]).collect();
    let value = |key: &String| {
        let known =
            Some(before[key].clone()).filter(|it| !it.is_null()).or_else(|| default_of(key, link));
        known.with_context(|| format!(
            "`{key}` had no value, and corosync derived it from the token timeout; set one with `kubectl pvecm edit`"
        ))
    };
    keys.into_iter().map(|key| Ok((key.clone(), value(key)?))).collect()
}
