//! What has become of one guest ID, on all nodes. A move to another node is one step.

use super::draft::Draft;
use super::identity::{Identities, Sight};
use super::settings::Settings;
use super::task::Task;
use crate::pve::guest_config::GuestConfig;
use crate::pve::history::paths::node_of;

/// These locks leave a complete configuration.
const HARMLESS_LOCKS: [&str; 3] = ["backup", "migrate", "suspended"];

/// A guest's configuration in a node's directory.
#[derive(Debug)]
pub struct GuestFile {
    /// Its number in the history.
    pub version: i64,
    /// Its path below /etc/pve.
    pub path: String,
    /// Its content.
    pub config: GuestConfig,
    /// Equal for the versions of one guest.
    pub(super) guest: usize,
    pub(super) settings: Settings,
    /// It lacks most of what its neighbours have.
    is_fragment: bool,
}

impl GuestFile {
    /// The node in whose directory it is.
    pub fn node(&self) -> &str {
        node_of(&self.path).unwrap_or_default()
    }

    /// Whether both have the same content, apart from a lock.
    pub fn has_content_of(&self, other: &Self) -> bool {
        self.config.unlocked() == other.config.unlocked()
    }

    /// Its text without the lock of a task, and without saved memory that may be gone by now.
    pub fn without_task(&self) -> GuestConfig {
        if self.config.lock().is_none() {
            return self.config.clone();
        }
        let mut draft = Draft::new(&self.config);
        draft.end_task();
        GuestConfig::new(draft.text(self.is_container()).as_bytes())
    }

    /// Whether another version has the same settings, volumes and snapshots, pending or not.
    pub(super) fn is_equivalent_to(&self, config: &GuestConfig, settings: &Settings) -> bool {
        self.settings.differences(settings).is_empty()
            && self.settings.volumes() == settings.volumes()
            && self.settings.current("parent") == settings.current("parent")
            && self.config.snapshots() == config.snapshots()
    }

    pub(super) fn is_container(&self) -> bool {
        is_container(&self.path)
    }

    /// Its path in the directory of another node.
    pub(super) fn path_on(&self, node: &str) -> String {
        self.path.replacen(&format!("nodes/{}/", self.node()), &format!("nodes/{node}/"), 1)
    }
}

fn is_container(path: &str) -> bool {
    path.split('/').nth(2) == Some("lxc")
}

/// The state of an ID after one observation.
#[derive(Debug)]
pub struct Step {
    /// The number of its last version in the history.
    pub version: i64,
    /// Seconds since 1970.
    pub time_secs: i64,
    /// `None` if no configuration has the ID.
    pub file: Option<GuestFile>,
    pub(super) sight: Sight,
    /// It is no intermediate state of a task.
    is_settled: bool,
    /// The task that has led to it.
    task: Option<Task>,
}

impl Step {
    /// A migration, a snapshot and the application of a pending change are no edits.
    pub(super) fn is_edit_of(&self, earlier: &Self) -> bool {
        match (&self.file, &earlier.file) {
            (Some(new), Some(old)) => {
                new.is_fragment
                    || new.guest != old.guest
                    || !new.settings.differences(&old.settings).is_empty()
            }
            (new, old) => new.is_some() != old.is_some(),
        }
    }
}

/// The steps of one ID, the oldest first.
#[derive(Debug)]
pub struct Timeline {
    id: u32,
    steps: Vec<Step>,
    identities: Identities,
}

impl Timeline {
    /// The timeline of an ID that has never had a configuration.
    pub fn new(id: u32) -> Self {
        Self { id, steps: Vec::new(), identities: Identities::default() }
    }

    /// The timeline of a guest of which only the present configuration is known.
    pub fn of_file(id: u32, path: &str, content: &[u8]) -> Self {
        let mut timeline = Self::new(id);
        timeline.push(0, 0, Sight::Watched, Some((path, content)));
        timeline
    }

    /// The timeline of a guest of which only the node is known.
    pub fn on_node(id: u32, node: &str) -> Self {
        Self::of_file(id, &format!("nodes/{node}/qemu-server/{id}.conf"), b"")
    }

