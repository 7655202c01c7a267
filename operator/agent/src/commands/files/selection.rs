//! The versions that a command names, and how they differ from a point in the history.

use std::cell::OnceCell;
use std::collections::BTreeSet;

use anyhow::{bail, ensure};
use pvecm_core::pve::history::guest::{Goal, GuestFile, Timeline};
use pvecm_core::pve::history::paths::{Item, configured_guest};

use super::moment::Point;
use super::past::{Cut, Doubt};
use super::target::{Target, command};
use crate::history::guests::{Depth, GuestIndex};
use crate::history::restoration::Request;
use crate::history::store::{Cause, Kind, Store, UnfinishedRestore, Version};
use crate::history::{Loss, local_time};
use crate::ports::Content;

/// One `rm -r` can be recorded in several batches, which lie this close together.
const ONE_DELETION_SECS: i64 = 5;

/// A guest or a file that is not as it was at a point.
#[derive(Debug)]
pub(super) struct Difference {
    pub item: Item,
    pub request: Request,
    pub doubt: Option<Doubt>,
}

/// The versions of a target.
pub(super) struct Selection<'a> {
    pub index: GuestIndex<'a>,
    pub target: Target,
    /// The oldest first.
    pub versions: Vec<Version>,
    /// The restore that this command completes.
    pub continued: Option<UnfinishedRestore>,
    last_change: OnceCell<i64>,
}

impl<'a> Selection<'a> {
    /// Without a target, it has everything.
    pub fn new(store: &'a Store, target: Option<Target>) -> anyhow::Result<Self> {
        let target = target.unwrap_or(Target::Path(String::new()));
        let index = GuestIndex::new(store, Depth::Whole)?;
        let mut versions = match (&target, target.guest()) {
            (Target::Path(path), None) => store.below(path)?,
            (Target::Path(_), Some(id)) => index.versions(id)?,
            (Target::Guest(id), _) => {
                [index.versions(*id)?, store.versions(&format!("firewall/{id}.fw"))?].concat()
            }
        };
        versions.sort_by_key(|version| version.id);
        if let (Target::Path(name), true) = (&target, versions.is_empty()) {
            let ids: Vec<_> = index.named(name)?.iter().map(u32::to_string).collect();
            ensure!(ids.is_empty(), "{name} is a guest's name; give its ID, {}", ids.join(" or "));
        }
        ensure!(
            !versions.is_empty(),
            "this node has no version of {target}; `pvecmctl files status` shows how far back its history goes"
        );
        Ok(Self { index, target, versions, continued: None, last_change: OnceCell::new() })
    }

    pub fn losses(&self) -> anyhow::Result<Vec<Loss>> {
        let mut losses = self.index.store.losses()?;
        losses
            .retain(|loss| loss.versions.iter().any(|version| self.target.contains(&version.path)));
        ensure!(
            !losses.is_empty(),
            "this node knows of no lost write to {}; `pvecmctl status` names the node that does",
            self.target
        );
        Ok(losses)
    }

    /// The versions without those in which a guest was only locked, migrated or given a snapshot.
    fn edits(&self) -> anyhow::Result<Vec<&Version>> {
        let guests: BTreeSet<u32> =
            self.versions.iter().filter_map(|version| configured_guest(&version.path)).collect();
        let mut of_guests = BTreeSet::new();
        for id in guests {
            of_guests.extend(self.index.timeline(id)?.edits());
        }
        let is_edit =
            |it: &&Version| configured_guest(&it.path).is_none() || of_guests.contains(&it.id);
        Ok(self.versions.iter().filter(is_edit).collect())
    }

    /// The ID of the first version of the last change.
    pub fn last_change(&self) -> anyhow::Result<i64> {
        let continued = self.continued.as_ref().map(|restore| restore.first_version);
        if let Some(known) = continued.or(self.last_change.get().copied()) {
            return Ok(known);
        }
        let edits = self.edits()?;
        let mut batches = edits.chunk_by(|a, b| a.batch == b.batch).rev();
        let only_deletes = |batch: &[&Version]| {
            batch.iter().all(|it| it.kind == Kind::Deleted && it.cause == Cause::Write)
        };
        let Some(mut first) = batches.next().filter(|batch| batch[0].cause != Cause::First) else {
            bail!("{} has not changed since the history of this node began", self.target);
        };
        ensure!(
            first[0].batch > self.index.store.state()?.joined_batch,
            "{} has not changed since this node joined its cluster; another node may have earlier versions",
            self.target
        );
        for earlier in batches {
            let is_close =
                first[0].writing.time_secs - earlier[0].writing.time_secs <= ONE_DELETION_SECS;
            if !(is_close && only_deletes(first) && only_deletes(earlier)) {
                break;
            }
            first = earlier;
        }
        Ok(*self.last_change.get_or_init(|| first[0].id))
    }

