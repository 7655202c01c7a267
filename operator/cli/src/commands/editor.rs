//! Edits the live spec for a command. The result takes the path of a file: plan, ask, write, follow.

use anyhow::Context as _;
use kube::{Client, Resource as _, ResourceExt as _};
use pvecm_crds::maintenance::NODE_ANNOTATION;
use pvecm_crds::{PveCluster, yaml};
use serde_json::{Value, json};

use super::apply::{
    EARLIER, EDITED, Flags, LAST_APPLIED, Manner, Style, apply_shown, describe, foreign_managers,
    store,
};
use crate::connection::Connection;
use crate::exit::Verdict;
use crate::input::{Object, Validator};
use crate::output::{self, Text};
use crate::render::diff::unified;
use crate::source::live::{self, ClusterSnapshot};
use crate::source::preview::{Target, spec_for_file};
use crate::{completion, object_name, prompt};

/// Another command may write the spec between the read and the write.
const ATTEMPTS: usize = 5;

/// The flags of every command that edits the spec.
#[derive(Debug, clap::Args)]
pub struct EditFlags {
    /// The PveCluster [default: the only one in the namespace].
    #[arg(long = "in", value_name = "CLUSTER")]
    #[arg(add = completion::clusters(), value_parser = object_name::parse::<PveCluster>)]
    pub cluster_name: Option<String>,
    #[command(flatten)]
    pub apply: ApplyFlags,
}

/// How a spec that a command has computed is applied.
#[derive(Debug, Clone, clap::Args)]
pub struct ApplyFlags {
    /// Show the plan, and change nothing.
    #[arg(long)]
    pub dry_run: bool,
    /// With --dry-run: print the resulting PveCluster in place of the plan.
    #[arg(short, long, value_name = "FORMAT", value_parser = ["yaml"], requires = "dry_run")]
    output: Option<String>,
    /// Show the stages of each change, and the edit of the spec.
    #[arg(long)]
    verbose: bool,
    /// Let this change and later ones disarm HA while they could make it reset a node.
    #[arg(long)]
    disarm_ha: bool,
    #[command(flatten)]
    flags: Flags,
    #[arg(skip)]
    style: Style,
}

/// A cluster whose spec a command edits.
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

    /// Connects, and applies an edit that needs no preparation.
    pub async fn edit(
        connection: &Connection,
        flags: &EditFlags,
        edit: impl Fn(&mut Value, &ClusterSnapshot) -> anyhow::Result<()>,
    ) -> anyhow::Result<Verdict> {
        let editor = Self::open(connection, flags.cluster_name.as_deref()).await?;
        Box::pin(editor.apply(&flags.apply, edit)).await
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
    pub async fn apply(
        &self,
        flags: &ApplyFlags,
        edit: impl Fn(&mut Value, &ClusterSnapshot) -> anyhow::Result<()>,
    ) -> anyhow::Result<Verdict> {
        for _ in 0..ATTEMPTS {
            let snapshot = self.snapshot().await?;
            let file = edited(&snapshot.cluster, |spec| {
                edit(spec, &snapshot)?;
                flags.write(spec);
                Ok(())
            })?;
            if !flags.dry_run
                && !flags.flags.force_conflicts
                && let Some(refusal) = for_repository(&snapshot.cluster, &file)?
            {
                return Ok(refusal);
            }
            let base = snapshot.cluster.metadata.generation;
            if let Some(verdict) = Box::pin(flags.apply(&self.target(&file), base)).await? {
                return Ok(verdict);
            }
            output::note("the cluster has changed meanwhile, so the edit is planned again");
        }
        Ok(Verdict::refused("not applied: the cluster keeps changing; run the command again"))
    }

    /// Refuses a command that would edit a `PveHost` first, if the spec is another tool's.
    pub async fn refuse_if_foreign(
        &self,
        flags: &ApplyFlags,
        edits_host: bool,
    ) -> anyhow::Result<Option<Verdict>> {
        let cluster = live::cluster(&self.client, &self.namespace, &self.name).await?;
        let managers = foreign_managers(&cluster);
        Ok((edits_host && !flags.flags.force_conflicts && !managers.is_empty())
            .then(|| foreign(&managers)))
    }

    /// Edits the spec of a snapshot, and leaves the changes to the caller. Returns the command's verdict
    /// if the spec is another tool's.
    pub async fn store(
        &self,
        snapshot: &ClusterSnapshot,
        edit: impl FnOnce(&mut Value),
    ) -> anyhow::Result<Option<Verdict>> {
        let file = edited(&snapshot.cluster, |spec| {
            edit(spec);
            Ok(())
        })?;
        if let Some(refusal) = for_repository(&snapshot.cluster, &file)? {
            return Ok(Some(refusal));
        }
        let stored =
            Box::pin(store(&self.target(&file), snapshot.cluster.metadata.generation)).await?;
        Ok(stored
            .is_none()
            .then(|| Verdict::refused("the spec has changed meanwhile; run the command again")))
    }
}

