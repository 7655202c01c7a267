//! Carries out the task of a button, and keeps its dialogue for the page.
//!
//! Each task has its own thread, so it may block, hang or panic. Its supervisor runs beside the
//! server, and ends the dialogue whatever that thread does.

use std::collections::HashMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;
use std::{io, thread};

use anyhow::Context as _;
use jiff::Timestamp;
use tokio::sync::{mpsc, watch};
use tokio::time::timeout;

use super::action::{Action, Kind};
use crate::connection::online;
use crate::dialogue::user::{self, Progress, Question, ShownPlan, User};
use crate::exit::failure::describe;
use crate::exit::{Verdict, settle};
use crate::output::{self, Text};

const MOST_COMMANDS: usize = 4;
const MOST_OUTPUT_BYTES: usize = 256 << 10;
/// That of the main thread, on which the same code runs for a terminal.
const STACK_BYTES: usize = 8 << 20;
const LONGEST_RUN: Duration = Duration::from_hours(1);
/// A plan that has waited longer is better made again.
const LONGEST_QUESTION: Duration = Duration::from_mins(10);

/// What a command has printed, and what it does now.
#[derive(Debug, Clone)]
pub struct Transcript {
    /// It is random, so an old tab cannot answer for a later command, even after a restart.
    pub id: u64,
    pub cluster: String,
    pub action: Action,
    pub started: Timestamp,
    pub entries: Vec<Entry>,
    pub phase: Phase,
}

#[derive(Debug, Clone)]
pub enum Entry {
    Text(Text),
    Plan(Arc<ShownPlan>),
    Progress(Progress),
    /// A question with its reply.
    Answer(String),
}

impl Entry {
    fn line(line: impl std::fmt::Display) -> Self {
        let mut text = Text::default();
        text.line(line);
        Self::Text(text)
    }

    pub fn text(&self) -> Text {
        match self {
            Self::Text(text) => text.clone(),
            Self::Plan(plan) => plan.text(),
            Self::Progress(progress) => Self::line(progress).text(),
            Self::Answer(line) => Self::line(line).text(),
        }
    }
}