    /// `None` for the lost writes, which lie at no single point.
    pub fn cut(&self, point: Point) -> anyhow::Result<Option<Cut>> {
        Ok(match point {
            Point::Lost => None,
            Point::Default => Some(Cut::Before(self.last_change()?)),
            Point::Version(id) => Some(Cut::After(id)),
            Point::Time(secs) => {
                let since = self.index.coverage.since_secs;
                ensure!(
                    secs >= since || Cut::Time(secs).version(&self.versions).is_some(),
                    "the history of this node goes back only to {}; list the versions with `{}`",
                    local_time(since),
                    self.target.command("log")
                );
                Some(Cut::Time(secs))
            }
        })
    }

    /// Whether a point lies before the host gave up its own files for those of its cluster.
    pub fn is_before_join(&self, point: Point) -> anyhow::Result<bool> {
        let of_join = self.index.store.versions_of_join()?;
        Ok(!of_join.is_empty()
            && self.cut(point)?.is_some_and(|cut| cut.version(&of_join).is_none()))
    }

    /// A guest's configuration at a point, or the last one before that is no intermediate state.
    pub fn configuration<'t>(
        &self,
        timeline: &'t Timeline,
        point: Point,
    ) -> anyhow::Result<Option<&'t GuestFile>> {
        if let Some(cut) = self.cut(point)? {
            let step = cut.step(timeline);
            let versions = self.index.versions(timeline.id())?;
            if let Some(Doubt::Damaged(id)) =
                self.doubt(cut, &versions, step.map(|it| it.version))?
            {
                bail!("{}", damage(&Item::Guest(timeline.id()), id));
            }
            return Ok(step.and_then(|step| step.file.as_ref()));
        }
        let lost = self.losses()?.into_iter().filter_map(|loss| loss.guest?.goal.version()).max();
        Ok(lost.and_then(|version| timeline.file_at(version)))
    }

    /// The content of a file, or of a guest's configuration. By default that is its last one.
    pub fn one_file(&self, point: Point) -> anyhow::Result<Content> {
        let store = self.index.store;
        if let Some(id) = self.target.guest() {
            let timeline = self.index.timeline(id)?;
            let file = match point {
                Point::Default => timeline.last_settled_file().or(timeline.last_file()),
                _ => self.configuration(&timeline, point)?,
            };
            return Ok(
                store.content_for(&file.map_or(Goal::Remove, |it| Goal::Restore(it.version)))?
            );
        }
        let mut own = self.versions.clone();
        own.retain(|version| self.target == Target::Path(version.path.clone()));
        if point == Point::Default {
            return Ok(store.content(own.iter().rfind(|it| it.kind != Kind::Deleted))?);
        }
        if let Some(cut) = self.cut(point)? {
            return Ok(store.content(cut.version(&own))?);
        }
        let lost: Vec<Version> = self.losses()?.into_iter().flat_map(|it| it.versions).collect();
        Ok(store.content(own.iter().rfind(|version| lost.contains(version)))?)
    }

    /// Every difference between /etc/pve and a point.
    pub fn differences(&self, point: Point) -> anyhow::Result<Vec<Difference>> {
        let mut found = Vec::new();
        let Some(cut) = self.cut(point)? else {
            for loss in self.losses()? {
                let request = self.index.store.request_of(&loss)?;
                found.push(Difference { item: loss.write.item, request, doubt: None });
            }
            return Ok(found);
        };
        let items: BTreeSet<Item> = self.versions.iter().map(|it| Item::of(&it.path)).collect();
        let deleted = self.guests_deleted_at(cut)?;
        for item in items {
            match &item {
                // Another node's history may have had a later version, and has restored it.
                Item::Guest(id) if deleted.contains(id) && self.is_back(*id)? => {}
                Item::Guest(id) => found.extend(self.difference_of_guest(*id, cut)?),
                Item::File(path) => found.extend(self.difference_of_file(path, cut)?),
            }
        }
        Ok(found)
    }

    /// The guests of a deleted directory, if the command takes that deletion back as a whole.
    fn guests_deleted_at(&self, cut: Cut) -> rusqlite::Result<BTreeSet<u32>> {
        let deletion = self.index.store.state()?.deletion.filter(|_| self.target.guest().is_none());
        let undone = deletion.filter(|deletion| cut == Cut::After(deletion.version));
        Ok(undone.map(|deletion| deletion.guests).unwrap_or_default())
    }

    /// Whether a guest has a configuration, and its firewall rules if it has ever had any.
    fn is_back(&self, id: u32) -> rusqlite::Result<bool> {
        let rules = self.index.store.versions(&format!("firewall/{id}.fw"))?;
        let lacks_rules = rules
            .last()
            .is_some_and(|it| it.kind == Kind::Deleted && self.target.contains(&it.path));
        Ok(self.index.timeline(id)?.present().is_some() && !lacks_rules)
    }

    /// Why the `chosen` one among the versions of a guest or file may not be that of the cut.
    pub fn doubt(
        &self,
        cut: Cut,
        versions: &[Version],
        chosen: Option<i64>,
    ) -> rusqlite::Result<Option<Doubt>> {
        let GuestIndex { store, coverage, .. } = &self.index;
        let counts =
            |it: &&Version| Some(it.id) >= chosen && cut.includes(it.id, it.writing.time_secs);
        for version in versions.iter().filter(counts) {
            if store.intact_content(version)?.is_none() {
                return Ok(Some(Doubt::Damaged(version.id)));
            }
        }
        let since_secs = coverage.since_secs.max(store.shortened_until(versions)?.unwrap_or(0));
        Ok(cut.doubt(versions, chosen, since_secs, coverage))
    }

    /// Whether a doubt must be named even if the versions that are left show no difference.
    fn hides_difference(&self, doubt: Option<Doubt>) -> bool {
        match doubt {
            Some(Doubt::Damaged(_)) => true,
            Some(Doubt::Expired { since_secs }) => since_secs > self.index.coverage.since_secs,
            Some(Doubt::Gap { .. }) | None => false,
        }
    }

    /// Whether the interrupted restore, or anything after it, has written one of these versions.
    fn is_done(&self, versions: &[Version]) -> bool {
        let newest = self.continued.as_ref().zip(versions.last());
        newest.is_some_and(|(restore, version)| version.id > restore.newest_version)
    }

    fn difference_of_file(&self, path: &str, cut: Cut) -> rusqlite::Result<Option<Difference>> {
        let store = self.index.store;
        let versions = store.versions(path)?;
        if self.is_done(&versions) {
            return Ok(None);
        }
        let then = cut.version(&versions);
        let doubt = self.doubt(cut, &versions, then.map(|it| it.id))?;
        let request = if self.hides_difference(doubt) {
            Some(Request::default())
        } else {
            store.edit(path, store.content(then)?)?.map(Request::of_file)
        };
        Ok(request.map(|request| Difference { item: Item::of(path), request, doubt }))
    }

    /// A directory has the guests that it had then, and those that it has had last.
    fn difference_of_guest(&self, id: u32, cut: Cut) -> rusqlite::Result<Option<Difference>> {
        let timeline = self.index.timeline(id)?;
        let step = cut.step(&timeline);
        let then = step.and_then(|step| step.file.as_ref());
        let is_selected =
            then.into_iter().chain(timeline.last_file()).any(|it| self.target.contains(&it.path));
        let differs = match (then, timeline.present()) {
            (Some(then), Some(present)) => {
                !then.has_content_of(present) || then.path != present.path
            }
            (then, present) => then.is_some() || present.is_some(),
        };
        let goal = then.map_or(Goal::Remove, |file| Goal::Restore(file.version));
        let mut request = Request::default();
        let mut doubt = None;
        let versions = self.index.versions(id)?;
        if is_selected && !self.is_done(&versions) {
            doubt = self.doubt(cut, &versions, step.map(|step| step.version))?;
            if differs {
                request.configuration = Some(self.index.store.content_for(&goal)?);
            } else if !self.hides_difference(doubt) {
                doubt = None;
            }
        }
        let rules = format!("firewall/{id}.fw");
        if self.target.contains(&rules)
            && let Some(of_rules) = self.difference_of_file(&rules, cut)?
        {
            request.files = of_rules.request.files;
            doubt = doubt.or(of_rules.doubt);
        }
        let has_difference =
            request.configuration.is_some() || !request.files.is_empty() || doubt.is_some();
        request.guest = Some((id, goal));
        Ok(has_difference.then_some(Difference { item: Item::Guest(id), request, doubt }))
    }
}

/// What to say about a damaged version.
pub(super) fn damage(item: &Item, version: i64) -> String {
    format!(
        "version {version} of {item} is damaged on this node's disk; run the command on another node, or \
         choose another version from `{}`",
        command("log", item)
    )
}
