//! `kubectl pvecm undo`: goes back to the spec before the last edit. An unfinished edit by another tool
//! returns to the last spec that was met. For any other edit, the spec is derived from corosync.conf in the
//! changes.

use std::collections::BTreeSet;

use anyhow::{Context as _, bail, ensure};
use kube::ResourceExt as _;
use pvecm_core::conf::Config;
use pvecm_crds::change::{Action, Outcome};
use pvecm_crds::cluster::{Device, DeviceType};
use pvecm_crds::spec::{Version, take_back};
use pvecm_crds::{PveChange, PveCluster, PveClusterSpec};

use crate::connection::Connection;
use crate::dialogue::earlier::{Earlier, return_to};
use crate::dialogue::editor::Editor;
use crate::dialogue::flags::{ApplyFlags, EditFlags, Style};
use crate::exit::{Verdict, refuse};
use crate::output;
use crate::source::files;
use crate::source::live::ClusterSnapshot;
use crate::source::present;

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
        return editor.undo(last, flags).await;
    }
    if let Some(met) = last_met(&snapshot.cluster).filter(|_| change.is_none()) {
        output::note("undoing all edits since the cluster last matched its spec");
        let restore = |spec: &mut PveClusterSpec, now: &ClusterSnapshot| {
            ensure!(
                now.cluster.spec == snapshot.cluster.spec,
                "the spec was edited meanwhile; run the command again"
            );
            return_to(spec, met.clone());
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

/// corosync.conf before and after the changes of one edit.
pub(super) struct Undo {
    summaries: Vec<String>,
    before: Version,
    after: Version,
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
        if changes.iter().all(|it| it.spec.plan.restores_files()) {
            bail!("{name} has only restored files; see `pvecmctl files log` on a node");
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
        let old = Config::parse(before)?;
        let new = Config::parse(after)?;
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
            before: Version { config: old, description: present::of_file(before, hosts)? },
            after: Version { config: new, description: present::of_file(after, hosts)? },
        };
        if !undo.removes_device() && undo.before.description.spec() == undo.after.description.spec()
        {
            bail!(
                "the spec has no field for what the last edit has changed; take it back in \
                 /etc/pve/corosync.conf, and raise `config_version`"
            );
        }
        // Finds a value that cannot be restored before anything is shown.
        undo.edit(&mut undo.after.description.spec().clone())?;
        Ok(undo)
    }

    /// Sets what the edit has changed to its earlier value, and keeps everything else.
    pub(super) fn edit(&self, spec: &mut PveClusterSpec) -> anyhow::Result<()> {
        if self.removes_device() {
            spec.set_device(Device::of_type(DeviceType::None));
        }
        *spec = take_back(spec, &self.before, &self.after)?;
        Ok(())
    }

    fn removes_device(&self) -> bool {
        self.before.config.quorum.device != self.after.config.quorum.device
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
