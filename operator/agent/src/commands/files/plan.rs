//! Decides what a restore does, and says why it leaves something alone.

use std::collections::{BTreeMap, BTreeSet};

use anyhow::{Context as _, bail, ensure};
use futures::executor::block_on;
use pvecm_core::pve::history::effects::effects;
use pvecm_core::pve::history::guest::{
    Goal, Misfit, Reason, Refusal, Timeline, Whereabouts, misfits,
};
use pvecm_core::pve::history::loss::Conflict;
use pvecm_core::pve::history::paths::{CLUSTER_ID, Item, configured_guest, node_of};

use super::entry::{self, EntryEdits};
use super::moment::Point;
use super::past::Doubt;
use super::selection::{Difference, Selection, damage};
use super::target::{Target, command};
use crate::history::local_time;
use crate::history::restoration::{Edit, Request, Restoration};
use crate::history::survey::Survey;
use crate::ports::{Content, Host};

const CONF: &str = "corosync.conf";
const CONF_ADVICE: &str = "/etc/pve/corosync.conf cannot be restored, because a wrong one costs \
    quorum; change it with `pvecmctl edit`, or take back the last change with `pvecmctl undo`";

const ID_ADVICE: &str = "/etc/pve/cluster-id cannot be restored, because only pmxcfs can write it";

/// The flags that narrow or widen a restore.
#[derive(Debug, clap::Args)]
pub struct Options {
    /// Only this storage, job or user of the file.
    #[arg(long, value_name = "NAME", conflicts_with_all = ["lost", "whole_file", "as_id"])]
    pub(super) entry: Option<String>,
    /// Also delete the files that did not exist then.
    #[arg(long)]
    delete: bool,
    /// Write a guest's earlier file as a whole, also its disks and snapshots. The guest must be off.
    #[arg(long, conflicts_with = "as_id")]
    whole_file: bool,
    /// Create a new guest with this ID from a guest's configuration, without its disks.
    #[arg(long, value_name = "ID", conflicts_with = "delete")]
    #[arg(value_parser = clap::value_parser!(u32).range(100..=999_999_999))]
    as_id: Option<u32>,
}

/// What a restore would do.
#[derive(Debug, Default)]
pub(super) struct Plan {
    pub restorations: Vec<Restoration>,
    /// The ID and the name of each guest among them.
    labels: BTreeMap<u32, String>,
    /// What the administrator has to know before agreeing.
    pub warnings: Vec<String>,
    /// What differs too, and why it stays.
    pub left_alone: Vec<String>,
    /// The flags with which `files restore` takes back the restore of one entry.
    pub undo_flags: Option<String>,
}

impl Plan {
    pub fn new(
        host: &Host,
        selection: &Selection<'_>,
        point: Point,
        options: &Options,
    ) -> anyhow::Result<Self> {
        ensure!(selection.target != Target::Path(CONF.to_owned()), CONF_ADVICE);
        ensure!(selection.target != Target::Path(CLUSTER_ID.to_owned()), ID_ADVICE);
        if let (Point::Time(secs), true) = (point, options.delete) {
            let since = selection.index.coverage.since_secs;
            ensure!(
                secs >= since,
                "--delete needs a time after {}, because older versions may be missing",
                local_time(since)
            );
        }
        ensure!(
            !options.whole_file || selection.target.guest().is_some(),
            "--whole-file needs a guest's ID, and not {}",
            selection.target
        );
        let is_of_one_guest = selection.target.guest().is_some() && !options.delete;
        ensure!(
            is_of_one_guest || !selection.is_before_join(point)?,
            "that was before this node joined its cluster, so its files of then are not the cluster's; \
             run the command on a node that was a member then"
        );
        let deletes = options.delete || point == Point::Lost;
        let is_whole = options.whole_file;
        let mut planner = Planner {
            host,
            selection,
            point,
            deletes,
            is_whole,
            survey: None,
            plan: Self::default(),
        };
        match (options.as_id, &options.entry, point) {
            (Some(id), ..) => planner.add_copy(id)?,
            (None, Some(name), _) => planner.add_entry(name)?,
            (None, None, Point::Lost) => planner.add_losses()?,
            (None, None, _) => planner.add_differences()?,
        }
        Ok(planner.plan)
    }

    pub fn label(&self, guest: u32) -> String {
        self.labels.get(&guest).cloned().unwrap_or_else(|| Item::Guest(guest).to_string())
    }

