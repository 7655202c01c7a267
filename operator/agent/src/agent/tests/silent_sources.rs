//! A corosync or an /etc/pve that does not answer, and the rescue that follows.

use pvecm_core::change::StageResult;

use super::*;
use crate::ports::Source;

#[tokio::test(start_paused = true)]
async fn a_silent_source_is_reported_with_its_time_until_it_answers() {
    for source in [Source::Pmxcfs, Source::Corosync] {
        let (fake, mut agent) = member(TEXT);
        step(&mut agent);
        // This collects the first inspection, which has the running guests.
        step(&mut agent);
        let before = published(&mut agent);
        fake.world().millis = 63_000;
        fake.world().inject(Fault::Hangs(source));
        assert!(agent.on_timer().unwrap());
        step(&mut agent);
        assert_eq!(published(&mut agent), before, "a short silence is normal");

        tokio::time::advance(Duration::from_secs(7)).await;
        step(&mut agent);
        let ready = condition(&mut agent, kind::READY).unwrap();
        assert_eq!(ready.reason, "DoesNotAnswer");
        assert_eq!(ready.message, format!("{source} has not answered since 1970-01-01T00:01:00Z"));
        let status = published(&mut agent);
        assert_eq!((status.files, status.running), (before.files, before.running));
        assert!(!status.pmxcfs.unwrap().writable);

        fake.world().clear(Fault::Hangs(source));
        step(&mut agent);
        assert_eq!(condition(&mut agent, kind::READY).unwrap().reason, "AsWanted");
    }
}

#[tokio::test(start_paused = true)]
async fn an_agent_that_starts_during_a_hang_does_not_report_an_empty_host() {
    let (fake, mut first) = member(TEXT);
    step(&mut first);
    let stored = published(&mut first);
    fake.world().inject(Fault::Hangs(Source::Pmxcfs));
    let mut agent = agent_on(&fake, "n1", empty_ledger());
    published_before(&mut agent, Vec::new());
    agent.observe().unwrap();
    tokio::time::advance(Duration::from_secs(7)).await;
    assert_eq!(published(&mut agent), PveHostStatus::default());
    let of_earlier_ring = PveHostStatus { membership: None, ..stored.clone() };
    edit_host(&mut agent, |host| host.status = Some(of_earlier_ring));
    assert_eq!(published(&mut agent).files, stored.files);
    assert!(stored.membership.is_some());
    assert_eq!(published(&mut agent).membership, stored.membership);
    assert_eq!(condition(&mut agent, kind::READY).unwrap().reason, "DoesNotAnswer");
}

#[tokio::test(start_paused = true)]
async fn a_pmxcfs_that_hangs_outside_its_group_is_only_reported_as_outdated() {
    for (has_left_group, expected) in [(true, "PmxcfsOutdated"), (false, "PmxcfsHangs")] {
        let (fake, mut agent) = member(TEXT);
        let mut codes = Vec::new();
        for second in 0..100 {
            // By now the host has settled, so inspections are rare.
            if second == 60 {
                fake.world().health.has_left_group = has_left_group;
                fake.world().inject(Fault::Hangs(Source::Pmxcfs));
            }
            tokio::time::advance(Duration::from_secs(1)).await;
            step(&mut agent);
            let findings = published(&mut agent).health.into_iter().flat_map(|it| it.findings);
            codes.extend(findings.map(|it| it.code).filter(|code| code.starts_with("Pmxcfs")));
        }
        codes.dedup();
        assert_eq!(codes, [expected]);
    }
}

/// Releases the first of these stages, in a change with this number.
fn release(agent: &mut Agent, number: u64, stages: &[Value]) {
    let claim = json!({"cluster": {"name": "prod", "uid": "1"}});
    edit_host(agent, |host| host.status = Some(serde_json::from_value(claim).unwrap()));
    let name = format!("prod-{number}");
    let change = json!({
        "apiVersion": "pvecm.io/v1alpha1", "kind": "PveChange", "metadata": {"name": name},
        "spec": {"clusterRef": {"name": "prod", "uid": "1"}, "number": number,
            "plan": {"generation": 1, "summary": "", "risk": "Live", "stages": stages,
                "parent": {"configVersion": 1, "digest": Digest::of(TEXT.as_bytes())}}},
        "status": {"releasedStage": 1},
    });
    let changes = [(name, Arc::new(serde_json::from_value(change).unwrap()))];
    agent.on_api(ApiUpdate::Changes(changes.into()));
    step(agent);
}

fn stage(version: u64, course: &str) -> Value {
    let text = TEXT.replace("config_version: 1", &format!("config_version: {version}"));
    json!({"summary": "", "risk": "Live", "course": course, "confirmTimeoutSeconds": 5,
        "config": {"version": version, "digest": Digest::of(text.as_bytes()), "text": text}})
}

fn reload() -> Value {
    let mut stage = stage(2, "Write");
    stage["group"] = [1, 2, 3].map(|id| json!({"nodeId": id, "host": format!("n{id}")})).into();
    stage
}

fn local(action: &str) -> Value {
    let mut stage = stage(4, "Local");
    stage["actions"] = json!([{"host": "n1", "actions": [{action: {}}]}]);
    stage
}

fn pending_change(agent: &Agent) -> Option<u64> {
    agent.ledger_file.ledger().pending.as_ref().map(|pending| pending.attempt.change.0)
}

#[test]
fn an_ordinary_stage_begins_only_once_every_source_answers() {
    let (fake, mut agent) = member(TEXT);
    step(&mut agent);
    fake.world().inject(Fault::Hangs(Source::Pmxcfs));
    release(&mut agent, 1, &[reload()]);
    assert_eq!(pending_change(&agent), None);
    fake.world().clear(Fault::Hangs(Source::Pmxcfs));
    step(&mut agent);
    assert_eq!(pending_change(&agent), Some(1));
}

#[test]
fn only_a_rescue_ends_a_stage_that_waits_for_the_ring() {
    let (fake, mut agent) = member(TEXT);
    release(&mut agent, 1, &[reload()]);
    fake.world().inject(Fault::Hangs(Source::Corosync));
    release(&mut agent, 2, &[local("checkRescueLink")]);
    assert_eq!(pending_change(&agent), Some(1), "a check alone needs no approval");
    release(&mut agent, 3, &[local("checkRescueLink"), local("addRescueLink")]);
    assert_eq!(pending_change(&agent), Some(3));
    let last = agent.ledger_file.ledger().last.clone().unwrap();
    assert_eq!((last.change, last.result), (ChangeNumber(1), StageResult::Failed));
}
