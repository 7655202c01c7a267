//! What has become of one guest ID, on all nodes. A move to another node is one step.

use super::identity::{Identities, Sight};
use crate::pve::guest_config::GuestConfig;
use crate::pve::history::paths::node_of;

/// A guest's configuration in a node's directory.
#[derive(Debug)]
#[non_exhaustive]
pub struct GuestFile {
    /// Its number in the history.
    pub version: i64,
    /// Its path below /etc/pve.
    pub path: String,
    /// Its content.
    pub config: GuestConfig,
    /// Equal for the versions of one guest.
    pub(super) guest: usize,
}

impl GuestFile {
    /// The node in whose directory it is.
    #[must_use]
    pub fn node(&self) -> &str {
        node_of(&self.path).unwrap_or_default()
    }

    /// Whether both have the same content, apart from a lock.
    #[must_use]
    pub fn has_content_of(&self, other: &Self) -> bool {
        self.config.unlocked() == other.config.unlocked()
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
#[non_exhaustive]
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
}

impl Step {
    /// A migration and a new snapshot are no edits. Taking them back would only hide what they did.
    pub(super) fn is_edit_of(&self, earlier: &Self) -> bool {
        match (&self.file, &earlier.file) {
            (Some(new), Some(old)) => {
                !new.has_content_of(old) && !new.config.only_adds_snapshots_to(&old.config)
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
    #[must_use]
    pub fn new(id: u32) -> Self {
        Self { id, steps: Vec::new(), identities: Identities::default() }
    }

    /// The timeline of a guest of which only the present configuration is known.
    #[must_use]
    pub fn of_file(id: u32, path: &str, content: &[u8]) -> Self {
        let mut timeline = Self::new(id);
        timeline.push(0, 0, Sight::Watched, Some((path, content)));
        timeline
    }

    /// The timeline of a guest of which only the node is known.
    #[must_use]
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
            let guest = self.identities.identify(&config, is_container(path), sight);
            GuestFile { version, path: path.to_owned(), config, guest }
        });
        let is_settled = file.as_ref().is_none_or(|file| self.is_settled(file));
        self.steps.push(Step { version, time_secs, file, sight, is_settled });
    }

    /// A guest can hibernate, or keep the lock of a failed task, for longer than the history goes back.
    /// That version then has to stand for it. These locks leave a complete configuration.
    fn is_settled(&self, file: &GuestFile) -> bool {
        let Some(lock) = file.config.lock() else { return true };
        let mut earlier = self.settled().filter_map(|step| step.file.as_ref());
        ["backup", "migrate", "suspended"].contains(&lock)
            && !earlier.any(|other| other.guest == file.guest)
    }

    /// The guest ID.
    #[must_use]
    pub const fn id(&self) -> u32 {
        self.id
    }

    /// The ID with the name of the last guest that had it.
    #[must_use]
    pub fn label(&self) -> String {
        match self.last_settled_file().and_then(|file| file.config.name()) {
            Some(name) => format!("guest {} ({name})", self.id),
            None => format!("guest {}", self.id),
        }
    }

    /// The configuration that has the ID now. It may have a lock.
    #[must_use]
    pub fn present(&self) -> Option<&GuestFile> {
        self.steps.last()?.file.as_ref()
    }

    /// The present configuration, or else the last one.
    #[must_use]
    pub fn last_file(&self) -> Option<&GuestFile> {
        self.files().next_back()
    }

    /// The last configuration that can be restored.
    #[must_use]
    pub fn last_settled_file(&self) -> Option<&GuestFile> {
        self.settled().rev().find_map(|step| step.file.as_ref())
    }

    /// The steps that are no intermediate states. Only they can be restored, and never with a lock.
    #[must_use]
    pub fn settled(&self) -> impl DoubleEndedIterator<Item = &Step> {
        self.steps.iter().filter(|step| step.is_settled)
    }

    /// The same, as of a version of any file.
    #[must_use]
    pub fn file_at(&self, version: i64) -> Option<&GuestFile> {
        self.settled().rfind(|step| step.version <= version)?.file.as_ref()
    }

    /// The versions that have created, edited or deleted a guest.
    #[must_use]
    pub fn edits(&self) -> Vec<i64> {
        let (mut edits, mut earlier) = (Vec::new(), None);
        for step in self.settled() {
            if earlier.is_none_or(|earlier| step.is_edit_of(earlier)) {
                edits.push(step.version);
            }
            earlier = Some(step);
        }
        edits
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
