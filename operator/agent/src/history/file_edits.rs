//! The last edits of the cluster's settings, for the host's status and for `doctor`.

use std::collections::VecDeque;

use jiff::Timestamp;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::Time;
use pvecm_core::ids::Digest;
use pvecm_core::ids::text::{escape, shell};
use pvecm_core::pve::history::entries;
use pvecm_core::pve::history::related::Topic;
use pvecm_crds::file_edit::FileEdit;

use super::error::HistoryError;
use super::store::{Cause, Kind, State, Store, Version};
use crate::ports::{Content, Host};

const LONGEST_CONFIG: usize = 16_384;
/// It fits into [`FileEdit::undo`] with the words around it.
const LONGEST_COMMAND: usize = 400;
const ENTRY: &str = " --entry ";

/// The newest edits. Only new versions are read.
#[derive(Debug, Clone, Default)]
pub(crate) struct FileEdits {
    /// The newest first.
    pub edits: Vec<FileEdit>,
    /// corosync.conf before its last edit.
    pub earlier_config: Option<String>,
    newest_version: i64,
    /// These two are those of the last [`State`].
    serial: i64,
    joined_batch: i64,
}

impl FileEdits {
    /// Reads the history once. Without one, there are no edits.
    pub fn read(host: &Host) -> Result<Vec<FileEdit>, HistoryError> {
        let mut found = Self::default();
        if let Some(store) = Store::open_existing(host).transpose()? {
            found.update(host, &store.state()?)?;
        }
        Ok(found.edits)
    }

    pub(super) fn update(&mut self, host: &Host, state: &State) -> Result<(), HistoryError> {
        if state.serial == self.serial {
            return Ok(());
        }
        if state.serial < self.serial || state.joined_batch != self.joined_batch {
            *self = Self { joined_batch: state.joined_batch, ..Self::default() };
        }
        let store = Store::open(host)?;
        let mut new = VecDeque::new();
        store.visit("id > ? ORDER BY id", [self.newest_version], |version| {
            self.newest_version = version.id;
            let is_edit = matches!(version.cause, Cause::Write | Cause::Restore)
                && version.batch > state.joined_batch
                && version.batch != state.replaced_batch;
            if is_edit && version.path.len() <= 128 && Topic::of(&version.path).is_some() {
                new.push_back(version);
                new.drain(..new.len().saturating_sub(FileEdit::MOST));
            }
        })?;
        for version in &new {
            self.add(&store, version, &host.machine.hostname())?;
        }
        self.edits.truncate(FileEdit::MOST);
        self.serial = state.serial;
        Ok(())
    }

    fn add(&mut self, store: &Store, version: &Version, host: &str) -> rusqlite::Result<()> {
        let Version { path, writing, .. } = version;
        let before = store.before(path, version.id)?;
        let bytes = |version: Option<&Version>| {
            Ok::<_, rusqlite::Error>(
                match version.map(|it| store.intact_content(it)).transpose()? {
                    Some(Some(Content::File(bytes))) => Some(bytes),
                    Some(_) | None => None,
                },
            )
        };
        let [old, new] = [bytes(before.as_ref())?, bytes(Some(version))?];
        let change = match (version.kind, version.cause, &old) {
            (Kind::Deleted, ..) => "deleted",
            (_, Cause::Restore, _) => "restored",
            (.., None) => "created",
            (.., Some(_)) => "changed",
        };
        let [old, new] = [old, new].map(Option::unwrap_or_default);
        let is_conf = Topic::of(path) == Some(Topic::Corosync);
        let keys = if is_conf {
            entries::changed_settings(&old, &new)
        } else {
            entries::changed(path, &old, &new)
        };
        if is_conf && (keys.is_empty() || old.is_empty()) {
            return Ok(());
        }
        if is_conf {
            self.earlier_config =
                String::from_utf8(old.clone()).ok().filter(|it| it.len() <= LONGEST_CONFIG);
        }
        let edit = FileEdit {
            path: path.clone(),
            time: Time(Timestamp::from_second(writing.time_secs).unwrap_or_default()),
            node: writing.node.clone().filter(|name| name.len() <= 64),
            change: change.to_owned(),
            keys: keys
                .iter()
                .take(8)
                .map(|key| escape::line(key).chars().take(128).collect())
                .collect(),
            digest: is_conf.then(|| Digest::of(&new).to_string()),
            undo: undo(version, before.as_ref(), (&keys, &old), host),
        };
        let is_whole_file = |it: &&mut FileEdit| it.path == *path && !it.undo.contains(ENTRY);
        for earlier in self.edits.iter_mut().filter(is_whole_file).filter(|_| !is_conf) {
            let file = shell::word(&format!("/etc/pve/{path}"));
            earlier.undo = format!(
                "edit the file, because a restore would drop a later edit; `pvecmctl files log \
                 {file}` on {host} lists both"
            );
        }
        self.edits.insert(0, edit);
        Ok(())
    }
}

/// The command that restores these entries of a file as a version with the content `old` has them.
pub(crate) fn restore_entries(
    path: &str,
    number: i64,
    keys: &[String],
    old: &[u8],
) -> Option<String> {
    let restore = restore_file(path, number);
    let of_entry = |key: &String| {
        let deletion = if entries::named(path, &[old], key).is_empty() { " --delete" } else { "" };
        format!("{restore}{ENTRY}{}{deletion}", shell::word(key))
    };
    let command = keys.iter().map(of_entry).collect::<Vec<_>>().join(" && ");
    let fits = (1..=LONGEST_COMMAND).contains(&command.len());
    (fits && entries::RESTORABLE.contains(&path)).then_some(command)
}

fn restore_file(path: &str, number: i64) -> String {
    format!(
        "pvecmctl files restore {} --version {number}",
        shell::word(&format!("/etc/pve/{path}"))
    )
}

/// The numbers of versions differ between the hosts, so the command names this one.
fn undo(
    version: &Version,
    before: Option<&Version>,
    (keys, old): (&[String], &[u8]),
    host: &str,
) -> String {
    let before = before.filter(|it| it.kind == Kind::File);
    let number = before.map_or(version.id - 1, |it| it.id);
    let deletion = if before.is_some() { "" } else { " --delete" };
    let whole = || restore_file(&version.path, number) + deletion;
    let command =
        format!("`{}`", restore_entries(&version.path, number, keys, old).unwrap_or_else(whole));
    match Topic::of(&version.path) {
        // Only the operator knows whether one of its changes has made the edit.
        Some(Topic::Corosync) => "run `pvecmctl history`, which prints the step".to_owned(),
        Some(Topic::Firewall) => format!(
            "run {command} on {host}. Without quorum, first run `pve-firewall stop` on each node, and \
             `pve-firewall start` afterwards"
        ),
        Some(_) | None => format!("run {command} on {host}"),
    }
}
