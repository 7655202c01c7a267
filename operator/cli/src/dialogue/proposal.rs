//! Shows the plan for a spec, asks, writes the spec, and follows its rollout.

use std::time::Duration;

use kube::ResourceExt as _;
use pvecm_crds::condition::reason;
use pvecm_crds::{PveCluster, yaml};

use super::consent::Consent;
use super::flags::{ApplyFlags, Flags, HostFields, Style};
use super::follower::Follower;
use super::ownership::foreign_managers;
use super::preview::{Preview, Target};
use super::protections::{leaving_storage, objection};
use super::rollout::Rollout;
use super::short;
use super::user::{self, Detail};
use super::waiting::{Overlap, refuse_mixed};
use super::write::write_spec;
use crate::exit::{Verdict, refuse};
use crate::input::Object;
use crate::output::render::plan_output::PlanView;
use crate::output::{self, Text, Tone, interruption, terms};
use crate::source::liveness;

/// The annotation with the generation that a command wrote last. A file that lacks it is older.
pub const EDITED: &str = "pvecm.io/edited-generation";

/// Proposes a file that the user has written.
pub async fn propose_file(target: &Target<'_>, flags: Flags) -> anyhow::Result<Verdict> {
    let shown = target.preview().await?;
    if !flags.force_conflicts {
        check_age(&shown, target.file)?;
    }
    match Box::pin(ask_and_roll_out(target, shown, &ApplyFlags::of_file(flags))).await? {
        Some(verdict) => Ok(verdict),
        None => refuse!(
            "not applied: the cluster changed after the plan was shown; run the command again"
        ),
    }
}

/// Proposes a spec that a command has computed from the generation `base`. `None` if the stored spec
/// no longer has that generation, or the plan has changed.
pub async fn propose_edit(
    target: &Target<'_>,
    base: Option<i64>,
    flags: &ApplyFlags,
) -> anyhow::Result<Option<Verdict>> {
    terms::set_verbose(flags.verbose);
    if flags.output.is_some() {
        output::print_bytes(yaml::write(&target.file.json)?.as_bytes())?;
        if let Some(HostFields { host, need }) = &flags.assumed {
            let fields = need.as_yaml();
            output::note(format!("first set {fields} in the spec of the PveHost {host}"));
        }
        return Ok(Some(Verdict::Fine));
    }
    let mut shown = target.preview_assuming(flags.assumed.as_ref()).await?;
    if shown.live.as_ref().and_then(|live| live.metadata.generation) != base {
        return Ok(None);
    }
    if flags.style != Style::File && !shown.keeps_spec() {
        shown.answer.stop_at_later_obstacle();
    }
    if flags.dry_run {
        return show(&shown, flags).map(|()| Some(Verdict::when(!shown.answer.stopped)));
    }
    if let Some(Overlap::Beside(waiting)) = overlap(&shown, flags) {
        return Box::pin(ask_and_store(target, shown, flags, &waiting)).await;
    }
    Box::pin(ask_and_roll_out(target, shown, flags)).await
}

/// A file states the whole spec, so all of its plan is meant.
fn overlap(preview: &Preview, flags: &ApplyFlags) -> Option<Overlap> {
    (flags.style != Style::File).then(|| Overlap::of(preview))?
}

/// Stores an edit that needs no change of its own. The change with this summary goes on waiting.
async fn ask_and_store(
    target: &Target<'_>,
    mut shown: Preview,
    flags: &ApplyFlags,
    waiting: &str,
) -> anyhow::Result<Option<Verdict>> {
    let answer = &mut shown.answer;
    answer.plan = None;
    answer.outlook = None;
    answer.sentence =
        format!("this edit changes no node, and `{waiting}` still waits for approval");
    show(&shown, flags)?;
    refuse_if_unfit(&shown, flags)?;
    ask(&question(&shown, target), flags)?;
    let Some(_) = write_spec(target, &shown, flags.style).await? else { return Ok(None) };
    say_applied(target).map(|()| Some(Verdict::Fine))
}

