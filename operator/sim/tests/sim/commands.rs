//! Runs the plugin's short commands against the simulation: with typos, repetitions, interruptions and `undo`.

#![expect(clippy::unwrap_used, reason = "a failure in a helper should fail the test")]

use std::convert::Infallible;
use std::time::Duration;

use http::{Method, Request, Response};
use kube::Client;
use kube::client::Body;
use kubectl_pvecm::{Verdict, edit_spec};
use pvecm_sim::model::api::{Caller, Kind, Write, service};
use pvecm_sim::model::{Shared, World, runtime};
use pvecm_sim::run::{converge, keep_all_running, pause};
use pvecm_sim::setup::CLUSTER;
use pvecm_sim::trace::Trace;
use pvecm_sim::workload::faults::Rates;
use serde_json::{Value, json};
use tower::ServiceExt as _;

/// The hosts have addresses in 10.0.0.0/24 to 10.0.3.0/24, and allow no edits.
const COMMANDS: [&str; 16] = [
    "link add 10.0.1.0/24",
    "link add 10.0.2.0/24",
    "link add 10.0.20.0/24",
    "link add 10.0.9.0/24 --interface eth9",
    "link move 0 10.0.3.0/24",
    "link move 1 10.0.30.0/24",
    "link prefer 1",
    "link prefer 10.0.2.0/24",
    "link remove 1",
    "link remove 5",
    "migration set --network 10.0.2.0/24",
    "migration set --network 10.0.22.0/24",
    "node remove n3",
    "node remove n33",
    "node rename n2 mail",
    "network move 10.6.0.0/24",
];
const SEEDS: u64 = 12;
const STEPS: usize = 10;

#[derive(Clone)]
struct Plugin;

impl Caller for Plugin {
    fn may_die(&self) {}
    fn writes(&self) {}
}

/// The simulated API server knows only server-side apply. This adds dry runs and the plugin's other patches.
fn client(shared: &Shared) -> Client {
    let shared = shared.clone();
    let answer = move |request: Request<Body>| {
        let shared = shared.clone();
        async move {
            if request.method() != Method::PATCH || request.uri().path().contains("/pvechanges/") {
                return service(shared, Plugin).oneshot(request).await;
            }
            let (head, body) = request.into_parts();
            let body = serde_json::from_slice(&body.collect_bytes().await.unwrap()).unwrap();
            let (code, object) = shared.with(|world| patch(world, &head.uri, body));
            let body = Body::from(object.to_string().into_bytes());
            Ok::<_, Infallible>(Response::builder().status(code).body(body).unwrap())
        }
    };
    Client::new(tower::service_fn(answer), "pve")
}

fn patch(world: &mut World, uri: &http::Uri, mut body: Value) -> (u16, Value) {
    let name = uri.path().rsplit('/').next().unwrap();
    let key = (if name == CLUSTER { Kind::Cluster } else { Kind::Host }, name);
    let mut object = Value::clone(&world.api.get(key.0, name).unwrap().value);
    if uri.query().is_some_and(|query| query.contains("dryRun")) {
        object["spec"] = body.get("spec").unwrap_or(&body[0]["value"]).clone();
        return (200, object);
    }
    let manager = if key.0 == Kind::Host { "plugin" } else { "user" };
    if key.0 == Kind::Host {
        body = json!({"spec": {"rehearsal": body[0]["value"]}});
    } else if body["spec"].is_null() {
        return (200, object);
    }
    match world.api.apply(Write { key, manager, status: false, body }) {
        Ok(stored) => (200, Value::clone(&stored)),
        Err(_) => {
            (409, json!({"kind": "Status", "status": "Failure", "code": 409, "reason": "Conflict"}))
        }
    }
}

/// A running cluster of three nodes.
struct Cluster(Shared);

impl Cluster {
    fn play(seed: u64, steps: impl AsyncFnOnce(Self)) {
        runtime().block_on(async {
            let shared = Shared::new(seed, Rates::default(), Trace::new(false));
            let mut desired = shared.with(|world| {
                world.operators = vec![None];
                world.set_up(3, 3)
            });
            let _tasks = keep_all_running(&shared);
            converge(&shared, &mut desired).await;
            steps(Self(shared.clone())).await;
            assert_eq!(shared.with(|world| world.checks.broken.clone()), None, "seed {seed}");
        });
    }

    /// `None` if the command has failed, or was interrupted after this time.
    async fn run_for(&self, line: &str, millis: u64) -> Option<Verdict> {
        let words: Vec<&str> = line.split(' ').chain(["--yes"]).collect();
        let command = Box::pin(edit_spec(&words, client(&self.0)));
        let running = tokio::time::timeout(Duration::from_millis(millis), command);
        running.await.ok()?.ok()
    }

    async fn run(&self, line: &str) -> Option<Verdict> {
        self.run_for(line, 600_000).await
    }

    /// The spec with its defaults.
    fn spec(&self) -> Value {
        let stored = self
            .0
            .with(|world| world.api.get(Kind::Cluster, CLUSTER).unwrap().value["spec"].clone());
        json!(serde_json::from_value::<pvecm_crds::cluster::PveClusterSpec>(stored).unwrap())
    }

    fn conf(&self) -> String {
        self.0.with(|world| {
            String::from_utf8_lossy(world.hosts[0].db.conf.as_ref().unwrap()).into_owned()
        })
    }

