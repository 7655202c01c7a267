//! Tests the conversion between API objects and the types of `pvecm-core`.

mod adoption;
mod datacenter;
mod inventory;
mod qdevice;
mod temporary_votes;

use std::collections::{BTreeMap, BTreeSet};

use jiff::Timestamp;
use pvecm_core::change::{Action, ConfText, Course, Parent, Plan, Probe, Risk, Stage, Tombstone};
use pvecm_core::conf::{
    Cipher, Compression, Hash, IpVersion, LinkMode, LinkOptions, LoggingOptions, TotemOptions,
    Transport,
};
use pvecm_core::ids::{ConfigVersion, Digest, HostName, LinkNumber, NodeId};
use pvecm_core::net::link_quality::Limits;
use pvecm_core::pve::datacenter::{DatacenterWrite, Traffic, Transfer, TransferType};
use pvecm_core::pve::guest_import::GuestImport;
use pvecm_core::pve::references::{Reference, ReferenceKind};
use pvecm_core::situation::observed::Claim;
use pvecm_crds::convert::{
    ConvertError, adopted, desired, host_view, observed, plan_from_core, plan_stages,
    stage_from_core, stage_to_core, was_in_force,
};
use pvecm_crds::host::AfterRemoval;
use pvecm_crds::{PveChange, PveCluster, PveHost, cases, change, yaml};
use serde_json::{Value, json};

const NOW: Timestamp = Timestamp::UNIX_EPOCH;

fn cluster(spec: &Value) -> PveCluster {
    serde_json::from_value(json!({
        "apiVersion": "pvecm.io/v1alpha1", "kind": "PveCluster",
        "metadata": { "name": "prod", "generation": 4 }, "spec": spec,
    }))
    .expect("a cluster")
}

fn refused_field(spec: &Value) -> String {
    desired(&cluster(spec)).expect_err("a refused spec").field
}

fn host(name: &str) -> HostName {
    name.parse().expect("a host name")
}

fn node(id: u32) -> NodeId {
    NodeId::try_from(id).expect("a node id")
}

fn tombstone() -> Tombstone {
    Tombstone {
        name: "n4".parse().expect("a name"),
        node_id: node(4),
        machine_id: Some("0123".to_owned()),
        keeps_key: Some(2),
        lives_alone: true,
    }
}

fn storages() -> BTreeSet<String> {
    ["nfs".to_owned()].into()
}

fn datacenter_write() -> DatacenterWrite {
    let network = Some("10.2.0.0/24".parse().expect("a network"));
    let line = Transfer { kind: TransferType::Insecure, network };
    let lines = [(Traffic::Migration, Some(line)), (Traffic::Replication, None)];
    DatacenterWrite { parent: Digest::of(b""), lines: lines.into() }
}

/// The actions of the plan's second host. They cover those that its first host does not have.
fn of_joiner() -> Vec<Action> {
    vec![
        Action::ReceiveAuthkey { generation: 1 },
        Action::LayAuthkey {},
        Action::Join { tombstones: [tombstone()].into() },
        Action::Sweep(tombstone()),
        Action::CleanReferences {
            node: "n4".parse().expect("a name"),
            references: [Reference {
                kind: ReferenceKind::Storage,
                name: "fast".to_owned(),
                names_others: true,
            }]
            .into(),
        },
        Action::WriteDatacenterConfig(datacenter_write()),
        Action::DisarmHa {},
        Action::ArmHa {},
        Action::RestartCorosync {},
        Action::StopCorosync {},
        Action::LeaveCluster {},
        Action::StopToSeparate { shared_storages: storages() },
        Action::Separate { shared_storages: storages() },
        Action::SetExpectedVotes { votes: 1, dead: [node(2), node(3)].into() },
        Action::Bury(tombstone()),
        Action::RequestCertificate {
            cluster: "prod".parse().expect("a name"),
            authority: "certificate".to_owned(),
            witness: "10.9.0.1".parse().expect("an address"),
            generation: 3,
        },
        Action::RestoreLocalConfig { rejected: Some(Digest::of(b"edited")), unmanaged: true },
        Action::RestoreClusterConfig { rejected: None },
        Action::RejoinCluster { generation: Some(0) },
        Action::CheckImport(GuestImport::of([100, 101].into(), &[])),
        Action::ImportGuests(GuestImport::of([100].into(), &[])),
        Action::TakeCertificate {},
        Action::ImportCertificate {
            cluster: "prod".parse().expect("a name"),
            authority: "certificate".to_owned(),
            witness: "10.9.0.1".parse().expect("an address"),
            generation: 3,
            recipient: "age1x".to_owned(),
        },
        Action::StartDevice {},
        Action::StopDevice {},
        Action::PutDeviceAway {},
    ]
}

