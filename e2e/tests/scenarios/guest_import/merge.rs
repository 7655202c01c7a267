//! Two clusters are merged node by node, as guides/add-node.md describes.

use anyhow::{Result, ensure};
use pvecm_e2e::judge::remember_guests;
use pvecm_e2e::lab::{Lab, Options};
use serde_json::{Value, json};

use super::{DEFAULTS, LONG, TANK, approve_next, patch_host, wait_ended, wait_reported, write};
use crate::removal::of;
use crate::support::{apply, kubectl, now_ms, undisturbed_but_for, wait_ready};

const NAS: &str = "nfs: nas\n\tserver 10.50.0.99\n\texport /vm\n\tcontent images\n\n";

fn old_cluster(nodes: &[&str]) -> Value {
    let mut cluster = of(nodes);
    cluster["metadata"]["name"] = json!("old");
    cluster["spec"]["deletionPolicy"] = json!("Dissolve");
    cluster
}

/// The path and the contents of each file of the guest with this ID.
fn files(node: &str, id: u32) -> [(String, String); 2] {
    [
        (format!("/etc/pve/nodes/{node}/qemu-server/{id}.conf"), format!("name: of-{node}\n")),
        (format!("/etc/pve/firewall/{id}.fw"), format!("[RULES]\n# {id}\n")),
    ]
}

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn the_nodes_of_one_cluster_move_to_another_with_their_guests() -> Result<()> {
    let lab = Lab::up(Options { hosts: 4, ..Options::scenario("merge") }, &mut |_| ())?;
    apply(&lab, &of(&["n1", "n2"]))?;
    apply(&lab, &old_cluster(&["n3", "n4"]))?;
    wait_ready(&lab, LONG)?;
    kubectl(&lab, &["wait", "pvecluster/old", "--for=condition=Ready", "--timeout=120s"])?;
    write(&lab.host("n1")?, "/etc/pve/storage.cfg", &format!("{DEFAULTS}{NAS}"))?;
    write(&lab.host("n3")?, "/etc/pve/storage.cfg", &format!("{DEFAULTS}{NAS}{TANK}"))?;
    let guests = [("n1", 101), ("n3", 103), ("n4", 104)];
    for (node, id) in guests {
        let host = lab.host(node)?;
        files(node, id).iter().try_for_each(|(path, text)| write(&host, path, text))?;
        remember_guests(lab.state(), &host)?;
        wait_reported(&lab, node, "guests", &json!([id]))?;
    }
    let began = now_ms();
    let moves =
        json!({"afterRemoval": "LiveAlone", "sharedStorages": ["nas"], "importGuests": true});
    ["n3", "n4"].iter().try_for_each(|node| patch_host(&lab, node, &moves))?;

    apply(&lab, &old_cluster(&["n3"]))?;
    join(&lab, "n4", &["n1", "n2", "n4"])?;
    undisturbed_but_for(&lab, "n3", began, &[&[1]])?;
    kubectl(&lab, &["delete", "pvecluster", "old", "--wait=false"])?;
    approve_next(&lab)?;
    join(&lab, "n3", &["n1", "n2", "n4", "n3"])?;

    for host in lab.hosts() {
        for (path, text) in guests.into_iter().flat_map(|(node, id)| files(node, id)) {
            ensure!(host.run(&["cat", &path])? == text, "{path} differs on {}", host.name());
        }
        let storages = host.run(&["cat", "/etc/pve/storage.cfg"])?;
        ensure!(storages == format!("{DEFAULTS}{NAS}{TANK}\tnodes n4,n3\n"), "{storages}");
    }
    ["n1", "n2"]
        .iter()
        .try_for_each(|host| undisturbed_but_for(&lab, host, began, &[&[1, 2, 3], &[1, 2, 3, 4]]))
}

/// Waits until the old cluster has released a node, and lets it join the other one.
fn join(lab: &Lab, node: &str, nodes: &[&str]) -> Result<()> {
    wait_reported(lab, node, "cluster", &Value::Null)?;
    apply(lab, &of(nodes))?;
    let status = wait_ended(lab, &approve_next(lab)?)?;
    ensure!(status["outcome"] == "Succeeded", "{status}");
    wait_ready(lab, LONG).map(drop)
}
