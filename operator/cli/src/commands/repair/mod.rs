//! `kubectl pvecm repair`: shows each problem with its repair, asks, and follows it.
//!
//! The operator plans the repairs. This command approves them, and writes into the spec what only the
//! administrator can decide.

mod addresses;
mod authority;
mod choice;
mod healthy;
mod lost_writes;
mod mandate;
mod missing;
mod other_files;
mod reinstalled;
pub mod standalone;

use std::time::Duration;

use ipnet::IpNet;
use kube::ResourceExt as _;
use pvecm_core::change::PlanIdentity;
use pvecm_core::health::Code;
use pvecm_core::plan::stale_link;
use pvecm_core::reason::{Cause, is_progress};
use pvecm_crds::condition::kind;
use pvecm_crds::{PveChange, PveCluster, PveClusterSpec, PveHost};

use self::lost_writes::Choices;
use self::mandate::Mandate;
use self::missing::Missing;
use super::cluster_arg::ClusterArg;
use super::external_qnetd::keep_certificate;
use super::host::absence::is_dead;
use super::host_spec;
use super::maintenance::guests::online_nodes;
use crate::connection::Connection;
use crate::dialogue::approval::removes_dead_nodes;
use crate::dialogue::editor::Editor;
use crate::dialogue::follower::{Deleted, Follower};
use crate::dialogue::ownership::foreign_managers;
use crate::dialogue::rollout::{progress, waiting_plan};
use crate::dialogue::user::{self, Detail};
use crate::exit::{Verdict, refuse};
use crate::input::duration;
use crate::output::render::{cures, problems, verdict};
use crate::output::{self, Text, Tone, interruption, terms};
use crate::source::live::{self, ClusterSnapshot, condition};
use crate::source::plan;

/// A problem is listed after up to 15 s, and a repair is not repeated for 20 s.
const NOTHING_FOLLOWS: Duration = Duration::from_secs(35);
/// The trials after a repair may wait for a minute, and a new HA master takes two.
const SETTLES_WITHIN: Duration = Duration::from_secs(200);
/// A repaired cause may have hidden another problem.
const STAYS_HEALTHY: Duration = Duration::from_secs(8);

/// The arguments of `repair`.
#[derive(Debug, clap::Args)]
pub struct Args {
    #[command(flatten)]
    cluster: ClusterArg,
    /// Do not ask. Approves each repair once, and the changes that follow from it.
    #[arg(short, long)]
    yes: bool,
    /// The new network of a link whose addresses have changed, if the nodes cannot tell it.
    #[arg(long, value_name = "CIDR")]
    network: Vec<IpNet>,
    /// The node whose corosync.conf counts, if the files differ and none is clearly right.
    #[arg(long, value_name = "NODE")]
    use_config_of: Option<String>,
    /// Make these nodes standalone, each with its own guests. Naming all dissolves the cluster.
    #[arg(long, value_name = "NODE,...", value_delimiter = ',')]
    standalone: Vec<String>,
    /// A storage that a standalone node may keep sharing with the others.
    #[arg(long, value_name = "STORAGE", requires = "standalone")]
    share_storage: Vec<String>,
    /// Reconnect the nodes although one side's configuration of this guest is lost.
    #[arg(long, value_name = "guest/ID")]
    accept_loss: Vec<String>,
    /// How long to go on.
    #[arg(long, default_value = "15m", value_name = "DURATION")]
    #[arg(value_parser = duration::parse_timeout)]
    timeout: Duration,
    #[command(flatten)]
    reinstalled: reinstalled::Flags,
}

/// One run of the command.
#[expect(clippy::struct_excessive_bools, reason = "each records another step of the dialogue")]
struct Session<'a> {
    args: &'a Args,
    editor: &'a Editor,
    follower: Follower<'a>,
    mandate: Mandate,
    /// The nodes for whose return the command waits.
    awaited: Vec<String>,
    /// The plans of the approved changes.
    approved: Vec<Option<PlanIdentity>>,
    /// The problems of the last step, which are not printed again.
    shown: Vec<String>,
    has_acted: bool,
    /// All trials were requested after the last action.
    has_tried: bool,
    /// The conflicts among lost writes were shown. Each run asks once.
    has_shown_conflicts: bool,
    /// The same for the reissue of the certificate authority.
    has_offered_reissue: bool,
}

