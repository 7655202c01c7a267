//! Adoption of manually built clusters. Applying the imported spec changes no file on any host, and
//! a normal change works afterwards.

use std::time::Duration;

use anyhow::{Context, Result, ensure};
use pvecm_core::conf::{Document, edit};
use pvecm_e2e::lab::{Lab, Options};
use pvecm_e2e::wait::wait_until;
use serde_json::{Value, json};

use crate::approval::plugin;
use crate::support::{
    CLUSTER, WRITES, assert_undisturbed, changes, current_conf, get, kubectl, now_ms,
};
use crate::support::{apply, cmap, record, wait_ready};

const SOON: Duration = Duration::from_secs(60);

/// How long the cluster must stay unchanged: three heartbeats.
const QUIET_PERIOD: Duration = Duration::from_secs(8);

/// Three nodes, two links, comments, irregular spacing and an unknown key.
const HAND_EDITED: &str = "\
# Rack 4, set up in 2019. Ask Kim before you touch link 1!
totem {
  version: 2
    cluster_name:   three-nodes
  config_version: 7
  secauth: on
\ttoken: 4000
  # token_coefficient: 200
  interface {
     linknumber: 0
  }
  interface {
     linknumber: 1
     knet_link_priority: 20
  }
}

nodelist {
  node {
    name: n1
    nodeid: 1
    quorum_votes: 1
    ring0_addr: 10.50.0.1
    ring1_addr: 10.51.0.1
    rack: 4
  }

  node {
    ring0_addr: 10.50.0.2
    ring1_addr: 10.51.0.2
    nodeid: 2
    name: n2
  }
  node {
      # the new one
      name: n3
      nodeid: 3
      ring0_addr: 10.50.0.3
      ring1_addr: 10.51.0.3
  }
}
quorum {
  provider: corosync_votequorum
}
logging {
  to_syslog: yes
}
";

/// Returns a corosync.conf as `pvecm create` writes it, with link 0. `address` maps a node number
/// to its address.
pub fn plain(nodes: u8, address: impl Fn(u8) -> String, quorum: &str) -> String {
    let node = |n: u8| {
        let address = address(n);
        format!(
            "  node {{\n    name: n{n}\n    nodeid: {n}\n    quorum_votes: 1\n    ring0_addr: \
             {address}\n  }}\n"
        )
    };
    let nodes: String = (1..=nodes).map(node).collect();
    format!(
        "logging {{\n  debug: off\n  to_syslog: yes\n}}\n\nnodelist {{\n{nodes}}}\n\nquorum {{\n  \
         provider: corosync_votequorum\n{quorum}}}\n\ntotem {{\n  cluster_name: {CLUSTER}\n  \
         config_version: 7\n  interface {{\n    linknumber: 0\n  }}\n  ip_version: ipv4-6\n  \
         link_mode: passive\n  secauth: on\n  version: 2\n}}\n\n"
    )
}

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn adopts_a_cluster_with_comments_and_unknown_keys() -> Result<()> {
    let lab = built("grown", 3, HAND_EDITED)?;
    let spec = adopted(&lab)?;
    ensure!(spec["spec"]["links"][1]["network"] == "10.51.0.0/24", "{spec}");
    then_one_change(&lab, spec, |spec| spec["spec"]["links"][1]["priority"] = json!(30))?;
    let file = current_conf(&lab)?;
    for kept in ["# Rack 4, set up in 2019", "    rack: 4\n", "    cluster_name:   three-nodes\n"] {
        ensure!(file.contains(kept), "`{kept}` is gone:\n{file}");
    }
    ensure!(file.contains("knet_link_priority: 30"), "{file}");
    let running = cmap(&lab, "n2", "totem.interface.1.knet_link_priority")?;
    ensure!(running == "30", "n2 runs with {running}");
    Ok(())
}

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn adopts_a_cluster_with_one_link() -> Result<()> {
    let lab = built("onelink", 3, &plain(3, |n| format!("10.50.0.{n}"), ""))?;
    let spec = adopted(&lab)?;
    then_one_change(&lab, spec, |spec| spec["spec"]["totem"]["tokenMillis"] = json!(4000))?;
    ensure!(current_conf(&lab)?.contains("token: 4000"));
    Ok(())
}

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn adopts_a_two_node_cluster() -> Result<()> {
    let lab = built("twonode", 2, &plain(2, |n| format!("10.50.0.{n}"), "  two_node: 1\n"))?;
    let spec = adopted(&lab)?;
    then_one_change(&lab, spec, |spec| spec["spec"]["totem"]["tokenMillis"] = json!(4000))?;
    ensure!(current_conf(&lab)?.contains("two_node: 1"));
    Ok(())
}

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn adopts_a_cluster_with_host_names_as_addresses() -> Result<()> {
    let lab = built("names", 3, &plain(3, |n| format!("n{n}"), ""))?;
    let spec = adopted(&lab)?;
    ensure!(spec["spec"]["nodes"][2]["addresses"][0]["address"] == "n3", "{spec}");
    then_one_change(&lab, spec, |spec| spec["spec"]["totem"]["tokenMillis"] = json!(4000))
}

