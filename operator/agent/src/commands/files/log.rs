//! `files log`: lists the versions, as a table or as JSON.

use std::io::Write;

use jiff::{Timestamp, Zoned};
use pvecm_core::ids::text::escape;
use pvecm_core::pve::history::entries;
use pvecmctl::time::zone;
use serde::Serialize;

use super::selection::Selection;
use crate::history::local_time;
use crate::history::store::{Cause, Kind, Store, Version};
use crate::ports::Content;

/// The table names this many keys or entries of a version.
const MOST_NAMES: usize = 4;

/// The output format of the list.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, clap::ValueEnum)]
pub enum Format {
    #[default]
    Text,
    Json,
}

#[derive(Serialize)]
struct Row<'a> {
    version: i64,
    time: Timestamp,
    node: Option<&'a str>,
    change: &'static str,
    path: String,
    cause: &'static str,
    lost: bool,
    /// The names of the keys or entries that it has changed.
    changed: Vec<String>,
    #[serde(skip)]
    remark: &'static str,
}

impl<'a> Row<'a> {
    fn new(store: &Store, version: &'a Version) -> anyhow::Result<Self> {
        let lost = store.is_lost(version)?;
        let earlier =
            store.before(&version.path, version.id)?.filter(|it| it.kind != Kind::Deleted);
        let existed = earlier.is_some();
        let content = store.intact_content(version)?;
        let is_damaged = content.is_none();
        let earlier = earlier.map(|it| store.intact_content(&it)).transpose()?.flatten();
        let changed = match (earlier, content) {
            (Some(Content::File(old)), Some(Content::File(new))) => {
                entries::changed(&version.path, &old, &new)
            }
            _ => Vec::new(),
        };
        let change = match (version.kind, version.cause) {
            (Kind::Deleted, _) => "deleted",
            (Kind::File | Kind::Directory, Cause::First) => "present",
            (Kind::File | Kind::Directory, _) if existed => "changed",
            (Kind::File | Kind::Directory, _) => "created",
        };
        let (cause, remark) = match version.cause {
            Cause::Merge => ("merge", " (by a merge)"),
            Cause::Restore => ("restore", " (by a restore)"),
            Cause::First | Cause::Write => ("write", ""),
        };
        Ok(Self {
            version: version.id,
            time: Timestamp::from_second(version.writing.time_secs).unwrap_or_default(),
            node: version.writing.node.as_deref().filter(|_| version.cause != Cause::Merge),
            change,
            path: format!("/etc/pve/{}", version.path),
            cause,
            lost,
            changed,
            remark: match (is_damaged, lost) {
                (true, _) => " (damaged)",
                (false, true) => " (lost)",
                (false, false) => remark,
            },
        })
    }
}

pub(super) fn print(
    out: &mut dyn Write,
    selection: &Selection<'_>,
    limit: usize,
    format: Format,
) -> anyhow::Result<()> {
    let store = selection.index.store;
    let versions = &selection.versions;
    let (older, shown) = versions.split_at(versions.len().saturating_sub(limit));
    let rows = shown.iter().map(|version| Row::new(store, version));
    let rows = rows.collect::<anyhow::Result<Vec<_>>>()?;
    if format == Format::Json {
        return Ok(writeln!(out, "{}", serde_json::to_string_pretty(&rows)?)?);
    }
    if let Some(id) = selection.target.guest() {
        writeln!(out, "The versions of {}:", escape::line(&selection.index.label(id)?))?;
    }
    print_table(out, &rows)?;
    if !older.is_empty() {
        let command = selection.target.command("log");
        writeln!(out, "For the older changes: {command} --limit {}", versions.len())?;
    }
    if let Some(until) = store.shortened_until(versions)? {
        let time = local_time(until);
        writeln!(out, "The history is full, so it lacks some versions from before {time}.")?;
    }
    Ok(())
}

fn print_table(out: &mut dyn Write, rows: &[Row<'_>]) -> std::io::Result<()> {
    let width = rows.iter().filter_map(|row| row.node).map(str::len).fold("NODE".len(), usize::max);
    // A guest's whole path does not fit on a console. The commands also take the rest of it.
    let is_narrow = pvecmctl::terminal::width().is_some_and(|columns| columns < 100);
    let (heading, omitted) =
        if is_narrow { ("PATH IN /etc/pve", "/etc/pve/") } else { ("PATH", "") };
    let time = format!("TIME ({})", zone(&Zoned::now()));
    writeln!(out, "VERSION  {time:19}  {:width$}  {:7}  {heading}", "NODE", "CHANGE")?;
    for Row { version, time, node, change, path, remark, changed, .. } in rows {
        let time = local_time(time.as_second());
        let node = node.unwrap_or("-");
        let path = escape::line(path.strip_prefix(omitted).unwrap_or(path));
        let names = escape::line(&names(changed));
        writeln!(out, "{version:7}  {time}  {node:width$}  {change}  {path}{remark}{names}")?;
    }
    Ok(())
}

/// The end of a row.
fn names(changed: &[String]) -> String {
    match changed.split_at(changed.len().min(MOST_NAMES)) {
        ([], _) => String::new(),
        (all, []) => format!("  {}", all.join(", ")),
        (first, rest) => format!("  {} and {} more", first.join(", "), rest.len()),
    }
}
