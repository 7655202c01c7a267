//! `kubectl pvecm merge-check`: what would stop hosts from joining a cluster with their guests.

use anyhow::{Context as _, bail, ensure};
use jiff::Timestamp;
use kube::{Api, Client, ResourceExt as _};
use pvecm_core::situation::catalog::{
    CatalogReport, Conflict, HostCatalog, HostComparison, Node, compare_clusters,
};
use pvecm_core::situation::observed::HostView;
use pvecm_crds::convert::{host_catalog, host_view};
use pvecm_crds::decode::Decoded;
use pvecm_crds::{PveCluster, PveHost};
use serde::Serialize;

use crate::connection::{Connection, completion};
use crate::exit::Verdict;
use crate::input::object_name;
use crate::output::{Format, Text, Tone, print};
use crate::source::live::{self, is_connected};
use crate::source::liveness;

/// The arguments of `merge-check`.
#[derive(Debug, clap::Args)]
pub struct Args {
    /// The cluster whose nodes are to move, or a single host.
    #[arg(add = completion::clusters(), value_parser = object_name::parse::<PveCluster>)]
    old: String,
    /// The cluster that they are to join.
    #[arg(add = completion::clusters(), value_parser = object_name::parse::<PveCluster>)]
    new: String,
    /// The output format.
    #[arg(short, long, value_enum, default_value_t)]
    output: Format,
}

#[derive(Debug, Serialize)]
struct Answer {
    old: String,
    new: String,
    hosts: Vec<HostAnswer>,
}

#[derive(Debug, Serialize)]
struct HostAnswer {
    name: String,
    conflicts: Vec<ConflictAnswer>,
    losses: Vec<String>,
    notes: Vec<String>,
}

#[derive(Debug, Serialize)]
struct ConflictAnswer {
    /// The name for `spec.acceptedLosses`, if it can be accepted.
    #[serde(skip_serializing_if = "Option::is_none")]
    name: Option<String>,
    problem: String,
    remedy: String,
    accepted: bool,
}

/// The current reports of one host.
struct Reports {
    name: String,
    view: HostView,
    catalog: HostCatalog,
}

/// Prints the comparison. The exit code is 1 if a conflict is not accepted.
pub async fn run(args: &Args, connection: &Connection) -> anyhow::Result<Verdict> {
    let (client, namespace) = connection.connect().await?;
    let answer = compare(&client, &namespace, &args.old, &args.new).await?;
    let outage = liveness::outage_if_known(&client, None).await;
    liveness::warn(outage.as_deref(), args.output == Format::Text)?;
    print(args.output, &answer, || render(&answer))?;
    Ok(Verdict::when(answer.open_conflicts() == 0))
}

async fn compare(client: &Client, namespace: &str, old: &str, new: &str) -> anyhow::Result<Answer> {
    ensure!(old != new, "OLD and NEW are both {old}; name the cluster to join as NEW");
    let moving = Box::pin(old_hosts(client, namespace, old)).await?;
    let target = live::snapshot(client, namespace, new).await?;
    // The spec may list a moving host already. It is a member once it has the cluster's files.
    let mut members = Vec::new();
    for host in target.hosts.values() {
        let is_moving = moving.iter().any(|it| it.name_any() == host.name_any());
        let reports = Reports::of(host)?;
        let name = &reports.name;
        ensure!(!is_moving || reports.view.is_empty(), "{name} is a member of {new} already");
        members.extend((!is_moving).then_some(reports));
    }
    // Before a cluster is formed, its first node has the database that it will keep.
    let nodes = &target.cluster.spec.nodes;
    let position = |name: &str| nodes.iter().position(|node| node.host() == name);
    members.sort_by_key(|member| (member.view.is_empty(), position(&member.name)));
    ensure!(!members.is_empty(), "{new} has no other enrolled host; see `kubectl pvecm hosts`");
    let moving = moving.iter().map(Reports::of).collect::<anyhow::Result<Vec<_>>>()?;
    let [from, to] =
        [&moving, &members].map(|all| all.iter().map(Reports::node).collect::<Vec<_>>());
    let hosts = compare_clusters(&from, &to).into_iter().zip(&moving);
    let hosts = hosts.map(|(found, reports)| HostAnswer::of(found, &reports.catalog)).collect();
    Ok(Answer { old: old.to_owned(), new: new.to_owned(), hosts })
}

