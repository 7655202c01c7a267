use std::future::pending;

use tokio::sync::oneshot;

use super::*;
use crate::connection::{Connection, GivenClient};
use crate::exit::refuse;
use crate::fake;
use crate::ui::action::Kind;
use crate::ui::task::Task;

const DEADLINE: Duration = Duration::from_secs(60);

fn start(
    runs: &Runs,
    login: &str,
    task: impl AsyncFnOnce() -> anyhow::Result<Verdict> + Send + 'static,
) -> Result<u64, NotStarted> {
    let user = login.to_owned();
    let command = format!("command of {login}");
    runs.start(
        login,
        Job { cluster: String::new(), action: Kind::Repair.into(), user, command },
        task,
    )
}

async fn lines_when(runs: &Runs, login: &str, is_wanted: impl Fn(&Phase) -> bool) -> Vec<String> {
    let mut transcript = runs.lock()[login].transcript.clone();
    let reached = timeout(DEADLINE, transcript.wait_for(|now| is_wanted(&now.phase))).await;
    let entries = reached.unwrap().unwrap().entries.clone();
    entries.iter().map(|entry| entry.text().to_string().trim_end().to_owned()).collect()
}

async fn lines_at(runs: &Runs, login: &str, phase: Phase) -> Vec<String> {
    lines_when(runs, login, |now| *now == phase).await
}

async fn asked(runs: &Runs, login: &str, text: &str) {
    lines_when(runs, login, |now| matches!(now, Phase::Asking(it) if it.text == text)).await;
}

fn reply(after: usize, text: &str) -> Input {
    Input::Reply { after, text: text.to_owned() }
}

#[tokio::test]
async fn a_reply_counts_only_for_its_own_login_command_and_question() {
    let runs = Runs::default();
    let asks_twice = async || {
        output::note(format!("{:?} {:?}", user::confirm("A?")?, user::confirm("B?")?));
        Ok(Verdict::Fine)
    };
    let id = start(&runs, "anna", asks_twice).unwrap();
    asked(&runs, "anna", "A?").await;
    runs.tell("bert", id, reply(0, "other login"));
    runs.tell("anna", id ^ 1, reply(0, "other command"));
    runs.tell("anna", id, reply(0, "Yes"));
    asked(&runs, "anna", "B?").await;
    runs.tell("anna", id, reply(0, "Yes"));
    runs.tell("anna", id, reply(1, "No"));
    let lines = lines_at(&runs, "anna", Phase::Succeeded).await;
    assert_eq!(lines, ["A? Yes", "B? No", "Some(true) Some(false)"]);
}

#[tokio::test]
async fn each_task_has_its_own_user_and_output() {
    let runs = Runs::default();
    let task = async || {
        output::say(user::name())?;
        user::require_consent(false, "Go?")?;
        refuse!("{}", user::command())
    };
    let ids = ["anna", "bert"].map(|login| (login, start(&runs, login, task).unwrap()));
    for (login, _) in ids {
        asked(&runs, login, "Go?").await;
    }
    for (login, id) in ids {
        runs.tell(login, id, reply(1, "Yes"));
        let lines = lines_at(&runs, login, Phase::Unfinished).await;
        assert_eq!(lines, [login, "Go? Yes", &format!("command of {login}")]);
    }
}

#[tokio::test]
async fn the_commands_and_their_output_are_limited() {
    let runs = Runs::default();
    let [first, ..] = ["a", "b", "c", "d"].map(|login| start(&runs, login, pending).unwrap());
    assert!(matches!(start(&runs, "a", pending), Err(NotStarted::OwnRuns(_))));
    assert!(matches!(start(&runs, "e", pending), Err(NotStarted::TooMany)));
    runs.tell("a", first, Input::Stop);
    lines_at(&runs, "a", Phase::Unfinished).await;
    let talks =
        async || (0..300).try_for_each(|_| output::say("x".repeat(1000))).map(|()| Verdict::Fine);
    start(&runs, "e", talks).unwrap();
    let last = lines_at(&runs, "e", Phase::Unfinished).await.pop().unwrap();
    assert!(last.contains("more than 262144 bytes"), "{last}");
}

#[tokio::test]
async fn a_stopped_task_goes_no_further_whether_it_waits_or_asks() {
    for asks in [false, true] {
        let runs = Runs::default();
        let (went_on, outcome) = oneshot::channel();
        let task = async move || {
            if asks {
                user::confirm("Go?")?;
            } else {
                pending::<()>().await;
            }
            went_on.send(()).unwrap();
            Ok(Verdict::Fine)
        };
        let id = start(&runs, "anna", task).unwrap();
        lines_when(&runs, "anna", |now| matches!(now, Phase::Asking(_)) == asks).await;
        runs.tell("anna", id, Input::Stop);
        assert!(timeout(DEADLINE, outcome).await.unwrap().is_err(), "the task was not dropped");
    }
}

#[tokio::test]
async fn a_task_that_panics_or_blocks_does_not_hold_up_the_next() {
    let runs = Runs::default();
    start(&runs, "anna", async || panic!("on purpose")).unwrap();
    assert!(lines_at(&runs, "anna", Phase::Unfinished).await[0].contains("crashed"));
    let (_release, blocked) = std::sync::mpsc::channel();
    let (begun, has_begun) = oneshot::channel();
    let blocks = async move || {
        begun.send(()).unwrap();
        Ok(blocked.recv()?)
    };
    let id = start(&runs, "anna", blocks).unwrap();
    has_begun.await.unwrap();
    runs.tell("anna", id, Input::Stop);
    lines_at(&runs, "anna", Phase::Unfinished).await;
    start(&runs, "anna", async || Ok(Verdict::Fine)).unwrap();
    lines_at(&runs, "anna", Phase::Succeeded).await;
}

#[tokio::test]
async fn a_button_gives_the_page_its_plan_and_its_question_as_data() {
    let cluster = fake::reported("WaitingForApproval", "Quorate");
    let runs = Runs::default();
    let server = fake::server(&[cluster, fake::change(7, "Outage")]);
    let shared = server.clone();
    let task = async move || {
        let client = Some(GivenClient(fake::client(&shared)));
        let connection = Connection { client, ..Connection::default() };
        Box::pin(Task::RevertEdit.run(&connection, "prod")).await
    };
    let id = start(&runs, "anna", task).unwrap();
    lines_when(&runs, "anna", |now| *now != Phase::Working).await;
    let Transcript { entries, phase, .. } = runs.of("anna").unwrap();
    let is_plan =
        |entry: &Entry| matches!(entry, Entry::Plan(it) if it.plan.changes().count() == 1);
    assert!(entries.iter().any(is_plan), "{entries:?}");
    assert!(matches!(phase, Phase::Asking(it) if it.options() == ["Yes", "No"]));
    runs.tell("anna", id, reply(entries.len(), "No"));
    assert_eq!(lines_at(&runs, "anna", Phase::Unfinished).await.pop().unwrap(), "not applied");
    assert!(server.lock().unwrap().writes.iter().all(|(query, _)| query.contains("dryRun")));
}
