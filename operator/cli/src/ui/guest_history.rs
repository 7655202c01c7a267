//! The guests' changes that the hosts report, and the edit of the spec that takes one back.

use std::time::Duration;

use pvecm_core::health::Code;
use pvecm_crds::change::{Action, Outcome, RepairAction};
use pvecm_crds::condition::kind;
use pvecm_crds::host::{GuestChange, GuestChangeKind, GuestRestore};
use pvecm_crds::problem::Problem;
use pvecm_crds::{PveChange, PveClusterSpec, PveHost};

use crate::dialogue::editor::Editor;
use crate::dialogue::{measure, rollout, user};
use crate::exit::{Verdict, refuse};
use crate::output::render::problems::{clock, now};
use crate::output::{self, Text};
use crate::source::live::{ClusterSnapshot, condition, node_name};

const PLANNED_WITHIN: Duration = Duration::from_secs(20);
const RESTORED_WITHIN: Duration = Duration::from_mins(3);

/// The changes in one node's history, the newest first.
#[derive(Debug)]
pub struct GuestHistory<'a> {
    pub node: String,
    pub changes: &'a [GuestChange],
    /// Only a node that can write to /etc/pve sees the present changes, and can restore.
    pub is_writable: bool,
}

impl<'a> GuestHistory<'a> {
    /// The histories of the members, by ascending node ID. A host that has yet to join has none.
    fn all(snapshot: &'a ClusterSnapshot) -> Vec<Self> {
        let nodes = || snapshot.cluster.reported().into_iter().flat_map(|status| &status.nodes);
        let of_member = |host: &'a PveHost| {
            let node = node_name(host);
            let id = nodes().find(|it| it.name == node)?.node_id?;
            let status = host.status.as_ref()?;
            let changes = &status.health.as_ref()?.guest_changes;
            let is_writable = status.pmxcfs.as_ref().is_some_and(|pmxcfs| pmxcfs.writable);
            Some((id, Self { node, changes, is_writable }))
        };
        let mut all: Vec<_> =
            measure::current(snapshot).into_iter().filter_map(of_member).collect();
        all.sort_by_key(|(id, _)| *id);
        all.into_iter().map(|(_, history)| history).collect()
    }

    /// Every node records all guests. This is the first of those that have missed the least.
    pub fn best(snapshot: &'a ClusterSnapshot) -> Option<Self> {
        let candidates =
            Self::all(snapshot).into_iter().filter(|history| !history.changes.is_empty());
        candidates.rev().max_by_key(|history| {
            (history.is_writable, history.changes.iter().filter(|it| !it.follows_gap).count())
        })
    }
}

/// A guest's ID with its name, as Proxmox VE writes them.
pub fn label(GuestChange { guest, name, .. }: &GuestChange) -> String {
    name.as_ref().map_or_else(|| guest.to_string(), |name| format!("{guest} ({name})"))
}

fn offer<'a>(
    snapshot: &'a ClusterSnapshot,
    id: &str,
) -> anyhow::Result<(&'a GuestChange, &'a GuestRestore)> {
    let writable = GuestHistory::all(snapshot).into_iter().filter(|it| it.is_writable);
    for change in writable.flat_map(|it| it.changes) {
        if let Some(offer) = change.restore.as_ref().filter(|offer| offer.id == id) {
            return Ok((change, offer));
        }
    }
    refuse!(
        "The guest was edited meanwhile, or no node has this version. Choose it again under Guests."
    )
}

fn describe(change: &GuestChange, offer: &GuestRestore, enables_repairs: bool) -> Text {
    let version = format!("As it was before {}", clock(&change.time, &now()));
    let mut facts = vec![("Guest", label(change)), ("Version", version)];
    if !offer.settings.is_empty() {
        facts.push(("Sets back", format!("`{}`", offer.settings.join("` `"))));
    }
    facts.extend(offer.warnings.iter().map(|warning| (output::label::WARNING, warning.clone())));
    if enables_repairs {
        facts.push(("Repairs", "They are switched on until the restore has ended.".to_owned()));
    }
    let mut text = Text::default();
    text.facts(&facts);
    text
}

