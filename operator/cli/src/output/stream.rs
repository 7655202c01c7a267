//! Writes to standard output and standard error. No other module does.
//!
//! A closed pipe is not an error: a reader such as `head` has seen enough, and the command must
//! still finish its work. `println!` would panic instead.

use std::cell::Cell;
use std::fmt::Display;
use std::io::{self, ErrorKind, IsTerminal as _, Write};
use std::time::Duration;

use anyhow::{Context as _, Result};
use pvecm_core::ids::text::escape;
use tokio::time::{Instant, timeout_at};

use super::Text;

const LONGEST_SILENCE: Duration = Duration::from_secs(8);

thread_local! {
    static SPOKE_AT: Cell<Instant> = Cell::new(Instant::now());
}

tokio::task_local! {
    static RECEIVER: Box<dyn Fn(&Text)>;
    static IS_BRIEF: bool;
}

/// Runs a command that leaves out its single steps if `is_brief`.
pub async fn briefly<T>(is_brief: bool, command: impl Future<Output = T>) -> T {
    IS_BRIEF.scope(is_brief, command).await
}

/// Whether the caller runs in a command that leaves out its single steps.
pub fn is_brief() -> bool {
    IS_BRIEF.try_with(|is_brief| *is_brief).unwrap_or(false)
}

/// Like [`note`], for a step that needs no attention.
pub fn step(line: impl Display) {
    if !is_brief() {
        note(line);
    }
}

/// Gives all output of a command to `receiver`, so that several commands can share a process.
pub async fn divert<T>(receiver: impl Fn(&Text) + 'static, command: impl Future<Output = T>) -> T {
    RECEIVER.scope(Box::new(receiver), command).await
}

/// Whether the caller runs inside [`divert`].
pub fn is_diverted() -> bool {
    RECEIVER.try_with(|_| ()).is_ok()
}

/// Returns whether there is a receiver.
fn to_receiver(text: &Text) -> bool {
    RECEIVER.try_with(|receiver| receiver(text)).is_ok()
}

/// Prints text. It has colours only on a terminal, and only if `NO_COLOR` is not set.
pub fn show(text: &Text) -> Result<()> {
    show_if_open(text).map(drop)
}

/// Like [`show`], but returns whether standard output still has a reader.
pub fn show_if_open(text: &Text) -> Result<bool> {
    Ok(to_receiver(text) || to_stdout(anstream::stdout(), text.coloured().as_bytes())?)
}

/// Prints one line without wrapping it.
pub fn say(line: impl Display) -> Result<()> {
    let mut text = Text::default();
    text.long_line(line);
    show(&text)
}

/// Like [`say`], for a line with evidence.
pub fn quote(line: &str) -> Result<()> {
    show(&(escape::line(line) + "\n").into_bytes().into())
}

/// Prints a question. On a terminal, the reply follows in the same line.
pub fn prompt(question: impl Display) -> Result<()> {
    print_bytes(format!("{}: ", escape::line(&question.to_string())).as_bytes())
}

/// Prints the contents of a file. A pipe or a file gets the exact bytes, because they may become
/// a corosync.conf. A terminal gets them with control characters escaped.
pub fn print_bytes(contents: &[u8]) -> Result<()> {
    if is_diverted() || io::stdout().is_terminal() {
        return show(&contents.to_vec().into());
    }
    to_stdout(io::stdout(), contents).map(drop)
}

/// Clears the screen if standard output is a terminal, and returns whether it is one.
pub fn clear_screen() -> Result<bool> {
    Ok(io::stdout().is_terminal() && to_stdout(io::stdout(), b"\x1b[H\x1b[2J")?)
}

/// Prints one line on standard error.
pub fn note(line: impl Display) {
    let mut text = Text::default();
    text.long_line(line);
    note_text(&text);
}

/// Prints text on standard error.
pub fn note_text(text: &Text) {
    if !to_receiver(text) {
        end_silence();
        // There is no stream left on which a failure could be reported.
        let _ = anstream::stderr().write_all(text.coloured().as_bytes());
    }
}

/// Awaits `work`, and says what the command waits for whenever it has been silent for a while.
pub fn waiting_for<T>(
    what: impl Display,
    work: impl Future<Output = T>,
) -> impl Future<Output = T> {
    let mut work = Box::pin(work);
    async move {
        // The page shows by itself that a command is running.
        while !is_diverted() {
            let outcome = timeout_at(SPOKE_AT.get() + LONGEST_SILENCE, &mut work).await;
            // Other work of this command may have printed meanwhile.
            if SPOKE_AT.get().elapsed() >= LONGEST_SILENCE {
                note(format!("        still waiting for {what}"));
            }
            if let Ok(result) = outcome {
                return result;
            }
        }
        work.await
    }
}

/// The user has just seen a line, or has typed one.
pub fn end_silence() {
    SPOKE_AT.set(Instant::now());
}

fn to_stdout(mut stream: impl Write, bytes: &[u8]) -> Result<bool> {
    end_silence();
    match stream.write_all(bytes).and_then(|()| stream.flush()) {
        Ok(()) => Ok(true),
        Err(error) if error.kind() == ErrorKind::BrokenPipe => Ok(false),
        Err(error) => Err(error).context("cannot write to standard output"),
    }
}
