//! `kubectl pvecm apply`: shows the plan for a file, asks, applies it, and follows the rollout.

mod consent;
mod ownership;
mod progress;
mod write;

use std::time::Duration;

use pvecm_crds::condition::reason;
use pvecm_crds::{PveCluster, yaml};

use self::consent::Consent;
use self::progress::{Options, Rollout};
use crate::connection::Connection;
use crate::exit::Verdict;
use crate::input::{Input, Manifests};
use crate::output::{self, Text};
use crate::prompt::{self, confirm};
use crate::render::diff::unified;
use crate::render::plan_text::render;
use crate::source::liveness;
use crate::source::preview::{Preview, Target};
use crate::{completion, duration, object_name};

/// The arguments of `apply`.
#[derive(Debug, clap::Args)]
pub struct Args {
    /// The name of the cluster to apply, if the file contains several.
    #[arg(add = completion::clusters(), value_parser = object_name::parse::<PveCluster>)]
    cluster: Option<String>,
    /// The file with the edited spec, or `-` for standard input.
    #[arg(short, long, value_name = "FILE")]
    file: Input,
    /// Do not ask. Approves the changes that the plan shows, and no others.
    #[arg(short, long)]
    yes: bool,
    /// Show the lines that each stage changes in corosync.conf or datacenter.cfg.
    #[arg(long)]
    diff: bool,
    /// Take the spec over from another field manager, such as Flux, Argo CD or Helm.
    #[arg(long)]
    force_conflicts: bool,
    /// How long to wait for the cluster to become Ready.
    #[arg(long, default_value = "15m", value_name = "DURATION")]
    #[arg(value_parser = duration::parse_timeout)]
    timeout: Duration,
}

impl Args {
    const fn options(&self) -> Options {
        Options { timeout: self.timeout, diff: self.diff, may_ask: !self.yes }
    }
}

/// Applies a file. The exit code is 0 only if the cluster becomes Ready.
pub async fn run(args: &Args, connection: &Connection) -> anyhow::Result<Verdict> {
    let manifests = Manifests::read(&args.file)?;
    let file = manifests.cluster(args.cluster.as_deref())?;
    let skipped = manifests.clusters.len() + manifests.hosts.len() + manifests.others.len() - 1;
    if skipped > 0 {
        let path = &args.file;
        output::note(format!("note: other objects in {path} are not applied ({skipped})"));
    }
    let target = Target::connect(connection, file).await?;
    Box::pin(apply(&target, args, &mut prompt::ask)).await
}

async fn apply(target: &Target<'_>, args: &Args, ask: prompt::Ask<'_>) -> anyhow::Result<Verdict> {
    let shown = target.preview().await?;
    let outage = liveness::outage_if_known(&target.client, shown.live.as_ref()).await;
    liveness::warn(outage.as_deref(), true)?;
    output::show(&describe(&shown, args.diff)?)?;
    if let Some(why) = objection(&shown, args) {
        return Ok(Verdict::refused(&format!("not applied: {why}")));
    }
    let is_idle = shown.keeps_spec() && shown.answer.plan.is_none();
    if !args.yes && !is_idle {
        match confirm(ask, &question(&shown, target))? {
            Some(true) => {}
            Some(false) => return Ok(Verdict::refused("not applied")),
            None => return Ok(Verdict::refused("not applied: no terminal to ask on; pass --yes")),
        }
    }
    let consent = Consent::to(&shown.answer);
    // Changes that need no approval start as soon as the spec is written, so check them now.
    let current = target.preview().await?;
    let is_same = current.edited.spec == shown.edited.spec && consent.covers(&current.answer);
    let applied = if is_same { write::apply(target, &shown).await? } else { None };
    let Some(applied) = applied else {
        return Ok(Verdict::refused(
            "not applied: the cluster changed after the plan was shown; run the command again",
        ));
    };
    output::say(format!("PveCluster {}/{} applied", target.namespace, target.name()))?;
    Box::pin(Rollout { target, options: args.options(), applied, consent }.follow(ask)).await
}

/// Creates a `PveCluster` that describes its hosts as they are, and waits until it is Ready.
pub async fn create_without_changes(
    target: &Target<'_>,
    timeout: Duration,
) -> anyhow::Result<Verdict> {
    let preview = target.preview().await?;
    let is_idle = preview.live.is_none() && preview.answer.plan.is_none();
    let applied = if is_idle { write::apply(target, &preview).await? } else { None };
    let Some(applied) = applied else {
        return Ok(Verdict::refused("not applied: the cluster has changed; run the command again"));
    };
    output::say(format!("PveCluster {}/{} applied", target.namespace, target.name()))?;
    watch(target, applied, timeout).await
}

/// Waits until a stored `PveCluster` is Ready. Approves nothing.
pub async fn watch(
    target: &Target<'_>,
    applied: PveCluster,
    timeout: Duration,
) -> anyhow::Result<Verdict> {
    let options = Options { timeout, diff: false, may_ask: false };
    let rollout = Rollout { target, options, applied, consent: Consent::default() };
    Box::pin(rollout.follow(&mut prompt::ask)).await
}

/// The plan, followed by the edit of the spec. Some edits, such as `maxRisk`, plan no change.
fn describe(preview: &Preview, diffs: bool) -> anyhow::Result<Text> {
    let mut text = render(&preview.answer, diffs);
    if let Some(live) = preview.live.as_ref().filter(|_| !preview.keeps_spec()) {
        let old = yaml::write(&serde_json::to_value(&live.spec)?)?;
        let new = yaml::write(&serde_json::to_value(&preview.edited.spec)?)?;
        text.blank();
        text.file(&unified(("spec (live)", &old), ("spec (file)", &new)));
    }
    text.blank();
    Ok(text)
}

/// Why the file must not be applied. A blocked plan is no reason: the edit may be one of several
/// that a repair needs, or a pause.
fn objection(preview: &Preview, args: &Args) -> Option<String> {
    if preview.answer.reason == reason::INVALID_SPEC {
        return Some("the spec is invalid".to_owned());
    }
    let managers = ownership::foreign_managers(preview.live.as_ref()?);
    (!managers.is_empty() && !args.force_conflicts).then(|| {
        format!(
            "the spec is managed by {}, which may revert this edit; change it there, or pass \
             --force-conflicts",
            managers.join(" and ")
        )
    })
}

fn question(preview: &Preview, target: &Target<'_>) -> String {
    let verb = if preview.live.is_some() { "Apply" } else { "Create" };
    let object = format!("{verb} PveCluster {}/{}", target.namespace, target.name());
    if preview.answer.stopped {
        format!("{object} although the plan is blocked?")
    } else if preview.answer.changes().any(|change| change.waits.is_some()) {
        format!("{object} and approve the changes above?")
    } else {
        format!("{object}?")
    }
}

#[cfg(test)]
mod tests;
