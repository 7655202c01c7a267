//! Tests `apply` against an in-memory API server. The end-to-end test `apply` covers a real one.

use std::time::Duration;

use pvecm_core::ids::Digest;
use pvecm_crds::PveCluster;
use serde_json::{Value, json};

use super::consent::Consent;
use super::flags::Flags;
use super::follower::Follower;
use super::preview::Target;
use super::proposal::{EDITED, propose_file};
use super::rollout::{self, Rollout};
use super::user::tests::replying;
use super::user::{self, Detail, Question};
use super::waiting::Overlap;
use crate::exit::{Verdict, settle};
use crate::fake::{self, Shared};
use crate::input::Object;
use crate::source::{live, plan};

fn args(yes: bool) -> Flags {
    Flags {
        yes,
        diff: false,
        force_conflicts: false,
        allow_lost_settings: false,
        timeout: Duration::ZERO,
    }
}

fn file(json: Value) -> Object<PveCluster> {
    Object { value: serde_json::from_value(json.clone()).unwrap(), json }
}

/// The cluster with the condition `state` true, and the others of Ready, Reconciling and Stalled
/// false.
fn cluster(state: &str, reason: &str) -> Value {
    let condition = |kind: &str| {
        json!({"type": kind, "status": if kind == state { "True" } else { "False" },
               "reason": reason, "message": "", "lastTransitionTime": "2026-01-01T00:00:00Z"})
    };
    let mut cluster = fake::cluster();
    let conditions = ["Ready", "Reconciling", "Stalled"].map(condition);
    cluster["status"] = json!({"observedGeneration": 1, "conditions": conditions});
    cluster
}

fn waiting(change: Value) -> Shared {
    fake::server(&[cluster("Reconciling", "WaitingForApproval"), change])
}

fn with_config(mut change: Value, version: u32, keys: &str) -> Value {
    let text = format!("totem {{\n  config_version: {version}\n{keys}}}\n");
    let digest = Digest::of(text.as_bytes()).to_string();
    change["spec"]["plan"]["stages"][0]["config"] =
        json!({"version": version, "digest": digest, "text": text});
    change
}

/// The bodies of the writes that were not dry runs.
fn writes(server: &Shared) -> Vec<Value> {
    let writes = server.lock().unwrap().writes.clone().into_iter();
    writes.filter(|(query, _)| !query.contains("dryRun")).map(|(_, body)| body).collect()
}

fn approvals(server: &Shared) -> usize {
    writes(server).iter().filter(|body| body["spec"]["approved"] == true).count()
}

async fn run_on(
    server: &Shared,
    args: &Flags,
    ask: impl Fn(&Question) -> Option<String> + 'static,
) -> Verdict {
    let file = file(fake::cluster());
    let target = Target { client: fake::client(server), namespace: "pve".into(), file: &file };
    settle(user::serve(ask, Box::pin(propose_file(&target, args.clone()))).await).unwrap()
}

async fn plan_of(change: Value) -> crate::output::render::plan_output::PlanOutput {
    let snapshot = live::snapshot(&fake::client(&waiting(change)), "pve", "prod").await.unwrap();
    plan::of_cluster(&snapshot).unwrap()
}

/// Follows a rollout in which `shown` was accepted and `actual` waits. Returns the approvals.
async fn follow(shown: Value, actual: Value, reply: Option<&str>) -> usize {
    let consent = Consent::to(&Box::pin(plan_of(shown)).await);
    follow_on(&waiting(actual), consent, reply).await
}

async fn follow_on(server: &Shared, consent: Consent, reply: Option<&str>) -> usize {
    let file = file(fake::cluster());
    let args = args(reply.is_none());
    let target = Target { client: fake::client(server), namespace: "pve".into(), file: &file };
    let follower = Follower::new(&target.client, "pve", "prod", args.timeout);
    let detail = Detail::Stages { has_diffs: false };
    let applied = file.value.clone();
    let rollout =
        Rollout { target: &target, follower, detail, may_ask: !args.yes, applied, consent };
    Box::pin(replying(reply.as_slice(), rollout.follow())).await.0.unwrap();
    approvals(server)
}