/// Runs `repair`. The exit code is 0 only if the cluster ends healthy, or is dissolved.
pub async fn run(args: &Args, connection: &Connection) -> anyhow::Result<Verdict> {
    let named = args.reinstalled.node();
    // A wrong file is refused before any request.
    named.map(|_| args.reinstalled.read(connection)).transpose()?;
    let editor = Editor::open(connection, args.cluster.name()).await?;
    let snapshot = editor.snapshot().await?;
    refuse_beside_old_disk(&snapshot.cluster)?;
    if lacks_certificate(&snapshot.cluster) {
        Box::pin(keep_certificate(&editor)).await?;
    }
    let mut missing = Missing::default();
    // `--yes` alone decides nothing about a missing node.
    if args.standalone.is_empty() && (named.is_some() || !args.yes) {
        missing = Box::pin(Missing::ask(&editor, &snapshot, named, args.yes)).await?;
        Box::pin(missing.prepare(&editor, &args.reinstalled, args.yes, connection)).await?;
    }
    Box::pin(accept_losses(&editor, &args.accept_loss)).await?;
    interruption::leaves(
        "only a repair that you have approved goes on; run the command again for the others",
    );
    let verdict = Box::pin(repair_from(&editor, args, &missing, snapshot)).await?;
    for host in missing.reinstalled.iter().filter(|_| verdict == Verdict::Fine) {
        Box::pin(reinstalled::offer_start(&editor, &live::node_name(host), args.yes)).await?;
    }
    Ok(verdict)
}

fn lacks_certificate(cluster: &PveCluster) -> bool {
    let faults = cluster.reported().map(problems::faults).unwrap_or_default();
    faults.iter().any(|problem| problem.code == Code::QdeviceNoCertificate.name())
}

/// Accepts the loss of each guest on the hosts that have it.
async fn accept_losses(editor: &Editor, losses: &[String]) -> anyhow::Result<()> {
    for loss in losses {
        let snapshot = editor.snapshot().await?;
        let has_it = |host: &&PveHost| {
            host.status.iter().flat_map(|it| &it.guests).any(|id| format!("guest/{id}") == *loss)
        };
        let owners: Vec<_> = snapshot.hosts.values().filter(has_it).collect();
        if owners.is_empty() {
            refuse!("no node has {loss}; check --accept-loss");
        }
        for host in owners {
            let accept = |host: &mut PveHost| host.spec.accept_losses(std::slice::from_ref(loss));
            host_spec::set(editor, &host.name_any(), accept).await?;
        }
    }
    Ok(())
}

/// On the old disk's own server, a repair could give the old cluster quorum.
fn refuse_beside_old_disk(cluster: &PveCluster) -> anyhow::Result<()> {
    let faults = cluster.reported().map(problems::faults).unwrap_or_default();
    match faults.iter().find(|problem| problem.code == Code::OldSystemDisk.name()) {
        Some(problem) => {
            refuse!("{}. Nothing is repaired meanwhile; {}", problem.headline, problem.next)
        }
        None => Ok(()),
    }
}

/// Like [`run`], for a cluster that is known. It logs in to no host.
pub async fn repair(editor: &Editor, args: &Args) -> anyhow::Result<Verdict> {
    Box::pin(repair_from(editor, args, &Missing::default(), editor.snapshot().await?)).await
}

