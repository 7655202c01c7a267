//! `kubectl pvecm rebuild`: forms a lost cluster again, around the host that has its restored copy.
//!
//! It is an ordinary creation, so the cluster gets a new authkey. Each step follows from the state of the
//! hosts, and the command can be run again.

mod lost;
mod old_votes;

use anyhow::Context as _;
use kube::Api;
use pvecm_crds::cluster::{DeletionPolicy, DeviceAlgorithm};
use pvecm_crds::host::Role;
use pvecm_crds::spec::file::without_defaults;
use pvecm_crds::{PveCluster, PveClusterSpec};

use self::lost::LostCluster;
use super::hosts::{EnrolFlags, Enrolment};
use crate::commands::host::remove::delete_objects;
use crate::connection::Connection;
use crate::dialogue::editor::{Editor, checked};
use crate::dialogue::flags::ApplyFlags;
use crate::dialogue::ownership::foreign_managers;
use crate::dialogue::preview::Target;
use crate::dialogue::proposal::propose_edit;
use crate::dialogue::user;
use crate::exit::{Verdict, refuse};
use crate::output::{self, interruption};
use crate::provision::identity::enrolled_as;
use crate::provision::ssh::{Destination, Session};
use crate::provision::{Failures, HostError, Inventory, host_files, progress};
use crate::source::live;

/// The arguments of `rebuild`.
#[derive(Debug, clap::Args)]
pub struct Args {
    /// The node with the restored copy, as `ssh` takes it. Name more nodes if they cannot be reached at
    /// their old address.
    #[arg(value_name = "HOST", default_value = "localhost")]
    hosts: Vec<Destination>,
    /// Leave these nodes out. Their guests' configurations stay, and `node add` brings them back.
    #[arg(long, value_name = "NODE,...", value_delimiter = ',')]
    without: Vec<String>,
    #[command(flatten)]
    enrol: EnrolFlags,
    #[command(flatten)]
    apply: ApplyFlags,
}

pub async fn run(args: &Args, connection: &Connection) -> anyhow::Result<Verdict> {
    let enrolment = args.enrol.read(connection)?;
    let Inventory { client, namespace, hosts } = Inventory::read(connection).await?;
    let mut sessions = open_named(&args.hosts).await?;
    let first = sessions.first_mut().context("name the node with the restored copy")?;
    let files = first.restored_files().await?;
    let lost = LostCluster::new(files, &first.facts.hostname, &args.without)?;
    let name = lost.name();
    let api = Api::namespaced(client.clone(), &namespace);
    let existing = live::get::<PveCluster>(&api, &name).await?;
    let editor = Editor { client, namespace, name };
    let mut verdict = if existing.is_some() && enrolled_as(&first.facts, &hosts).is_some() {
        Box::pin(editor.propose(&args.apply.allowing_lost_settings(), |_, _| Ok(()))).await?
    } else {
        Box::pin(forget(&editor, existing.as_ref(), &args.apply)).await?;
        Box::pin(create(args, &editor, &lost, enrolment, sessions, connection)).await?
    };
    if verdict == Verdict::Fine && !args.apply.dry_run {
        verdict = Box::pin(add_qdevice(args, &editor, &lost, connection)).await?;
        output::say(
            "Next: once the guests' disks are back, run `pvecm-agent copy release-guests` on any node.",
        )?;
    }
    Ok(verdict)
}

async fn create(
    args: &Args,
    editor: &Editor,
    lost: &LostCluster,
    enrolment: Enrolment,
    given: Vec<Session>,
    connection: &Connection,
) -> anyhow::Result<Verdict> {
    let mut sessions = log_in(lost, given).await?;
    if !args.apply.dry_run {
        let question = format!(
            "Rebuild {} on {}? Each gets pvecm-agent first.",
            editor.name,
            lost.nodes.join(", ")
        );
        user::require_consent(args.apply.is_agreed(), &question)?;
        interruption::leaves("a network that is not confirmed rolls back; run the command again");
        // The restore has offered the first node its files.
        for session in sessions.iter_mut().skip(1) {
            if let Some(saved) = lost.saved_files(&session.facts.hostname) {
                host_files::offer(session, &enrolment.package, saved, args.apply.is_agreed())
                    .await?;
            }
        }
    }
    let logins: Vec<_> = sessions.iter().map(|session| session.destination.clone()).collect();
    let enrolment = enrolment.logged_in(sessions);
    let hosts = enrolment.hosts(&logins, Role::Member, &args.apply, connection).await?;
    let mut cluster = PveCluster::new(&editor.name, lost.spec(&hosts)?);
    cluster.metadata.namespace = Some(editor.namespace.clone());
    let client = editor.client.clone();
    let namespace = editor.namespace.clone();
    let target = Target { client, namespace, file: &checked(without_defaults(&cluster))? };
    match Box::pin(propose_edit(&target, None, &args.apply.allowing_lost_settings())).await? {
        Some(verdict) => Ok(verdict),
        None => refuse!("not applied: the hosts have changed; run the command again"),
    }
}

