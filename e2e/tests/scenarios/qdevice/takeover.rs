//! A `QDevice` that was set up with the commands that `pvecm qdevice setup` runs.

use anyhow::{Context as _, Result, ensure};
use pvecm_e2e::lab::Lab;
use pvecm_e2e::network::Network;
use pvecm_e2e::wait::wait_until;
use serde_json::{Value, json};

use super::external::{role, secret_of, set_up_by_hand};
use super::{
    LONG, all_vote, apply_and_wait, certificate, kept_quorum, lab_of, none_votes, quorumtool,
};
use crate::adoption::{adopt_nodes, each_survives_a_restart, edit_by_hand, form, plain};
use crate::support::{CLUSTER, HOSTS, apply, changes, now_ms, wait_ready};

const PAIR: [&str; 2] = ["n1", "n2"];

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn a_qdevice_of_pvecm_follows_the_members_and_a_new_one_replaces_two_node() -> Result<()> {
    let lab = lab_of("takeover", 3, 1)?;
    form(&lab, &PAIR, &plain(2, |n| format!("10.50.0.{n}"), ""))?;
    set_up_as_pvecm_does(&lab, 5403, "      tls: on\n")?;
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

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn the_port_and_the_tie_breaker_outlast_a_join_and_a_removal() -> Result<()> {
    let lab = lab_of("tuned", 3, 1)?;
    form(&lab, &PAIR, &plain(2, |n| format!("10.50.0.{n}"), ""))?;
    let settings = "      port: 5404\n      tie_breaker: highest\n      tls: required\n";
    set_up_as_pvecm_does(&lab, 5404, settings)?;
    let began = now_ms();
    let mut pair = adopt_nodes(&lab, &PAIR, "the spec takes the QDevice over")?;
    pair["spec"]["rollout"] = json!({"maxRisk": "NodeRestart"});

    let mut three = pair.clone();
    three["spec"]["nodes"].as_array_mut().context("no nodes")?.push(json!({"name": "n3"}));
    apply_and_wait(&lab, &three, "n3 joined")?;
    let n3 = lab.host("n3")?;
    let votes = quorumtool(&n3)?;
    ensure!(!votes.contains("Qdevice") && votes.contains("Expected votes:   3"), "{votes}");
    let conf = n3.run(&["cat", "/etc/corosync/corosync.conf"])?;
    ensure!(conf.contains("pvecm_suspended {") && conf.contains(settings), "{conf}");

    // Each node connects to QNetd before it imports a new certificate.
    let w1 = lab.host("w1")?;
    role().iter().try_for_each(|object| apply(&lab, object))?;
    apply(&lab, &secret_of(&w1)?)?;
    pair["spec"]["quorum"]["device"]["certificatesSecretRef"]["name"] = json!("qnetd");
    pair["spec"]["quorum"]["device"]["certificateGeneration"] = json!(1);
    apply_and_wait(&lab, &pair, "n3 removed")?;
    all_vote(&lab, &PAIR, 3)?;
    kept_quorum(&lab, &PAIR, began)?;
    let conf = lab.host("n2")?.run(&["cat", "/etc/corosync/corosync.conf"])?;
    ensure!(!conf.contains("pvecm_suspended") && conf.contains(settings), "{conf}");
    let clients = w1.run(&["corosync-qnetd-tool", "-l"])?;
    ensure!(clients.contains("Node with highest node ID"), "{clients}");
    let failed = changes(&lab)?.into_iter().find(|c| c["status"]["outcome"] != "Succeeded");
    ensure!(failed.is_none(), "{failed:?}");
    the_higher_node_wins_a_split(&lab)
}

fn the_higher_node_wins_a_split(lab: &Lab) -> Result<()> {
    let n1 = lab.host("n1")?;
    let n2 = lab.host("n2")?;
    n1.cut(Network::Net0)?;
    wait_until(LONG, "n2 alone to have the QDevice's vote", || {
        let of_n1 = quorumtool(&n1).map_err(|error| format!("{error:#}"))?;
        let of_n2 = quorumtool(&n2).map_err(|error| format!("{error:#}"))?;
        let has_won = of_n2.contains("Total votes:      2") && of_n2.contains("Quorate Qdevice");
        let has_lost = of_n1.contains("Quorate:          No");
        if has_won && has_lost { Ok(()) } else { Err(format!("{of_n1}\n{of_n2}")) }
    })
}

/// `net_settings` are further lines of the section `net`.
pub fn set_up_as_pvecm_does(lab: &Lab, port: u16, net_settings: &str) -> Result<()> {
    let w1 = lab.host("w1")?;
    w1.sh(&format!("echo 'COROSYNC_QNETD_OPTIONS=\"-p {port}\"' >> /etc/default/corosync-qnetd"))?;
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
         {}\n{net_settings}    }}\n    votes: 1\n  }}\n",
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
