//! `kubectl pvecm host replace`: replaces a failed host with a new one of the same name.
//!
//! Each run reads the current state and takes the next step. The command is run once before the
//! new host is installed, and once after. `host dead` and `host back` can do the same.

use std::time::{Duration, Instant};

use anyhow::Context as _;
use jiff::Timestamp;
use kube::api::ListParams;
use kube::{Api, Client, ResourceExt as _};
use pvecm_crds::condition::{kind, reason};
use pvecm_crds::decode::{self, Decoded};
use pvecm_crds::host::AbsenceKind;
use pvecm_crds::{PveCluster, PveHost};

use super::absence::{POWER_OFF, Statement, is_dead, set};
use crate::connection::Connection;
use crate::dialogue::wait;
use crate::exit::{Verdict, refuse};
use crate::source::live::{self, is_connected, unknown_nodelist};

const PLANNED_WITHIN: Duration = Duration::from_secs(5);

/// Takes the next step. `because` is how the administrator knows that the old host is off.
pub async fn run(
    name: &str,
    because: Option<String>,
    timeout: Duration,
    connection: &Connection,
) -> anyhow::Result<Verdict> {
    let (client, namespace) = connection.connect().await?;
    let name = live::host_name(&client, &namespace, name).await?;
    Box::pin(step(&client, &namespace, &name, because, timeout)).await.map(|()| Verdict::Fine)
}

async fn step(
    client: &Client,
    namespace: &str,
    name: &str,
    because: Option<String>,
    timeout: Duration,
) -> anyhow::Result<()> {
    let sight = Snapshot::take(client, namespace, name).await?;
    let now = Timestamp::now();
    if !sight.is_dead(now) {
        if is_connected(&sight.host) && is_dead(&sight.host) {
            // The declaration has expired, so the operator already accepts the connected agent.
            return set(client, namespace, name, None, now).await;
        }
        if is_connected(&sight.host) {
            refuse!("cannot replace {name}: its agent is connected; {POWER_OFF}");
        }
        let Some(because) = because else {
            refuse!("use --because to state how you know that the host is powered off");
        };
        let dead = Statement { kind: AbsenceKind::Dead, because, holds: None };
        set(client, namespace, name, Some(dead), now).await?;
    }
    let read = || Snapshot::take(client, namespace, name);
    let awaited = format!("the removal of {name}");
    // The cluster is stalled until the operator has seen the declaration.
    let began = Instant::now();
    let is_over = |sight: &Snapshot| {
        !sight.is_being_removed()
            || sight.has(kind::STALLED, None) && began.elapsed() >= PLANNED_WITHIN
    };
    match wait::until(&awaited, timeout, read, is_over).await?.state() {
        ReplaceState::Listed(why) => refuse!(
            "{name} is still in the nodelist: {why}. `kubectl pvecm repair -n {namespace}` leads \
             through its removal"
        ),
        ReplaceState::OldIsBack => refuse!(
            "{name} has left the nodelist, but the connected agent is on the old machine; power it \
             off. If it is the new machine, enrolled too early, let it join with \
             `kubectl pvecm host back {name} -n {namespace}`"
        ),
        ReplaceState::Away => crate::output::say(next(name, namespace)),
        ReplaceState::NewIsHere => set(client, namespace, name, None, Timestamp::now()).await,
    }
}

fn next(name: &str, namespace: &str) -> String {
    format!(
        "{name} has left the nodelist. Install the new machine with the same name and addresses. \
         Enrol it with `kubectl pvecm host enrol {name} -n {namespace}`, and start its agent. \
         Then run `kubectl pvecm host replace {name} -n {namespace}` again."
    )
}

/// The progress of replacing a host that is declared dead.
#[derive(Debug, PartialEq, Eq)]
enum ReplaceState {
    /// The host is still in the nodelist, for this reason.
    Listed(String),
    /// The agent of the removed machine is connected.
    OldIsBack,
    /// No agent of that name is connected.
    Away,
    /// The agent of a new machine of that name is connected.
    NewIsHere,
}

/// The objects that determine the next step.
#[derive(Debug)]
struct Snapshot {
    host: PveHost,
    others: Vec<PveHost>,
    clusters: Vec<PveCluster>,
}

