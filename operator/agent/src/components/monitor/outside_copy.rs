//! Starts the unit that writes the outside copy, on one node. The agent itself never touches the share.

use std::collections::BTreeSet;
use std::io;
use std::time::Duration;

use pvecm_core::ids::Digest;
use pvecm_core::node::conf_file::ConfFile;
use pvecm_core::pve::outside_copy::hold::GUESTS_HELD;
use pvecm_core::pve::outside_copy::storage::writer;
use pvecm_crds::outside_copy::{KnownCopy, OutsideCopy, OutsideCopyStatus};
use serde::{Deserialize, Serialize};
use tokio::time::Instant;

use crate::components::env::Env;
use crate::components::exchange::{Exchange, Topic};
use crate::host::job::Job;
use crate::host::outside_copy::record::{Record, Standing};
use crate::host::outside_copy::settings::{
    Settings, last_attempt, record_attempt, settings, store_settings,
};
use crate::ports::{DiskFile, Host, Note, Source, Unit};

const INTERVAL: Duration = Duration::from_mins(5);
/// How often the host compares its settings with the record in /etc/pve.
const RECORD_INTERVAL: Duration = Duration::from_secs(10);
const RETRY: Duration = Duration::from_secs(20);
/// The time in which the other agents get the same settings, and say so.
const SETTLES: Duration = Duration::from_secs(6);

/// An agent that can write copies.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Candidate {
    node: String,
    copy: Option<OutsideCopy>,
}

impl Topic for Candidate {
    const KEY: &'static str = "outsideCopy";
}

#[derive(Debug, Default)]
pub(super) struct CopyMonitor {
    pub exchange: Exchange<Candidate>,
    /// The settings, and the nodes that have the same.
    known: Option<(OutsideCopy, BTreeSet<String>)>,
    /// Whether the settings are the spec's, and the corosync.conf that a rebuild would start from.
    basis: (bool, Option<Digest>),
    job: Job<io::Result<()>>,
    due: Option<Instant>,
    report: Option<OutsideCopyStatus>,
    record_job: Job<io::Result<Option<KnownCopy>>>,
    record_due: Option<Instant>,
    known_copy: Option<KnownCopy>,
}

impl CopyMonitor {
    pub fn report(&self) -> Option<OutsideCopyStatus> {
        self.report.clone()
    }

    pub fn known_copy(&self) -> Option<KnownCopy> {
        self.known_copy.clone()
    }

    /// `may_write` is false while /etc/pve may be outdated, or a change is half done.
    pub fn update(&mut self, env: &Env, may_write: bool) {
        self.follow_record(env, may_write);
        let settings = follow_spec(env);
        // A rebuild from a copy that lacks a node or the QDevice would not know what to guard against.
        let is_from_spec = settings.as_ref().is_some_and(|settings| settings.is_from_spec);
        let basis = (is_from_spec, env.state.pmxcfs_conf.as_ref().map(ConfFile::digest));
        let copy = settings.map(|settings| settings.copy);
        let node = env.state.hostname.clone();
        if copy.is_some() || self.known.is_some() {
            self.exchange.tell(env, Candidate { node: node.clone(), copy: copy.clone() });
        }
        let peers = self.exchange.heard().values().filter(|peer| peer.copy == copy);
        let nodes = peers.map(|peer| peer.node.clone()).chain([node]).collect();
        let known = copy.map(|copy| (copy, nodes));
        if known != self.known || basis != self.basis {
            self.basis = basis;
            (self.known, self.due) = (known, Some(Instant::now() + SETTLES));
            self.record_due = None;
        }
        self.report =
            self.known.as_ref().and_then(|(copy, _)| Some(last_attempt(&env.host, copy)?.status));
        let Some((copy, nodes)) = self.known.clone() else { return };
        let has_failed = self.job.collect().is_some_and(|result| result.is_err());
        if has_failed || self.report.as_ref().is_some_and(|it| it.failure.is_some()) {
            self.due = self.due.min(Some(Instant::now() + RETRY));
        }
        if may_write && !self.job.is_running() && self.due <= Some(Instant::now()) {
            self.due = Some(Instant::now() + INTERVAL);
            self.job.start(&env.host, attempt(env.host.clone(), copy, nodes));
        }
    }

