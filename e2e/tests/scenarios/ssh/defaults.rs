//! The README's spec, `create` and `adopt` lead to the same protections.

use anyhow::{Context as _, Result, ensure};
use pvecm_crds::PveCluster;
use pvecm_e2e::Lab;
use serde_json::{Value, json};

use super::workstation::{allow_login, expect, lab_with_chart};
use crate::health::{boot, crash};
use crate::support::{CLUSTER, HOSTS, apply_editable, get, kubectl, wait_for, wait_reason};

const README: &str = include_str!("../../../../README.md");
const PACKAGE: &str = "--package pvecm-agent.deb";

/// The README's spec comes first, because the hosts keep the settings of a deleted `PveCluster`.
#[test]
#[ignore = "runs with cargo xtask test --all"]
fn each_way_in_has_the_same_protections_and_a_lost_node_is_announced() -> Result<()> {
    let lab = lab_with_chart("defaults")?;
    allow_login(&lab, &HOSTS)?;
    expect(&lab, &format!("host enrol --ssh n1 n2 n3 {PACKAGE}"), 0, &[])?;
    let create = format!("create {CLUSTER} n1 n2 n3 {PACKAGE} --yes");
    let created = expect(&lab, &format!("{create} --dry-run -o yaml"), 0, &[])?;
    let created = created.find("apiVersion").map(|start| &created[start..]);
    let created = protections(serde_yaml::from_str(created.context("create prints no spec")?)?)?;

    apply_editable(&lab, &spec_of_readme()?)?;
    wait_reason(&lab, "Ready", "AsWanted")?;
    let written = protections(get(&lab, &["pvecluster", CLUSTER])?)?;
    a_lost_node_is_announced(&lab)?;

    kubectl(&lab, &["delete", "pvecluster", CLUSTER])?;
    expect(&lab, &format!("adopt root@n1 {PACKAGE} --yes"), 0, &["Ready"])?;
    let adopted = protections(get(&lab, &["pvecluster", CLUSTER])?)?;
    ensure!(written == created && written == adopted, "{written}\n{created}\n{adopted}");
    ensure!(written["notifiesAfter"] == 30 && written["repairs"] == true, "{written}");
    Ok(())
}

/// Only the name and the network are the lab's.
fn spec_of_readme() -> Result<Value> {
    let block = README.split_once("```yaml\n").and_then(|(_, rest)| rest.split_once("```"));
    let (text, _) = block.context("the README has no spec")?;
    let text = text.replace("prod", CLUSTER).replace("10.0.0.0", "10.50.0.0");
    Ok(serde_yaml::from_str(&text)?)
}

fn protections(cluster: Value) -> Result<Value> {
    let PveCluster { spec, .. } = serde_json::from_value(cluster)?;
    Ok(json!({
        "notifiesAfter": spec.notification_delay_seconds(),
        "repairs": spec.plans_repairs(),
        "fileHistory": spec.file_history,
        "highAvailability": spec.rollout.high_availability,
        "removedSettings": spec.rollout.removed_settings,
        "removal": spec.rollout.removal,
        "maxRisk": spec.rollout.max_risk,
    }))
}

fn a_lost_node_is_announced(lab: &Lab) -> Result<()> {
    for name in HOSTS {
        let sendmail = b"#!/bin/sh\ncat >> /root/mail\n";
        lab.host(name)?.write_file("/usr/sbin/sendmail", sendmail, 0o755)?;
    }
    crash(lab, "n3")?;
    wait_for(lab, "n1", "grep 'Subject: .*n3 is offline' /root/mail")?;
    boot(lab, "n3")?;
    wait_for(lab, "n1", "corosync-quorumtool -s | grep '^Nodes: *3$'")?;
    wait_reason(lab, "Ready", "AsWanted")
}