impl Snapshot {
    async fn take(client: &Client, namespace: &str, name: &str) -> anyhow::Result<Self> {
        let all = ListParams::default();
        let hosts: Api<Decoded<PveHost>> = Api::namespaced(client.clone(), namespace);
        let clusters: Api<Decoded<PveCluster>> = Api::namespaced(client.clone(), namespace);
        let found = live::list(&hosts, &all).await?;
        let (mut own, others): (Vec<_>, Vec<_>) =
            found.into_iter().partition(|host| host.name_any() == name);
        let host = own.pop().with_context(|| {
            format!("there is no host {name}; see `kubectl pvecm hosts -n {namespace}`")
        })?;
        decode::check(&host)?;
        let clusters = live::list(&clusters, &all).await?;
        Ok(Self { host, others, clusters })
    }

    /// Whether the host is declared dead, and the declaration has not expired.
    fn is_dead(&self, now: Timestamp) -> bool {
        let until = self.host.spec.absence.as_ref().and_then(|stated| stated.until.as_ref());
        is_dead(&self.host) && until.is_none_or(|end| now < end.0)
    }

    fn state(&self) -> ReplaceState {
        if let Some(why) = self.clusters.iter().find_map(|cluster| self.is_listed(cluster)) {
            let connected = "its agent is connected; power off the old machine, or stop the agent of the new one";
            return ReplaceState::Listed(if is_connected(&self.host) {
                connected.to_owned()
            } else {
                why
            });
        }
        let machine = self.host.status.as_ref().and_then(|status| status.machine_id.as_ref());
        let statuses = self.others.iter().filter_map(|other| other.status.as_ref());
        let mut tombstones = statuses.flat_map(|status| &status.tombstones);
        match (is_connected(&self.host), tombstones.any(|gone| gone.machine_id.as_ref() == machine))
        {
            (false, _) => ReplaceState::Away,
            (true, true) => ReplaceState::OldIsBack,
            (true, false) => ReplaceState::NewIsHere,
        }
    }

    fn is_being_removed(&self) -> bool {
        let is_listed = matches!(self.state(), ReplaceState::Listed(_));
        let waits_for_approval = self.has(kind::RECONCILING, Some(reason::WAITING_FOR_APPROVAL));
        is_listed && !is_connected(&self.host) && !waits_for_approval
    }

    /// Whether a cluster that lists the host has this condition, with this reason if one is given.
    fn has(&self, kind: &str, reason: Option<&str>) -> bool {
        let clusters = self.clusters.iter().filter(|cluster| self.is_listed(cluster).is_some());
        let mut conditions = clusters.flat_map(|it| &it.status).flat_map(|it| &it.conditions);
        conditions.any(|it| {
            it.type_ == kind
                && it.status == "True"
                && reason.is_none_or(|reason| it.reason == reason)
        })
    }