/// corosync 3 runs the ring of a Proxmox VE 5 configuration as knet link 0.
#[test]
#[ignore = "runs with cargo xtask test --all"]
fn adopts_a_proxmox_ve_5_configuration() -> Result<()> {
    let old = plain(2, |n| format!("10.50.0.{n}"), "")
        .replace("  link_mode: passive\n", "")
        .replace("ipv4-6", "ipv4")
        .replace("linknumber: 0", "bindnetaddr: 10.50.0.1\n    ringnumber: 0");
    let lab = built("oldstyle", 2, &old)?;
    let spec = adopted(&lab)?;
    then_one_change(&lab, spec, |spec| spec["spec"]["links"][0]["priority"] = json!(5))?;
    let text = current_conf(&lab)?;
    ensure!(text.matches("interface {").count() == 1 && text.contains("ringnumber: 0"), "{text}");
    ensure!(text.contains("knet_link_priority: 5"), "{text}");
    Ok(())
}

/// Starts a lab, builds a cluster from `conf` without the operator, and waits until all agents
/// report it.
pub fn built(name: &str, hosts: u8, conf: &str) -> Result<Lab> {
    let lab = Lab::up(Options { hosts, ..Options::scenario(name) }, &mut |_| ())?;
    form(&lab, &names(&lab), conf)?;
    wait_until(SOON, "a cluster that every agent reports", || {
        reported(&lab, hosts).map_err(|error| format!("{error:#}"))
    })?;
    Ok(lab)
}

/// Builds a cluster of n1 and other hosts from `conf`, and waits until all of them are in it.
pub fn form(lab: &Lab, names: &[&str], conf: &str) -> Result<()> {
    let hosts = names.iter().map(|name| lab.host(name)).collect::<Result<Vec<_>>>()?;
    let first = lab.host("n1")?;
    first.sh("corosync-keygen -l -k /etc/corosync/authkey && chmod 0400 /etc/corosync/authkey")?;
    let key = first.run(&["base64", "-w0", "/etc/corosync/authkey"])?;
    for host in &hosts {
        if host.name() != "n1" {
            // A joining node discards its database and receives the cluster's.
            let script = format!(
                "systemctl stop pve-cluster && rm -f /var/lib/pve-cluster/config.db* && echo {} | \
                 base64 -d > /etc/corosync/authkey && chmod 0400 /etc/corosync/authkey",
                key.trim()
            );
            host.sh(&script)?;
            host.write_file("/etc/corosync/corosync.conf", conf.as_bytes(), 0o644)?;
        }
    }
    first.write_file("/root/corosync.conf", conf.as_bytes(), 0o644)?;
    first.sh("cp /root/corosync.conf /etc/pve/corosync.conf")?;
    for host in &hosts {
        host.sh("systemctl restart pve-cluster && systemctl start corosync")?;
    }
    let joined = format!(
        "corosync-quorumtool -s | grep '^Nodes: *{}$'; test -e /etc/pve/corosync.conf; \
         {WRITES}",
        names.len()
    );
    for host in &hosts {
        wait_until(SOON, "a writable /etc/pve with all members", || {
            host.sh(&joined).map_err(|error| format!("{error:#}"))
        })?;
    }
    // `pvecm add` ends with this. Without it, a node serves no certificate of the cluster.
    let finish = "pvecm updatecerts; systemctl reload-or-restart pvedaemon pveproxy";
    hosts.iter().try_for_each(|host| host.sh(finish).map(drop))
}

