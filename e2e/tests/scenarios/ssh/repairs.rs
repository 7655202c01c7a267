//! Clusters that broke before the product was installed. `adopt` and `repair` get each of them back.
//! They also run with the real pmxcfs, through `PVECM_PMXCFS`.

use std::time::Duration;

use anyhow::{Context as _, Result, ensure};
use pvecm_e2e::judge::remember_guests;
use pvecm_e2e::network::Network;
use pvecm_e2e::{Lab, wait_until};

use super::workstation::{allow_login, expect, hosts_with_chart, learn_host_key};
use crate::adoption::{footprint, form, plain};
use crate::health::faults::without_quorum::{DROP_BRACE, RESTART_WITH_IT};
use crate::health::{boot, crash};
use crate::qdevice::kept_quorum;
use crate::support::{
    CLUSTER, HOSTS, WRITES, changes, get, kubectl, now_ms, record, wait_for, wait_reason,
};

const SOON: Duration = Duration::from_secs(120);
const ADOPT: &str = "adopt root@n1 --package pvecm-agent.deb --yes";
const REPAIR: &str = "repair --yes --timeout 6m";
const N3_IS_OFFLINE: &str = "corosync-quorumtool -s | grep '^Nodes: *2$'";

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn three_renumbered_nodes_are_followed() -> Result<()> {
    let lab = cluster("renumber", 3)?;
    renumber(&lab)?;
    adopt(&lab, &HOSTS, &["n1 is listed as 10.50.0.1 on link 0"])?;
    expect(
        &lab,
        &format!("{REPAIR} --network 10.60.0.0/24"),
        0,
        &["Follow the new addresses of link 0 in 10.60.0.0/24", "Correct /etc/hosts", "Healthy"],
    )?;
    // The first change is created before its approval.
    let created = changes(&lab)?
        .iter()
        .filter_map(|it| {
            it["metadata"]["creationTimestamp"].as_str()?.parse::<jiff::Timestamp>().ok()
        })
        .min();
    let created = u64::try_from(created.context("no change")?.as_millisecond())?;
    for name in HOSTS {
        let writable =
            record(&lab, name)?.first_writable_after(created).context("never writable")?;
        println!("{name} was writable {} ms after the repair was planned", writable - created);
        lab.host(name)?.sh("! grep '^10.50.* n' /etc/hosts /etc/pve/corosync.conf && ! grep 10.50 /etc/pve/.members")?;
    }
    survives_reboots(&lab)
}

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn one_renumbered_node_is_followed_without_a_loss_of_quorum() -> Result<()> {
    follow_n3(&cluster("renumber1", 3)?, |lab| expect(lab, REPAIR, 0, &["Healthy"]))
}

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn a_node_that_alone_lists_its_new_address_is_followed() -> Result<()> {
    follow_n3(&cluster("renumber-edit", 3)?, |lab| {
        lab.host("n3")?.sh(
            "sed -i 's/10.50.0.3$/10.50.0.33/; s/config_version: /&1/' /etc/corosync/corosync.conf
             systemctl restart corosync",
        )?;
        wait_for(lab, "w1", "kubectl-pvecm status | grep 'link 0, but lacks that address'")?;
        expect(lab, &format!("{REPAIR} --network 10.50.0.0/24"), 0, &["Give n3", "Healthy"])
    })
}

