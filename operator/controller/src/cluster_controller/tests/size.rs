//! The status of the largest cluster.

use super::freshness::reconciled_by;
use super::quorum::text;
use super::*;

/// The most bytes that etcd stores for an object.
const LIMIT: usize = 3 << 19;

/// Each guest has the longest ID and a problem, and runs on two nodes.
#[tokio::test]
async fn the_status_of_64_nodes_with_20_000_guests_fits_the_api_server() {
    let server = world();
    let names: Vec<String> = (1..=64).map(|n| format!("n{n}")).collect();
    edit(&server, "pveclusters/prod", |cluster| {
        cluster["spec"]["nodes"] = names.iter().map(|name| json!({"name": name})).collect();
    });
    let text = text(64, "");
    let file = json!({"version": 3, "digest": digest(&text), "text": text});
    for (n, name) in (1..).zip(&names) {
        let of_node = |n: u32| (0..313).map(move |guest| 999_000_000 + 1000 * (n % 64) + guest);
        let guests: Vec<u32> = of_node(n).collect();
        let running: Vec<u32> = of_node(n).chain(of_node(n + 1)).collect();
        let need = |guest: &u32| json!({"kind": "Bridge", "name": format!("br{guest}"), "guests": [guest]});
        let needs: Vec<Value> = guests.iter().take(255).map(need).collect();
        let own = json!({"name": name, "guests": guests, "startedByHa": guests, "needs": needs});
        let mut member = host(name);
        merge(
            &mut member["status"],
            json!({
                "cluster": claim_of("u-1"), "files": {"pmxcfs": file, "disk": file}, "guests": guests,
                "addresses": [{"interface": "eth0", "cidr": format!("10.0.0.{n}/24")}],
                "running": {"configVersion": 3},
                "membership": {"ringId": "1.f", "members": (1..=64).collect::<Vec<u32>>(), "localNodeId": n},
                "quorum": {"quorate": true, "expectedVotes": 64, "totalVotes": 64, "quorumVotes": 33},
                "health": {"runningGuests": running, "guestTable": {"interfaces": [], "nodes": [own]}},
            }),
        );
        server.lock().unwrap().put("pvehosts", member);
    }
    let context = context(&server, Leadership::always());
    for name in &names {
        context.beats.saw(&HostKey::new("pve", name), &lease(), false);
    }
    let status = json!(reconciled_by(&server, context).await).to_string();
    assert!(status.contains("n64") && status.len() < LIMIT / 2, "{} bytes", status.len());
}
