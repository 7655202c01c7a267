//! `kubectl pvecm status --links [--measure]`: the state of every network path between the nodes.
//!
//! This module requests the measurements and formats them. `pvecm-core` rates the links.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use kube::{Client, ResourceExt as _};
use pvecm_core::conf::{Config, LinkMode};
use pvecm_core::ids::LinkNumber;
use pvecm_core::net::link_quality::advice::{LinkFigures, sentence};
use pvecm_crds::PveHost;
use pvecm_crds::host::{HostMeasured, LinkClass, MeasuredWay, PveHostStatus};
use serde::Serialize;

use crate::dialogue::measure::{self, current, managed_elsewhere};
use crate::exit::{Verdict, refuse};
use crate::output::{Format, GAP, Text, Tone, print, width};
use crate::source::live::ClusterSnapshot;
use crate::source::liveness;

/// The state of the links.
#[derive(Debug, Default, Serialize)]
#[serde(rename_all = "camelCase")]
struct LinksOutput {
    /// The path from every node to every other node on every link.
    ways: Vec<PathView>,
    /// The results of `--measure`.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    measured: Vec<Measurement>,
    /// Addresses that two machines have, or may have.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    duplicates: Vec<String>,
    /// Better link priorities, if the measurements suggest any.
    #[serde(skip_serializing_if = "Option::is_none")]
    advice: Option<String>,
}

/// One network path in one direction, as its source host reports it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
struct PathView {
    link: i32,
    from: String,
    to: String,
    /// `None`: the source host has no current report.
    #[serde(skip_serializing_if = "Option::is_none")]
    class: Option<LinkClass>,
    #[serde(skip_serializing_if = "Option::is_none")]
    message: Option<String>,
}

/// The measurement of one path.
#[derive(Debug, Serialize)]
#[serde(rename_all = "camelCase")]
struct Measurement {
    from: String,
    to: String,
    #[serde(flatten)]
    way: MeasuredWay,
}

/// Prints the links. With `measure`, requests measurements and waits that long for them.
pub async fn run(
    client: &Client,
    namespace: &str,
    name: &str,
    measure: Option<Duration>,
    output: Format,
) -> anyhow::Result<Verdict> {
    let mut snapshot = liveness::checked_snapshot(client, namespace, name, output).await?;
    let mut verdict = Verdict::Fine;
    let mut asked = BTreeMap::new();
    if let Some(timeout) = measure {
        (snapshot, asked, verdict) = measured(client, &snapshot, timeout).await?;
    }
    let answer = LinksOutput::of(&snapshot, &asked)?;
    print(output, &answer, || answer.text(name))?;
    Ok(verdict)
}

/// Has the hosts measure their paths. Returns the cluster afterwards, with the requests.
pub async fn measured(
    client: &Client,
    before: &ClusterSnapshot,
    timeout: Duration,
) -> anyhow::Result<(ClusterSnapshot, measure::Requests, Verdict)> {
    if let Some(why) = managed_elsewhere(before) {
        refuse!("{why}");
    }
    let asked = measure::ask(client, before, &current(before)).await?;
    let answered = |status: &PveHostStatus| Some(status.measured.as_ref()?.request);
    let (snapshot, unanswered) = measure::wait(client, before, &asked, timeout, answered).await?;
    if unanswered.is_empty() {
        return Ok((snapshot, asked, Verdict::Fine));
    }
    let verdict = Verdict::refused(&format!(
        "no measurements from {} within {} s; see `kubectl pvecm status {}`",
        unanswered.join(", "),
        timeout.as_secs(),
        before.cluster.name_any()
    ));
    Ok((snapshot, asked, verdict))
}

/// A host's measurements, if they answer the request.
fn answer_of<'a>(host: &'a PveHost, asked: &BTreeMap<String, i64>) -> Option<&'a HostMeasured> {
    let request = asked.get(&host.name_any())?;
    let measured = host.status.as_ref()?.measured.as_ref()?;
    (measured.request >= *request).then_some(measured)
}

