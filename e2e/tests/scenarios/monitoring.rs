//! Metrics, alerts, the dashboard, logs and traces.

mod collector;

use std::fs;
use std::process::Command;
use std::sync::mpsc::Receiver;
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use collector::{COLLECTOR, Span};
use nix::sys::signal::Signal;
use pvecm_e2e::lab::Lab;
use pvecm_e2e::operator::repository;
use pvecm_e2e::prometheus::{Program, Prometheus, TEXTFILES, export_textfiles};
use pvecm_e2e::{Host, chart, command, wait_until};
use serde_json::{Value, json};

use crate::outside_copy;
use crate::support::{
    CLUSTER, HOSTS, apply_sample, changes, kubectl, lab, new_recipient, wait_ready,
};

/// The prefix of all metrics of this project.
const PREFIX: &str = "pvecm_";

/// The chart's values for the Prometheus operator, with a short scrape interval.
const MONITORING: [&str; 4] = [
    "--set=monitoring.serviceMonitor.enabled=true",
    "--set=monitoring.serviceMonitor.interval=1s",
    "--set=monitoring.rules.enabled=true",
    "--set=tracing.endpoint=http://10.49.0.254:4318",
];

#[test]
fn each_alert_fires_when_it_should_and_not_before() -> Result<()> {
    let folder = tempfile::tempdir()?;
    fs::copy(chart::folder().join("files/alerts.yaml"), folder.path().join("alerts.yaml"))?;
    let tests = repository().join("e2e/alerts.yaml");
    fs::copy(&tests, folder.path().join("tests.yaml"))?;
    let tests = fs::read_to_string(&tests)?;
    for rule in alerts()? {
        let name = rule["alert"].as_str().context("an alert without a name")?;
        ensure!(tests.matches(&format!("alertname: {name}\n")).count() >= 2, "{name}: no test");
    }
    let promtool = Program::Promtool.path()?;
    for check in [["check", "rules", "alerts.yaml"], ["test", "rules", "tests.yaml"]] {
        let mut promtool = Command::new(&promtool);
        command::run(promtool.args(check).current_dir(folder.path()))?;
    }
    Ok(())
}

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn the_dashboard_alerts_logs_and_traces_cover_a_cluster() -> Result<()> {
    let lab = lab("metrics")?;
    let objects = chart::objects(&MONITORING)?;
    let spans = collector::listen(&lab)?;
    // On SIGTERM the operator releases its lease.
    lab.supervisor().end("operator", Signal::SIGTERM)?;
    lab.operator()?.start_pod(0, &objects)?;
    for host in lab.hosts() {
        watch_agent(&host)?;
    }
    let prometheus = Prometheus::start(&lab, &objects)?;
    // Wait for the first scrape, because Prometheus sees no increase in a counter's first sample.
    wait_for(prometheus, r#"pvecm_operator_leader{namespace="pvecm-system"} == 1"#)?;
    apply_sample(&lab, "three-nodes.yaml")?;
    wait_ready(&lab, Duration::from_secs(60))?;

    for (panel, expression) in panels()? {
        wait_for(prometheus, &expression).with_context(|| format!("panel `{panel}`"))?;
    }
    // `namespace` must be that of the cluster, not of the operator's pod.
    wait_for(
        prometheus,
        r#"pvecm_operator_cluster_nodes{namespace="pve", name="three-nodes"} == 3"#,
    )?;
    wait_for(prometheus, r#"increase(pvecm_operator_changes_total{outcome="Succeeded"}[1h]) > 0"#)?;
    wait_for(prometheus, "count(pvecm_agent_link_connected == 1) == 6")?;
    write_a_copy(&lab)?;
    wait_for(prometheus, "pvecm_operator_cluster_copy_rehearsed_timestamp_seconds")?;
    // `PvecmClusterNotReady` is pending from the formation until the next scrape and evaluation.
    wait_until(Duration::from_secs(20), "every alert to be inactive", || {
        every_alert_is_evaluated(prometheus).map_err(|error| format!("{error:#}"))
    })?;
    agent_metrics_pass_promtool(&lab)?;
    operator_logs_name_cluster_change_and_stage(&lab)?;
    agents_log_names_the_host_too(&lab)?;
    each_change_is_one_trace(&lab, &spans)?;
    every_metric_of_an_alert_has_had_values(&lab, prometheus)
}

/// The metrics of the outside copy have values only if there is one.
fn write_a_copy(lab: &Lab) -> Result<()> {
    let n1 = lab.host("n1")?;
    outside_copy::furnish(&n1)?;
    n1.sh(outside_copy::MOUNT)?;
    let copy = json!({"spec": {"outsideCopy": {"storage": "nas", "recipient": new_recipient()?}}});
    kubectl(lab, &["patch", "pvecluster", CLUSTER, "--type=merge", "-p", &copy.to_string()])
        .map(drop)
}

/// Enables an agent's metrics file, JSON logs and traces, and exports the metrics.
fn watch_agent(host: &Host<'_>) -> Result<()> {
    export_textfiles(host)?;
    let file = format!("{TEXTFILES}/pvecm-agent.prom");
    let settings = format!(
        "PVECM_LOG_JSON=true\nPVECM_METRICS_FILE={file}\nOTEL_EXPORTER_OTLP_ENDPOINT={COLLECTOR}\n"
    );
    host.write_file("/etc/default/pvecm-agent", settings.as_bytes(), 0o644)?;
    host.run(&["systemctl", "restart", "pvecm-agent"]).map(drop)
}

/// Waits until an expression has values, all of them numbers.
fn wait_for(prometheus: Prometheus<'_>, expression: &str) -> Result<Vec<Value>> {
    // The agents update their metrics every 30 s, and a rate needs two samples.
    wait_until(Duration::from_secs(75), &format!("values of `{expression}`"), || {
        let values = prometheus.ask(expression).map_err(|error| format!("{error:#}"))?;
        let is_number = |value: &Value| value["value"][1] != "NaN";
        let all = !values.is_empty() && values.iter().all(is_number);
        if all { Ok(values) } else { Err(format!("{values:?}")) }
    })
}

/// Each query of the dashboard with the title of its panel.
fn panels() -> Result<Vec<(String, String)>> {
    let text = fs::read_to_string(chart::folder().join("files/dashboard.json"))?;
    let board: Value = serde_json::from_str(&text)?;
    let panels = board["panels"].as_array().context("a dashboard without panels")?;
    let queries = panels.iter().flat_map(|panel| {
        let targets = panel["targets"].as_array().into_iter().flatten();
        targets.map(|target| (panel["title"].to_string(), target["expr"].as_str()))
    });
    let query = |(title, expression): (String, Option<&str>)| {
        let expression = expression.with_context(|| format!("{title} has no query"))?;
        Ok((title, expression.to_owned()))
    };
    queries.map(query).collect()
}

/// Checks that no alert fires on a healthy cluster.
fn every_alert_is_evaluated(prometheus: Prometheus<'_>) -> Result<()> {
    let expected = alerts()?;
    let loaded = prometheus.alerts()?;
    ensure!(expected.len() == loaded.len(), "{} of {} are loaded", loaded.len(), expected.len());
    for rule in &loaded {
        let fine = rule["health"] == "ok" && rule["state"] == "inactive";
        ensure!(fine, "not evaluated, or firing: {rule}");
    }
    Ok(())
}

/// One of those metrics has values only while a host's `PveCluster` is missing.
fn every_metric_of_an_alert_has_had_values(lab: &Lab, prometheus: Prometheus<'_>) -> Result<()> {
    kubectl(lab, &["delete", "pvecluster", CLUSTER])?;
    for rule in alerts()? {
        for name in names(&rule["expr"].to_string()) {
            wait_for(prometheus, &format!("last_over_time({name}[1h])"))?;
        }
    }
    Ok(())
}

fn agent_metrics_pass_promtool(lab: &Lab) -> Result<()> {
    let text = lab.host("n1")?.run(&["cat", &format!("{TEXTFILES}/pvecm-agent.prom")])?;
    let mut promtool = Command::new(Program::Promtool.path()?);
    command::run_with_input(promtool.args(["check", "metrics"]), text.as_bytes()).map(drop)
}

fn operator_logs_name_cluster_change_and_stage(lab: &Lab) -> Result<()> {
    let log = fs::read_to_string(lab.state().log("operator"))?;
    let lines: Result<Vec<Value>, _> = log.lines().map(serde_json::from_str).collect();
    let lines = lines.with_context(|| format!("not all of it is JSON: {log}"))?;
    let released = lines.iter().find(|line| line["message"] == "stage released");
    let released = released.with_context(|| format!("no stage was released: {log}"))?;
    ensure!(is_of_first_stage(released), "{released}");
    Ok(())
}

fn agents_log_names_the_host_too(lab: &Lab) -> Result<()> {
    for host in HOSTS {
        let log = lab.host(host)?.run(&["journalctl", "-u", "pvecm-agent", "-o", "cat"])?;
        let lines = log.lines().filter_map(|line| serde_json::from_str::<Value>(line).ok());
        let of_stages: Vec<_> = lines.filter(|line| line["message"] == "stage finished").collect();
        ensure!(!of_stages.is_empty(), "no stage ended on {host}: {log}");
        let whose = format!("pve/{host}");
        for line in of_stages {
            let named = line["cluster"] == "pve/three-nodes" && line["change"].is_u64();
            ensure!(line["host"] == *whose && named && line["stage"].is_u64(), "{line}");
        }
    }
    Ok(())
}

/// The operator emits a span for the change and each stage, and each agent emits spans for its
/// steps.
fn each_change_is_one_trace(lab: &Lab, spans: &Receiver<Span>) -> Result<()> {
    let mut received: Vec<Span> = Vec::new();
    for change in changes(lab)? {
        let uid = change["metadata"]["uid"].as_str().context("a change without a UID")?;
        let name = &change["metadata"]["name"];
        let trace = uid.replace('-', "");
        let of_trace =
            wait_until(Duration::from_secs(20), &format!("the trace of {name}"), || {
                received.extend(spans.try_iter());
                let mut own: Vec<Span> = received.clone();
                own.retain(|span| span.trace == trace);
                let has_root = own.iter().any(|span| span.parent.is_empty());
                if has_root { Ok(own) } else { Err(format!("{received:?}")) }
            })?;
        for span in &of_trace {
            let has_parent = of_trace.iter().any(|other| other.id == span.parent);
            ensure!(
                has_parent || span.parent.is_empty(),
                "{name}: the parent of {span:?} is missing"
            );
        }
        let stages = change["spec"]["plan"]["stages"].as_array().context("no stages")?.len();
        let of_operator = of_trace.iter().filter(|span| span.by.contains("operator")).count();
        ensure!(of_operator == stages + 1, "{name}: {stages} stages, and {of_trace:?}");
    }
    for host in HOSTS {
        for step in ["prepare", "act", "confirm"] {
            let is_step =
                |span: &Span| span.by.contains(&format!("pve/{host}")) && span.name == step;
            ensure!(received.iter().any(is_step), "{host} sent no `{step}` span: {received:?}");
        }
    }
    Ok(())
}

fn is_of_first_stage(line: &Value) -> bool {
    line["cluster"] == "pve/three-nodes" && line["change"] == 1 && line["stage"] == 1
}

fn alerts() -> Result<Vec<Value>> {
    let text = fs::read_to_string(chart::folder().join("files/alerts.yaml"))?;
    let file = chart::read(&text)?.pop().context("no alerts")?;
    file["groups"][0]["rules"].as_array().cloned().context("no alerts")
}

/// Returns the names of this project's metrics in an expression.
fn names(text: &str) -> impl Iterator<Item = &str> {
    text.match_indices(PREFIX).map(|(at, _)| {
        let rest = &text[at..];
        &rest[..rest.find(|c: char| !c.is_alphanumeric() && c != '_').unwrap_or(rest.len())]
    })
}
