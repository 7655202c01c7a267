//! Proxmox VE's own procedures, done by hand beside the operator.

use super::freshness::{form_ring, healthy, operator, reconciled_by};
use super::*;

/// The status and the reason of a condition, after one more reconcile.
async fn condition_after_reconcile(server: &Shared, kind: &str) -> (String, String) {
    let status = reconciled_by(server, operator(server, false)).await;
    let found = status.conditions.into_iter().find(|it| it.type_ == kind).unwrap();
    (found.status, found.reason)
}

fn unlist_n3(server: &Shared) {
    edit(server, "pveclusters/prod", |cluster| {
        cluster["spec"]["nodes"] = json!([{"name": "n1"}, {"name": "n2"}]);
    });
}

/// The operator sees nothing of the removal, only the new machine after `pvecm add`.
#[tokio::test]
async fn a_reinstalled_machine_does_not_inherit_the_claim_of_a_node_that_left_the_spec() {
    let server = healthy().await;
    let install = |machine: &str| {
        edit(&server, "pvehosts/n3", |host| {
            host["status"]["machineId"] = json!(machine);
            host["status"]["rootKeyDigest"] = json!(digest(machine));
        });
    };
    install("old");
    pass(&server).await;
    unlist_n3(&server);
    install("new");
    // The first pass gives the members the new root key.
    pass(&server).await;
    let writes = pass(&server).await;
    assert!(writes.contains(&format!("PATCH {GROUP}/pvehosts/n3/status")), "{writes:?}");
    assert_eq!(condition_after_reconcile(&server, "Stalled").await.1, "MemberNotManaged");
}

#[tokio::test]
async fn the_last_report_of_a_former_member_is_not_part_of_the_status() {
    let server = healthy().await;
    let mut former = host("n4");
    former["status"]["cluster"] = claim_of("u-1");
    former["status"]["running"] = json!({"configVersion": 2});
    server.lock().unwrap().put("pvehosts", former);
    let status = reconciled_by(&server, operator(&server, false)).await;
    assert_eq!(status.config_version, Some(3));
    assert_eq!(condition_after_reconcile(&server, "HostsConnected").await.0, "True");
}

/// The standalone database still has the guest 200 of another node.
#[tokio::test]
async fn only_guests_that_a_manually_separated_member_lacks_block_its_removal() {
    for (own, is_removed) in [(json!([100, 200]), true), (json!([200]), false)] {
        let server = healthy().await;
        form_ring(&server, "1.13", &[1, 2]);
        for member in ["pvehosts/n1", "pvehosts/n2"] {
            edit(&server, member, |host| {
                host["status"]["missing"] = json!([{"name": "n3", "guests": [100]}]);
            });
        }
        let mut standalone = host("n3");
        standalone["status"]["cluster"] = claim_of("u-1");
        standalone["status"]["features"] = json!(["FormerMember"]);
        standalone["status"]["guests"] = own;
        server.lock().unwrap().put("pvehosts", standalone);
        unlist_n3(&server);
        for name in ["pvehosts/n1", "pvehosts/n2"] {
            edit(&server, name, |host| host["status"]["ha"] = json!({"state": "Absent"}));
        }
        let (_, reason) = condition_after_reconcile(&server, "Stalled").await;
        let change = object::<Value>(&server, "pvechanges/prod-42").map(|it| it.to_string());
        assert_eq!(reason == "StillReferenced", !is_removed, "{reason}");
        assert_eq!(change.is_some_and(|it| it.contains(r#""livesAlone":true"#)), is_removed);
    }
}
