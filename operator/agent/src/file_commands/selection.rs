//! The files that a command names, and the edits that take them back to a point in the history.

use std::collections::BTreeMap;
use std::fmt;
use std::str::FromStr;

use anyhow::{bail, ensure};
use pvecm_core::pve::history::loss::Conflict;
use pvecm_core::pve::history::paths::{Item, configured_guest};

use super::moment::{Point, time};
use crate::adapters::hostname;
use crate::history::Loss;
use crate::history::restore::Edit;
use crate::history::store::{Cause, Kind, Store, Version};
use crate::ports::Content;

const CONF: &str = "corosync.conf";
const CONF_ADVICE: &str = "/etc/pve/corosync.conf cannot be restored, because a wrong one costs \
    quorum; change it with `kubectl pvecm edit`, or take back the last change with `kubectl pvecm undo`";
/// One `rm -r` can be recorded in several batches, which lie this close together.
const ONE_DELETION_SECS: i64 = 5;

/// A guest, or a file or directory by its path below /etc/pve.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Target {
    /// A guest's ID.
    Guest(u32),
    /// The empty path is all of /etc/pve.
    Path(String),
}

/// An argument that is not in /etc/pve.
#[derive(Debug, thiserror::Error)]
#[error("give a guest's ID, or a path in /etc/pve such as /etc/pve/storage.cfg")]
pub struct InvalidTarget;

impl FromStr for Target {
    type Err = InvalidTarget;

    fn from_str(text: &str) -> Result<Self, InvalidTarget> {
        if let Ok(id) = text.parse() {
            return Ok(Self::Guest(id));
        }
        let mut names: Vec<&str> =
            text.split('/').filter(|name| !["", "."].contains(name)).collect();
        if names.contains(&"..")
            || text.is_empty()
            || text.starts_with('/') && !names.starts_with(&["etc", "pve"])
        {
            return Err(InvalidTarget);
        }
        if text.starts_with('/') {
            names.drain(..2);
        }
        // pmxcfs generates these links, so they are not in its database.
        let own = format!("nodes/{}", hostname());
        match names.first() {
            Some(&"local") => names[0] = &own,
            Some(&("qemu-server" | "lxc")) => names.insert(0, &own),
            Some(_) | None => {}
        }
        Ok(Self::Path(names.join("/")))
    }
}

impl Target {
    fn contains(&self, path: &str) -> bool {
        match self {
            Self::Guest(id) => Item::of(path) == Item::Guest(*id),
            Self::Path(own) => {
                own.is_empty()
                    || path.strip_prefix(own).is_some_and(|it| it.is_empty() || it.starts_with('/'))
            }
        }
    }
}

/// What a restore would do.
#[derive(Debug, Default)]
pub(super) struct Plan {
    pub edits: Vec<Edit>,
    /// What differs too, and why it stays.
    pub left_alone: Vec<String>,
}

/// The versions of a target.
pub(super) struct Selection<'a> {
    pub store: &'a Store,
    target: Target,
    /// The oldest first.
    pub versions: Vec<Version>,
}

impl fmt::Display for Selection<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.target {
            Target::Guest(id) => Item::Guest(*id).fmt(f),
            Target::Path(path) => write!(f, "/etc/pve/{path}"),
        }
    }
}

impl<'a> Selection<'a> {
    /// Without a target, it has everything.
    pub fn new(store: &'a Store, target: Option<Target>) -> anyhow::Result<Self> {
        let target = target.unwrap_or(Target::Path(String::new()));
        let mut versions = Vec::new();
        for path in store.paths()?.iter().filter(|path| target.contains(path)) {
            versions.extend(store.versions(path)?);
        }
        versions.sort_by_key(|version| version.id);
        let selection = Self { store, target, versions };
        ensure!(
            !selection.versions.is_empty(),
            "this node has no version of {selection}; `pvecm-agent files status` shows how far back its history goes"
        );
        Ok(selection)
    }

    /// A subcommand for this target.
    pub fn command(&self, name: &str) -> String {
        match &self.target {
            Target::Guest(id) => format!("pvecm-agent files {name} {id}"),
            Target::Path(_) => format!("pvecm-agent files {name} {self}"),
        }
    }

    pub fn newest_id(&self) -> i64 {
        self.versions.last().map_or(0, |version| version.id)
    }

    pub fn losses(&self) -> anyhow::Result<Vec<Loss>> {
        let mut losses = self.store.losses()?;
        losses
            .retain(|loss| loss.versions.iter().any(|version| self.target.contains(&version.path)));
        ensure!(
            !losses.is_empty(),
            "this node knows of no lost write to {self}; `kubectl pvecm status` names the node that does"
        );
        Ok(losses)
    }

    /// The ID of the first version of the last change.
    fn last_change(&self) -> anyhow::Result<i64> {
        let mut batches = self.versions.chunk_by(|a, b| a.batch == b.batch).rev();
        let only_deletes = |batch: &[Version]| {
            batch.iter().all(|it| it.kind == Kind::Deleted && it.cause == Cause::Write)
        };
        let Some(mut first) = batches.next().filter(|batch| batch[0].cause != Cause::First) else {
            bail!("{self} has not changed since the history of this node began");
        };
        for earlier in batches {
            let is_close =
                first[0].writing.time_secs - earlier[0].writing.time_secs <= ONE_DELETION_SECS;
            if !(is_close && only_deletes(first) && only_deletes(earlier)) {
                break;
            }
            first = earlier;
        }
        Ok(first[0].id)
    }

