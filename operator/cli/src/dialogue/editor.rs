//! Edits the live spec for a command. The result takes the path of a file: plan, ask, write, follow.

use std::time::Duration;

use anyhow::{Context as _, ensure};
use kube::{Client, Resource as _, ResourceExt as _};
use pvecm_crds::cluster::{DISARM_ANNOTATION, Node};
use pvecm_crds::maintenance::NODE_ANNOTATION;
use pvecm_crds::spec::file::without_pause;
use pvecm_crds::{PveCluster, PveClusterSpec, yaml};
use serde_json::{Value, json};

use super::earlier::{EARLIER, Earlier, Edit, Step};
use super::flags::{ApplyFlags, EditFlags, HostFields, Style};
use super::follower::Follower;
use super::ownership::foreign_managers;
use super::preview::{Target, has_foreign_pause};
use super::proposal::{EDITED, Preparation, ask_in_advance, propose_edit, store};
use super::{merge, user, wait};
use crate::connection::Connection;
use crate::connection::field_owner::LAST_APPLIED;
use crate::exit::{Verdict, refuse};
use crate::input::{Object, Validator};
use crate::output::render::diff::unified;
use crate::output::{self, Text};
use crate::source::live::{self, ClusterSnapshot};

/// Another command may write the spec between the read and the write.
const ATTEMPTS: usize = 5;
/// The time in which the hosts report what a preparation has changed.
const REPORTED_WITHIN: Duration = Duration::from_secs(90);

/// A cluster whose spec a command edits.
#[derive(Clone)]
pub struct Editor {
    pub client: Client,
    pub namespace: String,
    pub name: String,
}

impl Editor {
    /// Connects, and finds the cluster.
    pub async fn open(connection: &Connection, name: Option<&str>) -> anyhow::Result<Self> {
        let (client, namespace) = connection.connect().await?;
        let name = live::cluster_name(&client, &namespace, name).await?;
        Ok(Self { client, namespace, name })
    }

    /// Connects, and proposes an edit that needs no preparation.
    pub async fn edit(
        connection: &Connection,
        flags: &EditFlags,
        edit: impl Fn(&mut PveClusterSpec, &ClusterSnapshot) -> anyhow::Result<()>,
    ) -> anyhow::Result<Verdict> {
        let editor = Self::open(connection, flags.cluster_name.as_deref()).await?;
        Box::pin(editor.propose(&flags.apply, edit)).await
    }

    pub async fn cluster(&self) -> anyhow::Result<PveCluster> {
        live::cluster(&self.client, &self.namespace, &self.name).await
    }