/// Gives n3 another address, adopts the cluster, and repairs it.
fn follow_n3(lab: &Lab, repair: fn(&Lab) -> Result<String>) -> Result<()> {
    lab.host("n3")?.sh("ip addr flush dev net0; ip addr add 10.50.0.33/24 dev net0")?;
    lab.host("w1")?.sh("sed -i 's/^10.50.0.3 /10.50.0.33 /' /etc/hosts")?;
    reboot(lab, "n3")?;
    adopt(lab, &HOSTS, &["n3 is listed as 10.50.0.3 on link 0"])?;
    let began = now_ms();
    repair(lab)?;
    kept_quorum(lab, &["n1", "n2"], began)?;
    lab.host("n1")?.sh("grep 10.50.0.33 /etc/hosts && grep 10.50.0.33 /etc/pve/corosync.conf")?;
    survives_reboots(lab)
}

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn a_damaged_database_a_hanging_pmxcfs_and_new_ssh_keys_are_repaired() -> Result<()> {
    let lab = cluster("database", 3)?;
    lab.host("n1")?.sh(
        "rm /etc/ssh/ssh_host_* /etc/pve/local/pve-ssl.pem; ssh-keygen -A; systemctl restart ssh",
    )?;
    learn_host_key(&lab.host("w1")?, &lab.host("n1")?)?;
    lab.host("n3")?.sh(
        "systemctl stop pve-cluster; head -c 8192 /dev/zero | tr '\\0' '\\377' > /var/lib/pve-cluster/config.db; \
         systemctl start pve-cluster || true",
    )?;
    adopt(&lab, &HOSTS, &["The database of /etc/pve on n3 is damaged"])?;
    // sshd would wait for /etc/pve, so nobody can install anything on such a node.
    lab.host("n2")?.sh("systemctl kill --signal=SIGSTOP pve-cluster")?;
    let began = now_ms();
    wait_for(&lab, "w1", "kubectl-pvecm status | grep 'on n2 does not answer'")?;
    expect(
        &lab,
        REPAIR,
        0,
        &["Restart pve-cluster on n2", "Back up the damaged database of n3", "Healthy"],
    )?;
    kept_quorum(&lab, &HOSTS, began)?;
    lab.host("n3")?
        .sh("ls /var/lib/pve-cluster/backup/* && test -s /etc/pve/nodes/n1/pve-ssl.pem")?;
    survives_reboots(&lab)
}

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn a_reinstalled_node_takes_its_old_place() -> Result<()> {
    let lab = cluster("reinstall", 3)?;
    lose_n3(&lab)?;
    adopt(&lab, &["n1", "n2"], &["n3 is offline"])?;
    lab.wipe("n3")?;
    boot(&lab, "n3")?;
    give_access(&lab, "n3")?;
    expect(&lab, ADOPT, 1, &["n3"])?;
    let began = now_ms();
    expect(&lab, REPAIR, 0, &["its old disk must never boot again", "Healthy"])?;
    kept_quorum(&lab, &["n1", "n2"], began)?;
    survives_reboots(&lab)
}

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn adopt_waits_for_the_heartbeat_of_a_node_that_was_just_reinstalled() -> Result<()> {
    let lab = cluster("hasty", 3)?;
    expect(&lab, ADOPT, 0, &["Ready"])?;
    lose_n3(&lab)?;
    lab.wipe("n3")?;
    boot(&lab, "n3")?;
    give_access(&lab, "n3")?;
    expect(&lab, ADOPT, 1, &["waiting until the heartbeat of its old machine has expired"])?;
    expect(&lab, REPAIR, 0, &["its old disk must never boot again", "Healthy"]).map(drop)
}

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn a_missing_brace_is_restored_on_nodes_whose_corosync_refuses_to_start() -> Result<()> {
    let lab = cluster("brace", 3)?;
    lab.host("n1")?.sh(DROP_BRACE)?;
    HOSTS.iter().try_for_each(|name| lab.host(name)?.sh(RESTART_WITH_IT).map(drop))?;
    adopt(&lab, &HOSTS, &["corosync.conf:", "Missing closing brace"])?;
    expect(&lab, REPAIR, 0, &["Healthy"])?;
    survives_reboots(&lab)
}

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn a_member_that_is_reinstalled_and_enrolled_again_takes_its_old_place() -> Result<()> {
    let lab = cluster("renewed", 3)?;
    expect(&lab, ADOPT, 0, &["Ready"])?;
    kubectl(
        &lab,
        &[
            "patch",
            "pvecluster",
            CLUSTER,
            "--type=merge",
            "-p",
            r#"{"spec":{"repairs":{"enabled":false}}}"#,
        ],
    )?;
    let old_key = lab.host("n3")?.sh("cut -d' ' -f2 .ssh/id_rsa.pub")?;
    lose_n3(&lab)?;
    lab.wipe("n3")?;
    boot(&lab, "n3")?;
    give_access(&lab, "n3")?;
    lab.host("w1")?
        .sh("kubectl-pvecm host enrol n3 --renew -o n3.yaml; scp n3.yaml pvecm-agent.deb n3:")?;
    lab.host("n3")?.sh("dpkg --install pvecm-agent.deb; pvecm-agent enrol n3.yaml")?;
    wait_for(&lab, "w1", "kubectl-pvecm status | grep 'n3 is in the nodelist but has no cluster'")?;
    expect(&lab, REPAIR, 0, &["its old disk must never boot again", "Healthy"])?;
    lab.host("n1")?.sh(&format!("! grep -F '{}' /etc/pve/priv/authorized_keys", old_key.trim()))?;
    survives_reboots(&lab)
}

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn a_repair_replaces_a_waiting_change_and_moves_the_management_network_too() -> Result<()> {
    let lab = cluster("waiting", 3)?;
    expect(&lab, ADOPT, 0, &["Ready"])?;
    let spec = r#"{"spec":{"management":{"network":"10.50.0.0/24"},"totem":{"tokenMillis":4000}}}"#;
    kubectl(&lab, &["patch", "pvecluster", CLUSTER, "--type=merge", "-p", spec])?;
    wait_reason(&lab, "Ready", "WaitingForApproval")?;
    renumber(&lab)?;
    expect(&lab, &format!("{REPAIR} --network 10.60.0.0/24"), 0, &["Follow the new", "Healthy"])?;
    let spec = get(&lab, &["pvecluster", CLUSTER])?["spec"].to_string();
    ensure!(!spec.contains("10.50.0."), "{spec}");
    Ok(())
}

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn the_administrator_chooses_among_differing_files() -> Result<()> {
    let lab = cluster("differ", 3)?;
    // Each node has its own port under the same version, so no two of them meet.
    for (name, port) in HOSTS.into_iter().zip([6000, 6100, 6200]) {
        lab.host(name)?.sh(&format!(
            "sed -i 's/linknumber: 0/&\\n    mcastport: {port}/; s/config_version: 7/config_version: 8/' \
             /etc/corosync/corosync.conf; systemctl restart corosync"
        ))?;
    }
    adopt(&lab, &HOSTS, &["n1 and n2 have different corosync.conf files"])?;
    expect(&lab, REPAIR, 1, &["--use-config-of"])?;
    expect(&lab, &format!("{REPAIR} --use-config-of n2"), 0, &["Healthy"])?;
    lab.host("n1")?.sh("grep 'mcastport: 6100' /etc/pve/corosync.conf")?;
    survives_reboots(&lab)
}

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn nodes_without_quorum_become_standalone_with_their_guests() -> Result<()> {
    let lab = cluster("alone", 3)?;
    lab.host("n3")?.block_udp(Network::Net0)?;
    wait_for(&lab, "n3", "corosync-quorumtool -s | grep '^Nodes: *1$'")?;
    wait_for(&lab, "n1", N3_IS_OFFLINE)?;
    adopt(&lab, &HOSTS, &["Link 0 of n3 is blocked"])?;
    expect(
        &lab,
        &format!("{REPAIR} --standalone n3"),
        0,
        &["Make n3 standalone without quorum", "Healthy"],
    )?;
    lab.host("n2")?.block_udp(Network::Net0)?;
    wait_for(&lab, "n1", "! corosync-quorumtool -s | grep 'Quorate: *Yes'")?;
    expect(&lab, &format!("{REPAIR} --standalone n1,n2"), 0, &["is dissolved"])?;
    for (name, id) in HOSTS.into_iter().zip(101..) {
        reboot(&lab, name)?;
        wait_for(&lab, name, WRITES)?;
        let guests = lab
            .host(name)?
            .sh("! test -e /etc/pve/corosync.conf && ls /etc/pve/nodes/*/qemu-server/*")?;
        ensure!(
            guests.trim() == format!("/etc/pve/nodes/{name}/qemu-server/{id}.conf"),
            "{guests}"
        );
    }
    Ok(())
}

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn adopt_creates_its_namespace_and_keeps_an_older_file() -> Result<()> {
    let lab = cluster("namespace", 3)?;
    let older = format!("{{kind: PveCluster, metadata: {{name: {CLUSTER}}}}}");
    lab.host("w1")?.sh(&format!("echo '{older}' > {CLUSTER}.yaml"))?;
    lab.host("n2")?.sh("echo 'Touch your key' > /etc/banner; echo Banner /etc/banner > \
        /etc/ssh/sshd_config.d/0.conf; systemctl reload ssh")?;
    let phrases = [
        "created the namespace new",
        "ssh: Touch your key",
        "is neither changed nor applied",
        "Ready",
        "Next:",
    ];
    expect(&lab, &format!("{ADOPT} -n new"), 0, &phrases)?;
    expect(&lab, "status -A --check", 0, &["PVECM OK"]).map(drop)
}

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn a_node_joins_while_a_member_is_away() -> Result<()> {
    let lab = cluster("away-join", 5)?;
    lose_n3(&lab)?;
    adopt(&lab, &["n1", "n2"], &["n3 is offline"])?;
    boot(&lab, "n3")?;
    expect(&lab, ADOPT, 0, &["Ready"])?;
    ["n4", "n5"].iter().try_for_each(|name| give_access(&lab, name))?;
    expect(&lab, "node add root@n4 --package pvecm-agent.deb --yes --timeout 4m", 0, &["Ready"])?;
    crash(&lab, "n3")?;
    expect(&lab, "host away n3 --because repair", 0, &[])?;
    // A node counts as present until its heartbeat has expired.
    wait_until(3 * SOON, "the agent of n3 to be missed", || match get(&lab, &["pvehost", "n3"]) {
        Ok(host)
            if host["status"]["conditions"]
                .as_array()
                .into_iter()
                .flatten()
                .any(|it| it["type"] == "Connected" && it["status"] == "False") =>
        {
            Ok(())
        }
        other => Err(format!("{:?}", other.err())),
    })?;
    let began = now_ms();
    // The cluster is not Ready while a member is away.
    expect(
        &lab,
        "node add root@n5 --package pvecm-agent.deb --yes --timeout 4m",
        1,
        &["Join n5", "applied"],
    )?;
    wait_for(&lab, "n5", &format!("corosync-quorumtool -s | grep '^Nodes: *4$' && {WRITES}"))?;
    kept_quorum(&lab, &["n1", "n2", "n4"], began)?;
    boot(&lab, "n3")?;
    expect(&lab, "host back n3", 0, &[])?;
    wait_for(
        &lab,
        "n3",
        "corosync-quorumtool -s | grep '^Nodes: *5$' && grep n5 /etc/corosync/corosync.conf",
    )?;
    survives_reboots(&lab)
}

