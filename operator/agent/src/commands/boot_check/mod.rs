//! The boot check. Before corosync starts, it asks the API server and the other nodes whether the
//! cluster changed while this host was off. `pvecm_core` evaluates the answers.
//!
//! It runs as a separate unit that is ordered before corosync, and nothing depends on it. If it
//! fails or is killed, corosync starts with its current file.

#[cfg(test)]
mod late_network;
mod peers;
mod retry;

use std::collections::BTreeMap;
use std::net::IpAddr;
use std::path::Path;
use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

use anyhow::Context;
use futures::{Stream, StreamExt};
use pvecm_core::node::boot_check::{Own, Peer, Said, Verdict, Weight};

use crate::adapters::{FileStore, StartBlock};
use crate::history::recorder::Recorder;
use crate::host::ledger_file::LedgerFile;
use crate::host::no_server;
use crate::host::small_file;
use crate::kinds::rename;
use crate::ports::{BlockRecord, DiskFile, Host};
use crate::stage::conf_file;
use crate::{STATE_FOLDER, api};

pub use retry::{NoAnswer, Sources, answers};

/// The longest wait for carrier. A bond with slow LACP needs up to 30 s.
const CARRIER: Duration = Duration::from_secs(30);
const CARRIER_POLL: Duration = Duration::from_millis(100);

/// Runs the boot check. Without a server, it only serves the history.
pub async fn run(bootstrap: &Path) -> anyhow::Result<()> {
    let host = Host::real()?;
    let outcome = if no_server::applies(bootstrap) {
        Recorder::record_before_merge(&host);
        "this host is not enrolled, so corosync.conf is not checked".to_owned()
    } else {
        let stored = stored_addresses();
        let ask = |peers| answers(Remote { bootstrap }, with_management_addresses(peers, &stored));
        Box::pin(pass(&host, &StartBlock::here(), ask)).await?
    };
    tracing::info!(outcome, "boot check finished");
    Ok(())
}

/// The real API server and nodes.
#[derive(Clone)]
struct Remote<'a> {
    bootstrap: &'a Path,
}

impl Sources for Remote<'_> {
    async fn peer(&self, peer: &Peer, address: &str) -> Result<Said, NoAnswer> {
        peers::ask(peer.name.as_str(), address).await
    }

    async fn api_server(&self) -> Option<Vec<Said>> {
        let left = api::left_by_changes(self.bootstrap).await;
        let log = |error: &anyhow::Error| {
            tracing::info!(error = format!("{error:#}"), "cannot query the API server");
        };
        left.inspect_err(log).ok()
    }
}

/// The management addresses that the agent has stored. The check also works if the agent's state
/// file (ledger) is unreadable.
fn stored_addresses() -> BTreeMap<String, IpAddr> {
    let file = FileStore(Path::new(STATE_FOLDER).join("ledger.json"));
    LedgerFile::open(Arc::new(file))
        .map(|ledger_file| ledger_file.ledger().node_addresses.clone())
        .unwrap_or_default()
}

/// The management network often works before the rings do, and still works after a link has moved.
fn with_management_addresses(mut peers: Vec<Peer>, stored: &BTreeMap<String, IpAddr>) -> Vec<Peer> {
    for Peer { name, addresses } in &mut peers {
        let address = stored.get(name.as_str()).map(IpAddr::to_string);
        let new = address.filter(|address| !addresses.contains(address));
        addresses.extend(new);
    }
    peers
}

/// Queries the nodes in this host's corosync.conf, acts on their answers, and returns a one-line
/// summary.
pub async fn pass<S: Stream<Item = Said>>(
    host: &Host,
    block: &impl BlockRecord,
    ask: impl FnOnce(Vec<Peer>) -> S,
) -> anyhow::Result<String> {
    let running = host.corosync.view();
    if running.as_ref().is_some_and(|corosync| corosync.quorate) {
        return Ok("corosync is already running; nothing to do".to_owned());
    }
    // The agent starts after corosync, when a merge may have dropped the last writes before the boot.
    Recorder::record_before_merge(host);
    let Some(disk) = host.disk.read(DiskFile::Conf).context("cannot read corosync.conf")? else {
        block.lift()?;
        return Ok("there is no corosync.conf".to_owned());
    };
    let copy = host.pmxcfs.read_conf().ok().flatten();
    let copies = [Some(disk.as_slice()), copy.as_deref()].into_iter().flatten();
    let renamed = rename::pending(host).unwrap_or_default().into_iter().flatten();
    let names = renamed.map(|name| name.to_string()).chain([host.machine.hostname()]);
    let Some(own) = Own::read_as(copies, names.collect()) else {
        block.lift()?;
        return Ok("corosync.conf cannot be parsed, or does not list this host".to_owned());
    };
    let said = gather(host, &own, ask(own.peers())).await;
    if running.is_none() {
        return act(host, block, &disk, own.decide(&said, block.reason(&disk).as_ref()));
    }
    match newer_file_while_running(host, &own, &disk, said) {
        Some(newer) => act(host, block, &disk, Verdict::Refresh(newer)),
        None => Ok("corosync is already running, and there is no newer file to install".to_owned()),
    }
}

