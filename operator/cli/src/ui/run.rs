//! Runs the command of a button as a child process, and keeps its output for the page.

use std::collections::HashMap;
use std::io;
use std::process::Stdio;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use tokio::io::{AsyncBufReadExt as _, AsyncReadExt as _, AsyncWriteExt as _, BufReader};
use tokio::net::unix::pipe;
use tokio::process::{Child, Command};
use tokio::sync::{mpsc, watch};
use tokio::time::timeout;

use crate::dialogue::QUESTION_MARK;

const MOST_COMMANDS: usize = 4;
const MOST_OUTPUT_BYTES: u64 = 256 << 10;
const LONGEST_RUN: Duration = Duration::from_hours(1);
/// A plan that has waited longer is better made again.
const LONGEST_QUESTION: Duration = Duration::from_mins(10);

/// What a command has printed, and what it does now.
#[derive(Debug, Clone)]
pub struct Transcript {
    /// It is random, so an old tab cannot answer for a later command, even after a restart.
    pub id: u64,
    pub cluster: String,
    pub title: &'static str,
    pub lines: Vec<String>,
    pub phase: Phase,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Phase {
    Working,
    Asking(String),
    Succeeded,
    /// It has failed, was refused or was stopped.
    Unfinished,
}

impl Transcript {
    pub const fn is_open(&self) -> bool {
        matches!(self.phase, Phase::Working | Phase::Asking(_))
    }
}

/// What the user tells a command.
#[derive(Debug)]
pub enum Input {
    /// The reply to the question that follows this number of lines.
    Reply {
        after: usize,
        text: String,
    },
    Stop,
}

#[derive(Debug, thiserror::Error)]
pub enum NotStarted {
    #[error("Your action \"{0}\" is still running. Wait for it, or open it and stop it.")]
    OwnRuns(&'static str),
    #[error("{MOST_COMMANDS} actions of other logins are running. Try again when one has ended.")]
    TooMany,
    #[error("The action cannot start: {0}")]
    Spawn(#[from] io::Error),
}

/// Dropping it stops the command.
struct Run {
    transcript: watch::Receiver<Transcript>,
    input: mpsc::Sender<Input>,
}

/// The last command of each login.
#[derive(Clone, Default)]
pub struct Runs(Arc<Mutex<HashMap<String, Run>>>);

impl Runs {
    fn lock(&self) -> MutexGuard<'_, HashMap<String, Run>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub fn of(&self, login: &str) -> Option<Transcript> {
        self.lock().get(login).map(|run| run.transcript.borrow().clone())
    }

    /// Starts a command, and returns its ID. It replaces one of this login that waits for a reply.
    pub fn start(
        &self,
        login: &str,
        cluster: String,
        title: &'static str,
        mut command: Command,
    ) -> Result<u64, NotStarted> {
        let mut runs = self.lock();
        let mut others = 0;
        for (owner, run) in runs.iter() {
            let transcript = run.transcript.borrow();
            if owner == login && transcript.phase == Phase::Working {
                return Err(NotStarted::OwnRuns(transcript.title));
            }
            others += usize::from(owner != login && transcript.is_open());
        }
        if others >= MOST_COMMANDS {
            return Err(NotStarted::TooMany);
        }
        let id = getrandom::u64().map_err(io::Error::other)?;
        // One pipe keeps both streams in their order.
        let (reader, writer) = io::pipe()?;
        let output = pipe::Receiver::from_owned_fd(reader.into())?;
        command.stdin(Stdio::piped()).stdout(writer.try_clone()?).stderr(writer);
        let child = command.kill_on_drop(true).spawn()?;
        let first = Transcript { id, cluster, title, lines: Vec::new(), phase: Phase::Working };
        let (record, transcript) = watch::channel(first);
        let (input, inputs) = mpsc::channel(4);
        tokio::spawn(Supervisor { child, inputs, record }.follow(output));
        runs.insert(login.to_owned(), Run { transcript, input });
        Ok(id)
    }

    /// Does nothing unless this is the login's current command.
    pub fn tell(&self, login: &str, id: u64, input: Input) {
        if let Some(run) = self.lock().get(login).filter(|run| run.transcript.borrow().id == id) {
            let _has_ended = run.input.try_send(input);
        }
    }
}

#[derive(Debug, thiserror::Error)]
enum Interrupted {
    #[error("You have stopped this action.")]
    ByUser,
    #[error("The time for this action has run out.")]
    Timeout(#[from] tokio::time::error::Elapsed),
    #[error("The action has printed more than {MOST_OUTPUT_BYTES} bytes, and was stopped.")]
    TooLong,
    #[error("The action cannot be followed: {0}.")]
    Pipe(#[from] io::Error),
}

struct Supervisor {
    child: Child,
    inputs: mpsc::Receiver<Input>,
    record: watch::Sender<Transcript>,
}

impl Supervisor {
    async fn follow(mut self, output: pipe::Receiver) {
        let result = timeout(LONGEST_RUN, self.converse(output)).await;
        match result.unwrap_or_else(|elapsed| Err(elapsed.into())) {
            Ok(phase) => self.note(None, phase),
            Err(why) => {
                let line = format!("{why} A change that has started goes on.");
                self.note(Some(line), Phase::Unfinished);
            }
        }
    }

    fn note(&self, line: Option<String>, phase: Phase) {
        self.record.send_modify(|transcript| {
            transcript.lines.extend(line);
            transcript.phase = phase;
        });
    }

    async fn converse(&mut self, output: pipe::Receiver) -> Result<Phase, Interrupted> {
        let mut lines = BufReader::new(output).take(MOST_OUTPUT_BYTES).lines();
        loop {
            let line = tokio::select! {
                line = lines.next_line() => line?,
                input = self.inputs.recv() => match input {
                    Some(Input::Reply { .. }) => continue,
                    Some(Input::Stop) | None => return Err(Interrupted::ByUser),
                },
            };
            let Some(line) = line else { break };
            match line.strip_prefix(QUESTION_MARK) {
                Some(question) => timeout(LONGEST_QUESTION, self.ask(question)).await??,
                None => self.note(Some(line), Phase::Working),
            }
        }
        if lines.get_ref().limit() == 0 {
            return Err(Interrupted::TooLong);
        }
        Ok(if self.child.wait().await?.success() { Phase::Succeeded } else { Phase::Unfinished })
    }

    /// A second click on Yes must not answer the next question, and neither may a second line.
    async fn ask(&mut self, question: &str) -> Result<(), Interrupted> {
        self.note(None, Phase::Asking(question.to_owned()));
        let position = self.record.borrow().lines.len();
        let reply = loop {
            match self.inputs.recv().await {
                Some(Input::Reply { after, text }) if after == position && !text.contains('\n') => {
                    break text;
                }
                Some(Input::Reply { .. }) => {}
                Some(Input::Stop) | None => return Err(Interrupted::ByUser),
            }
        };
        self.note(Some(format!("{} {reply}", split_question(question).0)), Phase::Working);
        if let Some(stdin) = &mut self.child.stdin {
            stdin.write_all(format!("{reply}\n").as_bytes()).await?;
        }
        Ok(())
    }
}

/// Separates a question from the replies that it lists in brackets.
pub fn split_question(question: &str) -> (&str, Vec<&str>) {
    let (text, listed) = question.rsplit_once(" [").unwrap_or((question, ""));
    if listed == "y/N]" {
        return (text, vec!["Yes", "No"]);
    }
    let mut replies = Vec::new();
    for reply in listed.trim_end_matches(']').split(", ") {
        let without_number = reply.split_once(": ").map_or(reply, |(_, rest)| rest);
        replies.push(without_number.trim_start_matches("or Enter to "));
    }
    (text, replies)
}

#[cfg(test)]
mod tests {
    use super::*;

    const ASKS_TWICE: &str = r"printf '\005A?\n'; read a; printf '\005B?\n'; read b; echo $a$b >&2";

    fn start(runs: &Runs, login: &str, script: &str) -> Result<u64, NotStarted> {
        let mut command = Command::new("sh");
        command.args(["-c", script]);
        runs.start(login, String::new(), "Test", command)
    }

    async fn lines_at(runs: &Runs, login: &str, phase: Phase) -> Vec<String> {
        let mut transcript = runs.lock()[login].transcript.clone();
        let reached =
            timeout(Duration::from_secs(60), transcript.wait_for(|now| now.phase == phase));
        reached.await.unwrap().unwrap().lines.clone()
    }

    #[tokio::test]
    async fn a_reply_counts_only_for_its_own_login_command_and_question() {
        let runs = Runs::default();
        let id = start(&runs, "anna", ASKS_TWICE).unwrap();
        let reply = |after, text: &str| Input::Reply { after, text: text.to_owned() };
        lines_at(&runs, "anna", Phase::Asking("A?".into())).await;
        runs.tell("bert", id, reply(0, "other login"));
        runs.tell("anna", id ^ 1, reply(0, "other command"));
        runs.tell("anna", id, reply(0, "two\nlines"));
        runs.tell("anna", id, reply(0, "1"));
        lines_at(&runs, "anna", Phase::Asking("B?".into())).await;
        runs.tell("anna", id, reply(0, "second click"));
        runs.tell("anna", id, reply(1, "2"));
        assert_eq!(lines_at(&runs, "anna", Phase::Succeeded).await, ["A? 1", "B? 2", "12"]);
    }

    #[tokio::test]
    async fn the_commands_and_their_output_are_limited() {
        let runs = Runs::default();
        let [first, ..] = ["a", "b", "c", "d"].map(|login| start(&runs, login, "read a").unwrap());
        assert!(matches!(start(&runs, "a", "true"), Err(NotStarted::OwnRuns(_))));
        assert!(matches!(start(&runs, "e", "true"), Err(NotStarted::TooMany)));
        runs.tell("a", first, Input::Stop);
        lines_at(&runs, "a", Phase::Unfinished).await;
        start(&runs, "e", "seq 100000").unwrap();
        let last = lines_at(&runs, "e", Phase::Unfinished).await.pop().unwrap();
        assert!(last.contains("more than 262144 bytes"), "{last}");
    }

    #[test]
    fn each_kind_of_question_has_its_replies() {
        assert_eq!(split_question("Go? [y/N]"), ("Go?", vec!["Yes", "No"]));
        assert_eq!(split_question("Which? [1: fd00::/64, 2: n2]").1, ["fd00::/64", "n2"]);
        let conflict = split_question("Which? [lost, current, or Enter to decide later]");
        assert_eq!(conflict.1, ["lost", "current", "decide later"]);
    }
}
