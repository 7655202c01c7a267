//! Tests changes whose hosts need QDevice certificates from a witness (QNetd host).

use pvecm_core::rollout::Ending;
use pvecm_crds::PveChangeStatus;
use pvecm_crds::change::CertificateFor;

use super::witness::{AUTHORITY, asks, entry, fingerprint, told_before, voting};
use super::*;

const REQUEST: &str = "request of n1";

/// n1 has requested a certificate in stage 1 and installs it in stage 2.
fn asked() -> Shared {
    let server = voting();
    told_before(&server, &[entry("prod", "u-1", &[REQUEST])]);
    asks(&server, "n1", REQUEST, AUTHORITY);
    let stage = |action: Value| {
        json!({"summary": "a stage", "risk": "Live", "course": "Local", "confirmTimeoutSeconds": 30,
               "config": {"version": 3, "digest": digest(""), "text": ""},
               "actions": [{"host": "n1", "actions": [action]}]})
    };
    let asking = json!({"requestCertificate": {"cluster": "prod", "authority": AUTHORITY,
                                               "witness": "10.9.0.1", "generation": 1}});
    server.lock().unwrap().put(
        "pvechanges",
        json!({"apiVersion": "pvecm.io/v1alpha1", "kind": "PveChange",
               "metadata": {"name": "prod-42", "namespace": "pve", "resourceVersion": "7",
                            "finalizers": [CHANGE_FINALIZER], "labels": {"pvecm.io/cluster": "prod"}},
               "spec": {"clusterRef": {"name": "prod", "uid": "u-1"}, "number": 42,
                   "approved": true,
                        "plan": {"generation": 1, "summary": "a device", "risk": "Live",
                                 "stages": [stage(asking), stage(json!({"takeCertificate": {}}))]}},
               "status": {"releasedStage": 1}}),
    );
    confirmed(&server, 1, "Confirmed");
    server
}

fn confirmed(server: &Shared, stage: i32, result: &str) {
    let change: PveChange = object(server, "pvechanges/prod-42").unwrap();
    edit(server, "pvehosts/n1", |host| {
        host["status"]["applied"] = json!({
            "change": 42, "changeDigest": change.spec.plan.digest().to_string(), "stage": stage,
            "result": result,
        });
    });
}

/// w1 has signed a request.
fn signed(server: &Shared, request: &str) {
    edit(server, "pvehosts/w1", |host| {
        host["status"]["witness"]["certificates"] =
            json!([{"request": digest(request), "certificate": "certificate"}]);
    });
}

fn change(server: &Shared) -> PveChangeStatus {
    object::<PveChange>(server, "pvechanges/prod-42").unwrap().status.unwrap()
}

fn certificate() -> CertificateFor {
    CertificateFor { host: "n1".to_owned(), certificate: "certificate".to_owned() }
}

/// Returns the reconcile's decision, with or without a heartbeat from the witness w1.
async fn decision(server: &Shared, is_heard: bool) -> NextStep {
    let context = context(server, Leadership::always());
    if !is_heard {
        context.beats.forget(&HostKey::new("pve", "w1"));
    }
    read(&ClusterKey::new("pve", "prod"), ReadFrom::Live, &context).await.unwrap().state.decide()
}

/// Returns the message with which a reconcile's decision ends the change.
fn ends(decision: &NextStep) -> Option<String> {
    match &decision.effect {
        Some(Effect::Finish(Ending::Superseded(why))) => Some(why.to_string()),
        _other => None,
    }
}

/// Otherwise QNetd would reject the corosync-qdevice daemons, and the QDevice's votes would be
/// missing.
#[tokio::test]
async fn a_stage_starts_once_the_witness_has_signed_all_certificates() {
    let server = asked();
    let waits = decision(&server, true).await;
    assert!(waits.effect.is_none());
    assert_eq!(
        waits.status.to_string(),
        "stage 2 waits: w1 has not signed the certificates of n1 yet"
    );
    assert_eq!(waits.status.reason().as_str(), "WaitingForHost");
    assert!(matches!(waits.status, Status::Waiting(_)));
    signed(&server, "an earlier request of n1");
    pass(&server).await;
    assert_eq!((change(&server).released_stage, change(&server).certificates), (1, vec![]));
    signed(&server, REQUEST);
    pass(&server).await;
    assert_eq!(change(&server).released_stage, 1, "it is there before a host looks for it");
    assert_eq!(change(&server).certificates, [certificate()]);
    pass(&server).await;
    assert_eq!(change(&server).released_stage, 2);
    assert_eq!(change(&server).certificates, [certificate()]);
}