/// Logs in to the nodes that the user has not named, and checks that all others are new installations.
async fn log_in(lost: &LostCluster, mut sessions: Vec<Session>) -> anyhow::Result<Vec<Session>> {
    let mut failures = Failures::default();
    for node in &lost.nodes {
        if sessions.iter().all(|session| session.facts.hostname != *node) {
            sessions.extend(failures.record(node, open(lost, node).await));
        }
    }
    for session in &sessions {
        failures.record(&session.facts.hostname, lost.check(&session.facts));
    }
    failures.require_none("nothing was changed. To leave a node out, add --without NODE")?;
    Ok(sessions)
}

async fn open(lost: &LostCluster, node: &str) -> Result<Session, HostError> {
    progress(node, "logging in");
    let name = Destination::root_at(node).map_err(anyhow::Error::new)?;
    let session = Session::open_reinstalled(&name, lost.address(node)).await?;
    if session.facts.hostname != node {
        return Err(HostError::WrongMachine(session.facts.hostname));
    }
    Ok(session)
}

/// The QDevice comes last, so that a witness that was lost too does not stop the rebuild.
async fn add_qdevice(
    args: &Args,
    editor: &Editor,
    lost: &LostCluster,
    connection: &Connection,
) -> anyhow::Result<Verdict> {
    let Some(witness) = lost.witness() else { return Ok(Verdict::Fine) };
    if editor.cluster().await?.spec.quorum.is_some_and(|quorum| quorum.device.is_some()) {
        return Ok(Verdict::Fine);
    }
    output::note(format!("The cluster works. Its QDevice at {} follows.", witness.host));
    let enrolment = args.enrol.read(connection)?;
    let mut session = witness.log_in(connection).await?;
    old_votes::end(session.as_mut(), lost.corosync_name(), &args.apply).await?;
    let mut device =
        Box::pin(witness.set_up(session, enrolment, editor, &args.apply, connection)).await?;
    if lost.has_lms() {
        device.algorithm = Some(DeviceAlgorithm::LMS);
    }
    let proposal = editor.propose(&args.apply, |spec, _| {
        spec.set_device(device.clone());
        Ok(())
    });
    Box::pin(proposal).await
}

/// Deletes the objects of the lost cluster from a server that has survived it.
async fn forget(
    editor: &Editor,
    old: Option<&PveCluster>,
    flags: &ApplyFlags,
) -> anyhow::Result<()> {
    let Some(old) = old else { return Ok(()) };
    let Editor { client, namespace, name } = editor;
    let snapshot = editor.snapshot().await?;
    if let Some(host) = snapshot.hosts.values().find(|host| live::is_connected(host)) {
        refuse!(
            "{name} is not lost, because {} still reports; power it off",
            live::node_name(host)
        );
    }
    if let Some(manager) = foreign_managers(old).first() {
        refuse!("{manager} still has the lost cluster {name}; remove it there");
    }
    if flags.dry_run {
        refuse!("the server has to forget the lost cluster {name} first; leave out --dry-run");
    }
    let question = format!("The server still has the lost cluster {name}. Forget it?");
    user::require_consent(flags.is_agreed(), &question)?;
    if old.spec.deletion_policy == DeletionPolicy::Dissolve {
        let orphan = |spec: &mut PveClusterSpec| {
            spec.deletion_policy = DeletionPolicy::Orphan;
            Ok(())
        };
        editor.store(&snapshot, orphan).await?;
    }
    let hosts: Vec<_> = snapshot.hosts.into_values().collect();
    delete_objects(client, namespace, std::slice::from_ref(old), &hosts).await
}

async fn open_named(hosts: &[Destination]) -> anyhow::Result<Vec<Session>> {
    let mut failures = Failures::default();
    let mut sessions = Vec::new();
    for host in hosts {
        sessions.extend(failures.record(host, Session::open_reinstalled(host, None).await));
    }
    failures.require_none("nothing was changed")?;
    Ok(sessions)
}