/// What a task is for, and who has started it.
pub struct Job {
    pub cluster: String,
    pub action: Action,
    pub user: String,
    pub command: String,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Phase {
    Working,
    Asking(Question),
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
    /// The reply to the question that follows this number of entries.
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
        job: Job,
        task: impl AsyncFnOnce() -> anyhow::Result<Verdict> + Send + 'static,
    ) -> Result<u64, NotStarted> {
        let mut runs = self.lock();
        let mut others = 0;
        for (owner, run) in runs.iter() {
            let transcript = run.transcript.borrow();
            if owner == login && transcript.phase == Phase::Working {
                return Err(NotStarted::OwnRuns(transcript.action.kind.label()));
            }
            others += usize::from(owner != login && transcript.is_open());
        }
        if others >= MOST_COMMANDS {
            return Err(NotStarted::TooMany);
        }
        let id = getrandom::u64().map_err(io::Error::other)?;
        let Job { cluster, action, user: name, command } = job;
        let (sender, events) = mpsc::unbounded_channel();
        let user = PageUser { name, command, events: sender };
        // These take their edit of the spec back at the end, and each of their waits has a limit.
        let must_end = matches!(action.kind, Kind::RestoreGuest | Kind::AddLink);
        thread::Builder::new()
            .stack_size(STACK_BYTES)
            .spawn(move || user.carry_out(task, must_end))?;
        let started = Timestamp::now();
        let entries = Vec::new();
        let first = Transcript { id, cluster, action, started, entries, phase: Phase::Working };
        let (record, transcript) = watch::channel(first);
        let (input, inputs) = mpsc::channel(4);
        tokio::spawn(Supervisor { events, inputs, record }.follow());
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

/// What a task tells its supervisor.
enum Event {
    Shown(Entry),
    Asked(Question, std::sync::mpsc::Sender<String>),
    Ended(Phase),
}

/// The page's user, as the task's thread sees them. Events are dropped once the supervisor has ended.
#[derive(Clone)]
struct PageUser {
    name: String,
    command: String,
    events: mpsc::UnboundedSender<Event>,
}

impl PageUser {
    /// The task is dropped at its next wait after the supervisor has ended, unless it `must_end`.
    fn carry_out(self, task: impl AsyncFnOnce() -> anyhow::Result<Verdict>, must_end: bool) {
        let events = self.events.clone();
        let show = move |text: &Text| drop(events.send(Event::Shown(Entry::Text(text.clone()))));
        let dialogue =
            user::serve(self.clone(), output::divert(show, async { settle(task().await) }));
        let result = online(Box::pin(async {
            tokio::select! {
                biased;
                () = self.events.closed(), if !must_end => Ok(Verdict::Findings),
                result = dialogue => result,
            }
        }));
        if let Err(error) = &result {
            self.send(Event::Shown(Entry::line(format!("error: {}", describe(error)))));
        }
        let has_succeeded = matches!(result, Ok(Verdict::Fine));
        self.send(Event::Ended(if has_succeeded { Phase::Succeeded } else { Phase::Unfinished }));
    }

    fn send(&self, event: Event) {
        let _has_ended = self.events.send(event);
    }
}

impl User for PageUser {
    fn name(&self) -> String {
        self.name.clone()
    }

    fn command(&self) -> String {
        self.command.clone()
    }

    fn show_plan(&self, plan: ShownPlan) -> anyhow::Result<()> {
        self.send(Event::Shown(Entry::Plan(Arc::new(plan))));
        Ok(())
    }

    fn show_progress(&self, progress: Progress) -> anyhow::Result<()> {
        self.send(Event::Shown(Entry::Progress(progress)));
        Ok(())
    }

    fn ask(&self, question: Question) -> anyhow::Result<Option<String>> {
        let (sender, reply) = std::sync::mpsc::channel();
        self.send(Event::Asked(question, sender));
        reply.recv().map(Some).context("the action was stopped")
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
    #[error("The action has crashed. `journalctl -u pvecm-server-page` has the cause.")]
    Panic,
}

struct Supervisor {
    events: mpsc::UnboundedReceiver<Event>,
    inputs: mpsc::Receiver<Input>,
    record: watch::Sender<Transcript>,
}

impl Supervisor {
    async fn follow(mut self) {
        let result = timeout(LONGEST_RUN, self.converse()).await;
        match result.unwrap_or_else(|elapsed| Err(elapsed.into())) {
            Ok(phase) => self.note(None, phase),
            Err(why) => {
                let line = Entry::line(format!("{why} A change that has started goes on."));
                self.note(Some(line), Phase::Unfinished);
            }
        }
    }

    fn note(&self, entry: Option<Entry>, phase: Phase) {
        self.record.send_modify(|transcript| {
            transcript.entries.extend(entry);
            transcript.phase = phase;
        });
    }

    async fn converse(&mut self) -> Result<Phase, Interrupted> {
        let mut bytes = 0;
        while bytes <= MOST_OUTPUT_BYTES {
            let event = tokio::select! {
                event = self.events.recv() => event.ok_or(Interrupted::Panic)?,
                input = self.inputs.recv() => match input {
                    Some(Input::Reply { .. }) => continue,
                    Some(Input::Stop) | None => return Err(Interrupted::ByUser),
                },
            };
            match event {
                Event::Shown(entry) => {
                    bytes += entry.text().to_string().len();
                    self.note(Some(entry), Phase::Working);
                }
                Event::Asked(question, task) => {
                    let _has_ended =
                        task.send(timeout(LONGEST_QUESTION, self.ask(question)).await??);
                }
                Event::Ended(phase) => return Ok(phase),
            }
        }
        Err(Interrupted::TooLong)
    }

    /// A second click on Yes must not answer the next question.
    async fn ask(&mut self, question: Question) -> Result<String, Interrupted> {
        self.note(None, Phase::Asking(question.clone()));
        let position = self.record.borrow().entries.len();
        loop {
            match self.inputs.recv().await {
                Some(Input::Reply { after, text }) if after == position => {
                    self.note(
                        Some(Entry::Answer(format!("{} {text}", question.text))),
                        Phase::Working,
                    );
                    return Ok(text);
                }
                Some(Input::Reply { .. }) => {}
                Some(Input::Stop) | None => return Err(Interrupted::ByUser),
            }
        }
    }
}

#[cfg(test)]
mod tests;
