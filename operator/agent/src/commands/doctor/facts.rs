//! Gathers the data about this host that `doctor` checks.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::os::unix::fs::PermissionsExt as _;
use std::path::Path;
use std::process::Command;
use std::time::Duration;

use jiff::Timestamp;
use pvecm_core::health::Problem;
use pvecm_core::health::host::UnitState;
use pvecm_core::health::last_boot::LastBoot;
use pvecm_core::ids::Fingerprint;
use pvecm_core::node::ledger::Ledger;
use pvecm_core::node::state::HostState;
use pvecm_crds::bootstrap::Bootstrap;
use pvecm_crds::file_edit::FileEdit;
use pvecm_crds::trials::TrialRow;
use tokio::sync::mpsc;

use super::cluster::diagnose;
use super::line::Line;
use crate::adapters::{run_within, watch};
use crate::api::{self, ConnectivityError, ConnectivityInfo};
use crate::components::monitor::last_boot::current_record;
use crate::history::HistoryError;
use crate::history::file_edits::FileEdits;
use crate::host::encryption::SealingKey;
use crate::host::ledger_file::LedgerFile;
use crate::host::observe::{Observation, observe_afresh};
use crate::host::saved_files::store;
use crate::host::small_file;
use crate::ports::{Host, Note, Source, Unit};
use crate::{STATE_FOLDER, adapters::FileStore};

/// Timeout for local queries.
const SOON: Duration = Duration::from_secs(5);

/// Programs that the agent starts, and the package that has each.
pub const PROGRAMS: [(&str, &str); 2] =
    [("ssh", "openssh-client"), ("corosync-qdevice", "corosync-qdevice")];

/// Packages that determine the host's role.
pub const PACKAGES: [&str; 4] = ["corosync", "pve-cluster", "corosync-qdevice", "corosync-qnetd"];

/// The state of the bootstrap file.
#[derive(Debug)]
pub enum BootstrapFile {
    /// The host was never enrolled.
    NotEnrolled,
    /// The file does not exist, although the agent has had a server.
    Missing,
    /// The file is unreadable or invalid.
    Bad(anyhow::Error),
    /// The file is valid.
    Read {
        /// Its content.
        bootstrap: Box<Bootstrap>,
        /// Its permission bits.
        mode: u32,
    },
}

/// The agent's persistent state.
#[derive(Debug)]
pub struct StoredState {
    /// The agent's state file (ledger), or why it is unreadable.
    pub ledger: anyhow::Result<Ledger>,
    /// Whether the state directory is writable.
    pub writable: std::io::Result<()>,
}

/// The state of the agent's systemd units.
#[derive(Debug, Clone, Copy)]
pub struct Units {
    /// The agent's unit is active.
    pub agent_runs: bool,
    pub boot_check_enabled: bool,
}

/// The input of all checks.
#[derive(Debug)]
pub struct Facts {
    /// The time of this host.
    pub now: Timestamp,
    pub bootstrap: BootstrapFile,
    /// The result of connecting to the API server; `None` without a valid bootstrap file.
    pub reach: Option<Result<ConnectivityInfo, ConnectivityError>>,
    /// When the agent's current token expires.
    pub token_end: Option<Timestamp>,
    /// Whether the clock is synchronized by NTP; `None` if unknown.
    pub clock_held: Option<bool>,
    /// Versions of [`PACKAGES`] that are installed.
    pub packages: BTreeMap<&'static str, String>,
    /// Those of [`PROGRAMS`] that are not found.
    pub missing: BTreeSet<&'static str>,
    /// corosync, its files and /etc/pve.
    pub seen: HostState,
    /// The result of the health checks.
    pub problems: Vec<Problem>,
    /// The last edits of the cluster's settings.
    pub edits: Result<Vec<FileEdit>, HistoryError>,
    /// This node's rows of the table of trials, which it has just run.
    pub trials: Vec<TrialRow>,
    /// How the previous boot ended.
    pub last_boot: Option<LastBoot>,
    /// The agent's units; `None` without systemd.
    pub units: Option<Units>,
    /// corosync-qnetd runs.
    pub serves: bool,
    /// Its unit, if that is installed and has ended.
    pub qnetd_unit: Option<UnitState>,
    /// The agent's persistent state.
    pub held: StoredState,
    /// The fingerprint of the public key with which other hosts encrypt secrets for this one, once
    /// the agent has created it.
    pub sealing_key: Option<Fingerprint>,
    /// /etc/machine-id.
    pub machine_id: Option<String>,
    /// The cluster still keeps the files of this node's former installation.
    pub awaits_host_files: bool,
    /// The line about the outside copy.
    pub copy: Option<Line>,
}