/// The offer that brings back the configuration which a running guest has lost.
pub fn offer_for<'a>(snapshot: &'a ClusterSnapshot, problem: &Problem) -> Option<&'a str> {
    let history = GuestHistory::best(snapshot).filter(|history| history.is_writable)?;
    let is_meant = |change: &&GuestChange| {
        Code::named(&problem.code) == Code::GuestWithoutConfig
            && change.kind == GuestChangeKind::Deleted
            && problem.next.contains(&format!("files restore {}`", change.guest))
    };
    Some(&history.changes.iter().find(is_meant)?.restore.as_ref()?.id)
}

/// Puts the ID of an offer into the spec, approves its change and no other, and takes the ID out again.
pub async fn restore(editor: &Editor, id: &str) -> anyhow::Result<Verdict> {
    let shown = editor.snapshot().await?;
    let (change, offered) = offer(&shown, id)?;
    let guest = label(change);
    if shown.cluster.spec.rollout.paused {
        let cluster = format!("{} -n {}", editor.name, editor.namespace);
        refuse!(
            "Guest {guest} cannot be restored while the cluster is paused. Run `kubectl pvecm resume \
             {cluster}`."
        );
    }
    output::show(&describe(change, offered, !shown.cluster.spec.plans_repairs()))?;
    if user::confirm(&format!("Restore guest {guest}?"))? != Some(true) {
        refuse!("Nothing was changed.");
    }
    let request = async || {
        let before = editor.snapshot().await?;
        offer(&before, id)?;
        let edit = |spec: &mut PveClusterSpec| {
            spec.enable_repairs().restore_guests.push(id.to_owned());
            Ok(())
        };
        output::briefly(true, editor.store(&before, edit)).await.map(|()| before)
    };
    let before = Box::pin(editor.beside_other_edits(request)).await?;
    let failure = Box::pin(follow(editor, &before, id)).await;
    Box::pin(withdraw(editor, &before, id)).await?;
    if let Some(cause) = failure? {
        refuse!("Guest {guest} is not restored: {cause}");
    }
    output::say(format!("Guest {guest} is restored."))?;
    Ok(Verdict::Fine)
}

/// Returns why the guest is not restored, if it is not.
async fn follow(
    editor: &Editor,
    before: &ClusterSnapshot,
    id: &str,
) -> anyhow::Result<Option<String>> {
    let earlier = before.changes.last().map(|change| change.spec.number);
    let mut follower = editor.follower(RESTORED_WITHIN);
    let mut cause = "the server has not planned it".to_owned();
    while let Some(now) = follower.next_snapshot().await? {
        let mut own = now.changes.iter().filter(|it| Some(it.spec.number) > earlier);
        match own.rfind(|it| restores(it, id)).map(|change| (change, change.outcome())) {
            Some((_, Some(Outcome::Succeeded))) => return Ok(None),
            Some((change, Some(Outcome::Failed | Outcome::RolledBack))) => {
                let message = change.status.as_ref().and_then(|status| status.message.clone());
                return Ok(Some(message.unwrap_or_else(|| "see Changes".to_owned())));
            }
            Some((change, None)) if !change.spec.approved => follower.approve(change).await?,
            Some((change, None)) => follower.report(rollout::progress(change))?,
            Some((_, Some(Outcome::Superseded))) | None => {
                if let Some(ready) = condition(&now.cluster, kind::READY, "False") {
                    cause.clone_from(&ready.message);
                }
                if follower.quiet_time() >= PLANNED_WITHIN {
                    break;
                }
            }
        }
    }
    Ok(Some(cause))
}

/// A refused request would hold back other changes, and `undo` would offer to take back a finished one.
async fn withdraw(editor: &Editor, before: &ClusterSnapshot, id: &str) -> anyhow::Result<()> {
    let edit = |spec: &mut PveClusterSpec| {
        let repairs = spec.enable_repairs();
        repairs.restore_guests.retain(|it| it != id);
        let mut earlier = before.cluster.spec.clone();
        if earlier.enable_repairs() == repairs {
            spec.repairs.clone_from(&before.cluster.spec.repairs);
        }
        Ok(())
    };
    editor.withdraw(edit).await
}

fn restores(change: &PveChange, id: &str) -> bool {
    let hosts = change.spec.plan.stages.iter().flat_map(|stage| &stage.actions);
    hosts.flat_map(|host| &host.actions).any(|action| {
        matches!(action, Action::Repair(RepairAction::RestoreFiles { restore, .. })
            if restore.iter().any(|it| it == id))
    })
}
