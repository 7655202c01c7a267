//! Bad manual edits on a cluster that matches its spec. The administrator only approves changes, so
//! the operator has to repair each edit. Agents and operators may crash meanwhile.

use pvecm_agent::ports::DiskFile;
use pvecm_core::conf::{Config, Document, edit};
use pvecm_core::ids::ConfigVersion;
use pvecm_core::node::ledger::Ledger;

use super::faults::Rates;
use super::features::Feature;
use super::spec_edits::DesiredSpec;
use crate::harness::ports::rename;
use crate::model::{Host, Shared, World};
use crate::run::pause;

/// The time for one repair, including the crashes.
const REPAIRED_WITHIN_SECS: u64 = 400;
/// The agents get five seconds to store the running file.
const STORE_POLL_MS: u64 = 100;
const STORE_POLLS: u32 = 50;

/// What is done to the file.
#[derive(Debug, Clone, Copy)]
enum Damage {
    Address,
    AddressUnderSameVersion,
    DroppedBrace,
    Emptied,
    Deleted,
    LowerVersion,
    SameVersion,
    FarAhead,
}

/// Where it is done.
#[derive(Debug, Clone, Copy)]
enum Fault {
    Cluster(Damage),
    Disk(Damage),
    Authkey,
}

/// Each fault with its event, and whether corosync then restarts on the host.
const FAULTS: [(&str, Fault, bool); 16] = [
    ("address edited in place", Fault::Cluster(Damage::Address), false),
    ("refused under the same version", Fault::Cluster(Damage::AddressUnderSameVersion), false),
    ("brace dropped", Fault::Cluster(Damage::DroppedBrace), false),
    ("file emptied", Fault::Cluster(Damage::Emptied), false),
    ("file deleted", Fault::Cluster(Damage::Deleted), false),
    ("version lowered", Fault::Cluster(Damage::LowerVersion), false),
    ("version repeated", Fault::Cluster(Damage::SameVersion), false),
    ("disk ahead", Fault::Disk(Damage::FarAhead), false),
    ("disk damaged", Fault::Disk(Damage::DroppedBrace), false),
    ("disk deleted", Fault::Disk(Damage::Deleted), false),
    ("restarted with the disk ahead", Fault::Disk(Damage::FarAhead), true),
    ("restarted after an address edit", Fault::Cluster(Damage::Address), true),
    ("restarted after a dropped brace", Fault::Cluster(Damage::DroppedBrace), true),
    ("locked out by its address", Fault::Disk(Damage::Address), true),
    ("locked out by its file", Fault::Disk(Damage::DroppedBrace), true),
    ("locked out by its authkey", Fault::Authkey, true),
];

/// Injects two faults, one after the other, and waits for the repair of each.
pub async fn play(shared: &Shared, desired: &DesiredSpec) {
    for round in 0..2 {
        let is_due = |world: &mut World| {
            world.features.has(Feature::BadEdits) && !world.ends && world.checks.broken.is_none()
        };
        if shared.with(is_due) {
            inject_and_wait(shared, desired, round == 1).await;
        }
    }
}

async fn inject_and_wait(shared: &Shared, desired: &DesiredSpec, is_last: bool) {
    // Let the agents see the file that the last change left.
    pause(shared, 5_000).await;
    let members: Vec<usize> = desired.nodes.keys().copied().collect();
    let (at, drawn, good) = shared.with(|world| {
        let at = members[world.feature_rng.index(members.len())];
        (at, FAULTS[world.feature_rng.index(FAULTS.len())], world.hosts[at].db.conf.clone())
    });
    let ((event, fault, restarts), Some(good)) = (drawn, good) else { return };
    if restarts && !shared.with(|world| world.is_quorate_without(at, &good)) {
        return;
    }
    // That edit stays, so its version has two contents. A later repair could copy the second one.
    if matches!(fault, Fault::Cluster(Damage::SameVersion)) && !is_last {
        return;
    }
    let damaged = |damage| shared.with(|world| world.damaged(at, &good, damage));
    shared.with(|world| world.record(event, at));
    match fault {
        Fault::Cluster(damage) => drop(rename(shared.clone(), at, damaged(damage), false).await),
        Fault::Disk(damage) => {
            let bytes = damaged(damage);
            shared.with(|world| world.put_on_disk(at, DiskFile::Conf, bytes));
        }
        Fault::Authkey => {
            shared.with(|world| world.put_on_disk(at, DiskFile::Authkey, Some(vec![7; 256])));
        }
    }
    shared.with(|world| world.after_bad_edit(at, restarts));
    pause(shared, 20_000).await;
    wait_for_repair(shared, desired, event, |world| world.check_restored(at, &good)).await;
}

