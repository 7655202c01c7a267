//! The notifications and the outside copy outlast the spec that asked for them.

use pvecm_crds::host::HostCluster;
use serde_json::{Value, json};

use super::*;
use crate::host::outside_copy::record::Record;
use crate::host::outside_copy::settings::settings;

/// Gives the host a claim with these fields, or takes its claim away, and runs the loop for a minute.
async fn claim(agent: &mut Agent, fields: Option<Value>) {
    let cluster = fields.map(|mut fields| {
        (fields["name"], fields["uid"]) = (json!("prod"), json!("uid"));
        serde_json::from_value::<HostCluster>(fields).unwrap()
    });
    edit_host(agent, |host| {
        host.metadata.namespace = Some("pve".to_owned());
        host.status = Some(PveHostStatus { cluster, ..PveHostStatus::default() });
    });
    for _ in 0..30 {
        step(agent);
        published(agent);
        tokio::time::advance(REST).await;
    }
}

/// The number of notifications about a link that fails under the last of these claims.
async fn notified_after(claims: &[Option<Value>]) -> usize {
    let (fake, mut agent) = member(TEXT);
    fake.world().others = [node(2), node(3)].into();
    for fields in claims {
        claim(&mut agent, fields.clone()).await;
    }
    fake.world().links.insert((node(3), link(1)), false);
    for _ in 0..2 {
        claim(&mut agent, claims.last().cloned().flatten()).await;
    }
    let notified = fake.world().health.notified.clone();
    notified.iter().filter(|it| it.body.contains("Link 1 ")).count()
}

#[tokio::test(start_paused = true)]
async fn notifications_go_on_without_a_cluster_unless_its_spec_had_ended_them() {
    let on = Some(json!({"notifications": {"delaySeconds": 30}}));
    assert_eq!(Box::pin(notified_after(&[on.clone(), None])).await, 1);
    assert_eq!(Box::pin(notified_after(&[on, Some(json!({})), None])).await, 0);
}

/// The claim never changes again if the server is on the node that does not boot.
#[tokio::test(start_paused = true)]
async fn a_node_in_maintenance_that_stays_down_is_announced_without_the_operator() {
    let (fake, mut agent) = member(TEXT);
    fake.world().others = [node(2)].into();
    let fields = json!({"notifications": {"delaySeconds": 30, "quietNodes": ["n3"]},
        "maintenanceWork": {"excusedNode": "n3"}});
    for (minutes, is_announced) in [(29, false), (3, true)] {
        for _ in 0..minutes {
            claim(&mut agent, Some(fields.clone())).await;
        }
        let notified = fake.world().health.notified.clone();
        assert_eq!(
            notified.iter().any(|it| it.subject.contains("n3")),
            is_announced,
            "{notified:?}"
        );
    }
}

#[tokio::test(start_paused = true)]
async fn only_an_explicit_value_ends_the_outside_copy() {
    let (fake, mut agent) = member(TEXT);
    let host = fake.host();
    let copy = json!({"storage": "nas", "recipient": "age1"});
    // Version 0.3.0 has left this record for the copies of a spec.
    Record::new(serde_json::from_value(copy.clone()).unwrap(), false, None, None)
        .store(&host)
        .unwrap();
    claim(&mut agent, Some(json!({"outsideCopy": copy}))).await;
    for without_copy in [Some(json!({})), None] {
        claim(&mut agent, without_copy).await;
        assert_eq!(settings(&host).unwrap().unwrap().copy.storage, "nas");
    }
    for ended in [Some(json!({"endsOutsideCopy": true})), None] {
        claim(&mut agent, ended).await;
        assert_eq!(settings(&host).unwrap(), None);
    }
}