impl LinksOutput {
    fn of(snapshot: &ClusterSnapshot, asked: &BTreeMap<String, i64>) -> anyhow::Result<Self> {
        let names = names(snapshot);
        let called = |id: i64| names.get(&id).cloned().unwrap_or_else(|| format!("node {id}"));
        let mut measured = Vec::new();
        let mut duplicates = Vec::new();
        for (id, host) in hosts(snapshot) {
            let Some(found) = answer_of(host, asked) else { continue };
            let from = called(id);
            for address in &found.duplicates {
                duplicates.push(format!("{} of {from}: {}", address.address, address.message));
            }
            let measurement = |way: &MeasuredWay| Measurement {
                from: from.clone(),
                to: called(way.node_id),
                way: way.clone(),
            };
            measured.extend(found.ways.iter().map(measurement));
        }
        measured.sort_by_key(|measurement| measurement.way.link);
        let advice = advice(snapshot, &measured)?;
        Ok(Self { ways: paths(snapshot), measured, duplicates, advice })
    }

    fn text(&self, cluster: &str) -> Text {
        let mut text = Text::default();
        let (tone, verdict) = self.verdict();
        text.verdict(cluster, tone, verdict);
        add_matrix(&mut text, &self.ways);
        if !self.measured.is_empty() {
            let header = ["LINK", "FROM", "TO", "CLASS", "P50", "P99", "WORST", "LOSS", "MTU"];
            let rows: Vec<_> = self.measured.iter().map(Measurement::row).collect();
            text.blank();
            text.styled(Tone::Heading, "Measurements");
            text.table(header, &rows);
        }
        let details = self.details();
        if !details.is_empty() {
            text.blank();
            text.styled(Tone::Heading, "Details");
        }
        for detail in details {
            text.indented(detail);
        }
        text
    }

    /// Summarises all paths. Each counts with the worse of its reported and its measured quality.
    fn verdict(&self) -> (Tone, String) {
        let faulty = self.measured.iter().filter(|one| one.way.class != LinkClass::Good);
        let measured: BTreeMap<_, _> =
            faulty.map(|one| ((one.way.link, &one.from, &one.to), one.way.class)).collect();
        let class = |path: &PathView| {
            let measured = measured.get(&(path.link, &path.from, &path.to)).copied();
            measured.filter(|_| path.class != Some(LinkClass::Broken)).or(path.class)
        };
        let kinds = [
            (Some(LinkClass::Broken), Tone::Bad, "broken"),
            (Some(LinkClass::Lossy), Tone::Warning, "lossy"),
            (Some(LinkClass::Slow), Tone::Warning, "slow"),
            (None, Tone::Warning, "unknown"),
        ];
        let found = kinds.into_iter().filter_map(|(kind, tone, name)| {
            let count = self.ways.iter().filter(|path| class(path) == kind).count();
            (count > 0).then(|| (tone, format!("{count} {name}")))
        });
        let (tones, counts): (Vec<_>, Vec<_>) = found.unzip();
        match (tones.first(), self.ways.len()) {
            (Some(tone), total) => (*tone, format!("{} of {total} paths", counts.join(", "))),
            (None, _) if !self.duplicates.is_empty() => (Tone::Bad, "Duplicate address".to_owned()),
            (None, 0) => {
                (Tone::Good, "No paths, because there are fewer than two nodes".to_owned())
            }
            (None, total) => (Tone::Good, format!("All {total} paths are good")),
        }
    }

    fn details(&self) -> Vec<String> {
        let reported =
            self.ways.iter().map(|path| (path.link, &path.from, &path.to, &path.message));
        let measured = self.measured.iter();
        let measured = measured.map(|one| (one.way.link, &one.from, &one.to, &one.way.message));
        let faults = reported.chain(measured).filter_map(|(link, from, to, message)| {
            Some(format!("Link {link} from {from} to {to}: {}", message.as_ref()?))
        });
        let duplicates = self.duplicates.iter().map(|duplicate| format!("Address {duplicate}"));
        let advice = self.advice.iter().map(|advice| format!("Advice (not applied): {advice}"));
        faults.chain(duplicates).chain(advice).collect()
    }
}

impl Measurement {
    fn row(&self) -> [String; 9] {
        let Self { from, to, way } = self;
        let or_none = |figure: Option<String>| figure.unwrap_or_else(|| "-".to_owned());
        let millis = |micros: Option<i32>| {
            or_none(micros.map(|micros| format!("{}.{:03} ms", micros / 1000, micros % 1000)))
        };
        let loss = way.loss_per_mille.map(|lost| format!("{}.{} %", lost / 10, lost % 10));
        [
            way.link.to_string(),
            from.clone(),
            to.clone(),
            format!("{:?}", way.class),
            millis(way.p50_micros),
            millis(way.p99_micros),
            millis(way.worst_micros),
            or_none(loss),
            or_none(way.path_mtu_bytes.map(|bytes| bytes.to_string())),
        ]
    }
}

