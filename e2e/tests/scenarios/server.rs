//! The standalone server, installed from its package on the witness `w1`. Each host is enrolled
//! once. After every event, a change of the spec must still reach it.

mod access;
mod backup;
mod certificates;
mod keys;
pub mod on_node;
mod package;
mod ports;
mod replacement;
mod upgrade;

use std::fs;
use std::path::Path;
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use pvecm_e2e::operator::repository;
use pvecm_e2e::{Host, Lab, Level, Options, agents, binaries, command, server, wait_until};
use serde_json::json;

use crate::support::{CLUSTER, cluster_of, now_ms, record, wait_ready};

/// Includes the 30 s for which a restarted API server denies status writes of changes.
const SOON: Duration = Duration::from_secs(120);
const PKI: &str = "/var/lib/pvecm-server/pki";
const BOOTSTRAP: &str = "/etc/pvecm-agent/bootstrap.yaml";

/// A lab in which the server manages a cluster.
struct Site {
    lab: Lab,
    /// The output of the installation.
    installation: String,
    formed_at: u64,
}

impl Site {
    fn up(name: &str, hosts: u8, level: Level) -> Result<Self> {
        Self::with_packages(name, hosts, level, &binaries::server_package()?, &binaries::package()?)
    }

    fn with_packages(
        name: &str,
        hosts: u8,
        level: Level,
        server: &Path,
        agent: &Path,
    ) -> Result<Self> {
        let options = Options { hosts, witnesses: 1, level, ..Options::scenario(name) };
        let lab = Lab::up(options, &mut |_| ())?;
        let installation = server::install_package(&lab.host("w1")?, server)?;
        let mut site = Self { lab, installation, formed_at: 0 };
        for node in site.nodes() {
            agents::put(&node, agent)?;
            let enrol = format!("kubectl pvecm host enrol {} --heartbeat 2", node.name());
            let bootstrap = site.server()?.sh(&enrol)?;
            let mut agent = node.command(&["pvecm-agent", "enrol", "-"])?;
            command::run_with_input(&mut agent, bootstrap.as_bytes())?;
        }
        site.assert_manages(1)?;
        site.formed_at = now_ms();
        Ok(site)
    }

    fn server(&self) -> Result<Host<'_>> {
        self.lab.host("w1")
    }

    fn nodes(&self) -> Vec<Host<'_>> {
        self.lab.hosts().into_iter().filter(|host| !host.is_witness()).collect()
    }

    /// Runs a command of the server's manual on the server, and returns both output streams.
    fn types(&self, line: &str) -> Result<String> {
        self.server()?.sh(&format!("exec 2>&1; {}", documented(line)?.replace("prod", CLUSTER)))
    }

    fn apply(&self, priority: u8) -> Result<()> {
        let links = json!([{"number": 0, "network": "10.50.0.0/24", "priority": priority}]);
        let spec = cluster_of(&self.lab, &links).to_string();
        let mut apply = self.server()?.command(&["kubectl", "apply", "--filename=-"])?;
        command::run_with_input(&mut apply, spec.as_bytes()).map(drop)
    }

    /// Sets the link's priority, and waits until every node has it.
    fn assert_manages(&self, priority: u8) -> Result<()> {
        let server = self.server()?;
        let diagnosis = || {
            let commands = "kubectl get pve; journalctl --unit='pvecm-server*' --lines=60";
            server.exec(&["sh", "-c", commands]).map(|output| output.stdout).unwrap_or_default()
        };
        server.sh("pvecm-server status --wait 120").with_context(diagnosis)?;
        self.apply(priority)?;
        let wait = format!("kubectl wait pvecluster/{CLUSTER} --for=condition=Ready --timeout=2m");
        server.sh(&wait).with_context(diagnosis)?;
        for node in self.nodes() {
            let conf = node.run(&["cat", "/etc/pve/corosync.conf"])?;
            ensure!(conf.contains(&format!("knet_link_priority: {priority}\n")), "{conf}");
        }
        Ok(())
    }

    fn assert_quorum_was_kept(&self) -> Result<()> {
        for node in self.nodes() {
            let gaps = record(&self.lab, node.name())?.quorum_gaps(self.formed_at, now_ms());
            ensure!(gaps.is_empty(), "{} lost quorum: {gaps:?}", node.name());
        }
        Ok(())
    }
}

/// Returns a command if the server's manual has it.
fn documented(line: &str) -> Result<&str> {
    let pages = ["server.md", "guides/upgrade.md", "kubernetes.md"];
    let read = |page| fs::read_to_string(repository().join("operator/docs").join(page));
    let manual: String = pages.into_iter().map(read).collect::<Result<_, _>>()?;
    ensure!(manual.contains(line), "none of {pages:?} has the command `{line}`");
    Ok(line)
}

/// Runs a script that must fail with this message.
pub fn refuses(host: &Host<'_>, script: &str, message: &str) -> Result<()> {
    let output = host.exec(&["sh", "-c", &format!("exec 2>&1; {script}")])?;
    ensure!(!output.success() && output.stdout.contains(message), "`{script}`: {output:?}");
    Ok(())
}

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn survives_a_power_cut_and_a_crash_of_each_service() -> Result<()> {
    let site = Site::up("server-power", 1, Level::Hosts)?;
    let server = site.server()?;
    site.apply(2)?;
    server.crash()?;
    server.boot()?;
    server.sh("pvecm-server status --wait 120")?;
    let stored = server.sh("kubectl get pveclusters -o jsonpath={..spec.links[0].priority}")?;
    ensure!(stored == "2", "the last write before the power cut is lost: {stored}");
    site.assert_manages(3)?;

    let units = "pvecm-server-etcd pvecm-server-apiserver pvecm-server-controller-manager \
                 pvecm-server-operator";
    server.sh(&format!("systemctl kill --signal=KILL {units}"))?;
    wait_until(SOON, "systemd to restart every service", || {
        let restarts = server.sh(&format!("systemctl show --value -p NRestarts {units}"));
        let restarts = restarts.map_err(|error| format!("{error:#}"))?;
        if restarts.lines().any(|count| count == "0") { Err(restarts) } else { Ok(()) }
    })?;
    site.assert_manages(4)?;
    site.assert_quorum_was_kept()
}

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn a_cluster_moves_to_the_chart_unchanged() -> Result<()> {
    let site = Site::up("server-move", 1, Level::Bare)?;
    let lab = &site.lab;
    let node = site.lab.host("n1")?;
    let conf = || node.run(&["cat", "/etc/pve/corosync.conf"]);
    let before = conf()?;
    site.types(
        "kubectl get pvecluster prod -o jsonpath='{\"apiVersion: pvecm.io/v1alpha1\\nkind: \
         PveCluster\\nmetadata:\\n  name: prod\\nspec: \"}{.spec}' > prod.yaml",
    )?;
    site.types("systemctl disable --now pvecm-server")?;

    lab.operator()?.install()?;
    lab.operator()?.start()?;
    node.sh(&lab.enrol("n1", &["--one-line"])?)?;
    lab.control_plane()?.apply_text(&site.server()?.sh(&format!("cat {CLUSTER}.yaml"))?)?;
    wait_ready(lab, SOON)?;
    ensure!(conf()? == before, "the move changed corosync.conf");
    let links = json!([{"number": 0, "network": "10.50.0.0/24", "priority": 9}]);
    lab.control_plane()?.apply(&cluster_of(lab, &links))?;
    wait_ready(lab, SOON)?;
    ensure!(conf()?.contains("knet_link_priority: 9"), "the new operator changed nothing");
    site.assert_quorum_was_kept()
}
