//! Applies whole objects, as Flux or Argo CD do, and looks at the hosts themselves.

use std::collections::BTreeMap;

use pvecm_agent::ports::DiskFile;
use pvecm_core::conf::{Config, Document, flat};
use pvecm_sim::invariants::causes::Cause;
use pvecm_sim::model::api::{Kind, Write};
use pvecm_sim::model::{Shared, World};
use pvecm_sim::run::pause;
use pvecm_sim::setup::CLUSTER;
use serde_json::{Value, json};

/// A reload cannot remove these keys, so a revert writes their defaults.
const WRITTEN_DEFAULTS: [(&str, &str); 2] =
    [("totem.transport", "knet"), ("totem.interface[1].mcastport", "5406")];
/// The version only grows. The other keys are compared by the encryption that they select together.
const NOT_COMPARED: [&str; 4] =
    ["totem.config_version", "totem.secauth", "totem.crypto_cipher", "totem.crypto_hash"];
/// A cluster is at rest after this many seconds without a write.
const QUIET_SECS: u32 = 15;

/// What the members have, by host and key.
pub type Hosts = BTreeMap<String, String>;

/// The specs of the PveCluster and of the PveHost n3.
pub fn first_commit() -> Value {
    json!({
        "cluster": {
            "nodes": [{"name": "n1"}, {"name": "n2"}, {"name": "n3"}],
            "links": [{"number": 0, "network": "10.0.0.0/24"}, {"number": 1, "network": "10.0.1.0/24"}],
            "rollout": {"removedSettings": "Keep"},
        },
        "host": {},
    })
}

/// A commit with the values of `edit`, whose keys are paths such as `cluster/links/1/port`. A null removes
/// a field.
pub fn edited(commit: &Value, edit: &Value) -> Value {
    let mut commit = commit.clone();
    for (path, value) in edit.as_object().into_iter().flatten() {
        let (parent, name) = path.rsplit_once('/').expect("a path below an object");
        let mut place = &mut commit;
        for segment in parent.split('/') {
            place = match segment.parse::<usize>() {
                Ok(index) => &mut place[index],
                Err(_) => &mut place[segment],
            };
        }
        place[name] = value.clone();
        place.as_object_mut().expect("an object").retain(|_, value| !value.is_null());
    }
    commit
}

pub fn with_default_policy(commit: &Value) -> Value {
    edited(commit, &json!({"cluster/rollout/removedSettings": null}))
}

pub fn reverting(commit: &Value) -> Value {
    edited(commit, &json!({"cluster/rollout/removedSettings": "Revert"}))
}

/// A change with the risk `Outage` stops all daemons, and the last one loses quorum first.
fn expect_approved_outage(world: &mut World) {
    let is_approved = world.api.all(Kind::Change).any(|(_, change)| {
        let spec = &change.value["spec"];
        let status = &change.value["status"];
        spec["plan"]["risk"] == "Outage" && spec["approved"] == true && status["outcome"].is_null()
    });
    if is_approved {
        (0..3).for_each(|at| world.record_cause(Cause::Daemon(at)));
    }
}

pub struct Repository(pub Shared);

impl Repository {
    /// Applies a commit, and approves nothing.
    pub fn push(&self, commit: &Value) {
        let objects = [
            (Kind::Cluster, "PveCluster", CLUSTER, &commit["cluster"]),
            (Kind::Host, "PveHost", "n3", &commit["host"]),
        ];
        for (kind, kind_name, name, spec) in objects {
            let body = json!({"apiVersion": "pvecm.io/v1alpha1", "kind": kind_name,
                "metadata": {"name": name}, "spec": spec});
            let write = Write { key: (kind, name), manager: "user", status: false, body };
            assert!(self.0.with(|world| world.api.apply(write).is_ok()), "{name} is refused");
        }
    }

    /// Deletes the PveCluster and creates it again, without its status and its pause.
    pub async fn recreate(&self, commit: &Value) {
        assert!(self.0.with(|world| world.api.delete(Kind::Cluster, CLUSTER).is_ok()));
        pause(&self.0, 10_000).await;
        let body = json!({"apiVersion": "pvecm.io/v1alpha1", "kind": "PveCluster",
            "metadata": {"name": CLUSTER}, "spec": commit["cluster"]});
        let write = Write { key: (Kind::Cluster, CLUSTER), manager: "user", status: false, body };
        assert!(self.0.with(|world| world.api.create(write).is_ok()));
        pause(&self.0, 60_000).await;
    }

