//! A restore takes back settings. It starts from the guest's last complete configuration, because only
//! that is known to fit its volumes and its process.

use super::draft::Draft;
use super::keys::{self, OTHER_LINES};
use super::left::Left;
use super::misfit::Misfit;
use super::rule::{Goal, Reason, Refusal, Whereabouts};
use super::settings::Settings;
use super::slot::Slot;
use super::task::Task;
use super::timeline::{GuestFile, Timeline};
use crate::pve::guest_config::{GuestConfig, option};
use crate::pve::history::paths::node_of;

/// What a restore does to a guest's configuration.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Adjustment {
    /// The configuration afterwards.
    pub config: GuestConfig,
    /// The present file is missing or damaged, so the last complete one replaces it.
    pub replaces_file: bool,
    /// The guest runs, or its node has not said so.
    pub may_run: bool,
    /// The settings that change.
    pub changes: Vec<Change>,
    /// What differs too, and stays.
    pub left: Vec<Left>,
    /// Why the disks of a replaced file may be gone.
    pub misfit: Option<Misfit>,
    /// Why a lost write stays open after this restore.
    pub remainder: Option<Refusal>,
}

/// The change of one setting. `None` means that it is not set.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Change {
    /// Its key.
    pub name: String,
    /// Its present value, or the one that is pending.
    pub now: Option<String>,
    /// Its value afterwards.
    pub restored: Option<String>,
    /// It is written as a pending change, which Proxmox VE may be able to apply at once.
    pub is_pending: bool,
}

impl Change {
    /// Whether a running guest with this configuration gets the change only at its next start.
    pub fn waits_in(&self, file: &GuestFile) -> bool {
        let is_read_at_boot = keys::is_cloud_init(&self.name) && !file.is_container();
        is_read_at_boot || file.settings.is_pending(&self.name)
    }

    /// Whether it only withdraws a pending change of a running guest. Proxmox VE may have applied a
    /// part of that change before it failed, so the file does not show what the process has.
    pub fn withdraws_pending(&self) -> bool {
        !self.is_pending && !keys::is_set_at_once(&self.name) && !keys::is_record(&self.name)
    }
}

/// What a goal that the rule has allowed does to the configuration at the path `place`. `None` if the
/// goal writes a whole file, or none.
pub fn adjust(
    timeline: &Timeline,
    goal: &Goal,
    place: &str,
    whereabouts: &Whereabouts,
) -> Option<Adjustment> {
    let node = node_of(place)?;
    let may_run = whereabouts.may_run(timeline.id(), node);
    let runs = may_run && whereabouts.knows(node);
    let wanted = match goal {
        Goal::Restore(version) | Goal::Move(version) => timeline.file_at(*version)?,
        Goal::Replace(_) | Goal::Create(_) | Goal::Remove => return None,
    };
    // A guest that runs on another node than its configuration has the last version that it had there.
    let has_strayed = runs && timeline.present().is_some_and(|present| present.path != place);
    let last =
        timeline.complete_files_of(wanted).rfind(|file| !has_strayed || file.path == place)?;
    let mut editor = Editor::new(timeline, last, wanted, may_run);
    if last.settings.current("vmstate").is_some() && !runs && !timeline.has_outdated_hibernation() {
        editor.left.push(Left::Hibernated);
    } else {
        editor.restore_settings();
    }
    let mut adjustment = editor.finish();
    if adjustment.replaces_file && !runs {
        adjustment.misfit = misfit_of_replaced(timeline, wanted);
    }
    Some(adjustment)
}

fn misfit_of_replaced(timeline: &Timeline, wanted: &GuestFile) -> Option<Misfit> {
    let last = timeline.files().rfind(|file| file.guest == wanted.guest)?;
    if last.config.lock() == Some("destroyed") {
        Some(Misfit::Destroyed)
    } else if Task::in_progress(&last.settings) == Some(Task::BackupRestore) {
        Some(Misfit::UnfinishedRestore)
    } else {
        timeline.present().is_none().then_some(Misfit::MayBeDestroyed)
    }
}

/// The devices that a setting names for the boot.
fn boot_devices<'a>(name: &str, value: Option<&'a str>) -> impl Iterator<Item = &'a str> {
    let list = match name {
        "boot" => value.and_then(|value| option(value, "order")),
        "bootdisk" => value,
        _other => None,
    };
    list.into_iter().flat_map(|list| list.split(';'))
}

struct Editor<'a> {
    timeline: &'a Timeline,
    last: &'a GuestFile,
    wanted: &'a GuestFile,
    may_run: bool,
    draft: Draft,
    /// Without an edit, the text stays the same to the byte.
    is_edited: bool,
    changes: Vec<Change>,
    left: Vec<Left>,
}

