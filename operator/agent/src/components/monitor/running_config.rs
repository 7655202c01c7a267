//! Remembers the corosync.conf that the daemon runs, and notices when /etc/pve has a file that the
//! daemon does not load.

use std::time::Duration;

use pvecm_core::change::{ConfText, StageKind};
use pvecm_core::ids::Digest;
use pvecm_core::node::conf_file::ConfFile;
use pvecm_core::node::ledger::{Ledger, Pending};
use pvecm_core::node::running_config::identify;
use pvecm_core::node::state::HostState;
use pvecm_core::protocol::Phase;
use tokio::time::Instant;

use crate::host::ledger_file::{LedgerError, LedgerFile};

/// How long corosync has to load a file. pmxcfs reloads it after one second, and the agent repeats
/// a missed reload after three.
const LOADED_WITHIN: Duration = Duration::from_secs(5);

/// Tracks whether corosync follows /etc/pve.
#[derive(Debug, Default)]
pub(super) struct RunningConfig {
    /// Whether the last observation identified the running file again.
    is_current: bool,
    unloaded: Option<Unloaded>,
}

/// A file in /etc/pve that corosync does not run.
#[derive(Debug, Clone, Copy)]
struct Unloaded {
    /// `None` if the file is missing. Each new file gets the full time, because it may be an
    /// administrator's correction.
    digest: Option<Digest>,
    since: Instant,
    is_reported: bool,
}

impl RunningConfig {
    /// Sets `running_conf` in a new observation, and stores that file in the ledger if needed.
    pub fn update(
        &mut self,
        state: &mut HostState,
        before: &HostState,
        ledger_file: &mut LedgerFile,
        in_stage: bool,
    ) -> Result<(), LedgerError> {
        let ledger = ledger_file.ledger();
        // A stage of all members observes many times a second, and its files are in the ledger.
        let in_group =
            ledger.pending.as_ref().is_some_and(|it| it.stage.kind() != StageKind::Local);
        state.running_conf = if in_group || self.is_current && state.has_places_of(before) {
            before.running_conf.clone()
        } else {
            identify(state, &earlier(before, ledger))
        };
        self.is_current = !in_group;
        self.watch(state, in_stage);
        // An idle host writes nothing, so the file is stored only once the disk has lost it.
        let lost =
            state.running_conf.as_ref().filter(|file| state.disk_conf.as_ref() != Some(*file));
        let text = lost.and_then(|file| std::str::from_utf8(file).ok());
        match text.filter(|text| !in_stage && !stored(ledger).any(|known| known == *text)) {
            Some(text) => ledger_file.change(|it| it.running_config = Some(text.to_owned())),
            None => Ok(()),
        }
    }

    /// Call instead of [`Self::update`] for an incomplete observation.
    pub const fn forget(&mut self) {
        self.is_current = false;
    }

    fn watch(&mut self, state: &HostState, in_stage: bool) {
        let differs = state.running_conf.is_some() && state.running_conf != state.pmxcfs_conf;
        // Without quorum, /etc/pve may be outdated.
        if !(differs && state.quorate() && state.writable) {
            self.unloaded = None;
            return;
        }
        let digest = state.pmxcfs_conf.as_ref().map(ConfFile::digest);
        let known = self.unloaded.filter(|it| it.digest == digest && (it.is_reported || !in_stage));
        let since = known.map_or_else(Instant::now, |known| known.since);
        let is_reported = since.elapsed() >= LOADED_WITHIN;
        self.unloaded = Some(Unloaded { digest, since, is_reported });
    }

    /// Whether corosync may still load the file in /etc/pve. No event tells when its time is up.
    pub fn is_waiting(&self) -> bool {
        self.unloaded.is_some_and(|unloaded| !unloaded.is_reported)
    }

    /// Whether corosync has not loaded the file in /etc/pve in time.
    pub fn is_replaced(&self) -> bool {
        self.unloaded.is_some_and(|unloaded| unloaded.is_reported)
    }
}

/// The files in the ledger that corosync may be running.
fn stored(ledger: &Ledger) -> impl Iterator<Item = &str> {
    // A manual edit can take the version of a rollback that never happened.
    let of_stage = ledger.ended.iter().flat_map(|Pending { stage, record, .. }| {
        let is_confirmed = record.as_ref().is_some_and(|record| record.phase == Phase::Confirmed);
        stage.back.iter().filter(move |_| !is_confirmed).chain([&stage.config])
    });
    let of_stage = of_stage.map(|ConfText { text, .. }| text.as_str());
    ledger.running_config.as_deref().into_iter().chain(of_stage)
}

fn earlier(before: &HostState, ledger: &Ledger) -> Vec<ConfFile> {
    let stored = stored(ledger).map(|text| ConfFile::from(text.as_bytes().to_vec()));
    before.running_conf.iter().cloned().chain(stored).collect()
}
