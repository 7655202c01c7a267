//! A protection that stays off becomes a warning.

use super::freshness::{condition, healthy, operator, reconciled};
use super::*;

/// The status of `Healthy` once this risk has been listed for some minutes.
async fn healthy_after(server: &Shared, code: &str, minutes: u64) -> String {
    let mut listed = reconciled(server).await.problems;
    listed.retain(|problem| problem.code == code);
    assert_eq!(listed.len(), 1, "{code} is not listed");
    let since = (operator(server, false).time)() - Duration::from_mins(minutes);
    edit(server, "pveclusters/prod", |cluster| {
        cluster["status"]["problems"] = json!(listed);
        cluster["status"]["problems"][0]["since"] = json!(since.to_string());
    });
    condition(&reconciled(server).await, "Healthy").0.to_owned()
}

/// All nodes report these findings, and this status of HA.
async fn reporting(
    findings: fn(&str) -> Value,
    has_resources: bool,
    in_maintenance: &[&str],
) -> Shared {
    let server = healthy().await;
    let table = json!({"ha": {"hasResources": has_resources, "inMaintenance": in_maintenance}});
    for name in ["n1", "n2", "n3"] {
        edit(&server, &format!("pvehosts/{name}"), |host| {
            host["status"]["health"] = json!({"findings": findings(name), "guestTable": table});
        });
    }
    server
}

fn stopped_lrm(node: &str) -> Value {
    json!([{"code": "DaemonStopped", "severity": "Warning", "node": node,
            "component": "pve-ha-lrm", "headline": "pve-ha-lrm is stopped"}])
}

fn held_guests(_: &str) -> Value {
    json!([{"code": "GuestsHeld", "severity": "Risk", "headline": "Guests are held"}])
}

async fn assert_warns_after_an_hour(server: &Shared, code: &str) {
    assert_eq!(healthy_after(server, code, 59).await, "True");
    assert_eq!(healthy_after(server, code, 61).await, "False");
}

#[tokio::test]
async fn stopped_ha_is_a_warning_after_an_hour_if_it_has_resources() {
    assert_warns_after_an_hour(&reporting(stopped_lrm, true, &[]).await, "HaStopped").await;
    let without_resources = reporting(stopped_lrm, false, &[]).await;
    assert_eq!(healthy_after(&without_resources, "HaStopped", 61).await, "True");
}

#[tokio::test]
async fn held_guests_are_a_warning_after_an_hour() {
    assert_warns_after_an_hour(&reporting(held_guests, false, &[]).await, "GuestsHeld").await;
}

#[tokio::test]
async fn one_node_in_the_maintenance_mode_of_ha_is_a_warning_after_an_hour() {
    let server = reporting(|_| json!([]), true, &["n2"]).await;
    assert_warns_after_an_hour(&server, "NodeInHaMaintenance").await;
}
