//! Root's login at another node, with the options of `PVE::SSHInfo`.

use std::net::IpAddr;
use std::path::Path;
use std::process::Command;
use std::time::Duration;

use ipnet::IpNet;
use pvecm_core::health::trials::{Failure, Outcome};

use super::tunnel::Tunnel;
use crate::adapters::command::outputs_within;
use crate::ports::CommandError;

pub(super) const SSH: &str = "/usr/bin/ssh";
/// sshd may look up the client's name, and systemd starts root's session.
const TIMEOUT: Duration = Duration::from_secs(30);
/// These only limit the time, and keep the trial from leaving a file or a process behind. The
/// keepalives get a running session through this host's firewall, which starts soon after a join.
const OWN_OPTIONS: [&str; 5] = [
    "ConnectTimeout=8",
    "ServerAliveInterval=5",
    "ServerAliveCountMax=6",
    "UpdateHostKeys=no",
    "ControlPath=none",
];

pub(super) fn log_in(
    node: &str,
    address: IpAddr,
    known_hosts: Option<&Path>,
    networks: &[IpNet],
    needs_tunnel: bool,
) -> Outcome {
    let tunnel = needs_tunnel.then(|| Tunnel::to(node)).flatten();
    let lists =
        networks.iter().map(|network| format!("; ip -oneline address show to {network} up"));
    let script = format!("hostname --short{}", lists.collect::<String>());
    let (output, log) = run(node, address, known_hosts, tunnel.as_ref(), &script)?;
    if log.contains(": open failed") {
        return Err(Failure::other("sshd does not forward a socket, as a live migration needs"));
    }
    parse(&output, node, networks)
}

/// Runs a script on a node, and returns its output and the errors.
pub(super) fn run(
    node: &str,
    address: IpAddr,
    known_hosts: Option<&Path>,
    tunnel: Option<&Tunnel>,
    script: &str,
) -> Result<(String, String), Failure> {
    let command = ssh(node, address, known_hosts, tunnel.map(Tunnel::option), script);
    outputs_within(command, TIMEOUT).map_err(|error| match error {
        CommandError::Failed { stderr: Some(_), output, .. } => Failure::of_ssh(&output),
        other => Failure::other(other.to_string()),
    })
}

/// The command that runs a script on a node, with one further option of SSH.
pub(in crate::adapters) fn ssh(
    node: &str,
    address: IpAddr,
    known_hosts: Option<&Path>,
    option: Option<String>,
    script: &str,
) -> Command {
    let mut options = vec!["BatchMode=yes".to_owned(), format!("HostKeyAlias={node}")];
    if let Some(path) = known_hosts {
        options.push(format!("UserKnownHostsFile={}", path.display()));
        options.push("GlobalKnownHostsFile=none".to_owned());
    }
    options.extend(option);
    let mut command = Command::new(SSH);
    command.args(["-e", "none"]);
    command.args(options.iter().map(String::as_str).chain(OWN_OPTIONS).flat_map(|it| ["-o", it]));
    command.arg(format!("root@{address}")).arg(script);
    command
}

/// Proxmox VE parses the output of its commands, so any other text breaks them. That text is not
/// quoted, because it may be anything that root's shell prints.
fn parse(output: &str, node: &str, networks: &[IpNet]) -> Outcome {
    let unexpected = || {
        Failure::other(format!(
            "the output of `hostname --short` is not just {node}. Another machine answers, or root's shell prints text"
        ))
    };
    let mut lines = output.lines();
    if lines.next() != Some(node) {
        return Err(unexpected());
    }
    let address = |line: &str| line.split_whitespace().nth(3)?.split('/').next()?.parse().ok();
    let mut listed: Vec<IpAddr> =
        lines.map(address).collect::<Option<_>>().ok_or_else(unexpected)?;
    listed.sort_unstable();
    listed.dedup();
    // A node that has none or several in a network reports that itself.
    let only = |network: &IpNet| {
        let mut inside = listed.iter().copied().filter(|ip| network.contains(ip));
        inside.next().filter(|_| inside.next().is_none())
    };
    Ok(networks.iter().filter_map(only).collect())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_name_and_the_addresses_are_expected() {
        let networks = ["10.5.0.0/24".parse().unwrap()];
        let line =
            |ip| format!("3: net1    inet {ip}/24 scope global net1\\       valid_lft forever\n");
        let one = format!("n2\n{}", line("10.5.0.2"));
        assert_eq!(parse(&one, "n2", &networks), Ok(vec![[10, 5, 0, 2].into()]));
        assert_eq!(parse(&format!("{one}{}", line("10.5.0.9")), "n2", &networks), Ok(Vec::new()));
        for output in ["Welcome\nn2\n", "n2\nGoodbye\n", "n3\n", ""] {
            parse(output, "n2", &networks).unwrap_err();
        }
    }
}
