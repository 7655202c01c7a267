//! What happens at boot before corosync starts: the API server and the other nodes are asked whether the
//! cluster has gone on without this host. What that means is judged by `pvecm_core::gate`.
//!
//! A unit of its own ordered before corosync, and nothing depends on it: when it fails, crashes or is
//! killed, corosync starts with the file that it has.

#[cfg(test)]
mod late_network;
mod peers;
mod retry;
mod start_block;

use std::collections::BTreeMap;
use std::net::IpAddr;
use std::path::Path;
use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

use anyhow::Context;
use futures::{Stream, StreamExt};
use pvecm_core::boot_check::{Own, Peer, Said, Verdict, Weight};

pub use peers::QUESTION;
pub use retry::{NoAnswer, Sources, answers};
pub use start_block::{BlockRecord, StartBlock};

use crate::adapters::FileStore;
use crate::ledger::LedgerFile;
use crate::ports::DiskFile;
use crate::ports::Host;
use crate::{STATE_FOLDER, api};

/// How long the others are asked once a ring interface has carrier.
const ASK: Duration = Duration::from_millis(9_500);
/// The longest wait for carrier. A bond with slow LACP needs up to 30 s.
const CARRIER: Duration = Duration::from_secs(30);
const CARRIER_POLL: Duration = Duration::from_millis(100);

/// Asks, judges and acts. Called by hand it does the same.
pub async fn run(bootstrap: &Path) -> anyhow::Result<()> {
    let stored = stored_addresses();
    let ask = |peers| answers(Remote { bootstrap }, with_management_addresses(peers, &stored));
    let outcome = pass(&Host::real()?, &StartBlock::here(), ask).await?;
    tracing::info!(outcome, "the gate has ended");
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
            tracing::info!(error = format!("{error:#}"), "the API server says nothing");
        };
        left.inspect_err(log).ok()
    }
}

/// The management addresses that the agent has stored. The check also works without a readable ledger.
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

/// Has those asked whom its file names, and says in one sentence what came of it.
pub async fn pass<S: Stream<Item = Said>>(
    host: &Host,
    hold: &impl BlockRecord,
    ask: impl FnOnce(Vec<Peer>) -> S,
) -> anyhow::Result<String> {
    let running = host.corosync.view();
    if running.as_ref().is_some_and(|corosync| corosync.quorate) {
        return Ok("corosync runs already: nothing is touched".to_owned());
    }
    let Some(disk) = host.disk.read(DiskFile::Conf).context("cannot read corosync.conf")? else {
        hold.lift()?;
        return Ok("there is no corosync.conf".to_owned());
    };
    let copy = host.cluster_files.read_conf().ok().flatten();
    let copies = [Some(disk.as_slice()), copy.as_deref()].into_iter().flatten();
    let Some(own) = Own::read(copies, &host.machine.hostname()) else {
        hold.lift()?;
        return Ok("corosync.conf is not understood, or does not list this host".to_owned());
    };
    let said = gather(host, &own, ask(own.peers())).await;
    if running.is_none() {
        return act(host, hold, &disk, own.decide(&said, hold.reason(&disk).as_ref()));
    }
    match newer_file_while_running(host, &own, &disk, said) {
        Some(newer) => act(host, hold, &disk, Verdict::Refresh(newer)),
        None => Ok("corosync runs already, and there is no newer file to install".to_owned()),
    }
}

/// The newer file for a host whose corosync runs without quorum. Peers without quorum are ignored, because they may
/// have rolled back a stage that the cluster has kept. If the host regained quorum or its file changed during the
/// check, the answers may be older than that file.
fn newer_file_while_running(
    host: &Host,
    own: &Own,
    disk: &[u8],
    mut said: Vec<Said>,
) -> Option<Said> {
    said.retain(|said| said.weight != Weight::Alone);
    let Verdict::Refresh(newer) = own.decide(&said, None) else { return None };
    let is_quorate = host.corosync.view().is_some_and(|corosync| corosync.quorate);
    let is_unchanged = host.disk.read(DiskFile::Conf).ok().flatten().as_deref() == Some(disk);
    (!is_quorate && is_unchanged).then_some(newer)
}

