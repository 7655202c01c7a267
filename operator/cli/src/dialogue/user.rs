//! The person for whom a command runs, and the questions and plans that they get.

use std::fmt;
use std::io::{IsTerminal as _, stdin};
use std::rc::Rc;

use anyhow::Context as _;

use crate::exit::refuse;
use crate::output::render::plan_output::PlanOutput;
use crate::output::render::{plan_text, short_plan};
use crate::output::{self, Text};

pub const YES: &str = "Yes";

/// A question, with the kind of reply that it takes.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Question {
    pub text: String,
    pub replies: Replies,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Replies {
    YesOrNo,
    OneOf(Vec<String>),
    /// The user types the word that the question names, so that no habit can answer it.
    Word,
}

impl Question {
    /// The replies that can be buttons.
    pub fn options(&self) -> Vec<&str> {
        match &self.replies {
            Replies::YesOrNo => vec![YES, "No"],
            Replies::OneOf(options) => options.iter().map(String::as_str).collect(),
            Replies::Word => Vec::new(),
        }
    }

    fn for_terminal(&self) -> String {
        let text = &self.text;
        match &self.replies {
            Replies::YesOrNo => format!("{text} [y/N]"),
            Replies::OneOf(options) => {
                let numbered = (1..).zip(options).map(|(number, it)| format!("{number}: {it}"));
                format!("{text} [{}]", numbered.collect::<Vec<_>>().join(", "))
            }
            Replies::Word => text.clone(),
        }
    }
}

/// A plan that the user is about to be asked about.
#[derive(Debug, Clone)]
pub struct ShownPlan {
    pub plan: PlanOutput,
    pub detail: Detail,
}

#[derive(Debug, Clone)]
pub enum Detail {
    /// `known` has the remarks that hold without the edit too.
    Summary {
        known: Vec<String>,
    },
    Stages {
        has_diffs: bool,
    },
    /// `text` also has the commands that help.
    Blocked {
        cause: String,
        text: Text,
    },
}

impl ShownPlan {
    pub fn text(&self) -> Text {
        match &self.detail {
            Detail::Summary { known } => short_plan::render(&self.plan, known),
            Detail::Stages { has_diffs } => plan_text::render(&self.plan, *has_diffs),
            Detail::Blocked { text, .. } => text.clone(),
        }
    }
}

/// What the cluster is doing, after this many seconds of waiting.
#[derive(Debug, Clone)]
pub struct Progress {
    pub secs: u64,
    pub line: String,
}

impl fmt::Display for Progress {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:>4} s  {}", self.secs, self.line)
    }
}

/// The other side of the dialogue. The defaults are those of a terminal.
pub trait User {
    /// The name that an approval records. Under sudo, it is the user's own login.
    fn name(&self) -> String {
        let login = std::env::var("SUDO_USER").or_else(|_| std::env::var("USER"));
        login.unwrap_or_else(|_| "root".to_owned())
    }

    /// The command that is running, quoted for a shell.
    fn command(&self) -> String {
        output::command_line::typed()
    }

    fn show_plan(&self, plan: ShownPlan) -> anyhow::Result<()> {
        output::show(&plan.text())
    }

    /// Says what the cluster is doing.
    fn show_progress(&self, progress: Progress) -> anyhow::Result<()> {
        output::say(progress)
    }

    /// Blocks until the user has replied. `None` if there is no user to ask.
    fn ask(&self, question: Question) -> anyhow::Result<Option<String>>;
}

struct Terminal;

impl User for Terminal {
    fn ask(&self, question: Question) -> anyhow::Result<Option<String>> {
        if !stdin().is_terminal() {
            return Ok(None);
        }
        output::prompt(question.for_terminal())?;
        let mut line = String::new();
        stdin().read_line(&mut line).context("cannot read the reply")?;
        output::end_silence();
        Ok(Some(line.trim().to_owned()))
    }
}

