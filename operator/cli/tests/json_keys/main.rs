//! `--output json` keeps every key that the previous version printed. The built plugin runs on sample files and on the
//! objects that the previous version stored.

#![expect(clippy::unwrap_used, reason = "a test ends at the first thing that goes wrong")]

mod server;

use std::fs;
use std::path::Path;
use std::process::Command;

use pvecm_compat::{PREVIOUS, assert_kept, names, stored};
use pvecm_crds::yaml;
use serde_json::{Value, json};
use tempfile::TempDir;

/// Each command with the arguments that together bring out all of its keys.
const RUNS: [(&str, &[&str]); 12] = [
    ("conf show", &["device.conf", "odd.conf", "invalid.conf"]),
    ("conf lint", &["trap.conf"]),
    ("conf lint --explain", &["comment-in-value"]),
    (
        "conf diff",
        &["corosync.conf odd.conf", "odd.conf corosync.conf", "corosync.conf ring-pair.conf"],
    ),
    (
        "conf edit",
        &["corosync.conf --set totem.token=5000", "invalid.conf --set totem.netmtu=1400"],
    ),
    ("conf convert", &["ring-pair.conf --to knet", "trap.conf --to knet"]),
    ("explain", &["prod", "external"]),
    ("explain --reason", &["NotQuorate"]),
    ("plan", &["prod"]),
    ("status", &["prod"]),
    ("status --links", &["prod --measure"]),
    ("whatif", &["prod", "--conf odd.conf --lose n1", "--conf two-node.conf", "--conf split.conf"]),
];

/// Commands that print API objects, whose fields are in the list of CRD fields.
const OBJECTS: [&str; 3] = ["hosts", "history prod", "import prod --conf corosync.conf"];

/// Differs from the sample corosync.conf in nodes, ids, addresses, links and encryption, and has an unknown key.
const ODD: &str = "nodelist {
  node {
    name: n1
    nodeid: 1
    ring0_addr: 10.0.0.11
    ring2_addr: 10.0.2.1
  }
  node {
    name: n2
    nodeid: 7
    ring0_addr: 10.0.0.2
    ring2_addr: 10.0.2.2
  }
  node {
    name: n4
    nodeid: 4
    ring0_addr: 10.0.0.4
    ring2_addr: 10.0.2.4
  }
}
quorum {
  provider: corosync_votequorum
  last_man_standing: 1
}
totem {
  cluster_name: prod
  config_version: 8
  unknown_key: 1
  version: 2
}
";

/// A directory with the samples and a kubeconfig for a server that has the stored objects.
fn directory() -> TempDir {
    let directory = TempDir::new().unwrap();
    let write = |name: &str, text: &str| fs::write(directory.path().join(name), text).unwrap();
    let samples = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/offline/samples");
    for sample in fs::read_dir(samples).unwrap().map(Result::unwrap) {
        fs::copy(sample.path(), directory.path().join(sample.file_name())).unwrap();
    }
    write("odd.conf", ODD);
    write("invalid.conf", &ODD.replace("unknown_key: 1", "token: soon"));
    write("split.conf", &ODD.replace("last_man_standing: 1", "two_node: 1"));
    let list: Value = yaml::read(&stored(PREVIOUS, "objects.yaml")).unwrap();
    let mut objects = list["items"].as_array().unwrap().clone();
    for host in objects.iter_mut().filter(|object| object["kind"] == "PveHost") {
        // The stored measurements then count as the answer to the plugin's request.
        host["spec"]["measure"] = 0.into();
    }
    let kubeconfig = json!({
        "current-context": "test",
        "clusters": [{"name": "test", "cluster": {"server": format!("http://{}", server::serve(objects))}}],
        "contexts": [{"name": "test", "context": {"cluster": "test", "namespace": "pve"}}],
    });
    write("kubeconfig", &kubeconfig.to_string());
    directory
}

/// The JSON that the plugin prints for a command line.
fn printed(directory: &TempDir, line: &str) -> Value {
    let mut plugin = Command::new(env!("CARGO_BIN_EXE_kubectl-pvecm"));
    plugin.args(line.split(' ')).args(["--output", "json", "--kubeconfig", "kubeconfig"]);
    let output = plugin.current_dir(directory).env_clear().output().unwrap();
    let errors = String::from_utf8_lossy(&output.stderr);
    serde_json::from_slice(&output.stdout).map_err(|_| format!("`{line}`: {errors}")).unwrap()
}

#[test]
fn json_output_keeps_its_keys() {
    let directory = directory();
    let mut present = Vec::new();
    for (command, runs) in RUNS {
        for arguments in runs {
            let output = printed(&directory, &format!("{command} {arguments}"));
            present.extend(names::keys(&format!("{command}: "), &output));
        }
    }
    for command in OBJECTS {
        let keys = names::keys(&format!("{command}: "), &printed(&directory, command));
        present.extend(keys.into_iter().filter(|key| key.matches('.').count() <= 2));
    }
    assert_kept("json-keys", present);
}