async fn repair_from(
    editor: &Editor,
    args: &Args,
    missing: &Missing,
    mut snapshot: ClusterSnapshot,
) -> anyhow::Result<Verdict> {
    let mut mandate = Mandate::for_missing(missing);
    let has_acted = !args.standalone.is_empty() || mandate.names_nodes();
    if !args.standalone.is_empty() {
        mandate = Mandate::for_standalone(&args.standalone, &snapshot);
        let nodes = &args.standalone;
        let storages = &args.share_storage;
        Box::pin(standalone::request(editor, &snapshot, nodes, storages, args.yes)).await?;
    }
    // A node that is declared away may stay off for long.
    let awaited = missing.returning.iter().filter(|it| it.spec.absence.is_none() || is_dead(it));
    let awaited: Vec<_> = awaited.map(live::node_name).collect();
    if !awaited.is_empty() {
        output::say(format!("Switch {} on. Ctrl-C ends the wait.", awaited.join(" and ")))?;
    }
    let mut session = Session {
        args,
        editor,
        follower: editor.follower(args.timeout),
        mandate,
        awaited,
        approved: Vec::new(),
        shown: Vec::new(),
        has_acted,
        has_tried: false,
        has_shown_conflicts: false,
        has_offered_reissue: false,
    };
    loop {
        snapshot = match session.follower.next_snapshot().await {
            Ok(Some(next)) => next,
            Ok(None) => break,
            Err(error) if error.is::<Deleted>() => {
                output::say(format!("{} is dissolved, and no longer managed", editor.name))?;
                return Ok(Verdict::Fine);
            }
            Err(error) => return Err(error),
        };
        if Box::pin(session.request_reissue(&snapshot)).await? {
            continue;
        }
        if let Some(verdict) = Box::pin(session.step(&snapshot)).await? {
            return Ok(verdict);
        }
    }
    session.name_other_change(&snapshot)?;
    refuse!("the timeout expired; run the command again")
}

