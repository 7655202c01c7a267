//! Writes this host's metrics for the textfile collector of `node_exporter`, if enabled. The agent
//! opens no port.
//!
//! The text is formatted by hand: the collector reads the Prometheus text format, and the
//! operator's library writes its successor.

use std::collections::BTreeMap;
use std::fmt::Display;
use std::sync::Arc;
use std::time::Duration;

use pvecm_core::ids::{ConfigVersion, LinkNumber, NodeId};
use pvecm_crds::change::StageResult;
use tokio::time::Instant;

use crate::agent::Agent;
use crate::ports::MetricsSink;

/// How often counters and latencies are written. State changes are written immediately.
const EVERY: Duration = Duration::from_secs(30);

type At = (NodeId, LinkNumber);

/// The metrics sink and the state that was last written to it.
pub(crate) struct MetricsExporter {
    sink: Arc<dyn MetricsSink>,
    last: Option<(Facts, Instant)>,
    is_refused: bool,
}

/// The metrics that change only on events.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
struct Facts {
    quorate: bool,
    writable: bool,
    version: Option<ConfigVersion>,
    stage: Option<StageResult>,
    links: BTreeMap<At, bool>,
}

impl Agent {
    /// Enables the export of metrics to this sink.
    #[must_use]
    pub fn showing(self, sink: Arc<dyn MetricsSink>) -> Self {
        Self { figures: Some(MetricsExporter { sink, last: None, is_refused: false }), ..self }
    }

    /// Writes the metrics if the state changed or the interval has passed.
    pub(crate) fn export_metrics(&mut self) {
        let Some(work) = &self.figures else { return };
        let facts = self.facts();
        let is_known = |(last, at): &(Facts, Instant)| *last == facts && at.elapsed() < EVERY;
        if work.last.as_ref().is_some_and(is_known) {
            return;
        }
        let text = self.figures(&facts);
        let Some(work) = &mut self.figures else { return };
        work.last = Some((facts, Instant::now()));
        let shown = work.sink.show(&text);
        let was_refused = std::mem::replace(&mut work.is_refused, shown.is_err());
        if let (Err(error), false) = (shown, was_refused) {
            tracing::warn!(%error, "cannot write the metrics file");
        }
    }

    fn facts(&self) -> Facts {
        Facts {
            quorate: self.observed.quorate(),
            writable: self.observed.writable,
            version: self.observed.running_version(),
            stage: self.applied().map(|applied| applied.result),
            links: self.observed.corosync.as_ref().map(|c| c.links.clone()).unwrap_or_default(),
        }
    }

    fn figures(&self, facts: &Facts) -> String {
        let mut sheet = MetricsText { host: &self.observed.hostname, text: String::new() };
        let own = |value: u64| [(String::new(), value)];
        let quorate = "1 if this host is in the quorate partition";
        sheet.put(("quorate", "gauge", quorate), own(facts.quorate.into()));
        let writable = "1 if /etc/pve is writable on this host";
        sheet.put(("writable", "gauge", writable), own(facts.writable.into()));
        let version = "config_version that corosync runs on this host";
        let runs = facts.version.into_iter().map(|version| (String::new(), version.0));
        sheet.put(("config_version", "gauge", version), runs);
        let stage = "1 for the result of this host's last stage";
        let results = RESULTS.map(|result| {
            (format!(r#",result="{result:?}""#), u8::from(facts.stage == Some(result)))
        });
        sheet.put(("stage_result", "gauge", stage), results);
        self.put_links(&mut sheet, facts);
        sheet.text
    }

    fn put_links(&self, sheet: &mut MetricsText<'_>, facts: &Facts) {
        let nodes = self.config().map(|config| config.nodes).unwrap_or_default();
        let at = |(id, link): &At| {
            let node = nodes.iter().find(|node| node.id == *id);
            let peer = node.map_or_else(|| id.to_string(), |node| node.name.to_string());
            format!(r#",peer="{peer}",link="{link}""#)
        };
        let connected = "1 if the link to this peer is connected";
        let links = facts.links.iter().map(|(link, is_up)| (at(link), u8::from(*is_up)));
        sheet.put(("link_connected", "gauge", connected), links);
        let mut pings = self.host.corosync.pings();
        // knet also has a loopback link, on which it sends no pings.
        pings.retain(|_, pings| pings.sent > 0);
        let trip = "Moving average of the round trips of corosync's own pings";
        let trips = pings.iter().map(|(link, pings)| (at(link), seconds(pings.average_us)));
        sheet.put(("link_round_trip_seconds", "gauge", trip), trips);
        let all = pings.iter().map(|(link, pings)| (at(link), pings.sent));
        sheet.put(("link_pings_total", "counter", "Pings that corosync sent"), all);
        let answered = "Pings of corosync that were answered";
        let all = pings.iter().map(|(link, pings)| (at(link), pings.answered));
        sheet.put(("link_pings_answered_total", "counter", answered), all);
    }
}

/// All stage results.
const RESULTS: [StageResult; 6] = [
    StageResult::Prepared,
    StageResult::Acting,
    StageResult::Confirmed,
    StageResult::RolledBack,
    StageResult::Refused,
    StageResult::Failed,
];

fn seconds(micros: u32) -> String {
    format!("{}.{:06}", micros / 1_000_000, micros % 1_000_000)
}

/// Text in Prometheus' format. Names of nodes and numbers need no escapes.
struct MetricsText<'a> {
    host: &'a str,
    text: String,
}

impl MetricsText<'_> {
    /// Adds a metric. Each series is a pair of its extra labels, each preceded by a comma, and its
    /// value.
    fn put(
        &mut self,
        (name, kind, help): (&str, &str, &str),
        series: impl IntoIterator<Item = (String, impl Display)>,
    ) {
        let Self { host, text } = self;
        let name = format!("pvecm_agent_{name}");
        text.push_str(&format!("# HELP {name} {help}\n# TYPE {name} {kind}\n"));
        for (labels, value) in series {
            text.push_str(&format!("{name}{{host=\"{host}\"{labels}}} {value}\n"));
        }
    }
}

#[cfg(test)]
mod tests {
    use std::io;
    use std::sync::Mutex;