#[tokio::test]
async fn nothing_is_written_without_a_yes() {
    for reply in [None, Some(""), Some("n")] {
        let server = waiting(fake::change(7, "Outage"));
        let verdict = run_on(&server, &args(false), move |_| reply.map(str::to_owned)).await;
        assert_eq!((verdict, writes(&server)), (Verdict::Findings, Vec::new()));
    }
}

#[tokio::test]
async fn a_file_that_is_older_than_a_command_changes_no_host() {
    let mut live = cluster("Reconciling", "WaitingForApproval");
    live["metadata"]["annotations"] = json!({EDITED: "1"});
    live["spec"]["nodes"].as_array_mut().unwrap().push(json!({"name": "later"}));
    let server = fake::server(&[live, fake::change(7, "NodeRestart")]);
    let verdict = run_on(&server, &args(true), |_| None).await;
    assert_eq!((verdict, writes(&server)), (Verdict::Findings, Vec::new()));
}

#[tokio::test]
async fn a_yes_applies_and_approves_and_a_timeout_is_not_fine() {
    let server = waiting(fake::change(7, "Outage"));
    let verdict = run_on(&server, &args(false), |_| Some("y".to_owned())).await;
    assert_eq!(verdict, Verdict::Findings);
    assert_eq!(writes(&server)[0]["spec"], fake::cluster()["spec"]);
    assert_eq!(approvals(&server), 1);
}

#[tokio::test]
async fn nothing_is_written_if_the_plan_changes_during_the_question() {
    let server = waiting(fake::change(7, "NodeRestart"));
    let shared = server.clone();
    let ask = move |_: &Question| {
        let other = waiting(fake::change(8, "Outage"));
        std::mem::swap(&mut *shared.lock().unwrap(), &mut *other.lock().unwrap());
        Some("y".to_owned())
    };
    assert_eq!(run_on(&server, &args(false), ask).await, Verdict::Findings);
    assert_eq!(writes(&server), Vec::<Value>::new());
}

#[tokio::test]
async fn a_change_is_approved_only_if_its_content_was_shown() {
    let shown = || fake::change(7, "NodeRestart");
    let renumbered = with_config(fake::change(8, "NodeRestart"), 10, "");
    assert_eq!(follow(shown(), renumbered, None).await, 1);
    let other_keys = || with_config(shown(), 8, "  token: 9000\n");
    assert_eq!(follow(shown(), other_keys(), None).await, 0);
    assert_eq!(follow(shown(), fake::change(7, "Outage"), None).await, 0);
    assert_eq!(follow(shown(), other_keys(), Some("n")).await, 0);
    assert_eq!(follow(shown(), other_keys(), Some("y")).await, 1);
}

/// The change with a stage that disarms HA before its own, and one that arms it afterwards.
fn with_ha_stages(mut change: Value) -> Value {
    let stages = &mut change["spec"]["plan"]["stages"];
    let switch = |action: &str| {
        json!({"summary": action, "risk": "Live", "course": "Local", "confirmTimeoutSeconds": 120,
               "config": stages[0]["config"], "actions": [{"host": "n1", "actions": [{action: {}}]}]})
    };
    *stages = json!([switch("disarmHa"), stages[0], switch("armHa")]);
    change
}

/// A watchdog opens again some seconds after the previous change, and closes when HA has no work.
#[tokio::test]
async fn the_same_work_is_approved_whether_or_not_ha_has_to_be_disarmed_for_it() {
    let plain = || fake::change(7, "NodeRestart");
    assert_eq!(follow(plain(), with_ha_stages(plain()), None).await, 1);
    assert_eq!(follow(with_ha_stages(plain()), plain(), None).await, 1);
}

