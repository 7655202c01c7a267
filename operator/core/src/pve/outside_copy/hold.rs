//! After a restore, nothing acts by itself. The files that make Proxmox VE act wait under other names,
//! and a release gives their entries back. All paths are relative to /etc/pve.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use super::backup_job::{self, BackupJob};
use super::storage::STORAGES;
use crate::pve::guest_config::GuestConfig;
use crate::pve::guest_import::listed;
use crate::pve::history::effects::effects;
use crate::pve::history::guest::is_same_guest;
use crate::pve::history::paths::{configured_guest, node_of};
use crate::pve::schema;
use crate::pve::sections::{Section, sections};

/// While this file exists, pve-guests is skipped; its drop-in names the file too. It has the HA resources.
pub const GUESTS_HELD: &str = "pvecm-guests-held";
/// The stored form of [`HeldGuests`]. A hold of version 0.2.0 has none.
pub const HELD_GUESTS: &str = "pvecm-held-guests.json";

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

/// The guests at the time of the restore.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct HeldGuests {
    /// The lines of each configuration that tell it from a later guest with the same ID.
    marks: BTreeMap<u32, Marks>,
    pub released: BTreeSet<u32>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
struct Marks {
    is_container: bool,
    lines: String,
}

/// A guest's present configuration.
#[derive(Debug)]
pub(super) struct Guest<'a> {
    pub id: u32,
    pub node: &'a str,
    pub is_container: bool,
    pub config: GuestConfig,
}