    /// The reason why the host's node is still in this cluster's nodelist, if it is.
    fn is_listed(&self, cluster: &PveCluster) -> Option<String> {
        let status = self.host.status.as_ref();
        let named = status.and_then(|status| status.hostname.clone());
        let wanted = cluster.spec.nodes.iter().find(|node| node.host() == self.host.name_any());
        let name = wanted.map(|node| node.name.clone()).or(named)?;
        let status = cluster.status.as_ref()?;
        let mut known = status.nodes.iter().filter(|node| node.node_id.is_some()).peekable();
        if wanted.is_some() && known.peek().is_none() {
            return Some(unknown_nodelist(&cluster.name_any()));
        }
        known.any(|node| node.name == name).then(|| {
            let plan = status.plan.as_ref().map(|plan| plan.sentence.clone());
            plan.unwrap_or_else(|| format!("{} reports no plan", cluster.name_any()))
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::fake::{client, cluster, server};
    use serde_json::{Value, json};

    fn host(name: &str, connected: bool, machine: &str) -> Value {
        let connected = if connected { "True" } else { "False" };
        json!({
            "apiVersion": "pvecm.io/v1alpha1", "kind": "PveHost",
            "metadata": {"name": name, "namespace": "pve", "resourceVersion": "7"}, "spec": {},
            "status": {"hostname": name, "machineId": machine, "conditions": [{
                "type": "Connected", "status": connected, "reason": "Lease", "message": "",
                "lastTransitionTime": "1970-01-01T00:00:00Z",
            }]},
        })
    }

    fn dead(mut host: Value) -> Value {
        host["spec"]["absence"] = json!({"kind": "Dead", "because": "PDU port 7 off"});
        host
    }

    /// The cluster `prod`, whose nodelist has n1 and optionally n3.
    fn listing(n3: bool) -> Value {
        let mut cluster = cluster();
        let id = if n3 { json!(3) } else { Value::Null };
        cluster["status"] = json!({
            "nodes": [{"name": "n1", "nodeId": 1, "online": true},
                      {"name": "n3", "nodeId": id, "online": false}],
            "plan": {"sentence": "n1 has it in the membership"},
        });
        cluster
    }

    /// The host n1, which has recorded that the machine `old` was removed as node n3.
    fn remembering() -> Value {
        let mut n1 = host("n1", true, "one");
        n1["status"]["tombstones"] = json!([{"name": "n3", "nodeId": 3, "machineId": "old"}]);
        n1
    }

    /// The command's result, and the values that were written to `spec.absence`.
    async fn typed(objects: &[Value], because: Option<&str>) -> (Verdict, Vec<Value>) {
        let server = server(objects);
        let result = Box::pin(step(
            &client(&server),
            "pve",
            "n3",
            because.map(str::to_owned),
            Duration::ZERO,
        ))
        .await;
        let verdict = crate::exit::settle(result.map(|()| Verdict::Fine)).unwrap();
        let writes = server.lock().unwrap().writes.clone();
        (verdict, writes.into_iter().map(|(_, body)| body["spec"]["absence"].clone()).collect())
    }

    #[tokio::test]
    async fn a_connected_host_is_not_replaced_and_a_disconnected_one_needs_a_reason() {
        let here = [listing(true), host("n3", true, "old")];
        assert_eq!(typed(&here, Some("gone")).await, (Verdict::Findings, Vec::new()));
        let disconnected = [listing(true), host("n3", false, "old")];
        assert_eq!(typed(&disconnected, None).await, (Verdict::Findings, Vec::new()));
        let stated = json!({"kind": "Dead", "because": "gone", "until": null});
        assert_eq!(typed(&disconnected, Some("gone")).await, (Verdict::Findings, vec![stated]));
    }

    #[tokio::test]
    async fn the_first_run_succeeds_once_the_old_host_has_left_the_nodelist() {
        let off = [listing(false), remembering(), dead(host("n3", false, "old"))];
        assert_eq!(typed(&off, None).await, (Verdict::Fine, Vec::new()));
        let on = [listing(true), remembering(), dead(host("n3", false, "old"))];
        assert_eq!(typed(&on, None).await, (Verdict::Findings, Vec::new()));
        let mut disconnected = off;
        disconnected[0]["status"]["nodes"][0]["nodeId"] = Value::Null;
        assert_eq!(typed(&disconnected, None).await, (Verdict::Findings, Vec::new()));
    }

    #[tokio::test]
    async fn the_command_returns_when_the_removal_needs_approval_or_is_blocked() {
        for (kind, reason) in [("Reconciling", "WaitingForApproval"), ("Stalled", "HaNotIdle")] {
            let mut waits = listing(true);
            waits["status"]["conditions"] = json!([{
                "type": kind, "status": "True", "reason": reason, "message": "",
                "lastTransitionTime": "1970-01-01T00:00:00Z",
            }]);
            let server = server(&[waits, remembering(), dead(host("n3", false, "old"))]);
            let client = client(&server);
            let answer = Box::pin(step(&client, "pve", "n3", None, Duration::from_secs(600)));
            let answer = tokio::time::timeout(Duration::from_secs(60), answer).await;
            assert!(answer.unwrap().unwrap_err().to_string().contains("pvecm repair"));
        }
    }

    /// `recover` declares hosts dead only for a limited time.
    #[tokio::test]
    async fn an_expired_declaration_does_not_block_a_connected_host() {
        let ended = |connected| {
            let mut host = dead(host("n3", connected, "old"));
            host["spec"]["absence"]["until"] = json!("2026-01-01T00:00:00Z");
            host
        };
        let joined = [listing(true), remembering(), ended(true)];
        assert_eq!(typed(&joined, None).await, (Verdict::Fine, vec![Value::Null]));
        let disconnected = [listing(true), remembering(), ended(false)];
        assert_eq!(typed(&disconnected, None).await, (Verdict::Findings, Vec::new()));
        let (_, written) = typed(&disconnected, Some("gone")).await;
        assert_eq!(written[0]["until"], Value::Null);
    }

    #[tokio::test]
    async fn the_declaration_is_withdrawn_only_for_a_new_machine() {
        let new = [listing(false), remembering(), dead(host("n3", true, "new"))];
        assert_eq!(typed(&new, None).await, (Verdict::Fine, vec![Value::Null]));
        let old = [listing(false), remembering(), dead(host("n3", true, "old"))];
        assert_eq!(typed(&old, None).await, (Verdict::Findings, Vec::new()));
        let early = [listing(true), remembering(), dead(host("n3", true, "new"))];
        assert_eq!(typed(&early, None).await, (Verdict::Findings, Vec::new()));
    }
}