/// The node names by node ID.
fn names(snapshot: &ClusterSnapshot) -> BTreeMap<i64, String> {
    let nodes = snapshot.cluster.status.iter().flat_map(|status| &status.nodes);
    nodes.filter_map(|node| Some((node.node_id?, node.name.clone()))).collect()
}

/// The hosts with a current report, and their node IDs.
pub fn hosts(snapshot: &ClusterSnapshot) -> impl Iterator<Item = (i64, &PveHost)> {
    let current = current(snapshot);
    names(snapshot).into_iter().filter_map(move |(id, name)| {
        let is_it = |host: &&PveHost| {
            host.status.as_ref().and_then(|status| status.hostname.as_ref()) == Some(&name)
        };
        Some((id, current.iter().copied().find(is_it)?))
    })
}

/// Every path, as its source host reports it.
fn paths(snapshot: &ClusterSnapshot) -> Vec<PathView> {
    let names = names(snapshot);
    let hosts: BTreeMap<_, _> = hosts(snapshot).collect();
    let nodes = snapshot.cluster.status.iter().flat_map(|status| &status.nodes);
    let links = nodes.flat_map(|node| node.addresses.iter().map(|address| address.link));
    let links: BTreeSet<i32> = links.collect();
    let mut paths = Vec::new();
    for link in links {
        for (from, name) in &names {
            let status = hosts.get(from).and_then(|host| host.status.as_ref());
            let status = status.filter(|status| status.running.is_some());
            for (to, other) in names.iter().filter(|(to, _)| *to != from) {
                let mut faults = status.iter().flat_map(|status| &status.link_faults);
                let fault = faults.find(|fault| (fault.link, fault.node_id) == (link, *to));
                let class = status.map(|_| fault.map_or(LinkClass::Good, |fault| fault.class));
                let message = fault.and_then(|fault| fault.message.clone());
                paths.push(PathView {
                    link,
                    from: name.clone(),
                    to: other.clone(),
                    class,
                    message,
                });
            }
        }
    }
    paths
}

/// Adds a row for each link and node, and a column for each peer. Columns that do not fit into
/// the width continue in another table.
fn add_matrix(text: &mut Text, paths: &[PathView]) {
    let names: BTreeSet<&str> = paths.iter().map(|path| path.from.as_str()).collect();
    let names: Vec<_> = names.into_iter().collect();
    let links: BTreeSet<i32> = paths.iter().map(|path| path.link).collect();
    let classes: BTreeMap<_, _> =
        paths.iter().map(|path| ((path.link, &*path.from, &*path.to), path.class)).collect();
    let longest = names.iter().map(|name| name.len()).max().unwrap_or(0);
    let column = longest.max("Broken".len()) + usize::from(GAP);
    let peers_per_table = ((width() - "LINK".len()) / column).saturating_sub(1).max(1);
    for peers in names.chunks(peers_per_table) {
        let row = |link: i32, from: &str| -> Vec<String> {
            let cells = peers.iter().map(|to| match classes.get(&(link, from, *to)) {
                None => "-".to_owned(),
                Some(None) => "?".to_owned(),
                Some(Some(class)) => format!("{class:?}"),
            });
            [link.to_string(), from.to_owned()].into_iter().chain(cells).collect()
        };
        let sources = links.iter().flat_map(|link| names.iter().map(move |from| (*link, *from)));
        let rows: Vec<_> = sources.map(|(link, from)| row(link, from)).collect();
        text.blank();
        text.wide_table([&["LINK", "FROM"][..], peers].concat(), &rows);
    }
}

/// Suggests link priorities. They matter only in passive mode, where one link is active.
fn advice(snapshot: &ClusterSnapshot, measured: &[Measurement]) -> anyhow::Result<Option<String>> {
    let observed = snapshot.observed();
    let mut files = observed.current().filter_map(|(_, view)| view.pmxcfs_file.as_ref());
    let text = files.find_map(|file| file.text.as_deref());
    let config = text.and_then(|text| Config::parse(text).ok());
    let Some(config) = config.filter(|config| config.link_mode() == LinkMode::Passive) else {
        return Ok(None);
    };
    let mut figures: BTreeMap<LinkNumber, LinkFigures> = BTreeMap::new();
    for Measurement { way, .. } in measured {
        let link = LinkNumber::try_from(u32::try_from(way.link)?)?;
        let class = way.class.into();
        let round_trip_us = u32::try_from(way.p50_micros.unwrap_or_default())?;
        let priority = config.link_options(link).priority.unwrap_or(1);
        let new = LinkFigures { link, priority, class, round_trip_us };
        let worst = figures.entry(link).or_insert(new);
        worst.class = worst.class.max(class);
        worst.round_trip_us = worst.round_trip_us.max(round_trip_us);
    }
    Ok(sentence(&figures.into_values().collect::<Vec<_>>()))
}

