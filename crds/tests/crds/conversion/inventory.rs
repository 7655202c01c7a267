//! An empty list of guests means "none" only if the agent could read /etc/pve.

use pvecm_core::pve::inventory::InventoryState;

use super::*;

#[test]
fn guests_are_unknown_unless_etc_pve_was_read() {
    let pmxcfs = |mounted| json!({ "mounted": mounted, "writable": false });
    for (status, state) in [
        (json!({}), InventoryState::NotMounted),
        (json!({ "pmxcfs": pmxcfs(false) }), InventoryState::NotMounted),
        (json!({ "pmxcfs": pmxcfs(true), "guestsUnknown": true }), InventoryState::Unreadable),
        (json!({ "pmxcfs": pmxcfs(true) }), InventoryState::Read),
    ] {
        let name = host("n1");
        let object = reporting(&status);
        let cluster = observed([(&name, &object, true)], &[], ("u1", NOW)).expect("a view");
        assert_eq!(cluster.hosts[&name].inventory_state, state, "{status}");
    }
}

#[test]
fn the_members_report_the_guests_of_a_stopped_node() {
    let files = json!({ "disk": { "version": 7, "digest": "0".repeat(64) } });
    let pmxcfs = json!({ "mounted": false, "writable": false });
    let stopped = reporting(&json!({ "hostname": "n2", "pmxcfs": pmxcfs, "files": files }));
    let quorum = json!({ "quorate": true, "expectedVotes": 3, "totalVotes": 2, "quorumVotes": 2 });
    let missing = json!([{ "name": "n2", "guests": [101] }]);
    let member = reporting(&json!({ "hostname": "n1", "quorum": quorum, "missing": missing }));
    let one = host("n1");
    let two = host("n2");
    let hosts = [(&one, &member, true), (&two, &stopped, true)];
    let cluster = observed(hosts, &[], ("u1", NOW)).expect("a view");
    assert_eq!(*cluster.hosts[&two].inventory().expect("an inventory").guests, [101].into());
}