impl Facts {
    /// Gathers the data about this host.
    pub async fn gather(path: &Path) -> anyhow::Result<Self> {
        let bootstrap = read_bootstrap_file(path, Path::new(STATE_FOLDER));
        let renewed = match &bootstrap {
            BootstrapFile::Read { bootstrap, .. } => Some(api::renewed(bootstrap, path)),
            BootstrapFile::NotEnrolled | BootstrapFile::Missing | BootstrapFile::Bad(_) => None,
        };
        let reach = match &renewed {
            Some(bootstrap) => Some(api::reach(bootstrap).await),
            None => None,
        };
        let host = Host::real()?;
        let mut observation = observe_once(&host).await;
        let Observation { state: seen, silent } = &mut observation;
        if seen.corosync.is_none()
            && !silent.contains(&Source::Corosync)
            && seen.disk_conf.is_some()
        {
            seen.idle = host.services.exit_reason();
        }
        let held = held(Path::new(STATE_FOLDER));
        let ledger = held.ledger.as_ref().cloned().unwrap_or_default();
        let object = reach.as_ref().and_then(|reach| Some(&reach.as_ref().ok()?.host));
        let last_boot = current_record(&host).ok().and_then(|record| record.before);
        let units = units();
        let noted = noted_problems(&host, &bootstrap, units)?;
        let (problems, trials) =
            diagnose(&host, &observation, &ledger, object, last_boot.as_ref(), noted).await;
        let packages = PACKAGES.into_iter();
        let packages =
            packages.filter_map(|package| Some((package, host.machine.package_version(package)?)));
        Ok(Self {
            now: Timestamp::now(),
            awaits_host_files: store::awaits_offer(&host).is_ok_and(|awaits| awaits),
            copy: super::copy::line(&host),
            bootstrap,
            reach,
            token_end: renewed.and_then(|bootstrap| api::token_end(&bootstrap.token)),
            clock_held: clock_held(),
            packages: packages.collect(),
            missing: missing(),
            seen: observation.state,
            problems,
            edits: FileEdits::read(&host),
            trials,
            last_boot,
            units,
            qnetd_unit: host.inspector.ended_unit(Unit::Qnetd),
            serves: host.issuer.serves(),
            held,
            sealing_key: sealing_key(Path::new(STATE_FOLDER)),
            machine_id: host.machine.machine_id(),
        })
    }
}

/// The problems that an agent without a server has noted. The note is old once the agent has stopped.
fn noted_problems(
    host: &Host,
    bootstrap: &BootstrapFile,
    units: Option<Units>,
) -> std::io::Result<Vec<Problem>> {
    if !matches!(bootstrap, BootstrapFile::NotEnrolled) || !units.is_some_and(|it| it.agent_runs) {
        return Ok(Vec::new());
    }
    Ok(small_file::read_json(host, Note::Problems).or_fail()?.unwrap_or_default())
}

fn read_bootstrap_file(path: &Path, state: &Path) -> BootstrapFile {
    let mode = match fs::metadata(path) {
        Ok(metadata) => metadata.permissions().mode() & 0o777,
        Err(error) if error.kind() == std::io::ErrorKind::NotFound => {
            let had_server = state.join(api::TOKEN).exists();
            return if had_server { BootstrapFile::Missing } else { BootstrapFile::NotEnrolled };
        }
        Err(error) => return BootstrapFile::Bad(error.into()),
    };
    match api::read_bootstrap(path) {
        Ok(bootstrap) => BootstrapFile::Read { bootstrap: Box::new(bootstrap), mode },
        Err(error) => BootstrapFile::Bad(error),
    }
}