#[cfg(test)]
mod tests {
    use serde_json::Value;

    use serde_json::json;

    use super::*;
    use crate::fake;
    use crate::source::live;

    /// The cluster `prod` of three nodes with two links, and its hosts. `of` returns extra status
    /// fields for each host.
    fn objects(of: impl Fn(u32) -> Value) -> Vec<Value> {
        let mut cluster = fake::cluster();
        let node = |n: u32| {
            let address = |link: u32| json!({"link": link, "address": format!("10.{link}.0.{n}")});
            json!({"name": format!("n{n}"), "nodeId": n, "votes": 1, "online": true,
                   "addresses": [address(0), address(1)]})
        };
        cluster["status"] = json!({"nodes": [node(1), node(2), node(3)]});
        let host = |n: u32| {
            let mut status = json!({
                "hostname": format!("n{n}"), "running": {"configVersion": 7},
                "conditions": [{"type": "Connected", "status": "True", "reason": "HeartbeatFresh",
                                "message": "", "lastTransitionTime": "2026-01-01T00:00:00Z"}],
            });
            let more = of(n).as_object().cloned().unwrap();
            status.as_object_mut().unwrap().extend(more);
            json!({"apiVersion": "pvecm.io/v1alpha1", "kind": "PveHost", "spec": {"measure": 4},
                   "metadata": {"name": format!("n{n}"), "namespace": "pve"}, "status": status})
        };
        [cluster].into_iter().chain([1, 2, 3].map(host)).collect()
    }

    async fn answer(objects: &[Value], asked: &BTreeMap<String, i64>) -> LinksOutput {
        let client = fake::client(&fake::server(objects));
        let snapshot = live::snapshot(&client, "pve", "prod").await.unwrap();
        LinksOutput::of(&snapshot, asked).unwrap()
    }

    #[tokio::test]
    async fn the_verdict_is_followed_by_the_matrix_and_the_details() {
        let objects = objects(|n| match n {
            1 => json!({"linkFaults": [
                {"link": 1, "nodeId": 3, "class": "Broken", "message": "UDP port 5406 does not pass"},
                {"link": 0, "nodeId": 2, "class": "Lossy"}]}),
            2 => json!({}),
            _ => json!({"conditions": []}),
        });
        let wanted = "\
prod: 1 broken, 1 lossy, 4 unknown of 12 paths

LINK   FROM   n1     n2      n3
0      n1     -      Lossy   Good
0      n2     Good   -       Good
0      n3     ?      ?       -
1      n1     -      Good    Broken
1      n2     Good   -       Good
1      n3     ?      ?       -

Details
  Link 1 from n1 to n3: UDP port 5406 does not pass
";
        assert_eq!(answer(&objects, &BTreeMap::new()).await.text("prod").to_string(), wanted);
    }

    #[tokio::test]
    async fn the_links_of_a_node_whose_report_is_superseded_are_unknown() {
        let objects = objects(|n| {
            let (ring, members) =
                if n == 3 { ("1.f", &[1, 2, 3][..]) } else { ("1.13", &[1, 2][..]) };
            json!({"membership": {"ringId": ring, "members": members, "localNodeId": n},
                   "authkey": {"fingerprint": "0123456789abcdef", "generation": 0}})
        });
        let shown = answer(&objects, &BTreeMap::new()).await.text("prod").to_string();
        assert!(shown.contains("0      n3     ?      ?      -"), "{shown}");
    }

