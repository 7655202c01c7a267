//! What a new user types either does what was meant, or says why it does not.

use serde_json::json;

use crate::plugin::Plugin;
use crate::server::{Server, one_cluster};

#[test]
fn a_witness_for_three_nodes_is_questioned_before_anything_is_installed() {
    let mut objects = one_cluster();
    objects[0]["spec"]["quorum"] = json!({});
    let server = Server::with(objects);
    let output = Plugin::new(&server.url()).run("qdevice add w1");
    assert_eq!(output.code, Some(1), "{output:?}");
    assert!(output.stderr.starts_with("3 nodes need no witness"), "{output:?}");
    assert!(server.take_requests().iter().all(|request| request.method == "GET"));
}

#[test]
fn a_network_that_has_a_link_gets_no_second_one() {
    let plugin = Plugin::new(&Server::with(one_cluster()).url());
    let output = plugin.run("link add 10.0.0.0/24 --dry-run -o yaml");
    assert!(output.stderr.contains("link 0 uses 10.0.0.0/24 already"), "{output:?}");
    assert_eq!(output.success().matches(" number: ").count(), 2);
}