impl ApplyFlags {
    /// The same flags for an edit that no short command has computed.
    pub fn styled(&self, style: Style) -> Self {
        Self { style, ..self.clone() }
    }

    /// Writes the flags that are settings of the spec.
    pub fn write(&self, spec: &mut Value) {
        if self.disarm_ha {
            spec["rollout"]["highAvailability"] = json!("Disarm");
        }
    }

    /// Whether the command must not ask.
    pub const fn is_agreed(&self) -> bool {
        self.flags.yes
    }

    /// `None` if the stored spec no longer has the generation `base`, or the plan has changed.
    pub async fn apply(
        &self,
        target: &Target<'_>,
        base: Option<i64>,
    ) -> anyhow::Result<Option<Verdict>> {
        if self.output.is_some() {
            output::print_bytes(yaml::write(&target.file.json)?.as_bytes())?;
            return Ok(Some(Verdict::Fine));
        }
        let mut shown = target.preview().await?;
        if shown.live.as_ref().and_then(|live| live.metadata.generation) != base {
            return Ok(None);
        }
        if self.style != Style::File && !shown.keeps_spec() {
            shown.answer.stop_at_later_obstacle();
        }
        let is_verbose = self.verbose || self.flags.diff || self.style == Style::File;
        let manner = Manner { style: self.style, is_verbose };
        if self.dry_run {
            output::show(&describe(&shown, self.flags.diff, manner)?)?;
            return Ok(Some(Verdict::when(!shown.answer.stopped)));
        }
        Box::pin(apply_shown(target, shown, &self.flags, manner, &mut prompt::ask)).await
    }
}

/// The object without its status and without what the server maintains.
pub fn exported(cluster: &PveCluster) -> anyhow::Result<Value> {
    let mut metadata = json!({"name": cluster.name_any(), "namespace": cluster.namespace()});
    let mut annotations = cluster.annotations().clone();
    annotations.retain(|key, _| {
        ![LAST_APPLIED, EARLIER].contains(&key.as_str()) && !key.starts_with(NODE_ANNOTATION)
    });
    for (key, map) in [("labels", cluster.labels()), ("annotations", &annotations)] {
        if !map.is_empty() {
            metadata[key] = json!(map);
        }
    }
    Ok(json!({
        "apiVersion": PveCluster::api_version(&()), "kind": PveCluster::kind(&()),
        "metadata": metadata, "spec": spec_for_file(cluster)?,
    }))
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
    edit: impl FnOnce(&mut Value) -> anyhow::Result<()>,
) -> anyhow::Result<Object<PveCluster>> {
    let mut json = exported(cluster)?;
    let before = json["spec"].clone();
    edit(&mut json["spec"])?;
    if json["spec"] != before {
        let generation = cluster.metadata.generation.unwrap_or_default() + 1;
        json["metadata"]["annotations"][EDITED] = generation.to_string().into();
    }
    checked(json)
}

/// Prints the edit and refuses it, if another tool such as Flux would revert it.
fn for_repository(live: &PveCluster, file: &Object<PveCluster>) -> anyhow::Result<Option<Verdict>> {
    let managers = foreign_managers(live);
    if managers.is_empty() {
        return Ok(None);
    }
    let spec = |cluster: &PveCluster| anyhow::Ok(yaml::write(&json!({"spec": cluster.spec}))?);
    let mut text = Text::default();
    text.file(&unified(("live", &spec(live)?), ("edited", &spec(&file.value)?)));
    output::show(&text)?;
    Ok(Some(foreign(&managers)))
}

fn foreign(managers: &[&str]) -> Verdict {
    let managers = managers.join(" and ");
    Verdict::refused(&format!(
        "not applied: {managers} manages the spec; make this edit in its repository"
    ))
}
