//! Proxmox's manual order: the steps of `pvecm create`, `add` and `delnode`, and the edits of
//! corosync.conf that its guide describes (facts/pve.md).
//!
//! Each command follows the moment that the previous one has taken effect. The script leaves out
//! what would only add time: typing, the start of Perl, the API login, the database dump, and the
//! one-second steps in which `pvecm add` polls for quorum.

use std::collections::BTreeSet;

use anyhow::Result;

use super::hosts::{Conf, Hosts, PREPARE_JOIN, WRITE, run};
use super::step::{Layout, Operation, Step};

/// The rest of `pvecm add` on the joiner. `pvecm updatecerts` waits for quorum.
const FINISH_JOIN: &str = "systemctl start corosync pve-cluster
    pvecm updatecerts --force --silent
    systemctl reload-or-restart pvedaemon pveproxy";

/// The state of the script between two steps.
#[derive(Debug)]
pub struct Administrator<'a> {
    hosts: &'a Hosts<'a>,
    authkey: String,
    version: u64,
}

impl<'a> Administrator<'a> {
    pub const fn new(hosts: &'a Hosts<'a>) -> Self {
        Self { hosts, authkey: String::new(), version: 0 }
    }

    /// Performs a step, and waits until the cluster has applied it.
    pub fn perform(&mut self, step: &Step) -> Result<()> {
        let after = &step.after;
        match step.operation {
            Operation::Form => {
                self.create(&Layout { nodes: 1, ..after.clone() })?;
                (2..=after.nodes).try_for_each(|nodes| self.add(&Layout { nodes, ..after.clone() }))
            }
            Operation::Move => self.move_link(after),
            Operation::AddLink => self.add_link(after),
            Operation::Join => self.add(after),
            Operation::Remove => self.delete_node(after),
        }
    }

    fn create(&mut self, layout: &Layout) -> Result<()> {
        let conf = self.next_conf(layout)?;
        self.authkey = self.hosts.generate_authkey()?;
        let create = format!("{WRITE}; systemctl restart corosync pve-cluster");
        run(&self.hosts.all[0], &create, &[&conf.text])?;
        self.hosts.wait_applied(&conf)
    }

    fn add(&mut self, layout: &Layout) -> Result<()> {
        let conf = self.write(layout)?;
        let join = format!("{PREPARE_JOIN}; {FINISH_JOIN}");
        run(&self.hosts.all[conf.nodes() - 1], &join, &[&conf.text, &self.authkey])?;
        self.hosts.wait_applied(&conf)?;
        // A membership already proves that its only link is connected.
        if conf.links.len() > 1 { self.hosts.wait_connected(&conf, &conf.links) } else { Ok(()) }
    }

    /// corosync refuses to reload other addresses, so it is restarted on one node after the other.
    fn move_link(&mut self, layout: &Layout) -> Result<()> {
        let conf = self.write(layout)?;
        for host in &self.hosts.all[..conf.nodes()] {
            run(host, "systemctl restart corosync", &[])?;
        }
        self.hosts.wait_applied(&conf)
    }

    fn add_link(&mut self, layout: &Layout) -> Result<()> {
        let conf = self.write(layout)?;
        self.hosts.wait_applied(&conf)?;
        self.hosts.wait_connected(&conf, &BTreeSet::from([1]))
    }

    /// The guide powers the node off first. Stopping its daemons has the same effect on the others.
    fn delete_node(&mut self, layout: &Layout) -> Result<()> {
        let nodes = usize::from(layout.nodes);
        run(&self.hosts.all[nodes], "systemctl stop corosync pve-cluster", &[])?;
        self.hosts.wait(nodes, |state| state.members == nodes && state.writable)?;
        let conf = self.write(layout)?;
        self.hosts.wait_applied(&conf)
    }

    fn write(&mut self, layout: &Layout) -> Result<Conf> {
        let conf = self.next_conf(layout)?;
        run(&self.hosts.all[0], WRITE, &[&conf.text])?;
        Ok(conf)
    }

    fn next_conf(&mut self, layout: &Layout) -> Result<Conf> {
        self.version += 1;
        Conf::parse(render(layout, self.version))
    }
}

/// Renders corosync.conf with the settings of `pvecm create` (facts/pve.md 1.4). The operator
/// creates a cluster with the same ones, so corosync's timers are equal.
fn render(layout: &Layout, version: u64) -> String {
    let mut text = "logging {\n  debug: off\n  to_syslog: yes\n}\nnodelist {\n".to_owned();
    for id in 1..=layout.nodes {
        text += &format!("  node {{\n    name: n{id}\n    nodeid: {id}\n    quorum_votes: 1\n");
        for (link, network) in layout.links.iter().enumerate() {
            text += &format!("    ring{link}_addr: {}\n", network.address(id));
        }
        text += "  }\n";
    }
    text += "}\nquorum {\n  provider: corosync_votequorum\n}\n";
    text += &format!("totem {{\n  cluster_name: bench\n  config_version: {version}\n");
    for link in 0..layout.links.len() {
        text += &format!("  interface {{\n    linknumber: {link}\n  }}\n");
    }
    text += "  ip_version: ipv4-6\n  link_mode: passive\n  secauth: on\n";
    text + "  token_coefficient: 125\n  version: 2\n}\n"
}
