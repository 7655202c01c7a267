//! `pvecm-agent files`: reads the history of /etc/pve, and restores from it.

mod entry;
mod log;
mod moment;
mod past;
mod plan;
pub(super) mod print;
mod restore;
mod selection;
mod target;
#[cfg(test)]
mod tests;

use std::io::{self, IsTerminal as _, Write};

use anyhow::{Context as _, bail, ensure};
use pvecm_core::pve::history::loss::Conflict;

use self::log::Format;
use self::moment::{Moment, Point};
use self::plan::Options;
use self::restore::Ask;
use self::selection::Selection;
use self::target::Target;
use super::Declined;
use crate::history::recorder::Recorder;
use crate::history::store::{Cause, Store};
use crate::history::{self, settings};
use crate::ports::{Content, Host};

/// The subcommands of `files`.
#[derive(Debug, clap::Subcommand)]
pub enum Command {
    /// List when files changed, on which node, and in which keys or entries.
    #[command(after_help = "Example: pvecmctl files log 100")]
    Log {
        /// A guest's ID, or a file or directory in /etc/pve [default: everything].
        target: Option<Target>,
        /// The number of changes to list.
        #[arg(short = 'n', long, default_value_t = 40)]
        limit: usize,
        /// The output format.
        #[arg(short, long, value_enum, default_value_t)]
        output: Format,
    },
    /// Print an earlier version of a file. Works while /etc/pve is down.
    #[command(after_help = "Example: pvecmctl files show /etc/pve/storage.cfg --at 14:05")]
    Show {
        /// A guest's ID, or a file in /etc/pve.
        target: Target,
        #[command(flatten)]
        moment: Moment,
    },
    /// Show what has changed since an earlier version [default: before the last change].
    #[command(after_help = "Example: pvecmctl files diff 100")]
    Diff {
        /// A guest's ID, or a file or directory in /etc/pve.
        #[arg(required_unless_present = "lost")]
        target: Option<Target>,
        #[command(flatten)]
        moment: Moment,
    },
    /// Bring back an earlier version of a file, or a guest's earlier settings [default: undo the last edit].
    #[command(after_help = "Example: pvecmctl files restore 100")]
    Restore {
        /// A guest's ID, or a file or directory in /etc/pve.
        #[arg(required_unless_present = "lost")]
        target: Option<Target>,
        #[command(flatten)]
        moment: Moment,
        #[command(flatten)]
        options: Options,
        /// Do not ask.
        #[arg(short, long)]
        yes: bool,
    },
    /// Give up lost writes on all nodes. Their versions stay in the history.
    #[command(after_help = "Example: pvecmctl files dismiss 100")]
    Dismiss {
        /// A guest's ID, or a file or directory in /etc/pve [default: all lost writes].
        target: Option<Target>,
        /// Do not ask.
        #[arg(short, long)]
        yes: bool,
    },
    /// Show whether the history records, how far back it goes, and its size.
    #[command(after_help = "Example: pvecmctl files status")]
    Status,
}

impl Command {
    /// Runs the subcommand. `is_json` says that `--json` was typed.
    pub fn run(mut self, is_json: bool) -> anyhow::Result<()> {
        if let (true, Self::Log { output, .. }) = (is_json, &mut self) {
            *output = Format::Json;
        }
        ensure!(nix::unistd::geteuid().is_root(), "run this command as root");
        let ended = self.run_on(&Host::real()?, &mut io::stdout(), &mut ask_on_terminal);
        // A pager or `head` has read enough.
        let is_closed = |it: &io::Error| it.kind() == io::ErrorKind::BrokenPipe;
        ended.or_else(
            |error| if error.downcast_ref().is_some_and(is_closed) { Ok(()) } else { Err(error) },
        )
    }

    fn run_on(self, host: &Host, out: &mut dyn Write, ask: Ask<'_>) -> anyhow::Result<()> {
        let recorded = Recorder::record_now(host, Cause::Write);
        let store = Store::open(host)?;
        let select = |target: Option<Target>| Selection::new(&store, target);
        match self {
            Self::Log { target, limit, output } => log::print(out, &select(target)?, limit, output),
            Self::Show { target, moment } => show(out, &select(Some(target))?, moment.at(host)?),
            Self::Diff { target, moment } => print::diff(out, &select(target)?, moment.at(host)?),
            Self::Restore { target, moment, options, yes } => {
                recorded
                    .context("nothing was restored, because the restore could not be undone")?;
                let ask = (!yes).then_some(ask);
                restore::run(host, out, select(target)?, moment.at(host)?, &options, ask)
            }
            Self::Dismiss { target, yes } => {
                dismiss(host, out, &select(target)?, (!yes).then_some(ask))
            }
            Self::Status => print::status(out, &store, settings::bounds(host).ok(), recorded),
        }
    }
}

pub(super) fn ask_on_terminal(question: &str) -> anyhow::Result<bool> {
    ensure!(io::stdin().is_terminal(), "nothing was changed: no terminal to ask on; pass --yes");
    print!("{question} [y/N] ");
    io::stdout().flush()?;
    let mut reply = String::new();
    io::stdin().read_line(&mut reply)?;
    Ok(["y", "yes"].contains(&reply.trim().to_lowercase().as_str()))
}

fn show(out: &mut dyn Write, selection: &Selection<'_>, point: Point) -> anyhow::Result<()> {
    let target = &selection.target;
    let log = selection.target.command("log");
    match selection.one_file(point)? {
        Content::File(bytes) => Ok(out.write_all(&bytes)?),
        Content::Directory => bail!("{target} is a directory; list its changes with `{log}`"),
        Content::Absent => {
            bail!(
                "{target} did not exist then, or that version has expired; list its versions with `{log}`"
            )
        }
    }
}

fn dismiss(
    host: &Host,
    out: &mut dyn Write,
    selection: &Selection<'_>,
    ask: Option<Ask<'_>>,
) -> anyhow::Result<()> {
    let losses = selection.losses()?;
    for loss in &losses {
        let reason = match loss.write.conflict {
            None => "",
            Some(Conflict::BothChanged) => ", which conflicts with the present version",
            Some(Conflict::IdInUse) => ", whose ID another guest has",
        };
        let change = if loss.deleted().is_some() { "deletion" } else { "change" };
        writeln!(
            out,
            "{}: the {change} of {}{reason}",
            loss.write.item,
            print::writing(&loss.write.lost)
        )?;
    }
    if let Some(ask) = ask {
        ensure!(ask("Give up these changes?")?, Declined);
    }
    history::restore::dismiss(host, losses.iter().map(|loss| &loss.write.id))?;
    Ok(writeln!(
        out,
        "They are no longer reported. `{}` still lists them.",
        selection.target.command("log")
    )?)
}

#[cfg(test)]
mod quoting_tests;