/// What is told within the time: nothing more once a quorate member has spoken.
async fn gather(host: &Host, own: &Own, words: impl Stream<Item = Said>) -> Vec<Said> {
    let mut words = pin!(words);
    let mut said = Vec::new();
    let listen = async {
        while let Some(word) = words.next().await {
            tracing::info!(by = word.by, weight = ?word.weight, "somebody tells of the cluster's file");
            let is_settled = own.is_settled_by(&word);
            said.push(word);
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
    tokio::time::sleep(ASK).await;
    tracing::info!(has_carrier, "the time for answers is over");
}

fn act(
    host: &Host,
    hold: &impl BlockRecord,
    disk: &[u8],
    verdict: Verdict,
) -> anyhow::Result<String> {
    match verdict {
        Verdict::Start => {
            hold.lift()?;
            Ok("nothing speaks against the file on this disk".to_owned())
        }
        Verdict::Hold(found) => {
            hold.set(disk, &found).context("cannot hold corosync")?;
            Ok(format!("corosync is held: {}", found.because))
        }
        Verdict::Refresh(said) => {
            hold.lift()?;
            let Said { by, text, weight: _ } = said;
            // Whatever corosync does not take would keep it down; with the old file it tells why it ends.
            if let Err(why) = host.corosync.check(&text) {
                return Ok(format!("the newer file of {by} does not fit this host: {why}"));
            }
            hold.keep(disk).context("cannot keep the file that is replaced")?;
            host.disk.replace(DiskFile::Conf, text.as_bytes())?;
            Ok(format!("corosync.conf is refreshed with what {by} has"))
        }
    }
}

#[cfg(test)]
mod tests {
    use pvecm_core::boot_check::Held;
    use pvecm_core::ids::ConfigVersion;

    use super::*;
    use crate::fake::FakeHost;
    use crate::ports::Votes;

    const OLD: &[u8] = b"totem {\n  config_version: 5\n}\n";

    fn on_disk() -> (FakeHost, tempfile::TempDir, StartBlock) {
        let (fake, folder) = (FakeHost::fresh(), tempfile::tempdir().unwrap());
        fake.world().disk.insert(DiskFile::Conf, OLD.to_vec());
        let hold = StartBlock::at(folder.path());
        (fake, folder, hold)
    }

    fn refresh() -> Verdict {
        let text = "totem {\n  config_version: 9\n}\n".to_owned();
        Verdict::Refresh(Said { by: "n1".to_owned(), text, weight: Weight::Quorate })
    }

    fn held() -> Held {
        Held { version: ConfigVersion(9), because: "version 9 does not list n3".to_owned() }
    }

    #[test]
    fn a_refreshed_file_lifts_the_hold_and_the_old_one_is_kept() {
        let (fake, folder, hold) = on_disk();
        act(&fake.host(), &hold, OLD, Verdict::Hold(held())).unwrap();
        act(&fake.host(), &hold, OLD, refresh()).unwrap();
        let disk = fake.world().disk[&DiskFile::Conf].clone();
        assert!(disk.ends_with(b"config_version: 9\n}\n"));
        assert_eq!(hold.reason(&disk), None);
        assert_eq!(std::fs::read(folder.path().join("replaced/corosync.conf.5")).unwrap(), OLD);
    }

    /// The outage: the host would stay down with a file that its corosync refuses.
    #[test]
    fn a_file_that_corosync_refuses_is_not_taken_and_holds_nobody() {
        let (fake, _folder, hold) = on_disk();
        fake.world().refuses_conf = true;
        act(&fake.host(), &hold, OLD, refresh()).unwrap();
        assert_eq!(fake.world().disk[&DiskFile::Conf], OLD);
        assert_eq!(hold.reason(OLD), None);
    }

    #[test]
    fn a_hold_is_about_one_file_and_goes_when_nothing_speaks_for_it() {
        let (fake, _folder, hold) = on_disk();
        act(&fake.host(), &hold, OLD, Verdict::Hold(held())).unwrap();
        assert_eq!(hold.reason(OLD), Some(held()));
        assert_eq!(hold.reason(b"what somebody wrote to join again"), None);
        act(&fake.host(), &hold, OLD, Verdict::Start).unwrap();
        assert_eq!(hold.reason(OLD), None);
        act(&fake.host(), &hold, OLD, Verdict::Start).unwrap();
    }

    fn pair(version: u64) -> String {
        let node =
            |n: u32| format!("node {{\n name: n{n}\n nodeid: {n}\n ring0_addr: 10.0.0.{n}\n }}\n");
        format!(
            "totem {{\n version: 2\n cluster_name: prod\n config_version: {version}\n}}\n\
             quorum {{\n provider: corosync_votequorum\n}}\nnodelist {{\n{}{}}}\n",
            node(1),
            node(2)
        )
    }

    /// The file on the disk of a host that runs version 5 without quorum, after a peer has reported version 9.
    async fn file_after_check(weight: Weight, meanwhile: fn(&FakeHost)) -> Vec<u8> {
        let (fake, folder) = (FakeHost::member(&pair(5)), tempfile::tempdir().unwrap());
        fake.world().votes = Some(Votes { expected: 2, total: 1, needed: 2 });
        let ask = |_peers| {
            meanwhile(&fake);
            futures::stream::iter([Said { by: "n2".to_owned(), text: pair(9), weight }])
        };
        pass(&fake.host(), &StartBlock::at(folder.path()), ask).await.unwrap();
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
}
