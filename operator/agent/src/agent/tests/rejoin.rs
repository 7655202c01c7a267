//! A corosync that lacks quorum because of an outdated file.

use super::*;

/// The configuration after link 0 has moved to another subnet.
fn moved(version: u64) -> String {
    TEXT.replace("10.0.0.", "10.2.0.")
        .replace("config_version: 1", &format!("config_version: {version}"))
}

fn conf(version: u64) -> Value {
    let text = moved(version);
    json!({"version": version, "digest": Digest::of(text.as_bytes()), "text": text})
}

/// n1 runs version 1 and reaches neither n2 nor n3.
fn isolated() -> (FakeHost, Agent) {
    let (fake, agent) = member(TEXT);
    fake.world().votes = Some(Votes { expected: 3, total: 1, needed: 2 });
    fake.world().links.values_mut().for_each(|connected| *connected = false);
    (fake, agent)
}

/// Adds a pending stage from version 1 to 2, with version 3 for its rollback.
fn begin_stage(fake: &FakeHost, agent: &mut Agent, course: &str, remaining_ms: u64) {
    let stage = serde_json::from_value(json!({
        "summary": "", "risk": "Live", "course": course,
        "group": {"1": "n1", "2": "n2", "3": "n3"},
        "config": conf(2), "back": conf(3), "confirmTimeoutSecs": 30,
        "joining": {}, "actions": {}, "probes": [],
    }));
    let phase = Phase::Going;
    let remaining_ms = Some(remaining_ms);
    let record = Record {
        phase,
        remaining_ms,
        writer: None,
        restored: false,
        stopped: false,
        postponed: false,
    };
    let attempt = Attempt { change: ChangeNumber(1), stage: 1, attempt: 1 };
    let pending = pending(fake, attempt, stage.unwrap(), record);
    agent.ledger_file.change(|ledger| ledger.pending = Some(pending)).unwrap();
}

/// Runs the loop until the grace period is over. Returns how often the boot check ran, and
/// corosync's file.
async fn after_grace(fake: &FakeHost, agent: &mut Agent) -> (u32, String) {
    for wait in [Duration::ZERO, Duration::from_secs(3)] {
        tokio::time::advance(wait).await;
        agent.observe().unwrap();
        agent.step().unwrap();
    }
    let world = fake.world();
    assert!(world.corosync_runs);
    (world.gate_asked, world.running.clone().unwrap())
}

#[tokio::test(start_paused = true)]
async fn corosync_without_quorum_is_restarted_with_the_file_that_the_boot_check_fetches() {
    let (fake, mut agent) = isolated();
    fake.world().gate_finds = Some(moved(9).into());
    assert_eq!(after_grace(&fake, &mut agent).await, (1, moved(9)));
    assert_eq!(fake.world().started, Some(2));
}

#[tokio::test(start_paused = true)]
async fn a_newer_file_on_the_disk_is_loaded_only_if_a_change_has_applied_it() {
    let (fake, mut agent) = isolated();
    fake.world().disk.insert(DiskFile::Conf, moved(9).into());
    assert_eq!(after_grace(&fake, &mut agent).await, (1, TEXT.to_owned()));

    let stage = json!({
        "summary": "", "risk": "Live", "course": "Write", "config": conf(9),
        "confirmTimeoutSeconds": 30,
    });
    let change = serde_json::from_value(json!({
        "apiVersion": "pvecm.io/v1alpha1", "kind": "PveChange", "metadata": {"name": "prod-2"},
        "spec": {"clusterRef": {"name": "prod", "uid": "1"}, "number": 2,
            "plan": {"generation": 2, "summary": "", "risk": "Live", "stages": [stage]}},
        "status": {"releasedStage": 1, "outcome": "Succeeded"},
    }));
    agent.on_api(ApiUpdate::Changes([("prod-2".to_owned(), Arc::new(change.unwrap()))].into()));
    tokio::time::advance(Duration::from_secs(10)).await;
    assert_eq!(after_grace(&fake, &mut agent).await, (2, moved(9)));
}

#[tokio::test(start_paused = true)]
async fn a_host_that_rebooted_during_a_stage_follows_a_cluster_that_is_past_that_stage() {
    for (found, runs) in [(9, moved(9)), (3, TEXT.to_owned())] {
        let (fake, mut agent) = isolated();
        begin_stage(&fake, &mut agent, "Write", 0);
        fake.world().gate_finds = Some(moved(found).into());
        assert_eq!(after_grace(&fake, &mut agent).await, (1, runs));
    }
}

#[tokio::test(start_paused = true)]
async fn the_boot_check_is_not_repeated_with_quorum_on_a_paused_host_or_during_a_stage() {
    let cases: [fn(&FakeHost, &mut Agent); 4] = [
        |fake, _| fake.world().votes = None,
        |_, agent| edit_host(agent, |host| host.spec.paused = true),
        |fake, agent| begin_stage(fake, agent, "Write", 20_000),
        |fake, agent| begin_stage(fake, agent, "Outage", 0),
    ];
    for prepare in cases {
        let (fake, mut agent) = isolated();
        fake.world().gate_finds = Some(moved(9).into());
        prepare(&fake, &mut agent);
        assert_eq!(after_grace(&fake, &mut agent).await, (0, TEXT.to_owned()));
    }
}

#[tokio::test(start_paused = true)]
async fn corosync_is_not_stopped_for_a_file_that_it_would_refuse() {
    let (fake, mut agent) = isolated();
    fake.world().gate_finds = Some(moved(9).into());
    fake.world().inject(Fault::ConfigRejected);
    assert_eq!(after_grace(&fake, &mut agent).await, (1, TEXT.to_owned()));
}