/// The newer file for a host whose corosync runs without quorum. Peers without quorum are ignored,
/// because they may have rolled back a stage that the cluster has kept. If the host regained quorum
/// or its file changed during the check, the answers may be older than that file.
fn newer_file_while_running(
    host: &Host,
    own: &Own,
    disk: &[u8],
    mut said: Vec<Said>,
) -> Option<Said> {
    said.retain(|said| said.weight != Weight::Alone);
    let Verdict::Refresh(newer) = own.decide(&said, None) else { return None };
    let is_quorate = host.corosync.view().is_some_and(|corosync| corosync.quorate);
    let is_unchanged = small_file::read(host, DiskFile::Conf).is(disk);
    (!is_quorate && is_unchanged).then_some(newer)
}

/// Collects answers until the deadline, or until a quorate member has answered.
async fn gather(host: &Host, own: &Own, received: impl Stream<Item = Said>) -> Vec<Said> {
    let mut received = pin!(received);
    let mut said = Vec::new();
    let listen = async {
        while let Some(answer) = received.next().await {
            tracing::info!(by = answer.by, weight = ?answer.weight, "received a corosync.conf");
            let is_settled = own.is_settled_by(&answer);
            said.push(answer);
            if is_settled {
                break;
            }
        }
    };
    tokio::select! {
        biased;
        () = listen => {}
        () = deadline(host, own) => {}
    }
    said
}

/// Ends when the time for answers is over. That time starts when a ring interface has carrier.
async fn deadline(host: &Host, own: &Own) {
    let addresses: Vec<IpAddr> =
        own.addresses().filter_map(|address| address.parse().ok()).collect();
    let carrier = async {
        while !addresses.is_empty() && !addresses.iter().any(|ip| host.machine.has_carrier(*ip)) {
            tokio::time::sleep(CARRIER_POLL).await;
        }
    };
    let has_carrier = tokio::time::timeout(CARRIER, carrier).await.is_ok();
    tokio::time::sleep(retry::ASK).await;
    tracing::info!(has_carrier, "stopped waiting for answers");
}

fn act(
    host: &Host,
    block: &impl BlockRecord,
    disk: &[u8],
    verdict: Verdict,
) -> anyhow::Result<String> {
    match verdict {
        Verdict::Start => {
            block.lift()?;
            Ok("no newer configuration found; keeping the local corosync.conf".to_owned())
        }
        Verdict::Hold(found) => {
            block.set(disk, &found).context("cannot block corosync from starting")?;
            Ok(format!("corosync is blocked: {}", found.because))
        }
        Verdict::Refresh(said) => {
            block.lift()?;
            let Said { by, text, weight: _ } = said;
            // An invalid file would keep corosync down. With the old file it at least logs why it
            // exits.
            if let Err(why) = host.corosync.check(&text) {
                return Ok(format!(
                    "the newer corosync.conf from {by} is not valid on this host: {why}"
                ));
            }
            block.keep(disk).context("cannot back up the old corosync.conf")?;
            conf_file::install(host, text.as_bytes())?;
            Ok(format!("corosync.conf is refreshed from {by}"))
        }
    }
}

#[cfg(test)]
mod tests {
    use pvecm_core::ids::ConfigVersion;
    use pvecm_core::node::boot_check::Held;

    use super::*;
    use crate::ports::Votes;
    use crate::testing::{FakeHost, Fault};

    const OLD: &[u8] = b"totem {\n  config_version: 5\n}\n";

    fn on_disk() -> (FakeHost, tempfile::TempDir, StartBlock) {
        let fake = FakeHost::fresh();
        let directory = tempfile::tempdir().unwrap();
        fake.world().disk.insert(DiskFile::Conf, OLD.to_vec());
        let block = StartBlock::at(directory.path());
        (fake, directory, block)
    }

