use std::collections::BTreeSet;
use std::time::Duration;

use super::*;

/// The agent of one node, with a clock in seconds.
struct Agent {
    own: String,
    nodes: Vec<Node>,
    schedule: Schedule,
    now: u32,
    answer: fn(&Trial) -> Outcome,
}

impl Agent {
    /// A node of the cluster n1, n2 ... after its first trials.
    fn of(own: u8, count: u8) -> Self {
        let node = |n| Node {
            name: format!("n{n}"),
            address: [10, 0, 0, n].into(),
            inputs: String::new(),
        };
        let mut agent = Self {
            own: format!("n{own}"),
            nodes: (1..=count).map(node).collect(),
            schedule: Schedule::default(),
            now: 0,
            answer: |_| Ok(Vec::new()),
        };
        agent.logins_during(1);
        agent
    }

    /// The nodes to which it logs in during these seconds.
    fn logins_during(&mut self, secs: u32) -> Vec<String> {
        let mut logins = Vec::new();
        for _ in 0..secs {
            self.now += 1;
            let now = Duration::from_secs(self.now.into());
            let listed: BTreeSet<&str> = self.nodes.iter().map(|it| it.name.as_str()).collect();
            self.schedule.follow(&self.own, self.nodes.clone(), &listed);
            for trial in self.schedule.take_due(now, self.now.into()) {
                self.schedule.record(&trial, (self.answer)(&trial), now);
                logins.extend((trial.function != Function::Proxy).then_some(trial.node));
            }
        }
        logins
    }

    fn failing(&self) -> Vec<(String, Function)> {
        self.schedule.failures().into_keys().map(|it| (it.node, it.function)).collect()
    }
}

fn silent_n3(trial: &Trial) -> Outcome {
    let failure = Failure::of_ssh("ssh: connect to host 10.0.0.3 port 22: Connection timed out");
    if trial.node == "n3" { Err(failure) } else { Ok(Vec::new()) }
}

#[test]
fn each_idle_node_receives_one_login_an_hour_and_every_pair_gets_its_turn() {
    let mut agents: Vec<Agent> = (1..=5).map(|own| Agent::of(own, 5)).collect();
    let mut pairs = BTreeSet::new();
    for _hour in 0..4 {
        let mut received = Vec::new();
        for agent in &mut agents {
            let logins = agent.logins_during(3_600);
            pairs.extend(logins.iter().map(|to| (agent.own.clone(), to.clone())));
            received.extend(logins);
        }
        received.sort();
        assert_eq!(received, ["n1", "n2", "n3", "n4", "n5"]);
    }
    assert_eq!(pairs.len(), 20);
}

#[test]
fn a_changed_file_repeats_the_logins_that_depend_on_it() {
    let mut agent = Agent::of(2, 6);
    agent.nodes[2].inputs = "new host key".to_owned();
    assert_eq!(agent.logins_during(60), ["n3"]);
    agent.nodes[1].inputs = "new root key".to_owned();
    assert_eq!(agent.logins_during(60), ["n2", "n3", "n4", "n5"]);
    agent.schedule.request_all();
    assert_eq!(agent.logins_during(60), ["n2", "n3", "n4", "n5", "n6", "n1"]);
}

#[test]
fn a_port_that_answers_again_within_seconds_has_not_failed() {
    let mut agent = Agent::of(1, 3);
    agent.answer = silent_n3;
    agent.schedule.request_all();
    agent.logins_during(7);
    assert!(agent.failing().is_empty() && !agent.schedule.is_settled());
    agent.answer = |_| Ok(Vec::new());
    agent.logins_during(3);
    assert!(agent.failing().is_empty() && agent.schedule.is_settled());
}

#[test]
fn a_login_that_times_out_has_failed_only_at_its_second_attempt() {
    let without_banner = |_: &Trial| {
        Err(Failure::of_ssh(
            "Connection timed out during banner exchange\r\nConnection to 10.0.0.2 port 22 timed out",
        ))
    };
    let mut agent = Agent::of(1, 2);
    let fail_once = |agent: &mut Agent| {
        agent.answer = without_banner;
        agent.nodes[1].inputs.push('x');
        assert_eq!(agent.logins_during(1), ["n2"]);
        assert!(agent.failing().is_empty() && !agent.schedule.is_settled());
    };
    fail_once(&mut agent);
    agent.answer = |_| Ok(Vec::new());
    agent.logins_during(2);
    assert!(agent.failing().is_empty() && agent.schedule.is_settled());

    fail_once(&mut agent);
    assert_eq!(agent.logins_during(2), ["n2"]);
    assert_eq!(agent.failing(), [("n2".to_owned(), Function::Login)]);
}