/// A cluster of three nodes without agents, each with a guest.
fn cluster(name: &str, hosts: u8) -> Result<Lab> {
    let lab = hosts_with_chart(name, hosts)?;
    form(&lab, &HOSTS, &plain(3, |n| format!("10.50.0.{n}"), ""))?;
    for (name, id) in HOSTS.into_iter().zip(101..) {
        lab.host(name)?.sh(&format!(
            "mkdir -p /etc/pve/nodes/{name}/qemu-server; \
             echo 'name: {name}' > /etc/pve/nodes/{name}/qemu-server/{id}.conf"
        ))?;
        remember_guests(lab.state(), &lab.host(name)?)?;
        give_access(&lab, name)?;
    }
    Ok(lab)
}

/// The second file stands in for root's password, which works without /etc/pve too.
fn give_access(lab: &Lab, name: &str) -> Result<()> {
    allow_login(lab, &[name])?;
    lab.host(name)?
        .sh("cat /root/.ssh/authorized_keys | grep @w1 > /root/.ssh/authorized_keys2")
        .map(drop)
}

/// Adopts the cluster, which must list a problem and change no file.
fn adopt(lab: &Lab, running: &[&str], phrases: &[&str]) -> Result<()> {
    let files = || {
        let with_files = running.iter().filter(|name| {
            lab.host(name).and_then(|it| it.sh("test -e /etc/pve/.members")).is_ok()
        });
        footprint(lab, &with_files.copied().collect::<Vec<_>>())
    };
    let before = files()?;
    expect(lab, ADOPT, 1, phrases)?;
    let after = files()?;
    ensure!(after == before, "adopt has changed a file:\n{before}\n{after}");
    Ok(())
}