async fn wait_for_repair(
    shared: &Shared,
    desired: &DesiredSpec,
    event: &str,
    check_restored: impl Fn(&World) -> Result<(), String>,
) {
    shared.with(|world| world.rates = Rates::default());
    for second in 0..=REPAIRED_WITHIN_SECS {
        let is_over = shared.with(|world| {
            world.approve_waiting_change();
            let repaired = world.check_converged(desired).and_then(|()| check_restored(world));
            let Err(why) = repaired else { return true };
            if second == REPAIRED_WITHIN_SECS {
                let summary = world.ready_summary();
                world.broken(format!("`{event}` was not repaired: {why}; {summary}"));
            }
            world.checks.broken.is_some()
        });
        if is_over {
            return;
        }
        pause(shared, 1_000).await;
    }
}

impl World {
    /// Whether the other nodes have a majority of the votes. A member is brought back only then.
    pub(super) fn is_quorate_without(&mut self, at: usize, conf: &[u8]) -> bool {
        let parsed = self.parse(conf);
        let nodes = || parsed.config().into_iter().flat_map(|config| &config.nodes);
        let own = nodes().filter(|node| node.name.as_str() == self.hosts[at].name);
        let own: u32 = own.map(pvecm_core::conf::Node::votes).sum();
        2 * own < nodes().map(pvecm_core::conf::Node::votes).sum()
    }

    fn damaged(&mut self, at: usize, good: &[u8], damage: Damage) -> Option<Vec<u8>> {
        let parsed = self.parse(good);
        let under = |version| {
            let document =
                edit::set_version(&Document::parse(good), ConfigVersion(version)).ok()?;
            String::from_utf8(document.to_bytes()).ok()
        };
        let moved = |text: String| {
            let mut nodes = parsed.config()?.nodes.iter();
            let own = nodes.find(|node| node.name.as_str() == self.hosts[at].name)?;
            Some(own.addresses.iter().fold(text, |text, (link, address)| {
                text.replace(&format!(": {address}\n"), &format!(": 192.0.2.1{link}\n"))
            }))
        };
        let version = parsed.version;
        let text = match damage {
            Damage::Address => moved(under(version + 1)?)?,
            Damage::AddressUnderSameVersion => moved(under(version)?)?,
            Damage::DroppedBrace => under(version + 1)?.replacen("}\n", "", 1),
            Damage::Emptied => String::new(),
            Damage::Deleted => return None,
            Damage::LowerVersion if version > 1 => under(version - 1)?,
            Damage::LowerVersion | Damage::SameVersion => under(version)? + "\n",
            Damage::FarAhead => under(version + 900)?,
        };
        Some(text.into_bytes())
    }

    fn put_on_disk(&mut self, at: usize, file: DiskFile, bytes: Option<Vec<u8>>) {
        match bytes {
            Some(bytes) => self.hosts[at].disk.insert(file, bytes),
            None => self.hosts[at].disk.remove(&file),
        };
    }

    /// An edit alone is not a disturbance, so no host may lose quorum through its repair.
    fn after_bad_edit(&mut self, at: usize, restarts: bool) {
        if restarts {
            self.disturb("a person restarts corosync", at);
            self.kill_corosync(at);
            let _refused = self.start_corosync(at);
        }
        if self.feature_rng.chance(500) {
            self.crash_once_stored(at, STORE_POLLS);
        }
    }

    /// Lets agents and operators crash, as soon as another host has the running file on its disk or
    /// in its ledger. If all agents crash before that, only an administrator can repair the file.
    fn crash_once_stored(&mut self, at: usize, polls_left: u32) {
        let has_file = |host: &Host| {
            let Some(daemon) = &host.daemon else { return false };
            let version = ConfigVersion(daemon.version());
            let is_running =
                |bytes: &[u8]| Config::parse(bytes).is_ok_and(|config| config.version == version);
            let ledger = host.ledger.as_ref();
            let ledger = ledger.and_then(|bytes| serde_json::from_slice::<Ledger>(bytes).ok());
            let stored = ledger.and_then(|ledger| ledger.running_config);
            host.disk.get(&DiskFile::Conf).is_some_and(|bytes| is_running(bytes))
                || stored.is_some_and(|text| is_running(text.as_bytes()))
        };
        let mut others = self.hosts.iter().enumerate().filter(|(other, _)| *other != at);
        if polls_left == 0 || others.any(|(_, host)| has_file(host)) {
            self.rates = Rates { agent_crash: 40, operator_crash: 60, ..Rates::default() };
        } else {
            self.later(STORE_POLL_MS, move |world| world.crash_once_stored(at, polls_left - 1));
        }
    }

    /// Invariant: the repair restores what ran before the edit.
    fn check_restored(&self, at: usize, good: &[u8]) -> Result<(), String> {
        let now = self.hosts[at].db.conf.clone().unwrap_or_default();
        // An edit that corosync loads stays. It only appends an empty line.
        let trimmed = |bytes: &[u8]| [bytes.trim_ascii_end(), b"\n"].concat();
        let is_restored = edit::same_apart_from_version(&trimmed(good), &trimmed(&now));
        if is_restored { Ok(()) } else { Err("/etc/pve has another configuration".to_owned()) }
    }
}
