//! The trials of n1 with its peer n2, and the answers to the operator.

use pvecm_core::health::Code;
use pvecm_crds::host::HostHealth;

use super::*;

/// A member whose trials have passed.
async fn tried() -> (FakeHost, Agent) {
    let (fake, mut agent) = member(TEXT);
    fake.world().health.can_try = true;
    fake.world().health.database_version = Some(7);
    let addresses = [1, 2].map(|number| (format!("n{number}"), [10, 0, 0, number].into()));
    fake.world().node_addresses = addresses.into();
    let status = json!({"cluster": {"name": "prod", "uid": "own"}});
    edit_host(&mut agent, |host| host.status = serde_json::from_value(status).unwrap());
    agent.on_api(ApiUpdate::Changes(BTreeMap::new()));
    agent.env.agents = [1, 2].map(node).into();
    announce(&mut agent, "files", 7);
    assert_eq!(codes(&after(&mut agent, 30).await), []);
    (fake, agent)
}

fn announce(agent: &mut Agent, files: &str, version: u64) {
    let own = json!({"readiness": {"ready": files}, "mayBan": false, "databaseVersion": version});
    agent.monitors.receive(node(2), json!({"trials": own}).to_string().as_bytes());
}

async fn after(agent: &mut Agent, secs: u32) -> HostHealth {
    for _ in 0..secs {
        tokio::time::advance(Duration::from_secs(1)).await;
        step(agent);
    }
    published(agent).health.unwrap()
}

fn codes(health: &HostHealth) -> Vec<Code> {
    let all = health.findings.iter().map(|it| Code::named(&it.code));
    all.filter(|code| code.is_trial() || *code == Code::PmxcfsOutdated).collect()
}

fn end_a_change(agent: &mut Agent) {
    show_change(agent, &[], Some("Succeeded"));
}

fn show_change(agent: &mut Agent, stages: &[Value], outcome: Option<&str>) {
    let change = serde_json::from_value(json!({
        "apiVersion": "pvecm.io/v1alpha1", "kind": "PveChange", "metadata": {"name": "prod-3"},
        "spec": {"clusterRef": {"name": "prod", "uid": "own"}, "number": 3,
            "plan": {"generation": 1, "summary": "", "risk": "Live", "stages": stages}},
        "status": {"releasedStage": 1, "outcome": outcome},
    }));
    agent.on_api(ApiUpdate::Changes([("prod-3".to_owned(), Arc::new(change.unwrap()))].into()));
}

#[tokio::test(start_paused = true)]
async fn a_login_that_has_worked_is_repeated_on_request() {
    let (fake, mut agent) = Box::pin(tried()).await;
    fake.world().health.refusing_nodes.insert("n2".to_owned());
    assert_eq!(codes(&after(&mut agent, 30).await), []);
    edit_host(&mut agent, |host| host.spec.measure = 1);
    let health = after(&mut agent, 5).await;
    assert_eq!((codes(&health), health.trials.unwrap().request), (vec![Code::LoginFails], 1));
    edit_host(&mut agent, |host| host.spec.measure = 0);
    assert_eq!(after(&mut agent, 5).await.trials.unwrap().request, 1, "a lower counter is ignored");
}

/// An old config.db has put the configuration of a guest back into the directory of its earlier node.
#[tokio::test(start_paused = true)]
async fn a_request_is_not_answered_before_a_guest_without_its_configuration_is_reported() {
    let (fake, mut agent) = Box::pin(tried()).await;
    fake.world().processes.here.insert(100);
    fake.world().other_guests.insert(100, "n2".to_owned());
    fake.world().other_files.insert("nodes/n2/qemu-server/100.conf".to_owned(), b"cores: 1".into());
    edit_host(&mut agent, |host| host.spec.measure = 1);
    for (secs, is_done) in [(10, false), (25, true)] {
        let health = after(&mut agent, secs).await;
        let is_reported = health.findings.iter().any(|it| it.code == "GuestWithoutConfig");
        assert_eq!((health.trials.unwrap().request == 1, is_reported), (is_done, is_done));
    }
}

#[tokio::test(start_paused = true)]
async fn only_a_trial_that_passed_before_a_change_is_blamed_on_it() {
    for has_failed_before in [false, true] {
        let (fake, mut agent) = Box::pin(tried()).await;
        fake.world().health.refusing_nodes.insert("n2".to_owned());
        announce(&mut agent, "other files", 7);
        if has_failed_before {
            after(&mut agent, 5).await;
        }
        end_a_change(&mut agent);
        let answer = after(&mut agent, 5).await.trials.unwrap();
        assert_eq!((answer.change, answer.is_broken_by_change), (3, !has_failed_before));
    }
}

#[tokio::test(start_paused = true)]
async fn the_members_try_each_other_while_a_removed_host_archives_its_files() {
    for (action, stages, has_tried) in
        [("leaveCluster", 1, true), ("leaveCluster", 2, false), ("startDevice", 1, false)]
    {
        let (fake, mut agent) = Box::pin(tried()).await;
        let stage = json!({"summary": "", "risk": "Live", "course": "Local", "confirmTimeoutSeconds": 30,
            "config": {"version": 1, "digest": "0".repeat(64), "text": ""},
            "actions": [{"host": "n3", "actions": [{action: {}}]}]});
        show_change(&mut agent, &vec![stage; stages], None);
        fake.world().health.refusing_nodes.insert("n2".to_owned());
        announce(&mut agent, "other files", 7);
        assert_eq!(codes(&after(&mut agent, 5).await) == [Code::LoginFails], has_tried, "{action}");
        end_a_change(&mut agent);
        assert!(after(&mut agent, 5).await.trials.unwrap().is_broken_by_change, "{action}");
    }
}