impl<'a> Editor<'a> {
    fn new(
        timeline: &'a Timeline,
        last: &'a GuestFile,
        wanted: &'a GuestFile,
        may_run: bool,
    ) -> Self {
        Self {
            timeline,
            last,
            wanted,
            may_run,
            draft: Draft::new(&last.config),
            is_edited: false,
            changes: Vec::new(),
            left: Vec::new(),
        }
    }

    fn restore_settings(&mut self) {
        let Self { last, wanted, .. } = *self;
        if last.config.lock().is_some() {
            self.draft.end_task();
            self.is_edited = true;
            self.changes.extend(last.settings.current("vmstate").map(|volume| Change {
                name: "vmstate".to_owned(),
                now: Some(volume.to_owned()),
                restored: None,
                is_pending: false,
            }));
        }
        // The boot order comes last, because it depends on the devices.
        let differences = last.settings.differences(&wanted.settings).into_iter();
        let (boot, others): (Vec<_>, Vec<_>) = differences.partition(|it| it.starts_with("boot"));
        for name in others.into_iter().chain(boot) {
            match self.restorable(name) {
                Ok(value) => self.change(name, value),
                Err(left) => self.left.push(left),
            }
        }
        if last.config.snapshots() != wanted.config.snapshots() {
            self.left.push(Left::Snapshots);
        }
        self.changes.sort_by(|a, b| a.name.cmp(&b.name));
    }

    fn restorable(&mut self, name: &str) -> Result<Option<String>, Left> {
        let Self { timeline, last, wanted, .. } = *self;
        if keys::is_slot(name) {
            let slot = Slot { name, timeline, last, wanted };
            self.left.extend(slot.kept_size());
            return slot.restorable();
        }
        let value = wanted.settings.intended(name);
        if name == OTHER_LINES {
            // Proxmox VE ignores a line without a separator, such as a mistyped one.
            let mut lines = value.into_iter().chain(last.settings.intended(name));
            let may_be_read = lines.any(|lines| lines.contains([':', '=']));
            return if may_be_read { Err(Left::OtherLines) } else { Ok(value.map(str::to_owned)) };
        }
        if !keys::is_plain(name) {
            return Err(Left::Unknown { name: name.to_owned() });
        }
        let missing = boot_devices(name, value).find(|device| !self.will_have(device));
        // The guest may boot from a disk that has come since, and that stays.
        let is_new_disk = |slot: &&str| {
            last.settings.volume(slot).is_some() && wanted.settings.volume(slot).is_none()
        };
        match missing.or_else(|| boot_devices(name, last.settings.intended(name)).find(is_new_disk))
        {
            Some(device) => Err(Left::Boot { name: name.to_owned(), device: device.to_owned() }),
            None => Ok(value.map(str::to_owned)),
        }
    }

    fn will_have(&self, device: &str) -> bool {
        match self.changes.iter().find(|change| change.name == device) {
            Some(change) => change.restored.is_some(),
            None => self.last.settings.intended(device).is_some(),
        }
    }

    /// The file of a guest that may run never claims a value that its process lacks.
    fn change(&mut self, name: &str, restored: Option<String>) {
        let settings = &self.last.settings;
        let value = restored.as_deref();
        if value == settings.intended(name) {
            return;
        }
        let is_pending =
            self.may_run && !keys::is_set_at_once(name) && value != settings.current(name);
        if is_pending {
            self.draft.set_pending(name, value);
        } else {
            self.draft.set(name, value);
        }
        let volume = value.filter(|_| keys::is_slot(name)).and_then(keys::volume);
        if let Some(key) = volume.and_then(|volume| settings.unused_key(volume)) {
            self.draft.set(key, None);
        }
        self.is_edited = true;
        let now = settings.intended(name).map(str::to_owned);
        self.changes.push(Change { name: name.to_owned(), now, restored, is_pending });
    }

    fn finish(mut self) -> Adjustment {
        let mut config = self.last.config.clone();
        if self.is_edited {
            self.draft.order_like(&self.wanted.config);
            config = GuestConfig::new(self.draft.text(self.last.is_container()).as_bytes());
        }
        // The earlier file may lack its last line break.
        if config.text().trim_end() == self.wanted.config.text().trim_end() && self.is_edited {
            config.clone_from(&self.wanted.config);
        }
        let id = self.timeline.id();
        let is_complete = self.wanted.is_equivalent_to(&config, &Settings::new(&config));
        Adjustment {
            config,
            replaces_file: self.timeline.present().is_none_or(|it| it.version != self.last.version),
            may_run: self.may_run,
            changes: self.changes,
            left: self.left,
            misfit: None,
            remainder: (!is_complete)
                .then_some(Refusal { guest: id, reason: Reason::OtherVolumes { id } }),
        }
    }
}
