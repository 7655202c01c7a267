//! A cluster of plain corosync daemons on a lab's hosts, recreated for every case.

use std::collections::BTreeMap;
use std::thread;
use std::time::Duration;

use anyhow::{Context, Result, anyhow, ensure};
use pvecm_core::whatif::{Event, VoteModel};
use pvecm_e2e::network::Network;
use pvecm_e2e::wait::wait_until;
use pvecm_e2e::{Host, Lab};

use super::table::Case;

const UP: Duration = Duration::from_secs(60);

/// The networks that links 0 and 1 are on. QNetd is on the management network, which no case cuts.
pub const LINKS: [Network; 2] = [Network::Net0, Network::Net1];

/// The output of corosync-quorumtool on one node.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct View {
    /// Node ids of the membership, in order.
    pub members: Vec<u32>,
    pub quorate: bool,
    pub total: u64,
    pub expected: u64,
    pub needed: u64,
}

/// A running cluster that started with all its nodes and quorum.
pub struct Cluster<'lab> {
    witness: Host<'lab>,
    /// By node id.
    nodes: BTreeMap<u32, Host<'lab>>,
}

/// Prepares a lab's hosts for many cases. `QNetd` runs without TLS, which does not affect its votes
/// and needs no certificates.
pub fn prepare(lab: &Lab) -> Result<()> {
    lab.install_qdevice_packages()?;
    each(&lab.hosts(), stay_dead)
}

impl<'lab> Cluster<'lab> {
    /// Stops the daemons on the lab's hosts, and starts the case's cluster.
    pub fn start(lab: &'lab Lab, case: &Case, text: &str, model: &VoteModel) -> Result<Self> {
        let hosts = lab.hosts();
        each(&hosts, |host| if host.is_witness() { serve(host) } else { clear(host) })?;
        let witness = *hosts.iter().find(|host| host.is_witness()).context("no witness")?;
        let nodes = (1..).zip(hosts).filter(|(_, host)| !host.is_witness());
        let nodes: BTreeMap<u32, Host<'_>> = nodes.take(usize::from(case.nodes())).collect();
        let cluster = Self { witness, nodes };
        cluster.each(|host| {
            host.write_file("/etc/corosync/corosync.conf", text.as_bytes(), 0o644)?;
            host.sh("systemctl start corosync").map(|_| ())
        })?;
        let device = model.device().filter(|device| device.never_votes.is_none());
        let of_nodes: u64 = model.nodes().iter().map(|node| node.votes).sum();
        cluster.is_quorate_with(of_nodes)?;
        cluster.has_all_links()?;
        if let Some(device) = device {
            cluster.each(|host| host.sh("systemctl start corosync-qdevice").map(|_| ()))?;
            cluster.is_quorate_with(of_nodes + device.votes)?;
        } else if model.device().is_some() {
            // The model predicts that the daemon exits at once, so do not wait for it.
            cluster
                .each(|host| host.sh("systemctl start --no-block corosync-qdevice").map(|_| ()))?;
        }
        Ok(cluster)
    }

    fn is_quorate_with(&self, votes: u64) -> Result<()> {
        let all: Vec<u32> = self.nodes.keys().copied().collect();
        for (id, host) in &self.nodes {
            wait_until(UP, &format!("{votes} votes on n{id}"), || {
                let view = view(host)?;
                let is_up = view.members == all && view.total == votes;
                if is_up { Ok(()) } else { Err(format!("{view:?}")) }
            })?;
        }
        Ok(())
    }

    /// Waits for all links, because a second link connects after the first has formed the
    /// membership.
    fn has_all_links(&self) -> Result<()> {
        for (id, host) in &self.nodes {
            wait_until(UP, &format!("all links of n{id}"), || {
                let output = host
                    .exec(&["corosync-cmapctl", "-m", "stats", "stats.knet."])
                    .map_err(|error| format!("{error:#}"))?;
                let own = format!("stats.knet.node{id}.");
                let links = output.stdout.lines().filter(|line| line.contains(".connected "));
                let down: Vec<&str> = links
                    .filter(|line| !line.starts_with(&own) && !line.ends_with("= 1"))
                    .collect();
                if down.is_empty() { Ok(()) } else { Err(format!("{down:?}")) }
            })?;
        }
        Ok(())
    }

    /// Causes the case's failure. A power failure kills the daemons, and a partition drops packets.
    pub fn suffer(&self, event: &Event) -> Result<()> {
        let lost = self.nodes.iter().filter(|(id, _)| event.lost.iter().any(|l| l.get() == **id));
        each(&lost.map(|(_, host)| *host).collect::<Vec<_>>(), kill)?;
        if event.witness_lost {
            kill(&self.witness)?;
        }
        self.each(|host| {
            let mut cut = event.cut.iter().map(|link| LINKS[usize::from(link.get())]);
            cut.try_for_each(|network| host.cut(network))
        })?;
        let side_of = |id: u32| {
            event.parts.iter().position(|side| side.members.iter().any(|m| m.get() == id))
        };
        let rules = |id: u32| -> String {
            let others = self.nodes.iter().filter(|(other, _)| side_of(**other) != side_of(id));
            let mut away: Vec<String> =
                others.flat_map(|(_, host)| LINKS.map(|network| host.address(network))).collect();
            let side = side_of(id).map(|at| &event.parts[at]);
            if side.is_some_and(|side| !side.reaches_witness) {
                away.push(self.witness.address(Network::Mgmt));
            }
            // Drop both directions, so that QNetd receives nothing from a partition that cannot
            // reach it.
            let rule = |from: &String| {
                format!(
                    "iptables -w -A INPUT -s {from} -j DROP\niptables -w -A OUTPUT -d {from} -j \
                     DROP\n"
                )
            };
            away.iter().map(rule).collect()
        };
        let sides = self.nodes.iter().filter(|(id, _)| side_of(**id).is_some());
        let sides: Vec<_> = sides.map(|(id, host)| (*host, rules(*id))).collect();
        thread::scope(|scope| {
            let dropping = sides.iter().map(|(host, rules)| scope.spawn(move || host.sh(rules)));
            dropping.collect::<Vec<_>>().into_iter().try_for_each(|one| joined(one).map(|_| ()))
        })
    }

