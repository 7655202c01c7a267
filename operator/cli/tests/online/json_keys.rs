//! `--output json` keeps every key that the previous version printed. The plugin runs on sample
//! files and on the objects that the previous version stored.

use pvecm_compat::{assert_kept, names};
use serde_json::Value;

use crate::plugin::Plugin;
use crate::server::{Server, stored_objects};

/// Each command with the arguments that together make it print all of its JSON keys.
const RUNS: [(&str, &[&str]); 14] = [
    ("check", &[""]),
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
    ("status --history", &["prod"]),
    ("status --links", &["prod --measure"]),
    ("whatif", &["prod", "--conf odd.conf --lose n1", "--conf two-node.conf", "--conf split.conf"]),
];

/// Commands that print API objects, whose fields are in the list of CRD fields.
const OBJECTS: [&str; 3] = ["hosts", "history prod", "import prod --conf corosync.conf"];

/// Differs from the sample corosync.conf in nodes, ids, addresses, links and encryption, and has an
/// unknown key.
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

/// A plugin with the sample files, for a server that has the stored objects.
fn plugin() -> Plugin {
    let plugin = Plugin::new(&Server::with(stored_objects()).url());
    plugin.write("odd.conf", ODD);
    plugin.write("invalid.conf", &ODD.replace("unknown_key: 1", "token: soon"));
    plugin.write("split.conf", &ODD.replace("last_man_standing: 1", "two_node: 1"));
    plugin
}

/// The comparison of n1 with a copy that is in no cluster and defines an alias differently.
fn merge_check_output() -> Value {
    let objects = stored_objects();
    let named = |name: &str| objects.iter().find(|object| object["metadata"]["name"] == name);
    let [cluster, member, mut copy] = ["prod", "n1", "n1"].map(|name| named(name).unwrap().clone());
    copy["metadata"]["name"] = "copy".into();
    copy["status"]["cluster"] = Value::Null;
    copy["status"]["catalog"]["definitions"][0]["settings"][0] = "cidr=10.0.5.2".into();
    let plugin = Plugin::new(&Server::with(vec![cluster, member, copy]).url());
    printed(&plugin, "merge-check copy prod")
}

/// The JSON that the plugin prints for a command line.
fn printed(plugin: &Plugin, line: &str) -> Value {
    let output = plugin.run(&format!("{line} --output json"));
    serde_json::from_str(&output.stdout).map_err(|_| format!("`{line}`: {output:?}")).unwrap()
}

#[test]
fn json_output_keeps_its_keys() {
    let plugin = plugin();
    let mut present = Vec::new();
    for (command, runs) in RUNS {
        for arguments in runs {
            let output = printed(&plugin, &format!("{command} {arguments}"));
            present.extend(names::keys(&format!("{command}: "), &output));
        }
    }
    for command in OBJECTS {
        let keys = names::keys(&format!("{command}: "), &printed(&plugin, command));
        present.extend(keys.into_iter().filter(|key| key.matches('.').count() <= 2));
    }
    present.extend(names::keys("merge-check: ", &merge_check_output()));
    // The deeper keys are version numbers.
    let versions = names::keys("version: ", &printed(&plugin, "version"));
    present.extend(versions.into_iter().filter(|key| key.matches('.').count() == 1));
    assert_kept("json-keys", present);
}
