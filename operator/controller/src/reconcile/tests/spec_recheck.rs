//! The whole spec is checked again when a change that waited for approval is about to start.

use super::*;

#[tokio::test]
async fn an_approved_change_waits_while_the_rest_of_the_spec_cannot_be_applied() {
    let server = world();
    let mut wanted = cluster();
    wanted["spec"]["rollout"] = json!({"approval": "Manual"});
    wanted["spec"]["nodes"] = json!([{"name": "n1"}, {"name": "n2"}]);
    let mut second = host("n2");
    second["status"]["addresses"][0]["cidr"] = json!("10.0.0.2/24");
    server.lock().unwrap().put("pveclusters", wanted);
    server.lock().unwrap().put("pvehosts", second);
    for _ in 0..3 {
        pass(&server).await;
    }
    edit(&server, "pvechanges/prod-42", |change| change["spec"]["approved"] = json!(true));
    // The guards of the first change do not look at the guests of a host that joins later.
    edit(&server, "pvehosts/n2", |host| host["status"]["guests"] = json!([100]));
    pass(&server).await;
    assert_eq!(first_change(&server).released_stage, 0);
    assert_eq!(stalled(&server), ("True".to_owned(), "GuestsOnJoiner".to_owned()));

    edit(&server, "pvehosts/n2", |host| host["status"]["guests"] = json!([]));
    pass(&server).await;
    assert_eq!(first_change(&server).released_stage, 1);
}
