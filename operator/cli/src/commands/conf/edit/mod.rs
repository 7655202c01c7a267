//! `conf edit`: edits a file, and checks the result before writing anything.

mod flags;
mod review;
mod steps;
mod write;

use super::Verdict;
use super::lint::line;
use super::output::{self, Format};
use crate::input::Input;
use crate::output::render::diff::unified_bytes;
use anyhow::{Context as _, Result, bail, ensure};
use clap::Args as ClapArgs;
use flags::Steps;
use pvecm_core::conf::Document;
use pvecm_core::conf::edit::bump;
use pvecm_core::conf::lint::Finding;
use pvecm_core::ids::ConfigVersion;
use review::Review;
use serde::Serialize;

/// Edit a file, changing only the necessary lines.
///
/// The changes are applied in the given order, but `--set` may stand before or after the link that
/// it concerns. `config_version` is incremented once. Prints the new file, or a diff with `--diff`;
/// `--write` replaces the file. An edit is refused if it is not
/// possible, if it adds a finding of `conf lint` other than advice, or if the result has a
/// `refuses` or `breaks` finding. The exit code is then 1, and nothing is written. A change that a
/// reload does not apply is made, with a warning.
#[derive(Debug, ClapArgs)]
pub struct Edit {
    /// The file, or `-` for standard input.
    file: Input,
    /// Replace the file atomically instead of printing it, keeping its owner and mode.
    #[arg(short, long)]
    write: bool,
    /// Also write a file in /etc/pve. All nodes reload it at once, with no check of quorum and no rollback.
    #[arg(long, requires = "write")]
    allow_reload: bool,
    /// Print the changes as a unified diff.
    #[arg(long)]
    diff: bool,
    /// The output format.
    #[arg(short, long, value_enum, default_value_t)]
    output: Format,
    #[command(flatten)]
    steps: Steps,
}

/// The machine-readable result of an edit.
#[derive(Debug, Serialize)]
#[serde(rename_all = "camelCase")]
struct Report {
    /// Whether the content changed. False if the edit is refused.
    changed: bool,
    /// The `config_version` of `text`.
    config_version: Option<ConfigVersion>,
    /// The reason for a refusal that is not a lint finding.
    refused: Option<String>,
    /// The lint findings that block the edit.
    findings: Vec<Finding>,
    /// The values that were chosen automatically.
    notes: Vec<String>,
    /// Changes that a reload does not apply, with their consequences.
    warnings: Vec<String>,
    /// The changes as a unified diff.
    diff: String,
    /// The new content, or the old content if the edit is refused.
    text: String,
}

/// An edit in memory, with the lint findings and warnings about its result.
struct Edited {
    old: Document,
    new: Document,
    refused: Option<String>,
    review: Review,
    notes: Vec<String>,
}

impl Edit {
    pub(super) fn run(self) -> Result<Verdict> {
        if self.write && self.file.path().is_none() {
            bail!("`--write` needs a file to replace, not standard input");
        }
        let path = self.file.path().map(|it| it.canonicalize().unwrap_or_else(|_| it.to_owned()));
        if self.write && !self.allow_reload && path.is_some_and(|it| it.starts_with("/etc/pve")) {
            bail!(
                "all nodes would reload {} at once, with no check of quorum and no rollback; run \
                 `kubectl pvecm edit`, or pass --allow-reload",
                self.file
            );
        }
        let old = Document::parse(&self.file.config()?);
        ensure!(
            !(self.steps.touch_version() && has_version(&old)),
            "every edit raises config_version by one; it can only be set in a file that has none"
        );
        let edited = self.edited(old);
        let is_accepted = edited.is_accepted();
        self.print_notes(&edited);
        if let Some(path) =
            self.file.path().filter(|_| self.write && is_accepted && edited.changed())
        {
            write::replace(path, edited.new.as_bytes()).with_context(|| {
                format!("cannot write {}; the file is unchanged", path.display())
            })?;
        }
        self.print(&edited)?;
        Ok(Verdict::when(is_accepted))
    }

    fn edited(&self, old: Document) -> Edited {
        let mut notes = Vec::new();
        let (new, refused) =
            match self.steps.make(&old, &mut notes).and_then(|new| raised(&old, new)) {
                Ok(new) => (new, None),
                Err(error) => (old.clone(), Some(format!("{error:#}"))),
            };
        let review = if refused.is_some() { Review::default() } else { Review::of(&old, &new) };
        Edited { old, new, refused, review, notes }
    }

    /// Prints notes and refusals to standard error. The other formats include them in the report.
    fn print_notes(&self, edited: &Edited) {
        if self.output != Format::Text {
            return;
        }
        for note in &edited.notes {
            output::note(format!("note: {note}"));
        }
        if let Some(refused) = &edited.refused {
            output::note(format!("refused, nothing is changed: {}: {refused}", self.file));
        }
        let Review { blocking, existing, warnings } = &edited.review;
        if !blocking.is_empty() {
            output::note("refused, nothing is changed; the result would have these findings:");
        }
        for finding in if blocking.is_empty() { existing } else { blocking } {
            let before = if existing.contains(finding) { "the file has it already: " } else { "" };
            output::note_text(&line(before, &self.file, finding));
        }
        for warning in warnings {
            output::note(format!("warning: {warning}"));
        }
        if edited.is_accepted() && !edited.changed() {
            output::note(format!(
                "note: {} needs no change; config_version is unchanged",
                self.file
            ));
        }
    }

    fn print(&self, edited: &Edited) -> Result<()> {
        let diff = || unified(&edited.old, &edited.new, &self.file);
        if self.output != Format::Text {
            let report = Report {
                changed: edited.is_accepted() && edited.changed(),
                config_version: edited.result().version(),
                refused: edited.refused.clone(),
                findings: edited.review.blocking.clone(),
                warnings: edited.review.warnings.clone(),
                notes: edited.notes.clone(),
                diff: String::from_utf8_lossy(&diff()).into_owned(),
                text: String::from_utf8_lossy(edited.result().as_bytes()).into_owned(),
            };
            return output::print(self.output, &report, Vec::new);
        }
        match (self.diff, edited.is_accepted(), self.write) {
            (true, _, _) => output::print_bytes(&diff()),
            (false, true, false) => output::print_bytes(edited.new.as_bytes()),
            (false, false, _) | (false, true, true) => Ok(()),
        }
    }
}

impl Edited {
    fn is_accepted(&self) -> bool {
        self.refused.is_none() && self.review.blocking.is_empty()
    }

    fn changed(&self) -> bool {
        self.old != self.new
    }

    fn result(&self) -> &Document {
        if self.is_accepted() { &self.new } else { &self.old }
    }
}

fn has_version(document: &Document) -> bool {
    document.root().sections("totem").any(|totem| totem.value("config_version").is_some())
}

/// Increments `config_version`, unless the edit changes nothing or adds that key.
///
/// A missing version is not guessed: pmxcfs ignores a file whose version is not above the current
/// one.
fn raised(old: &Document, new: Document) -> Result<Document> {
    if has_version(old) {
        return Ok(if *old == new { new } else { bump(&new)? });
    }
    ensure!(
        has_version(&new) || !new.problems().is_empty(),
        "the file has no config_version; add `--set totem.config_version=N`, with N above the \
         version that the nodes run (`corosync-cmapctl -g totem.config_version`)"
    );
    Ok(new)
}

/// The change in the exact format of `diff -u`.
fn unified(old: &Document, new: &Document, file: &Input) -> Vec<u8> {
    let name = file.to_string();
    unified_bytes((&name, old.as_bytes()), (&name, new.as_bytes()))
}
