//! The agent's metrics.

use pvecm_core::net::link_quality::Pings;
use std::io;
use std::sync::Mutex;

use super::*;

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
    let mut agent = agent.with_metrics(sink.clone());
    agent.observe().unwrap();
    (fake, agent, sink)
}

#[tokio::test]
async fn the_agent_keeps_its_metrics() {
    let (_fake, mut agent, sink) = shown();
    published(&mut agent);
    let text = sink.0.lock().unwrap().remove(0);
    pvecm_compat::assert_kept("agent-metrics", pvecm_compat::names::metrics(&text));
}

#[tokio::test(start_paused = true)]
async fn exports_events_at_once_and_counters_every_30_seconds() {
    let (fake, mut agent, sink) = shown();
    let mut shown = || {
        agent.observe().unwrap();
        published(&mut agent);
        sink.0.lock().unwrap().len()
    };
    assert_eq!(shown(), 1);
    fake.world().pings.clear();
    assert_eq!(shown(), 1, "pings alone are no reason");
    fake.world().links.insert((node(3), link(1)), false);
    assert_eq!(shown(), 2);
    tokio::time::advance(Duration::from_secs(30)).await;
    assert_eq!(shown(), 3);
}

#[tokio::test]
async fn exports_per_peer_metrics_and_documents_every_metric() {
    const PAGE: &str = include_str!("../../../../docs/metrics.md");
    let (_fake, mut agent, sink) = shown();
    published(&mut agent);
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
        assert!(PAGE.contains(&row), "operator/docs/metrics.md has no row that begins with {row}");
    }
}