    /// Adds the next step. `file` has the path and the content of the configuration.
    pub fn push(
        &mut self,
        version: i64,
        time_secs: i64,
        sight: Sight,
        file: Option<(&str, &[u8])>,
    ) {
        if file.is_none() {
            self.identities.end();
        }
        let file = file.map(|(path, bytes)| {
            let config = GuestConfig::new(bytes);
            let settings = Settings::new(&config);
            // A UUID or a time that is cut short would look like that of another guest.
            let whole = self.present().and_then(|it| self.settled_files_of(it.guest).next_back());
            let damaged = whole.filter(|it| config.is_cut_from(&it.config)).map(|it| it.guest);
            let guest = damaged.unwrap_or_else(|| {
                self.identities.identify(&config, &settings, is_container(path), sight)
            });
            GuestFile {
                version,
                path: path.to_owned(),
                config,
                guest,
                settings,
                is_fragment: damaged.is_some(),
            }
        });
        let mut step = Step { version, time_secs, file, sight, is_settled: true, task: None };
        if let Some(file) = &mut step.file {
            self.unsettle_first_fragments(file);
            let earlier = self.settled_files_of(file.guest).next_back();
            file.is_fragment |=
                earlier.is_some_and(|it| file.settings.is_fragment_of(&it.settings));
            // A guest can hibernate, or keep the lock of a failed task, for longer than the history goes
            // back. That version then has to stand for it.
            let stands_in = |lock| earlier.is_none() && HARMLESS_LOCKS.contains(&lock);
            step.is_settled = !file.is_fragment && file.config.lock().is_none_or(stands_in);
            step.task = earlier.and_then(|earlier| self.task_between(earlier, file));
        }
        self.steps.push(step);
    }

    /// The first versions of a guest have no earlier neighbour, so only a later one shows what they lack.
    fn unsettle_first_fragments(&mut self, later: &GuestFile) {
        let is_fragment = |file: &GuestFile| {
            let is_bare = file.config.uuid().is_none() && file.settings.volumes().is_empty();
            is_bare && file.settings.is_fragment_of(&later.settings)
        };
        if !self.settled_files_of(later.guest).all(is_fragment) {
            return;
        }
        for step in &mut self.steps {
            if let Some(file) = step.file.as_mut().filter(|file| file.guest == later.guest) {
                file.is_fragment = true;
                step.is_settled = false;
            }
        }
    }

    fn task_between(&self, earlier: &GuestFile, later: &GuestFile) -> Option<Task> {
        let mut between = self.files().rev().take_while(|file| file.version > earlier.version);
        let seen = between.find_map(|file| Task::in_progress(&file.settings));
        seen.or_else(|| Task::between(&earlier.settings, &later.settings))
    }

    fn settled_files_of(&self, guest: usize) -> impl DoubleEndedIterator<Item = &GuestFile> {
        let files = self.settled().filter_map(|step| step.file.as_ref());
        files.filter(move |file| file.guest == guest)
    }