    pub fn edits(&self) -> impl Iterator<Item = &Edit> {
        self.restorations.iter().flat_map(|restoration| &restoration.edits)
    }
}

fn text(content: &Content) -> String {
    match content {
        Content::File(bytes) => String::from_utf8_lossy(bytes).into_owned(),
        Content::Absent | Content::Directory => String::new(),
    }
}

struct Planner<'a> {
    host: &'a Host,
    selection: &'a Selection<'a>,
    point: Point,
    deletes: bool,
    is_whole: bool,
    /// The nodes are asked when the first guest or gap needs that.
    survey: Option<Survey>,
    plan: Plan,
}

impl Planner<'_> {
    fn survey(&mut self) -> &Survey {
        self.survey.get_or_insert_with(|| block_on(Survey::take(self.host, BTreeSet::new())))
    }

    fn add_differences(&mut self) -> anyhow::Result<()> {
        for Difference { item, request, doubt } in self.selection.differences(self.point)? {
            if request.files.iter().any(|edit| edit.current == Content::Directory) {
                continue;
            }
            if item == Item::File(CONF.to_owned()) {
                self.plan.left_alone.push(CONF_ADVICE.to_owned());
            } else if item == Item::File(CLUSTER_ID.to_owned()) {
                self.plan.left_alone.push(ID_ADVICE.to_owned());
            } else if let Some(doubt) = doubt {
                let explanation = self.explain_doubt(&item, doubt);
                self.plan.left_alone.push(explanation);
            } else if let Some(explanation) = self.explain_task(&request)? {
                self.plan.left_alone.push(explanation);
            } else {
                self.add(request)?;
            }
        }
        Ok(())
    }

    fn add_entry(&mut self, name: &str) -> anyhow::Result<()> {
        let EntryEdits { item, edits, doubt, left, undo_flags } =
            entry::edits(self.selection, self.point, name, self.deletes)?;
        if let Some(doubt) = doubt {
            let explanation = self.explain_doubt(&item, doubt);
            self.plan.left_alone.push(explanation);
            return Ok(());
        }
        self.plan.left_alone.extend(left);
        self.plan.undo_flags = Some(undo_flags);
        self.add(Request { files: edits, ..Request::default() })
    }

    /// Says why a creation, a rollback or a restore from a backup is not undone unasked.
    fn explain_task(&self, request: &Request) -> anyhow::Result<Option<String>> {
        let guest = request.guest.as_ref().filter(|_| request.configuration.is_some());
        let Some((id, goal)) = guest else { return Ok(None) };
        let timeline = self.selection.index.timeline(*id)?;
        let label = timeline.label();
        let Some(version) = goal.version() else {
            let explanation = match self.point {
                Point::Default if timeline.edits().len() > 1 => format!(
                    "the last change has created or restored {label}; choose an earlier version from `{}`",
                    command("log", &Item::Guest(*id))
                ),
                Point::Default => format!("{label} is new, so it has no earlier settings"),
                Point::Time(_) | Point::Version(_) | Point::Lost => {
                    format!("{label} did not exist then, so it has no earlier settings")
                }
            };
            return Ok(Some(explanation).filter(|_| !self.deletes));
        };
        let task = timeline.replacement_after(version).filter(|_| self.point == Point::Default);
        Ok(task.map(|(task, time_secs)| {
            format!(
                "{label} {task} at {}, which is not undone by default; `{} --version {version}` takes \
                 back its settings, but not the data on its disks",
                local_time(time_secs),
                command("restore", &Item::Guest(*id))
            )
        }))
    }

    /// A conflict is only restored if the command names its guest or file.
    fn add_losses(&mut self) -> anyhow::Result<()> {
        for loss in self.selection.losses()? {
            let item = &loss.write.item;
            let restore = command("restore", item);
            let dismiss = command("dismiss", item);
            let request = self.selection.index.store.request_of(&loss)?;
            let remainder = loss.guest.as_ref().and_then(|guest| guest.remainder.as_ref());
            let explanation = match loss.write.conflict {
                Some(Conflict::BothChanged)
                    if let Some(refusal) =
                        remainder.filter(|_| !self.selection.target.names(item)) =>
                {
                    refusal.to_string()
                }
                Some(Conflict::IdInUse) => format!(
                    "another guest has the ID of the lost {item}; `{restore} --lost --as-id {}` saves its \
                     configuration under a free ID, and `{dismiss}` then ends the report",
                    self.selection.index.free_id()
                ),
                Some(Conflict::BothChanged) if !self.selection.target.names(item) => {
                    let what = match loss.removal() {
                        Some(removal) => {
                            format!("{item}: {}", removal.describe(&loss.write.lost, "it"))
                        }
                        None => format!("{item} conflicts with the present version"),
                    };
                    let repeat = match loss.deleted() {
                        Some(deleted) if deleted == *item => "delete it again".to_owned(),
                        Some(deleted) => format!("take the lost side, which deletes {deleted},"),
                        None => "take the lost side".to_owned(),
                    };
                    format!(
                        "{what}; {repeat} with `{restore} --lost`, or keep the present one with `{dismiss}`"
                    )
                }
                Some(Conflict::BothChanged) | None => {
                    let planned = self.plan.restorations.len();
                    self.add(request)?;
                    // Not even the whole file brings saved memory back.
                    let stays = |it: &&Refusal| {
                        !self.is_whole || matches!(it.reason, Reason::LostHibernation { .. })
                    };
                    self.plan.left_alone.extend(remainder.filter(stays).map(ToString::to_string));
                    let is_planned = self.plan.restorations.len() > planned;
                    if let Some(deleted) = loss.deleted().filter(|_| is_planned) {
                        self.plan.warnings.push(format!(
                            "the lost change was a deletion, so this deletes {deleted} on all nodes"
                        ));
                    }
                    continue;
                }
            };
            self.plan.left_alone.push(explanation);
        }
        Ok(())
    }

    fn add_copy(&mut self, id: u32) -> anyhow::Result<()> {
        let selection = self.selection;
        let Target::Guest(old) = selection.target else {
            bail!("--as-id needs a guest's ID, and not {}", selection.target);
        };
        let timeline = selection.index.timeline(old)?;
        let file = selection.configuration(&timeline, self.point)?.with_context(|| {
            format!(
                "guest {old} did not exist then; list its versions with `{}`",
                selection.target.command("log")
            )
        })?;
        ensure!(
            !selection.index.is_forbidden(id),
            "`next-id` in datacenter.cfg does not allow the ID {id}; use `--as-id {}`",
            selection.index.free_id()
        );
        let copy = file.config.without_disks();
        ensure!(
            !selection.index.has_altered_bytes(old, &copy)?,
            "the configuration of guest {old} has bytes that are not UTF-8, and a copy would alter \
             them; print it with `{}`",
            selection.target.command("show")
        );
        let path = file.path.replace(&format!("/{old}.conf"), &format!("/{id}.conf"));
        self.plan.warnings.push(format!(
            "guest {id} gets no disks, snapshots or firewall rules, and does not start at boot. Those \
             with the ID {old} may belong to another guest"
        ));
        let configuration = Some(Content::File(copy.into_bytes()));
        self.add(Request {
            guest: Some((id, Goal::Create(path))),
            configuration,
            files: Vec::new(),
        })
    }

    fn add(&mut self, request: Request) -> anyhow::Result<()> {
        let index = &self.selection.index;
        let request = if self.is_whole { request.of_whole_file() } else { request };
        let guest = request.guest.clone();
        let changes_configuration = request.configuration.is_some();
        let decided = match &guest {
            Some(_) => index.decide(request, &self.survey().whereabouts)?,
            None => index.decide(request, &Whereabouts::default())?,
        };
        let mut restoration = match decided {
            Ok(restoration) => restoration,
            Err(refusal) => {
                return self.add_refusal(&refusal, guest.and_then(|(_, goal)| goal.version()));
            }
        };
        if !self.deletes {
            let is_move = restoration.moves();
            let removals = restoration.edits.extract_if(.., |edit| {
                edit.wanted == Content::Absent
                    && !(is_move && configured_guest(&edit.path).is_some())
            });
            let hint = |edit: Edit| {
                format!("/etc/pve/{} did not exist then; --delete removes it", edit.path)
            };
            self.plan.left_alone.extend(removals.map(hint));
        }
        if let Some((id, goal)) = guest.filter(|_| changes_configuration) {
            let timeline = index.timeline(id)?;
            self.name_what_stays(&timeline, &restoration);
            if !restoration.edits.is_empty() {
                self.warn(&timeline, &goal, &restoration);
            }
        }
        for Edit { path, current, wanted } in &restoration.edits {
            self.plan.warnings.extend(effects(path, &text(current), &text(wanted)));
        }
        if !restoration.edits.is_empty() {
            self.plan.restorations.push(restoration);
        }
        Ok(())
    }

    fn name_what_stays(&mut self, timeline: &Timeline, restoration: &Restoration) {
        let label = timeline.label();
        if let Some(adjustment) = &restoration.adjustment {
            let stays = &mut self.plan.left_alone;
            stays.extend(adjustment.left.iter().map(|left| format!("{label}: {left}")));
        }
        self.plan.labels.insert(timeline.id(), label);
    }

    /// The history rarely sees the last step of a destruction, but the guest's node lists that task.
    fn misfit_of_deleted(&mut self, timeline: &Timeline) -> Option<Misfit> {
        let last = timeline.settled().rfind(|step| step.file.is_some())?.time_secs;
        if self.survey().destroyed.get(&timeline.id()).is_some_and(|time| *time >= last) {
            return Some(Misfit::Destroyed);
        }
        // No destruction deletes a directory.
        self.selection.target.guest().map(|_| Misfit::MayBeDestroyed)
    }

    fn warn(&mut self, timeline: &Timeline, goal: &Goal, restoration: &Restoration) {
        let label = timeline.label();
        let found = match restoration.adjustment.as_ref().map(|it| it.misfit.clone()) {
            Some(Some(Misfit::MayBeDestroyed)) => Vec::from_iter(self.misfit_of_deleted(timeline)),
            Some(misfit) => Vec::from_iter(misfit),
            // The lost side is no older than the present one.
            None if self.point == Point::Lost => Vec::new(),
            None => goal.version().map(|version| misfits(timeline, version)).unwrap_or_default(),
        };
        self.plan.warnings.extend(found.iter().map(|misfit| format!("{label}: {misfit}")));
        let Some(node) = timeline.present().map(|file| file.node().to_owned()) else {
            return self.warn_of_former_member(restoration);
        };
        if !self.survey().whereabouts.knows(&node) {
            self.plan.warnings.push(format!(
                "{label}: the agent of {node} does not answer, so an edit there at the same moment may \
                 overwrite the restore"
            ));
        }
    }

    /// A separation deletes the configurations of the guests that leave.
    fn warn_of_former_member(&mut self, restoration: &Restoration) {
        let Some(node) = restoration.place.as_deref().and_then(node_of) else { return };
        let warning = format!(
            "{node} is no member of this node's cluster. If the two were separated, its guests may run there"
        );
        let is_member = self.survey().whereabouts.running.contains_key(node);
        if !is_member && !self.plan.warnings.contains(&warning) {
            self.plan.warnings.push(warning);
        }
    }

    fn add_refusal(&mut self, refusal: &Refusal, version: Option<i64>) -> anyhow::Result<()> {
        let index = &self.selection.index;
        let mut explanation = format!("{} {}", index.label(refusal.guest)?, refusal.reason);
        if matches!(refusal.reason, Reason::OtherGuest { .. } | Reason::VolumeReused) {
            let free = index.free_id();
            explanation += &match version {
                Some(version) => format!(
                    "; `{} --version {version} --as-id {free}` saves the earlier one under a free ID",
                    command("restore", &Item::Guest(refusal.guest))
                ),
                None if free.parse::<u32>().is_ok() => format!("; the ID {free} is free"),
                None => String::new(),
            };
        }
        self.plan.left_alone.push(explanation);
        Ok(())
    }

    fn explain_doubt(&mut self, item: &Item, doubt: Doubt) -> String {
        let (gap, known) = match doubt {
            Doubt::Gap { gap, known } => (gap, known),
            Doubt::Damaged(version) => return damage(item, version),
            Doubt::Expired { since_secs } => {
                return format!(
                    "the earlier version of {item} has expired or was never recorded, because this \
                     node's history of it goes back only to {}",
                    local_time(since_secs)
                );
            }
        };
        let from = local_time(gap.from_secs);
        let to = local_time(gap.to_secs);
        let mut explanation =
            format!("{item} has changed while this node's history has a gap, from {from} to {to}");
        let restore = command("restore", item);
        let point = self.point;
        if let Some((node, _)) = self.survey().histories.iter().find(|(_, it)| it.fills(gap)) {
            let at = match point {
                Point::Time(secs) => format!(" --at \"{}\"", local_time(secs)),
                Point::Default | Point::Version(_) | Point::Lost => String::new(),
            };
            return format!("{explanation}; run `{restore}{at}` on {node}, which has none");
        }
        explanation += "; no node that answers has seen that time";
        if let Some(version) = known {
            explanation +=
                &format!(", and `{restore} --version {version}` takes the version from before it");
        }
        explanation
    }
}
