//! An administrator at a terminal, who reads nothing but the questions.

use std::io::{Read as _, Write as _};
use std::process::Stdio;
use std::time::{Duration, Instant};

use anyhow::{Context as _, Result, ensure};
use pvecm_e2e::Host;

/// No command may be silent for longer.
const LONGEST_SILENCE: Duration = Duration::from_secs(10);

/// Runs a command to its successful end, and returns its questions. `reply` gets each of them.
/// `on_line` gets each other line.
pub fn types(
    host: &Host<'_>,
    line: &str,
    reply: impl Fn(&str) -> String,
    mut on_line: impl FnMut(&str) -> Result<()>,
) -> Result<Vec<String>> {
    println!("$ {line}");
    let terminal =
        ["timeout", "900", "script", "--quiet", "--return", "--command", line, "/dev/null"];
    let mut command = host.command(&terminal)?;
    let mut child =
        command.env("NO_COLOR", "1").stdin(Stdio::piped()).stdout(Stdio::piped()).spawn()?;
    let mut stdin = child.stdin.take().context("no input")?;
    let mut stdout = child.stdout.take().context("no output")?;
    let mut questions = Vec::new();
    let mut text = String::new();
    let mut byte = [0];
    let began = Instant::now();
    let mut spoke_at = began;
    while stdout.read(&mut byte)? == 1 {
        let silence = spoke_at.elapsed();
        ensure!(silence <= LONGEST_SILENCE, "`{line}` was silent for {silence:.1?}");
        text.push(byte[0].into());
        if byte[0] == b'\n' {
            println!("{:>4} | {}", began.elapsed().as_secs(), text.trim_end());
            on_line(&std::mem::take(&mut text))?;
        } else if is_question(&text) {
            writeln!(stdin, "{}", reply(&text))?;
            questions.push(text.clone());
        }
        spoke_at = Instant::now();
    }
    ensure!(child.wait()?.success(), "`{line}` has failed");
    Ok(questions)
}

fn is_question(text: &str) -> bool {
    let asks_for_name = text.rsplit_once(", and type ").is_some_and(|(_, end)| end.ends_with(": "));
    text.ends_with("]: ") || text.ends_with("])? ") || asks_for_name
}

/// The first command of ours in the next step of a node's problem. `status` lists none in the first seconds.
pub fn printed_command(host: &Host<'_>, node: &str) -> Result<Option<String>> {
    let status = host.sh("pvecmctl status || true")?;
    let text = status.split_whitespace().collect::<Vec<_>>().join(" ");
    let problems = text.split("Risks (").next().unwrap_or_default();
    let next = problems.split_once("Next: ").unwrap_or_default().1;
    let command = next.split('`').skip(1).step_by(2).find(|it| it.starts_with("pvecmctl"));
    let has_problem =
        status.lines().next().is_some_and(|verdict| verdict.contains(&format!(", {node} is ")));
    let command = command.filter(|_| has_problem).map(str::to_owned);
    if command.is_some() {
        println!("$ pvecmctl status\n{status}");
    }
    Ok(command)
}