fn stage() -> Stage {
    let recipient = "age1x".to_owned();
    let link = LinkNumber::try_from(7).expect("a link");
    Stage {
        summary: "n2 joins".to_owned(),
        risk: Risk::NodeRestart,
        course: Course::Start,
        group: BTreeMap::from([(node(1), host("n1"))]),
        joining: BTreeMap::from([(node(2), host("n2"))]),
        config: ConfText::new(ConfigVersion(5), "totem {\n}\n".to_owned()),
        back: Some(ConfText::new(ConfigVersion(6), "old\n".to_owned())),
        actions: BTreeMap::from([
            (
                host("n1"),
                vec![
                    Action::FormCluster {},
                    Action::SealAuthkey { to: host("n2"), recipient: recipient.clone() },
                    Action::MakeAuthkey { receivers: [(host("n2"), recipient)].into() },
                    Action::ExchangeAuthkey { generation: 2 },
                ],
            ),
            (host("n2"), of_joiner()),
        ]),
        probes: vec![
            Probe::RunningValue { key: "totem.token".to_owned(), value: Some("3000".to_owned()) },
            Probe::RunningValue { key: "totem.interface.1.x".to_owned(), value: None },
            Probe::LinkConnected { link },
            Probe::StartedWith { key: "totem.link_mode".to_owned(), value: "rr".to_owned() },
            Probe::AuthkeyTaken {},
            Probe::Membership { nodes: vec![node(1), node(2)] },
        ],
        limits: [(link, Limits { round_trip_millis: 20, loss_percent: 2 })].into(),
        confirm_timeout_secs: 30,
    }
}

#[test]
fn a_plan_survives_a_yaml_round_trip() {
    let parent = Parent { version: ConfigVersion(4), digest: Digest::of(b"old") };
    let plan = Plan::proposed(Some(parent), 3, "n2 joins".to_owned(), vec![stage()]);
    let text = yaml::write(&plan_from_core(&plan).expect("a wire plan")).expect("YAML");
    let back: change::Plan = yaml::read(&text).expect("a plan");
    assert_eq!(back.risk, Risk::NodeRestart);
    assert_eq!(plan_stages(&back).expect("stages"), (Some(parent), vec![stage()]));
}

#[test]
fn a_configuration_with_a_wrong_digest_is_refused() {
    let mut wire = stage_from_core(&stage()).expect("a wire stage");
    wire.config.text.push('#');
    assert!(matches!(stage_to_core(&wire), Err(ConvertError::Digest("stage.config"))));
}

#[test]
fn a_version_above_the_exact_json_range_is_refused() {
    let mut large = stage();
    large.config.version = ConfigVersion(1 << 53);
    assert!(matches!(stage_from_core(&large), Err(ConvertError::Number(_))));
}

#[test]
fn a_host_named_twice_in_the_actions_is_refused() {
    let mut wire = stage_from_core(&stage()).expect("a wire stage");
    wire.actions.push(wire.actions[0].clone());
    assert!(matches!(stage_to_core(&wire), Err(ConvertError::Twice("stage.actions", _))));
}

#[test]
fn a_spec_is_read_with_the_objects_name_and_lower_case_hosts() {
    let wanted = desired(&cluster(&json!({
        "nodes": [{ "name": "N1", "votes": 2 }, { "name": "n2", "hostRef": { "name": "h2" } }],
        "links": [{ "number": 1, "network": "10.1.0.0/24", "priority": 9 }],
    })))
    .expect("a valid spec");
    assert_eq!((wanted.name.as_str(), wanted.generation), ("prod", 4));
    assert_eq!(wanted.nodes[0].host.as_str(), "n1");
    assert_eq!((wanted.nodes[0].votes, wanted.nodes[1].host.as_str()), (Some(2), "h2"));
    assert_eq!((wanted.links[0].number.get(), wanted.links[0].options.priority), (1, Some(9)));
    assert_eq!((wanted.rollout.confirm_timeout_secs, wanted.rollout.paused), (30, false));
}

