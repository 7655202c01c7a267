//! `kubectl pvecm node remove`.

use anyhow::ensure;
use kube::ResourceExt as _;
use pvecm_core::pve::chores::{self, Chore};
use pvecm_core::rollout::maintenance::Options;
use pvecm_crds::PveHost;
use pvecm_crds::cluster::PveClusterSpec;
use pvecm_crds::condition::kind;
use pvecm_crds::host::AbsenceKind;

use super::hosts;
use crate::commands::host::absence::{self, Statement};
use crate::commands::host_spec;
use crate::commands::maintenance::{Gate, guests};
use crate::commands::members::{host_of, note_unknown_storages, without};
use crate::commands::takeover::Takeovers;
use crate::connection::Connection;
use crate::dialogue::earlier::Earlier;
use crate::dialogue::editor::Editor;
use crate::dialogue::flags::{ApplyFlags, EditFlags, HostFields, HostNeed};
use crate::dialogue::proposal::Preparation;
use crate::dialogue::user;
use crate::exit::{Verdict, refuse};
use crate::source::live::{self, ClusterSnapshot, condition, is_connected};

/// The arguments of `node remove`.
#[derive(Debug, clap::Args)]
pub struct Args {
    /// The node.
    node: String,
    /// It is permanently off. Say how you know: --dead="disk died".
    #[arg(long, value_name = "REASON", num_args = 0..=1, require_equals = true)]
    #[arg(default_missing_value = "confirmed by the administrator", conflicts_with_all = ["standalone", "dry_run"])]
    dead: Option<String>,
    /// With --dead and --yes: give up the guests whose disks were only on that node.
    #[arg(long, requires = "dead")]
    allow_lost_guests: bool,
    /// With --yes: restart its containers on another node.
    #[arg(long, conflicts_with_all = ["standalone", "dead"])]
    allow_restart: bool,
    /// The node keeps its own guests and a copy of the cluster's users and passwords, and runs alone.
    #[arg(long)]
    standalone: bool,
    /// Keep sharing this storage, although guests with equal IDs can destroy each other's data there.
    #[arg(long, value_name = "STORAGE", requires = "standalone")]
    share_storage: Vec<String>,
    #[command(flatten)]
    flags: EditFlags,
}

pub async fn run(args: &Args, connection: &Connection) -> anyhow::Result<Verdict> {
    let edits_host = args.dead.is_some() || args.standalone;
    let editor = &hosts::open_editor(connection, &args.flags, edits_host).await?;
    let flags = &args.flags.apply;
    let verdict = if Earlier::is_repeated(&editor.cluster().await?) {
        editor.propose(flags, |_, _| Ok(())).await?
    } else {
        Box::pin(propose(editor, args)).await?
    };
    if args.standalone && verdict == Verdict::Fine && !flags.dry_run {
        end_separation(editor, &args.node).await?;
    }
    Ok(verdict)
}

async fn propose(editor: &Editor, args: &Args) -> anyhow::Result<Verdict> {
    let node = args.node.as_str();
    let snapshot = editor.snapshot().await?;
    let listed = snapshot
        .cluster
        .reported()
        .and_then(|status| status.nodes.iter().find(|it| it.name == node && it.node_id.is_some()));
    // An earlier attempt may have taken the node out of the spec only.
    let member = snapshot.hosts.values().find(|it| listed.is_some() && live::node_name(it) == node);
    let host = host_of(&snapshot.cluster.spec, node)
        .or_else(|unknown| member.map(PveHost::name_any).ok_or(unknown))?;
    let next = format!("kubectl pvecm repair --standalone {node}");
    let has_others = snapshot.cluster.spec.nodes.iter().any(|it| it.name != node);
    ensure!(has_others, "{node} is the last node; run `{next}`");
    let object = snapshot.hosts.values().find(|it| it.name_any() == host);
    let mut flags = args.flags.apply.clone();
    let mut need = HostNeed::PutAway;
    match (object, &args.dead, listed) {
        (Some(object), Some(because), _) => {
            Box::pin(give_up(editor, args, &snapshot, object, because)).await?;
            flags = flags.disarming_if_asked();
        }
        _ if args.standalone => {
            note_unknown_storages(&snapshot, &args.share_storage);
            need = HostNeed::LiveAlone(args.share_storage.clone());
        }
        (Some(object), None, Some(listed)) if listed.online && !flags.prints_spec() => {
            match Box::pin(empty(editor, args, &snapshot, object)).await? {
                Some(_) if flags.dry_run => return Ok(Verdict::Fine),
                Some(accepted) => flags = accepted,
                None => {}
            }
        }
        (Some(object), None, Some(listed))
            if !listed.online && !is_connected(object) && !absence::is_dead(object) =>
        {
            let why = format!(
                "{node} is off, and must run for its removal. If it is permanently off, say so"
            );
            return Err(hosts::refusal(&[(why, Some("--dead"))]).into());
        }
        _ => {}
    }
    let edit = |spec: &mut PveClusterSpec, _: &ClusterSnapshot| {
        without(spec, node);
        Ok(())
    };
    Box::pin(hosts::propose_with_fields(editor, HostFields { host, need }, &flags, edit)).await
}

