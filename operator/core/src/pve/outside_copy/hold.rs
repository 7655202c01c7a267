//! After a restore, nothing acts by itself. The files that make Proxmox VE act wait under other names,
//! and a release gives their entries back. All paths are relative to /etc/pve.

use std::collections::{BTreeMap, BTreeSet};

use super::backup_job::{self, BackupJob};
use super::files::{Guest, Write};
use super::held_guests::{DamagedList, HeldList, is_part_of_list};
use super::storage::STORAGES;
use crate::pve::guest_config::GuestConfig;
use crate::pve::guest_import::listed;
use crate::pve::history::effects::effects;
use crate::pve::history::paths::{configured_guest, node_of};
use crate::pve::schema;
use crate::pve::sections::{Section, sections};

/// While this file exists, pve-guests is skipped; its drop-in names the file too. It has the HA resources.
pub const GUESTS_HELD: &str = "pvecm-guests-held";

/// A file that makes Proxmox VE act.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct HeldFile {
    pub path: &'static str,
    /// Where it waits.
    pub held: &'static str,
}

/// Proxmox VE 9 converts the groups to rules, and drops those that no resource uses at that time.
const GROUPS: HeldFile = HeldFile { path: "ha/groups.cfg", held: "pvecm-held-groups.cfg" };
pub const RESOURCES: HeldFile = HeldFile { path: "ha/resources.cfg", held: GUESTS_HELD };
const JOBS: HeldFile = HeldFile { path: "jobs.cfg", held: "pvecm-held-jobs.cfg" };
const CRON: HeldFile = HeldFile { path: "vzdump.cron", held: "pvecm-held-vzdump.cron" };
const REPLICATION: HeldFile =
    HeldFile { path: "replication.cfg", held: "pvecm-held-replication.cfg" };
/// In the order in which a release writes them.
pub const HELD_FILES: [HeldFile; 5] = [GROUPS, RESOURCES, JOBS, CRON, REPLICATION];

/// Whether a path is one of those files, under either name. They are written back, so a [`Hold`] has
/// their texts in [`latin1`](crate::pve::latin1).
pub fn is_held_file(path: &str) -> bool {
    HELD_FILES.iter().any(|file| file.path == path || file.held == path)
}

/// The guests that stay held, each with its node.
type Staying<'a> = BTreeMap<u32, &'a str>;

/// The entries of a file by their IDs.
type Entries<'a> = BTreeMap<&'a str, Section<'a>>;

/// What the release of some guests does.
#[derive(Debug, Default)]
pub struct Release {
    /// In this order, an interrupted release loses no entry and can be repeated.
    pub writes: Vec<Write>,
    /// What Proxmox VE then does by itself.
    pub effects: Vec<String>,
    /// The entries that stay held, or are dropped.
    pub remarks: Vec<String>,
}

/// The texts of the files for which [`Hold::reads`] is true.
#[derive(Debug)]
pub struct Hold {
    files: BTreeMap<String, String>,
    list: HeldList,
    /// Turns the time in a backup's name into seconds since 1970, which takes the host's time zone.
    pub backup_time: fn(&str) -> Option<i64>,
}

impl Hold {
    /// Whether a hold needs this file.
    pub fn reads(path: &str) -> bool {
        configured_guest(path).is_some()
            || path == STORAGES
            || is_part_of_list(path)
            || is_held_file(path)
    }

    /// Fails if the list of the held guests is damaged.
    pub fn new(files: BTreeMap<String, String>) -> Result<Self, DamagedList> {
        Ok(Self { list: HeldList::read(&files)?, files, backup_time: |_| None })
    }

    /// An agent of version 0.2.0 releases only the HA resources, so any of the files counts.
    pub fn is_active(&self) -> bool {
        HELD_FILES.iter().any(|file| self.files.contains_key(file.held))
    }

