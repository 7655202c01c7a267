//! The whole spec is checked again when a change that waited for approval is about to start.

use super::*;

#[tokio::test]
async fn an_approved_change_waits_while_the_rest_of_the_spec_cannot_be_applied() {
    let server = world();
    let mut wanted = cluster();
    wanted["spec"]["rollout"] = json!({"approval": "Manual"});
    wanted["spec"]["nodes"] = json!([{"name": "n1"}, {"name": "n2"}]);
    let mut second = host("n2");
    // A host that brings its guests joins in a change of its own.
    second["spec"]["importGuests"] = json!(true);
    second["status"]["addresses"][0]["cidr"] = json!("10.0.0.2/24");
    server.lock().unwrap().put("pveclusters", wanted);
    server.lock().unwrap().put("pvehosts", second);
    for _ in 0..3 {
        pass(&server).await;
    }
    edit(&server, "pvechanges/prod-42", |change| change["spec"]["approved"] = json!(true));
    // The safety checks (guards) of the first change do not look at the guests of a host that joins
    // later.
    edit(&server, "pvehosts/n2", |host| {
        host["spec"]["importGuests"] = json!(false);
        host["status"]["guests"] = json!([100]);
    });
    pass(&server).await;
    assert_eq!(first_change(&server).released_stage, 0);
    assert_eq!(stalled(&server), ("True".to_owned(), "GuestsOnJoiner".to_owned()));

    edit(&server, "pvehosts/n2", |host| host["status"]["guests"] = json!([]));
    pass(&server).await;
    assert_eq!(first_change(&server).released_stage, 1);
}

fn conf_file(version: u32) -> Value {
    let text = quorum::text(3, "").replace("version: 3", &format!("version: {version}"));
    json!({"version": version, "digest": digest(&text), "text": text})
}

/// Three members. The removal of n3 waits for approval.
async fn pending_removal() -> Shared {
    let server = world();
    edit(&server, "pveclusters/prod", |cluster| {
        cluster["spec"]["nodes"] = json!([{"name": "n1"}, {"name": "n2"}]);
    });
    for id in 1..=3 {
        let mut member = host(&format!("n{id}"));
        let status = &mut member["status"];
        status["addresses"][0]["cidr"] = json!(format!("10.0.0.{id}/24"));
        status["cluster"] = claim_of("u-1");
        status["files"] = json!({"pmxcfs": conf_file(3), "disk": conf_file(3)});
        status["running"] = json!({"configVersion": 3});
        status["ha"] = json!({"state": "Idle"});
        status["membership"] = json!({"ringId": "1.8", "members": [1, 2, 3], "localNodeId": id});
        status["quorum"] =
            json!({"quorate": true, "expectedVotes": 3, "totalVotes": 3, "quorumVotes": 2});
        server.lock().unwrap().put("pvehosts", member);
    }
    for _ in 0..5 {
        pass(&server).await;
    }
    let cluster: PveCluster = object(&server, "pveclusters/prod").unwrap();
    let change = object::<PveChange>(&server, "pvechanges/prod-42");
    assert!(change.is_some(), "{:?}", cluster.status.unwrap().conditions);
    server
}

/// The first stage of a removal concerns only the leaving host, so no stage compares /etc/pve.
#[tokio::test]
async fn a_change_that_the_guards_refuse_gives_way_to_a_plan_that_they_accept() {
    let server = pending_removal().await;
    assert_eq!(first_change(&server).outcome, None);
    for name in ["n1", "n2", "n3"] {
        edit(&server, &format!("pvehosts/{name}"), |host| {
            host["status"]["files"] = json!({"pmxcfs": conf_file(4), "disk": conf_file(4)});
            host["status"]["running"] = json!({"configVersion": 4});
        });
    }
    edit(&server, "pvehosts/n3", |host| {
        host["status"]["files"]["disk"] = conf_file(3);
        host["status"]["running"] = json!({"configVersion": 3});
        host["status"]["drift"] =
            json!([{"key": "totem.config_version", "pmxcfs": "4", "disk": "3", "running": "3"}]);
    });
    edit(&server, "pvechanges/prod-42", |change| change["spec"]["approved"] = json!(true));
    pass(&server).await;
    let status = first_change(&server);
    assert_eq!((status.released_stage, status.outcome), (0, Some(Outcome::Superseded)));
}