#[test]
fn a_failed_handshake_leads_to_a_login() {
    let mut agent = Agent::of(1, 3);
    agent.answer = silent_n3;
    agent.logins_during(210);
    let n3 = || "n3".to_owned();
    assert_eq!(agent.failing(), [(n3(), Function::Proxy), (n3(), Function::Login)]);
}

#[test]
fn a_failure_is_forgotten_when_its_node_was_not_ready_in_between() {
    let mut agent = Agent::of(1, 3);
    agent.answer = |_| Err(Failure::of_ssh("root@10.0.0.3: Permission denied (publickey)."));
    agent.schedule.request_all();
    agent.logins_during(10);
    let listed = ["n1", "n2", "n3"].into();
    agent.schedule.follow("n1", agent.nodes[..2].to_vec(), &listed);
    agent.schedule.follow("n1", agent.nodes.clone(), &listed);
    assert!(agent.failing().iter().all(|(node, _)| node != "n3") && !agent.schedule.is_settled());
}

#[test]
fn a_trial_has_passed_only_until_it_is_due_again() {
    let mut agent = Agent::of(1, 6);
    let open = |agent: &Agent| {
        let trials = agent.schedule.has_passed().into_iter().filter(|(_, has_passed)| !has_passed);
        trials.map(|(it, _)| format!("{:?} {}", it.function, it.node)).collect::<Vec<_>>()
    };
    assert_eq!(open(&agent), ["Login n5", "Login n6"], "they wait for their hour");
    agent.nodes[1].inputs = "new certificate".to_owned();
    agent.answer = |_| Err(Failure::other("no"));
    agent.logins_during(1);
    assert_eq!(open(&agent), ["Proxy n2", "Login n2", "Login n5", "Login n6"]);
    agent.answer = |_| Ok(Vec::new());
    agent.schedule.request_all();
    agent.logins_during(1);
    assert_eq!(open(&agent), [""; 0]);
}

#[test]
fn a_login_teaches_the_address_for_migrations() {
    let mut agent = Agent::of(1, 2);
    agent.answer = |trial| match trial.function {
        Function::Transfer => Err(Failure::other("no")),
        Function::Login | Function::Proxy => Ok(vec![[10, 5, 0, 2].into()]),
    };
    agent.schedule.request_all();
    agent.logins_during(2);
    assert_eq!(agent.failing(), [("n2".to_owned(), Function::Transfer)]);
}

#[test]
fn the_errors_of_ssh_are_told_apart() {
    for (line, stop) in [
        ("ssh: connect to host fd00::2 port 2222: No route to host", Stop::NoAnswer(2222)),
        ("ssh: connect to host 10.0.0.2 port 22: Connection refused", Stop::Refused),
        ("Host key verification failed.\r", Stop::HostKey),
        ("root@10.0.0.2: Permission denied (publickey,password).", Stop::Denied),
        ("Connection closed by 10.0.0.2 port 22", Stop::Other),
    ] {
        assert_eq!(Failure::of_ssh(line).stop, stop, "{line}");
    }
}

#[test]
fn a_penalty_of_sshd_keeps_the_reason_of_the_failed_logins_until_one_passes() {
    let mut agent = Agent::of(1, 2);
    let mut names_the_key = |answer: fn(&Trial) -> Outcome| {
        agent.answer = answer;
        agent.nodes[0].inputs.push('x');
        agent.logins_during(1);
        agent.schedule.failures().values().any(|it| it.error.contains("bad permissions"))
    };
    let dropped = |_: &Trial| Err(Failure::of_ssh("Connection closed by 10.0.0.2 port 22"));
    assert!(names_the_key(|_| Err(Failure::of_ssh(
        "bad permissions\nPermission denied (publickey)"
    ))));
    assert!(names_the_key(dropped));
    assert!(!names_the_key(|_| Ok(Vec::new())));
    assert!(!names_the_key(dropped));
}
