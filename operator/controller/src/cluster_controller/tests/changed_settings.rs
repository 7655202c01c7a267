//! The earlier value of a setting is stored before its change exists.

use super::*;

#[tokio::test]
async fn a_setting_is_remembered_before_its_change_is_created() {
    let server = world();
    pass(&server).await;
    let mut edited = cluster();
    edited["spec"]["totem"] = json!({"tokenMillis": 5000, "tokenCoefficientMillis": 200});
    server.lock().unwrap().put("pveclusters", edited);

    let claim = format!("PATCH {GROUP}/pvehosts/n1/status");
    let status = format!("PATCH {GROUP}/pveclusters/prod/status");
    assert_eq!(
        pass(&server).await,
        [status.clone(), claim, format!("POST {GROUP}/pvechanges"), status]
    );
    let stored: PveCluster = object(&server, "pveclusters/prod").unwrap();
    let of_a_new_cluster = json!([
        {"field": "spec.totem.tokenCoefficientMillis", "before": "125", "revertsByDefault": true},
        {"field": "spec.totem.tokenMillis", "revertsByDefault": true},
    ]);
    assert_eq!(json!(stored.changed_settings()), of_a_new_cluster);
    let host: Value = object(&server, "pvehosts/n1").unwrap();
    assert_eq!(host["status"]["cluster"]["memory"]["changedSettings"], of_a_new_cluster);
}
