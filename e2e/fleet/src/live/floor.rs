//! The floor: a bare script that writes the same versions of corosync.conf as the operator did, and
//! starts and stops the same daemons.
//!
//! It checks nothing beforehand and cannot roll back. Hosts work in parallel where they can. After
//! a write it waits only until all nodes run the file and its new links are connected, because the
//! next write may remove the old link.

use std::cmp::Ordering;

use anyhow::{Context as _, Result, ensure};
use pvecm_e2e::Host;

use super::hosts::{Conf, Hosts, PREPARE_JOIN, WRITE, in_parallel, run};
use super::step::Step;

/// Starts the first node with corosync.conf `$1`. It keeps its database.
const START_FIRST: &str = r#"
    printf %s "$1" | tee /etc/pve/corosync.conf >/etc/corosync/corosync.conf
    systemctl start corosync
    systemctl restart pve-cluster"#;

/// Creates a new member's certificate and shares its SSH keys, which the operator also waits for.
/// Proxmox's pmxcfs shows /etc/pve as writable before it has received the database.
const FINISH_JOIN: &str = "until test -d /etc/pve/nodes/n1; do sleep 0.02; done
    pvecm updatecerts --force --silent
    systemctl --no-block reload-or-restart pvedaemon pveproxy";

/// Removes the cluster's files from a node that has left.
const CLEAN: &str = "rm /etc/corosync/corosync.conf /etc/corosync/authkey
    mv /var/lib/pve-cluster/config.db /var/lib/pve-cluster/config.db.bak";

/// The state of the script between two steps.
#[derive(Debug)]
pub struct Script<'a> {
    hosts: &'a Hosts<'a>,
    authkey: String,
    /// `None` until the cluster is formed.
    current: Option<Conf>,
}

impl<'a> Script<'a> {
    pub const fn new(hosts: &'a Hosts<'a>) -> Self {
        Self { hosts, authkey: String::new(), current: None }
    }

    /// Performs a step with the files that the operator wrote for it. A new cluster starts with the
    /// first file that lists all its nodes.
    pub fn replay(&mut self, step: &Step, configs: &[Conf]) -> Result<()> {
        let nodes = usize::from(step.after.nodes);
        for next in configs {
            match self.current.take() {
                None if next.nodes() < nodes => continue,
                None => self.form(next)?,
                Some(current) if current.text == next.text => {}
                Some(current) => self.change(&current, next)?,
            }
            self.current = Some(next.clone());
        }
        let reached = self.current.as_ref().map(|conf| (conf.nodes(), conf.links.len()));
        let expected = (nodes, step.after.links.len());
        ensure!(reached == Some(expected), "the operator's files do not lead to {:?}", step.after);
        Ok(())
    }

    fn form(&mut self, conf: &Conf) -> Result<()> {
        self.authkey = self.hosts.generate_authkey()?;
        let nodes = &self.hosts.all[..conf.nodes()];
        let arguments = [&*conf.text, &*self.authkey];
        let start_joiner = format!("{PREPARE_JOIN}; systemctl start corosync");
        in_parallel(nodes, |host| {
            run(host, if is_first(host) { START_FIRST } else { &start_joiner }, &arguments)
        })?;
        // The empty databases must not form a cluster of their own before the first node's is up.
        in_parallel(&nodes[1..], |host| run(host, "systemctl start pve-cluster", &[]))?;
        self.hosts.wait_applied(conf)?;
        // Concurrent runs would overwrite each other's SSH keys in /etc/pve.
        nodes[1..].iter().try_for_each(|host| run(host, FINISH_JOIN, &[]))
    }

    fn change(&self, current: &Conf, next: &Conf) -> Result<()> {
        match next.nodes().cmp(&current.nodes()) {
            Ordering::Greater => self.join(next),
            Ordering::Less => self.remove(next),
            Ordering::Equal => {
                run(&self.hosts.all[0], WRITE, &[&next.text])?;
                self.hosts.wait_applied(next)?;
                self.hosts.wait_connected(next, &(&next.links - &current.links))
            }
        }
    }

    /// The joiner starts during the write. The members ignore it until they have reloaded.
    fn join(&self, conf: &Conf) -> Result<()> {
        let first = self.hosts.all[0];
        let joiner = self.hosts.all[conf.nodes() - 1];
        let start =
            format!("{PREPARE_JOIN}; systemctl start corosync; systemctl start pve-cluster");
        let arguments = [&*conf.text, &*self.authkey];
        in_parallel(&[first, joiner], |host| {
            run(host, if is_first(host) { WRITE } else { &start }, &arguments)
        })?;
        self.hosts.wait_applied(conf)?;
        run(&joiner, FINISH_JOIN, &[])?;
        self.hosts.wait_connected(conf, &conf.links)
    }

    /// The node stops first, because removing a running node stalls the others.
    fn remove(&self, conf: &Conf) -> Result<()> {
        let first = self.hosts.all[0];
        let leaver = *self.hosts.all.get(conf.nodes()).context("no host is left to remove")?;
        run(&leaver, "systemctl stop corosync pve-cluster", &[])?;
        self.hosts.wait(conf.nodes(), |state| state.members == conf.nodes() && state.writable)?;
        let write = format!("{WRITE}; rm -r /etc/pve/nodes/{}", leaver.name());
        let arguments = [&*conf.text];
        in_parallel(&[first, leaver], |host| {
            run(host, if is_first(host) { &write } else { CLEAN }, &arguments)
        })?;
        self.hosts.wait_applied(conf)
    }
}

fn is_first(host: &Host<'_>) -> bool {
    host.name() == "n1"
}
