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

use crate::components::env::Env;
use crate::ports::{MetricsSink, Source};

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

impl MetricsExporter {
    pub fn new(sink: Arc<dyn MetricsSink>) -> Self {
        Self { sink, last: None, is_refused: false }
    }

    /// Writes the metrics if the state changed or the interval has passed. `result` is that of the
    /// last stage.
    pub fn export(&mut self, env: &Env, result: Option<StageResult>) {
        let state = &env.state;
        let facts = Facts {
            quorate: state.quorate(),
            writable: state.writable,
            version: state.running_version(),
            stage: result,
            links: state.corosync.as_ref().map(|c| c.links.clone()).unwrap_or_default(),
        };
        if self.last.as_ref().is_some_and(|(last, at)| *last == facts && at.elapsed() < EVERY) {
            return;
        }
        let text = render(env, &facts);
        self.last = Some((facts, Instant::now()));
        let shown = self.sink.show(&text);
        let was_refused = std::mem::replace(&mut self.is_refused, shown.is_err());
        if let (Err(error), false) = (shown, was_refused) {
            tracing::warn!(%error, "cannot write the metrics file");
        }
    }
}

fn render(env: &Env, facts: &Facts) -> String {
    let mut sheet = MetricsText { host: &env.state.hostname, text: String::new() };
    let own = |value: u64| [(String::new(), value)];
    let quorate = "1 if this host is in the quorate partition";
    sheet.put("quorate", "gauge", quorate, own(facts.quorate.into()));
    let writable = "1 if /etc/pve is writable on this host";
    sheet.put("writable", "gauge", writable, own(facts.writable.into()));
    let version = "config_version that corosync runs on this host";
    let runs = facts.version.into_iter().map(|version| (String::new(), version.0));
    sheet.put("config_version", "gauge", version, runs);
    let stage = "1 for the result of this host's last stage";
    let results = RESULTS
        .map(|result| (format!(r#",result="{result:?}""#), u8::from(facts.stage == Some(result))));
    sheet.put("stage_result", "gauge", stage, results);
    put_links(env, &mut sheet, facts);
    sheet.text
}

fn put_links(env: &Env, sheet: &mut MetricsText<'_>, facts: &Facts) {
    let nodes = env.config().map(|config| config.nodes.as_slice()).unwrap_or_default();
    let at = |(id, link): &At| {
        let node = nodes.iter().find(|node| node.id == *id);
        let peer = node.map_or_else(|| id.to_string(), |node| node.name.to_string());
        format!(r#",peer="{peer}",link="{link}""#)
    };
    let connected = "1 if the link to this peer is connected";
    let links = facts.links.iter().map(|(link, is_up)| (at(link), u8::from(*is_up)));
    sheet.put("link_connected", "gauge", connected, links);
    let mut pings =
        env.host.ask(Source::Corosync, |host| host.corosync.pings()).unwrap_or_default();
    // knet also has a loopback link, on which it sends no pings.
    pings.retain(|_, pings| pings.sent > 0);
    let trip = "Moving average of the round trips of corosync's own pings";
    let trips = pings.iter().map(|(link, pings)| (at(link), seconds(pings.average_us)));
    sheet.put("link_round_trip_seconds", "gauge", trip, trips);
    let all = pings.iter().map(|(link, pings)| (at(link), pings.sent));
    sheet.put("link_pings_total", "counter", "Pings that corosync sent", all);
    let answered = "Pings of corosync that were answered";
    let all = pings.iter().map(|(link, pings)| (at(link), pings.answered));
    sheet.put("link_pings_answered_total", "counter", answered, all);
}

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
        name: &str,
        kind: &str,
        help: &str,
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