#[test]
fn options_of_links_and_totem_are_read() {
    let wanted = desired(&cluster(&json!({
        "nodes": [{ "name": "n1" }],
        "links": [{ "number": 0, "network": "10.0.0.0/24", "port": 65535, "pongCount": 3,
            "pingIntervalMillis": 200, "pingTimeoutMillis": 400, "pingPrecision": 512 }],
        "totem": { "transport": "Udpu", "tokenMillis": 2000, "tokenCoefficientMillis": 0,
            "consensusMillis": 4000, "mtuBytes": 1400, "linkMode": "RoundRobin",
            "ipVersion": "IPv6-4", "crypto": { "cipher": "AES128", "hash": "SHA384" },
            "compression": { "model": "Lz4hc", "thresholdBytes": 300, "level": -5 } },
    })))
    .expect("a valid spec");
    let options = LinkOptions {
        priority: None,
        ping_interval_millis: Some(200),
        ping_timeout_millis: Some(400),
        ping_precision: Some(512),
        pong_count: Some(3),
        port: Some(65535),
    };
    assert_eq!(wanted.links[0].options, options);
    let totem = TotemOptions {
        token_millis: Some(2000),
        token_coefficient_millis: Some(0),
        consensus_millis: Some(4000),
        ip_version: Some(IpVersion::Ipv6Then4),
        link_mode: Some(LinkMode::RoundRobin),
        mtu_bytes: Some(1400),
        cipher: Some(Cipher::Aes128),
        hash: Some(Hash::Sha384),
        compression: Some(Compression::Lz4hc),
        compression_threshold_bytes: Some(300),
        compression_level: Some(-5),
        transport: Some(Transport::Udpu),
    };
    assert_eq!(wanted.totem, totem);
}

#[test]
fn totem_enum_values_map_to_corosync_values() {
    let convert = |field: &str, value: Value| {
        let spec = json!({ "nodes": [{ "name": "n1" }], "totem": { field: value } });
        desired(&cluster(&spec)).expect("a valid spec").totem
    };
    for cipher in ["None", "AES128", "AES192", "AES256"] {
        let crypto = json!({ "cipher": cipher, "hash": "SHA256" });
        let converted = convert("crypto", crypto).cipher.expect("a cipher").to_string();
        assert_eq!(converted, cipher.to_ascii_lowercase());
    }
    for version in ["IPv4", "IPv6", "IPv4-6", "IPv6-4"] {
        let converted =
            convert("ipVersion", json!(version)).ip_version.expect("a version").to_string();
        assert_eq!(converted, version.to_ascii_lowercase());
    }
    for transport in ["Knet", "Udp", "Udpu"] {
        let converted = convert("transport", json!(transport)).transport.expect("a transport");
        assert_eq!(converted.to_string(), transport.to_ascii_lowercase());
    }
    for hash in ["None", "MD5", "SHA1", "SHA256", "SHA384", "SHA512"] {
        let converted = convert("crypto", json!({ "cipher": "None", "hash": hash })).hash;
        assert_eq!(converted.expect("a hash").to_string(), hash.to_ascii_lowercase());
    }
    for model in ["None", "Zlib", "Lz4", "Lz4hc", "Lzo2", "Lzma", "Bzip2", "Zstd"] {
        let converted = convert("compression", json!({ "model": model })).compression;
        assert_eq!(converted.expect("a model").to_string(), model.to_ascii_lowercase());
    }
}

#[test]
fn logging_enum_values_map_to_corosync_values() {
    let convert = |logging: Value| {
        let spec = json!({ "nodes": [{ "name": "n1" }], "logging": logging });
        desired(&cluster(&spec)).expect("a valid spec").logging
    };
    assert_eq!(convert(json!({})), LoggingOptions::default());
    for (debug, converted) in [("Disabled", "off"), ("Enabled", "on"), ("Trace", "trace")] {
        let logging = convert(json!({ "debug": debug }));
        assert_eq!(logging.to_string(), format!("debug {converted}"));
    }
    for priority in ["Emerg", "Alert", "Crit", "Err", "Warning", "Notice", "Info", "Debug"] {
        let logging = convert(json!({ "syslogPriority": priority })).to_string();
        assert_eq!(logging, format!("syslog_priority {}", priority.to_ascii_lowercase()));
    }
    for (on, converted) in [(true, "yes"), (false, "no")] {
        assert_eq!(
            convert(json!({ "toSyslog": on })).to_string(),
            format!("to_syslog {converted}")
        );
    }
}

