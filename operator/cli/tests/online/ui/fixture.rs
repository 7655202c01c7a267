//! The objects of a healthy, measured cluster `pve/prod` of any size. Its change `prod-7` waits
//! for approval.

use pvecm_core::ids::Digest;
use pvecm_crds::host::GuestChange;
use serde_json::{Value, json};

/// The cluster, its change, and the hosts n1, n2, ...
pub fn objects(nodes: u32, links: u32) -> Vec<Value> {
    let size = Size { nodes, links };
    [size.cluster(), size.change()].into_iter().chain(size.ids().map(|id| size.host(id))).collect()
}

/// Spreads running guests over the hosts. Each host reports as many changes as it may.
pub fn add_guests(objects: &mut [Value], guests: u32) {
    let hosts = &mut objects[2..];
    let count = hosts.len();
    let change = |id: u32| {
        json!({"guest": id, "name": format!("web-{id}"), "node": "n1", "kind": "Changed",
               "time": "2026-01-01T00:00:00Z", "settings": ["cores", "memory"],
               "restore": {"id": format!("{id}-0123456789ab"), "settings": ["cores", "memory"]}})
    };
    for (at, host) in hosts.iter_mut().enumerate() {
        let own = array((100..100 + guests).skip(at).step_by(count), Value::from);
        let changes = array((100..100 + guests).take(GuestChange::MOST), change);
        host["status"]["health"] = json!({"runningGuests": own, "guestChanges": changes,
            "pveVersion": "9.1.1", "bootedAt": "2026-01-01T12:00:00Z"});
        host["status"]["guests"] = own;
    }
}

#[derive(Clone, Copy)]
struct Size {
    nodes: u32,
    links: u32,
}

impl Size {
    fn ids(self) -> impl Iterator<Item = u32> {
        1..=self.nodes
    }

    fn cluster(self) -> Value {
        let node = |id: u32| {
            let address = |link| json!({"link": link, "address": format!("10.{link}.0.{id}")});
            json!({"name": format!("n{id}"), "nodeId": id, "votes": 1, "online": true,
                   "addresses": array(0..self.links, address)})
        };
        let link = |link| json!({"number": link, "network": format!("10.{link}.0.0/24")});
        let needed = self.nodes / 2 + 1;
        let spec = json!({"nodes": array(self.ids(), |id| json!({"name": format!("n{id}")})),
                          "links": array(0..self.links, link), "rollout": {"approval": "Manual"}});
        let status = json!({
            "observedGeneration": 1, "configVersion": 7, "nodes": array(self.ids(), node),
            "quorum": {"present": self.nodes, "expected": self.nodes, "needed": needed,
                       "failuresSurvived": self.nodes - needed},
            "conditions": [condition("Quorate", "True", "Quorate"),
                           condition("Ready", "False", "WaitingForApproval")],
        });
        object("PveCluster", "prod", "u-1", &spec, &status)
    }

    fn change(self) -> Value {
        let member = |id| json!({"nodeId": id, "host": format!("n{id}")});
        let stage = json!({"summary": "Raise the token timeout", "risk": "Live", "course": "Write",
                           "group": array(self.ids(), member), "confirmTimeoutSeconds": 30,
                           "config": self.file(8, "  token: 5000\n")});
        let parent = json!({"configVersion": 7, "digest": self.file(7, "")["digest"]});
        let plan = json!({"generation": 1, "summary": "Set totem.token to 5000", "risk": "Live",
                          "parent": parent, "stages": [stage]});
        let spec = json!({"clusterRef": {"name": "prod", "uid": "u-1"}, "number": 7, "plan": plan});
        object("PveChange", "prod-7", "c-7", &spec, &json!({}))
    }

    fn host(self, id: u32) -> Value {
        let peers = |link| self.ids().filter(move |peer| *peer != id).map(move |peer| (link, peer));
        let path = |(link, peer): (u32, u32)| {
            json!({"link": link, "nodeId": peer, "class": "Good", "p50Micros": 200 + 10 * peer,
                   "p99Micros": 900, "worstMicros": 1200, "lossPerMille": 0, "pathMtuBytes": 1500})
        };
        let address = |link| {
            let cidr = format!("10.{link}.0.{id}/24");
            json!({"interface": format!("eth{link}"), "cidr": cidr})
        };
        let name = format!("n{id}");
        let file = self.file(7, "");
        let status = json!({
            "hostname": name, "protocolLevel": 1, "cluster": {"name": "prod", "uid": "u-1"},
            "conditions": [condition("Connected", "True", "HeartbeatFresh")],
            "addresses": array(0..self.links, address),
            "files": {"pmxcfs": file, "disk": {"version": 7, "digest": file["digest"]}},
            "running": {"configVersion": 7}, "pmxcfs": {"mounted": true, "writable": true},
            "membership": {"ringId": "1.f", "localNodeId": id,
                           "members": array(self.ids(), Value::from)},
            "quorum": {"quorate": true, "expectedVotes": self.nodes, "totalVotes": self.nodes,
                       "quorumVotes": self.nodes / 2 + 1},
            "measured": {"request": 1, "ways": array((0..self.links).flat_map(peers), path)},
        });
        object("PveHost", &name, &format!("h-{id}"), &json!({"measure": 1}), &status)
    }

    /// A corosync.conf with these additional lines in `totem`.
    fn file(self, version: u32, totem: &str) -> Value {
        let mut text = "nodelist {\n".to_owned();
        for id in self.ids() {
            text.push_str(&format!("  node {{\n    name: n{id}\n    nodeid: {id}\n"));
            text.extend((0..self.links).map(|n| format!("    ring{n}_addr: 10.{n}.0.{id}\n")));
            text.push_str("  }\n");
        }
        text.push_str(&format!(
            "}}\nquorum {{\n  provider: corosync_votequorum\n}}\ntotem {{\n  cluster_name: prod\n  \
             config_version: {version}\n  secauth: on\n{totem}  version: 2\n}}\n"
        ));
        json!({"version": version, "digest": Digest::of(text.as_bytes()).to_string(), "text": text})
    }
}

fn array<T>(items: impl Iterator<Item = T>, to_json: impl Fn(T) -> Value) -> Value {
    items.map(to_json).collect()
}

fn object(kind: &str, name: &str, uid: &str, spec: &Value, status: &Value) -> Value {
    let metadata = json!({"name": name, "namespace": "pve", "uid": uid, "generation": 1});
    json!({"apiVersion": "pvecm.io/v1alpha1", "kind": kind, "metadata": metadata, "spec": spec,
           "status": status})
}

fn condition(kind: &str, status: &str, reason: &str) -> Value {
    json!({"type": kind, "status": status, "reason": reason, "message": "the message",
           "lastTransitionTime": "2026-01-01T00:00:00Z"})
}