/// `None` if the cluster has changed since the plan.
async fn ask_and_roll_out(
    target: &Target<'_>,
    shown: Preview,
    flags: &ApplyFlags,
) -> anyhow::Result<Option<Verdict>> {
    interruption::leaves(terms::choose("the spec was not changed", "nothing was changed"));
    let outage = liveness::outage_if_known(&target.client, shown.live.as_ref()).await;
    liveness::warn(outage.as_deref(), true)?;
    let is_covered = |earlier: &Consent| !shown.answer.stopped && earlier.covers(&shown.answer);
    let was_accepted = flags.consent.as_ref().is_some_and(is_covered);
    if !was_accepted {
        show(&shown, flags)?;
    }
    refuse_if_unfit(&shown, flags)?;
    let is_idle = shown.keeps_spec() && shown.answer.plan.is_none();
    if !is_idle && !was_accepted {
        ask(&question(&shown, target), flags)?;
    }
    let consent = Consent::to(&shown.answer);
    // Changes that need no approval start as soon as the spec is written, so check them now.
    let current = Box::pin(target.preview_as_reported()).await?;
    if current.edited.cluster.spec != shown.edited.cluster.spec || !consent.covers(&current.answer)
    {
        return Ok(None);
    }
    let Some(applied) = write_spec(target, &shown, flags.style).await? else {
        return Ok(None);
    };
    let name = target.name();
    let namespace = &target.namespace;
    if terms::are_technical() || !shown.keeps_spec() {
        say_applied(target)?;
    }
    let goes_on = terms::choose(
        "the spec is stored, and the operator goes on with it",
        "the settings are stored, and the server goes on with them",
    );
    let next = match flags.style {
        Style::Command => "Repeat the command to continue".to_owned(),
        Style::File | Style::Undo | Style::Withdrawal => {
            format!("Follow it with `kubectl pvecm status {name} -n {namespace} --watch`")
        }
    };
    interruption::leaves(format!(
        "{goes_on}. A change that needs approval waits. {next}, or take it back with \
         `kubectl pvecm undo --in {name} -n {namespace}`"
    ));
    let follower = Follower::new(&target.client, namespace, name, flags.common.timeout);
    let detail = flags.detail();
    let may_ask = !flags.is_agreed();
    Box::pin(Rollout { target, follower, detail, may_ask, applied, consent }.follow())
        .await
        .map(Some)
}

fn ask(question: &str, flags: &ApplyFlags) -> anyhow::Result<()> {
    match if flags.is_agreed() { Some(true) } else { user::confirm(question)? } {
        Some(true) => Ok(()),
        Some(false) => refuse!("not applied"),
        None => refuse!("not applied: no terminal to ask on; pass --yes"),
    }
}

/// What a command does before it edits the spec.
#[derive(Debug, Default)]
pub struct Preparation {
    /// One line for each step.
    pub steps: Vec<String>,
    /// What keeps those steps from being taken.
    pub obstacles: Vec<String>,
}

/// Shows a preparation with the plan that would follow it, or else all obstacles of both, and asks.
/// Returns the flags with which the edit needs no second question.
pub(super) async fn ask_in_advance(
    target: &Target<'_>,
    assumed: &HostFields,
    Preparation { steps, obstacles }: &Preparation,
    flags: &ApplyFlags,
) -> anyhow::Result<ApplyFlags> {
    terms::set_verbose(flags.verbose);
    let present = target.preview_as_reported().await?;
    let mut obstacles = obstacles.clone();
    obstacles.extend(present.effective_spec().and_then(|it| leaving_storage(&it, &present.edited)));
    let mut shown = target.preview_assuming(Some(assumed)).await?;
    shown.answer.stop_at_later_obstacle();
    let mut text = Text::default();
    if shown.answer.stopped || !obstacles.is_empty() {
        if shown.answer.stopped {
            short::show(&shown)?;
        } else {
            text.verdict(target.name(), Tone::Bad, "blocked");
        }
        text.facts(&obstacles.into_iter().map(|why| ("Cause", why)).collect::<Vec<_>>());
        output::show(&text)?;
        refuse!("not applied: nothing was changed");
    }
    if !steps.is_empty() {
        text.line("First:");
        for step in steps {
            text.indented(step);
        }
        text.blank();
    }
    output::show(&text)?;
    show(&shown, flags)?;
    if !flags.dry_run {
        refuse_if_unfit(&shown, flags)?;
        ask(&question(&shown, target), flags)?;
    }
    Ok(ApplyFlags { consent: Some(Consent::to(&shown.answer)), ..flags.clone() })
}

/// Writes a spec whose changes all wait for approval, without following them. `None` if the stored
/// spec does not have the generation `base` any more, which is `None` for a new object.
pub async fn store(
    target: &Target<'_>,
    base: Option<i64>,
    style: Style,
) -> anyhow::Result<Option<PveCluster>> {
    let preview = Box::pin(target.preview_as_reported()).await?;
    if preview.live.as_ref().and_then(|live| live.metadata.generation) != base {
        return Ok(None);
    }
    let applied = write_spec(target, &preview, style).await?;
    if applied.is_some() && !output::is_brief() {
        say_applied(target)?;
    }
    Ok(applied)
}