#[test]
fn a_spec_of_full_size_is_valid() {
    let full = serde_json::from_value(cases::full_size()).expect("a cluster");
    assert_eq!(desired(&full).expect("a valid spec").nodes.len(), 64);
}

#[test]
fn an_invalid_spec_is_refused_with_its_field() {
    let nodes = |one: &str, other: &str| {
        json!({ "nodes": [
            { "name": "n1", "addresses": [{ "link": 0, "address": one }] },
            { "name": "n2", "addresses": [{ "link": 0, "address": other }] },
        ] })
    };
    let second = "spec.nodes[n2].addresses[0]";
    let links = |one: &str, other: &str| {
        json!({ "nodes": [{ "name": "n1" }], "links": [
            { "number": 0, "network": one }, { "number": 1, "network": other },
        ] })
    };
    let outside = json!({
        "nodes": [{ "name": "n1", "addresses": [{ "link": 0, "address": "10.1.0.1" }] }],
        "links": [{ "number": 0, "network": "10.0.0.0/24" }],
    });
    let table = [
        (nodes("10.0.0.1", "10.0.0.1"), second),
        (nodes("fd00::1", "fd00:0::0:1"), second),
        (nodes("n1.example", "N1.example"), second),
        (nodes("10.0.0.1", "fd00::2"), second),
        (nodes("10.0.0.1", "10.0.0.300"), second),
        (nodes("10.0.0.1", "n_2"), second),
        (links("10.0.0.0/24", "10.0.0.0/24"), "spec.links[1].network"),
        (links("10.0.0.0/16", "10.0.7.0/24"), "spec.links[1].network"),
        (links("10.0.0.0/24", "10.1.0.5/24"), "spec.links[1].network"),
        (outside, "spec.nodes[n1].addresses[0]"),
        (json!({ "nodes": [] }), "spec.nodes"),
        (json!({ "clusterName": "a_b", "nodes": [{ "name": "n1" }] }), "spec.clusterName"),
    ];
    for (spec, field) in table {
        assert_eq!(refused_field(&spec), field, "{spec}");
    }
    assert!(desired(&cluster(&nodes("10.0.0.1", "n2.example"))).is_ok());
}

fn reporting(status: &Value) -> PveHost {
    serde_json::from_value(json!({
        "apiVersion": "pvecm.io/v1alpha1", "kind": "PveHost",
        "metadata": { "name": "n1" }, "spec": { "role": "Witness", "paused": true },
        "status": status,
    }))
    .expect("a host")
}