#[tokio::test]
async fn names_the_host_that_blocks_signing() {
    let server = asked();
    let silent = decision(&server, false).await;
    let disconnected =
        "witness w1 must sign the certificates of n1, but its agent is not connected";
    assert_eq!(silent.status.to_string(), format!("stage 2 waits: {disconnected}"));
    assert_eq!(silent.status.reason().as_str(), "HostNotConnected");
    assert!(matches!(silent.status, Status::Stalled(_)));
    edit(&server, "pvehosts/w1", |host| host["spec"]["paused"] = json!(true));
    let paused = decision(&server, true).await.status.to_string();
    assert!(paused.contains("w1 must sign the certificates of n1, but it is paused"), "{paused}");
    edit(&server, "pvehosts/n1", |host| host["status"]["device"] = Value::Null);
    let unasked = decision(&server, true).await.status.to_string();
    assert!(unasked.contains("n1 has not published its certificate request yet"), "{unasked}");
    asks(&server, "n1", REQUEST, AUTHORITY);
    server.lock().unwrap().objects.remove(&format!("{GROUP}/pvehosts/w1"));
    let gone = decision(&server, true).await.status.to_string();
    assert!(gone.contains("the witness that n1 asked for certificates has no PveHost"), "{gone}");
}

/// Otherwise a permanently lost witness would block all other changes of its cluster.
#[tokio::test]
async fn waiting_for_a_witness_ends_on_a_spec_edit_a_deletion_or_a_new_ca() {
    let server = asked();
    edit(&server, "pveclusters/prod", |o| o["metadata"]["generation"] = json!(2));
    for is_heard in [true, false] {
        let decision = decision(&server, is_heard).await;
        assert!(ends(&decision).unwrap().contains("the spec changed while the change was waiting"));
    }
    signed(&server, REQUEST);
    for _ in 0..2 {
        pass(&server).await;
    }
    assert_eq!(
        change(&server).released_stage,
        2,
        "what does not wait goes on, as any other change"
    );

    let server = asked();
    edit(&server, "pvechanges/prod-42", |o| {
        o["metadata"]["deletionTimestamp"] = json!("2026-01-01T00:00:00Z");
    });
    assert_eq!(ends(&decision(&server, true).await).as_deref(), Some("deleted after stage 1 of 2"));

    let server = asked();
    edit(&server, "pveclusters/prod", |o| o["spec"]["rollout"]["paused"] = json!(true));
    assert_eq!(decision(&server, true).await.status.to_string(), "stage 2 waits: paused");

    let server = asked();
    edit(&server, "pvehosts/w1", |host| {
        host["status"]["witness"]["fingerprint"] = json!(fingerprint("b"));
    });
    let other = "the CA certificate of w1 changed after n1 requested certificates";
    assert_eq!(ends(&decision(&server, true).await).as_deref(), Some(other));
    assert_eq!(
        ends(&decision(&server, false).await),
        None,
        "an outdated report must not end the change"
    );
}

/// A host that crashes between installing and confirming needs the certificate again.
#[tokio::test]
async fn keeps_a_certificate_in_the_change_until_its_host_confirms() {
    let server = asked();
    signed(&server, REQUEST);
    for _ in 0..2 {
        pass(&server).await;
    }
    edit(&server, "pvehosts/n1", |host| {
        host["status"]["device"]["request"] = Value::Null;
    });
    confirmed(&server, 2, "Acting");
    pass(&server).await;
    assert_eq!(change(&server).certificates, [certificate()]);
    confirmed(&server, 2, "Confirmed");
    pass(&server).await;
    assert_eq!(change(&server).certificates, []);
    pass(&server).await;
    assert_eq!(change(&server).outcome, Some(Outcome::Succeeded));
}

#[tokio::test]
async fn a_change_that_ends_leaves_no_certificate_behind() {
    let server = asked();
    signed(&server, REQUEST);
    pass(&server).await;
    edit(&server, "pvechanges/prod-42", |o| {
        o["metadata"]["deletionTimestamp"] = json!("2026-01-01T00:00:00Z");
    });
    pass(&server).await;
    assert_eq!(change(&server).outcome, Some(Outcome::Superseded));
    assert_eq!(change(&server).certificates, []);
}

#[tokio::test]
async fn keeps_the_status_until_the_witness_heartbeat_is_known() {
    let server = asked();
    for _ in 0..2 {
        pass(&server).await;
    }
    let context = context(&server, Leadership::always());
    let key = HostKey::new("pve", "w1");
    let lease = lease();
    context.beats.forget(&key);
    context.beats.saw(&key, &lease, true);
    server.lock().unwrap().writes.clear();
    reconcile(ClusterKey::new("pve", "prod"), context).await;
    assert_eq!(server.lock().unwrap().writes, Vec::<String>::new());
}
