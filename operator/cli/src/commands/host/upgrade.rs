//! `kubectl pvecm host upgrade`: upgrades the agents over SSH, one at a time.

use std::fs;

use anyhow::{Context as _, ensure};
use futures::future::join_all;
use kube::ResourceExt as _;
use pvecm_crds::PveHost;
use pvecm_crds::host::Role;

use crate::connection::Connection;
use crate::dialogue::user;
use crate::exit::Verdict;
use crate::output::{self, Text};
use crate::provision::identity::{enrolled_as, machine_id};
use crate::provision::ssh::{Destination, Enrolled, Installed, Session, Upload};
use crate::provision::{
    Failures, HostError, Inventory, Package, PackageArg, progress, spare_package,
};
use crate::source::live::{is_connected, management_address, own_addresses};

/// The arguments of `host upgrade`.
#[derive(Debug, clap::Args)]
pub struct Args {
    /// The hosts, as `ssh` takes them [default: all that are not declared
    /// away or dead].
    #[arg(value_name = "HOST")]
    hosts: Vec<Destination>,
    #[command(flatten)]
    package: PackageArg,
    /// Do not ask.
    #[arg(short, long)]
    yes: bool,
}

/// An enrolled host to which the package has been copied.
struct Candidate<'a> {
    session: Session,
    host: &'a PveHost,
    upload: Upload,
}

/// Runs `host upgrade`. The exit code is 1 if a host fails or the user declines.
pub async fn run(args: &Args, connection: &Connection) -> anyhow::Result<Verdict> {
    let package = args.package.read()?;
    let inventory = Inventory::read(connection).await?;
    ensure!(package.exists(), HostError::NoPackage);
    ensure!(!inventory.hosts.is_empty(), crate::source::live::no_host(&inventory.namespace));
    let mut failures = Failures::default();
    let sessions = if args.hosts.is_empty() {
        log_in_to_all(&inventory.hosts, &mut failures).await
    } else {
        failures.log_in(&args.hosts).await
    };
    let mut candidates = check_all(sessions, &inventory, &package, &mut failures).await;
    failures.require_none("nothing was changed; to leave it out, name the others")?;
    output::show(&table(&candidates))?;
    let is_idle = !candidates.iter().any(Candidate::needs_upgrade);
    user::require_consent(args.yes || is_idle, "Upgrade these agents, one at a time?")?;
    for candidate in &mut candidates {
        let result = candidate.upgrade(&inventory).await;
        failures.record(candidate.host.name_any(), result);
        failures.require_none("the hosts after it were not upgraded")?;
    }
    candidates.retain(Candidate::wants_spare);
    spare_package::copy_to(candidates.iter_mut().map(|it| &mut it.session).collect()).await;
    Ok(Verdict::Fine)
}

/// Logs in to each host that runs.
pub async fn log_in_to_all(hosts: &[PveHost], failures: &mut Failures) -> Vec<Session> {
    let mut sessions = Vec::new();
    for host in hosts {
        let name = host.name_any();
        if host.spec.absence.is_some() {
            progress(name, "skipped, because it is declared away or dead");
        } else if machine_id(host).is_none() {
            progress(name, "skipped, because its agent has never reported");
        } else {
            progress(&name, "logging in");
            sessions.extend(failures.record(name, log_in(host).await));
        }
    }
    sessions
}

/// Logs in to the machine whose agent reports to this object.
pub async fn log_in(host: &PveHost) -> Result<Session, HostError> {
    let status = host.status.clone().unwrap_or_default();
    let hostname = status.hostname.unwrap_or_else(|| host.name_any());
    // A standalone server is often its own witness, and has no SSH key for itself.
    let own_id = fs::read_to_string("/etc/machine-id").unwrap_or_default();
    if machine_id(host) == Some(own_id.trim())
        && let Ok(session) = Session::open(&Destination::local()).await
        && session.facts.hostname == hostname
    {
        return Ok(session);
    }
    let address = management_address(host).or_else(|| own_addresses(host).next());
    let address = address.and_then(|address| Destination::root_at(address).ok());
    let name = Destination::root_at(&hostname).context("cannot use its host name")?;
    let session = Session::open_named(&name, address).await?;
    if session.facts.machine_id.as_deref() != machine_id(host) {
        return Err(HostError::WrongMachine(session.facts.hostname));
    }
    Ok(session)
}

async fn check_all<'a>(
    sessions: Vec<Session>,
    inventory: &'a Inventory,
    package: &Package,
    failures: &mut Failures,
) -> Vec<Candidate<'a>> {
    let check = async |mut session: Session| {
        let host = enrolled_as(&session.facts, &inventory.hosts).ok_or(HostError::NotEnrolled)?;
        let upload = package.upload(&mut session).await?;
        Ok::<_, HostError>(Candidate { session, host, upload })
    };
    let names: Vec<_> = sessions.iter().map(|session| session.facts.hostname.clone()).collect();
    let results = join_all(sessions.into_iter().map(check)).await;
    names.into_iter().zip(results).filter_map(|(name, it)| failures.record(name, it)).collect()
}

fn table(candidates: &[Candidate<'_>]) -> Text {
    let row = |Candidate { session, host, upload }: &Candidate<'_>| {
        let version = &upload.version;
        let action = match upload.installed {
            Installed::Missing | Installed::Outdated => format!("install {version}"),
            Installed::Same => "none, it is up to date".to_owned(),
            Installed::Newer => format!("none, it is newer than {version}"),
        };
        let installed = session.facts.agent_version.clone().unwrap_or_else(|| "-".to_owned());
        [host.name_any(), session.destination.to_string(), installed, action]
    };
    let rows: Vec<_> = candidates.iter().map(row).collect();
    let mut text = Text::default();
    text.table(["HOST", "LOGIN", "AGENT", "ACTION"], &rows);
    text
}

impl Candidate<'_> {
    const fn needs_upgrade(&self) -> bool {
        matches!(self.upload.installed, Installed::Missing | Installed::Outdated)
    }

    fn wants_spare(&self) -> bool {
        let facts = &self.session.facts;
        self.host.spec.role == Role::Member
            && facts.enrolment.iter().any(Enrolled::has_server_on_node)
            && spare_package::is_missing(facts)
    }

    async fn upgrade(&mut self, inventory: &Inventory) -> Result<(), HostError> {
        let name = self.host.name_any();
        if !self.needs_upgrade() {
            // An earlier run may have stopped here because the package does not work.
            let works = self.session.facts.agent_runs && is_connected(self.host);
            return if works { Ok(()) } else { Err(HostError::AgentDown) };
        }
        progress(&name, format!("installing pvecm-agent {}", self.upload.version));
        let restart = inventory.before_restart(&name).await?;
        self.session.install_agent().await?;
        inventory.wait_for_agent(&name, restart).await?;
        progress(name, "connected");
        Ok(())
    }
}