#[test]
fn known_contents_are_filled_in_by_digest() {
    let known = ConfText::new(ConfigVersion(5), "known\n".to_owned());
    let other = Digest::of(b"other\n").to_string();
    let status = json!({
        "hostname": "n1",
        "cluster": { "name": "prod", "uid": "u1" },
        "addresses": [{ "interface": "eth0", "cidr": "10.0.0.1/24" }],
        "files": {
            "pmxcfs": { "version": 5, "digest": known.digest.to_string() },
            "disk": { "version": 4, "digest": other, "text": "other\n" },
        },
        "running": { "configVersion": 5 },
        "pmxcfs": { "mounted": true, "writable": true },
        "quorum": { "quorate": true, "expectedVotes": 1, "totalVotes": 1, "quorumVotes": 1 },
        "membership": { "ringId": "1.4", "members": [1], "localNodeId": 1 },
        "linkFaults": [{ "link": 1, "nodeId": 2 }, { "link": 0, "nodeId": 3, "class": "Lossy" }],
        "machineId": "0123",
        "references": [{ "kind": "Storage", "name": "fast", "namesOthers": true }],
        "tombstones": [{ "name": "n4", "nodeId": 4, "machineId": "4567" }],
    });
    let view = host_view(&reporting(&status), (true, NOW), "u1", Some(&known)).expect("a view");
    assert_eq!(view.claim, Claim::Ours);
    let removed = view.tombstones.first().expect("a tombstone");
    assert_eq!(
        (removed.name.as_str(), removed.node_id, view.machine_id.as_deref()),
        ("n4", node(4), Some("0123"))
    );
    assert_eq!(removed.machine_id.as_deref(), Some("4567"));
    let reference = view.references.first().expect("a reference");
    let wanted = (ReferenceKind::Storage, "fast", true);
    assert_eq!((reference.kind, reference.name.as_str(), reference.names_others), wanted);
    assert_eq!(view.pmxcfs_file.and_then(|file| file.text).as_deref(), Some("known\n"));
    assert_eq!(view.disk_file.and_then(|file| file.text).as_deref(), Some("other\n"));
    assert_eq!((view.running_version, view.ring.as_deref()), (Some(ConfigVersion(5)), Some("1.4")));
    assert!(view.connected && view.paused && view.witness && view.quorate && view.pmxcfs_writable);
    assert_eq!((view.addresses.len(), view.members.len(), view.link_faults.len()), (1, 1, 1));
    let other = host_view(&reporting(&status), (true, NOW), "u2", None).expect("a view");
    assert_eq!(other.claim, Claim::Other("prod".to_owned()));
    assert_eq!(other.pmxcfs_file.and_then(|file| file.text), None);
}

#[test]
fn a_host_that_never_reported_is_unclaimed_and_empty() {
    let view = host_view(&reporting(&Value::Null), (false, NOW), "u1", None).expect("a view");
    assert_eq!(view.claim, Claim::Free);
    assert!(view.pmxcfs_file.is_none() && view.disk_file.is_none() && !view.quorate);
}

#[test]
fn an_invalid_status_is_an_error_and_not_an_empty_host() {
    let status = json!({ "files": { "disk": { "digest": "0" } } });
    assert!(host_view(&reporting(&status), (true, NOW), "u1", None).is_err());
}

/// A finished change with one stage per configuration, its outcome, and the last stage that the
/// hosts were allowed to start.
fn ended(number: i64, uid: &str, texts: &[&str], outcome: &str, released: i64) -> PveChange {
    let text = |text: &str| {
        let digest = Digest::of(text.as_bytes()).to_string();
        json!({ "version": 7, "digest": digest, "text": text })
    };
    let stage = |new: &&str| {
        json!({ "summary": "s", "risk": "Live", "course": "Write", "group": [],
            "config": text(new), "back": text(&format!("before {new}")),
            "confirmTimeoutSeconds": 5 })
    };
    let stages: Vec<Value> = texts.iter().map(stage).collect();
    serde_json::from_value(json!({
        "apiVersion": "pvecm.io/v1alpha1", "kind": "PveChange", "metadata": { "name": "c" },
        "spec": { "clusterRef": { "name": "prod", "uid": uid }, "number": number,
            "plan": { "generation": 1, "summary": "s", "risk": "Live", "stages": stages } },
        "status": { "releasedStage": released, "outcome": outcome },
    }))
    .expect("a change")
}

#[test]
fn finds_the_configuration_that_the_last_change_left() {
    let first = ended(1, "u1", &["old"], "Succeeded", 1);
    let left = |last: &PveChange| {
        let view = observed([], &[&first, last], ("u1", NOW)).expect("a view");
        view.left.expect("a text").text
    };
    assert_eq!(left(&ended(2, "u1", &["a", "b"], "Succeeded", 2)), "b");
    assert_eq!(left(&ended(2, "u1", &["a", "b"], "Superseded", 1)), "a");
    assert_eq!(left(&ended(2, "u1", &["a", "b"], "Superseded", 0)), "old");
    assert_eq!(left(&ended(2, "u1", &["a", "b"], "RolledBack", 2)), "before b");
    assert_eq!(left(&ended(2, "u2", &["a"], "Succeeded", 1)), "old");
    let none: [&PveChange; 0] = [];
    assert_eq!(observed([], &none, ("u1", NOW)).expect("a view").left, None);
}

