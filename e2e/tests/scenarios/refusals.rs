//! An unsafe change is refused with a clear message, and nothing is written.

use std::time::Duration;

use anyhow::{Context, Result, ensure};
use pvecm_e2e::lab::Lab;
use pvecm_e2e::network::Network;
use pvecm_e2e::wait::wait_until;
use serde_json::{Value, json};

use crate::support::{
    apply, assert_undisturbed, changes, current_conf, formed, kubectl, now_ms, two_links,
    wait_ready, wait_stalled_with, with_links,
};

const SOON: Duration = Duration::from_secs(40);

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn changes_wait_for_an_unreachable_host() -> Result<()> {
    let lab = formed("unreach")?;
    let before = current_conf(&lab)?;
    let count = changes(&lab)?.len();
    let began = now_ms();

    lab.host("n2")?.cut(Network::Mgmt)?;
    kubectl(&lab, &["wait", "pvehost/n2", "--for=condition=Connected=False", "--timeout=30s"])?;
    apply(&lab, &two_links())?;
    let message = wait_stalled_with(&lab, "HostNotConnected", &["n2"])?;
    println!("Stalled: {message}");
    ensure!(current_conf(&lab)? == before, "something was written");
    ensure!(changes(&lab)?.len() == count, "a change was made");

    lab.host("n2")?.heal(Network::Mgmt)?;
    wait_ready(&lab, SOON)?;
    ensure!(current_conf(&lab)?.contains("ring1_addr"), "the link is still missing");
    assert_undisturbed(&lab, began)
}

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn refuses_a_network_that_is_down_on_one_host() -> Result<()> {
    let lab = formed("deadnet")?;
    let before = current_conf(&lab)?;
    let count = changes(&lab)?.len();
    let began = now_ms();
    lab.host("n3")?.cut(Network::Net1)?;
    apply(&lab, &two_links())?;
    let ended = wait_until(SOON, "the change to end", || {
        let all = changes(&lab).map_err(|error| format!("{error:#}"))?;
        let change = all.get(count).ok_or("the operator has not created the change")?;
        let ended = !change["status"]["outcome"].is_null();
        if ended { Ok(change.clone()) } else { Err(change["status"].to_string()) }
    })?;
    let message = ended["status"]["message"].as_str().unwrap_or_default();
    println!("{}: {message}", ended["status"]["outcome"]);
    ensure!(message.contains("n3") && message.contains("link 1"), "unclear: {message}");
    ensure!(current_conf(&lab)? == before, "something was written");
    assert_undisturbed(&lab, began)?;

    lab.host("n3")?.heal(Network::Net1)?;
    wait_ready(&lab, SOON)?;
    ensure!(current_conf(&lab)?.contains("ring1_addr"), "the link is still missing");
    assert_undisturbed(&lab, began)
}

#[test]
#[ignore = "CI runs it in shared_cluster"]
fn refuses_missing_addresses_hosts_and_secrets() -> Result<()> {
    refuse_what_is_missing(&formed("nohost")?)
}

pub fn refuse_what_is_missing(lab: &Lab) -> Result<()> {
    let before = current_conf(lab)?;
    let count = changes(lab)?.len();
    let began = now_ms();
    let link0 = json!({"number": 0, "network": "10.50.0.0/24"});

    let nowhere = json!([link0, {"number": 1, "network": "10.77.0.0/24"}]);
    expect(lab, &with_links(&nowhere), "AddressMissing", "10.77.0.0/24")?;

    let mut stated = with_links(&json!([link0, {"number": 1}]));
    for (node, address) in ["10.51.0.1", "10.51.0.2", "10.51.0.99"].iter().enumerate() {
        stated["spec"]["nodes"][node]["addresses"] = json!([{"link": 1, "address": address}]);
    }
    expect(lab, &stated, "AddressNotOnHost", "10.51.0.99")?;

    let mut stranger = with_links(&json!([link0]));
    stranger["spec"]["nodes"].as_array_mut().context("no nodes")?.push(json!({"name": "n9"}));
    expect(lab, &stranger, "HostMissing", "n9")?;

    let mut transport = with_links(&json!([link0]));
    transport["spec"]["totem"] = json!({"transport": "Udpu"});
    expect(lab, &transport, "OldTransport", "set `spec.totem.crypto: {cipher: None, hash: None}`")?;

    let mut device = with_links(&json!([link0]));
    device["spec"]["quorum"] = json!({"device": {"type": "External", "address": "10.9.0.1",
        "algorithm": "LMS", "certificatesSecretRef": {"name": "qnetd"}}});
    expect(lab, &device, "QdeviceNotInstalled", "corosync-qdevice is not installed on n1, n2, n3")?;
    lab.install_qdevice_packages()?;
    expect(lab, &device, "SecretUnusable", "the Secret qnetd")?;

    ensure!(current_conf(lab)? == before, "something was written");
    ensure!(changes(lab)?.len() == count, "a change was made");
    apply(lab, &with_links(&json!([link0])))?;
    wait_ready(lab, SOON)?;
    assert_undisturbed(lab, began)
}

/// Applies a spec and expects the cluster to stall for this reason, with `named` in the message.
fn expect(lab: &Lab, spec: &Value, reason: &str, named: &str) -> Result<()> {
    apply(lab, spec)?;
    let message = wait_stalled_with(lab, reason, &[named])?;
    println!("Stalled, {reason}: {message}");
    Ok(())
}
