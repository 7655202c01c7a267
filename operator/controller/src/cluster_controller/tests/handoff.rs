//! Tests how the operator relays the encrypted authkey from one host to another.

use super::*;

#[tokio::test]
async fn only_the_sender_in_the_plan_can_give_a_host_a_secret() {
    let server = world();
    edit(&server, "pveclusters/prod", |cluster| {
        cluster["spec"]["nodes"] = json!([{"name": "n1"}, {"name": "n2"}, {"name": "n3"}]);
    });
    for name in ["n1", "n2", "n3"] {
        let mut host = host(name);
        host["status"]["cluster"] = claim_of("u-1");
        if name != "n2" {
            host["status"]["sealed"] = json!([{"change": 42, "to": "n2", "data": name}]);
        }
        server.lock().unwrap().put("pvehosts", host);
    }
    let stage = json!({"summary": "a stage", "risk": "Live", "course": "Local",
        "confirmTimeoutSeconds": 30, "config": {"version": 3, "digest": digest(""), "text": ""},
        "actions": [
            {"host": "n1", "actions": [{"sealAuthkey": {"to": "n2", "recipient": "age1x"}}]},
            {"host": "n2", "actions": [{"receiveAuthkey": {}}]}]});
    let change = json!({"apiVersion": "pvecm.io/v1alpha1", "kind": "PveChange",
        "metadata": {"name": "prod-42", "namespace": "pve", "resourceVersion": "7",
            "finalizers": [CHANGE_FINALIZER], "labels": {"pvecm.io/cluster": "prod"}},
        "spec": {"clusterRef": {"name": "prod", "uid": "u-1"}, "number": 42,
            "plan": {"generation": 1, "summary": "a join", "risk": "Live", "stages": [stage]}},
        "status": {"releasedStage": 1}});
    server.lock().unwrap().put("pvechanges", change);
    pass(&server).await;
    let status = object::<PveChange>(&server, "pvechanges/prod-42").unwrap().status.unwrap();
    assert_eq!(json!(status.sealed), json!([{"host": "n2", "data": "n1"}]));
}