    pub fn follower(&self, timeout: Duration) -> Follower<'_> {
        Follower::new(&self.client, &self.namespace, &self.name, timeout)
    }

    /// Reads the cluster with its hosts and changes.
    pub async fn snapshot(&self) -> anyhow::Result<ClusterSnapshot> {
        live::snapshot(&self.client, &self.namespace, &self.name).await
    }

    fn target<'a>(&self, file: &'a Object<PveCluster>) -> Target<'a> {
        Target { client: self.client.clone(), namespace: self.namespace.clone(), file }
    }

    /// Edits the spec, shows the plan, asks, and follows it. If the spec changes meanwhile, the edit
    /// is made again on the new one.
    pub async fn propose(
        &self,
        flags: &ApplyFlags,
        edit: impl Fn(&mut PveClusterSpec, &ClusterSnapshot) -> anyhow::Result<()>,
    ) -> anyhow::Result<Verdict> {
        let (verdict, own) = Box::pin(self.roll_out(flags, edit)).await?;
        let may_undo = flags.style != Style::Undo && !flags.dry_run;
        if verdict == Verdict::Findings && may_undo {
            Box::pin(self.offer_undo(flags, &own)).await?;
        }
        Ok(verdict)
    }

    /// Asks once for a preparation and for the edit that it allows, and then prepares. `assumed` is
    /// its effect. Returns the flags for [`Self::propose`].
    pub async fn prepare(
        &self,
        flags: &ApplyFlags,
        assumed: &HostFields,
        preparation: &Preparation,
        work: impl AsyncFnOnce() -> anyhow::Result<()>,
        edit: impl Fn(&mut PveClusterSpec),
    ) -> anyhow::Result<ApplyFlags> {
        let cluster = self.cluster().await?;
        let file = edited(&cluster, flags.disarm_ha, |spec| {
            edit(spec);
            Ok(())
        })?;
        if !flags.dry_run && !flags.common.force_conflicts {
            leave_to_repository(&cluster, &file)?;
        }
        let target = self.target(&file);
        let flags = Box::pin(ask_in_advance(&target, assumed, preparation, flags)).await?;
        if !flags.dry_run && !preparation.steps.is_empty() {
            work().await?;
            let read = || target.preview_as_reported();
            wait::until("the nodes' reports", REPORTED_WITHIN, read, |it| !it.answer.stopped)
                .await?;
        }
        Ok(flags)
    }

    /// Proposes the spec from before this edit, which must be the last one.
    pub async fn undo(&self, last: &Step, flags: &ApplyFlags) -> anyhow::Result<Verdict> {
        output::note(format!("undoing `{}`", last.command));
        let restore = |spec: &mut PveClusterSpec, now: &ClusterSnapshot| {
            ensure!(
                Earlier::of(&now.cluster).last() == Some(last),
                "the spec was edited meanwhile; run the command again"
            );
            last.restore(spec, now)?;
            keep_members(spec, &now.cluster)
        };
        Box::pin(self.roll_out(&flags.styled(Style::Undo), restore))
            .await
            .map(|(verdict, _)| verdict)
    }

    /// An edit that is blocked, or whose change was rolled back, would hold up all later ones.
    async fn offer_undo(&self, flags: &ApplyFlags, own: &Edit) -> anyhow::Result<()> {
        let Ok(snapshot) = self.snapshot().await else { return Ok(()) };
        if own.is_rolled_back(&snapshot) {
            Box::pin(self.withdraw(|spec| Ok(merge::specs(&own.after, &own.before, spec)?)))
                .await?;
            return output::say("The edit is taken back, so everything is as it was before.");
        }
        let cluster = format!("{} -n {}", self.name, self.namespace);
        let undo = format!("`kubectl pvecm undo --in {cluster}` takes the edit back");
        let mut text = Text::default();
        let Some((last, change)) = Earlier::rolled_back(&snapshot) else {
            if Earlier::is_stalled(&snapshot.cluster) {
                text.facts(&[("Undo ", undo)]);
            }
            return output::show(&text);
        };
        let question = format!("{} was rolled back. Take the edit back?", change.name_any());
        if !flags.is_agreed() && user::confirm(&question)? == Some(true) {
            return self.undo(&last, flags).await.map(drop);
        }
        text.facts(&[
            ("Next ", undo),
            ("Or", format!("fix the cause, and run `kubectl pvecm retry {cluster}`")),
        ]);
        output::show(&text)
    }

    /// Takes this command's own edit out of the spec, and keeps what others have written since.
    pub async fn withdraw(
        &self,
        edit: impl Fn(&mut PveClusterSpec) -> anyhow::Result<()>,
    ) -> anyhow::Result<()> {
        let attempt = async || {
            let now = self.snapshot().await?;
            let earlier = Earlier::of(&now.cluster);
            let is_last = earlier.last().is_some_and(|it| it.command == user::command());
            let style = if is_last { Style::Undo } else { Style::Withdrawal };
            output::briefly(true, self.store_as(style, &now, &edit)).await
        };
        Box::pin(self.beside_other_edits(attempt)).await
    }

    /// Repeats a write of the spec that has failed while another administrator wrote it.
    pub async fn beside_other_edits<T>(
        &self,
        write: impl AsyncFn() -> anyhow::Result<T>,
    ) -> anyhow::Result<T> {
        let generation = async || self.cluster().await.map(|it| it.metadata.generation);
        for _ in 1..ATTEMPTS {
            let before = generation().await?;
            let result = write().await;
            if result.is_ok() || generation().await? == before {
                return result;
            }
        }
        write().await
    }

    async fn roll_out(
        &self,
        flags: &ApplyFlags,
        edit: impl Fn(&mut PveClusterSpec, &ClusterSnapshot) -> anyhow::Result<()>,
    ) -> anyhow::Result<(Verdict, Edit)> {
        for _ in 0..ATTEMPTS {
            let snapshot = self.snapshot().await?;
            let is_repeated =
                flags.style == Style::Command && Earlier::is_repeated(&snapshot.cluster);
            let file = edited(&snapshot.cluster, flags.disarm_ha, |spec| {
                match edit(spec, &snapshot) {
                    // The first run has already removed what the command names.
                    Err(_) if is_repeated => spec.clone_from(&snapshot.cluster.spec),
                    result => result?,
                }
                Ok(())
            })?;
            if !flags.dry_run && !flags.common.force_conflicts {
                leave_to_repository(&snapshot.cluster, &file)?;
            }
            let base = snapshot.cluster.metadata.generation;
            if let Some(verdict) = Box::pin(propose_edit(&self.target(&file), base, flags)).await? {
                return Ok((verdict, Edit::of(&snapshot.cluster, file.value.spec)));
            }
            output::note("the cluster has changed meanwhile, so the edit is planned again");
        }
        refuse!("not applied: the cluster keeps changing; run the command again")
    }

    /// Refuses a command that would edit a `PveHost` first, if the spec is another tool's.
    pub async fn refuse_if_foreign(&self, flags: &ApplyFlags) -> anyhow::Result<()> {
        if flags.common.force_conflicts { Ok(()) } else { require_own(&self.cluster().await?) }
    }

    /// Edits the spec of a snapshot, and leaves the changes to the caller.
    pub async fn store(
        &self,
        snapshot: &ClusterSnapshot,
        edit: impl FnOnce(&mut PveClusterSpec) -> anyhow::Result<()>,
    ) -> anyhow::Result<()> {
        self.store_as(Style::Command, snapshot, edit).await
    }

    /// Like [`Self::store`]. With [`Style::Undo`], `undo` forgets the last edit.
    pub async fn store_as(
        &self,
        style: Style,
        snapshot: &ClusterSnapshot,
        edit: impl FnOnce(&mut PveClusterSpec) -> anyhow::Result<()>,
    ) -> anyhow::Result<()> {
        self.store_file(style, snapshot, &edited(&snapshot.cluster, false, edit)?).await
    }

    /// Like [`Self::store`]. The changes may disarm HA, whatever the spec says.
    pub async fn store_disarming(
        &self,
        snapshot: &ClusterSnapshot,
        edit: impl FnOnce(&mut PveClusterSpec) -> anyhow::Result<()>,
    ) -> anyhow::Result<()> {
        self.store_file(Style::Command, snapshot, &edited(&snapshot.cluster, true, edit)?).await
    }

    async fn store_file(
        &self,
        style: Style,
        snapshot: &ClusterSnapshot,
        file: &Object<PveCluster>,
    ) -> anyhow::Result<()> {
        leave_to_repository(&snapshot.cluster, file)?;
        let base = snapshot.cluster.metadata.generation;
        match Box::pin(store(&self.target(file), base, style)).await? {
            Some(_) => Ok(()),
            None => refuse!("the spec has changed meanwhile; run the command again"),
        }
    }
}

