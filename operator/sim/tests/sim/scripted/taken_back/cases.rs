//! An edit for every field of the specs, and what happens when it is taken back.

use pvecm_sim::model::qnetd_network_address;
use serde_json::{Value, json};

/// What follows when the commit before an edit is applied again.
#[derive(Debug, Clone, Copy)]
pub enum Then {
    /// The edit has not changed the hosts.
    NoTrace,
    /// The earlier spec states the earlier state, so the hosts return to it.
    Returns,
    /// The status names these fields. With `Revert`, the hosts return.
    Reverts(&'static [&'static str]),
    /// The status names these fields, also with `Revert`.
    Stays(&'static [&'static str]),
    /// The request was carried out, and its counter is ignored from then on.
    Done,
    /// The cluster is stalled, and its message has this text.
    Stalls(&'static str),
}

#[derive(Debug)]
pub struct Case {
    /// The edits of the first commit that the case starts from.
    pub given: Value,
    pub edit: Value,
    pub then: Then,
}

fn case(edit: Value, then: Then) -> Case {
    Case { given: json!({}), edit, then }
}

pub fn totem_and_logging() -> Vec<Case> {
    let one_link = json!({"cluster/links": [{"number": 0, "network": "10.0.0.0/24"}]});
    let without_link_0 = json!({"cluster/links": [{"number": 1, "network": "10.0.1.0/24"}]});
    let token =
        || case(json!({"cluster/totem/tokenMillis": 5000}), Then::Reverts(&["totem.tokenMillis"]));
    let udpu = json!({"transport": "Udpu", "crypto": {"cipher": "None", "hash": "None"}});
    vec![
        token(),
        Case { given: without_link_0, ..token() },
        case(
            json!({"cluster/totem": {"tokenCoefficientMillis": 300, "consensusMillis": 9000}}),
            Then::Reverts(&["totem.consensusMillis", "totem.tokenCoefficientMillis"]),
        ),
        case(json!({"cluster/totem/mtuBytes": 1300}), Then::Reverts(&["totem.mtuBytes"])),
        case(
            json!({"cluster/totem/compression": {"model": "Zlib", "thresholdBytes": 200, "level": 3}}),
            Then::Reverts(&[
                "totem.compression.level",
                "totem.compression.model",
                "totem.compression.thresholdBytes",
            ]),
        ),
        case(
            json!({"cluster/totem/crypto": {"cipher": "AES128", "hash": "SHA512"}}),
            Then::Reverts(&["totem.crypto"]),
        ),
        case(json!({"cluster/totem/linkMode": "Active"}), Then::Reverts(&["totem.linkMode"])),
        case(json!({"cluster/totem/ipVersion": "IPv4"}), Then::Reverts(&["totem.ipVersion"])),
        Case {
            given: one_link,
            ..case(
                json!({"cluster/totem": udpu}),
                Then::Reverts(&["totem.crypto", "totem.transport"]),
            )
        },
        case(json!({"cluster/totem/keyGeneration": 1}), Then::Done),
        case(
            json!({"cluster/logging": {"debug": "Enabled", "toSyslog": false, "syslogPriority": "Err"}}),
            Then::Reverts(&["logging.debug", "logging.syslogPriority", "logging.toSyslog"]),
        ),
    ]
}

pub fn links_and_transfers() -> Vec<Case> {
    let link = |number: u8, network: u8| json!({"number": number, "network": format!("10.0.{network}.0/24")});
    let unlisted = |case| Case { given: json!({"cluster/links": null}), ..case };
    let insecure =
        json!({"type": "Insecure", "unencryptedTraffic": "Accepted", "network": "10.0.2.0/24"});
    let mut cases = vec![
        case(json!({"cluster/links/0/priority": 9}), Then::Reverts(&["links[0].priority"])),
        unlisted(case(
            json!({"cluster/links": [link(0, 0), {"number": 1, "network": "10.0.1.0/24", "port": 5500, "pongCount": 3}]}),
            Then::Reverts(&["links[1].pongCount", "links[1].port"]),
        )),
        case(
            json!({"cluster/links/1/pingIntervalMillis": 300, "cluster/links/1/pingTimeoutMillis": 900,
                "cluster/links/1/pingPrecision": 1024}),
            Then::Reverts(&[
                "links[1].pingIntervalMillis",
                "links[1].pingPrecision",
                "links[1].pingTimeoutMillis",
            ]),
        ),
        case(json!({"cluster/links/1/network": "10.0.2.0/24"}), Then::Returns),
        case(json!({"cluster/links": [link(0, 0), link(1, 1), link(2, 2)]}), Then::Returns),
        unlisted(case(
            json!({"cluster/links": [link(0, 0), link(1, 3), link(2, 2)]}),
            Then::Stays(&["links[1].network", "links[2]"]),
        )),
        case(json!({"cluster/nodes/2/votes": 2}), Then::Reverts(&["nodes[n3].votes"])),
        case(
            json!({"cluster/migration": insecure, "cluster/replication": insecure}),
            Then::Reverts(&[
                "migration.network",
                "migration.type",
                "replication.network",
                "replication.type",
            ]),
        ),
        Case {
            given: json!({"cluster/migration": {"type": "Secure"}}),
            ..case(
                json!({"cluster/migration/network": "10.0.2.0/24"}),
                Then::Reverts(&["migration.network"]),
            )
        },
    ];
    let addresses = |node: u8| json!([{"link": 1, "address": format!("10.0.2.{node}")}]);
    cases.push(unlisted(case(
        json!({"cluster/nodes/0/addresses": addresses(1), "cluster/nodes/1/addresses": addresses(2),
            "cluster/nodes/2/addresses": addresses(3)}),
        Then::Stays(&[
            "nodes[n1].addresses[1].address",
            "nodes[n2].addresses[1].address",
            "nodes[n3].addresses[1].address",
        ]),
    )));
    cases
}

