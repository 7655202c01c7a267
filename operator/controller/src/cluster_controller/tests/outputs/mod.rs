//! Every output gives the same verdict. The operator reconciles a cluster, and its status and metrics
//! go to `status --check`, Argo CD's script, Flux's expressions and the alert rules.

mod tools;

use kubectl_pvecm::MonitoringState as Check;
use pvecm_core::health::{Code, Severity};

use self::tools::{Alerts, Flux, argo_cd, status_check};
use super::freshness::{condition, form_ring, healthy, operator, reconciled_by};
use super::*;

/// The result of `status --check`, the condition `Healthy`, and the health in Argo CD and in Flux.
/// The alerts must have the severity of `status --check`.
type Verdicts = (Check, &'static str, &'static str, &'static str);

const GOOD: Verdicts = (Check::Ok, "True", "Healthy", "Current");
const WARNING: Verdicts = (Check::Warning, "False", "Degraded", "Failed");
const CRITICAL: Verdicts = (Check::Critical, "False", "Degraded", "Failed");
const HELD: Verdicts = (Check::Warning, "True", "Suspended", "InProgress");

struct Outputs {
    flux: Flux,
    alerts: Alerts,
    differences: Vec<String>,
}

impl Outputs {
    fn new() -> Self {
        Self { flux: Flux::load(), alerts: Alerts::default(), differences: Vec::new() }
    }

    /// Reconciles until the cluster's problems are listed, and compares all outputs.
    async fn expect(&mut self, name: &str, server: &Shared, expected: Verdicts) -> PveCluster {
        // The hosts' claims, and then a change.
        for _ in 0..3 {
            Box::pin(pass(server)).await;
        }
        let context = operator(server, false);
        Box::pin(reconciled_by(server, context.clone())).await;
        tokio::time::advance(Duration::from_mins(3)).await;
        for host in ["n1", "n2", "n3"].map(|name| HostKey::new("pve", name)) {
            context.beats.forget(&host);
            context.beats.saw(&host, &lease(), false);
        }
        let status = Box::pin(reconciled_by(server, context.clone())).await;
        let cluster: Value = object(server, "pveclusters/prod").unwrap();
        let (argo_health, message) = argo_cd(&cluster);
        let healthy = condition(&status, "Healthy").0;
        let found =
            (status_check(server).await, healthy, &*argo_health, self.flux.status(&cluster));
        if found != expected {
            self.differences.push(format!("{name}: {found:?}, not {expected:?}: {message}"));
        }
        let severity = match expected.0 {
            Check::Ok => None,
            Check::Warning | Check::Unknown => Some("warning"),
            Check::Critical => Some("critical"),
        };
        self.alerts.expect(name, &context.metrics.render(true).unwrap(), severity);
        serde_json::from_value(cluster).unwrap()
    }

    fn verify(self) {
        assert!(self.differences.is_empty(), "{}", self.differences.join("\n"));
        self.alerts.verify();
    }
}

/// Lets the agent of a host report a problem. The operator lists a finding with any code.
fn report(server: &Shared, host: &str, code: Code) {
    let severity = code.severity();
    let mut finding =
        json!({"code": code.name(), "severity": severity, "node": host, "headline": "It fails"});
    if code.is_trial() {
        finding["peer"] = json!("n2");
    }
    edit(server, &format!("pvehosts/{host}"), |host| {
        host["status"]["health"] = json!({"findings": [finding]});
    });
}

fn edit_cluster(server: &Shared, patch: Value) {
    edit(server, "pveclusters/prod", |cluster| merge(cluster, patch));
}

/// A healthy cluster whose spec asks for a change.
async fn with_pending_change(patch: Value) -> Shared {
    let server = healthy().await;
    edit_cluster(&server, json!({"spec": {"totem": {"tokenMillis": 5000}}}));
    edit_cluster(&server, patch);
    server
}

/// The part of a cluster that says that n3 has had the permission to go down for some minutes.
fn maintenance(minutes: u64) -> Value {
    let since = jiff::Timestamp::now() - Duration::from_mins(minutes);
    json!({
        "metadata": {"annotations": {"pvecm.io/maintenance": "n3"}},
        "status": {"maintenance": {"node": "n3", "state": "Granted", "since": since.to_string()}},
    })
}

#[tokio::test(start_paused = true)]
async fn every_problem_code_has_the_same_severity_in_every_output() {
    let mut outputs = Outputs::new();
    for &code in Code::ALL {
        let server = healthy().await;
        report(&server, "n1", code);
        let expected = match code.severity() {
            Severity::Critical => CRITICAL,
            Severity::Warning => WARNING,
            Severity::Risk => GOOD,
        };
        let status = outputs.expect(code.name(), &server, expected).await.status.unwrap();
        let listed = status.problems.iter().find(|problem| problem.code == code.name());
        assert_eq!(listed.map(|it| it.severity), Some(code.severity()), "{code:?}");
        assert_eq!(condition(&status, "Ready").0, "True", "only {code:?} may decide the verdicts");
        if code.severity() != Severity::Risk {
            assert_eq!(condition(&status, "Healthy").1, code.name());
        }
    }
    outputs.verify();
}

#[tokio::test(start_paused = true)]
async fn a_split_brain_and_a_lost_quorum_are_critical_in_every_output() {
    let mut outputs = Outputs::new();
    let split = healthy().await;
    form_ring(&split, "1.13", &[1, 2]);
    form_ring(&split, "3.13", &[3]);
    edit(&split, "pvehosts/n3", |host| host["status"]["quorum"]["quorate"] = json!(true));
    let status = outputs.expect("split", &split, CRITICAL).await.status.unwrap();
    assert_eq!(condition(&status, "Quorate").0, "True");
    assert_eq!(condition(&status, "Healthy").1, "SplitBrain");

    let lost = healthy().await;
    for node in 1..=3 {
        form_ring(&lost, &format!("{node}.13"), &[node]);
    }
    edit_cluster(&lost, maintenance(1));
    outputs.expect("lost", &lost, CRITICAL).await;
    outputs.verify();
}

#[tokio::test(start_paused = true)]
async fn a_planned_hold_is_suspended_unless_there_is_a_problem() {
    let mut outputs = Outputs::new();
    for (name, hold) in [
        ("paused", json!({"spec": {"rollout": {"paused": true}}})),
        ("approval", json!({"spec": {"rollout": {"approval": "Manual"}}})),
        ("maintenance", maintenance(1)),
    ] {
        let server = Box::pin(with_pending_change(hold)).await;
        outputs.expect(name, &server, HELD).await;
        report(&server, "n1", Code::SshStopped);
        outputs.expect(&format!("{name}-with-problem"), &server, WARNING).await;
    }
    outputs.verify();
}

#[tokio::test(start_paused = true)]
async fn only_the_warnings_of_a_node_in_maintenance_are_planned() {
    let mut outputs = Outputs::new();
    let planned = (Check::Warning, "False", "Suspended", "InProgress");
    for (name, minutes, expected) in [("down", 1, planned), ("down-for-long", 61, WARNING)] {
        let server = healthy().await;
        edit_cluster(&server, maintenance(minutes));
        form_ring(&server, "1.13", &[1, 2]);
        outputs.expect(name, &server, expected).await;
    }
    let server = healthy().await;
    edit_cluster(&server, maintenance(1));
    outputs.expect("up", &server, (Check::Ok, "True", "Suspended", "Current")).await;
    edit_cluster(&server, json!({"spec": {"clusterName": "-"}}));
    outputs.expect("invalid", &server, (Check::Warning, "True", "Degraded", "Failed")).await;

    let server = healthy().await;
    edit_cluster(&server, maintenance(1));
    report(&server, "n3", Code::GuestRunsTwice);
    outputs.expect("critical", &server, CRITICAL).await;
    outputs.verify();
}

#[tokio::test(start_paused = true)]
async fn argo_cd_and_flux_go_by_each_reason_of_a_hold_and_by_unknown_health() {
    let flux = Flux::load();
    let cluster: Value = object(&healthy().await, "pveclusters/prod").unwrap();
    let verdicts = |kind: &str, status: &str, reason: &str| {
        let mut cluster = cluster.clone();
        let conditions = cluster["status"]["conditions"].as_array_mut().unwrap();
        let condition = conditions.iter_mut().find(|it| it["type"] == kind).unwrap();
        merge(condition, json!({"status": status, "reason": reason}));
        (argo_cd(&cluster).0, flux.status(&cluster))
    };
    let reasons = reason::PAGES.iter().chain(Cause::all().map(Cause::page)).map(|page| page.reason);
    for reason in reasons {
        let waits = pvecm_core::reason::is_hold(reason) || reason == reason::WAITING_FOR_APPROVAL;
        let expected = if waits { "Suspended" } else { "Degraded" };
        assert_eq!(verdicts("Ready", "False", reason), (expected.into(), "InProgress"), "{reason}");
    }
    assert_eq!(verdicts("Healthy", "Unknown", "Unknown"), ("Progressing".into(), "InProgress"));
    assert_eq!(verdicts("Stalled", "True", "AddressMissing"), ("Degraded".into(), "Failed"));
}

#[tokio::test]
async fn argo_cd_shows_why_a_change_waits() {
    let (health, message) = argo_cd(&object(&waiting().await, "pvechanges/prod-42").unwrap());
    assert_eq!(health, "Suspended");
    assert!(message.starts_with("prod-42 waits for approval"), "{message}");
}

#[tokio::test]
async fn a_host_that_waits_for_its_enrolment_or_joins_is_not_degraded_in_argo_cd() {
    let server = healthy().await;
    edit(&server, "pveclusters/prod", |cluster| {
        cluster["spec"]["nodes"].as_array_mut().unwrap().push(json!({"name": "n4"}));
    });
    let status = reconciled_by(&server, operator(&server, false)).await;
    assert_eq!(condition(&status, "Stalled").1, "HostMissing");
    assert_eq!(argo_cd(&object(&server, "pveclusters/prod").unwrap()).0, "Progressing");

    let mut new = host("n4");
    new["status"] = json!({});
    server.lock().unwrap().put("pvehosts", new.clone());
    let context = operator(&server, false);
    let status = reconciled_by(&server, context).await;
    let (_, reason, message) = condition(&status, "Stalled");
    assert_eq!(reason, "HostNotEnrolled", "{message}");
    assert!(message.ends_with("`kubectl pvecm host enrol --ssh n4 -n pve`"), "{message}");
    assert_eq!(argo_cd(&object(&server, "pveclusters/prod").unwrap()).0, "Progressing");

    let state = |kind, status, reason| json!({"type": kind, "status": status, "reason": reason, "message": ""});
    let connected = state("Connected", "True", "HeartbeatFresh");
    let read_only = state("Ready", "False", "NotReady");
    let ready = state("Ready", "True", "AsWanted");
    for (conditions, expected) in [
        (json!([state("Connected", "False", "NeverSeen")]), "Progressing"),
        (json!([state("Connected", "False", "NeverSeen"), ready]), "Progressing"),
        (
            json!([connected, read_only, state("Applied", "False", "ChangeInProgress")]),
            "Progressing",
        ),
        (json!([connected, read_only, state("Applied", "True", "AsWanted")]), "Degraded"),
        (json!([state("Connected", "False", "HeartbeatStale"), ready]), "Degraded"),
        (json!([connected, ready]), "Healthy"),
    ] {
        new["status"]["conditions"] = conditions;
        assert_eq!(argo_cd(&new).0, expected, "{new}");
    }
}