/// Gives all machines addresses in 10.60.0.0/24, and reboots the nodes.
fn renumber(lab: &Lab) -> Result<()> {
    for (name, number) in HOSTS.into_iter().zip(1..).chain([("w1", 99)]) {
        lab.host(name)?
            .sh(&format!("ip addr flush dev net0; ip addr add 10.60.0.{number}/24 dev net0"))?;
    }
    lab.host("w1")?.sh("sed -i s/^10.50/10.60/ /etc/hosts")?;
    HOSTS.iter().try_for_each(|name| reboot(lab, name))
}

fn lose_n3(lab: &Lab) -> Result<()> {
    crash(lab, "n3")?;
    wait_for(lab, "n1", N3_IS_OFFLINE)
}

fn reboot(lab: &Lab, name: &str) -> Result<()> {
    lab.host(name)?.power_off()?;
    lab.host(name)?.boot()
}

/// Each node comes back from a reboot with a writable /etc/pve that has every guest.
fn survives_reboots(lab: &Lab) -> Result<()> {
    for name in HOSTS {
        reboot(lab, name)?;
        wait_for(lab, name, WRITES)?;
        let guests = lab.host(name)?.sh("cat /etc/pve/nodes/*/qemu-server/*.conf")?;
        ensure!(guests == "name: n1\nname: n2\nname: n3\n", "{name} has these guests: {guests}");
    }
    expect(lab, REPAIR, 0, &[&format!("{CLUSTER}: Healthy")]).map(drop)
}