fn say_applied(target: &Target<'_>) -> anyhow::Result<()> {
    let name = target.name();
    let namespace = &target.namespace;
    let technical = format!("PveCluster {namespace}/{name} applied");
    output::say(terms::choose(technical, format!("{name}: settings stored")))
}

/// Waits until a stored `PveCluster` is Ready. Approves nothing.
pub async fn watch(
    target: &Target<'_>,
    applied: PveCluster,
    timeout: Duration,
) -> anyhow::Result<Verdict> {
    let follower = Follower::new(&target.client, &target.namespace, target.name(), timeout);
    let detail = Detail::Stages { has_diffs: false };
    let consent = Consent::default();
    Box::pin(Rollout { target, follower, detail, may_ask: false, applied, consent }.follow()).await
}

fn show(preview: &Preview, flags: &ApplyFlags) -> anyhow::Result<()> {
    let mut text = Text::default();
    if flags.style != Style::File && (preview.answer.stopped || !flags.is_verbose()) {
        short::show(preview)?;
    } else {
        user::show_plan(&preview.answer, flags.detail())?;
    }
    text.blank();
    output::show(&text)
}

/// A file that was written before the last edit by a command must not take that edit back on the hosts.
fn check_age(preview: &Preview, file: &Object<PveCluster>) -> anyhow::Result<()> {
    let Some(live) = preview.live.as_ref().filter(|_| !preview.keeps_spec()) else { return Ok(()) };
    let edited = live.annotations().get(EDITED);
    if edited.is_none_or(|edited| file.json["metadata"]["annotations"][EDITED] == **edited) {
        return Ok(());
    }
    let export = format!("`kubectl pvecm export {}` prints the current spec", live.name_any());
    let age = "a command has edited the spec since this file was written";
    if preview.answer.plan.is_some() || preview.answer.stopped {
        refuse!(
            "not applied: {age}, and the file may revert that; {export}, and --force-conflicts accepts the revert"
        );
    }
    output::note(format!("{age}; {export}"));
    Ok(())
}

/// A blocked plan alone is no reason to refuse a file: the edit may be one of several that a repair
/// needs, or a pause.
fn refuse_if_unfit(preview: &Preview, flags: &ApplyFlags) -> anyhow::Result<()> {
    if short::is_refused(preview, flags.style) {
        refuse!(
            "not applied: {}",
            terms::choose("the spec is unchanged", "the cluster is unchanged")
        );
    }
    if preview.answer.reason == reason::INVALID_SPEC {
        refuse!("not applied: the spec is invalid");
    }
    let edited = &preview.edited;
    if let Some(Overlap::Mixed(waiting)) = overlap(preview, flags) {
        return refuse_mixed(edited, &waiting);
    }
    let objection = preview.effective_spec().and_then(|stored| {
        let of_file =
            objection(&stored, &edited.cluster.spec).filter(|_| flags.style == Style::File);
        of_file.or_else(|| leaving_storage(&stored, edited))
    });
    if let Some(why) = objection {
        refuse!("not applied: {why}");
    }
    let lost = preview.answer.changes().find_map(PlanView::lost_settings);
    if let Some(lost) = lost.filter(|_| !flags.common.allow_lost_settings) {
        refuse!("not applied: {lost}");
    }
    let managers = preview.live.as_ref().map(foreign_managers).unwrap_or_default();
    if !managers.is_empty() && !flags.common.force_conflicts {
        refuse!(
            "not applied: the spec is managed by {}, which may revert this edit; change it there, \
             or pass --force-conflicts",
            managers.join(" and ")
        );
    }
    Ok(())
}

fn question(preview: &Preview, target: &Target<'_>) -> String {
    let verb = if preview.live.is_some() { "Apply" } else { "Create" };
    let name = target.name();
    let namespace = &target.namespace;
    let plain = if preview.live.is_some() { "Apply this to" } else { "Create the cluster" };
    let object =
        terms::choose(format!("{verb} PveCluster {namespace}/{name}"), format!("{plain} {name}"));
    if preview.answer.stopped {
        format!("{object} although the plan is blocked?")
    } else if preview.answer.changes().any(|change| change.waits.is_some()) {
        format!("{object} and approve the changes above?")
    } else {
        format!("{object}?")
    }
}
