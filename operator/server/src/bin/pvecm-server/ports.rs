//! Finds other programs that listen on the server's ports.

use std::fs;
use std::net::{IpAddr, Ipv4Addr};
use std::process::Command;

use anyhow::{Context as _, Result};
use pvecm_server::{Component, Config, METRICS_PORT, etcd};

use crate::installation::{CONFIG, output};

const LOOPBACK: Option<IpAddr> = Some(IpAddr::V4(Ipv4Addr::LOCALHOST));

/// A port on which a service of the server listens.
struct Endpoint {
    /// `None` stands for all addresses.
    address: Option<IpAddr>,
    port: u16,
    /// The setting that chooses another port.
    setting: Option<&'static str>,
}

/// A listening socket of any program.
struct Listener {
    /// `None` stands for all addresses of IPv4 and IPv6.
    address: Option<IpAddr>,
    port: u16,
    pid: u32,
}

/// Returns a message for each port that another program has taken.
pub fn conflicts(config: &Config) -> Result<Vec<String>> {
    let options = ["--no-header", "--listening", "--tcp", "--numeric", "--processes"];
    let sockets = output(Command::new("ss").args(options), "").context("`ss` failed")?;
    Ok(describe(config, &sockets, foreign_program))
}

fn describe(
    config: &Config,
    sockets: &str,
    foreign_program: impl Fn(u32) -> Option<String>,
) -> Vec<String> {
    let listeners: Vec<_> = sockets.lines().filter_map(Listener::parse).collect();
    let mut messages = Vec::new();
    for endpoint in endpoints(config) {
        let mut blockers = listeners.iter().filter(|listener| listener.blocks(&endpoint));
        let Some(program) = blockers.find_map(|it| foreign_program(it.pid)) else { continue };
        let step = match endpoint.setting {
            Some(setting) => format!("set `{setting}` in {CONFIG} to a free port"),
            None => "give that program another port".to_owned(),
        };
        messages.push(format!(
            "port {} is in use by {program}; {step}, and run `systemctl restart pvecm-server`",
            endpoint.port
        ));
    }
    messages.dedup();
    messages
}

fn endpoints(config: &Config) -> Vec<Endpoint> {
    let endpoint = |address, port, setting| Endpoint { address, port, setting };
    let mut all = Vec::from(etcd::PORTS.map(|port| endpoint(LOOPBACK, port, None)));
    for address in [LOOPBACK, config.listen_address] {
        all.push(endpoint(address, config.port.get(), Some("port")));
    }
    if config.page.enabled {
        all.push(endpoint(config.page_listen_address(), config.page.port, Some("page.port")));
    }
    let mut operator_flags = config.extra_arguments.get(&Component::Operator).into_iter().flatten();
    if !operator_flags.any(|flag| flag.starts_with("--listen")) {
        all.push(endpoint(LOOPBACK, METRICS_PORT, None));
    }
    all
}

impl Listener {
    /// Reads a line of `ss`. That shows no process for a socket that was opened while it ran.
    fn parse(line: &str) -> Option<Self> {
        let (address, port) = line.split_whitespace().nth(3)?.rsplit_once(':')?;
        let address = address.split('%').next()?.trim_matches(['[', ']']).parse::<IpAddr>();
        let (pid, _) = line.split_once(",pid=")?.1.split_once(',')?;
        Some(Self {
            address: address.ok().map(|address| address.to_canonical()),
            port: port.parse().ok()?,
            pid: pid.parse().ok()?,
        })
    }

    fn blocks(&self, endpoint: &Endpoint) -> bool {
        let shares_address = match (self.address, endpoint.address) {
            (Some(any), Some(own)) if any.is_unspecified() => any.is_ipv4() == own.is_ipv4(),
            (Some(other), Some(own)) => other == own,
            (None, _) | (_, None) => true,
        };
        shares_address && self.port == endpoint.port
    }
}

/// Names a running process, unless it is one of the server's. Another Kubernetes has programs of the
/// same names, so the unit decides.
fn foreign_program(pid: u32) -> Option<String> {
    let read = |file| fs::read_to_string(format!("/proc/{pid}/{file}")).ok();
    let name = read("comm")?;
    let is_foreign = !read("cgroup")?.contains("/system-pvecm.slice/");
    is_foreign.then(|| format!("{} (process {pid})", name.trim()))
}

#[cfg(test)]
mod tests {
    use super::*;

    const OWN_PID: u32 = 1;

    fn messages(settings: &str, socket: &str, pid: u32) -> Vec<String> {
        let line = format!("LISTEN 0 4096 {socket} *:* users:((\"k3s server\",pid={pid},fd=3))");
        let program = |pid| (pid != OWN_PID).then(|| format!("k3s (process {pid})"));
        describe(&Config::parse(settings).unwrap(), &line, program)
    }

    #[test]
    fn a_taken_port_is_named_with_its_holder_and_its_setting() {
        let expected = "port 6443 is in use by k3s (process 7); set `port` in \
            /etc/pvecm-server/config.yaml to a free port, and run `systemctl restart pvecm-server`";
        assert_eq!(messages("{}", "*:6443", 7), [expected]);
        assert_eq!(messages("{}", "*:6443", OWN_PID), [""; 0]);
        assert!(messages("page: {enabled: true}", "[::]:8016", 7)[0].contains("`page.port`"));
        assert!(messages("{}", "127.0.0.1%lo:12379", 7)[0].contains("give that program"));
    }

    #[test]
    fn only_a_socket_that_keeps_a_service_from_listening_counts() {
        let confined = "listenAddress: 192.0.2.1";
        for (settings, socket, count) in [
            ("{}", "192.0.2.9:6443", 1),
            ("port: 7443", "*:6443", 0),
            ("{}", "*:8016", 0),
            ("{}", "0.0.0.0:12381", 1),
            ("extraArguments: {operator: ['--listen=:80']}", "0.0.0.0:12381", 0),
            (confined, "192.0.2.9:6443", 0),
            (confined, "[::]:6443", 0),
            (confined, "0.0.0.0:6443", 1),
            (confined, "[::ffff:192.0.2.1]:6443", 1),
        ] {
            assert_eq!(messages(settings, socket, 7).len(), count, "{settings}, {socket}");
        }
    }
}
