//! `conf diff`: lists the changes between two files, and their effect on a running cluster.

use anyhow::Result;
use clap::Args as ClapArgs;
use pvecm_core::conf::{Document, Reload, diff};

use super::Verdict;
use super::output::{self, Format};
use crate::input::Input;

/// Show what a new file changes, how each change takes effect, and what a reload would do.
///
/// Compares by meaning: nodes by ID, links by number, and everything else by key. Like diff(1), it
/// exits with 1 if the files differ, even if only in comments.
#[derive(Debug, ClapArgs)]
pub struct Diff {
    /// The current file, or `-` for standard input.
    old: Input,
    /// The file that would replace it, or `-` for standard input.
    new: Input,
    /// The output format.
    #[arg(short, long, value_enum, default_value_t)]
    output: Format,
}

impl Diff {
    pub(super) fn run(self) -> Result<Verdict> {
        let old = Document::parse(&self.old.config()?);
        let new = Document::parse(&self.new.config()?);
        let diff = diff(&old, &new);
        output::print(self.output, &diff, || text(&diff).into_bytes())?;
        Ok(Verdict::when(diff.changes.is_empty()))
    }
}

fn text(diff: &pvecm_core::conf::Diff) -> String {
    let mut text = String::new();
    for change in &diff.changes {
        let effect = change.takes_effect;
        let consequence = &change.consequence;
        text += &format!("{}\n    {effect}: {consequence}\n", change.summary);
    }
    for warning in &diff.warnings {
        text += &format!("warning: {warning}\n");
    }
    if !diff.changes.is_empty() {
        text += &format!("reload: {}\n", of_reload(diff.reload));
    }
    text
}

const fn of_reload(reload: Reload) -> &'static str {
    match reload {
        Reload::Nothing => "has nothing to do",
        Reload::Applied => "applies all changes",
        Reload::InPart => "applies the runtime changes; the others need a restart",
        Reload::Refused => "every node rejects the file, and no change takes effect",
        Reload::Aborts => "every running corosync that reads the file exits immediately",
    }
}