    /// n1 has measured both links to n2; its corosync.conf prefers link 0.
    fn measured() -> Vec<Value> {
        let text = "totem {\n  version: 2\n  cluster_name: prod\n  config_version: 7\n  interface {\n    linknumber: \
                    0\n    knet_link_priority: 20\n  }\n}\nquorum {\n  provider: corosync_votequorum\n}\n\
                    nodelist {\n  node {\n    name: n1\n    nodeid: 1\n    ring0_addr: 10.0.0.1\n    \
                    ring1_addr: 10.1.0.1\n  }\n}\n";
        let digest = pvecm_core::ids::Digest::of(text.as_bytes()).to_string();
        objects(|n| match n {
            1 => json!({
                "files": {"pmxcfs": {"version": 7, "digest": digest, "text": text}},
                "measured": {"request": 5, "ways": [
                    {"link": 1, "nodeId": 2, "class": "Good", "p50Micros": 213, "p99Micros": 1400,
                     "worstMicros": 2000, "lossPerMille": 5, "pathMtuBytes": 1500},
                    {"link": 0, "nodeId": 2, "class": "Lossy", "p50Micros": 12_345,
                     "p99Micros": 13_000, "worstMicros": 14_000, "lossPerMille": 50,
                     "message": "10 of 200 packets are lost"},
                    {"link": 0, "nodeId": 3, "class": "Broken", "lossPerMille": 1000}],
                "duplicates": [{"link": 0, "address": "10.0.0.1", "message": "another has it too"}]}}),
            _ => json!({"measured": {"request": 4}}),
        })
    }

    #[tokio::test]
    async fn only_the_requested_measurements_are_shown_with_advice() {
        let asked = ["n1", "n2", "n3"].map(|name| (name.to_owned(), 5)).into();
        let shown = answer(&measured(), &asked).await.text("prod").to_string();
        let wanted = "
Measurements
LINK   FROM   TO   CLASS    P50         P99         WORST       LOSS      MTU
0      n1     n2   Lossy    12.345 ms   13.000 ms   14.000 ms   5.0 %     -
0      n1     n3   Broken   -           -           -           100.0 %   -
1      n1     n2   Good     0.213 ms    1.400 ms    2.000 ms    0.5 %     1500

Details
  Link 0 from n1 to n2: 10 of 200 packets are lost
  Address 10.0.0.1 of n1: another has it too
  Advice (not applied): ";
        assert!(shown.starts_with("prod: 1 broken, 1 lossy of 12 paths\n"), "{shown}");
        assert!(shown.contains(wanted), "{shown}");
        let advice = shown.split_whitespace().collect::<Vec<_>>().join(" ");
        assert!(advice.contains("link 1 (Good, 0.2 ms), link 0 (Broken, 12.3 ms)"), "{shown}");
    }

    #[test]
    fn the_matrix_of_a_large_cluster_fits_the_width() {
        let name = |n: u32| format!("pve-node-{n:02}");
        let pairs = (1..=16).flat_map(|from| (1..=16).map(move |to| (from, to)));
        let path = |(from, to)| {
            let class = Some(LinkClass::Broken);
            PathView { link: 0, from: name(from), to: name(to), class, message: None }
        };
        let mut text = Text::default();
        add_matrix(&mut text, &pairs.filter(|(from, to)| from != to).map(path).collect::<Vec<_>>());
        let text = text.to_string();
        assert!(text.lines().all(|line| line.len() <= width()), "{text}");
        assert_eq!(text.matches("Broken").count(), 16 * 15);
    }

    #[tokio::test]
    async fn every_connected_host_is_asked_once_and_a_missing_answer_is_a_finding() {
        let server = fake::server(&measured());
        let client = fake::client(&server);
        let timeout = Some(Duration::ZERO);
        let verdict = Box::pin(run(&client, "pve", "prod", timeout, Format::Json)).await.unwrap();
        assert_eq!(verdict, Verdict::Findings, "no host has answered");
        let writes = server.lock().unwrap().writes.clone();
        assert_eq!(writes.len(), 3);
        // The specs have 4, but n1 has already answered 5.
        for ((query, body), request) in writes.into_iter().zip([6, 5, 5]) {
            assert!(query.contains("fieldManager=pvecm"), "{query}");
            assert_eq!(body, json!({"spec": {"measure": request}}));
        }
    }

    #[tokio::test]
    async fn a_counter_that_another_tool_manages_is_not_incremented() {
        let mut objects = measured();
        objects[2]["metadata"]["managedFields"] = json!([{
            "manager": "kustomize-controller", "operation": "Apply", "apiVersion": "pvecm.io/v1alpha1",
            "fieldsType": "FieldsV1", "fieldsV1": {"f:spec": {"f:measure": {}}},
        }]);
        let server = fake::server(&objects);
        let client = fake::client(&server);
        let timeout = Some(Duration::ZERO);
        let result = Box::pin(run(&client, "pve", "prod", timeout, Format::Json)).await;
        let verdict = crate::exit::settle(result).unwrap();
        assert_eq!((verdict, server.lock().unwrap().writes.len()), (Verdict::Findings, 0));
    }
}