    pub(super) fn text(&self, path: &str) -> &str {
        self.files.get(path).map_or("", String::as_str)
    }

    pub(super) fn guests(&self) -> impl Iterator<Item = Guest<'_>> {
        self.files.iter().filter_map(|(path, text)| {
            Some(Guest {
                id: configured_guest(path)?,
                node: node_of(path)?,
                is_container: path.contains("/lxc/"),
                config: GuestConfig::new(text.as_bytes()),
            })
        })
    }

    pub(super) fn held_guests(&self) -> impl Iterator<Item = Guest<'_>> {
        self.guests().filter(|guest| !self.list.is_released(guest.id))
    }

    /// The IDs of all guests that are still held.
    pub fn held_ids(&self) -> BTreeSet<u32> {
        self.held_guests().map(|guest| guest.id).collect()
    }

    /// The released guests of a node that have `onboot`, each with whether a backup has locked it.
    /// HA's guests are left out, because a start would change their requested state.
    pub fn to_start_on(&self, node: &str) -> Vec<(u32, bool)> {
        let of_ha = self.guests_of_ha();
        let is_active = self.is_active();
        let is_released = |id| !is_active || self.list.is_released(id);
        self.guests()
            .filter(|it| it.node == node && is_released(it.id) && !of_ha.contains(&it.id))
            .filter(|it| it.config.starts_at_boot())
            .map(|it| (it.id, it.config.lock() == Some("backup")))
            .collect()
    }

    /// The guests that HA manages, or will manage after their release.
    pub(super) fn guests_of_ha(&self) -> BTreeSet<u32> {
        let resources =
            sections(self.text(RESOURCES.path)).chain(sections(self.text(RESOURCES.held)));
        let managed = resources.filter(|it| it.value("state") != Some("ignored"));
        managed.filter_map(|it| guest_of(&it)).collect()
    }

    /// Whether the ID has passed to another guest since the restore.
    pub(super) fn is_replaced(&self, guest: &Guest<'_>) -> bool {
        self.list.is_replaced(guest)
    }

    /// The held HA group of each guest that has one.
    pub(super) fn groups(&self) -> BTreeMap<u32, &str> {
        let resources = sections(self.text(GUESTS_HELD));
        resources.filter_map(|it| Some((guest_of(&it)?, it.value("group")?))).collect()
    }

    /// The nodes that the held replication jobs of each guest name.
    pub(super) fn replication_nodes(&self) -> BTreeMap<u32, BTreeSet<&str>> {
        let mut nodes: BTreeMap<u32, BTreeSet<&str>> = BTreeMap::new();
        for job in sections(self.text(REPLICATION.held)) {
            let Some(guest) = guest_of(&job) else { continue };
            let named = [job.value("target"), job.value("source")];
            nodes.entry(guest).or_default().extend(named.into_iter().flatten());
        }
        nodes
    }

    /// The writes that hold everything in these files of a copy. They come before any guest is restored.
    pub fn begin(&self) -> serde_json::Result<Vec<Write>> {
        let mut writes = vec![(GUESTS_HELD.to_owned(), Some(self.text(RESOURCES.path).to_owned()))];
        for file in HELD_FILES.into_iter().filter(|file| *file != RESOURCES) {
            writes.push((file.held.to_owned(), self.files.get(file.path).cloned()));
            // A job of the new installation would prune the restored guests' backups too.
            writes.push((file.path.to_owned(), None));
        }
        writes.extend(HeldList::first_writes(self.guests())?);
        Ok(writes)
    }

    /// Gives back the entries that concern no guest which stays held.
    pub fn release(&self, ids: &BTreeSet<u32>) -> serde_json::Result<Release> {
        let staying = self.held_guests().filter(|it| !ids.contains(&it.id));
        let staying: Staying<'_> = staying.map(|it| (it.id, it.node)).collect();
        let existing: BTreeSet<u32> = self.guests().map(|guest| guest.id).collect();
        let mut release = Release::default();
        let mut remainders = Vec::new();
        for file in HELD_FILES {
            let present = self.text(file.path);
            let (merged, remainder) = if file == CRON {
                self.split_crontab(&staying, &mut release.remarks)
            } else {
                self.split_sections(file, &staying, &existing, &mut release.remarks)
            };
            if merged != present {
                if file != GROUPS {
                    release.effects.extend(effects(file.path, present, &merged));
                }
                release.writes.push((file.path.to_owned(), Some(merged)));
            }
            if self.files.contains_key(file.held) {
                remainders.push((file.held.to_owned(), (!staying.is_empty()).then_some(remainder)));
            }
        }
        // Guests start at boot once that file is gone.
        remainders.sort_by_key(|(path, _)| path == GUESTS_HELD);
        release.writes.extend(remainders);
        if staying.is_empty() {
            release.writes.extend(self.list.removals());
        } else {
            release.writes.push(self.list.with_released(ids)?);
        }
        Ok(release)
    }

    /// Returns the new text of a file, and what stays held.
    fn split_sections(
        &self,
        file: HeldFile,
        staying: &Staying<'_>,
        existing: &BTreeSet<u32>,
        remarks: &mut Vec<String>,
    ) -> (String, String) {
        let mut merged = self.text(file.path).to_owned();
        let mut remainder = String::new();
        let present: Entries<'_> = sections(self.text(file.path)).map(|it| (it.name, it)).collect();
        let groups = self.groups();
        let earlier_remarks = remarks.len();
        for entry in sections(self.text(file.held)) {
            let id = free_id(&entry, &present, file);
            // An interrupted release has written it already.
            if present.get(id.as_str()).is_some_and(|other| has_same_values(other, &entry)) {
                continue;
            }
            let name = format!("entry `{}: {}` of {}", entry.kind, entry.name, file.path);
            let own = guest_of(&entry).filter(|_| file == RESOURCES || file == REPLICATION);
            let ids = staying.keys().copied();
            let waiting: BTreeSet<u32> = match (file, own) {
                (JOBS, _) => backed_up(&entry, staying),
                (GROUPS, _) => ids.filter(|id| groups.get(id) == Some(&entry.name)).collect(),
                (_, Some(id)) => staying.get(&id).map(|_| id).into_iter().collect(),
                (_, None) => ids.collect(),
            };
            if !waiting.is_empty() {
                append(&mut remainder, &entry, entry.name);
            }
            if let Some(text) = self.with_job_for_released(&merged, &entry, &id, &waiting) {
                merged = text;
                let remark = format!("{name} runs without the held guests ({})", listed(&waiting));
                remarks.extend((!waiting.is_empty()).then_some(remark));
            } else if let Some(guest) = waiting.first() {
                remarks.push(format!("{name} stays held with guest {guest}"));
            } else if let Some(id) = own.filter(|id| !existing.contains(id)) {
                remarks.push(format!("{name} is dropped, because guest {id} no longer exists"));
            } else if present.contains_key(id.as_str()) {
                remarks.push(format!("{name} is dropped, because it was defined again"));
            } else {
                if id != entry.name {
                    remarks.push(format!("{name} returns as {id}, because a new job has its ID"));
                }
                append(&mut merged, &entry, &id);
            }
        }
        // A file that returns as a whole keeps its comments and its layout.
        if self.text(file.path).is_empty() && remarks.len() == earlier_remarks {
            self.text(file.held).clone_into(&mut merged);
        }
        (merged, remainder)
    }

    /// The text of jobs.cfg in which a backup job leaves out the `waiting` guests, and no longer those
    /// that an earlier release has left out. `None` if the entry waits or returns as a whole.
    fn with_job_for_released(
        &self,
        text: &str,
        entry: &Section<'_>,
        id: &str,
        waiting: &BTreeSet<u32>,
    ) -> Option<String> {
        let job = BackupJob::new(entry).filter(|job| !job.has_only(waiting))?;
        let Some(present) = sections(text).find(|it| it.name == id) else {
            waiting.first()?;
            let mut text = text.to_owned();
            append(&mut text, entry, id);
            return Some(job.leave_out(waiting, &text, id));
        };
        // The administrator has left out any guest that exists and was not held.
        let existing: BTreeSet<u32> = self.guests().map(|guest| guest.id).collect();
        let by_hand = &job.left_out_by(&present)? & &(&existing - &self.held_ids());
        Some(job.leave_out(&(waiting | &by_hand), text, id))
    }

    /// The old form of backup jobs waits for the last guest.
    fn split_crontab(&self, staying: &Staying<'_>, remarks: &mut Vec<String>) -> (String, String) {
        let present = self.text(CRON.path);
        let held = self.text(CRON.held);
        let is_job = |line: &&str| !line.starts_with('#') && line.contains("vzdump");
        if !staying.is_empty() {
            if held.lines().any(|line| is_job(&line)) {
                remarks.push("backup jobs of vzdump.cron stay held".to_owned());
            }
            return (present.to_owned(), held.to_owned());
        }
        if !held.is_empty() && !present.lines().any(|line| is_job(&line)) {
            return (held.to_owned(), String::new());
        }
        let mut merged = present.to_owned();
        for job in held.lines().filter(is_job).filter(|job| !present.contains(job)) {
            merged = format!("{}\n{job}\n", merged.trim_ascii_end());
        }
        (merged, String::new())
    }
}

