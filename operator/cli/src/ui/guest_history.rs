//! The guests' changes that the hosts report, and the edit of the spec that takes one back.

use pvecm_crds::PveClusterSpec;
use pvecm_crds::change::{Action, Outcome, RepairAction};
use pvecm_crds::host::{GuestChange, GuestRestore};
use pvecm_crds::{PveChange, PveHost};

use crate::dialogue::earlier::Earlier;
use crate::dialogue::editor::Editor;
use crate::dialogue::flags::{ApplyFlags, Style};
use crate::dialogue::{measure, user};
use crate::exit::{Verdict, refuse};
use crate::output::render::problems::{clock, now};
use crate::output::{self, Text};
use crate::source::live::{ClusterSnapshot, node_name};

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
    refuse!("No node offers this version any more. Choose it again under Guests.")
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

/// Puts the ID of an offer into the spec, follows its change, and takes the ID out again.
pub async fn restore(editor: &Editor, id: &str, flags: &ApplyFlags) -> anyhow::Result<Verdict> {
    let before = editor.snapshot().await?;
    let (change, offered) = offer(&before, id)?;
    output::show(&describe(change, offered, !before.cluster.spec.plans_repairs()))?;
    let request = |spec: &mut PveClusterSpec, now: &ClusterSnapshot| {
        offer(now, id)?;
        spec.enable_repairs().restore_guests = vec![id.to_owned()];
        Ok(())
    };
    Box::pin(editor.propose(flags, request)).await?;
    let after = editor.snapshot().await?;
    Box::pin(withdraw(editor, &before, &after)).await?;
    // The cluster is also Ready if the offer has ended, and may be degraded after a restore.
    let attempts = || after.changes.iter().rev().filter(|it| restores(it, id));
    if !attempts().any(|it| it.outcome() == Some(Outcome::Succeeded)) {
        let cause = attempts().find_map(|it| it.status.as_ref()?.message.as_deref());
        refuse!("Guest {} is not restored: {}", label(change), cause.unwrap_or("see Changes"));
    }
    output::say(format!("Guest {} is restored.", label(change)))?;
    Ok(Verdict::Fine)
}

/// A refused request would hold back other changes, and `undo` would offer to take back a finished one.
async fn withdraw(
    editor: &Editor,
    before: &ClusterSnapshot,
    after: &ClusterSnapshot,
) -> anyhow::Result<()> {
    let earlier = Earlier::of(&after.cluster);
    let Some(own) = earlier.last().filter(|step| step.command == user::command()) else {
        return Ok(());
    };
    let edit = |spec: &mut PveClusterSpec| {
        // Before the request, no change had acted on it, so this gives exactly the earlier spec.
        Ok(own.restore(spec, before)?)
    };
    output::briefly(true, editor.store_as(Style::Undo, after, edit)).await
}

fn restores(change: &PveChange, id: &str) -> bool {
    let hosts = change.spec.plan.stages.iter().flat_map(|stage| &stage.actions);
    hosts.flat_map(|host| &host.actions).any(|action| {
        matches!(action, Action::Repair(RepairAction::RestoreFiles { restore, .. })
            if restore.iter().any(|it| it == id))
    })
}
