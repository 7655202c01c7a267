//! `files log`: lists the versions, as a table or as JSON.

use std::io::Write;

use jiff::Timestamp;
use serde::Serialize;

use super::print::printable;
use super::selection::Selection;
use crate::history::local_time;
use crate::history::store::{Cause, Kind, Store, Version};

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
    #[serde(skip)]
    remark: &'static str,
}

impl<'a> Row<'a> {
    fn of(store: &Store, version: &'a Version, lost: bool) -> anyhow::Result<Self> {
        let existed =
            store.before(&version.path, version.id)?.is_some_and(|it| it.kind != Kind::Deleted);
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
            remark: if lost { " (lost)" } else { remark },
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
    let lost: Vec<i64> =
        store.losses()?.iter().flat_map(|loss| &loss.versions).map(|it| it.id).collect();
    let (older, shown) = versions.split_at(versions.len().saturating_sub(limit));
    let rows = shown.iter().map(|version| Row::of(store, version, lost.contains(&version.id)));
    let rows = rows.collect::<anyhow::Result<Vec<_>>>()?;
    if format == Format::Json {
        return Ok(writeln!(out, "{}", serde_json::to_string_pretty(&rows)?)?);
    }
    if let Some(id) = selection.target.guest() {
        writeln!(out, "The versions of {}:", printable(&selection.index.timeline(id)?.label()))?;
    }
    print_table(out, &rows)?;
    if !older.is_empty() {
        let command = selection.target.command("log");
        writeln!(out, "For the older changes: {command} --limit {}", versions.len())?;
    }
    Ok(())
}

fn print_table(out: &mut dyn Write, rows: &[Row<'_>]) -> std::io::Result<()> {
    let width = rows.iter().filter_map(|row| row.node).map(str::len).fold("NODE".len(), usize::max);
    // A guest's whole path does not fit on a console. The commands also take the rest of it.
    let is_narrow = pvecmctl::terminal::width().is_some_and(|columns| columns < 100);
    let (heading, omitted) =
        if is_narrow { ("PATH IN /etc/pve", "/etc/pve/") } else { ("PATH", "") };
    writeln!(out, "VERSION  {:19}  {:width$}  {:7}  {heading}", "TIME", "NODE", "CHANGE")?;
    for Row { version, time, node, change, path, remark, .. } in rows {
        let time = local_time(time.as_second());
        let node = node.unwrap_or("-");
        let path = printable(path.strip_prefix(omitted).unwrap_or(path));
        writeln!(out, "{version:7}  {time}  {node:width$}  {change}  {path}{remark}")?;
    }
    Ok(())
}