    /// Applies a commit, and approves its changes until nothing happens any more.
    pub async fn sync(&self, commit: &Value) {
        self.push(commit);
        let mut quiet = 0;
        for _ in 0..1_800 {
            let writes = self.0.with(|world| world.api.writes);
            pause(&self.0, 1_000).await;
            self.0.with(|world| {
                assert_eq!(world.checks.broken, None, "{}", world.trace.log().join("\n"));
            });
            self.0.with(World::approve_waiting_change);
            self.0.with(expect_approved_outage);
            let is_quiet = self.0.with(|world| world.api.writes == writes) && self.is_at_rest();
            quiet = if is_quiet { quiet + 1 } else { 0 };
            if quiet == QUIET_SECS {
                return;
            }
        }
        assert!(self.is_at_rest(), "{}", self.summary());
    }

    fn is_at_rest(&self) -> bool {
        let cluster = self.cluster();
        cluster["status"]["observedGeneration"] == cluster["metadata"]["generation"]
            && self.0.with(|world| {
                !world.outcomes().contains_key("open")
                    && (world.is_ready() || world.stalled().is_some())
            })
    }

    pub fn cluster(&self) -> Value {
        self.0.with(|world| {
            Value::clone(&world.api.get(Kind::Cluster, CLUSTER).expect("the cluster exists").value)
        })
    }

    pub fn summary(&self) -> String {
        self.0.with(|world| world.ready_summary())
    }

    pub fn assert_ready(&self) {
        assert!(self.0.with(|world| world.is_ready()), "{}", self.summary());
    }

    /// The fields that `status.problems` names as left over, in their order as text.
    pub fn leftovers(&self) -> Vec<String> {
        let cluster = self.cluster();
        let problems = cluster["status"]["problems"].as_array().into_iter().flatten();
        let leftovers = problems
            .filter(|it| it["code"] == "SettingLeftover" || it["code"] == "InsecureLeftover");
        let mut fields: Vec<_> =
            leftovers.filter_map(|it| it["component"].as_str().map(str::to_owned)).collect();
        fields.sort();
        fields
    }

    pub fn hosts(&self) -> Hosts {
        let mut all = Hosts::new();
        self.0.with(|world| {
            for host in &world.hosts[..3] {
                let document = Document::parse(host.db.conf.as_deref().unwrap_or_default());
                let config = Config::read(&document).expect("a valid corosync.conf");
                let mut own = flat(&document);
                own.retain(|key, value| {
                    !NOT_COMPARED.contains(&key.as_str())
                        && !WRITTEN_DEFAULTS.contains(&(key.as_str(), value.as_str()))
                });
                let text = |bytes: &[u8]| String::from_utf8_lossy(bytes).into_owned();
                let others = [
                    ("encryption", format!("{:?}", config.crypto())),
                    ("datacenter.cfg", text(&host.db.datacenter)),
                    ("authkey", format!("{:?}", host.disk.get(&DiskFile::Authkey))),
                    ("addresses", format!("{:?}", host.addresses)),
                    ("gateway", format!("{:?}", host.settings.gateway)),
                    ("hostname", host.hostname.clone()),
                ];
                own.extend(others.map(|(key, value)| (key.to_owned(), value)));
                all.extend(
                    own.into_iter().map(|(key, value)| (format!("{} {key}", host.name), value)),
                );
            }
        });
        all
    }

    /// Fails with the keys in which the hosts differ from an earlier state.
    pub fn assert_hosts(&self, expected: &Hosts, when: &str) {
        let now = self.hosts();
        let keys = expected.keys().chain(now.keys());
        let differing: BTreeMap<_, _> = keys
            .filter(|key| expected.get(*key) != now.get(*key))
            .map(|key| (key, (expected.get(key), now.get(key))))
            .collect();
        assert!(differing.is_empty(), "{when}: {differing:?}; {}", self.summary());
    }
}
