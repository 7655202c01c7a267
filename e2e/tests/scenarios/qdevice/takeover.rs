//! A `QDevice` that was set up with the commands that `pvecm qdevice setup` runs.

use anyhow::{Context as _, Result, ensure};
use pvecm_e2e::lab::Lab;
use pvecm_e2e::network::Network;
use serde_json::{Value, json};

use super::external::{role, secret_of, set_up_by_hand};
use super::{LONG, all_vote, apply_and_wait, certificate, kept_quorum, lab_of, none_votes};
use crate::adoption::{adopt_nodes, each_survives_a_restart, edit_by_hand, form, plain};
use crate::support::{CLUSTER, HOSTS, apply, changes, now_ms, wait_ready};

const PAIR: [&str; 2] = ["n1", "n2"];

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn a_qdevice_of_pvecm_follows_the_members_and_a_new_one_replaces_two_node() -> Result<()> {
    let lab = lab_of("takeover", 3, 1)?;
    form(&lab, &PAIR, &plain(2, |n| format!("10.50.0.{n}"), ""))?;
    set_up_as_pvecm_does(&lab)?;
    let own_certificate = certificate(&lab.host("n1")?)?;
    let began = now_ms();
    let mut pair = adopt_nodes(&lab, &PAIR, "the spec takes the QDevice over")?;
    pair["spec"]["rollout"] = json!({"maxRisk": "NodeRestart"});

    // No Secret exists during the join and the removal.
    let mut three = pair.clone();
    three["spec"]["nodes"].as_array_mut().context("no nodes")?.push(json!({"name": "n3"}));
    apply_and_wait(&lab, &three, "n3 joined")?;
    none_votes(&lab, &HOSTS, false)?;
    apply_and_wait(&lab, &pair, "n3 removed")?;
    all_vote(&lab, &PAIR, 3)?;
    ensure!(certificate(&lab.host("n1")?)? == own_certificate, "the certificate was replaced");

    replaces_two_node(&lab, pair)?;
    kept_quorum(&lab, &PAIR, began)?;
    let failed = changes(&lab)?.into_iter().find(|c| c["status"]["outcome"] != "Succeeded");
    ensure!(failed.is_none(), "{failed:?}");
    each_survives_a_restart(&lab, &PAIR, || {
        wait_ready(&lab, LONG)?;
        all_vote(&lab, &PAIR, 3)
    })
}

fn set_up_as_pvecm_does(lab: &Lab) -> Result<()> {
    let w1 = lab.host("w1")?;
    set_up_by_hand(&w1, &lab.host("n1")?, CLUSTER)?;
    let files = secret_of(&w1)?["data"].take();
    for node in PAIR {
        let host = lab.host(node)?;
        for (name, content) in files.as_object().context("no files")? {
            host.sh(&format!("echo {content} | base64 -d > /root/{name}"))?;
        }
        host.sh("corosync-qdevice-net-certutil -i -c /root/qnetd-cacert.crt && \
                 corosync-qdevice-net-certutil -m -c /root/qdevice-net-node.p12")?;
    }
    let device = format!(
        "quorum {{\n  device {{\n    model: net\n    net {{\n      algorithm: ffsplit\n      host: \
         {}\n      tls: on\n    }}\n    votes: 1\n  }}\n",
        w1.address(Network::Mgmt)
    );
    edit_by_hand(lab, |text| text.replace("quorum {\n", &device))?;
    for node in PAIR {
        lab.host(node)?.run(&["systemctl", "enable", "--now", "corosync-qdevice"])?;
    }
    all_vote(lab, &PAIR, 3)
}

/// Removes the `QDevice`, sets `two_node` manually, and adds the `QDevice` again from a Secret.
fn replaces_two_node(lab: &Lab, mut spec: Value) -> Result<()> {
    let mut none = spec.clone();
    none["spec"]["quorum"]["device"] = json!({"type": "None"});
    apply_and_wait(lab, &none, "QDevice removed")?;
    edit_by_hand(lab, |text| text.replace("quorum {\n", "quorum {\n  two_node: 1\n"))?;
    role().iter().try_for_each(|object| apply(lab, object))?;
    apply(lab, &secret_of(&lab.host("w1")?)?)?;
    spec["spec"]["quorum"]["device"]["certificatesSecretRef"]["name"] = json!("qnetd");
    apply_and_wait(lab, &spec, "QDevice added")?;
    all_vote(lab, &PAIR, 3)?;
    let conf = lab.host("n2")?.run(&["cat", "/etc/corosync/corosync.conf"])?;
    ensure!(!conf.contains("two_node"), "{conf}");
    Ok(())
}