    /// Waits until no change runs, and returns why the cluster is stalled then.
    async fn settle(&self) -> Option<String> {
        for _ in 0..200 {
            pause(&self.0, 3_000).await;
            if !self.0.with(|world| {
                world.outcomes().contains_key("open")
                    && !world.ready_summary().contains("WaitingForApproval")
            }) {
                break;
            }
        }
        self.0.with(|world| world.stalled().map(|_| world.ready_summary()))
    }
}

/// Whether a spec has all of an earlier one. It may also state values that were unmanaged.
fn restores(now: &Value, before: &Value) -> bool {
    match (now, before) {
        (Value::Object(_), Value::Object(fields)) => {
            fields.iter().all(|(key, it)| restores(&now[key], it))
        }
        (Value::Array(all), Value::Array(items)) => {
            all.len() == items.len() && all.iter().zip(items).all(|(now, it)| restores(now, it))
        }
        _ => now == before,
    }
}

#[test]
fn no_sequence_stalls_the_cluster_and_undo_always_restores_the_spec() {
    let mut undone = 0;
    let mut refused = 0;
    for seed in 0..SEEDS {
        Cluster::play(seed, async |cluster| {
            let mut rng = fastrand::Rng::with_seed(seed);
            let mut earlier = Vec::new();
            let mut log = Vec::new();
            for _ in 0..STEPS {
                let line = match (rng.u8(..10), log.last()) {
                    (..3, _) if !earlier.is_empty() => "undo",
                    (3, Some(last)) if *last != "undo" => *last,
                    _ => COMMANDS[rng.usize(..COMMANDS.len())],
                };
                log.push(line);
                let is_interrupted = line != "undo" && rng.u8(..4) == 0;
                let before = cluster.spec();
                let verdict = cluster
                    .run_for(line, if is_interrupted { rng.u64(..3_000) } else { 600_000 })
                    .await;
                if line == "undo" {
                    let now = cluster.spec();
                    let wanted = earlier.pop().unwrap();
                    assert!(restores(&now, &wanted), "seed {seed}: {log:?}\n{now}\n{wanted}");
                    undone += 1;
                } else if cluster.spec() != before {
                    earlier.push(before);
                } else {
                    refused += usize::from(verdict == Some(Verdict::Findings));
                }
                if !is_interrupted {
                    assert_eq!(cluster.settle().await, None, "seed {seed}: {log:?}");
                }
            }
            assert_eq!(cluster.settle().await, None, "seed {seed}: {log:?}");
        });
    }
    assert!(undone > 8 && refused > 8, "{undone} undone, {refused} refused");
}

#[test]
fn undo_takes_back_a_stored_mistake_and_then_the_good_edit_before_it() {
    Cluster::play(1, async |cluster| {
        assert_eq!(cluster.run("link add 10.0.2.0/24").await, Some(Verdict::Fine));
        let good = cluster.spec();
        assert_eq!(cluster.run("link add 10.0.20.0/24").await, Some(Verdict::Findings));
        assert_eq!(cluster.spec(), good);
        // A host that is off can come back, so that edit is stored.
        cluster.0.with(|world| world.hosts[2].api_cut = true);
        pause(&cluster.0, 200_000).await;
        assert_eq!(cluster.run("link add 10.0.3.0/24").await, Some(Verdict::Findings));
        assert_ne!(cluster.spec(), good);
        cluster.run("undo").await;
        assert_eq!(cluster.spec(), good);
        cluster.0.with(|world| world.hosts[2].api_cut = false);
        pause(&cluster.0, 60_000).await;
        assert_eq!(cluster.run("undo").await, Some(Verdict::Fine));
        assert!(!cluster.conf().contains("10.0.2.") && !cluster.conf().contains("10.0.3."));
    });
}

#[test]
fn undo_of_the_migration_network_removes_its_line() {
    Cluster::play(1, async |cluster| {
        assert_eq!(cluster.run("migration set --network 10.0.2.0/24").await, Some(Verdict::Fine));
        assert_eq!(cluster.run("undo").await, Some(Verdict::Fine));
        assert_eq!(cluster.spec()["migration"], json!({"type": "Default"}));
    });
}

#[test]
fn undo_takes_back_what_another_tool_has_patched_and_the_cluster_has_not_reached() {
    Cluster::play(1, async |cluster| {
        let good = cluster.spec();
        let conf = cluster.conf();
        let mut blocked = good.clone();
        let mut waiting = good.clone();
        let link = json!({"number": 5, "network": "10.0.20.0/24"});
        blocked["links"].as_array_mut().unwrap().push(link);
        waiting["totem"]["keyGeneration"] = json!(1);
        waiting["rollout"]["approval"] = json!("Manual");
        for spec in [blocked, waiting] {
            let body = json!({"apiVersion": "pvecm.io/v1alpha1", "kind": "PveCluster",
                "metadata": {"name": CLUSTER}, "spec": spec});
            let write =
                Write { key: (Kind::Cluster, CLUSTER), manager: "user", status: false, body };
            assert!(cluster.0.with(|world| world.api.apply(write).is_ok()));
            cluster.settle().await;
            assert!(!cluster.0.with(|world| world.is_ready()));
            assert_eq!(cluster.run("undo").await, Some(Verdict::Fine));
            assert_eq!((cluster.spec(), cluster.conf()), (good.clone(), conf.clone()));
        }
    });
}