/// The ID with which an entry returns. Only that of a job in jobs.cfg is arbitrary.
fn free_id(entry: &Section<'_>, present: &Entries<'_>, file: HeldFile) -> String {
    let mut id = entry.name.to_owned();
    let is_same = |other: &Section<'_>| {
        has_same_values(other, entry)
            || BackupJob::new(entry).is_some_and(|job| job.left_out_by(other).is_some())
    };
    while file == JOBS && present.get(id.as_str()).is_some_and(|it| !is_same(it)) {
        id.push_str("-restored");
    }
    id
}

fn has_same_values<'a>(one: &Section<'a>, other: &Section<'a>) -> bool {
    let values = |section: &Section<'a>| -> BTreeSet<_> {
        section.properties().map(|(key, value, _)| (key, value)).collect()
    };
    values(one) == values(other)
}

/// The guest of an HA resource, or of a replication job such as `100-0`.
fn guest_of(entry: &Section<'_>) -> Option<u32> {
    entry.name.split('-').next()?.parse().ok()
}

/// A job for a pool counts for every guest. So does a job that may choose its guests in an unknown way.
fn backed_up(job: &Section<'_>, guests: &Staying<'_>) -> BTreeSet<u32> {
    if schema::JOBS.unknown_in(job).is_some() {
        return guests.keys().copied().collect();
    }
    let list = |key| job.value(key).map(|_| backup_job::ids(job, key));
    let chosen = list("vmid");
    let excluded = list("exclude").unwrap_or_default();
    let only_on = job.value("node");
    let backs_up = |id: &u32, node: &str| {
        job.kind == "vzdump"
            && only_on.is_none_or(|it| it == node)
            && chosen.as_ref().map_or(!excluded.contains(id), |ids| ids.contains(id))
    };
    guests.iter().filter(|(id, node)| backs_up(id, node)).map(|(id, _)| *id).collect()
}

/// Proxmox VE ends a section only at an empty line.
fn append(text: &mut String, entry: &Section<'_>, id: &str) {
    text.truncate(text.trim_ascii_end().len());
    if !text.is_empty() {
        text.push_str("\n\n");
    }
    text.push_str(&format!("{}: {id}\n", entry.kind));
    text.extend(entry.properties().flat_map(|(_, _, line)| [line, "\n"]));
}