/// The hosts of the cluster with this name, or else the host with it.
async fn old_hosts(client: &Client, namespace: &str, name: &str) -> anyhow::Result<Vec<PveHost>> {
    let clusters: Api<Decoded<PveCluster>> = Api::namespaced(client.clone(), namespace);
    if let Some(cluster) = live::get(&clusters, name).await? {
        let hosts = live::snapshot_of(client, namespace, cluster).await?.hosts;
        ensure!(!hosts.is_empty(), "{name} has no enrolled host; see `kubectl pvecm hosts`");
        return Ok(hosts.into_values().collect());
    }
    let hosts: Api<Decoded<PveHost>> = Api::namespaced(client.clone(), namespace);
    let host = live::get(&hosts, name).await?.with_context(|| {
        format!("there is no cluster or host {name}; see `kubectl pvecm hosts -n {namespace}`")
    })?;
    Ok(vec![host])
}

impl Reports {
    /// Fails unless the reports are current and complete. A part could hide a conflict.
    fn of(host: &PveHost) -> anyhow::Result<Self> {
        let name = host.name_any();
        ensure!(
            is_connected(host),
            "the guests of {name} are unknown because its agent is not connected; run `pvecm-agent \
             doctor` there"
        );
        let view = host_view(host, (true, Timestamp::now()), "", None)
            .with_context(|| format!("cannot read the status of PveHost {name}"))?;
        ensure!(
            view.inventory().is_some(),
            "the guests of {name} are unknown; run `systemctl restart pve-cluster` there"
        );
        let catalog = host_catalog(host);
        match &catalog.report {
            CatalogReport::Read(_) => Ok(Self { name, view, catalog }),
            CatalogReport::Unreadable(why) => bail!("{name} cannot read /etc/pve: {why}"),
            CatalogReport::Pending => bail!("{name} is still reading /etc/pve; try again"),
        }
    }

    fn node(&self) -> Node<'_> {
        Node::new(&self.name, &self.view, self.catalog.catalog())
    }
}

impl HostAnswer {
    fn of(found: HostComparison, catalog: &HostCatalog) -> Self {
        let HostComparison { host, conflicts, losses, notes, .. } = found;
        let answer = |conflict: Conflict| {
            let accepted = conflict.is_accepted(&catalog.accepted);
            let Conflict { name, problem, remedy, .. } = conflict;
            ConflictAnswer { name, problem, remedy, accepted }
        };
        Self { name: host, conflicts: conflicts.into_iter().map(answer).collect(), losses, notes }
    }

    fn facts(&self) -> Vec<(&'static str, String)> {
        let mut facts = Vec::new();
        for ConflictAnswer { name, problem, remedy, accepted } in &self.conflicts {
            if *accepted {
                facts.push(("  Accepted", problem.clone()));
                continue;
            }
            facts.extend([("  Conflict", problem.clone()), ("    Fix", remedy.clone())]);
            let accept =
                |name| format!("accept the loss: pass `--accept-loss {name}` to `node add`");
            facts.extend(name.as_ref().map(|name| ("    Or", accept(name))));
        }
        let lost = if self.losses.is_empty() { "nothing" } else { &self.losses.join("; ") };
        facts.push(("  Loses", lost.to_owned()));
        facts.extend(self.notes.iter().map(|note| ("  Note", note.clone())));
        facts
    }
}

impl Answer {
    fn open_conflicts(&self) -> usize {
        self.hosts.iter().flat_map(|host| &host.conflicts).filter(|it| !it.accepted).count()
    }
}