pub fn qdevice() -> Vec<Case> {
    let managed = json!({"cluster/quorum/device": {"type": "Managed", "hostRef": {"name": "n4"},
        "address": qnetd_network_address(3), "algorithm": "LMS"}});
    // The simulation has no Secrets, so this QDevice is never set up.
    let external = json!({"cluster/quorum/device": {"type": "External", "address": "10.9.0.9",
        "algorithm": "LMS", "certificatesSecretRef": {"name": "qnetd"}}});
    vec![
        case(managed.clone(), Then::Reverts(&["quorum.device"])),
        Case {
            given: managed,
            ..case(json!({"cluster/quorum/device/certificateGeneration": 1}), Then::Done)
        },
        case(external, Then::NoTrace),
    ]
}

pub fn host_edits() -> Vec<Case> {
    let own = json!([{"network": "10.0.5.0/24", "name": "eth5", "address": "10.0.5.3"}]);
    let other_links = json!({"cluster/links": [{"number": 1, "network": "10.0.1.0/24"}]});
    vec![
        case(
            json!({"cluster/networks": [{"network": "10.0.5.0/24", "interface": "eth5", "mtuBytes": 1400}],
                "cluster/nodes/2/interfaces": own}),
            Then::Stays(&["networks[10.0.5.0/24]", "networks[10.0.5.0/24].mtuBytes"]),
        ),
        Case {
            given: other_links,
            ..case(
                json!({"cluster/management": {"network": "10.0.4.0/24", "gateway": "10.0.4.254"},
                    "cluster/nodes/2/managementAddress": "10.0.4.3"}),
                Then::Stays(&[
                    "management.gateway",
                    "management.network",
                    "nodes[n3].managementAddress",
                ]),
            )
        },
        case(
            json!({"cluster/nodes/2/name": "r3", "cluster/nodes/2/previousName": "n3",
                "cluster/nodes/2/hostRef": {"name": "n3"}}),
            Then::Stalls("r3"),
        ),
    ]
}

/// These fields steer the operator and the agents, or must agree with the cluster.
pub fn policies() -> Vec<Case> {
    let rollout = json!({"approval": "Manual", "maxRisk": "Outage", "highAvailability": "Disarm",
        "confirmTimeoutSeconds": 20, "drift": "Report", "removal": "CleanReferences",
        "removedSettings": "Keep", "paused": true});
    let repairs = json!({"enabled": true, "chosenConfig": "0123456789ab", "keepLost": ["a"], "keepCurrent": ["b"],
        "restoreGuests": ["100-c"], "reissueAuthority": true});
    let edits = [
        json!({"cluster/rollout": rollout, "cluster/deletionPolicy": "Dissolve", "cluster/repairs": repairs}),
        json!({"cluster/clusterName": "prod", "cluster/nodes/2/nodeId": 3,
            "cluster/links/1/limits": {"roundTripMillis": 20, "lossPercent": 2}}),
        // knet ignores the keys that this removes, and the file has none.
        json!({"cluster/totem/obsoleteKeys": "Remove"}),
        json!({"cluster/notifications": {"enabled": true, "delaySeconds": 60},
            "cluster/fileHistory": {"enabled": false, "maxAgeDays": 7, "maxSizeMiB": 64},
            "cluster/outsideCopy": {"enabled": true, "storage": "nas", "recipient": format!("age1{}", "q".repeat(58)), "keepDaily": 7},
            "cluster/acceptedRisks": ["SingleLink"], "cluster/acceptedUses": ["/etc/fstab"],
            "cluster/acceptedProblems": [{"code": "SshStopped", "node": "n1"},
                {"code": "NodeCrashed", "at": "2026-01-01T00:00:00Z"}]}),
        json!({"host/paused": true, "host/importGuests": true, "host/acceptedLosses": ["alias/web"],
            "host/afterRemoval": "LiveAlone", "host/sharedStorages": ["nfs"]}),
        json!({"host/role": "Witness"}),
        json!({"cluster/maintenanceRun": {"generation": 1, "kind": "Upgrade", "nodes": ["n1"], "timeoutSeconds": 60,
            "options": {"allowQuorumLoss": true, "allowRestart": true, "allowShutdown": true, "ignoreCeph": true,
                "noHa": true, "noMigration": true, "noNoout": true, "withLocalDisks": true}}}),
        json!({"host/absence": {"kind": "Away", "because": "new board", "until": "2100-01-01T00:00:00Z"}}),
        json!({"host/measure": 3, "host/testNotification": 2, "host/rehearsal": {"request": 1, "intent": {}}}),
    ];
    edits.map(|edit| case(edit, Then::NoTrace)).into()
}
