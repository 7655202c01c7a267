//! An external `QNetd` that was set up manually.

use anyhow::{Result, ensure};
use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;
use pvecm_e2e::Host;
use pvecm_e2e::network::Network;
use pvecm_e2e::wait::wait_until;
use serde_json::{Value, json};

use super::{
    LONG, all_vote, apply_and_wait, certificate, goes_off, kept_quorum, known_to, lab_of,
    quorumtool, wait_condition,
};
use crate::removal::of;
use crate::support::{apply, changes, now_ms, wait_ready};

/// The database of corosync-qnetd, on the witness.
pub(crate) const QNETD_STORE: &str = "/etc/corosync/qnetd/nssdb";
/// The database of corosync-qdevice, on a node.
pub(crate) const NODE_STORE: &str = "/etc/corosync/qdevice/net/nssdb";

/// Sets up `QNetd` with a key and certificate for a cluster, as its administrator would, without an
/// agent. `node` lends its tools, and keeps nothing.
pub(super) fn set_up_by_hand(witness: &Host<'_>, node: &Host<'_>, cluster: &str) -> Result<()> {
    witness.sh(&format!(
        "systemctl disable --now pvecm-agent || true
         systemctl disable --now corosync-qnetd; rm -rf {QNETD_STORE}
         corosync-qnetd-certutil -i -G; chgrp -R coroqnetd {QNETD_STORE}
         systemctl enable --now corosync-qnetd"
    ))?;
    copy(witness, QNETD_STORE, "qnetd-cacert.crt", node)?;
    node.sh(&format!(
        "corosync-qdevice-net-certutil -i -c qnetd-cacert.crt
         corosync-qdevice-net-certutil -r -n {cluster}"
    ))?;
    copy(node, NODE_STORE, "qdevice-net-node.crq", witness)?;
    witness.sh(&format!("corosync-qnetd-certutil -s -c qdevice-net-node.crq -n {cluster}"))?;
    copy(witness, QNETD_STORE, &format!("cluster-{cluster}.crt"), node)?;
    node.sh(&format!("corosync-qdevice-net-certutil -M -c cluster-{cluster}.crt"))?;
    copy(node, NODE_STORE, "qdevice-net-node.p12", witness)?;
    node.run(&["rm", "-r", NODE_STORE]).map(drop)
}

/// Copies a file from a directory of one host into root's home on another.
pub(crate) fn copy(from: &Host<'_>, directory: &str, file: &str, to: &Host<'_>) -> Result<()> {
    let coded = from.run(&["base64", "--wrap=0", &format!("{directory}/{file}")])?;
    to.write_file(&format!("/root/{file}"), &BASE64_STANDARD.decode(coded)?, 0o600)
}

/// Returns a Secret with the CA certificate and the cluster's key.
pub(super) fn secret_of(host: &Host<'_>) -> Result<Value> {
    let file =
        |path: &str| host.run(&["base64", "--wrap=0", path]).map(|output| output.trim().to_owned());
    let data = json!({
        "qnetd-cacert.crt": file("/etc/corosync/qnetd/nssdb/qnetd-cacert.crt")?,
        "qdevice-net-node.p12": file("/root/qdevice-net-node.p12")?,
    });
    Ok(json!({"apiVersion": "v1", "kind": "Secret",
        "metadata": {"name": "qnetd", "namespace": "pve"}, "data": data}))
}

/// Returns the Role and binding that let the operator read the Secret.
pub(super) fn role() -> [Value; 2] {
    let group = "rbac.authorization.k8s.io";
    let metadata = json!({"name": "pvecm-operator-qnetd", "namespace": "pve"});
    [
        json!({"apiVersion": format!("{group}/v1"), "kind": "Role", "metadata": metadata,
            "rules": [{"apiGroups": [""], "resources": ["secrets"], "resourceNames": ["qnetd"],
                "verbs": ["get"]}]}),
        json!({"apiVersion": format!("{group}/v1"), "kind": "RoleBinding", "metadata": metadata,
            "roleRef": {"apiGroup": group, "kind": "Role", "name": "pvecm-operator-qnetd"},
            "subjects": [{"kind": "ServiceAccount", "name": "pvecm-operator",
                "namespace": "pvecm-system"}]}),
    ]
}

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn an_external_qnetd_votes_with_the_certificate_from_a_secret() -> Result<()> {
    let lab = lab_of("lent", 2, 1)?;
    let nodes = ["n1", "n2"];
    let cluster = "three-nodes";
    let n1 = lab.host("n1")?;
    let n2 = lab.host("n2")?;
    let w1 = lab.host("w1")?;
    set_up_by_hand(&w1, &n1, cluster)?;
    apply(&lab, &of(&nodes))?;
    wait_ready(&lab, LONG)?;
    let began = now_ms();
    let address = w1.address(Network::Mgmt);
    let with = |algorithm: &str| {
        let mut spec = of(&nodes);
        spec["spec"]["quorum"] = json!({"device": {"type": "External", "address": address,
            "algorithm": algorithm, "certificatesSecretRef": {"name": "qnetd"}}});
        spec
    };
    apply(&lab, &with("Auto"))?;
    let why = wait_condition(&lab, cluster, "Stalled", "SecretUnusable")?;
    println!("without a Role: {why}");
    ensure!(why.contains("may not read the Secret qnetd"), "{why}");
    role().iter().try_for_each(|object| apply(&lab, object))?;
    apply(&lab, &secret_of(&w1)?)?;
    apply_and_wait(&lab, &with("FFSplit"), "QDevice added")?;
    all_vote(&lab, &nodes, 3)?;
    ensure!(known_to(&w1, cluster)? == 2);
    ensure!(certificate(&n1)? == certificate(&n2)?, "the nodes have certificates of their own");
    kept_quorum(&lab, &nodes, began)?;
    // No copy of the transferred key may remain, in a change or on a node.
    let written = changes(&lab)?;
    let left = written.iter().filter(|change| !change["status"]["sealed"].is_null());
    ensure!(left.count() == 0, "an encrypted key is left in a change");
    for node in nodes {
        let there = lab.host(node)?.exec(&["find", "/etc/corosync/qdevice", "-name", "*.p12"])?;
        ensure!(there.stdout.is_empty(), "{node} has the file with the key: {}", there.stdout);
    }

    let lost = now_ms();
    n2.crash()?;
    wait_until(LONG, "n1 to be quorate with only the QDevice", || {
        let output = quorumtool(&n1).map_err(|error| format!("{error:#}"))?;
        let is_quorate = output.contains("Quorate:          Yes");
        if output.contains("Total votes:      2") && is_quorate { Ok(()) } else { Err(output) }
    })?;
    kept_quorum(&lab, &["n1"], lost)?;
    n2.boot()?;
    wait_ready(&lab, LONG)?;
    all_vote(&lab, &nodes, 3)?;

    goes_off(&lab, &nodes, &w1)
}