    fn refresh() -> Verdict {
        let text = "totem {\n  config_version: 9\n}\n".to_owned();
        Verdict::Refresh(Said { by: "n1".to_owned(), text, weight: Weight::Quorate })
    }

    fn held() -> Held {
        Held { version: ConfigVersion(9), because: "version 9 does not list n3".to_owned() }
    }

    #[test]
    fn a_refresh_lifts_the_block_and_backs_up_the_old_file() {
        let (fake, directory, block) = on_disk();
        act(&fake.host(), &block, OLD, Verdict::Hold(held())).unwrap();
        act(&fake.host(), &block, OLD, refresh()).unwrap();
        let disk = fake.world().disk[&DiskFile::Conf].clone();
        assert!(disk.ends_with(b"config_version: 9\n}\n"));
        assert_eq!(block.reason(&disk), None);
        assert_eq!(std::fs::read(directory.path().join("replaced/corosync.conf.5")).unwrap(), OLD);
    }

    /// Otherwise the host would stay down with a file that its corosync rejects.
    #[test]
    fn an_invalid_file_is_not_installed_and_does_not_block_corosync() {
        let (fake, _directory, block) = on_disk();
        fake.world().inject(Fault::ConfigRejected);
        act(&fake.host(), &block, OLD, refresh()).unwrap();
        assert_eq!(fake.world().disk[&DiskFile::Conf], OLD);
        assert_eq!(block.reason(OLD), None);
    }

    #[test]
    fn a_block_applies_to_one_file_and_is_lifted_by_a_start_verdict() {
        let (fake, _directory, block) = on_disk();
        act(&fake.host(), &block, OLD, Verdict::Hold(held())).unwrap();
        assert_eq!(block.reason(OLD), Some(held()));
        assert_eq!(block.reason(b"a file written by a later join"), None);
        act(&fake.host(), &block, OLD, Verdict::Start).unwrap();
        assert_eq!(block.reason(OLD), None);
        act(&fake.host(), &block, OLD, Verdict::Start).unwrap();
    }

    fn pair(version: u64) -> String {
        let node =
            |n: u32| format!("node {{\n name: n{n}\n nodeid: {n}\n ring0_addr: 10.0.0.{n}\n }}\n");
        format!(
            "totem {{\n version: 2\n cluster_name: prod\n config_version: {version}\n}}\nquorum \
             {{\n provider: corosync_votequorum\n}}\nnodelist {{\n{}{}}}\n",
            node(1),
            node(2)
        )
    }

    /// The file on the disk of a host that runs version 5 without quorum, after a peer has reported
    /// version 9.
    async fn file_after_check(weight: Weight, meanwhile: fn(&FakeHost)) -> Vec<u8> {
        let fake = FakeHost::member(&pair(5));
        let directory = tempfile::tempdir().unwrap();
        fake.world().votes = Some(Votes { expected: 2, total: 1, needed: 2 });
        let ask = |_peers| {
            meanwhile(&fake);
            futures::stream::iter([Said { by: "n2".to_owned(), text: pair(9), weight }])
        };
        pass(&fake.host(), &StartBlock::at(directory.path()), ask).await.unwrap();
        fake.world().disk[&DiskFile::Conf].clone()
    }

    #[tokio::test]
    async fn a_host_that_runs_without_quorum_installs_a_newer_file_unless_it_may_be_outdated() {
        assert_eq!(file_after_check(Weight::Quorate, |_| ()).await, pair(9).as_bytes());
        assert_eq!(file_after_check(Weight::Change, |_| ()).await, pair(9).as_bytes());
        assert_eq!(file_after_check(Weight::Alone, |_| ()).await, pair(5).as_bytes());
        let regains_quorum = |fake: &FakeHost| fake.world().votes = None;
        assert_eq!(file_after_check(Weight::Quorate, regains_quorum).await, pair(5).as_bytes());
        let is_written = |fake: &FakeHost| {
            fake.world().disk.insert(DiskFile::Conf, pair(10).into());
        };
        assert_eq!(file_after_check(Weight::Quorate, is_written).await, pair(10).as_bytes());
    }

    #[test]
    fn a_block_outlasts_the_damage_of_its_reason() {
        let (fake, directory, block) = on_disk();
        act(&fake.host(), &block, OLD, Verdict::Hold(held())).unwrap();
        std::fs::write(directory.path().join("held/because.json"), "").unwrap();
        let reason = block.reason(OLD).unwrap();
        assert!(reason.version == ConfigVersion(5) && reason.because.contains("because.json"));
    }
}
