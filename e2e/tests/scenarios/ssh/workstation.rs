//! The administrator's machine, `w1`, and a cluster that was built without the operator.

use std::fs;

use anyhow::{Result, ensure};
use pvecm_e2e::command::Output;
use pvecm_e2e::steps::matching;
use pvecm_e2e::{Host, Lab, Level, Options, binaries};

use crate::adoption::{form, plain};
use crate::support::{HOSTS, kubectl};

/// The agent's package on the workstation.
pub const PACKAGE: &str = "/root/pvecm-agent.deb";

/// Starts the chart's operator, and a workstation with the plugin. The hosts have no agent.
pub fn lab_with_chart(name: &str) -> Result<Lab> {
    hosts_with_chart(name, 3)
}

/// Like [`lab_with_chart`], with this many hosts.
pub fn hosts_with_chart(name: &str, hosts: u8) -> Result<Lab> {
    let options = Options { level: Level::Bare, hosts, witnesses: 1, ..Options::scenario(name) };
    let lab = Lab::up(options, &mut |_| ())?;
    lab.operator()?.install()?;
    lab.operator()?.start()?;
    install_plugin(&lab)?;
    Ok(lab)
}

/// Gives the workstation the plugin, the agent's package and access to the lab's API server.
pub fn install_plugin(lab: &Lab) -> Result<()> {
    let desk = lab.host("w1")?;
    let plugin = fs::read(binaries::find("kubectl-pvecm")?)?;
    desk.write_file("/usr/local/bin/kubectl-pvecm", &plugin, 0o755)?;
    desk.write_file(PACKAGE, &fs::read(binaries::package()?)?, 0o644)?;
    let kubeconfig = kubectl(lab, &["config", "view", "--raw", "--flatten"])?;
    desk.write_file("/root/.kube/config", kubeconfig.as_bytes(), 0o600)
}

/// Forms a cluster of n1, n2 and n3 as `pvecm` would, and gives the workstation access to it.
pub fn unmanaged_cluster(lab: &Lab) -> Result<()> {
    form(lab, &HOSTS, &plain(3, |n| format!("10.50.0.{n}"), ""))?;
    allow_login(lab, &HOSTS)
}

/// Authorises the workstation's key on these hosts, and makes their host keys known to it.
pub fn allow_login(lab: &Lab, names: &[&str]) -> Result<()> {
    let desk = lab.host("w1")?;
    let key = desk.run(&["cat", "/root/.ssh/id_rsa.pub"])?;
    for name in names {
        let host = lab.host(name)?;
        // The file may be a link into /etc/pve. `>>` would write at the size that the kernel has
        // cached, over the keys that other nodes have just added.
        let file = "/root/.ssh/authorized_keys";
        host.sh(&format!("printf '%s\\n' \"$(cat {file})\" '{}' > {file}", key.trim()))?;
        learn_host_key(&desk, &host)?;
    }
    Ok(())
}

/// Replaces the workstation's entry for a host in `known_hosts`.
pub fn learn_host_key(desk: &Host<'_>, host: &Host<'_>) -> Result<()> {
    let name = host.name();
    let address = host.address(pvecm_e2e::network::Network::Net0);
    let key = host.run(&["cat", "/etc/ssh/ssh_host_ed25519_key.pub"])?;
    let file = "/root/.ssh/known_hosts";
    let entry = format!("{name},{address} {}", key.trim());
    desk.sh(&format!("touch {file}; sed -i '/^{name},/d' {file}; echo '{entry}' >> {file}"))
        .map(drop)
}

/// Runs the plugin without a terminal. `stdout` of the result has both streams, in their order.
pub fn pvecm(lab: &Lab, arguments: &str) -> Result<Output> {
    pvecm_on(&lab.host("w1")?, arguments)
}

/// Like [`pvecm`], on another host.
pub fn pvecm_on(host: &Host<'_>, arguments: &str) -> Result<Output> {
    run_named(host, "kubectl-pvecm", arguments)
}

/// The plugin chooses its words by the name under which it is started.
pub fn run_named(host: &Host<'_>, name: &str, arguments: &str) -> Result<Output> {
    let line = format!(r#"bash -c 'exec -a "$0" kubectl-pvecm "$@"' {name} {arguments} 2>&1"#);
    let output = host.exec(&["setsid", "--wait", "sh", "-c", &line])?;
    println!("$ {name} {arguments}\n{}", output.stdout);
    Ok(output)
}

/// Runs the plugin, and checks its exit code and that it prints these phrases in this order.
pub fn expect(lab: &Lab, arguments: &str, code: i32, phrases: &[&str]) -> Result<String> {
    expect_on(&lab.host("w1")?, arguments, code, phrases)
}

/// The lines of a command, without those that only show that it still waits.
fn news(output: &str) -> impl Iterator<Item = &str> {
    let lines = output.lines().map(str::trim);
    lines.filter(|line| !line.is_empty() && !line.starts_with("still waiting for"))
}

/// Fails if a line occurs twice, apart from the seconds before a line of progress.
pub fn repeats_no_line(output: &str) -> Result<()> {
    let mut seen = std::collections::BTreeSet::new();
    for line in news(output) {
        let untimed = line.split_once(" s  ").map_or(line, |(_, text)| text);
        ensure!(seen.insert(untimed), "`{untimed}` is printed twice:\n{output}");
    }
    Ok(())
}

/// Like [`expect`], on another host.
pub fn expect_on(host: &Host<'_>, arguments: &str, code: i32, phrases: &[&str]) -> Result<String> {
    matching(pvecm_on(host, arguments)?, code, phrases)
}