    use pvecm_core::link_quality::Pings;

    use super::*;
    use crate::monitor::link_quality::tests::{TEXT, link, member, node};
    use crate::testing::FakeHost;

    /// Records every export.
    #[derive(Default)]
    struct Shown(Mutex<Vec<String>>);

    impl MetricsSink for Shown {
        fn show(&self, text: &str) -> io::Result<()> {
            self.0.lock().unwrap().push(text.to_owned());
            Ok(())
        }
    }

    fn shown() -> (FakeHost, Agent, Arc<Shown>) {
        let (fake, agent) = member(TEXT);
        let pings = Pings { sent: 200, answered: 199, average_us: 1_234, samples: 100 };
        fake.world().pings.insert((node(3), link(1)), pings);
        fake.world().pings.insert((node(1), link(1)), Pings::default());
        let sink = Arc::new(Shown::default());
        let mut agent = agent.showing(sink.clone());
        agent.look().unwrap();
        (fake, agent, sink)
    }

    #[tokio::test]
    async fn the_agent_keeps_its_metrics() {
        let (_fake, mut agent, sink) = shown();
        agent.export_metrics();
        let text = sink.0.lock().unwrap().remove(0);
        pvecm_compat::assert_kept("agent-metrics", pvecm_compat::names::metrics(&text));
    }

    #[tokio::test(start_paused = true)]
    async fn exports_events_at_once_and_counters_every_30_seconds() {
        let (fake, mut agent, sink) = shown();
        let mut shown = || {
            agent.look().unwrap();
            agent.export_metrics();
            sink.0.lock().unwrap().len()
        };
        assert_eq!(shown(), 1);
        fake.world().pings.clear();
        assert_eq!(shown(), 1, "pings alone are no reason");
        fake.world().links.insert((node(3), link(1)), false);
        assert_eq!(shown(), 2);
        tokio::time::advance(EVERY).await;
        assert_eq!(shown(), 3);
    }

    #[tokio::test]
    async fn exports_per_peer_metrics_and_documents_every_metric() {
        const PAGE: &str = include_str!("../../../docs/metrics.md");
        let (_fake, mut agent, sink) = shown();
        agent.export_metrics();
        let text = sink.0.lock().unwrap().remove(0);
        for line in [
            r#"pvecm_agent_quorate{host="n1"} 1"#,
            r#"pvecm_agent_config_version{host="n1"} 1"#,
            r#"pvecm_agent_link_connected{host="n1",peer="n2",link="0"} 1"#,
            r#"pvecm_agent_link_round_trip_seconds{host="n1",peer="n3",link="1"} 0.001234"#,
            r#"pvecm_agent_link_pings_total{host="n1",peer="n3",link="1"} 200"#,
            r#"pvecm_agent_link_pings_answered_total{host="n1",peer="n3",link="1"} 199"#,
        ] {
            assert!(text.lines().any(|found| found == line), "no `{line}` in\n{text}");
        }
        let names = text.lines().filter_map(|line| line.strip_prefix("# TYPE ")?.split(' ').next());
        for name in names {
            let row = format!("| `{name}` |");
            assert!(
                PAGE.contains(&row),
                "operator/docs/metrics.md has no row that begins with {row}"
            );
        }
    }
}
