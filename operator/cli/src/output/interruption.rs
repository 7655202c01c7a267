//! Says after Ctrl-C what goes on without the command.

use std::sync::{Mutex, Once, PoisonError};

use crate::output;

/// What a shell reports for a program that SIGINT has ended.
const EXIT_CODE: i32 = 130;

static NOTE: Mutex<String> = Mutex::new(String::new());

/// Sets what Ctrl-C prints from now on. A command of the web page leaves the signal alone.
pub fn leaves(note: impl Into<String>) {
    static LISTENS: Once = Once::new();
    if output::is_diverted() {
        return;
    }
    *NOTE.lock().unwrap_or_else(PoisonError::into_inner) = note.into();
    // The command's own thread may be blocked in a question.
    LISTENS.call_once(|| drop(std::thread::Builder::new().spawn(listen)));
}

#[expect(clippy::exit, reason = "the command's thread cannot be interrupted")]
fn listen() -> std::io::Result<()> {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_io().build()?;
    runtime.block_on(tokio::signal::ctrl_c())?;
    output::note("");
    output::note(format!("interrupted: {}", NOTE.lock().unwrap_or_else(PoisonError::into_inner)));
    std::process::exit(EXIT_CODE)
}