/// A trial with the earlier files would have to be repeated.
#[tokio::test(start_paused = true)]
async fn a_node_reads_its_files_again_as_soon_as_another_has_added_its_keys() {
    let (fake, mut agent) = Box::pin(tried()).await;
    let adding = json!({"trials": {"readiness": "settling", "mayBan": false, "addsKeys": true}});
    agent.monitors.receive(node(2), adding.to_string().as_bytes());
    after(&mut agent, 3).await;
    let before = last_announcement(&fake, "trials")["readiness"].clone();
    assert!(before["ready"].is_string(), "a node that never finishes stops no trial: {before}");

    fake.world().health.trial_inputs = "with the key of n2".to_owned();
    announce(&mut agent, "other files", 7);
    step(&mut agent);
    assert_eq!(last_announcement(&fake, "trials")["readiness"], "settling");
    step(&mut agent);
    let readiness = &last_announcement(&fake, "trials")["readiness"];
    assert!(readiness["ready"].is_string() && *readiness != before, "{readiness}");
}

#[tokio::test(start_paused = true)]
async fn a_write_that_does_not_arrive_is_a_problem_until_it_does() {
    let (fake, mut agent) = Box::pin(tried()).await;
    announce(&mut agent, "files", 8);
    assert_eq!(codes(&after(&mut agent, 90).await), [Code::PmxcfsOutdated]);
    fake.world().health.database_version = Some(8);
    assert_eq!(codes(&after(&mut agent, 5).await), []);
}

#[tokio::test(start_paused = true)]
async fn after_a_change_the_trials_wait_a_minute_for_a_node_that_is_not_ready() {
    let (fake, mut agent) = Box::pin(tried()).await;
    fake.world().health.refusing_nodes.insert("n2".to_owned());
    announce(&mut agent, "other files", 7);
    agent.env.agents.insert(node(3));
    let settling = json!({"trials": {"readiness": "settling", "mayBan": false}});
    agent.monitors.receive(node(3), settling.to_string().as_bytes());
    end_a_change(&mut agent);
    assert_eq!(codes(&after(&mut agent, 30).await), []);
    let health = after(&mut agent, 35).await;
    assert_eq!((codes(&health), health.trials.unwrap().change), (vec![Code::LoginFails], 3));
}

#[tokio::test(start_paused = true)]
async fn a_failed_login_quotes_the_log_of_its_far_end() {
    let (fake, mut agent) = Box::pin(tried()).await;
    fake.world().health.refusing_nodes.insert("n2".to_owned());
    announce(&mut agent, "other files", 7);
    after(&mut agent, 5).await;
    assert_eq!(last_announcement(&fake, "farEnds")["failing"], json!([["n2", "sshd"]]));
    let answer = json!({"farEnds": {"failing": [], "logs": {"sshd": "root is not allowed"}}});
    agent.monitors.receive(node(2), answer.to_string().as_bytes());
    let findings = after(&mut agent, 5).await.findings;
    let evidence = &findings.iter().find(|it| it.code == "LoginFails").unwrap().evidence;
    assert!(evidence.ends_with("sshd on n2 logged: root is not allowed."), "{evidence}");
}

#[tokio::test(start_paused = true)]
async fn the_own_log_is_read_once_for_a_failure_and_is_sent_without_secrets() {
    let (fake, mut agent) = Box::pin(tried()).await;
    fake.world().health.sshd_log = vec!["pam_exec failed: password=hunter2".to_owned()];
    assert_eq!(fake.world().health.sshd_log_reads, 0);
    for (failing, logs) in [
        (json!([["n1", "sshd"]]), json!({"sshd": "pam_exec failed: password= [hidden]"})),
        (json!([["n3", "sshd"]]), json!({})),
    ] {
        let question = json!({"farEnds": {"failing": failing, "logs": {}}});
        agent.monitors.receive(node(2), question.to_string().as_bytes());
        after(&mut agent, 30).await;
        assert_eq!(last_announcement(&fake, "farEnds")["logs"], logs);
        assert_eq!(fake.world().health.sshd_log_reads, 1);
    }
}

fn last_announcement(fake: &FakeHost, topic: &str) -> Value {
    let parse = |bytes: &Vec<u8>| serde_json::from_slice::<Value>(bytes).ok()?.get(topic).cloned();
    fake.world().sent.iter().rev().find_map(parse).unwrap()
}

#[tokio::test(start_paused = true)]
async fn the_table_has_a_trial_as_unknown_between_a_changed_file_and_its_result() {
    let (fake, mut agent) = Box::pin(tried()).await;
    let of_n2 = |health: &HostHealth| {
        let row = &health.trial_results[0];
        let lists = [&row.failed, &row.unknown].map(|nodes| nodes.iter().any(|it| it == "n2"));
        (row.passed, lists, health.trials.unwrap().is_running)
    };
    assert_eq!(of_n2(&after(&mut agent, 1).await), (1, [false, false], false));
    fake.world().health.has_outdated_certificate = true;
    announce(&mut agent, "other files", 7);
    assert_eq!(of_n2(&after(&mut agent, 3).await), (0, [false, true], true));
    assert_eq!(of_n2(&after(&mut agent, 20).await), (0, [true, false], false));
}