/// A file's new text. `None` removes it.
pub type Write = (&'static str, Option<String>);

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
#[derive(Debug, Default)]
pub struct Hold {
    files: BTreeMap<String, String>,
    guests: HeldGuests,
}

impl Hold {
    /// Whether a hold needs this file.
    pub fn reads(path: &str) -> bool {
        configured_guest(path).is_some()
            || [STORAGES, HELD_GUESTS].contains(&path)
            || is_held_file(path)
    }

    /// Fails if the list of the held guests is damaged.
    pub fn new(files: BTreeMap<String, String>) -> serde_json::Result<Self> {
        let guests = files.get(HELD_GUESTS).map(|text| serde_json::from_str(text)).transpose()?;
        Ok(Self { files, guests: guests.unwrap_or_default() })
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
        self.guests().filter(|guest| !self.guests.released.contains(&guest.id))
    }

    /// The IDs of all guests that are still held.
    pub fn held_ids(&self) -> BTreeSet<u32> {
        self.held_guests().map(|guest| guest.id).collect()
    }

    /// The released guests of a node that have `onboot`, each with whether a backup has locked it.
    /// HA's guests are left out, because a start would change their requested state.
    pub fn to_start_on(&self, node: &str) -> Vec<(u32, bool)> {
        let of_ha = self.guests_of_ha();
        let is_released = |id| !self.is_active() || self.guests.released.contains(&id);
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
        self.guests.marks.get(&guest.id).is_some_and(|marks| {
            let restored = GuestConfig::new(marks.lines.as_bytes());
            let present = GuestConfig::new(guest.config.identifying_lines().as_bytes());
            marks.is_container != guest.is_container || !is_same_guest(&restored, &present)
        })
    }

    /// The held HA group of a guest.
    pub(super) fn group_of(&self, id: u32) -> Option<&str> {
        sections(self.text(GUESTS_HELD)).find(|it| guest_of(it) == Some(id))?.value("group")
    }

    /// The other nodes that the held replication jobs of a guest name.
    pub(super) fn replica_nodes(&self, guest: &Guest<'_>) -> BTreeSet<&str> {
        let jobs =
            sections(self.text(REPLICATION.held)).filter(|it| guest_of(it) == Some(guest.id));
        let nodes = jobs.flat_map(|job| [job.value("target"), job.value("source")]).flatten();
        nodes.filter(|node| *node != guest.node).collect()
    }

    /// The writes that hold everything in these files of a copy. They come before any guest is restored.
    pub fn begin(&self) -> serde_json::Result<Vec<Write>> {
        let mut guests = HeldGuests::default();
        for Guest { id, is_container, config, .. } in self.guests() {
            guests.marks.insert(id, Marks { is_container, lines: config.identifying_lines() });
        }
        let mut writes = vec![(GUESTS_HELD, Some(self.text(RESOURCES.path).to_owned()))];
        writes.push((HELD_GUESTS, Some(serde_json::to_string(&guests)?)));
        for file in HELD_FILES.into_iter().filter(|file| *file != RESOURCES) {
            writes.push((file.held, self.files.get(file.path).cloned()));
            // A job of the new installation would prune the restored guests' backups too.
            writes.push((file.path, None));
        }
        Ok(writes)
    }

    /// Gives back the entries that concern no guest which stays held.
    pub fn release(&self, ids: &BTreeSet<u32>) -> serde_json::Result<Release> {
        let staying: Vec<Guest<'_>> =
            self.held_guests().filter(|it| !ids.contains(&it.id)).collect();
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
                release.writes.push((file.path, Some(merged)));
            }
            if self.files.contains_key(file.held) {
                remainders.push((file.held, (!staying.is_empty()).then_some(remainder)));
            }
        }
        let mut guests = self.guests.clone();
        guests.released.extend(ids);
        let guests = (!staying.is_empty()).then(|| serde_json::to_string(&guests)).transpose()?;
        // Guests start at boot once that file is gone.
        remainders.sort_by_key(|(path, _)| *path == GUESTS_HELD);
        release.writes.extend(remainders);
        release.writes.push((HELD_GUESTS, guests));
        Ok(release)
    }

    /// Returns the new text of a file, and what stays held.
    fn split_sections(
        &self,
        file: HeldFile,
        staying: &[Guest<'_>],
        existing: &BTreeSet<u32>,
        remarks: &mut Vec<String>,
    ) -> (String, String) {
        let mut merged = self.text(file.path).to_owned();
        let mut remainder = String::new();
        let present: Vec<Section<'_>> = sections(self.text(file.path)).collect();
        let earlier_remarks = remarks.len();
        for entry in sections(self.text(file.held)) {
            let id = free_id(&entry, &present, file);
            // An interrupted release has written it already.
            if present.iter().any(|other| other.name == id && has_same_values(other, &entry)) {
                continue;
            }
            let name = format!("entry `{}: {}` of {}", entry.kind, entry.name, file.path);
            let own = guest_of(&entry).filter(|_| file == RESOURCES || file == REPLICATION);
            let concerns = |guest: &&Guest<'_>| match file {
                JOBS => backs_up(&entry, guest),
                GROUPS => self.group_of(guest.id) == Some(entry.name),
                _ => own.is_none_or(|id| id == guest.id),
            };
            let waiting: BTreeSet<u32> = staying.iter().filter(concerns).map(|it| it.id).collect();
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
            } else if present.iter().any(|other| other.name == id) {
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
    fn split_crontab(&self, staying: &[Guest<'_>], remarks: &mut Vec<String>) -> (String, String) {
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
fn free_id(entry: &Section<'_>, present: &[Section<'_>], file: HeldFile) -> String {
    let mut id = entry.name.to_owned();
    let is_same = |other: &Section<'_>| {
        has_same_values(other, entry)
            || BackupJob::new(entry).is_some_and(|job| job.left_out_by(other).is_some())
    };
    while file == JOBS && present.iter().any(|it| it.name == id && !is_same(it)) {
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
fn backs_up(job: &Section<'_>, guest: &Guest<'_>) -> bool {
    if schema::JOBS.unknown_in(job).is_some() {
        return true;
    }
    let lists = |key| job.value(key).map(|_| backup_job::ids(job, key).contains(&guest.id));
    job.kind == "vzdump"
        && job.value("node").is_none_or(|node| node == guest.node)
        && lists("vmid").unwrap_or(lists("exclude") != Some(true))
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