    /// The versions of this file's guest that name all its volumes, the oldest first.
    pub(super) fn complete_files_of(
        &self,
        own: &GuestFile,
    ) -> impl DoubleEndedIterator<Item = &GuestFile> + use<'_> {
        let guest = own.guest;
        self.files().filter(move |file| {
            let is_in_task = file.config.lock().is_some_and(|it| !HARMLESS_LOCKS.contains(&it));
            file.guest == guest && !file.is_fragment && !is_in_task
        })
    }

    /// The last complete configuration of the guest that had the ID at this version.
    pub fn last_file_of(&self, version: i64) -> Option<&GuestFile> {
        self.complete_files_of(self.file_at(version)?).next_back()
    }

    /// The guest ID.
    pub const fn id(&self) -> u32 {
        self.id
    }

    /// The ID with the name of the last guest that had it.
    pub fn label(&self) -> String {
        match self.last_settled_file().and_then(|file| file.config.name()) {
            Some(name) => format!("guest {} ({name})", self.id),
            None => format!("guest {}", self.id),
        }
    }

    /// The configuration that has the ID now. It may have a lock.
    pub fn present(&self) -> Option<&GuestFile> {
        self.steps.last()?.file.as_ref()
    }

    /// The present configuration, or else the last one.
    pub fn last_file(&self) -> Option<&GuestFile> {
        self.files().next_back()
    }

    /// The last configuration that can be restored.
    pub fn last_settled_file(&self) -> Option<&GuestFile> {
        self.settled().rev().find_map(|step| step.file.as_ref())
    }

    /// The steps that are no intermediate states. Only they can be restored, and never with a lock.
    pub fn settled(&self) -> impl DoubleEndedIterator<Item = &Step> {
        self.steps.iter().filter(|step| step.is_settled)
    }

    /// The same, as of a version of any file.
    pub fn file_at(&self, version: i64) -> Option<&GuestFile> {
        self.settled().rfind(|step| step.version <= version)?.file.as_ref()
    }

    /// The versions that a restore takes back by default, or names as the reason not to. It looks
    /// past a disk move and a hibernation if there is a plain edit before them.
    pub fn edits(&self) -> Vec<i64> {
        let mut edits = Vec::new();
        let mut earlier: Option<&Step> = None;
        let mut follows_plain_edit = false;
        for step in self.visible() {
            let counts = match step.task {
                Some(task) => task.replaces_settings() || !follows_plain_edit,
                None => earlier.is_none_or(|earlier| step.is_edit_of(earlier)),
            };
            if counts {
                edits.push(step.version);
                let has_existed = earlier.is_some_and(|earlier| earlier.file.is_some());
                follows_plain_edit = step.task.is_none() && has_existed;
            }
            earlier = Some(step);
        }
        let hibernated = self.present().filter(|file| file.config.is_hibernated());
        edits.extend(hibernated.filter(|_| !follows_plain_edit).map(|file| file.version));
        edits
    }

    /// The last task after a version that has replaced all settings, with its time in seconds since 1970.
    pub fn replacement_after(&self, version: i64) -> Option<(Task, i64)> {
        let mut later = self.settled().rev().take_while(|step| step.version > version);
        later
            .find_map(|step| Some((step.task.filter(|it| it.replaces_settings())?, step.time_secs)))
    }

    /// The volume with the guest's saved memory, as of a version of any file.
    pub(super) fn saved_memory_at(&self, version: i64) -> Option<&str> {
        let own = self.files().rfind(|file| file.version <= version)?;
        let complete = self.complete_files_of(own).rfind(|file| file.version <= version)?;
        complete.settings.current("vmstate")
    }

    /// Whether a merge has brought back a hibernation from which the history saw the guest resume.
    pub(super) fn has_outdated_hibernation(&self) -> bool {
        let merged = self.steps.last().filter(|step| step.sight == Sight::Merged);
        let present = merged.and_then(|step| step.file.as_ref());
        let Some(present) = present.filter(|file| file.config.is_hibernated()) else {
            return false;
        };
        let mut since =
            self.complete_files_of(present).skip_while(|it| it.config != present.config);
        since.any(|file| file.settings.current("vmstate").is_none())
    }

    /// Whether a later guest with this ID has had a volume with the name of one of this file's.
    pub(super) fn has_successor_on_volume_of(&self, own: &GuestFile) -> bool {
        let Some(last) = self.complete_files_of(own).next_back() else { return false };
        let mut later =
            self.files().filter(|it| it.version > last.version && it.guest != own.guest);
        later.any(|file| !file.settings.volumes().is_disjoint(&last.settings.volumes()))
    }

    /// The settled steps, and the damage that the configuration has now.
    pub(super) fn visible(&self) -> impl DoubleEndedIterator<Item = &Step> {
        let is_damaged = |file: &GuestFile| file.is_fragment && file.config.lock().is_none();
        let damage = self.steps.last().filter(|step| step.file.as_ref().is_some_and(is_damaged));
        self.settled().chain(damage)
    }

    pub(super) fn files(&self) -> impl DoubleEndedIterator<Item = &GuestFile> {
        self.steps.iter().filter_map(|step| step.file.as_ref())
    }

    /// Whether the configuration was deleted after this version, with no merge since then.
    pub(super) fn was_only_deleted_after(&self, version: i64) -> bool {
        let later = || self.steps.iter().filter(|step| step.version > version);
        later().any(|step| step.file.is_none()) && later().all(|step| step.sight != Sight::Merged)
    }

    /// Whether the guest may have migrated unseen before its last step.
    pub(super) fn ends_after_gap(&self) -> bool {
        self.steps.last().is_some_and(|step| step.sight == Sight::AfterGap)
    }
}
