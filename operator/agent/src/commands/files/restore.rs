//! `files restore`: shows the plan, asks, and writes it.

use std::io::Write;

use anyhow::ensure;
use futures::executor::block_on;
use pvecm_core::ids::text::escape;
use pvecm_core::pve::history::guest::Goal;
use pvecm_core::pve::history::paths::Item;

use super::moment::Point;
use super::plan::{Options, Plan};
use super::selection::Selection;
use super::{print, target};
use crate::commands::Declined;
use crate::history::guests::Depth;
use crate::history::restoration::Restoration;
use crate::history::restore::{Applied, apply};
use crate::history::store::UnfinishedRestore;
use crate::history::{HistoryError, local_time};
use crate::ports::{Content, Host};

/// After this time, the same command means the last change again.
const CONTINUED_WITHIN_SECS: i64 = 86_400;

/// Asks a question whose default is no.
pub(super) type Ask<'a> = &'a mut dyn FnMut(&str) -> anyhow::Result<bool>;

pub(super) fn run(
    host: &Host,
    out: &mut dyn Write,
    mut selection: Selection<'_>,
    point: Point,
    options: &Options,
    ask: Option<Ask<'_>>,
) -> anyhow::Result<()> {
    let store = selection.index.store;
    let target = selection.target.to_string();
    let now_secs = host.clock.time().as_second();
    selection.continued = store.state()?.unfinished_restore.filter(|restore| {
        let is_recent = now_secs - restore.time_secs < CONTINUED_WITHIN_SECS;
        point == Point::Default && restore.target == target && is_recent
    });
    let mut plan = Plan::new(host, &selection, point, options)?;
    print::plan(out, &plan)?;
    let mut unfinished = selection.continued.clone();
    if let Some(restore) = &unfinished {
        writeln!(
            out,
            "This completes the restore that began at {}.",
            local_time(restore.time_secs)
        )?;
    }
    let finish = || store.edit_state(|state| state.unfinished_restore = None);
    if plan.restorations.is_empty() {
        unfinished.map(|_| finish()).transpose()?;
        ensure!(plan.left_alone.is_empty(), "nothing was restored");
        return Ok(writeln!(out, "Nothing differs.")?);
    }
    ensure!(host.pmxcfs.writable(), HistoryError::ReadOnly);
    if let Some(ask) = ask {
        ensure!(ask(&format!("Change {} on all nodes?", files(&plan)))?, Declined);
    }
    let newest_version = store.newest_id()?;
    if unfinished.is_none() && point == Point::Default && plan.restorations.len() > 1 {
        let first_version = selection.last_change()?;
        let time_secs = now_secs;
        unfinished = Some(UnfinishedRestore { target, time_secs, first_version, newest_version });
        store.edit_state(|state| state.unfinished_restore.clone_from(&unfinished))?;
    }
    // Its last timeline can have hundreds of megabytes.
    drop(selection);
    let applied = block_on(apply(host, &plan.restorations, Depth::Whole))?;
    if unfinished.is_some() && applied.failures.is_empty() && applied.refusals.is_empty() {
        finish()?;
    }
    plan.restorations.retain(|restoration| applied.has_written(restoration));
    report(out, &plan, &applied, newest_version)
}

/// `before` is the newest version before the restore.
fn report(out: &mut dyn Write, plan: &Plan, applied: &Applied, before: i64) -> anyhow::Result<()> {
    let Applied { refusals, failures, outcomes } = applied;
    for outcome in outcomes {
        print::outcome(out, &plan.label(outcome.guest), outcome)?;
    }
    if let Some(last) = plan.edits().last() {
        let command = || target::command("restore", &Item::of(&last.path));
        let undo = match &plan.undo_flags {
            Some(flags) => Some(format!("{} --version {before}{flags}", command())),
            None => undo(&plan.restorations, before),
        };
        let hint = undo.map(|command| format!(" To undo that: {command}")).unwrap_or_default();
        writeln!(out, "Restored {}.{hint}", files(plan))?;
    }
    let mut errors: Vec<String> = refusals.iter().map(ToString::to_string).collect();
    errors.extend(failures.values().map(|error| format!("cannot write {error}")));
    for (command, error) in outcomes.iter().filter_map(|outcome| outcome.failure.as_ref()) {
        errors.push(format!(
            "Proxmox VE has not applied the pending changes of guest {} ({error}); try again with `{}` on {}",
            command.guest,
            command.line(),
            command.node
        ));
    }
    ensure!(errors.is_empty(), escape::lines(&errors.join("\n")));
    Ok(())
}

fn files(plan: &Plan) -> String {
    match plan.edits().filter(|edit| edit.wanted != Content::Directory).count() {
        1 => "1 file".to_owned(),
        count => format!("{count} files"),
    }
}

/// The commands that take a restore back. Each names one guest or file, because a directory may have
/// later changes by the time that it runs. `None` after a move, which only a migration takes back, and
/// for damage, which is never restored.
fn undo(restorations: &[Restoration], before: i64) -> Option<String> {
    const MOST: usize = 4;
    let mut commands = Vec::new();
    for restoration in restorations {
        let mut files = restoration.edits.iter().filter(|edit| edit.wanted != Content::Directory);
        let Some(first) = files.clone().next() else { continue };
        let whole = match restoration.guest() {
            Some(_) if restoration.replaces_damage() || restoration.moves() => return None,
            Some((_, Goal::Replace(_))) => " --whole-file",
            Some(_) | None => "",
        };
        let delete =
            if files.any(|edit| edit.current == Content::Absent) { " --delete" } else { "" };
        let command = target::command("restore", &Item::of(&first.path));
        commands.push(format!("{command} --version {before}{delete}{whole}"));
    }
    (1..=MOST).contains(&commands.len()).then(|| commands.join("; "))
}
