//! The metric for the expiry of the hosts' tokens.

use super::*;

async fn metrics(spec: Value) -> String {
    let server = world();
    edit(&server, "pvehosts/n1", |host| {
        host["spec"] = spec;
        host["status"]["tokenExpiry"] = json!("1970-01-02T00:00:00Z");
    });
    let context = context(&server, Leadership::always());
    reconcile(ClusterKey::new("pve", "prod"), context.clone()).await;
    context.metrics.render(true).unwrap()
}

#[tokio::test]
async fn the_token_expiry_of_a_host_is_exported_unless_the_host_is_dead() {
    let series = r#"token_expiry_timestamp_seconds{namespace="pve",name="prod",host="n1"} 86400"#;
    let alive = metrics(json!({})).await;
    assert!(alive.contains(series), "{alive}");
    let dead = metrics(json!({"absence": {"kind": "Dead", "because": "burnt"}})).await;
    assert!(!dead.contains(series), "{dead}");
}
