use std::sync::Arc;

use pvecm_core::health::host::Unreadable;
use serde_json::{Value, json};

use super::*;
use crate::host::identity::Identity;
use crate::host::inspect::{Reading, inspect};
use crate::host::observe::observe;
use crate::ports::Notes as _;
use crate::testing::{FakeHost, Fault, Inline};

const ON_N2: &str = "nodes/n2/qemu-server/100.conf";

struct Agent {
    fake: FakeHost,
    env: Env,
    monitor: GuestMonitor,
    inspections: Inspections,
}

fn id(number: u32) -> NodeId {
    number.try_into().unwrap()
}

/// The agents of n1 and n2.
fn agents() -> [Agent; 2] {
    [1, 2].map(|number| {
        let fake = FakeHost::member("totem {\nconfig_version: 1\n}\n");
        let name = format!("n{number}");
        let host = crate::ports::Host { workers: Arc::new(Inline), ..fake.host() };
        let mut env = Env::new(host, name.parse().unwrap(), Identity::default());
        env.state = observe(&env.host);
        (env.state.hostname, env.agents) = (name, [id(1), id(2)].into());
        env.state.corosync.as_mut().unwrap().local = Some(id(number));
        Agent { fake, env, monitor: GuestMonitor::default(), inspections: Inspections::default() }
    })
}

/// Gives each agent some turns, and delivers its messages to all, as corosync does. Returns their number.
fn talk(agents: &mut [Agent; 2]) -> usize {
    let mut count = 0;
    for at in [0, 1].repeat(4) {
        let Agent { fake, env, monitor, inspections } = &mut agents[at];
        monitor.update(env, inspections);
        let from = env.node_id().unwrap();
        let sent = std::mem::take(&mut fake.world().sent);
        count += sent.len();
        for bytes in sent {
            for agent in agents.iter_mut() {
                agent.monitor.exchange.receive(from, &bytes);
            }
        }
    }
    count
}

fn ask(agent: &Agent, until_ms: u64) {
    let question = json!({"untilMs": until_ms, "configurations": [ON_N2]});
    agent.fake.write_note(Note::Question, question.to_string().as_bytes()).unwrap();
}

fn answers(agent: &Agent) -> Option<Value> {
    serde_json::from_slice(agent.fake.world().processes.notes.get(&Note::Answers)?).ok()
}

#[tokio::test(start_paused = true)]
async fn another_node_answers_and_holds_its_lock_until_the_question_ends() {
    let mut agents = agents();
    assert_eq!(talk(&mut agents), 0, "idle agents are silent");
    agents[1].fake.world().processes.here.insert(100);
    ask(&agents[0], 7);
    talk(&mut agents);
    let answer = json!({"running": [100], "busy": [], "history": null});
    assert_eq!(answers(&agents[0]), Some(json!({"question": 7, "nodes": {"n2": answer}})));
    let locks = |agents: &[Agent; 2]| format!("{:?}", agents[1].monitor.given[&id(1)].locks);
    assert_eq!(locks(&agents), "GuestLocks(1)");
    tokio::time::advance(Duration::from_millis(QUESTION_LASTS_MS + 1)).await;
    talk(&mut agents);
    assert_eq!(locks(&agents), "GuestLocks(0)");

    agents[1].fake.world().processes.busy.insert(100);
    ask(&agents[0], 8);
    talk(&mut agents);
    assert_eq!(answers(&agents[0]).unwrap()["nodes"]["n2"]["busy"], json!([100]));
    agents[0].fake.world().millis = 8;
    talk(&mut agents);
    assert!(agents[1].monitor.given.is_empty());
}

#[tokio::test(start_paused = true)]
async fn an_agent_of_an_earlier_release_is_left_out_after_a_while() {
    let mut agents = agents();
    agents[0].env.agents.insert(id(3));
    ask(&agents[0], 7);
    talk(&mut agents);
    assert_eq!(answers(&agents[0]), None);
    tokio::time::advance(Duration::from_millis(ANSWERED_WITHIN_MS)).await;
    talk(&mut agents);
    assert_eq!(answers(&agents[0]).unwrap()["nodes"].as_object().unwrap().len(), 1);
}

#[tokio::test(start_paused = true)]
async fn only_a_lasting_failure_to_list_the_guests_counts() {
    let [mut agent, _] = agents();
    let mut is_reported = |fails: bool| {
        let mut reading = Reading::default();
        reading.inspection.unreadable.extend(fails.then_some(Unreadable::Processes));
        agent.inspections.accept(reading, &agent.env.state);
        !agent.inspections.current().unreadable.is_empty()
    };
    assert!(!is_reported(true));
    tokio::time::advance(Duration::from_secs(30)).await;
    assert_eq!([true, false, true].map(&mut is_reported), [true, false, false]);
}

#[tokio::test(start_paused = true)]
async fn a_guest_that_keeps_running_on_two_nodes_is_found() {
    let mut agents = agents();
    let inspect = |agents: &mut [Agent; 2]| {
        for (at, agent) in agents.iter_mut().enumerate() {
            let mut reading = Reading { running_guests: [100].into(), ..Reading::default() };
            reading.inspection.stray_guests.extend((at == 0).then(|| (100, Some("n2".to_owned()))));
            agent.inspections.accept(reading, &agent.env.state);
        }
        talk(agents);
        agents[0].monitor.running_elsewhere().clone()
    };
    assert_eq!(inspect(&mut agents), [].into());
    tokio::time::advance(Duration::from_secs(30)).await;
    assert_eq!(inspect(&mut agents), [(100, "n2".to_owned())].into());
}

#[tokio::test(start_paused = true)]
async fn a_node_does_not_take_its_own_guest_for_a_second_instance() {
    let mut agents = agents();
    for _ in 0..2 {
        let mut reading = Reading { running_guests: [100].into(), ..Reading::default() };
        reading.inspection.stray_guests.insert(100, Some("n2".to_owned()));
        agents[0].inspections.accept(reading, &agents[0].env.state);
        tokio::time::advance(Duration::from_secs(30)).await;
    }
    assert_eq!(talk(&mut agents), 1, "n1 names its stray once");
    assert!(agents[0].monitor.running_elsewhere().is_empty());
}

#[tokio::test(start_paused = true)]
async fn running_guests_that_cannot_be_read_are_unknown_at_once() {
    let [mut agent, _] = agents();
    assert_eq!(agent.inspections.running_guests(), None);
    let reading = Reading { running_guests: [100].into(), ..Reading::default() };
    agent.inspections.accept(reading, &agent.env.state);
    agent.inspections.suspend();
    assert_eq!(agent.inspections.running_guests(), Some(&[100].into()));
    let mut reading = Reading::default();
    reading.inspection.unreadable.insert(Unreadable::Processes);
    agent.inspections.accept(reading, &agent.env.state);
    assert_eq!(agent.inspections.running_guests(), None);
}

#[tokio::test(start_paused = true)]
async fn running_guests_are_read_without_etc_pve() {
    let [mut agent, _] = agents();
    agent.env.state.mounted = false;
    agent.fake.world().processes.here = [100].into();
    agent.inspections.accept(inspect(&agent.env.host, &agent.env.state), &agent.env.state);
    assert_eq!(agent.inspections.running_guests(), Some(&[100].into()));
    agent.fake.world().inject(Fault::ProcessesUnreadable);
    agent.inspections.accept(inspect(&agent.env.host, &agent.env.state), &agent.env.state);
    assert_eq!(agent.inspections.running_guests(), None);
}