/// Otherwise the status would report a manual edit during a link move, and an administrator might
/// revert it.
#[test]
fn the_write_of_an_unfinished_change_is_not_drift() {
    let first = ended(1, "u1", &["old"], "Succeeded", 1);
    let left_after = |outcome, uid: &str, current: &str| {
        let mut open = ended(2, uid, &["a", "b"], "Succeeded", 1);
        open.status.as_mut().expect("a status").outcome = outcome;
        let digest = Digest::of(current.as_bytes()).to_string();
        let report = reporting(&json!({
            "hostname": "n1",
            "cluster": { "name": "prod", "uid": "u1" },
            "files": { "pmxcfs": { "version": 7, "digest": digest, "text": current } },
            "quorum": { "quorate": true, "expectedVotes": 1, "totalVotes": 1, "quorumVotes": 1 },
        }));
        let hosts = [(&host("n1"), &report, true)];
        observed(hosts, &[&first, &open], ("u1", NOW)).expect("a view").left.expect("a text").text
    };
    let failed = Some(change::Outcome::Failed);
    assert_eq!(left_after(failed, "u1", "a"), "a", "the rollback failed");
    let left = |uid, current| left_after(None, uid, current);
    assert_eq!(left("u1", "a"), "a");
    assert_eq!(left("u1", "before a"), "before a", "the rollback is in progress");
    assert_eq!(left("u1", "edited by hand"), "old");
    assert_eq!(left("u2", "a"), "old", "a change of another PveCluster with the same name");
}

/// A version that was reserved for a rollback may never have been written. If a booting host got it
/// from the API server, corosync would exit on every member that starts later.
#[test]
fn a_booting_host_only_gets_a_configuration_that_was_active() {
    let first = ended(1, "u1", &["old"], "Succeeded", 1);
    let reported = |last: &PveChange| was_in_force(&[&first, last], "u1").expect("a text").text;
    let superseded = |results: &[&str]| {
        let mut last = ended(2, "u1", &["a", "b"], "Superseded", 2);
        let of = |result: &&str| {
            serde_json::from_value(json!({"host": "n1", "stage": 2, "result": result}))
        };
        let hosts = results.iter().map(of).collect::<Result<_, _>>().expect("host results");
        last.status.as_mut().expect("a status").hosts = hosts;
        last
    };
    assert_eq!(reported(&ended(2, "u1", &["a", "b"], "Succeeded", 2)), "b");
    for outcome in ["RolledBack", "Failed"] {
        assert_eq!(reported(&ended(2, "u1", &["a", "b"], outcome, 2)), "a");
        assert_eq!(reported(&ended(2, "u1", &["a", "b"], outcome, 1)), "old");
    }
    assert_eq!(reported(&superseded(&["Acting", "Confirmed"])), "b");
    assert_eq!(reported(&superseded(&["Acting"])), "a");
    assert_eq!(reported(&ended(2, "u1", &["a", "b"], "Superseded", 0)), "old");
    assert_eq!(reported(&ended(2, "u2", &["a"], "Succeeded", 1)), "old");
    assert_eq!(was_in_force(&[], "u1"), None);
}

/// A spec with every setting that can be adopted.
fn full_spec() -> Value {
    json!({
        "clusterName": "real",
        "nodes": [
            {"name": "n1", "nodeId": 1, "votes": 2,
             "addresses": [{"link": 1, "address": "a.example"}]},
            {"name": "N2", "nodeId": 7, "votes": 0, "hostRef": {"name": "rack-4"},
             "addresses": [{"link": 1, "address": "b.example"}]},
        ],
        "links": [
            {"number": 0, "network": "10.0.0.0/24", "priority": 0, "pingIntervalMillis": 200,
             "pingTimeoutMillis": 900, "pingPrecision": 2048, "pongCount": 3, "port": 5500},
            {"number": 1},
        ],
        "totem": {"transport": "Knet", "tokenMillis": 4000, "tokenCoefficientMillis": 0,
            "consensusMillis": 4800, "linkMode": "RoundRobin", "ipVersion": "IPv6-4",
            "mtuBytes": 1400,
                  "crypto": {"cipher": "AES128", "hash": "SHA512"},
                  "compression": {"model": "Zstd", "thresholdBytes": 200, "level": -3}},
        "logging": {"debug": "Trace", "toSyslog": false, "syslogPriority": "Err"},
        "migration": {"type": "Insecure", "network": "10.2.0.0/24",
            "unencryptedTraffic": "Accepted"},
        "replication": {"type": "Secure", "network": "None"},
    })
}

