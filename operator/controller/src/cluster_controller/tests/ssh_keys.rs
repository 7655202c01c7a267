//! A join is complete when the new member's certificate and SSH keys are set up.

use super::quorum::running;
use super::*;

/// Reconciles while n2 reports this reason. Returns which of Ready, Reconciling and Stalled are
/// true, the status and the metrics.
async fn reported(reason: Option<&str>) -> (Vec<String>, Value, String) {
    let server = running("", [2, 2, 2], &[]);
    edit(&server, "pveclusters/prod", |cluster| cluster["spec"]["rollout"] = json!({}));
    let conditions = reason.map(|reason| {
        json!({"type": "KeysShared", "status": "False", "reason": reason,
               "message": "pvecm updatecerts: \"CA\" expires",
               "lastTransitionTime": "2026-01-01T00:00:00Z"})
    });
    edit(&server, "pvehosts/n2", |host| {
        host["status"]["addresses"][0]["cidr"] = json!("10.0.0.2/24");
        host["status"]["conditions"] = json!(Vec::from_iter(conditions));
    });
    let context = context(&server, Leadership::always());
    reconcile(ClusterKey::new("pve", "prod"), context.clone()).await;
    let status = object::<PveCluster>(&server, "pveclusters/prod").unwrap().status.unwrap();
    let summary = status.conditions.iter().filter(|c| {
        c.status == "True" && ["Ready", "Reconciling", "Stalled"].contains(&c.type_.as_str())
    });
    let summary = summary.map(|c| format!("{} {}: {}", c.type_, c.reason, c.message)).collect();
    (summary, json!(status), context.metrics.render(true).unwrap())
}

#[tokio::test]
async fn a_cluster_is_not_ready_until_a_new_member_has_shared_its_keys() {
    let series = "pvecm_operator_cluster_keys_not_shared{";
    let (conditions, status, metrics) = reported(None).await;
    assert!(conditions[0].starts_with("Ready AsWanted"), "{conditions:?}");
    assert_eq!(status["nodesReady"], "2/2");
    assert!(metrics.contains("node=\"n2\",message=\"\"} 0\n"), "{metrics}");

    let error = "pvecm updatecerts: \"CA\" expires";
    let (conditions, ..) = reported(Some("KeysNotShared")).await;
    assert_eq!(conditions, [format!("Reconciling KeysNotShared: n2: {error}")]);

    let (conditions, status, metrics) = reported(Some("KeySharingFailed")).await;
    assert_eq!(conditions, [format!("Stalled KeySharingFailed: n2: {error}")]);
    assert_eq!(status["nodesReady"], "1/2");
    assert_eq!(status["nodes"][1]["message"], error);
    let labels =
        r#"namespace="pve",name="prod",node="n2",message="pvecm updatecerts: 'CA' expires""#;
    assert!(metrics.contains(&format!("{series}{labels}}} 1\n")), "{metrics}");
}
