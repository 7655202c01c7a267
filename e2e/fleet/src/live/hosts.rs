//! The commands and the waits that the floor and the manual order share.

use std::cell::RefCell;
use std::collections::BTreeSet;
use std::thread;
use std::time::Duration;

use anyhow::{Context as _, Result, anyhow};
use pvecm_core::conf::{Config, Document};
use pvecm_e2e::{Host, Lab};

use super::recorder::{Recorder, State, TIMEOUT};
use super::step::Step;

/// Replaces /etc/pve/corosync.conf with `$1`. pmxcfs reloads corosync before the rename returns.
pub const WRITE: &str = r#"printf %s "$1" >/etc/pve/corosync.conf.new
    mv /etc/pve/corosync.conf.new /etc/pve/corosync.conf"#;

/// Prepares a joiner with corosync.conf `$1` and the authkey `$2`, and sets its database aside.
pub const PREPARE_JOIN: &str = r#"printf %s "$1" >/etc/corosync/corosync.conf
    echo "$2" | base64 --decode >/etc/corosync/authkey
    systemctl stop pve-cluster
    mv /var/lib/pve-cluster/config.db /var/lib/pve-cluster/config.db.bak"#;

/// Makes a host standalone, as after its first boot.
const RESET: &str = "systemctl stop pve-cluster corosync
    rm -rf /etc/corosync/corosync.conf /etc/corosync/authkey /var/lib/corosync/*
    rm -f /var/lib/pve-cluster/config.db*
    systemctl reset-failed
    systemctl start pve-cluster
    pvecm updatecerts --silent";

/// Waits until all of the statistics `$@` are 1.
const WAIT_CONNECTED: &str = r#"
    until [ "$(corosync-cmapctl -m stats -g "$@" | grep -c ' = 1$')" = $# ]; do sleep 0.02; done"#;

/// A corosync.conf whose nodes are the lab's first hosts.
#[derive(Debug, Clone)]
pub struct Conf {
    pub text: String,
    version: u64,
    /// The ID of each node, by the name of its host.
    ids: Vec<(String, u32)>,
    pub links: BTreeSet<u8>,
}

impl Conf {
    pub fn parse(text: String) -> Result<Self> {
        let document = Document::parse(text.as_bytes());
        let config = Config::read(&document)?;
        Ok(Self {
            version: document.version().context("corosync.conf has no config_version")?.0,
            ids: config.nodes.iter().map(|node| (node.name.to_string(), node.id.get())).collect(),
            links: config.links().into_iter().map(pvecm_core::ids::LinkNumber::get).collect(),
            text,
        })
    }

    /// The number of nodes.
    pub const fn nodes(&self) -> usize {
        self.ids.len()
    }
}

/// The hosts of a lab, with their recorders.
#[derive(Debug)]
pub struct Hosts<'lab> {
    pub all: Vec<Host<'lab>>,
    recorders: RefCell<Vec<Recorder>>,
}

impl<'lab> Hosts<'lab> {
    pub fn new(lab: &'lab Lab) -> Result<Self> {
        let all = lab.hosts();
        let recorders = all.iter().copied().map(Recorder::open).collect::<Result<_>>()?;
        Ok(Self { all, recorders: RefCell::new(recorders) })
    }

    /// Writes a line to the first host's journal.
    pub fn log(&self, message: &str) -> Result<()> {
        self.all[0].run(&["logger", "--tag=bench", message]).map(drop)
    }

    /// Dissolves the cluster.
    pub fn reset(&self) -> Result<()> {
        in_parallel(&self.all, |host| run(host, RESET, &[]))
            .context("could not reset the hosts")?;
        self.wait(self.all.len(), |state| state.writable && state.members == 0)
    }

    /// Generates the authkey on the first host, and returns it in base64.
    pub fn generate_authkey(&self) -> Result<String> {
        self.all[0].sh("corosync-keygen >/dev/null; base64 --wrap=0 /etc/corosync/authkey")
    }

    /// Waits until the first `count` hosts meet a condition.
    pub fn wait(&self, count: usize, condition: impl Fn(&State) -> bool) -> Result<()> {
        let mut recorders = self.recorders.borrow_mut();
        self.all.iter().zip(recorders.iter_mut()).take(count).try_for_each(|(host, recorder)| {
            recorder.wait(&condition).with_context(|| format!("while waiting for {}", host.name()))
        })
    }

    /// Waits until all nodes run the file in one quorate membership, with a writable /etc/pve.
    pub fn wait_applied(&self, conf: &Conf) -> Result<()> {
        self.wait(conf.nodes(), |state| {
            let runs = state.version == Some(conf.version);
            runs && state.members == conf.nodes() && state.quorate && state.writable
        })
    }

    /// Waits until these links connect every pair of nodes. Only one host polls at first, because
    /// many would slow each other down.
    pub fn wait_connected(&self, conf: &Conf, links: &BTreeSet<u8>) -> Result<()> {
        let wait = |host: &Host<'_>| {
            let peers = conf.ids.iter().filter(|(name, _)| name != host.name());
            let key = |id: u32, link: u8| format!("stats.knet.node{id}.link{link}.connected");
            let keys: Vec<String> =
                peers.flat_map(|(_, id)| links.iter().map(|link| key(*id, *link))).collect();
            if keys.is_empty() {
                return Ok(());
            }
            run(host, WAIT_CONNECTED, &keys.iter().map(String::as_str).collect::<Vec<_>>())
        };
        wait(&self.all[0])?;
        in_parallel(&self.all[1..conf.nodes()], wait)
    }

    /// Returns the longest time without quorum of any node that is a member after the step.
    pub fn without_quorum(&self, step: &Step, from_ms: u64) -> Result<Duration> {
        let mut longest = Duration::ZERO;
        for (number, recorder) in (1..=step.after.nodes).zip(self.recorders.borrow_mut().iter_mut())
        {
            // Reading now keeps this work out of the next step's time.
            recorder.catch_up()?;
            let time = recorder.without_quorum(from_ms, number <= step.nodes_before);
            longest = longest.max(time.with_context(|| format!("in the record of n{number}"))?);
        }
        Ok(longest)
    }
}

/// Runs a shell script with arguments on a host.
pub fn run(host: &Host<'_>, script: &str, arguments: &[&str]) -> Result<()> {
    let timeout = TIMEOUT.as_secs().to_string();
    host.run(&[&["timeout", &timeout, "sh", "-ec", script, "sh"], arguments].concat()).map(drop)
}

/// Calls `work` for all these hosts at once.
pub fn in_parallel(
    hosts: &[Host<'_>],
    work: impl Fn(&Host<'_>) -> Result<()> + Sync,
) -> Result<()> {
    thread::scope(|scope| {
        let threads: Vec<_> = hosts.iter().map(|host| scope.spawn(|| work(host))).collect();
        threads
            .into_iter()
            .try_for_each(|it| it.join().map_err(|_| anyhow!("a thread panicked"))?)
    })
}
