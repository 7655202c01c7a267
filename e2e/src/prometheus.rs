//! Runs Debian's Prometheus server, node exporter and promtool in a lab. The packages are only
//! unpacked, because installing them would start their services.

use std::fs;
use std::path::PathBuf;
use std::time::Duration;

use anyhow::{Context, Result};
use pvecm_lab_tools::debian;
use serde_json::{Value, json};

use crate::hosts::Host;
use crate::lab::Lab;
use crate::network::Network;
use crate::operator::Operator;
use crate::supervisor::Process;
use crate::{command, wait_until};

/// The server's URL in the lab's control network.
const SERVER: &str = "http://127.0.0.1:9090";

/// The directory from which Debian's node exporter reads metrics files.
pub const TEXTFILES: &str = "/var/lib/prometheus/node-exporter";

/// A binary from Debian's Prometheus packages.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Program {
    /// The server.
    Server,
    /// promtool, which checks rules and queries a server.
    Promtool,
    /// The node exporter, which serves a machine's metrics and those in text files.
    NodeExporter,
}

impl Program {
    /// Returns the binary's path, and downloads the package if it is not cached.
    pub fn path(self) -> Result<PathBuf> {
        let (package, name) = match self {
            Self::Server => ("prometheus", "prometheus"),
            Self::Promtool => (debian::promtool_package()?, "promtool"),
            Self::NodeExporter => ("prometheus-node-exporter", "prometheus-node-exporter"),
        };
        Ok(debian::unpacked(&[package])?.join("usr/bin").join(name))
    }
}

/// A Prometheus in a lab's control network.
#[derive(Clone, Copy, Debug)]
pub struct Prometheus<'lab>(&'lab Lab);

impl<'lab> Prometheus<'lab> {
    /// Starts a server that scrapes the operator and the hosts and evaluates the alerts. It is
    /// configured from the chart's `objects`, as the Prometheus operator would do.
    pub fn start(lab: &'lab Lab, objects: &[Value]) -> Result<Self> {
        let directory = lab.state().join("prometheus");
        fs::create_dir_all(&directory)?;
        let hosts: Vec<String> = lab.hosts().iter().map(exporter).collect();
        let node_job = json!({"job_name": "node", "static_configs": [{"targets": hosts}]});
        // JSON is valid YAML.
        let config = json!({
            "global": {"scrape_interval": "1s", "evaluation_interval": "1s"},
            "rule_files": ["rules.json"],
            "scrape_configs": [operator(objects)?, node_job],
        });
        fs::write(
            directory.join("rules.json"),
            kind(objects, "PrometheusRule")?["spec"].to_string(),
        )?;
        fs::write(directory.join("config.json"), config.to_string())?;
        let argv = vec![
            Program::Server.path()?.display().to_string(),
            format!("--config.file={}", directory.join("config.json").display()),
            format!("--storage.tsdb.path={}", directory.join("data").display()),
            format!("--web.listen-address={}", SERVER.trim_start_matches("http://")),
        ];
        let name = "prometheus".to_owned();
        let log = lab.state().log("prometheus");
        let env = std::iter::empty().collect();
        lab.supervisor().start(&Process { name, argv, env, log, outside: false })?;
        let started = Self(lab);
        wait_until(Duration::from_secs(20), "Prometheus to respond", || {
            started.ask("1").map(drop).map_err(|error| format!("{error:#}"))
        })?;
        Ok(started)
    }

    /// Evaluates an expression, and returns a list of objects with `metric` and `value`. Fails if
    /// the expression cannot be evaluated.
    pub fn ask(&self, expression: &str) -> Result<Vec<Value>> {
        let mut promtool =
            self.0.supervisor().enter(&Program::Promtool.path()?.display().to_string());
        let arguments = ["query", "--format=json", "instant", SERVER, expression];
        let response = command::run(promtool.args(arguments))?;
        serde_json::from_str(&response).with_context(|| format!("`{expression}`: {response}"))
    }

    /// Returns the loaded alerting rules, each with its health, state and last error.
    pub fn alerts(&self) -> Result<Vec<Value>> {
        let server = format!("--server={SERVER}");
        let arguments = ["get", &server, "--raw", "/api/v1/rules"];
        let response = command::run(&mut self.0.control_plane()?.kubectl_command(&arguments)?)?;
        let response: Value = serde_json::from_str(&response)?;
        let groups =
            response["data"]["groups"].as_array().context("the response has no rule groups")?;
        let rules = groups.iter().filter_map(|group| group["rules"].as_array());
        Ok(rules.flatten().cloned().collect())
    }
}

/// Starts a node exporter on a host that serves only the metrics in [`TEXTFILES`].
pub fn export_textfiles(host: &Host<'_>) -> Result<()> {
    let program = Program::NodeExporter.path()?;
    let bytes = fs::read(&program).with_context(|| format!("cannot read {}", program.display()))?;
    host.write_file("/usr/local/bin/node-exporter", &bytes, 0o755)?;
    host.run(&["mkdir", "-p", TEXTFILES])?;
    host.run(&[
        "systemd-run",
        "--quiet",
        "--unit=node-exporter",
        // Run unprivileged, like Debian's package, so that root-only files are not served.
        "--uid=nobody",
        "/usr/local/bin/node-exporter",
        "--collector.disable-defaults",
        "--collector.textfile",
        &format!("--collector.textfile.directory={TEXTFILES}"),
        &format!("--web.listen-address={}", exporter(host)),
    ])
    .map(|_| ())
}

fn exporter(host: &Host<'_>) -> String {
    format!("{}:9100", host.address(Network::Mgmt))
}

/// Builds a scrape config from the chart's `ServiceMonitor`, with the labels that every target of a
/// Service gets.
fn operator(objects: &[Value]) -> Result<Value> {
    let monitor = kind(objects, "ServiceMonitor")?;
    let endpoint = &monitor["spec"]["endpoints"][0];
    let labels = json!({
        "namespace": monitor["metadata"]["namespace"], "service": monitor["metadata"]["name"],
        "pod": "pvecm-operator-0", "endpoint": endpoint["port"],
    });
    Ok(json!({
        "job_name": "operator",
        "metrics_path": endpoint["path"],
        "scrape_interval": endpoint["interval"],
        "honor_labels": endpoint["honorLabels"],
        "static_configs": [{"targets": [Operator::address(0)], "labels": labels}],
    }))
}

fn kind<'a>(objects: &'a [Value], kind: &str) -> Result<&'a Value> {
    let found = objects.iter().find(|object| object["kind"] == kind);
    found.with_context(|| format!("the chart renders no {kind}"))
}