    /// Checks that each running node reports the predicted membership and quorum.
    pub fn shows(&self, predicted: &BTreeMap<u32, View>) -> Result<(), String> {
        for (id, expected) in predicted {
            let seen = view(&self.nodes[id])?;
            if seen != *expected {
                return Err(format!("n{id} reports {seen:?}, predicted {expected:?}"));
            }
        }
        Ok(())
    }

    /// Returns the status of `QNetd` and of every corosync-qdevice, to explain a mismatch.
    pub fn votes_outside(&self) -> String {
        let nodes = self.nodes.values().map(|host| (host, "corosync-qdevice-tool -sv"));
        let all = nodes.chain([(&self.witness, "corosync-qnetd-tool -lv")]);
        let output = all.map(|(host, tool)| {
            let output = host.exec(&["sh", "-c", &format!("{tool} 2>&1")]);
            let output = output.map_or_else(|error| format!("{error:#}"), |output| output.stdout);
            format!("{} says:\n{output}", host.name())
        });
        output.collect::<Vec<_>>().join("\n")
    }

    fn each(&self, act: impl Fn(&Host<'_>) -> Result<()> + Sync) -> Result<()> {
        each(&self.nodes.values().copied().collect::<Vec<_>>(), act)
    }
}

/// Runs `act` on all hosts in parallel, because a cluster forms more slowly if its nodes start one
/// by one.
fn each(hosts: &[Host<'_>], act: impl Fn(&Host<'_>) -> Result<()> + Sync) -> Result<()> {
    let act = &act;
    thread::scope(|scope| {
        let acting: Vec<_> = hosts.iter().map(|host| scope.spawn(move || act(host))).collect();
        acting.into_iter().try_for_each(joined)
    })
}

fn joined<T>(thread: thread::ScopedJoinHandle<'_, Result<T>>) -> Result<T> {
    thread.join().map_err(|_| anyhow!("a thread panicked"))?
}

/// Disables the automatic restart in Debian's units.
fn stay_dead(host: &Host<'_>) -> Result<()> {
    for unit in ["corosync-qdevice", "corosync-qnetd"] {
        let path = format!("/etc/systemd/system/{unit}.service.d/stays-dead.conf");
        host.write_file(&path, b"[Service]\nRestart=no\n", 0o644)?;
    }
    host.write_file("/etc/default/corosync-qnetd", b"COROSYNC_QNETD_OPTIONS=\"-s off\"\n", 0o644)?;
    host.sh("systemctl daemon-reload").map(|_| ())
}

/// Removes the state of the previous case.
fn clear(host: &Host<'_>) -> Result<()> {
    for network in LINKS {
        host.heal(network)?;
    }
    kill(host)?;
    host.sh("iptables -w -F INPUT; iptables -w -F OUTPUT; rm -rf /var/lib/corosync/*; systemctl \
             reset-failed")
        .map(|_| ())
}

/// Restarts `QNetd`, so that it knows no cluster.
fn serve(host: &Host<'_>) -> Result<()> {
    kill(host)?;
    host.sh("systemctl reset-failed; systemctl start corosync-qnetd").map(|_| ())
}

/// Simulates a power failure: the daemons send no leave message.
fn kill(host: &Host<'_>) -> Result<()> {
    let units = "corosync corosync-qdevice corosync-qnetd";
    host.sh(&format!("systemctl kill -s KILL {units} 2>/dev/null || true"))?;
    wait_until(UP, &format!("the daemons of {} to be dead", host.name()), || {
        let asked = format!("systemctl is-active {units}");
        let output = host.exec(&["sh", "-c", &asked]).map_err(|error| format!("{error:#}"))?;
        let is_dead = output.stdout.lines().all(|state| matches!(state, "inactive" | "failed"));
        if is_dead { Ok(()) } else { Err(output.stdout) }
    })
}

fn view(host: &Host<'_>) -> Result<View, String> {
    let output = host.exec(&["corosync-quorumtool", "-s"]).map_err(|error| format!("{error:#}"))?;
    read(&output.stdout).map_err(|error| format!("{error:#}: {}{}", output.stdout, output.stderr))
}

/// Parses corosync-quorumtool's table, the only source that has all values (corosync.md 7).
fn read(output: &str) -> Result<View> {
    let word = |key: &str| {
        let line = output.lines().find_map(|line| line.strip_prefix(key)?.strip_prefix(':'));
        let word = line.and_then(|rest| rest.split_whitespace().next());
        word.with_context(|| format!("no `{key}`"))
    };
    let (_, table) = output.split_once("Membership information").context("no members")?;
    let ids = table.lines().filter_map(|line| line.split_whitespace().next()?.parse().ok());
    // The table lists the QDevice with ID 0.
    let mut members: Vec<u32> = ids.filter(|id| *id > 0).collect();
    members.sort_unstable();
    ensure!(!members.is_empty(), "no members");
    Ok(View {
        members,
        quorate: word("Quorate")? == "Yes",
        total: word("Total votes")?.parse()?,
        expected: word("Expected votes")?.parse()?,
        needed: word("Quorum")?.parse()?,
    })
}