fn names(lab: &Lab) -> Vec<&str> {
    lab.hosts().iter().map(pvecm_e2e::Host::name).collect()
}

/// Checks that each host reports the full membership, identical files and a writable /etc/pve.
fn reported(lab: &Lab, hosts: u8) -> Result<()> {
    for host in lab.hosts() {
        let object = get(lab, &["pvehost", host.name()])?;
        let status = &object["status"];
        let members = status["membership"]["members"].as_array().map_or(0, Vec::len);
        let files = &status["files"];
        let quorum = &status["quorum"]["quorate"];
        let same = files["pmxcfs"]["digest"] == files["disk"]["digest"];
        let runs = status["running"]["configVersion"] == 7 && status["pmxcfs"]["writable"] == true;
        let is_complete = members == usize::from(hosts) && *quorum == true && same && runs;
        let linked = status["linkFaults"].as_array().is_none_or(Vec::is_empty);
        ensure!(is_complete && linked, "{}: {status}", host.name());
        let connected = kubectl(
            lab,
            &[
                "wait",
                &format!("pvehost/{}", host.name()),
                "--for=condition=Connected",
                "--timeout=1s",
            ],
        );
        connected?;
    }
    Ok(())
}

/// Runs `import`. Returns whether it succeeded, and its output.
pub fn import(lab: &Lab) -> Result<(bool, String)> {
    let admin = lab.control_plane()?.kubeconfig();
    let output = plugin(lab, &admin, &["import", CLUSTER, "--namespace", "pve"])?;
    ensure!(output.stderr.is_empty(), "{output:?}");
    Ok((output.success(), output.stdout))
}

/// Waits until `import` succeeds and prints `phrase`. Applies the spec, and checks that this
/// changes nothing on these nodes.
pub fn adopt_nodes(lab: &Lab, nodes: &[&str], phrase: &str) -> Result<Value> {
    let text = wait_until(SOON, &format!("an import with `{phrase}`"), || match import(lab) {
        Ok((true, text)) if text.contains(phrase) => Ok(text),
        other => Err(format!("{other:?}")),
    })?;
    println!("{text}");
    let before = footprint(lab, nodes)?;
    let object: Value = pvecm_crds::yaml::read(&text).context("no object is printed")?;
    apply(lab, &object)?;
    wait_ready(lab, SOON)?;
    ensure!(changes(lab)?.is_empty(), "a change was made: {:?}", changes(lab)?);
    ensure!(footprint(lab, nodes)? == before, "a file of corosync has changed");
    Ok(object)
}

/// Edits /etc/pve/corosync.conf on n1 as an administrator would, and raises its version.
pub fn edit_by_hand(lab: &Lab, change: impl FnOnce(&str) -> String) -> Result<()> {
    let n1 = lab.host("n1")?;
    let text = change(&n1.run(&["cat", "/etc/pve/corosync.conf"])?);
    let document = Document::parse(text.as_bytes());
    let version = document.version().context("corosync.conf has no version")?.next();
    n1.write_file("/root/edited.conf", &edit::set_version(&document, version)?.to_bytes(), 0o640)?;
    n1.sh("cd /etc/pve && cat /root/edited.conf > corosync.conf.new && mv corosync.conf.new \
           corosync.conf")?;
    wait_until(SOON, "the edit to be reloaded", || match cmap(lab, "n1", "totem.config_version") {
        Ok(running) if running == version.to_string() => Ok(()),
        other => Err(format!("{other:?}")),
    })
}

