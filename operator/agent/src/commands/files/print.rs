//! The output of `pvecm-agent files`.

use std::io::{self, Write};

use pvecm_core::ids::text::escape;
use pvecm_core::pve::history::guest::{Adjustment, Change};
use pvecm_core::pve::history::loss::Writing;
use similar::TextDiff;

use super::moment::Point;
use super::past::Doubt;
use super::plan::Plan;
use super::selection::Selection;
use crate::history::hot_plug::Outcome;
use crate::history::restoration::Edit;
use crate::history::settings::Bounds;
use crate::history::store::Store;
use crate::history::{HistoryError, local_time};
use crate::ports::Content;

pub(super) fn writing(Writing { time_secs, node }: &Writing) -> String {
    let on_node = node.as_ref().map(|node| format!(" on {node}"));
    format!("{}{}", local_time(*time_secs), on_node.unwrap_or_default())
}

pub(super) fn diff(
    out: &mut dyn Write,
    selection: &Selection<'_>,
    point: Point,
) -> anyhow::Result<()> {
    let differences = selection.differences(point)?;
    let then = if point == Point::Lost { "lost" } else { "then" };
    for found in &differences {
        let item = escape::line(&found.item.to_string());
        match found.doubt {
            Some(Doubt::Damaged(version)) => {
                writeln!(out, "Version {version} of {item} is damaged on this node's disk.")?;
                continue;
            }
            Some(Doubt::Expired { .. }) => {
                writeln!(out, "The earlier version of {item} has expired or was never recorded.")?;
                continue;
            }
            Some(Doubt::Gap { .. }) => {
                writeln!(out, "This node's history has a gap, and may lack versions of {item}.")?;
            }
            None => {}
        }
        for Edit { path, current, wanted } in &selection.index.differences(&found.request)? {
            difference(out, path, (then, wanted), ("now", current))?;
        }
    }
    if differences.is_empty() {
        writeln!(out, "Nothing differs.")?;
    }
    Ok(())
}

pub(super) fn plan(out: &mut dyn Write, plan: &Plan) -> io::Result<()> {
    for restoration in &plan.restorations {
        let adjustment = restoration.adjustment.as_ref();
        for Edit { path, current, wanted } in &restoration.edits {
            let is_adjusted =
                restoration.place.as_ref() == Some(path) && *current != Content::Absent;
            match adjustment
                .zip(restoration.guest())
                .filter(|(it, _)| is_adjusted && !it.replaces_file)
            {
                Some((adjustment, (id, _))) => settings(out, &plan.label(*id), adjustment)?,
                // The administrator has named an entry, and has not asked for its password.
                None if plan.undo_flags.is_some() && path.starts_with("priv/") => {
                    writeln!(out, "The secret /etc/pve/{} returns too.", escape::line(path))?;
                }
                None => difference(out, path, ("now", current), ("restored", wanted))?,
            }
        }
    }
    for warning in &plan.warnings {
        writeln!(out, "Warning: {}.", escape::line(warning))?;
    }
    for reason in &plan.left_alone {
        writeln!(out, "Left alone: {}.", escape::line(reason))?;
    }
    Ok(())
}

fn settings(out: &mut dyn Write, guest: &str, adjustment: &Adjustment) -> io::Result<()> {
    let mut text = format!("These settings of {guest} change:\n");
    for Change { name, now, restored, .. } in &adjustment.changes {
        for (sign, value) in [('-', now), ('+', restored)] {
            let lines = value.iter().flat_map(|value| value.lines());
            text.extend(lines.map(|line| format!("  {sign} {name}: {line}\n")));
        }
    }
    if adjustment.changes.iter().any(|change| change.is_pending) {
        text += "Proxmox VE applies them to the running guest at once, as far as it can.\n";
    }
    write!(out, "{}", escape::lines(&text))
}

/// Says what a running guest has got.
pub(super) fn outcome(out: &mut dyn Write, guest: &str, outcome: &Outcome) -> io::Result<()> {
    let mut text = format!("{guest} on {}:\n", outcome.node);
    for (heading, names) in [
        ("In effect now", &outcome.in_effect),
        ("Not confirmed by its process, but certain from its next start", &outcome.unconfirmed),
        ("Waiting for its next start", &outcome.waiting),
    ] {
        if !names.is_empty() {
            text += &format!("  {heading}: {}.\n", names.join(", "));
        }
    }
    write!(out, "{}", escape::lines(&text))
}

fn difference(
    out: &mut dyn Write,
    path: &str,
    old: (&str, &Content),
    new: (&str, &Content),
) -> io::Result<()> {
    let side = |(when, content): (&str, &Content)| match content {
        Content::Absent => (format!("/etc/pve/{path} ({when}: missing)"), String::new()),
        Content::Directory => (format!("/etc/pve/{path} ({when}: a directory)"), String::new()),
        Content::File(bytes) => (
            format!("/etc/pve/{} ({when})", escape::line(path)),
            String::from_utf8_lossy(bytes).into_owned(),
        ),
    };
    let (old_name, old) = side(old);
    let (new_name, new) = side(new);
    let lines = if [&old, &new].iter().any(|text| text.contains("PRIVATE KEY-----")) {
        "The file has a private key, so its lines are not shown.\n".to_owned()
    } else {
        TextDiff::from_lines(&old, &new).unified_diff().to_string()
    };
    write!(out, "{}", escape::lines(&format!("--- {old_name}\n+++ {new_name}\n{lines}")))
}

/// Fails with the reason if the history has stopped.
pub(super) fn status(
    out: &mut dyn Write,
    store: &Store,
    bounds: Option<Bounds>,
    recorded: Result<(), HistoryError>,
) -> anyhow::Result<()> {
    let state = store.state()?;
    let used_kib = store.size()?.div_ceil(1024);
    if state.serial > 0 {
        let complete =
            state.gaps.iter().map(|gap| gap.to_secs).fold(state.complete_since, i64::max);
        writeln!(out, "Complete since  {}", local_time(complete))?;
        if complete > state.complete_since {
            writeln!(out, "Goes back to    {}", local_time(state.complete_since))?;
        }
        for gap in state.gaps.iter().filter(|gap| gap.to_secs > state.complete_since) {
            let from = local_time(gap.from_secs);
            let to = local_time(gap.to_secs);
            writeln!(out, "Gap             {from} to {to}")?;
        }
    }
    if let Some(secs) = state.emptied_secs {
        writeln!(out, "Damage          history.db was empty at {}", local_time(secs))?;
    }
    if let Some((files, path)) = &state.shortened {
        let since = local_time(store.shortened_until(&store.versions(path)?)?.unwrap_or(0));
        let path = escape::line(path);
        writeln!(out, "Shortest        /etc/pve/{path} goes back only to {since}")?;
        writeln!(
            out,
            "Shortened files {files}; to keep more, raise `spec.fileHistory.maxSizeMiB`"
        )?;
    }
    writeln!(out, "Size            {used_kib} KiB in /var/lib/pvecm-agent/history.db")?;
    if let Some(Bounds { max_age_secs, max_size_mib }) = bounds {
        writeln!(out, "Bounds          {} days, {max_size_mib} MiB", max_age_secs / 86_400)?;
    }
    writeln!(out, "Lost writes     {}", store.losses()?.len())?;
    recorded.map_err(|error| anyhow::anyhow!("the history is not up to date: {error}"))
}
