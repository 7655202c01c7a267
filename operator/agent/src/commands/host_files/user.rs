//! The administrator's side of a restore: at this host's terminal, or at the plugin's.

use std::io::{self, Write as _};

use pvecm_core::ids::text::escape;
use serde_json::{Value, json};

/// A reply is `None` if standard input has ended.
pub(super) trait User {
    fn say(&self, text: &str) -> io::Result<()>;
    /// Asks for the number of an option, counted from 1. Without options, asks for yes or no.
    fn ask(&self, question: &str, options: &[String]) -> io::Result<Option<String>>;

    fn confirm(&self, question: &str) -> io::Result<Option<bool>> {
        let reply = self.ask(question, &[])?;
        Ok(reply.map(|reply| ["y", "yes"].contains(&reply.to_lowercase().as_str())))
    }
}

pub(super) struct Terminal;

impl User for Terminal {
    fn say(&self, text: &str) -> io::Result<()> {
        writeln!(io::stdout(), "{}", escape::lines(text.trim_end()))
    }

    fn ask(&self, question: &str, options: &[String]) -> io::Result<Option<String>> {
        let numbered: Vec<_> = (1..).zip(options).map(|(at, it)| format!("{at}: {it}")).collect();
        let replies = if options.is_empty() { "y/N".to_owned() } else { numbered.join(", ") };
        write!(io::stdout(), "{} [{replies}] ", escape::lines(question))?;
        io::stdout().flush()?;
        read_reply()
    }
}

/// Writes replies as the plugin's `remote.sh` does. The plugin answers `-` if it cannot ask.
pub(super) struct Relay;

impl User for Relay {
    fn say(&self, text: &str) -> io::Result<()> {
        send(&json!({"text": escape::lines(text.trim_end())}))
    }

    fn ask(&self, question: &str, options: &[String]) -> io::Result<Option<String>> {
        send(&json!({"text": escape::lines(question), "options": options}))?;
        Ok(read_reply()?.filter(|reply| reply != "-"))
    }
}

fn send(prompt: &Value) -> io::Result<()> {
    writeln!(io::stdout(), "pvecm: prompt {prompt}\npvecm: done")
}

fn read_reply() -> io::Result<Option<String>> {
    let mut line = String::new();
    Ok((io::stdin().read_line(&mut line)? > 0).then(|| line.trim().to_owned()))
}