/// Restarts corosync on each node in turn. It must come back, and the others must keep quorum.
/// `is_settled` waits for anything else that the next restart needs.
pub fn each_survives_a_restart(
    lab: &Lab,
    nodes: &[&str],
    is_settled: impl Fn() -> Result<()>,
) -> Result<()> {
    let joined = format!("corosync-quorumtool -s | grep '^Nodes: *{}$' && {WRITES}", nodes.len());
    for node in nodes {
        let host = lab.host(node)?;
        let began = now_ms();
        host.run(&["systemctl", "restart", "corosync"])?;
        wait_until(SOON, &format!("{node} to rejoin"), || {
            host.sh(&joined).map_err(|error| format!("{error:#}"))
        })?;
        is_settled()?;
        for other in nodes.iter().filter(|other| *other != node) {
            let gaps = record(lab, other)?.quorum_gaps(began, now_ms());
            ensure!(gaps.is_empty(), "{other} lost quorum while {node} restarted: {gaps:?}");
        }
    }
    Ok(())
}

/// Imports and applies the spec, and checks that no file changed on any host.
pub fn adopted(lab: &Lab) -> Result<Value> {
    let before = footprint(lab, &names(lab))?;
    let began = now_ms();
    let (possible, text) = import(lab)?;
    ensure!(possible, "the import was refused:\n{text}");
    println!("{text}");
    ensure!(footprint(lab, &names(lab))? == before, "the import itself wrote something");
    let object: Value = pvecm_crds::yaml::read(&text).context("no object is printed")?;
    apply(lab, &object)?;
    wait_ready(lab, SOON)?;
    // A single check could miss a change after Ready. The hosts' recorders log every
    // `config_version`.
    let until = now_ms() + u64::try_from(QUIET_PERIOD.as_millis())?;
    wait_until(2 * QUIET_PERIOD, "three more heartbeats", || {
        if now_ms() >= until { Ok(()) } else { Err("not yet".to_owned()) }
    })?;
    ensure!(changes(lab)?.is_empty(), "a change was made: {:?}", changes(lab)?);
    let after = footprint(lab, &names(lab))?;
    ensure!(after == before, "bytes changed:\n{before}\n{after}");
    for host in lab.hosts() {
        let versions = record(lab, host.name())?.config_versions(began, now_ms());
        ensure!(versions.is_empty(), "{} saw another version: {versions:?}", host.name());
    }
    assert_undisturbed(lab, began)?;
    println!("adopted, not one byte changed");
    Ok(object)
}

/// Returns the digest, modification time, owner and mode of every cluster file on these hosts.
pub fn footprint(lab: &Lab, names: &[&str]) -> Result<String> {
    let mut all = String::new();
    for name in names {
        let host = lab.host(name)?;
        let output = host.sh("for f in /etc/pve/corosync.conf $(find /etc/corosync -type f | \
                               sort); do sha256sum $f; stat -c '%n %Y %s %a %U' $f; done")?;
        all.push_str(&format!("{}\n{output}\n", host.name()));
    }
    Ok(all)
}

fn then_one_change(lab: &Lab, mut spec: Value, edit: impl FnOnce(&mut Value)) -> Result<()> {
    let began = now_ms();
    spec["spec"]["rollout"]["confirmTimeoutSeconds"] = json!(10);
    edit(&mut spec);
    apply(lab, &spec)?;
    wait_ready(lab, SOON)?;
    let outcome = changes(lab)?.last().map(|change| change["status"]["outcome"].clone());
    ensure!(outcome == Some(json!("Succeeded")), "{outcome:?}");
    assert_undisturbed(lab, began)
}