/// A removal empties the host, and does not give it its earlier settings back.
fn keep_members(earlier: &PveClusterSpec, cluster: &PveCluster) -> anyhow::Result<()> {
    let met = cluster.met_spec().into_iter().flat_map(|spec| spec.nodes);
    let mut joined = met.filter(|node| earlier.nodes.iter().all(|it| it.host() != node.host()));
    if let Some(Node { name, .. }) = joined.next() {
        refuse!(
            "cannot undo: {name} has joined, which replaced its own configuration; remove it with \
             `kubectl pvecm node remove {name}`"
        );
    }
    Ok(())
}

/// The object without its status and without what the server maintains.
pub fn exported(cluster: &PveCluster) -> Value {
    file_with(cluster, &cluster.spec, None)
}

/// The file for a live cluster with this spec. `edited` is the generation that an edit will have.
fn file_with(cluster: &PveCluster, spec: &PveClusterSpec, edited: Option<i64>) -> Value {
    let mut metadata = json!({"name": cluster.name_any(), "namespace": cluster.namespace()});
    let mut annotations = cluster.annotations().clone();
    annotations.retain(|key, _| {
        ![LAST_APPLIED, EARLIER, DISARM_ANNOTATION].contains(&key.as_str())
            && !key.starts_with(NODE_ANNOTATION)
    });
    annotations.extend(edited.map(|generation| (EDITED.to_owned(), generation.to_string())));
    for (key, map) in [("labels", cluster.labels()), ("annotations", &annotations)] {
        if !map.is_empty() {
            metadata[key] = json!(map);
        }
    }
    // A file that names `rollout.paused` takes that field away from `kubectl pvecm pause`.
    let names_pause =
        spec.rollout.paused != cluster.spec.rollout.paused || has_foreign_pause(cluster);
    let spec = if names_pause { json!(spec) } else { without_pause(spec) };
    json!({
        "apiVersion": PveCluster::api_version(&()), "kind": PveCluster::kind(&()),
        "metadata": metadata, "spec": spec,
    })
}