impl Session<'_> {
    /// Offers the reissue once all faults are repaired. Returns whether it was requested now.
    async fn request_reissue(&mut self, snapshot: &ClusterSnapshot) -> anyhow::Result<bool> {
        let cluster = &snapshot.cluster;
        if !healthy::is_reported(cluster)
            || std::mem::replace(&mut self.has_offered_reissue, true)
            || !authority::is_wanted(cluster, self.args.yes)?
        {
            return Ok(false);
        }
        if cluster.spec.repairs.as_ref().is_some_and(|it| it.enabled && it.reissue_authority) {
            self.note_action();
        } else {
            self.store(snapshot, |spec| spec.enable_repairs().reissue_authority = true).await?;
        }
        Ok(true)
    }

    /// Takes the next step. Returns the verdict once there is none.
    async fn step(&mut self, snapshot: &ClusterSnapshot) -> anyhow::Result<Option<Verdict>> {
        let cluster = &snapshot.cluster;
        refuse_beside_old_disk(cluster)?;
        let faults = cluster.reported().map(problems::faults).unwrap_or_default();
        let is_healthy = healthy::is_reported(cluster);
        let stalled = condition(cluster, kind::STALLED, "True");
        if is_healthy && !self.has_acted {
            // The planner is blocked for a moment after a node has come back.
            let patience = if stalled.is_none() { Duration::ZERO } else { STAYS_HEALTHY };
            return self.end_after(patience, snapshot, stalled.is_none()).await;
        }
        self.show_new(
            faults.iter().map(|it| format!("{}. {}", it.headline, it.evidence)).collect(),
        )?;
        let has_work = self.has_acted || !faults.is_empty();
        if has_work && self.must_enable_repairs(snapshot)? {
            let planner = terms::choose("operator", "server");
            self.ask(&format!("Let the {planner} plan repairs? Each waits for your approval."))?;
            return self.store(snapshot, |spec| _ = spec.enable_repairs()).await;
        }
        let other_waits = self.other_change(snapshot)?.is_some();
        if let Some(change) = self.change_to_follow(snapshot)?.filter(|_| has_work) {
            return self.follow(snapshot, change).await;
        }
        if has_work && let Some(found) = snapshot.state()?.situation().and_then(stale_link) {
            let Some(network) = addresses::choose(&found, &self.args.network, self.args.yes)?
            else {
                return Ok(Some(Verdict::Findings));
            };
            self.ask(&format!("Follow the new addresses of link {} in {network}?", found.link))?;
            let observed = snapshot.observed();
            return self
                .store(snapshot, |spec| addresses::follow(spec, &observed, found.link, network))
                .await;
        }
        if has_work
            && !self.has_shown_conflicts
            && let Some(choices) = self.ask_about_conflicts(snapshot)?
        {
            return self.store(snapshot, |spec| choices.write(spec)).await;
        }
        if stalled.is_some_and(|stalled| stalled.reason == Cause::ConfigChoiceNeeded.reason()) {
            let chosen =
                choice::choose(snapshot, self.args.use_config_of.as_deref(), self.args.yes)?;
            let Some((node, digest)) = chosen else { return Ok(Some(Verdict::Findings)) };
            let chosen = choice::spec_with(snapshot, &digest)?;
            let keep = terms::choose("take its settings into the spec", "keep its settings");
            self.ask(&format!("Use the corosync.conf of {node}, and {keep}?"))?;
            return self.store(snapshot, |spec| spec.clone_from(&chosen)).await;
        }
        if other_files::are_all_that_is_left(&faults, &snapshot.state()?) {
            output::show(&other_files::advice(&self.editor.name, &faults))?;
            self.name_other_change(snapshot)?;
            return Ok(Some(Verdict::Findings));
        }
        let is_done = is_healthy
            && (other_waits || condition(cluster, kind::READY, "True").is_some())
            && cluster.metadata.deletion_timestamp.is_none();
        let is_settling = condition(cluster, kind::READY, "False")
            .is_some_and(|it| is_progress(&it.reason))
            || condition(cluster, kind::HEALTHY, "Unknown").is_some();
        let patience = match (is_done, is_settling && faults.is_empty()) {
            (true, _) => STAYS_HEALTHY,
            (false, true) => SETTLES_WITHIN,
            (false, false) => NOTHING_FOLLOWS,
        };
        self.end_after(patience, snapshot, is_done).await
    }

    /// Some repairs are planned without `repairs.enabled`. If another tool manages the spec, they come
    /// first, because the edit would be refused.
    fn must_enable_repairs(&self, snapshot: &ClusterSnapshot) -> anyhow::Result<bool> {
        let cluster = &snapshot.cluster;
        if cluster.spec.plans_repairs() {
            return Ok(false);
        }
        if foreign_managers(cluster).is_empty() {
            return Ok(true);
        }
        let has_lasting_fault =
            !self.shown.is_empty() && self.follower.quiet_time() >= NOTHING_FOLLOWS;
        let is_needed = self.approved.is_empty() || has_lasting_fault;
        Ok(is_needed && self.change_to_follow(snapshot)?.is_none())
    }

    /// Ends the command once nothing has happened for a time. The trials may first find more to do.
    async fn end_after(
        &mut self,
        patience: Duration,
        snapshot: &ClusterSnapshot,
        is_healthy: bool,
    ) -> anyhow::Result<Option<Verdict>> {
        let online = online_nodes(snapshot);
        let awaited = self.awaited.iter().find(|node| !online.contains(&node.as_str()));
        self.follower.wait_for(awaited.map(|node| format!("the return of {node}")));
        if awaited.is_some() {
            self.follower.mark_active();
        }
        if awaited.is_some() || self.follower.quiet_time() < patience {
            return Ok(None);
        }
        if is_healthy && !self.has_tried {
            self.has_tried = true;
            Box::pin(healthy::run_trials(self.editor, &snapshot.cluster)).await?;
            return Ok(None);
        }
        self.end(snapshot, is_healthy).map(Some)
    }

    /// `None` if no lost write has a conflict, or the user decides none.
    fn ask_about_conflicts(
        &mut self,
        snapshot: &ClusterSnapshot,
    ) -> anyhow::Result<Option<Choices>> {
        let conflicts = lost_writes::undecided(&snapshot.state()?, snapshot.changes.last());
        self.has_shown_conflicts = !conflicts.is_empty();
        let choices = lost_writes::choose(&conflicts, self.args.yes)?;
        Ok(Some(choices).filter(|choices| *choices != Choices::default()))
    }

    /// Prints the problems that were not there at the last step.
    fn show_new(&mut self, headlines: Vec<String>) -> anyhow::Result<()> {
        for line in headlines.iter().filter(|line| !self.shown.contains(line)) {
            output::quote(line)?;
            self.follower.mark_active();
        }
        self.shown = headlines;
        Ok(())
    }

    /// The open change, if it has started or is a repair. A repair replaces any other.
    fn change_to_follow<'s>(
        &self,
        snapshot: &'s ClusterSnapshot,
    ) -> anyhow::Result<Option<&'s PveChange>> {
        let Some(change) = snapshot.open() else { return Ok(None) };
        let is_repair = removes_dead_nodes(change) || self.mandate.covers(snapshot)?;
        Ok((is_repair || live::released(change) > 0).then_some(change))
    }

    /// The open change, if it waits for approval and is not a repair.
    fn other_change<'s>(
        &self,
        snapshot: &'s ClusterSnapshot,
    ) -> anyhow::Result<Option<&'s PveChange>> {
        let Some(change) = snapshot.open() else { return Ok(None) };
        let is_repair = removes_dead_nodes(change) || self.mandate.covers(snapshot)?;
        Ok((!is_repair && waiting_plan(snapshot, change)?.is_some()).then_some(change))
    }

    fn name_other_change(&self, snapshot: &ClusterSnapshot) -> anyhow::Result<()> {
        if let Some(change) = self.other_change(snapshot)? {
            let Editor { name, namespace, .. } = self.editor;
            output::note(format!(
                "{} waits for approval, but is not a repair: {}",
                change.name_any(),
                change.spec.plan.summary
            ));
            output::note(format!(
                "It holds back other changes. Review it with `kubectl pvecm plan {name} -n {namespace}`."
            ));
        }
        Ok(())
    }

    /// Edits the spec. The command goes on afterwards.
    async fn store(
        &mut self,
        snapshot: &ClusterSnapshot,
        edit: impl Fn(&mut PveClusterSpec),
    ) -> anyhow::Result<Option<Verdict>> {
        let edit = |spec: &mut PveClusterSpec| {
            edit(spec);
            Ok(())
        };
        self.follower.retry(|| self.editor.store(snapshot, edit)).await?;
        self.note_action();
        Ok(None)
    }

    const fn note_action(&mut self) {
        (self.has_acted, self.has_tried) = (true, false);
        self.follower.mark_active();
    }

    /// Ends the command unless the user agrees.
    fn ask(&self, question: &str) -> anyhow::Result<()> {
        if self.args.yes {
            output::say(format!("{question} yes"))?;
        }
        user::require_consent(self.args.yes, question)
    }

    /// Prints the progress of the open change, or asks for its approval.
    async fn follow(
        &mut self,
        snapshot: &ClusterSnapshot,
        change: &PveChange,
    ) -> anyhow::Result<Option<Verdict>> {
        let name = change.name_any();
        let Some(answer) = waiting_plan(snapshot, change)? else {
            return self.follower.report(progress(change)).map(|()| None);
        };
        if self.args.yes && self.approved.contains(&change.plan_identity()) {
            output::note(format!(
                "{name} repeats a repair that has not helped, so it is not approved"
            ));
            return self.end(snapshot, false).map(Some);
        }
        output::say("")?;
        user::show_plan(&answer, Detail::Stages { has_diffs: false })?;
        if removes_dead_nodes(change) {
            refuse!(
                "this removes dead nodes without quorum; run the command again, and say that they are gone"
            );
        }
        self.ask(&format!("Approve {name}?"))?;
        self.approved.push(change.plan_identity());
        self.follower.approve(change).await?;
        self.note_action();
        Ok(None)
    }

    fn end(&self, snapshot: &ClusterSnapshot, is_healthy: bool) -> anyhow::Result<Verdict> {
        let cluster = &snapshot.cluster;
        let mut text = Text::default();
        let healthy = healthy::verdict(cluster).filter(|_| is_healthy);
        let is_healthy = healthy.is_some();
        if let Some(healthy) = healthy {
            text = healthy;
        } else {
            text.blank();
            text.verdict(&self.editor.name, Tone::Bad, "no further repair is known");
            let faults = cluster.reported().map(problems::faults).unwrap_or_default();
            problems::add(&mut text, faults, &problems::now());
            let failed =
                snapshot.changes.last().filter(|it| self.approved.contains(&it.plan_identity()));
            let failure =
                failed.filter(|it| it.outcome() != Some(pvecm_crds::change::Outcome::Succeeded));
            let failure = failure.and_then(|it| it.status.as_ref()?.message.as_deref());
            let stalled = condition(cluster, kind::STALLED, "True");
            let cause = stalled.map(|stalled| stalled.message.as_str()).or(failure);
            let mut facts = verdict::trial_facts(cluster);
            facts.extend(cause.map(|cause| ("Blocked", cause.to_owned())));
            let advice = cures::advice(&plan::of_cluster(snapshot)?.steps, &user::command());
            facts.extend(advice.overriding.map(|command| ("Or", format!("`{command}`"))));
            text.facts(&facts);
            verdict::add_accepted(&mut text, cluster);
        }
        output::show(&text)?;
        self.name_other_change(snapshot)?;
        Ok(Verdict::when(is_healthy))
    }
}
