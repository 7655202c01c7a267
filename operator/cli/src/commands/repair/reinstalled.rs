//! Prepares a reinstalled node over SSH: the agent, its saved files, and the enrolment. The operator
//! then plans its return.

use std::collections::BTreeSet;
use std::time::Duration;

use anyhow::{Context as _, ensure};
use pvecm_core::ids::NodeName;
use pvecm_core::pve::guest_needs::NeedKind;
use pvecm_crds::PveHost;

use crate::commands::host::upgrade::log_in;
use crate::commands::maintenance::guests::online_nodes;
use crate::connection::Connection;
use crate::dialogue::editor::Editor;
use crate::dialogue::{user, wait};
use crate::exit::refuse;
use crate::output::{self, interruption};
use crate::provision::enrolment::{Settings, SettingsArgs};
use crate::provision::ssh::{Destination, Session};
use crate::provision::{
    Enroller, Failures, HostError, Inventory, Package, PackageArg, host_files, missing_rules,
    progress, remark,
};
use crate::source::live::{ClusterSnapshot, management_address, node_name};

/// An agent reports a guest that has started within this time.
const STARTED_WITHIN: Duration = Duration::from_secs(30);

/// The flags for a reinstalled node.
#[derive(Debug, clap::Args)]
pub struct Flags {
    /// This node was reinstalled: restore its network and other files over SSH, and enrol it.
    #[arg(long, value_name = "NODE", conflicts_with = "standalone")]
    reinstalled: Option<String>,
    #[command(flatten)]
    package: PackageArg,
    #[command(flatten)]
    settings: SettingsArgs,
}

impl Flags {
    pub fn node(&self) -> Option<&str> {
        self.reinstalled.as_deref()
    }

    /// Reads the files, which only a reinstalled node needs.
    pub fn read(&self, connection: &Connection) -> anyhow::Result<(Package, Settings)> {
        Ok((self.package.read()?, self.settings.resolve(connection)?))
    }
}

/// The logins to the reinstalled machines. `files` is `None` without any.
pub struct Setup {
    sessions: Vec<Session>,
    files: Option<(Package, Settings)>,
}

impl Setup {
    /// Logs in, and checks that each machine is a new installation of its node. It changes nothing.
    pub async fn log_in(
        hosts: &[PveHost],
        flags: &Flags,
        connection: &Connection,
    ) -> anyhow::Result<Self> {
        let files = hosts.first().map(|_| flags.read(connection)).transpose()?;
        let mut sessions = Vec::new();
        for host in hosts {
            let node = node_name(host);
            sessions.push(open(host).await.with_context(|| format!("cannot set up {node}"))?);
        }
        Ok(Self { sessions, files })
    }

    /// A node counts as dead only while no agent reports under its name.
    pub async fn stop_agents(&mut self) -> anyhow::Result<()> {
        for session in self.sessions.iter_mut().filter(|session| session.facts.agent_runs) {
            session.stop_agent().await?;
        }
        Ok(())
    }

    /// Restores the saved files, and enrols the machines.
    pub async fn run(
        self,
        snapshot: &ClusterSnapshot,
        is_agreed: bool,
        connection: &Connection,
    ) -> anyhow::Result<()> {
        let Some((package, settings)) = &self.files else { return Ok(()) };
        let inventory = &Inventory::read(connection).await?;
        let enroller =
            Enroller { inventory, settings, package, witness: false, renew: false, replaces: true };
        enroller.check_settings().await?;
        interruption::leaves("a network that is not confirmed rolls back; run the command again");
        for mut session in self.sessions {
            let node = session.facts.hostname.clone();
            // The files come first, because the host may need their network to reach the server.
            if let Some(saved) = Box::pin(saved_files(snapshot, &node)).await {
                host_files::offer(&mut session, package, &saved, is_agreed).await?;
            } else {
                remark(&node, "no other node has provided its saved files");
                user::require_consent(
                    is_agreed,
                    &format!("Enrol {node} with its present network?"),
                )?;
            }
            Box::pin(enrol(&enroller, session, is_agreed)).await?;
        }
        Ok(())
    }
}

