//! Opens the server's port in Proxmox VE's firewall, on the node that runs the server.
//!
//! The rule goes into the cluster's file. A server on another node needs it too, and /etc/pve may be
//! read-only by then.

use std::net::IpAddr;
use std::os::unix::fs::PermissionsExt as _;
use std::process::Command;
use std::{fmt, fs};

use anyhow::{Context as _, ensure};
use ipnet::IpNet;
use pvecm_core::situation::uses::{CLUSTER_FIREWALL, has_firewall};

use crate::output;

const COMMENT: &str = "# pvecm-server";

/// A rule that admits hosts to a port of the server.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct Rule {
    pub source: IpNet,
    pub port: u16,
}

impl Rule {
    /// The rule for a host with these addresses that sends from `source`. It admits the server's whole
    /// network, as Proxmox VE does for its own ports, but only single hosts of other networks.
    pub fn for_host(addresses: &[IpNet], source: IpAddr, server: IpAddr, port: u16) -> Self {
        let shared = addresses.iter().find(|net| net.addr() == source && net.contains(&server));
        Self { source: shared.map_or(source.into(), IpNet::trunc), port }
    }

    /// Whether the firewall is on and lacks this rule.
    pub fn is_missing(self) -> bool {
        let text = fs::read_to_string(CLUSTER_FIREWALL).unwrap_or_default();
        has_firewall(&text) && !own_rules(&text).contains(&self)
    }

    /// The step for the user to confirm.
    pub fn step(self) -> String {
        format!("add `{self}` to {CLUSTER_FIREWALL}")
    }
}

impl fmt::Display for Rule {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "IN ACCEPT -source {} -p tcp -dport {}", self.source, self.port)
    }
}

/// The rules that [`add`] has written. Proxmox VE keeps the comment when it rewrites the file.
fn own_rules(text: &str) -> Vec<Rule> {
    let parse = |line: &str| {
        let words = line.strip_prefix("IN ACCEPT ")?.trim_end().strip_suffix(COMMENT)?;
        let value = |option| words.split_whitespace().skip_while(|word| *word != option).nth(1);
        Some(Rule { source: value("-source")?.parse().ok()?, port: value("-dport")?.parse().ok()? })
    };
    text.lines().filter_map(parse).collect()
}

/// The rules that are missing before the nodes with these addresses move to another network.
pub fn rules_for_move(addresses: &[IpAddr], network: IpNet) -> Vec<Rule> {
    twins(&fs::read_to_string(CLUSTER_FIREWALL).unwrap_or_default(), addresses, network)
}

fn twins(text: &str, addresses: &[IpAddr], source: IpNet) -> Vec<Rule> {
    let present = own_rules(text);
    let mut twins = Vec::new();
    for rule in present.iter().filter(|rule| addresses.iter().any(|ip| rule.source.contains(ip))) {
        let twin = Rule { source, port: rule.port };
        if !present.contains(&twin) && !twins.contains(&twin) {
            twins.push(twin);
        }
    }
    twins
}

/// Fails without quorum, when pmxcfs shows its files as read-only.
pub fn ensure_writable() -> anyhow::Result<()> {
    let file = fs::metadata(CLUSTER_FIREWALL)
        .with_context(|| format!("cannot read {CLUSTER_FIREWALL}"))?;
    ensure!(
        file.permissions().mode() & 0o200 != 0,
        "the firewall blocks the server's port, and its rules cannot change without quorum; run \
         `pve-firewall stop` on this node, and repeat the command"
    );
    Ok(())
}

/// Adds rules before all others.
pub fn add(rules: &[Rule]) -> anyhow::Result<()> {
    edit(rules, "added", with_rule)
}

/// Takes back what [`add`] has done.
pub fn remove(rules: &[Rule]) -> anyhow::Result<()> {
    edit(rules, "removed", |text, line| text.replacen(line, "", 1))
}

fn edit(rules: &[Rule], done: &str, edited: impl Fn(&str, &str) -> String) -> anyhow::Result<()> {
    if rules.is_empty() {
        return Ok(());
    }
    let failed = || format!("cannot edit {CLUSTER_FIREWALL}");
    let mut text = fs::read_to_string(CLUSTER_FIREWALL).with_context(failed)?;
    for rule in rules {
        text = edited(&text, &format!("{rule} {COMMENT}\n"));
    }
    // The firewall must never read half a file.
    let temporary = format!("{CLUSTER_FIREWALL}.tmp.{}", std::process::id());
    fs::write(&temporary, text).with_context(failed)?;
    fs::rename(&temporary, CLUSTER_FIREWALL).with_context(failed)?;
    for rule in rules {
        output::step(format!("{done} the firewall rule `{rule}`"));
    }
    let _otherwise_it_reads_the_file_within_ten_seconds =
        Command::new("systemctl").args(["reload", "pve-firewall"]).output();
    Ok(())
}

fn with_rule(text: &str, rule: &str) -> String {
    let mut lines: Vec<String> =
        text.split_terminator('\n').map(|line| format!("{line}\n")).collect();
    match lines.iter().position(|line| line.trim().eq_ignore_ascii_case("[RULES]")) {
        Some(heading) => lines.insert(heading + 1, rule.to_owned()),
        None => lines.push(format!("\n[RULES]\n{rule}")),
    }
    lines.concat()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_rule_comes_before_the_others_and_never_into_a_group() {
        for (before, after) in [
            (
                "[group a]\nIN DROP\n[rules]\r\nIN DROP\r\n",
                "[group a]\nIN DROP\n[rules]\r\nnew\nIN DROP\r\n",
            ),
            ("[OPTIONS]\nenable: 1", "[OPTIONS]\nenable: 1\n\n[RULES]\nnew\n"),
            ("[RULES]", "[RULES]\nnew\n"),
        ] {
            assert_eq!(with_rule(before, "new\n"), after);
        }
    }

    #[test]
    fn only_the_servers_own_network_is_admitted_as_a_whole() {
        let own: IpNet = "10.0.0.2/24".parse().unwrap();
        let source = |server: &str| {
            Rule::for_host(&[own], own.addr(), server.parse().unwrap(), 1).source.to_string()
        };
        assert_eq!([source("10.0.0.1"), source("10.9.0.1")], ["10.0.0.0/24", "10.0.0.2/32"]);
    }

    #[test]
    fn a_move_repeats_only_our_active_rules_for_the_nodes() {
        let text = "IN ACCEPT -source 10.0.0.0/24 -p tcp -dport 6443 -log nolog # pvecm-server\n\
                    |IN ACCEPT -source 10.0.0.0/24 -p tcp -dport 1 # pvecm-server\n\
                    IN ACCEPT -source 10.9.0.9/32 -p tcp -dport 2 # pvecm-server\n\
                    IN ACCEPT -source 10.0.0.0/24 -p tcp -dport 3\n";
        let nodes = ["10.0.0.1".parse().unwrap()];
        let source = "10.6.0.0/24".parse().unwrap();
        let twin = Rule { source, port: 6443 };
        assert_eq!(twins(text, &nodes, source), [twin]);
        assert_eq!(twins(&format!("{text}{twin} {COMMENT}"), &nodes, source), []);
    }
}