    /// The version of each path at a point. A path that had none then is missing.
    pub fn state(&self, point: &Point) -> anyhow::Result<BTreeMap<String, Version>> {
        let then: Vec<Version> = match *point {
            Point::Lost => self.losses()?.into_iter().flat_map(|loss| loss.versions).collect(),
            Point::Time(secs) => {
                self.versions.iter().filter(|it| it.writing.time_secs <= secs).cloned().collect()
            }
            Point::Version(id) => self.versions.iter().filter(|it| it.id <= id).cloned().collect(),
            Point::Default => {
                let first = self.last_change()?;
                self.versions.iter().filter(|it| it.id < first).cloned().collect()
            }
        };
        if let Point::Time(secs) = *point {
            let since = self.store.state()?.complete_since;
            ensure!(
                secs >= since || !then.is_empty(),
                "the history of this node goes back only to {}; list the versions with `{}`",
                time(since),
                self.command("log")
            );
        }
        Ok(then.into_iter().map(|version| (version.path.clone(), version)).collect())
    }

    /// The content of a file, or of a guest's configuration. By default that is its last one.
    pub fn one_file(&self, point: &Point) -> anyhow::Result<Content> {
        let is_meant = |version: &&Version| match &self.target {
            Target::Guest(_) => configured_guest(&version.path).is_some(),
            Target::Path(path) => version.path == *path,
        };
        let candidates = match point {
            Point::Default => self.versions.clone(),
            Point::Time(_) | Point::Version(_) | Point::Lost => {
                self.state(point)?.into_values().collect()
            }
        };
        let existing = candidates.iter().filter(is_meant).filter(|it| it.kind != Kind::Deleted);
        Ok(self.store.content(existing.max_by_key(|version| version.id))?)
    }

    /// Every difference between /etc/pve and a point.
    pub fn differences(&self, point: &Point) -> anyhow::Result<Vec<Edit>> {
        let then = self.state(point)?;
        let mut paths: Vec<&String> = then.keys().collect();
        if *point != Point::Lost {
            paths = self.versions.iter().map(|version| &version.path).collect();
        }
        paths.sort();
        paths.dedup();
        let mut edits = Vec::new();
        for path in paths {
            edits.extend(self.store.edit(path, self.store.content(then.get(path))?)?);
        }
        Ok(edits)
    }

    /// The edits that are safe to make.
    pub fn plan(&self, point: &Point, deletes: bool) -> anyhow::Result<Plan> {
        ensure!(self.target != Target::Path(CONF.to_owned()), CONF_ADVICE);
        if *point == Point::Lost {
            return self.plan_lost_writes();
        }
        if let (Point::Time(secs), true) = (*point, deletes) {
            let since = self.store.state()?.complete_since;
            ensure!(
                secs >= since,
                "--delete needs a time after {}, because older versions may be missing",
                time(since)
            );
        }
        let (mut plan, guests) = (Plan::default(), self.store.guests()?);
        let mut differences = self.differences(point)?;
        if let Target::Guest(id) = self.target {
            self.follow_migration(&mut differences, guests.get(&id))?;
        }
        let removed: Vec<String> = differences
            .iter()
            .filter(|it| deletes && it.wanted == Content::Absent)
            .map(|it| it.path.clone())
            .collect();
        for edit in differences {
            let holder = configured_guest(&edit.path).and_then(|id| guests.get(&id));
            let holder = holder.filter(|it| it.path != edit.path && !removed.contains(&it.path));
            match (&edit.current, &edit.wanted, holder) {
                (Content::Directory, ..) => {}
                _ if edit.path == CONF => plan.left_alone.push(CONF_ADVICE.to_owned()),
                (_, Content::Absent, _) if !deletes => {
                    plan.left_alone.push(format!(
                        "/etc/pve/{} did not exist then; --delete removes it",
                        edit.path
                    ));
                }
                (_, Content::File(_), Some(holder)) => {
                    plan.left_alone.push(format!(
                        "/etc/pve/{} has the ID of /etc/pve/{}",
                        holder.path, edit.path
                    ));
                }
                _ => plan.edits.push(edit),
            }
        }
        Ok(plan)
    }

    /// A guest runs where its configuration is now, so an older configuration goes there too.
    fn follow_migration(&self, edits: &mut Vec<Edit>, now: Option<&Version>) -> anyhow::Result<()> {
        let Some(now) = now else { return Ok(()) };
        // A container is not the virtual machine that had its ID before.
        let has_moved = |it: &Edit| {
            it.path != now.path && it.path.split('/').skip(2).eq(now.path.split('/').skip(2))
        };
        if let Some(moved) = edits.iter().find(|edit| has_moved(edit)).cloned() {
            edits.retain(|edit| edit.path != moved.path && edit.path != now.path);
            edits.extend(self.store.edit(&now.path, moved.wanted)?);
        }
        Ok(())
    }

    /// A conflict is only restored if the command names its guest or file.
    fn plan_lost_writes(&self) -> anyhow::Result<Plan> {
        let mut plan = Plan::default();
        for loss in self.losses()? {
            let item = &loss.write.item;
            let argument = item.guest().map_or_else(|| item.to_string(), |id| id.to_string());
            match loss.write.conflict {
                Some(Conflict::IdInUse) => plan.left_alone.push(format!(
                    "another guest has the ID of the lost {item}; print its configuration with `pvecm-agent files \
                     show {argument} --lost`, and then run `pvecm-agent files dismiss {argument}`"
                )),
                Some(Conflict::BothChanged) if self.to_string() != item.to_string() => plan.left_alone.push(format!(
                    "{item} conflicts with the present version; take the lost one with `pvecm-agent files restore \
                     {argument} --lost`, or keep the present one with `pvecm-agent files dismiss {argument}`"
                )),
                Some(Conflict::BothChanged) | None => plan.edits.extend(self.store.edits_of(&loss)?),
            }
        }
        Ok(plan)
    }
}