tokio::task_local! {
    static USER: Rc<dyn User>;
}

/// Runs a command for another user than the one at the terminal.
pub async fn serve<T>(user: impl User + 'static, command: impl Future<Output = T>) -> T {
    USER.scope(Rc::new(user), command).await
}

fn current() -> Rc<dyn User> {
    USER.try_with(Rc::clone).unwrap_or_else(|_| Rc::new(Terminal))
}

pub fn name() -> String {
    current().name()
}

pub fn command() -> String {
    current().command()
}

pub fn show_plan(plan: &PlanOutput, detail: Detail) -> anyhow::Result<()> {
    current().show_plan(ShownPlan { plan: plan.clone(), detail })
}

pub fn show_progress(progress: Progress) -> anyhow::Result<()> {
    current().show_progress(progress)
}

fn ask(text: &str, replies: Replies) -> anyhow::Result<Option<String>> {
    current().ask(Question { text: text.to_owned(), replies })
}

/// Asks a question whose default is no. `None` if there is no user to ask.
pub fn confirm(question: &str) -> anyhow::Result<Option<bool>> {
    let reply = ask(question, Replies::YesOrNo)?;
    Ok(reply.map(|reply| ["y", YES].iter().any(|yes| reply.eq_ignore_ascii_case(yes))))
}

/// Like [`confirm`], but the user agrees only by typing this word.
pub fn confirm_by_word(question: &str, word: &str) -> anyhow::Result<Option<bool>> {
    Ok(ask(question, Replies::Word)?.map(|reply| reply == word))
}

/// Asks whether to start, unless a flag has agreed already. Anything but yes ends the command.
pub fn require_consent(is_agreed: bool, question: &str) -> anyhow::Result<()> {
    match if is_agreed { Some(true) } else { confirm(question)? } {
        Some(true) => Ok(()),
        Some(false) => refuse!("nothing was changed"),
        None => refuse!("nothing was changed: no terminal to ask on; pass --yes"),
    }
}

/// Asks for one of these options, by its number or its text. `None` without a valid reply.
pub fn choose(question: &str, options: &[String]) -> anyhow::Result<Option<usize>> {
    let Some(reply) = ask(question, Replies::OneOf(options.to_vec()))? else { return Ok(None) };
    Ok((0..options.len()).find(|at| reply == options[*at] || reply == (at + 1).to_string()))
}

#[cfg(test)]
pub mod tests {
    use std::cell::RefCell;

    use super::*;

    /// A stand-in for a user.
    impl<F: Fn(&Question) -> Option<String>> User for F {
        fn ask(&self, question: Question) -> anyhow::Result<Option<String>> {
            Ok(self(&question))
        }
    }

    /// Runs a command for a user who gives these replies and then none. Also returns the questions.
    pub async fn replying<T>(
        replies: &[&str],
        command: impl Future<Output = T>,
    ) -> (T, Vec<Question>) {
        let replies: Vec<_> = replies.iter().map(ToString::to_string).collect();
        let asked = Rc::new(RefCell::new(Vec::new()));
        let record = Rc::clone(&asked);
        let user = move |question: &Question| {
            record.borrow_mut().push(question.clone());
            replies.get(record.borrow().len() - 1).cloned()
        };
        (serve(user, Box::pin(command)).await, asked.take())
    }

    #[tokio::test]
    async fn an_option_is_chosen_by_its_number_or_its_text() {
        let options = ["fd00::/64", "n2"].map(str::to_owned);
        let choices = async { [(); 4].map(|()| choose("Which?", &options).unwrap()) };
        let (chosen, asked) = replying(&["2", "fd00::/64", "3"], choices).await;
        assert_eq!(chosen, [Some(1), Some(0), None, None]);
        assert_eq!(asked[0].for_terminal(), "Which? [1: fd00::/64, 2: n2]");
        assert_eq!(asked[0].options(), options);
    }
}