/// Asks for the whole removal, and then takes the guests and the settings off a running node. Returns
/// the flags for the rest. `None` if there is nothing to ask or to prepare.
async fn empty(
    editor: &Editor,
    args: &Args,
    snapshot: &ClusterSnapshot,
    host: &PveHost,
) -> anyhow::Result<Option<ApplyFlags>> {
    let flags = args.flags.apply.disarming_if_asked();
    let allow_restart = args.allow_restart || !flags.is_agreed();
    let options = Options {
        is_leaving: true,
        allow_restart,
        no_ha: true,
        no_noout: true,
        ..Options::default()
    };
    let mut preparation = preparation(snapshot, &args.node, options, &flags);
    if snapshot.cluster.maintenance_request() == Some(&args.node) {
        preparation.steps.push(format!("end the maintenance of {}", args.node));
    }
    if flags.is_agreed() && preparation.steps.is_empty() && preparation.obstacles.is_empty() {
        return Ok(None);
    }
    let assumed = HostFields { host: host.name_any(), need: HostNeed::Emptied };
    let gate = Gate { editor: editor.clone(), timeout: flags.timeout(), options };
    let work = async || Box::pin(gate.empty(&args.node)).await;
    let edit = |spec: &mut PveClusterSpec| without(spec, &args.node);
    Box::pin(editor.prepare(&flags, &assumed, &preparation, work, edit)).await.map(Some)
}

fn preparation(
    snapshot: &ClusterSnapshot,
    node: &str,
    options: Options,
    flags: &ApplyFlags,
) -> Preparation {
    let observed = snapshot.observed();
    let Some(view) = observed.hosts.values().find(|view| view.hostname == node) else {
        return Preparation::default();
    };
    let forecast = guests::forecast_of_leaving(snapshot, node, &view.guests, options);
    let mut preparation = Preparation { steps: forecast.effects, obstacles: forecast.obstacles };
    for (chore, step) in chores::describe(node, &view.references) {
        if chore == Chore::Delete && flags.is_agreed() && !flags.allows_lost_settings() {
            preparation.obstacles.push(format!("to {step}, pass --allow-lost-settings"));
        }
        preparation.steps.push(step);
    }
    preparation
}

/// Declares a node dead, and gives its guests to the others.
async fn give_up(
    editor: &Editor,
    args: &Args,
    snapshot: &ClusterSnapshot,
    host: &PveHost,
    because: &str,
) -> anyhow::Result<()> {
    let Editor { name, namespace, .. } = editor;
    let flags = &args.flags.apply;
    if condition(&snapshot.cluster, kind::QUORATE, "False").is_some() {
        refuse!("{name} has no quorum; run `kubectl pvecm repair {name} -n {namespace}`");
    }
    let question =
        format!("Is {} powered off, and will it never start again with its old disk?", args.node);
    user::require_consent(flags.is_agreed(), &question)?;
    let dead = Statement { kind: AbsenceKind::Dead, because: because.to_owned(), holds: None };
    absence::declare(editor, host, dead).await?;
    let takeovers = Box::pin(Takeovers::read(editor, host)).await?;
    let mut hindrances = Vec::new();
    if flags.is_agreed() && !args.allow_lost_guests {
        hindrances.extend(takeovers.lost_guests().map(|step| (step, Some("--allow-lost-guests"))));
    }
    if flags.is_agreed() && !flags.allows_lost_settings() {
        hindrances
            .extend(takeovers.lost_settings().map(|step| (step, Some("--allow-lost-settings"))));
    }
    if !hindrances.is_empty() {
        for (why, _) in &mut hindrances {
            why.insert_str(0, "the removal would ");
        }
        hosts::refusal(&hindrances);
        refuse!("{} stays declared dead, and keeps its guests", args.node);
    }
    Box::pin(takeovers.for_good(flags.is_agreed())).await
}

/// A host that its cluster still claims has not finished its separation, which needs the options.
async fn end_separation(editor: &Editor, node: &str) -> anyhow::Result<()> {
    let name = live::host_name(&editor.client, &editor.namespace, node).await?;
    let status = host_spec::read(editor, &name).await?.and_then(|host| host.status);
    if status.is_some_and(|status| status.cluster.is_none()) {
        hosts::reset_options(editor, &name).await?;
    }
    Ok(())
}