    fn follow_record(&mut self, env: &Env, may_write: bool) {
        // An /etc/pve that cannot be read is a problem of its own.
        if let Some(Ok(known)) = self.record_job.collect() {
            // A signing key that has changed must be a problem at once.
            if known != self.known_copy {
                self.due = self.due.min(Some(Instant::now() + SETTLES));
            }
            self.known_copy = known;
        }
        if may_write && !self.record_job.is_running() && self.record_due <= Some(Instant::now()) {
            self.record_due = Some(Instant::now() + RECORD_INTERVAL);
            let host = env.host.clone();
            let is_ended = env.api.cluster().is_some_and(|claim| claim.ends_outside_copy);
            let settle = move |host: &Host| {
                if is_ended {
                    Record::disable(host)?;
                }
                Standing::settle(host)?.known_copy(host)
            };
            self.record_job.start(&env.host, async move {
                host.ask(Source::Pmxcfs, settle).map_err(io::Error::other)?
            });
        }
    }
}

/// Stores what the spec says, and returns the settings that apply. Without a spec, the cluster's record
/// soon brings back the last ones.
fn follow_spec(env: &Env) -> Option<Settings> {
    // The spec replaces settings that cannot be used. Without one, the inspection reports them.
    let stored = settings(&env.host).ok().flatten();
    let specified = env.api.cluster().and_then(|claim| claim.outside_copy.clone());
    // A host is claimed before its join, and does not have the cluster's storages until then.
    if specified.is_some() && env.state.pmxcfs_conf.is_none() {
        return stored;
    }
    // The next call repeats a write that has failed.
    if let Some(copy) = specified {
        let specified = Settings { copy, is_from_spec: true };
        if stored.as_ref() != Some(&specified) {
            store_settings(&env.host, &specified).ok()?;
        }
        return Some(specified);
    }
    let stored = stored?;
    if stored.is_from_spec && env.api.host().is_some() {
        let _disk_is_read_only = env.host.disk.remove(DiskFile::CopySettings);
        return None;
    }
    Some(stored)
}

/// An error means that nothing was tried.
async fn attempt(host: Host, copy: OutsideCopy, nodes: BTreeSet<String>) -> io::Result<()> {
    let read = |host: &Host| ["storage.cfg", GUESTS_HELD].map(|it| host.guest_files.read_path(it));
    let [storages, held] = host.ask(Source::Pmxcfs, read).map_err(io::Error::other)?;
    if held?.is_some() {
        // No copy is due, so an earlier failure says nothing.
        host.notes.write_note(Note::Copy, b"")?;
        return Err(io::Error::other("the restore is not finished"));
    }
    let storages = String::from_utf8_lossy(&storages?.unwrap_or_default()).into_owned();
    if writer(&storages, &copy.storage, &nodes) != Some(&host.machine.hostname()) {
        return host.notes.write_note(Note::Copy, b"");
    }
    // The unit records its own result, unless it hangs or is killed.
    let Err(error) = host.services.start(Unit::Copy).await else { return Ok(()) };
    let rehearsal = last_attempt(&host, &copy).and_then(|attempt| attempt.rehearsal);
    if rehearsal.is_some_and(|rehearsal| rehearsal.is_running(host.clock.time())) {
        return Ok(());
    }
    let failure = format!("the write to the storage {} has not finished ({error})", copy.storage);
    record_attempt(&host, &copy, |attempt| attempt.status.failure = Some(failure))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::host::outside_copy::settings::failure;
    use crate::ports::Content;
    use crate::testing::FakeHost;

    #[tokio::test]
    async fn no_failure_is_reported_while_guests_are_held() {
        let host = FakeHost::fresh().host();
        let copy = OutsideCopy::default();
        store_settings(&host, &Settings { copy: copy.clone(), is_from_spec: false }).unwrap();
        let nodes = BTreeSet::from(["n1".to_owned()]);
        attempt(host.clone(), copy.clone(), nodes.clone()).await.unwrap();
        assert!(failure(&host).is_some());
        host.history.write_path(GUESTS_HELD, &Content::File("vm: 100\n".into())).unwrap();
        attempt(host.clone(), copy, nodes).await.unwrap_err();
        assert_eq!(failure(&host), None);
    }

    #[tokio::test]
    async fn only_the_writer_reports_a_unit_that_does_not_finish() {
        let host = FakeHost::fresh().host();
        let copy = OutsideCopy::default();
        store_settings(&host, &Settings { copy: copy.clone(), is_from_spec: false }).unwrap();
        for (peer, is_writer) in [("n2", true), ("n0", false)] {
            let nodes = ["n1", peer].map(str::to_owned).into();
            attempt(host.clone(), copy.clone(), nodes).await.unwrap();
            assert_eq!(failure(&host).is_some_and(|it| it.contains("not finished")), is_writer);
        }
    }
}