fn render(answer: &Answer) -> Text {
    let mut text = Text::default();
    let (tone, verdict) = match answer.open_conflicts() {
        0 => (Tone::Good, "no conflicts".to_owned()),
        1 => (Tone::Bad, "1 conflict".to_owned()),
        count => (Tone::Bad, format!("{count} conflicts")),
    };
    text.verdict(format!("{} into {}", answer.old, answer.new), tone, verdict);
    for host in &answer.hosts {
        text.blank();
        text.styled(Tone::Heading, &host.name);
        text.facts(&host.facts());
    }
    text
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;
    use crate::fake;

    fn host(name: &str, guests: &[u32]) -> Value {
        let connected = json!({"type": "Connected", "status": "True", "reason": "Heartbeat",
                               "message": "", "lastTransitionTime": "2026-01-01T00:00:00Z"});
        json!({"apiVersion": "pvecm.io/v1alpha1", "kind": "PveHost",
               "metadata": {"name": name, "namespace": "pve"}, "spec": {},
               "status": {"hostname": name, "guests": guests, "conditions": [connected],
                          "pmxcfs": {"mounted": true, "writable": true},
                          "catalog": {"complete": true}}})
    }

    /// `prod` has n1 and n2, and `old` has n4 and n5. n4 uses an alias that `prod` lacks.
    fn objects() -> [Value; 6] {
        let mut old = fake::cluster();
        old["metadata"]["name"] = json!("old");
        old["spec"]["nodes"] = json!([{"name": "n4"}, {"name": "n5"}]);
        let mut n4 = host("n4", &[100]);
        n4["status"]["catalog"] = json!({"complete": true,
            "definitions": [{"name": "alias/web", "settings": ["address=10.0.0.8"]},
                            {"name": "listing/all-files"}],
            "uses": [{"name": "alias/web", "guests": [100]}]});
        [n4, host("n5", &[101, 102]), host("n1", &[]), host("n2", &[101]), old, fake::cluster()]
    }

    async fn ask(objects: &[Value], old: &str) -> anyhow::Result<Answer> {
        Box::pin(compare(&fake::client(&fake::server(objects)), "pve", old, "prod")).await
    }

    #[tokio::test]
    async fn every_host_of_a_cluster_is_compared() {
        let answer = ask(&objects(), "old").await.unwrap();
        assert_eq!(answer.open_conflicts(), 2);
        let [n4, n5] = [0, 1].map(|at| answer.hosts[at].facts());
        assert_eq!(n4[0].1, "alias/web of guest 100 is missing in the cluster");
        assert_eq!(n4[2].1, "accept the loss: pass `--accept-loss alias/web` to `node add`");
        assert_eq!(n4[3], ("  Loses", "firewall aliases (web)".to_owned()));
        assert_eq!(n5[0].1, "guest ID 101 is also in use on n2");
        assert!(n5[1].1.contains("restore it there as 103"), "{n5:?}");
    }

    #[tokio::test]
    async fn a_single_host_passes_once_its_loss_is_accepted() {
        let mut objects = objects();
        assert_eq!(ask(&objects, "n4").await.unwrap().open_conflicts(), 1);
        objects[0]["spec"]["acceptedLosses"] = json!(["alias/web"]);
        let answer = ask(&objects, "n4").await.unwrap();
        assert_eq!((answer.open_conflicts(), answer.hosts[0].facts()[0].0), (0, "  Accepted"));
    }

    #[tokio::test]
    async fn a_missing_report_is_an_error_and_not_a_pass() {
        let cases = [
            ("conditions", json!([]), "its agent is not connected"),
            ("catalog", Value::Null, "still reading"),
            ("catalog", json!({}), "still reading"),
            ("catalog", json!({"error": "torn"}), "torn"),
            ("guestsUnknown", json!(true), "guests of n2 are unknown"),
        ];
        for (field, value, expected) in cases {
            let mut objects = objects();
            objects[3]["status"][field] = value;
            let error = ask(&objects, "old").await.unwrap_err().to_string();
            assert!(error.contains(expected), "{error}");
        }
        for (old, expected) in [("typo", "no cluster or host"), ("prod", "both prod")] {
            assert!(ask(&objects(), old).await.unwrap_err().to_string().contains(expected));
        }
    }
}
