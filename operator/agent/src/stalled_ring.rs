//! Keeps a lossy ring moving while a rescue link is being added.
//!
//! Such a ring can stall for minutes (facts/corosync.md 6.5), and then loads no file. corosync answers
//! no request, and one waiting write blocks its whole directory in /etc/pve. The main loop hangs in
//! either, so this runs on its own thread. It copies the old links' packets to the new network.

use std::net::{IpAddr, SocketAddr};
use std::sync::{Arc, Weak};
use std::time::{Duration, Instant};

use anyhow::Context as _;
use pvecm_core::change::Stage;
use pvecm_core::conf::{Config, Document, Node};
use pvecm_core::ids::{HostName, LinkNumber};
use pvecm_core::node::rescue::new_links;
use pvecm_crds::PveChange;
use pvecm_crds::convert::stage_to_core;
use tokio::sync::mpsc::{UnboundedReceiver, UnboundedSender};

use crate::adapters::{CopyPath, PacketCopier, hostname, resolve, send_echo};
use crate::api::ApiUpdate;

/// The ring counts as stalled when this many echo messages in a row have not arrived.
const MISSED_ECHOES: u32 = 10;
const ECHO_INTERVAL: Duration = Duration::from_millis(100);

/// A rescue that has started.
#[derive(Debug)]
struct Rescue {
    /// The first stage. It has the file with the new links.
    stage: Stage,
    /// How long the rescue can take. Without the API server, the agent never learns of its end.
    total: Duration,
}

/// Passes the API server's updates to the main loop, and watches the ring during a rescue.
pub async fn forward(
    mut updates: UnboundedReceiver<ApiUpdate>,
    to_loop: UnboundedSender<ApiUpdate>,
    me: HostName,
) {
    // Dropping this ends the thread.
    let mut watched: Option<(String, Arc<Rescue>)> = None;
    while let Some(update) = updates.recv().await {
        if let ApiUpdate::Changes(changes) = &update {
            let found = changes.iter().find_map(|(name, it)| Some((name, running(it, &me)?)));
            watched = found.map(|(name, rescue)| {
                let same = watched.take().filter(|(known, _)| known == name);
                same.unwrap_or_else(|| (name.clone(), start(rescue)))
            });
        }
        // The receiver is gone only during shutdown.
        let _ = to_loop.send(update);
    }
}

/// Returns `None` unless this change has started to add a rescue link on this host.
fn running(change: &PveChange, me: &HostName) -> Option<Rescue> {
    let (plan, status) = (&change.spec.plan, change.status.as_ref()?);
    let is_running = status.released_stage > 0 && status.outcome.is_none();
    let stage = plan.stages.first().filter(|_| is_running && plan.adds_rescue_link())?;
    stage.actions.iter().find(|actions| actions.host == me.as_str())?;
    let timeouts = plan.stages.iter().flat_map(|it| u64::try_from(it.confirm_timeout_seconds));
    Some(Rescue { stage: stage_to_core(stage).ok()?, total: Duration::from_secs(timeouts.sum()) })
}

fn start(rescue: Rescue) -> Arc<Rescue> {
    let shared = Arc::new(rescue);
    let weak = Arc::downgrade(&shared);
    std::thread::spawn(move || {
        if let Err(error) = watch(&weak) {
            let error = format!("{error:#}");
            tracing::warn!(error, "the ring is stalled, and its packets cannot be copied");
        }
    });
    shared
}

fn watch(rescue: &Weak<Rescue>) -> anyhow::Result<()> {
    let begun = Instant::now();
    let current = || rescue.upgrade().filter(|rescue| begun.elapsed() < rescue.total);
    wait_for_stall(|| {
        std::thread::sleep(ECHO_INTERVAL);
        current().map(|_| send_echo())
    });
    let Some(stage) = current().map(|rescue| rescue.stage.clone()) else { return Ok(()) };
    let mut copier = PacketCopier::open(&paths(&stage, &hostname())?)?;
    tracing::info!("the ring is stalled; copying corosync's packets to the rescue link's network");
    while current().is_some() {
        copier.copy_next()?;
    }
    Ok(())
}

/// Returns when the number of delivered echoes stops growing, or when `echo` returns `None`.
fn wait_for_stall(mut echo: impl FnMut() -> Option<u64>) {
    let (mut last, mut missed) = (None, 0);
    while missed < MISSED_ECHOES {
        let Some(delivered) = echo() else { return };
        missed = if last.replace(delivered) == Some(delivered) { missed + 1 } else { 0 };
    }
}