/// Names the guests with `onboot` that a node's boot could not start before its return, and offers to
/// start them.
pub async fn offer_start(editor: &Editor, node: &str, is_agreed: bool) -> anyhow::Result<()> {
    let off = |snapshot: &ClusterSnapshot| -> BTreeSet<u32> {
        let table = snapshot.guest_table();
        let guests = table.guests_of(node).unwrap_or_default();
        let off =
            guests.iter().filter(|it| it.is_started_at_boot() && it.is_running() == Some(false));
        off.map(|guest| guest.id).collect()
    };
    let snapshot = editor.snapshot().await?;
    name_local_disks(&snapshot, node)?;
    let guests = off(&snapshot);
    let host = snapshot.hosts.values().find(|host| node_name(host) == node);
    let Some(host) = host.filter(|_| !guests.is_empty()) else { return Ok(()) };
    let table = snapshot.guest_table();
    let ids = guests.iter().map(u32::to_string).collect::<Vec<_>>().join(",");
    output::say(format!("{node} does not run {}, in spite of `onboot`.", table.named(&guests)))?;
    let question = format!("Are the storages of {node} back, so that it can start them now?");
    if is_agreed || user::confirm(&question)? != Some(true) {
        return output::say(format!(
            "Once its storages are back, run `pvenode startall` on {node}."
        ));
    }
    log_in(host).await?.start_guests(&ids).await?;
    let are_on = |snapshot: &ClusterSnapshot| off(snapshot).is_empty();
    let left = off(&wait::until("the guests", STARTED_WITHIN, || editor.snapshot(), are_on).await?);
    if !left.is_empty() {
        refuse!("{node} has not started {}; read its task log", table.named(&left));
    }
    output::say(format!("{node} runs {} again", table.named(&guests)))
}

fn name_local_disks(snapshot: &ClusterSnapshot, node: &str) -> anyhow::Result<()> {
    let table = snapshot.guest_table();
    let guests = table.guests_of(node).unwrap_or_default();
    let local = guests.iter().filter(|guest| guest.has_need(NeedKind::LocalDisk));
    let local: BTreeSet<u32> = local.map(|guest| guest.id).collect();
    if local.is_empty() {
        return Ok(());
    }
    output::say(format!(
        "The disks of {} were on a local storage of {node}. Restore a guest from its backup if the \
         reinstallation has erased them.",
        table.named(&local)
    ))
}

async fn open(host: &PveHost) -> anyhow::Result<Session> {
    let node = node_name(host);
    progress(&node, "logging in");
    let address = management_address(host).and_then(|it| Destination::root_at(it).ok());
    let session = Session::open_reinstalled(&Destination::root_at(&node)?, address).await?;
    let found = &session.facts.hostname;
    ensure!(
        *found == node,
        "the login reached {found}; install the node with its old name and address"
    );
    ensure!(
        session.facts.conf.is_none(),
        "it has a corosync.conf, so it was not reinstalled; run `pvecm-agent doctor` there"
    );
    Ok(session)
}

/// Fetches a node's document from the first member that has it.
async fn saved_files(snapshot: &ClusterSnapshot, node: &str) -> Option<Vec<u8>> {
    let node: NodeName = node.parse().ok()?;
    let online = online_nodes(snapshot);
    for member in snapshot.hosts.values().filter(|host| online.contains(&&*node_name(host))) {
        progress(node_name(member), format!("reading the saved files of {node}"));
        let read =
            async { Ok::<_, HostError>(log_in(member).await?.saved_host_files(&node).await?) };
        match read.await {
            Ok(None) => {}
            Ok(saved) => return saved,
            Err(error) => remark(node_name(member), error),
        }
    }
    None
}

async fn enrol(enroller: &Enroller<'_>, session: Session, is_agreed: bool) -> anyhow::Result<()> {
    let mut failures = Failures::default();
    let checked = enroller.check(vec![session], &mut failures).await;
    failures.require_none("fix the cause and run the command again")?;
    for rule in missing_rules(&checked) {
        output::note(format!("firewall: {}", rule.step()));
        user::require_consent(is_agreed, "Add this rule?")?;
    }
    enroller.run(checked).await
}