#[test]
fn an_absence_is_valid_until_it_expires() {
    let stated = |until: Option<&str>| {
        let mut host = reporting(&Value::Null);
        let absence = json!({"kind": "Dead", "because": "PDU port 7 off", "until": until});
        host.spec.absence = serde_json::from_value(absence).expect("a statement");
        let view = host_view(&host, (false, NOW), "u1", None).expect("a view");
        view.declared_dead().map(ToOwned::to_owned)
    };
    let reason = Some("PDU port 7 off".to_owned());
    assert_eq!(stated(None), reason);
    assert_eq!(stated(Some("1970-01-01T00:00:01Z")), reason);
    assert_eq!(stated(Some("1970-01-01T00:00:00Z")), None);
    let mut away = reporting(&Value::Null);
    let absence = json!({"kind": "Away", "because": "repair"});
    away.spec.absence = serde_json::from_value(absence).expect("a statement");
    let view = host_view(&away, (false, NOW), "u1", None).expect("a view");
    assert!(view.absence.is_some() && view.declared_dead().is_none());
}

/// Dissolving a cluster separates its hosts regardless of `afterRemoval`.
#[test]
fn shared_storages_are_read_regardless_of_after_removal() {
    let mut host = reporting(&Value::Null);
    host.spec.shared_storages = vec!["san".to_owned()];
    let view = host_view(&host, (true, NOW), "u1", None).expect("a view");
    assert!(!view.lives_alone && view.may_share == BTreeSet::from(["san".to_owned()]));
    host.spec.after_removal = AfterRemoval::LiveAlone;
    assert!(host_view(&host, (true, NOW), "u1", None).expect("a view").lives_alone);
}

#[test]
fn mismatched_names_are_read_and_invalid_addresses_are_refused() {
    let reported = |here: &str| {
        let stray = json!({"name": "n2", "here": [here], "own": "10.0.0.2"});
        host_view(&reporting(&json!({"strayNames": [stray]})), (true, NOW), "u1", None)
    };
    let stray = reported("fd00::9").expect("a view").fitness.stray_names;
    assert_eq!(stray.len(), 1);
    assert_eq!((stray[0].name.as_str(), stray[0].own.to_string().as_str()), ("n2", "10.0.0.2"));
    assert!(reported("n2").is_err());
}

/// A dead node's own status stays frozen, even if its guests are moved.
#[test]
fn quorate_members_report_the_guests_of_a_dead_node() {
    let dead = json!({ "apiVersion": "pvecm.io/v1alpha1", "kind": "PveHost",
            "metadata": { "name": "n2" },
        "spec": { "absence": { "kind": "Dead", "because": "PDU port 7 off" } },
        "status": { "hostname": "n2", "guests": [100, 101],
            "references": [{ "kind": "CephService", "name": "osd.3" }] } });
    let mut dead: PveHost = serde_json::from_value(dead).expect("a host");
    let guests = |dead: &PveHost, missing: &Value, quorate: bool| {
        let quorum =
            json!({ "quorate": quorate, "expectedVotes": 3, "totalVotes": 2, "quorumVotes": 2 });
        let member = reporting(&json!({ "hostname": "n1", "quorum": quorum, "missing": missing }));
        let one = host("n1");
        let two = host("n2");
        let hosts = [(&one, &member, true), (&two, dead, false)];
        let view = observed(hosts, &[], ("u1", NOW)).expect("a view").hosts[&two].clone();
        (view.guests.into_iter().collect::<Vec<_>>(), view.references.len())
    };
    let reported = json!([{ "name": "n2", "guests": [101] }]);
    assert_eq!(guests(&dead, &reported, true), (vec![101], 0));
    assert_eq!(guests(&dead, &json!([{ "name": "n2" }]), true), (vec![], 0));
    assert_eq!(guests(&dead, &reported, false), (vec![100, 101], 1), "its files may be old");
    assert_eq!(guests(&dead, &json!([]), true), (vec![100, 101], 1), "no member reports the node");
    dead.spec.absence = None;
    assert_eq!(guests(&dead, &reported, true), (vec![100, 101], 1), "the node may reconnect");
}