#[tokio::test]
async fn the_consent_to_a_superseded_change_passes_to_its_successor() {
    for (outcome, expected) in [("Superseded", 1), ("RolledBack", 0)] {
        let answer = plan_of(fake::change(7, "NodeRestart")).await;
        let mut consent = Consent::to(&answer);
        assert!(consent.take("prod-7", answer.plan.as_ref().unwrap()));
        let mut ended = fake::change(7, "NodeRestart");
        ended["status"] = json!({"outcome": outcome});
        let successor = fake::change(8, "NodeRestart");
        let server =
            fake::server(&[cluster("Reconciling", "WaitingForApproval"), ended, successor]);
        assert_eq!(follow_on(&server, consent, None).await, expected, "{outcome}");
    }
}

#[tokio::test]
async fn a_retry_and_a_recovery_are_not_approved() {
    let answer = plan_of(fake::change(7, "Outage")).await;
    let mut consent = Consent::to(&answer);
    let change = answer.plan.as_ref().unwrap();
    assert!(consent.take("prod-7", change));
    assert!(!consent.take("prod-8", change));
    let recovery = || fake::change(7, "Recovery");
    assert_eq!(follow(recovery(), recovery(), None).await, 0);
}

#[tokio::test]
async fn only_ready_for_the_applied_generation_is_fine() {
    let verdict =
        async |cluster: Value| run_on(&fake::server(&[cluster]), &args(true), |_| None).await;
    assert_eq!(verdict(cluster("Ready", "AsWanted")).await, Verdict::Fine);
    assert_eq!(verdict(cluster("Stalled", "HostMissing")).await, Verdict::Findings);
    let mut outdated = cluster("Ready", "AsWanted");
    outdated["metadata"]["generation"] = json!(2);
    assert_eq!(verdict(outdated).await, Verdict::Findings);
}

#[tokio::test]
async fn a_spec_that_another_tool_manages_needs_force() {
    let mut managed = cluster("Ready", "AsWanted");
    managed["metadata"]["managedFields"] = json!([{
        "manager": "kustomize-controller", "operation": "Apply",
        "fieldsV1": {"f:spec": {"f:nodes": {}}},
    }]);
    let server = fake::server(&[managed]);
    assert_eq!(run_on(&server, &args(true), |_| None).await, Verdict::Findings);
    assert_eq!(writes(&server), Vec::<Value>::new());
    let forced = Flags { force_conflicts: true, ..args(true) };
    assert_eq!(run_on(&server, &forced, |_| None).await, Verdict::Fine);
}

#[test]
fn the_end_of_a_rollout_names_the_leftovers_and_no_other_risk() {
    let mut cluster = fake::reported("AsWanted", "Quorate");
    cluster["status"]["problems"] = json!([
        {"code": "SingleLink", "severity": "Risk", "headline": "One link"},
        {"code": "SettingLeftover", "severity": "Risk", "headline": "It stays", "evidence": "It is 5.", "next": "set it"},
    ]);
    let shown = rollout::leftovers(&serde_json::from_value(cluster).unwrap()).to_string();
    assert_eq!(shown, "It stays. It is 5. (SettingLeftover)\n  Next: set it\n");
}

#[tokio::test]
async fn an_edit_is_told_from_the_work_that_waited_before_it() {
    let plan = async |keys| plan_of(with_config(fake::change(7, "NodeRestart"), 8, keys)).await;
    let present = "totem {\n  config_version: 7\n  token: 9000\n}\n";
    let waiting = Box::pin(plan("  token: 3000\n")).await;
    let summary = || "Add link 1".to_owned();
    for (keys, expected) in [
        ("  token: 3000\n  join: 60\n", Some(Overlap::Mixed(summary()))),
        ("  token: 3000\n", Some(Overlap::Beside(summary()))),
        ("  token: 5000\n", None),
    ] {
        let edited = Box::pin(plan(keys)).await;
        assert_eq!(Overlap::between(&waiting, &edited, present), expected, "{keys}");
    }
}
