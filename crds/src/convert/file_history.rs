//! Converts what a host's history of /etc/pve has found.

use jiff::Timestamp;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::Time;
use pvecm_core::pve::history::guest::Event;
use pvecm_core::pve::history::loss::{self, LossDetails, Removal, Writing};
use pvecm_core::pve::history::paths::Item;
use pvecm_core::pve::history::{self, HistoryReport};

use crate::host::{
    FileWritten, GuestChange, GuestRestore, HistoryItem, HostHealth, IdleDatabase, LostWrite,
    UnsharedWrite,
};

impl HostHealth {
    /// Adds the findings of the history. Further lost writes follow when the first ones are settled.
    pub fn add_history(&mut self, report: &HistoryReport) {
        self.lost_writes = report.lost.iter().take(256).map(lost_write_to_api).collect();
        self.database = report.database.as_ref().map(database_to_api);
    }

    /// Marks the lost writes that had moved a guest, or had deleted a guest or a file.
    pub fn add_loss_details(&mut self, details: &LossDetails) {
        for write in &mut self.lost_writes {
            match details.removals.get(&write.id) {
                Some(Removal::Deleted) => write.deleted = true,
                Some(Removal::Moved { to }) => write.moved_to = Some(to.chars().take(64).collect()),
                None => {}
            }
        }
    }
}

impl From<&Event> for GuestChange {
    fn from(event: &Event) -> Self {
        let short = |text: &String| text.chars().take(64).collect();
        let offer = event.restore.as_ref().ok().and_then(Option::as_ref);
        Self {
            guest: event.guest.into(),
            name: event.name.as_ref().map(short),
            node: short(&event.node),
            time: Time(Timestamp::from_second(event.time_secs).unwrap_or_default()),
            kind: event.kind,
            settings: event.settings.clone(),
            follows_gap: event.follows_gap,
            restore: offer.map(|offer| GuestRestore {
                id: offer.id.clone(),
                settings: offer.settings.clone(),
                warnings: offer.warnings.iter().map(ToString::to_string).collect(),
            }),
            obstacle: event.restore.as_ref().err().map(|it| crate::limited(&it.to_string())),
        }
    }
}

pub(super) fn offer_to_core(change: &GuestChange) -> Option<(String, u32)> {
    Some((change.restore.as_ref()?.id.clone(), change.guest.try_into().ok()?))
}

fn item_to_api(item: &Item) -> HistoryItem {
    match item {
        Item::Guest(id) => HistoryItem { guest: Some((*id).into()), file: None },
        Item::File(path) => {
            HistoryItem { guest: None, file: Some(path.chars().take(256).collect()) }
        }
    }
}

fn item_to_core(item: &HistoryItem) -> Option<Item> {
    match item.guest {
        Some(id) => id.try_into().ok().map(Item::Guest),
        None => item.file.clone().map(Item::File),
    }
}

fn lost_write_to_api(write: &loss::LostWrite) -> LostWrite {
    let written = |Writing { time_secs, node }: &Writing| FileWritten {
        time: Time(Timestamp::from_second(*time_secs).unwrap_or_default()),
        node: node.clone(),
    };
    LostWrite {
        id: write.id.clone(),
        item: item_to_api(&write.item),
        conflict: write.conflict,
        lost: written(&write.lost),
        current: write.current.as_ref().map(written),
        deleted: false,
        moved_to: None,
    }
}

pub(super) fn removal_to_core(write: &LostWrite) -> Option<(String, Removal)> {
    let moved = write.moved_to.clone().map(|to| Removal::Moved { to });
    Some((write.id.clone(), moved.or(write.deleted.then_some(Removal::Deleted))?))
}

pub(super) fn lost_write_to_core(write: &LostWrite) -> Option<loss::LostWrite> {
    let writing =
        |it: &FileWritten| Writing { time_secs: it.time.0.as_second(), node: it.node.clone() };
    Some(loss::LostWrite {
        id: write.id.clone(),
        item: item_to_core(&write.item)?,
        conflict: write.conflict,
        lost: writing(&write.lost),
        current: write.current.as_ref().map(writing),
    })
}

fn database_to_api(database: &history::IdleDatabase) -> IdleDatabase {
    let mut unshared = Vec::new();
    for (item, nodes) in database.unshared.iter().take(64) {
        let node_ids = nodes.iter().take(64).map(|id| (*id).into()).collect();
        unshared.push(UnsharedWrite { item: item_to_api(item), node_ids });
    }
    IdleDatabase { version: database.version.try_into().unwrap_or(crate::LARGEST), unshared }
}

pub(super) fn database_to_core(database: &IdleDatabase) -> history::IdleDatabase {
    let unshared = |write: &UnsharedWrite| {
        let nodes = write.node_ids.iter().filter_map(|id| u32::try_from(*id).ok());
        Some((item_to_core(&write.item)?, nodes.collect()))
    };
    history::IdleDatabase {
        version: database.version.try_into().unwrap_or(0),
        unshared: database.unshared.iter().filter_map(unshared).collect(),
    }
}