/// Observes the host once. A running corosync delivers its membership by callback within
/// milliseconds.
pub(crate) async fn observe_once(host: &Host) -> Observation {
    let (events, mut received) = mpsc::unbounded_channel();
    watch(events);
    let lacks_members = |host: &Host| host.corosync.view().is_some_and(|it| it.members.is_empty());
    receive_while(&mut received, || host.ask(Source::Corosync, lacks_members) == Ok(true)).await;
    observe_afresh(host)
}

/// The first event only says that the connection is open, so one is not enough.
async fn receive_while<T>(events: &mut mpsc::UnboundedReceiver<T>, is_waiting: impl Fn() -> bool) {
    let receive = async { while is_waiting() && events.recv().await.is_some() {} };
    let _late = tokio::time::timeout(SOON, receive).await;
}

/// Asks systemd, which asks the kernel.
fn clock_held() -> Option<bool> {
    let mut command = Command::new("timeout");
    command.args(["5", "timedatectl", "show", "--property=NTPSynchronized", "--value"]);
    let output = command.output().ok().filter(|output| output.status.success())?;
    match output.stdout.trim_ascii() {
        b"yes" => Some(true),
        b"no" => Some(false),
        _ => None,
    }
}

fn missing() -> BTreeSet<&'static str> {
    // The search path of Debian's package tools and of systemd services.
    let directories = ["/usr/sbin", "/usr/bin", "/sbin", "/bin"];
    let is_there =
        |program: &str| directories.iter().any(|at| Path::new(at).join(program).exists());
    let programs = PROGRAMS.iter().map(|(program, _)| *program);
    programs.filter(|program| !is_there(program)).collect()
}

fn units() -> Option<Units> {
    if !Path::new("/run/systemd/system").is_dir() {
        return None;
    }
    let succeeds = |verb: &str, unit: &str| {
        let mut command = Command::new("systemctl");
        command.args(["--quiet", verb, unit]);
        run_within(command, SOON).is_ok()
    };
    Some(Units {
        agent_runs: succeeds("is-active", "pvecm-agent.service"),
        boot_check_enabled: succeeds("is-enabled", "pvecm-agent-gate.service"),
    })
}

fn sealing_key(state: &Path) -> Option<Fingerprint> {
    // Check first that the key file exists, because opening the key would create it.
    let path = Some(state.join("sealing.key")).filter(|path| path.exists())?;
    let key = SealingKey::open(&FileStore(path)).ok()?;
    Some(Fingerprint::of(key.public().as_bytes()))
}

fn held(state: &Path) -> StoredState {
    let store = FileStore(state.join("ledger.json"));
    let ledger = LedgerFile::open(std::sync::Arc::new(store))
        .map(|ledger_file| ledger_file.ledger().clone());
    // systemd creates the directory when the agent first starts.
    let existing = state.ancestors().find(|directory| directory.exists()).unwrap_or(state);
    let probe = tempfile::Builder::new().prefix(".doctor-").tempfile_in(existing);
    StoredState { ledger: ledger.map_err(anyhow::Error::from), writable: probe.map(drop) }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_bootstrap_file_is_missing_only_after_the_agent_has_had_a_token() {
        let state = tempfile::tempdir().unwrap();
        let read = || read_bootstrap_file(&state.path().join("bootstrap.yaml"), state.path());
        assert!(matches!(read(), BootstrapFile::NotEnrolled));
        fs::write(state.path().join("token"), "t").unwrap();
        assert!(matches!(read(), BootstrapFile::Missing));
    }

    #[tokio::test]
    async fn an_event_before_the_membership_does_not_end_the_wait_for_it() {
        let (events, mut received) = mpsc::unbounded_channel();
        let has_members = std::cell::Cell::new(false);
        events.send(()).unwrap();
        let observer = async {
            receive_while(&mut received, || !has_members.get()).await;
            has_members.get()
        };
        let corosync = async {
            tokio::task::yield_now().await;
            has_members.set(true);
            events.send(()).unwrap();
        };
        assert!(tokio::join!(observer, corosync).0);
    }

    #[test]
    fn a_state_directory_that_does_not_exist_yet_is_not_a_full_disk() {
        let parent = tempfile::tempdir().unwrap();
        let state = parent.path().join("pvecm-agent");
        held(&state).writable.unwrap();
        assert!(!state.exists(), "doctor changes nothing");

        fs::write(&state, "not a directory").unwrap();
        assert!(held(&state).writable.is_err());
    }
}