/// Pairs each old link with each new one, for every peer.
fn paths(stage: &Stage, hostname: &str) -> anyhow::Result<Vec<CopyPath>> {
    let config = Config::read(&Document::parse(stage.config.text.as_bytes()))?;
    let own = config.nodes.iter().find(|node| node.name.as_str() == hostname);
    let own = own.with_context(|| format!("the rescue's corosync.conf has no node {hostname}"))?;
    let new_links = new_links(stage);
    let mut paths = Vec::new();
    for peer in config.nodes.iter().filter(|node| node.id != own.id) {
        for old in &config.links() - &new_links {
            let new_ends = new_links.iter().flat_map(|new| ends(own, peer, *new));
            let old_ends = ends(own, peer, old);
            for (new_own, new_peer) in new_ends {
                paths.extend(old_ends.iter().map(|&(old_own, old_peer)| {
                    let old_peer = SocketAddr::new(old_peer, config.port(old));
                    CopyPath { old_own, old_peer, new_own, new_peer }
                }));
            }
        }
    }
    Ok(paths)
}

/// The addresses of two nodes on a link. A host name can have one of each IP version.
fn ends(own: &Node, peer: &Node, link: LinkNumber) -> Vec<(IpAddr, IpAddr)> {
    let addresses =
        |node: &Node| node.addresses.get(&link).map(|it| resolve(it)).unwrap_or_default();
    let own = addresses(own);
    let with_own = |peer: IpAddr| {
        own.iter().find(|own| own.is_ipv4() == peer.is_ipv4()).map(|own| (*own, peer))
    };
    addresses(peer).into_iter().filter_map(with_own).collect()
}

#[cfg(test)]
mod tests {
    use pvecm_core::ids::Digest;
    use serde_json::{Value, json};

    use super::*;

    const TEXT: &str = "totem {\n version: 2\n cluster_name: prod\n config_version: 2\n\
        interface {\n linknumber: 0\n mcastport: 6000\n }\n}\n\
        quorum {\n provider: corosync_votequorum\n}\nnodelist {\n\
        node {\n name: n1\n nodeid: 1\n ring0_addr: 10.0.0.1\n ring1_addr: 10.1.0.1\n }\n\
        node {\n name: n2\n nodeid: 2\n ring0_addr: 10.0.0.2\n ring1_addr: 10.1.0.2\n }\n}\n";

    fn rescue(host: &str, action: &str, status: &Value) -> Option<Rescue> {
        let stage = json!({"summary": "", "risk": "Recovery", "course": "Local",
            "config": {"version": 2, "digest": Digest::of(TEXT.as_bytes()), "text": TEXT},
            "probes": [{"linkConnected": {"link": 1}}],
            "confirmTimeoutSeconds": 30, "actions": [{"host": "n1", "actions": [{action: {}}]}]});
        let plan = json!({"generation": 1, "summary": "", "risk": "Live", "stages": [stage]});
        let change = json!({"apiVersion": "pvecm.io/v1alpha1", "kind": "PveChange",
            "metadata": {"name": "prod-2"}, "status": status,
            "spec": {"clusterRef": {"name": "prod", "uid": "1"}, "number": 2, "plan": plan}});
        running(&serde_json::from_value(change).unwrap(), &host.parse().unwrap())
    }

    #[test]
    fn only_ten_missed_echoes_in_a_row_are_a_stall() {
        let mut delivered = [4; 10].into_iter().chain([5; 20]);
        wait_for_stall(|| delivered.next());
        assert_eq!(delivered.count(), 9);
    }

    #[test]
    fn the_ring_is_watched_only_while_an_approved_rescue_runs_on_this_host() {
        let total = |host, action, status| rescue(host, action, &status).map(|it| it.total);
        let running = || json!({"releasedStage": 1});
        assert_eq!(total("n1", "addRescueLink", running()), Some(Duration::from_secs(30)));
        assert_eq!(total("n2", "addRescueLink", running()), None);
        assert_eq!(total("n1", "reload", running()), None);
        assert_eq!(total("n1", "addRescueLink", json!({"releasedStage": 0})), None);
        let ended = json!({"releasedStage": 1, "outcome": "Succeeded"});
        assert_eq!(total("n1", "addRescueLink", ended), None);
    }

    #[test]
    fn the_watch_ends_with_the_timeouts_of_the_rescue() {
        let rescue = rescue("n1", "addRescueLink", &json!({"releasedStage": 1})).unwrap();
        let expired = Arc::new(Rescue { total: Duration::ZERO, ..rescue });
        // No corosync runs here, so a watch that went on would fail to copy for this machine.
        watch(&Arc::downgrade(&expired)).unwrap();
    }

    #[test]
    fn packets_for_the_old_address_and_port_of_a_peer_go_to_its_new_address() {
        let stage = rescue("n1", "addRescueLink", &json!({"releasedStage": 1})).unwrap().stage;
        let expected = CopyPath {
            old_own: [10, 0, 0, 1].into(),
            old_peer: ([10, 0, 0, 2], 6000).into(),
            new_own: [10, 1, 0, 1].into(),
            new_peer: [10, 1, 0, 2].into(),
        };
        assert_eq!(paths(&stage, "n1").unwrap(), [expected]);
    }
}