/// Checks an object as the API server would.
pub fn checked(json: Value) -> anyhow::Result<Object<PveCluster>> {
    let violations = Validator::new("PveCluster")?.validate(&json).violations;
    if let Some(violation) = violations.first() {
        anyhow::bail!("the edited spec is invalid: {violation}");
    }
    let value = serde_json::from_value(json.clone()).context("the edited spec is invalid")?;
    Ok(Object { value, json })
}

fn edited(
    cluster: &PveCluster,
    disarms_ha: bool,
    edit: impl FnOnce(&mut PveClusterSpec) -> anyhow::Result<()>,
) -> anyhow::Result<Object<PveCluster>> {
    let mut spec = cluster.spec.clone();
    edit(&mut spec)?;
    let is_edited = spec != cluster.spec;
    let generation = cluster.metadata.generation.unwrap_or_default() + i64::from(is_edited);
    let mut file = file_with(cluster, &spec, is_edited.then_some(generation));
    if disarms_ha {
        file["metadata"]["annotations"][DISARM_ANNOTATION] =
            cluster.disarm_token(generation).into();
    }
    checked(file)
}

/// Prints the edit and refuses it, if another tool such as Flux would revert it.
fn leave_to_repository(live: &PveCluster, file: &Object<PveCluster>) -> anyhow::Result<()> {
    let Err(refusal) = require_own(live) else { return Ok(()) };
    let spec = |cluster: &PveCluster| anyhow::Ok(yaml::write(&json!({"spec": cluster.spec}))?);
    let mut text = Text::default();
    text.file(&unified(("live", &spec(live)?), ("edited", &spec(&file.value)?)));
    output::show(&text)?;
    Err(refusal)
}

fn require_own(cluster: &PveCluster) -> anyhow::Result<()> {
    let managers = foreign_managers(cluster).join(" and ");
    if !managers.is_empty() {
        refuse!("not applied: {managers} manages the spec; make this edit there");
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::fake;

    #[test]
    fn the_option_to_disarm_ha_holds_only_for_the_work_of_its_command() {
        let mut live = fake::cluster();
        live["spec"]["rollout"] = json!({"highAvailability": "RequireIdle"});
        let live: PveCluster = serde_json::from_value(live).unwrap();
        let edit = |spec: &mut PveClusterSpec| {
            spec.nodes.truncate(1);
            Ok(())
        };
        let mut stored = edited(&live, true, edit).unwrap().value;
        assert_eq!(stored.spec.rollout, live.spec.rollout);
        for (generation, may_disarm) in [(3, false), (2, true)] {
            stored.metadata.generation = Some(generation);
            assert_eq!(stored.may_disarm(), may_disarm);
        }
        assert!(exported(&stored)["metadata"]["annotations"][DISARM_ANNOTATION].is_null());
        let met = json!({"met": {"generation": 2, "configDigest": "0".repeat(64)}});
        stored.status = serde_json::from_value(met).unwrap();
        assert!(!stored.may_disarm());
    }
}
